package session

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// The journal holds only the number of a code. Its digits are an HMAC, under a root key, of that number, the session, the
// telephone and what the code confirms. So every node can work them out again, whatever page the customer comes back to.
//
// The bits of a number, from the highest:
//
//	0 | namesPhone | check (22) | time (8) | phoneTag (32)
//
// The last two make each code of a session unique. The check is part of the same HMAC, and tells what the code is for.
const (
	codeSaltBits  = 40
	codeCheckBits = 22
	// codeTimeStep is shorter than journal.CodeEvery, and 256 of them are longer than a session.
	codeTimeStep = 10 * time.Second
)

// resendLeftMin is how long a code must still be valid to be sent again. A message takes time to arrive and to be typed, and it may
// be the last one that the limits allow.
const resendLeftMin = 2 * time.Minute

// SentCode is a one-time code that is sent to a customer for one consent or change. It is also sealed together with that, for
// nodes whose journal does not show it yet.
type SentCode struct {
	Number int64
	At     journal.Millis // of its first message

	digits [CodeDigits]byte

	// These are not sealed. They are known if the code was worked out from its number.
	to      string
	subject journal.Subject
}

// Digits returns the code itself. It is for the message only.
func (c *SentCode) Digits() string { return string(c.digits[:]) }

// Expires returns the time from which the code is too old.
func (c *SentCode) Expires() journal.Millis { return c.At + journal.CodeFor }

// Confirmable is what a code can confirm: a *Consent or a *Change.
type Confirmable interface {
	target(*Session) codeTarget
}

// codeTarget is what a code is for.
type codeTarget struct {
	owner   sessionKey
	binding []byte          // equal for all pages that confirm the same thing
	subject journal.Subject // zero for a reset
	bond    *Bond           // of this page
}

func (c *Consent) target(session *Session) codeTarget {
	bare := *c
	bare.Bond = Bond{}
	binding := bare.Challenge()
	return codeTarget{owner: sessionKey{session.Customer, session.Epoch}, binding: binding[:], subject: c.Subject(), bond: &c.Bond}
}

func (c *Change) target(session *Session) codeTarget {
	bare := *c
	bare.Bond = Bond{}
	bare.Password.Sealed = nil // it differs each time that the form is sent, and the message does not name it
	binding := bare.Challenge()
	return codeTarget{owner: sessionKey{session.Customer, session.Epoch}, binding: binding[:], subject: c.Subject(), bond: &c.Bond}
}

// derive returns the code whose number ends in the same codeSaltBits as salt.
func (t *codeTarget) derive(g *generation, to string, salt int64) SentCode {
	salt &= 1<<codeSaltBits - 1
	input := binary.BigEndian.AppendUint64(nil, uint64(t.owner.customer))
	input = binary.BigEndian.AppendUint64(input, uint64(t.owner.epoch))
	input = binary.BigEndian.AppendUint64(input, uint64(salt))
	input = appendLong(input, to)
	mac := hmac.New(sha256.New, g.code)
	mac.Write(input)
	mac.Write(t.binding)
	sum := mac.Sum(nil)
	check := int64(binary.BigEndian.Uint32(sum) >> (32 - codeCheckBits))
	code := SentCode{Number: namesPhone | check<<codeSaltBits | salt, to: to, subject: t.subject}
	copy(code.digits[:], fmt.Sprintf("%0*d", CodeDigits, binary.BigEndian.Uint64(sum[8:])%1_000_000))
	return code
}

func (s *Store) newCode(t *codeTarget, to string) (SentCode, error) {
	now := s.clock()
	g, err := s.sealing(now.Add(-SealedLateMax)) // every node has this key
	if err != nil {
		return SentCode{}, err
	}
	step := uint8(now.UnixMilli() / codeTimeStep.Milliseconds())
	code := t.derive(g, to, int64(step)<<32|int64(t.bond.phoneTag(to)))
	code.At = journal.MillisOf(now)
	return code, nil
}

// recoverCode returns the code of a record, if it is unused and was sent for this target to the customer's present telephone.
func (s *Store) recoverCode(have *Factors, t *codeTarget, record *journal.SentCode) (code SentCode, ok bool) {
	if record.Number == 0 {
		return SentCode{}, false
	}
	keys := *s.generations.Load()
	for i := 0; i < len(keys) && !ok && !keyRetired(keys, i, ConsentLifetime, s.clock()); i++ {
		code = t.derive(keys[i], have.phone, record.Number)
		ok = code.Number == record.Number
	}
	code.At = record.First
	code.subject = record.Subject
	return code, ok
}

// CodeState says whether a code can be entered, and when a message can be sent.
type CodeState struct {
	Code      SentCode       // the last one; its number is 0 if none is known
	Valid     bool           // it can be entered
	Resent    bool           // it was in more than one message
	MessageID string         // of its last message; empty unless it is valid
	Next      journal.Millis // the earliest time for another message
	Exhausted bool           // there will be none, because journal.CodesForOne were sent

	record journal.SentCode // of the subject for which the next message counts
}

