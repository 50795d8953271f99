package imports

import (
	"errors"
	"fmt"
	"math/bits"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/ops/internal/api"
)

// PhoneOpener is implemented by Credentials that can read what is stored. They also return the stored bytes for a password,
// a seed or a number that is the same. Only with them does an import know what it replaces.
type PhoneOpener interface {
	// OpenPhone returns the number that Phone has sealed.
	OpenPhone(id journal.CustomerID, sealed []byte) (string, error)
}

// Effect is what a line takes from the customer who has its id.
type Effect struct {
	Old                journal.Customer
	Replaced           journal.Credentials
	OtherPerson        bool
	Mandates, Passkeys int // that end with the first person
}

// markUnchanged tells the journal which credentials are those of the old record, which was read before they were sealed.
func (p *Importer) markUnchanged(put *command.PutCustomer, old *journal.Customer) {
	if _, compares := p.Credentials.(PhoneOpener); !compares {
		return
	}
	var same journal.Credentials
	if old.ID != 0 {
		same = (journal.CredentialPassword | journal.CredentialTOTP | journal.CredentialPhone) &^ old.Differs(put)
	}
	if len(put.PasswordSealed) == 0 { // a dry run hashes no password
		same |= journal.CredentialPassword
	}
	put.Unchanged = new(uint32(same))
}

// effectOf returns what a line is about to end, and warnings about that and about what it cannot replace.
func (p *Importer) effectOf(put *command.PutCustomer) (e Effect, warnings []error, err error) {
	if put == nil {
		return e, nil, nil
	}
	if e.Old, err = p.present(put.Id); err != nil || e.Old.ID == 0 {
		return e, nil, err
	}
	var differs journal.Credentials
	if put.Unchanged != nil {
		differs = e.Old.Differs(put) &^ journal.Credentials(*put.Unchanged)
	}
	if e.OtherPerson = e.Old.ReplacedBy(put); e.OtherPerson {
		if e.Mandates, err = p.countMandates(e.Old.ID); err != nil {
			return e, nil, fmt.Errorf("customer %d: %w", put.Id, err)
		}
		e.Passkeys, e.Replaced = len(e.Old.Passkeys), differs
		warnings = append(warnings, fmt.Errorf(`customer %d: "samePerson":false gives the id to another person `+
			`(mandates revoked: %d, passkeys removed: %d); a line that only corrects the record must not have it`, put.Id, e.Mandates, e.Passkeys))
	} else {
		e.Replaced = differs & e.Old.Replaces(put)
		warnings = withheld(&e.Old, differs&^e.Replaced)
		unstated := &command.PutCustomer{Username: put.Username, Name: put.Name, Accounts: put.Accounts, Person: command.Person_PERSON_UNSTATED}
		if e.Old.NeedsPerson(unstated) {
			warnings = append(warnings, fmt.Errorf(`customer %d: the line has another name and other accounts, and "samePerson":true keeps `+
				`the passkeys (%d) and mandates for them; if the field was left in the file, run netbank customers recover`, put.Id, len(e.Old.Passkeys)))
		}
	}
	return e, warnings, nil
}

// withheld explains why credentials of a line are not taken. That of a chosen password is no news.
func withheld(old *journal.Customer, kept journal.Credentials) (warnings []error) {
	for _, c := range []struct {
		credential journal.Credentials
		field      string
	}{{journal.CredentialPassword, "resetPassword"}, {journal.CredentialTOTP, "resetTotp"}, {journal.CredentialPhone, "resetPhone"}} {
		switch {
		case kept&c.credential == 0:
		case old.Stale&c.credential != 0:
			warnings = append(warnings, fmt.Errorf("customer %d: the %v is not replaced, because a line had %s before the customer was recovered; "+
				"only netbank customers recover can replace it", old.ID, c.credential, c.field))
		case c.credential != journal.CredentialPassword || old.PasswordChanged == 0:
			warnings = append(warnings, fmt.Errorf(`customer %d: the %v is not replaced, because a reset or a recovery has set another; `+
				`correct the line, or add "%s":true once`, old.ID, c.credential, c.field))
		}
	}
	return warnings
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
