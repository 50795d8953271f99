package ops

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/money"
	"netbank/frontend/record"
	"netbank/session"
)

// Partner is one line of an import of partners.
type Partner struct {
	ID               uint32   `json:"id"`
	Name             string   `json:"name"`
	Fingerprints     []string `json:"fingerprints"` // SHA-256 of the client certificates, hexadecimal
	RedirectURIs     []string `json:"redirectURIs"`
	NotificationURIs []string `json:"notificationURIs"`
	OpenPaymentsMax  uint32   `json:"openPaymentsMax"`
	CreatesPerSecond uint32   `json:"createsPerSecond"`
	PollsPerSecond   uint32   `json:"pollsPerSecond"`
	DebitMax         []Amount `json:"debitMax,omitempty"`        // the largest debit under a mandate, by currency; none: no mandates
	DebitsPerSecond  uint32   `json:"debitsPerSecond,omitempty"` // debits and refunds, for the whole cluster
	WebhookSecret    string   `json:"webhookSecret,omitempty"`   // for signatures v1: whsec_ and base64
}

// Amount is a sum of money, written as in the partner API.
type Amount struct {
	Currency string `json:"currency"`
	Amount   string `json:"amount"` // decimal, such as 1000.00
}

// Customer is one line of an import of customers.
type Customer struct {
	ID              uint64    `json:"id"`
	Username        string    `json:"username"`
	Password        string    `json:"password,omitempty"`      // either this
	PasswordHash    string    `json:"passwordHash,omitempty"`  // or a PHC string
	ResetPassword   bool      `json:"resetPassword,omitempty"` // also in the place of one that the customer has chosen
	SamePerson      *bool     `json:"samePerson,omitempty"`    // as the one who has the id so far; nil: not said
	TOTP            string    `json:"totp,omitempty"`          // base32, RFC 4648; empty: no authenticator
	Phone           string    `json:"phone,omitempty"`         // E.164, where one-time codes are sent; empty: nowhere
	Name            string    `json:"name"`
	ReservedMessage string    `json:"reservedMessage"`
	Tier            uint32    `json:"tier"`
	Locale          string    `json:"locale"`
	Accounts        []Account `json:"accounts"`
}

// Account is one of a customer's accounts.
type Account struct {
	Number   string `json:"number"`
	Currency string `json:"currency"`
	Label    string `json:"label"`
	IBAN     string `json:"iban,omitempty"` // by which partners may name the account
}

// Imported is the result of an import.
type Imported struct {
	Imported int      `json:"imported"`
	Failed   int      `json:"failed"`
	Errors   []string `json:"errors,omitempty"`   // the first ten, or with ?allErrors ImportErrorsMax; in order, each with its line
	Warned   int      `json:"warned,omitempty"`   // how many warnings there are
	Warnings []string `json:"warnings,omitempty"` // about lines that are imported, but may not work as meant; as Errors
	// OldHashes is how many of the imported lines have the password hash of another system.
	OldHashes int `json:"oldHashes,omitempty"`
}

const (
	// importErrorsShown is how many errors an answer lists, unless all are asked for.
	importErrorsShown = 10
	// ImportErrorsMax bounds the rejected lines that an import names.
	ImportErrorsMax = 100_000
	// ImportWarningsMax bounds the warnings that an import shows.
	ImportWarningsMax = 100
	// ImportErrorRunesMax bounds the text of one of them.
	ImportErrorRunesMax = 400
)

func (p *port) importPartners(w http.ResponseWriter, r *http.Request) {
	p.importLines(w, r, func(line []byte, _ bool) (*journal.Command, error) {
		var in Partner
		if err := record.Read(line, &in); err != nil {
			return nil, err
		}
		put := &command.PutPartner{
			Id: in.ID, Name: in.Name, RedirectUris: in.RedirectURIs, NotificationUris: in.NotificationURIs,
			OpenPaymentsMax: in.OpenPaymentsMax, CreatesPerSecond: in.CreatesPerSecond, PollsPerSecond: in.PollsPerSecond,
			DebitsPerSecond: in.DebitsPerSecond,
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
	})
}

func (p *port) importCustomers(w http.ResponseWriter, r *http.Request) {
	region, err := phoneRegion(r)
	if err != nil {
		failWith(w, err)
		return
	}
	p.importLines(w, r, func(line []byte, dry bool) (*journal.Command, error) {
		var in Customer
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
			ResetPassword: in.ResetPassword, Person: in.person(),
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
			if err := a.normalise(); err != nil {
				return nil, fmt.Errorf("customer %d: %w", in.ID, err)
			}
			put.Accounts = append(put.Accounts, &command.Account{Number: a.Number, Currency: a.Currency, Label: a.Label, Iban: a.IBAN})
		}
		p.markOldHash(put)
		if err := p.checkPerson(put, dry); err != nil {
			return nil, err
		}
		return &journal.Command{Body: &command.Command_PutCustomer{PutCustomer: put}}, nil
	})
}

// factorsOf seals the second factors of an imported customer. Passkeys are not imported: customers register them
// themselves.
func (p *port) factorsOf(in *Customer, region string) (phone, totp []byte, err error) {
	id := journal.CustomerID(in.ID)
	if in.Phone != "" {
		number, err := phoneOf(in.Phone, region)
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