// CodeState returns the state of the code for a consent or change, from whichever page of this session it was asked for.
func (s *Store) CodeState(session *Session, have *Factors, what Confirmable) CodeState {
	return s.codeState(have, what.target(session))
}

func (s *Store) codeState(have *Factors, t codeTarget) CodeState {
	now := journal.MillisOf(s.clock())
	state := CodeState{Code: t.bond.Sent}
	for _, record := range have.codes.Sent {
		if record.Subject == t.subject {
			state.record = record
		}
		if now >= record.First+journal.CodeFor {
			continue
		}
		if code, ok := s.recoverCode(have, &t, &record); ok {
			state = CodeState{Code: code, Valid: true, Resent: record.Last > record.First, record: record}
			break
		}
	}
	last := state.record.Last
	messages := state.record.Messages
	if lags := state.Code.At > last+journal.Millis(skewMax.Milliseconds()); lags {
		state.Valid = now < state.Code.Expires() && have.Received(t.bond)
		last = state.Code.At
		messages++
	}
	if state.Valid {
		state.MessageID = messageID(state.Code.Number, messages)
	}
	state.Next = last + journal.CodeEvery
	if t.subject != (journal.Subject{}) {
		state.Next = max(state.Next, have.codes.PausedUntil)
	}
	state.Exhausted = messages >= journal.CodesForOne
	return state
}

// HasCode reports whether an unused code was sent for a subject. It is cheaper than CodeState, which tells whether that is valid.
func (f *Factors) HasCode(subject journal.Subject) bool {
	return slices.ContainsFunc(f.codes.Sent, func(c journal.SentCode) bool { return c.Subject == subject && c.Number != 0 })
}

// messageID returns the id of a subject's nth message. A gateway does not send one id twice.
func messageID(number int64, nth uint64) string {
	id := strconv.FormatInt(number, 36)
	if nth > 1 {
		id += "-" + strconv.FormatUint(nth, 10)
	}
	return id
}

// CodeMessage is a message that the journal has counted, and that the caller sends.
type CodeMessage struct {
	ID     string
	To     string
	Digits string
}

// RequestCode commits that a code is being sent for a consent or change that was opened from its token: the same code as before
// while that is valid for two more minutes, and otherwise a new one. It puts the code into the bond, which the caller seals again.
//
// Errors: ErrNoPhone, ErrTooSoon (CodeState says for how long), ErrLocked, ErrEnded, ErrReplaced, ErrUnavailable, ErrNoKey.
func (s *Store) RequestCode(session *Session, what Confirmable, deadline time.Time) (CodeMessage, error) {
	record, err := s.customer(session.Customer)
	if err != nil {
		return CodeMessage{}, err
	}
	have, err := s.factorsOf(&record)
	if err != nil {
		return CodeMessage{}, err
	}
	return s.requestCode(&have, what.target(session), func(code *SentCode, again bool) error {
		return s.commitCode(session, &command.SendCode{Subject: code.subject[:], Number: code.Number, Again: again}, deadline)
	})
}

func (s *Store) requestCode(have *Factors, t codeTarget, commit func(code *SentCode, again bool) error) (m CodeMessage, err error) {
	if have.phone == "" {
		return m, ErrNoPhone
	}
	state := s.codeState(have, t)
	code := state.Code
	left := code.Expires().Time().Sub(s.clock())
	again := state.Valid && code.Number == state.record.Number && left >= resendLeftMin
	if !again {
		if code, err = s.newCode(&t, have.phone); err != nil {
			return m, err
		}
	}
	err = commit(&code, again)
	if again || errors.Is(err, ErrTooSoon) {
		s.directory.CatchUp(catchUpMax) // only the journal can tell the next page how long to wait
	}
	if err != nil {
		return m, err
	}
	t.bond.Sent = code
	return CodeMessage{ID: messageID(code.Number, state.record.Messages+1), To: have.phone, Digits: code.Digits()}, nil
}

// commitCode commits that a code is being sent in a session.
func (s *Store) commitCode(session *Session, send *command.SendCode, deadline time.Time) error {
	send.Customer = uint64(session.Customer)
	send.SessionEpoch = uint64(session.Epoch)
	result, err := s.submit(&journal.Command{Id: commandID(), Body: &command.Command_SendCode{SendCode: send}}, deadline)
	if err != nil {
		return err
	}
	switch result.Verdict {
	case journal.Done, journal.Repeated:
		return nil
	case journal.TooMany:
		return ErrTooSoon
	case journal.Locked:
		return lockedUntil(&result.Access, journal.LaneOneTimeCode)
	case journal.NoSession:
		return ErrEnded
	}
	return fmt.Errorf("%w: code to send: %s", ErrUnavailable, result.Verdict)
}
