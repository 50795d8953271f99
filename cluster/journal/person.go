package journal

import (
	"math"
	"slices"

	"netbank/cluster/journal/command"
)

// An import may give a customer's id to another person. The session epoch then jumps to the next multiple of
// epochsPerPerson. Every session and every confirmed payment carries its epoch, and so says whose it is: no payment has
// to be rewritten, and no cached copy of one becomes wrong.
const epochsPerPerson Epoch = 1 << 40 // a thousand sign-ins a second for 34 years

// SamePerson reports whether two sessions under one customer's id are those of the same person.
func (e Epoch) SamePerson(other Epoch) bool { return e/epochsPerPerson == other/epochsPerPerson }

// ConfirmedBy reports whether the person who has this session has confirmed the payment, in any session.
func (p *Payment) ConfirmedBy(customer CustomerID, session Epoch) bool {
	return p.Granted != 0 && p.Customer == customer && p.SessionEpoch.SamePerson(session)
}

// AcceptedBy reports whether the person who has this session has had the payment accepted, in any session.
func (p *Payment) AcceptedBy(customer CustomerID, session Epoch) bool {
	a := &p.Acceptance
	return a.At != 0 && a.Customer == customer && a.SessionEpoch.SamePerson(session)
}

// NeedsPerson reports whether the journal refuses to replace this record by put, because put has another name or user name
// and none of the accounts, and does not say whether it is about the same person. The verdict is Exists. If credentials are protected, it
// also refuses another person who has the name or one of the accounts.
func (c *Customer) NeedsPerson(put *command.PutCustomer) bool {
	return c.needsPerson(put, VersionNewest)
}

func (c *Customer) needsPerson(put *command.PutCustomer, version uint32) bool {
	renamed, keeps := put.Username != c.Username, c.keepsAccount(put)
	if version >= VersionSecurity {
		renamed, keeps = renamed || put.Name != c.Name, keeps && len(c.Accounts) > 0
	}
	if c.Protected != 0 && c.ReplacedBy(put) { // a correction in a line with a leftover field would bring a stolen password back
		return put.Name == c.Name || keeps
	}
	return put.Person == command.Person_PERSON_UNSTATED && renamed && !keeps
}

// dependsOnLeftover reports whether put says who it is about just as the last line did, and against appearances.
func (c *Customer) dependsOnLeftover(put *command.PutCustomer, last command.Person) bool {
	keeps := c.keepsAccount(put) && len(c.Accounts) > 0
	switch {
	case put.Person != last:
		return false
	case last == command.Person_PERSON_SAME:
		return (put.Username != c.Username || put.Name != c.Name) && !keeps
	}
	return c.ReplacedBy(put) && (put.Name == c.Name || keeps)
}

// ReplacedBy reports whether put gives this customer's id to another person. Banks import the same file every night, so a
// record with the same user name, the same name and one of the accounts is about the person who has the id already.
func (c *Customer) ReplacedBy(put *command.PutCustomer) bool {
	return put.Person == command.Person_PERSON_OTHER && (put.Username != c.Username || put.Name != c.Name || !c.keepsAccount(put))
}

// keepsAccount reports whether put has one of the customer's account numbers, or neither has any.
func (c *Customer) keepsAccount(put *command.PutCustomer) bool {
	return len(c.Accounts)+len(put.Accounts) == 0 || slices.ContainsFunc(c.Accounts, func(old Account) bool {
		return slices.ContainsFunc(put.Accounts, func(a *command.Account) bool { return a.GetNumber() == old.Number })
	})
}

// inherit decides what the record of a put without an ImportLine takes over from the old one, or returns why it may not replace it.
func (m *Machine) inherit(record, old *Customer, put *command.PutCustomer, slot uint32) Verdict {
	if m.version >= VersionCores {
		if old.needsPerson(put, m.version) {
			return Exists
		}
		if old.ReplacedBy(put) {
			return m.forgetPerson(slot, "replaced")
		}
	}
	m.keepCredentials(record, old, put, slot)
	return Done
}

// forgetPerson drops the session, the attempts, the factors, the sums, the limits and the mandates of the person who has
// had an id. A block stays, because only an operator ends one. Payments that were authorised go on, from the accounts that they name.
func (m *Machine) forgetPerson(slot uint32, event string) Verdict {
	last := m.access.cells.at(slot).epoch | (epochsPerPerson - 1)
	if last == math.MaxUint64 {
		return TooMany
	}
	m.needs(VersionCores) // earlier versions would show the payments to the next person
	m.dropTOTP(slot, func(*totpRecord) bool { return true })
	r := m.editAccessAt(slot)
	m.revokeSession(r)
	*r = accessRecord{id: r.id, epoch: last + 1 + m.firstEpoch(), flags: r.flags&flagBlocked | flagEnded}
	m.delete(appendFactorsKey(nil, r.id))
	m.keepOtherCodes(r.id, nil)
	m.guardReset(r.id, credentialsAll)
	m.dailyLimits.dropAll(r.id)
	m.endPhoneDoubt(r.id)
	m.touchCustomer(PartFactors, r.id)
	m.emitCustomer(r.id, event)
	m.revokeAll(r.id)
	return Done
}
