package imports

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/money"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/record"
	"netbank/session"
)

// ParsePartner is the Parser of partners.
func (p *Importer) ParsePartner(line []byte, _ bool) (*journal.Command, error) {
	var in api.Partner
	if err := record.Read(line, &in); err != nil {
		return nil, err
	}
	put := &command.PutPartner{
		Id: in.ID, Name: in.Name, RedirectUris: in.RedirectURIs, NotificationUris: in.NotificationURIs,
		OpenPaymentsMax: in.OpenPaymentsMax, CreatesPerSecond: in.CreatesPerSecond, PollsPerSecond: in.PollsPerSecond,
		DebitsPerSecond: in.DebitsPerSecond,
	}
	if required := in.RequireActivation; required != nil {
		put.RequireActivation, put.EndActivation = *required, !*required
	}
	switch in.WebhookEvents {
	case "":
	case "all":
		put.WebhookEvents = command.WebhookEvents_WEBHOOK_EVENTS_ALL
	case "final":
		put.WebhookEvents = command.WebhookEvents_WEBHOOK_EVENTS_FINAL
	default:
		return nil, fmt.Errorf(`webhookEvents is %.40q; write "all" or "final"`, in.WebhookEvents)
	}
	if put.SymmetricWebhooks = in.WebhookSignatures == "symmetric"; !put.SymmetricWebhooks && cmp.Or(in.WebhookSignatures, "both") != "both" {
		return nil, fmt.Errorf(`webhookSignatures is %.40q; write "both" or "symmetric"`, in.WebhookSignatures)
	}
	for _, most := range in.DebitMax {
		currency, err := money.Currency(most.Currency)
		if err != nil {
			return nil, fmt.Errorf("debitMax: %w", err)
		}
		minor, err := money.ParseTyped(most.Amount, currency)
		if err != nil {
			return nil, fmt.Errorf("debitMax: %w", err)
		}
		put.DebitMax = append(put.DebitMax, &command.Money{Minor: minor, Currency: currency})
	}
	if err := cmp.Or(checkAddresses("redirectURIs", in.RedirectURIs), checkAddresses("notificationURIs", in.NotificationURIs)); err != nil {
		return nil, err
	}
	for _, f := range in.Fingerprints {
		sum, err := fingerprintOf(f)
		if err != nil {
			return nil, err
		}
		put.Fingerprints = append(put.Fingerprints, sum)
	}
	if err := p.sealWebhookSecret(put, in.WebhookSecret); err != nil {
		return nil, fmt.Errorf("partner %d: webhookSecret: %w", in.ID, err)
	}
	return &journal.Command{Body: &command.Command_PutPartner{PutPartner: put}}, nil
}

// ParseCustomer is the Parser of customers, with the country of telephone numbers that name none.
func (p *Importer) ParseCustomer(line []byte, dry bool, region string) (*journal.Command, error) {
	var in api.Customer
	if err := record.Read(line, &in); err != nil {
		return nil, err
	}
	// Signing in looks up names in this normal form.
	username, err := session.NormalUsername(in.Username)
	if err != nil {
		return nil, fmt.Errorf("customer %d: username must have 1 to %d bytes and no control characters", in.ID, session.UsernameMax)
	}
	put := &command.PutCustomer{
		Id: in.ID, Username: username, Name: in.Name, ReservedMessage: in.ReservedMessage, Tier: in.Tier, Locale: localeOf(in.Locale),
		ResetPassword: in.ResetPassword, ResetTotp: in.ResetTOTP, ResetPhone: in.ResetPhone, Person: personOf(&in),
	}
	if removed, _ := p.Removed(journal.CustomerID(in.ID)); removed { // after an error, the journal still refuses it
		return nil, wasRemoved(in.ID)
	}
	old, err := p.present(in.ID)
	if err != nil {
		return nil, err
	}
	switch {
	case in.Password == "" && in.PasswordHash == "":
		return nil, fmt.Errorf("customer %d: give either password or passwordHash; both are missing", in.ID)
	case in.Password != "" && in.PasswordHash != "":
		return nil, fmt.Errorf("customer %d: give either password or passwordHash, not both", in.ID)
	case strings.Contains(in.Password, "$") && session.CheckPHC(in.Password, true) == nil:
		return nil, fmt.Errorf("customer %d: password is a hash, with which the customer could not sign in; give it as passwordHash", in.ID)
	case in.Password != "" && dry:
		// Whether it can be a password does not depend on the cost of its hash.
		_, err = session.HashPassword(in.Password, session.Cheap)
	case in.Password != "":
		put.PasswordSealed, err = p.Credentials.Password(journal.CustomerID(in.ID), in.Password)
	default:
		put.PasswordSealed, err = p.Credentials.PasswordHash(journal.CustomerID(in.ID), in.PasswordHash)
	}
	if errors.Is(err, session.ErrMalformed) && in.Password != "" {
		err = fmt.Errorf("password must have at least %d bytes, at most %d characters, and no control characters", session.PasswordMin, session.PasswordMax)
	}
	if err != nil {
		return nil, fmt.Errorf("customer %d: %w", in.ID, err)
	}
	if put.PhoneSealed, put.TotpSealed, err = p.factorsOf(&in, region); err != nil {
		return nil, fmt.Errorf("customer %d: %w", in.ID, err)
	}
	for _, a := range in.Accounts {
		if err := normalise(&a); err != nil {
			return nil, fmt.Errorf("customer %d: %w", in.ID, err)
		}
		put.Accounts = append(put.Accounts, &command.Account{Number: a.Number, Currency: a.Currency, Label: a.Label, Iban: a.IBAN})
	}
	p.markOldHash(put)
	p.markUnchanged(put, &old)
	if err := p.checkPerson(put, &old, dry); err != nil {
		return nil, err
	}
	return &journal.Command{Body: &command.Command_PutCustomer{PutCustomer: put}}, nil
}

// factorsOf seals the second factors of an imported customer. Passkeys are not imported: customers register them
// themselves.
func (p *Importer) factorsOf(in *api.Customer, region string) (phone, totp []byte, err error) {
	id := journal.CustomerID(in.ID)
	if in.Phone != "" {
		number, err := PhoneOf(in.Phone, region)
		if err != nil {
			return nil, nil, err
		}
		phone = p.Credentials.Phone(id, number)
	}
	if in.TOTP != "" {
		seed, err := seedOf(in.TOTP)
		if err != nil {
			return nil, nil, err
		}
		totp = p.Credentials.TOTP(id, seed)
	}
	if phone == nil && totp == nil {
		return nil, nil, errors.New("totp and phone are missing; give at least one: without a second factor the customer cannot confirm payments")
	}
	return phone, totp, nil
}
