package journal

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"netbank/cluster/journal/command"
)

// sentCode describes the last one-time code that was sent for a subject. Its digits are not stored here: they travel,
// sealed, with the page that asks for them.
type sentCode struct {
	number  int64 // 0 if there is none, or it was used
	subject Subject
	at      Millis
	times   uint64 // codes sent for the subject
}

// sendCode records that a one-time code is about to be sent, and limits the rate. Each message costs the bank money,
// and somebody who knows only the password must not be able to flood the customer's telephone.
//
// The code takes the place of the one before for the same subject. Codes for other subjects stay valid: customers who pay
// in two tabs, because messages are slow, would otherwise void one code with the other again and again, and be locked out
// after five of them.
func (m *Machine) sendCode(c *command.SendCode, out *Result) {
	if len(c.GetSubject()) != len(Subject{}) || c.Number < 1 {
		out.Verdict = BadCommand
		return
	}
	slot, ok := m.signedIn(c.Customer, c.SessionEpoch, out)
	if !ok {
		return
	}
	if out.Access.Lanes[LaneOneTimeCode].LockedUntil(m.now) != 0 {
		out.Verdict = Locked
		return
	}
	id, subject := m.access.cells.at(slot).id, Subject(c.Subject)
	f := m.factorsOf(id)
	others := m.otherCodes(id)
	if last := f.sent; last.subject != subject {
		f.sent = codeOf(subject, others)
		others = slices.DeleteFunc(append(others, last), func(s sentCode) bool {
			return s.subject == subject || s.times == 0 || m.now >= s.at+hour
		})
		if m.version < VersionCodes {
			f.sent, others = sentCode{subject: subject}, nil
		}
	}
	if m.now >= f.since+hour {
		f.since, f.hourly = m.now, 0
	}
	s := &f.sent
	if s.times >= CodesForOne || f.hourly >= CodesPerHour || s.times > 0 && m.now < s.at+CodeEvery {
		out.Verdict = TooMany
		return
	}
	s.number, s.at = c.Number, m.now
	s.times++
	f.hourly++
	m.keepSentCode(id, &f)
	m.keepOtherCodes(id, others)
}

// codeOf returns the code for a subject, or an empty one.
func codeOf(subject Subject, codes []sentCode) sentCode {
	if i := slices.IndexFunc(codes, func(s sentCode) bool { return s.subject == subject }); i >= 0 {
		return codes[i]
	}
	return sentCode{subject: subject}
}

// codeFor returns the code that was sent last for a subject, or an empty one.
func (m *Machine) codeFor(id CustomerID, subject Subject, f *factors) sentCode {
	if f.sent.subject == subject {
		return f.sent
	}
	return codeOf(subject, m.otherCodes(id))
}

// awaitsCode reports whether a code was sent to the customer within LockFor and has not been used.
func (m *Machine) awaitsCode(id CustomerID) bool {
	codes := append(m.otherCodes(id), m.factorsOf(id).sent)
	return slices.ContainsFunc(codes, func(s sentCode) bool { return s.number != 0 && m.now < s.at+LockFor })
}

// useCode marks the code for a subject as used. The caller keeps f.
func (m *Machine) useCode(id CustomerID, subject Subject, f *factors) {
	if f.sent.subject == subject {
		f.sent.number = 0
		return
	}
	others := m.otherCodes(id)
	for i := range others {
		if others[i].subject == subject {
			others[i].number = 0
		}
	}
	m.keepOtherCodes(id, others)
}

var errCodes = errors.New("the record of the codes that a customer was sent is damaged")

// codesFormat is the first byte of every stored record.
const codesFormat = 1

func appendCodesKey(to []byte, id CustomerID) []byte {
	return binary.BigEndian.AppendUint64(append(to, keyCodes), uint64(id))
}

// keepOtherCodes stores the codes that a customer was sent for other subjects than the last one. Within an hour there are
// at most 2*CodesPerHour of them. They have a record of their own, so that earlier versions can read that of the factors.
func (m *Machine) keepOtherCodes(id CustomerID, codes []sentCode) {
	m.key = appendCodesKey(m.key[:0], id)
	if len(codes) == 0 {
		if m.get(m.key) {
			m.delete(m.key)
		}
		return
	}
	m.value = appendCodes(m.value[:0], codes)
	m.set(m.key, m.value)
}

// otherCodes reads them, within Apply.
func (m *Machine) otherCodes(id CustomerID) []sentCode {
	m.key = appendCodesKey(m.key[:0], id)
	if !m.get(m.key) {
		return nil
	}
	codes, ok := readCodes(m.value)
	if !ok {
		m.fail(errCodes)
	}
	return codes
}

func appendCodes(to []byte, codes []sentCode) []byte {
	to = binary.AppendUvarint(append(to, codesFormat), uint64(len(codes)))
	for i := range codes {
		to = appendSentCode(to, &codes[i])
	}
	return to
}

func appendSentCode(to []byte, s *sentCode) []byte {
	to = append(to, s.subject[:]...)
	for _, v := range [...]uint64{uint64(s.number), uint64(s.at), s.times} {
		to = binary.AppendUvarint(to, v)
	}
	return to
}

// sentCode reads what appendSentCode wrote.
func (p *parser) sentCode() (s sentCode) {
	copy(s.subject[:], p.bytes(len(s.subject)))
	s.number, s.at, s.times = int64(p.atMost(math.MaxInt64)), p.millis(), p.uint()
	return s
}

// readCodes decodes what appendCodes wrote.
func readCodes(b []byte) (codes []sentCode, ok bool) {
	p := parser{rest: b}
	if p.byte() != codesFormat {
		return nil, false
	}
	for n := p.atMost(uint64(len(b))); n > 0 && !p.bad; n-- {
		codes = append(codes, p.sentCode())
	}
	return codes, !p.bad && len(p.rest) == 0
}
