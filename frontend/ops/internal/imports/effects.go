package imports

import (
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/ops/internal/api"
)

// PhoneOpener is implemented by Credentials that can read what is stored. Unless they are a Comparer, they also return the stored
// bytes for a password, a seed or a number that is the same. Only with them does an import know what it replaces.
type PhoneOpener interface {
	// OpenPhone returns the number that Phone has sealed.
	OpenPhone(id journal.CustomerID, sealed []byte) (string, error)
}

// Effect is what a line changes of a record's access.
type Effect struct {
	ID                 uint64
	Name               string // such as "customer 17"
	Widens             journal.Widenings
	Audited            bool // the journal has put Widens into its audit log
	Old                journal.Customer
	Replaced           journal.Credentials
	OtherPerson        bool
	Mandates, Passkeys int // that end with the first person
}

// markUnchanged tells a journal that does not compute the plan which credentials stay.
func (p *Importer) markUnchanged(put *command.PutCustomer, l *Line) {
	if _, compares := p.Credentials.(PhoneOpener); !compares {
		l.plan.Replaced, l.plan.Withheld, l.plan.Widens = 0, 0, nil // other bytes need not be another secret
		return
	}
	if put.Unchanged = new(uint32); l.base.Customer.ID != 0 {
		*put.Unchanged = uint32((journal.CredentialPassword | journal.CredentialTOTP | journal.CredentialPhone) &^ l.plan.Replaced)
	}
}

// effectOf returns what a line is about to end, and warnings about that and about what it cannot replace.
func (p *Importer) effectOf(id uint64, l *Line) (e Effect, warnings []error, err error) {
	e = Effect{ID: id, Name: l.name, Widens: p.wideningsOf(l), Old: l.base.Customer, Replaced: l.plan.Replaced, OtherPerson: l.plan.OtherPerson}
	if e.Old.ID == 0 {
		return e, nil, nil
	}
	put := l.command.GetPutCustomer()
	warnings = withheld(&e.Old, put, l.plan)
	unstated := &command.PutCustomer{Username: put.Username, Name: put.Name, Accounts: put.Accounts, Person: command.Person_PERSON_UNSTATED}
	if !e.OtherPerson && !e.Old.NeedsPerson(unstated) {
		return e, warnings, nil
	}
	whole, err := p.present(id)
	if err != nil {
		return e, nil, err
	}
	passkeys := len(whole.Customer.Passkeys)
	if !e.OtherPerson {
		return e, append(warnings, fmt.Errorf(`customer %d: the line has another name and other accounts, and "samePerson":true keeps `+
			`the passkeys (%d) and mandates for them; if that is wrong, run netbank customers recover`, id, passkeys)), nil
	}
	if e.Mandates, err = p.countMandates(e.Old.ID); err != nil {
		return e, nil, fmt.Errorf("customer %d: %w", id, err)
	}
	e.Passkeys = passkeys
	return e, []error{fmt.Errorf(`customer %d: "samePerson":false gives the id to another person `+
		`(mandates revoked: %d, passkeys removed: %d); a line that only corrects the record must not have it`, id, e.Mandates, e.Passkeys)}, nil
}

// wideningsOf returns what operators are shown of a line. Whoever has a partner's certificate can debit under its mandates.
func (p *Importer) wideningsOf(l *Line) journal.Widenings {
	old := &l.base.Partner
	mandates := 0
	if l.widens("fingerprints") {
		p.view(func(m *journal.Machine) { mandates = m.CountMandates(old.ID) })
	}
	if mandates == 0 {
		return l.plan.Widens
	}
	text := fmt.Sprintf("mandates that go with the new certificate: %d", mandates)
	if name := l.command.GetPutPartner().Name; name != old.Name {
		text += fmt.Sprintf(", from %q to %q", old.Name, name)
	}
	return append(slices.Clone(l.plan.Widens), journal.Widening{Text: text})
}

// withheld explains why credentials of a line are not taken. That of a chosen password is no news, unless the line resets it.
func withheld(old *journal.Customer, put *command.PutCustomer, plan *journal.ImportPlan) (warnings []error) {
	for _, c := range [...]struct {
		credential journal.Credentials
		field      string
		resets     bool
	}{
		{journal.CredentialPassword, "resetPassword", put.ResetPassword},
		{journal.CredentialTOTP, "resetTotp", put.ResetTotp},
		{journal.CredentialPhone, "resetPhone", put.ResetPhone},
	} {
		var why string
		isPassword := c.credential == journal.CredentialPassword
		switch {
		case plan.Withheld&c.credential == 0:
			continue
		case isPassword && old.ByProvider:
			warnings = append(warnings, staysAtProvider(old, put, plan))
			continue
		case isPassword && old.PasswordChanged != 0 && !c.resets:
			continue
		case c.credential == journal.CredentialPhone && plan.DoubtsPhone:
			why = fmt.Sprintf("the line changes it to a revoked one, so codes may be going to a stranger; check the number with the customer, "+
				"and run `netbank customers recover --id %d --phone-only --phone NUMBER --reason TEXT`", old.ID)
		case plan.Revoked&c.credential != 0:
			why = "the line has a revoked one, which never returns; correct the line, or run netbank customers recover"
		case c.resets && old.Stale&c.credential != 0:
			why = c.field + " may be left over from before a recovery; remove the field, or run netbank customers recover"
		case isPassword:
			why = `a reset or a recovery has set another; only a new password with "resetPassword":true replaces that`
		default:
			why = "a reset or a recovery has set the factors; put the present ones into the line. Only a change that the customer has asked for since needs " + c.field
		}
		warnings = append(warnings, fmt.Errorf("customer %d: the %v is not replaced, because %s", old.ID, c.credential, why))
	}
	return warnings
}

// staysAtProvider explains why the password of a move back is not taken.
func staysAtProvider(old *journal.Customer, put *command.PutCustomer, plan *journal.ImportPlan) error {
	why := `the customer, a reset or a recovery has set a password before; give a new one, with "resetPassword":true`
	switch {
	case plan.Revoked&journal.CredentialPassword != 0:
		why = `the line has a revoked password, which never returns; give a new one, with "resetPassword":true`
	case put.ResetPassword:
		why = "resetPassword may be left over from before a recovery; import the line once without it, and then with a new password and the field"
	}
	return fmt.Errorf("customer %d stays at the identity provider, because %s", old.ID, why)
}

func (p *Importer) countMandates(id journal.CustomerID) (int, error) {
	if p.Mandates == nil {
		return 0, nil
	}
	all, err := p.Mandates.MandatesOf(id)
	if errors.Is(err, cluster.ErrStale) {
		err = nil
	}
	return len(all), err
}

func (e *Effect) addTo(sum *api.Imported) {
	count := func(c journal.Credentials) int { return bits.OnesCount8(uint8(e.Replaced & c)) }
	sum.RevokedMandates += e.Mandates
	sum.RemovedPasskeys += e.Passkeys
	sum.ReplacedPasswords += count(journal.CredentialPassword)
	sum.ReplacedAuthenticators += count(journal.CredentialTOTP)
	sum.ReplacedPhones += count(journal.CredentialPhone)
}
