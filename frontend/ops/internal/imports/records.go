package imports

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	jsonv2 "encoding/json/v2"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/money"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/record"
	"netbank/session"
)

func parsePartner(i *Job, line []byte) (*Line, error) {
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
	return i.comparePartner(put, in.WebhookSecret)
}

func (i *Job) comparePartner(put *command.PutPartner, webhookSecret string) (*Line, error) {
	id := journal.PartnerID(put.Id)
	l := &Line{command: &journal.Command{Body: &command.Command_PutPartner{PutPartner: put}}, name: fmt.Sprint("partner ", id), base: new(journal.ImportBase)}
	if i.view(func(m *journal.Machine) { l.base = m.PartnerBase(id) }) {
		put.Line = new(command.ImportLine)
	} else if old, known := i.Bank.Partner(id); known {
		l.base.Partner = old
	}
	if err := i.sealWebhookSecret(l, put, webhookSecret); err != nil {
		return nil, fmt.Errorf("partner %d: webhookSecret: %w", id, err)
	}
	if err := i.limits.Importable(l.command); err != nil {
		return nil, err
	}
	if l.compared, l.plan = put.Line, l.base.PlanPartner(put); l.plan.Verdict != journal.Done {
		return nil, refused(l.command, l.plan.Verdict)
	}
	return l, nil
}

// readCustomer decodes a line, as far as it can. That is a quarter of what an unchanged line costs, so the quicker and
// stricter decoder goes first.
func readCustomer(line []byte) (in api.Customer, err error) {
	if jsonv2.Unmarshal(line, &in, jsonv2.RejectUnknownMembers(true)) != nil {
		in = api.Customer{}
		_ = json.Unmarshal(line, &in) // Read names what is wrong, but may fill in nothing
		err = record.Read(line, new(api.Customer))
	}
	return in, err
}

