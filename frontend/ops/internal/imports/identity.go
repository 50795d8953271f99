package imports

import (
	"fmt"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/ops/internal/api"
)

// CustomerFinder is a Bank that finds customers by their ids. Without it, only the journal notices another person under
// an id, and a dry run does not.
type CustomerFinder interface {
	CustomerByID(id journal.CustomerID) (journal.Customer, bool, error)
}

var _ CustomerFinder = (*cluster.Node)(nil)

// PasswordResealer is implemented by Credentials that return the stored password if the imported one is the same.
type PasswordResealer interface {
	// ResealPassword returns other sealed bytes for the same password.
	ResealPassword(id journal.CustomerID, sealed []byte) ([]byte, error)
}

// OldHashDetector is implemented by Credentials that accept the password hashes of other systems.
type OldHashDetector interface {
	// IsOldHash reports whether a sealed hash is one that the customer's next sign-in replaces.
	IsOldHash(id journal.CustomerID, sealed []byte) bool
}

// markOldHash lets the journal count the hashes that are still to be replaced.
func (p *Importer) markOldHash(put *command.PutCustomer) {
	detector, ok := p.Credentials.(OldHashDetector)
	put.OldHash = ok && detector.IsOldHash(journal.CustomerID(put.Id), put.PasswordSealed)
}

func personOf(c *api.Customer) command.Person {
	switch {
	case c.SamePerson == nil:
		return command.Person_PERSON_UNSTATED
	case *c.SamePerson:
		return command.Person_PERSON_SAME
	}
	return command.Person_PERSON_OTHER
}

// checkPerson refuses a line that may be about another person and does not say so. The journal does the same, but not in a dry run.
//
// Known devices are bound to the sealed password. So checkPerson seals another person's anew: banks may give the same
// first password to everybody.
func (i *Job) checkPerson(put *command.PutCustomer, l *Line) (err error) {
	old := &l.base.Customer
	switch unclear := l.plan.Verdict == journal.Exists; {
	case unclear && !old.NeedsPerson(put):
		return fmt.Errorf(`customer %d: the line changes who has the id, but its samePerson is left over from the last line, and does not count; `+
			`remove the field, or if you mean it, first import the last line without it`, put.Id)
	case unclear && put.Person == command.Person_PERSON_OTHER:
		return fmt.Errorf(`customer %d: "samePerson":false would undo a reset or a recovery, but the line keeps the name or an account; `+
			`remove that field, or give the other person a new id`, put.Id)
	case l.plan.Verdict == journal.NotAllowed && l.base.History.GetReassigned() && !old.ByProvider:
		return fmt.Errorf(`customer %d: an earlier import gave this id to another person, so it cannot move to the identity provider, which may still `+
			`name it for the first person; give this person a new id, or leave out "signIn"`, put.Id)
	case l.plan.Verdict == journal.NotAllowed:
		return fmt.Errorf(`customer %d: "samePerson":false is refused at the identity provider and with a move, because the provider may still `+
			`name this id for the first person; give the other person a new id, or remove the field if it is the same person`, put.Id)
	case l.plan.Verdict != journal.Done:
		return refused(l.command, l.plan.Verdict)
	}
	if resealer, ok := i.Credentials.(PasswordResealer); ok && !i.DryRun && l.plan.OtherPerson {
		if put.PasswordSealed, err = resealer.ResealPassword(old.ID, put.PasswordSealed); err != nil {
			return fmt.Errorf("customer %d: %w", old.ID, err)
		}
	}
	return nil
}

// present returns the record that has an id now. Its ID is 0 if there is none, or the Bank cannot tell.
func (p *Importer) present(id uint64) (*journal.ImportBase, error) {
	base := new(journal.ImportBase)
	if finder, ok := p.Bank.(CustomerFinder); ok {
		old, known, err := finder.CustomerByID(journal.CustomerID(id))
		if err != nil {
			return nil, fmt.Errorf("customer %d: %w", id, err)
		}
		if known {
			base.Customer = old
		}
	}
	return base, nil
}

func personNeeded(id uint64) error {
	return fmt.Errorf(`customer %d: the line changes the name or the user name and keeps none of the accounts, so it may be about another person; `+
		`correct the id, or add "samePerson":true, or "samePerson":false to give the id to another person, who inherits no passkey, password or payment`, id)
}

// removals is a Bank that knows which customers were removed. Without it, a dry run does not.
type removals interface {
	Removed(id journal.CustomerID) (bool, error)
}

var _ removals = (*cluster.Node)(nil)

// Removed reports whether a customer was removed, and not readmitted.
func (p *Importer) Removed(id journal.CustomerID) (bool, error) {
	if bank, ok := p.Bank.(removals); ok {
		return bank.Removed(id)
	}
	return false, nil
}

func wasRemoved(id uint64) error {
	return fmt.Errorf("customer %d was removed, and stays so; take the line out, or first run `netbank customers readmit --id %d --reason TEXT`", id, id)
}
