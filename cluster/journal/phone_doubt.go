package journal

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"

	"netbank/cluster/journal/command"
)

// A customer's phone number is in doubt once a file has changed it to a revoked one. Either the file is old, or it corrects a
// mistake and codes go to a stranger. Only an operator can tell which.

func phoneDoubtKey(id CustomerID) []byte {
	return binary.BigEndian.AppendUint64([]byte{keyPhoneInDoubt}, uint64(id))
}

// PhoneInDoubt reports whether an operator has to decide about a customer's phone number.
func (m *Machine) PhoneInDoubt(id CustomerID) bool { return m.has(phoneDoubtKey(id)) }

// PhonesInDoubt returns the first of those customers. most is at least 1.
func (m *Machine) PhonesInDoubt(most int) (ids []CustomerID) {
	err := m.store.Scan(phoneDoubtKey(0), []byte{keyPhoneInDoubt + 1}, func(key, _ []byte) bool {
		ids = append(ids, CustomerID(binary.BigEndian.Uint64(key[1:])))
		return len(ids) < most
	})
	if err != nil {
		m.fail(err)
	}
	return ids
}

func (m *Machine) endPhoneDoubt(id CustomerID) {
	if m.PhoneInDoubt(id) {
		m.delete(phoneDoubtKey(id))
	}
}

// followPhone notes which former number the file has now, and whether it has changed to a revoked one.
func (p *ImportPlan) followPhone(old *Customer, put *command.PutCustomer) {
	// A number that is not protected has come from the file. That also covers the lines from before VersionSafeguards.
	changed := !old.Protected.has(CredentialPhone) || p.history.PhoneWaits
	p.history.PhoneWaits = put.Line.GetPhoneWaits()
	for _, f := range p.history.Former {
		if f.Secret == command.Secret_SECRET_PHONE {
			inFile := bytes.Equal(f.Value, put.PhoneSealed)
			if inFile && f.LeftFile {
				changed = true
			}
			f.LeftFile = !inFile
		}
	}
	p.DoubtsPhone = changed && p.Revoked.has(CredentialPhone)
	p.record.Protected.add(CredentialPhone, p.DoubtsPhone)
	p.history.Tracked |= uint32(CredentialPhone.only(p.DoubtsPhone))
}

// decidePhone replaces or confirms a number that is in doubt. ConsentDiffers means that it is not.
func (m *Machine) decidePhone(c *command.RecoverCustomer, out *Result) {
	id := CustomerID(c.Customer)
	if !m.PhoneInDoubt(id) {
		out.Verdict = ConsentDiffers
		return
	}
	replaces := Credentials(c.Replaces).has(CredentialPhone)
	act := Act{Verb: VerbRecover, Operator: strings.Clone(c.Operator), Reason: strings.Clone(c.Reason), Detail: fmt.Sprintf("customer %d, kept phone", id)}
	if replaces {
		act.Detail = fmt.Sprintf("customer %d, replaced phone", id)
	}
	record, ok := m.stored(id)
	if !ok || m.awaitApproval(&act, out) {
		return
	}
	access := m.editAccess(c.Customer, out)
	m.replaceFactors(&record, c, CredentialPhone.only(replaces))
	m.putRecord(&record)
	if replaces {
		m.revokeSession(access)
	}
	m.endPhoneDoubt(id)
	m.audit(act)
	out.Access = access.access()
}