func parseCustomer(i *Job, line []byte) (*Line, error) {
	in, err := readCustomer(line)
	if err != nil {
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
	l := &Line{command: &journal.Command{Body: &command.Command_PutCustomer{PutCustomer: put}}, name: fmt.Sprint("customer ", in.ID)}
	if removed, _ := i.Removed(journal.CustomerID(in.ID)); removed { // after an error, the journal still refuses it
		return nil, wasRemoved(in.ID)
	}
	if i.view(func(m *journal.Machine) { l.base = m.CustomerBase(journal.CustomerID(in.ID)) }) {
		put.Line = &command.ImportLine{Hashed: in.PasswordHash != ""}
	} else if l.base, err = i.present(in.ID); err != nil {
		return nil, err
	}
	if err = i.takeSignIn(l, &in); err == nil {
		put.PhoneSealed, put.TotpSealed, err = i.factorsOf(l, &in)
	}
	if err != nil {
		return nil, fmt.Errorf("customer %d: %w", in.ID, err)
	}
	for _, a := range in.Accounts {
		if err := normalise(&a); err != nil {
			return nil, fmt.Errorf("customer %d: %w", in.ID, err)
		}
		put.Accounts = append(put.Accounts, &command.Account{Number: a.Number, Currency: a.Currency, Label: a.Label, Iban: a.IBAN})
	}
	if err := i.limits.Importable(l.command); err != nil {
		return nil, err
	}
	if i.guarded && l.base.Customer.ID == 0 {
		put.Line.KnownAccount = i.knownAccount(put.Accounts)
	}
	i.markOldHash(put)
	l.compared, l.plan = put.Line, l.base.PlanCustomer(put)
	i.markUnchanged(put, l)
	return l, i.checkPerson(put, l)
}

// takeSignIn puts into the command where the customer signs in, and the password if that needs one.
func (i *Job) takeSignIn(l *Line, in *api.Customer) (err error) {
	put := l.command.GetPutCustomer()
	old := &l.base.Customer
	switch in.SignIn {
	case "":
	case api.SignInPassword:
		put.SignIn = command.SignInWay_SIGN_IN_WAY_PASSWORD
	case api.SignInProvider:
		put.SignIn = command.SignInWay_SIGN_IN_WAY_PROVIDER
	default:
		return fmt.Errorf(`signIn is %.20q; write "password" or "provider", or leave it out to change nothing`, in.SignIn)
	}
	byProvider := old.ByProviderAfter(put)
	switch changes := byProvider != old.ByProvider; {
	case changes && byProvider && !i.HasProvider:
		return errors.New(`signIn is "provider", but the leader has no identity provider; set oidc-issuer on all nodes, and import the line again`)
	case changes && old.ID != 0 && put.Line == nil:
		return errors.New("this node cannot change signIn, because it does not know the revoked passwords; import the line at a coordinator")
	case byProvider:
		l.ignoresPassword = in.Password != "" || in.PasswordHash != ""
		return nil
	}
	put.PasswordSealed, err = i.passwordOf(l, in)
	return err
}

// passwordOf seals the password of an imported customer.
func (i *Job) passwordOf(l *Line, in *api.Customer) ([]byte, error) {
	switch {
	case in.Password == "" && in.PasswordHash == "":
		return nil, errors.New("give either password or passwordHash; both are missing")
	case in.Password != "" && in.PasswordHash != "":
		return nil, errors.New("give either password or passwordHash, not both")
	case strings.Contains(in.Password, "$") && session.CheckPHC(in.Password, true) == nil:
		return nil, errors.New("password is a hash, with which the customer could not sign in; give it as passwordHash")
	}
	id, present := journal.CustomerID(in.ID), l.base.Customer.PasswordSealed
	sealed, err := i.recognise(l, in.ID, present, secret{command.Secret_SECRET_PASSWORD, in.Password + in.PasswordHash, in.Password != ""})
	switch _, compares := i.Credentials.(Comparer); {
	case sealed != nil:
	case in.PasswordHash != "":
		return i.Credentials.PasswordHash(id, in.PasswordHash)
	case !i.DryRun:
		sealed, err = i.Credentials.Password(id, in.Password)
	default:
		// Whether it can be a password does not depend on the cost of its hash.
		if _, err = session.HashPassword(in.Password, session.Cheap); !compares {
			sealed = present
		}
	}
	if errors.Is(err, session.ErrMalformed) {
		err = fmt.Errorf("password must have at least %d bytes, at most %d characters, and no control characters", session.PasswordMin, session.PasswordMax)
	}
	return sealed, err
}

// factorsOf seals the second factors of an imported customer. Passkeys are not imported: customers register them
// themselves.
func (i *Job) factorsOf(l *Line, in *api.Customer) (phone, totp []byte, err error) {
	if in.Phone == "" && in.TOTP == "" {
		return nil, nil, errors.New("totp and phone are missing; give at least one: without a second factor the customer cannot confirm payments")
	}
	if in.Phone != "" {
		phone, err = i.phoneOf(l, in)
	}
	if err != nil || in.TOTP == "" {
		return phone, nil, err
	}
	seed, err := seedOf(in.TOTP)
	if err != nil {
		return nil, nil, err
	}
	if totp, err = i.recognise(l, in.ID, l.base.Customer.TOTPSealed, secret{kind: command.Secret_SECRET_TOTP, value: string(seed)}); totp == nil {
		totp = i.Credentials.TOTP(journal.CustomerID(in.ID), seed)
	}
	return phone, totp, err
}

func (i *Job) phoneOf(l *Line, in *api.Customer) (sealed []byte, err error) {
	known := func(number string) bool {
		sealed, err = i.recognise(l, in.ID, l.base.Customer.PhoneSealed, secret{kind: command.Secret_SECRET_PHONE, value: number})
		return sealed != nil
	}
	if known(in.Phone) { // parsing it would take longer than all the rest of an unchanged line
		return sealed, err
	}
	number, err := PhoneOf(in.Phone, i.PhoneRegion)
	if err != nil || known(number) {
		return sealed, err
	}
	return i.Credentials.Phone(journal.CustomerID(in.ID), number), nil
}
