package journal

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"netbank/cluster/journal/command"
)

// Codes is what the journal knows of the one-time codes that a customer was sent. It has none of their digits.
type Codes struct {
	Sent        []SentCode // one for each subject; the zero Subject is the reset of a password
	PausedUntil Millis     // the end of the hour in which CodesPerHour was reached; 0 if it was not
}

// SentCode is a copy of the record of the last code for a subject.
type SentCode struct {
	Subject  Subject
	Number   int64  // 0 if it was used
	First    Millis // of its first message, from which it is valid for CodeFor
	Last     Millis // of its last message
	Messages uint64 // sent for the subject, also with earlier codes
}

// sentCode describes the last one-time code that was sent for a subject.
type sentCode struct {
	number  int64 // 0 if there is none, or it was used
	subject Subject
	at      Millis // of the last message
	times   uint64 // messages sent for the subject

	// Both are 0 before VersionResend.
	first   Millis // of the code's first message
	counted uint64 // the code's messages that count against CodesPerHour, in the hour of the last one
}

func (s *sentCode) validFrom() Millis { return cmp.Or(s.first, s.at) }

// isValid reports whether the code has this number, and can be used at that time.
func (s *sentCode) isValid(number int64, at Millis) bool {
	return s.number == number && at < s.validFrom()+CodeFor
}

func (s *sentCode) copy() SentCode {
	return SentCode{Subject: s.subject, Number: s.number, First: s.validFrom(), Last: s.at, Messages: s.times}
}

// addMessage records a message with the code of that number, and reports whether the subject may have one now.
func (m *Machine) addMessage(s *sentCode, number int64, again bool) bool {
	tooSoon := s.at != 0 && m.now < s.at+CodeEvery
	if tooSoon || s.times >= CodesForOne {
		return false
	}
	next := sentCode{number: number, subject: s.subject, at: m.now, times: s.times + 1}
	switch {
	case m.version < VersionResend:
	case !again:
		next.first = m.now
	case s.isValid(number, m.now):
		next.first = s.validFrom()
		next.counted = s.counted
	default: // a message must not bring back a code that was used a moment ago
		return false
	}
	if next.first != 0 {
		m.needs(VersionResend)
	}
	*s = next
	return true
}

// sendCode records that a one-time code is about to be sent, and limits the rate. Each message costs the bank money,
// and somebody who knows only the password must not be able to flood the customer's telephone.
//
// A new code takes the place of the one before for the same subject. Codes for other subjects stay valid: customers who pay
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
	if f.sent.at < f.since {
		f.sent.counted = 0
	}
	if f.hourly >= CodesPerHour || !m.addMessage(&f.sent, c.Number, c.Again) {
		out.Verdict = TooMany
		return
	}
	f.hourly++
	if m.version >= VersionResend {
		f.sent.counted++
		others = slices.DeleteFunc(others, func(s sentCode) bool { return s.number == 0 })
		others = others[max(len(others)-otherCodesMax, 0):]
	}
	m.keepFactors(id, &f)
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

// editCode changes the code for a subject. The caller keeps f.
func (m *Machine) editCode(id CustomerID, subject Subject, f *factors, edit func(*sentCode)) {
	if f.sent.subject == subject {
		edit(&f.sent)
		return
	}
	others := m.otherCodes(id)
	for i := range others {
		if others[i].subject == subject {
			edit(&others[i])
		}
	}
	m.keepOtherCodes(id, others)
}

// useCode marks the code for a subject as used. The caller keeps f.
func (m *Machine) useCode(id CustomerID, subject Subject, f *factors) {
	m.editCode(id, subject, f, func(s *sentCode) {
		f.uncount(s)
		s.number = 0
	})
}

// codePassed records that the code for a subject was right, although it has confirmed nothing. It stays valid.
func (m *Machine) codePassed(id CustomerID, subject Subject) {
	f := m.factorsOf(id)
	if m.codeFor(id, subject, &f).counted > 0 {
		m.editCode(id, subject, &f, f.uncount)
		m.keepFactors(id, &f)
	}
}

// uncount takes the messages of a right code off the hourly count: whoever asked for them has the telephone.
func (f *factors) uncount(s *sentCode) {
	if s.at >= f.since {
		f.hourly -= min(s.counted, f.hourly)
	}
	s.counted = 0
}

// codesOf returns the Codes of a customer with these factors.
func (m *Machine) codesOf(id CustomerID, f *factors) (c Codes) {
	if reset := sentForReset(m.resetGuard(id)); reset.at != 0 {
		c.Sent = append(c.Sent, reset.copy())
	}
	if f.sent.times > 0 {
		for _, s := range append(m.otherCodes(id), f.sent) {
			c.Sent = append(c.Sent, s.copy())
		}
	}
	if f.hourly >= CodesPerHour {
		c.PausedUntil = f.since + hour
	}
	return c
}

var errCodes = errors.New("the record of the codes that a customer was sent is damaged")

// The format is the first byte of every stored record.
const (
	codesFormat       = 1
	codesFormatResend = 2 // adds first and counted to each code
)

// otherCodesMax is as many unused codes as a customer can be sent in the minutes around the end of an hour.
const otherCodesMax = 2 * CodesPerHour

func appendCodesKey(to []byte, id CustomerID) []byte {
	return binary.BigEndian.AppendUint64(append(to, keyCodes), uint64(id))
}

// keepOtherCodes stores the codes that a customer was sent for other subjects than the last one. They have a record of their
// own, so that earlier versions can read that of the factors.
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

// otherCodes reads them.
func (m *Machine) otherCodes(id CustomerID) (codes []sentCode) {
	whole := true
	_, err := m.store.Get(appendCodesKey(nil, id), func(value []byte) { codes, whole = readCodes(value) })
	if err == nil && !whole {
		err = errCodes
	}
	if err != nil {
		m.fail(err)
	}
	return codes
}

func appendCodes(to []byte, codes []sentCode) []byte {
	format := byte(codesFormat)
	if slices.ContainsFunc(codes, func(s sentCode) bool { return s.first != 0 }) {
		format = codesFormatResend
	}
	to = binary.AppendUvarint(append(to, format), uint64(len(codes)))
	for i := range codes {
		to = appendSentCode(to, &codes[i], format >= codesFormatResend)
	}
	return to
}

// appendSentCode appends a code. With resend, that includes the fields of VersionResend.
func appendSentCode(to []byte, s *sentCode, resend bool) []byte {
	to = append(to, s.subject[:]...)
	for _, v := range [...]uint64{uint64(s.number), uint64(s.at), s.times} {
		to = binary.AppendUvarint(to, v)
	}
	if resend {
		to = binary.AppendUvarint(to, uint64(s.first))
		to = binary.AppendUvarint(to, s.counted)
	}
	return to
}

// sentCode reads what appendSentCode wrote.
func (p *parser) sentCode(resend bool) (s sentCode) {
	copy(s.subject[:], p.bytes(len(s.subject)))
	s.number, s.at, s.times = int64(p.atMost(math.MaxInt64)), p.millis(), p.uint()
	if resend {
		s.first = p.millis()
		s.counted = p.uint()
	}
	return s
}

// readCodes decodes what appendCodes wrote.
func readCodes(b []byte) (codes []sentCode, ok bool) {
	p := parser{rest: b}
	format := p.byte()
	if format != codesFormat && format != codesFormatResend {
		return nil, false
	}
	for n := p.atMost(uint64(len(b))); n > 0 && !p.bad; n-- {
		codes = append(codes, p.sentCode(format >= codesFormatResend))
	}
	return codes, !p.bad && len(p.rest) == 0
}
