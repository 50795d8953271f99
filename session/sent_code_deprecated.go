package session

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// PrepareCode makes a code for a subject, commits that it is being sent, and returns the number to send it to. The
// caller seals the code with the consent or change, to which bond belongs, and sends it. If the same page asks twice
// within resendDedupWindow, at whatever node, both get the same code. Otherwise only the first half of a double click
// would know what was sent, and the browser shows the answer to the second.
//
// Errors: ErrNoPhone, ErrTooSoon, ErrLocked, ErrEnded, ErrReplaced, ErrUnavailable.
//
// Deprecated: Use RequestCode, which does not void a code that is still on its way.
func (s *Store) PrepareCode(session *Session, bond *Bond, subject journal.Subject, deadline time.Time) (code SentCode, to string, err error) {
	c, err := s.customer(session.Customer)
	if err != nil {
		return SentCode{}, "", err
	}
	if len(c.PhoneSealed) == 0 {
		return SentCode{}, "", ErrNoPhone
	}
	if to, err = s.phone(&c); err != nil {
		return SentCode{}, "", err
	}
	now := s.clock()
	bond.begin(session, now)
	code, err = s.recordCode(session, bond, subject, to, now, deadline)
	if errors.Is(err, ErrTooSoon) {
		// The first half of a double click may have come just before the code changed.
		code, err = s.recordCode(session, bond, subject, to, now.Add(-resendDedupWindow), deadline)
	}
	if err != nil {
		return SentCode{}, "", err
	}
	return code, to, nil
}

// recordCode commits that the code is being sent to a telephone that a page gets at a time.
func (s *Store) recordCode(session *Session, bond *Bond, subject journal.Subject, to string, at, deadline time.Time) (SentCode, error) {
	code, id := bond.code(to, at)
	return code, s.commitCode(id, session, &command.SendCode{Subject: subject[:], Number: code.Number}, deadline)
}

// resendDedupWindow is how long a page that asks for a code again gets the same one, at least. The code changes every
// 2*resendDedupWindow.
const resendDedupWindow = 5 * time.Second

// code returns the code for a page that asks for one at a time, and the id of the command that records it. The journal
// carries out a command once, however often it comes. The code follows from the bond's nonce, which nobody else knows: it
// is random, and outside the bank it is always sealed.
func (b *Bond) code(to string, at time.Time) (c SentCode, id []byte) {
	seed := append(make([]byte, 0, 64), "netbank one-time code v1"...)
	seed = append(seed, b.nonce[:]...)
	seed = binary.BigEndian.AppendUint64(seed, uint64(b.Sent.Number))
	seed = binary.BigEndian.AppendUint64(seed, uint64(at.UnixMilli()/(2*resendDedupWindow).Milliseconds()))
	sum := sha256.Sum256(seed)
	c.Number = namesPhone | int64(binary.BigEndian.Uint32(sum[:])>>2)<<32 | int64(b.phoneTag(to))
	c.At = journal.MillisOf(at)
	copy(c.digits[:], fmt.Sprintf("%0*d", CodeDigits, binary.BigEndian.Uint64(sum[8:])%1_000_000))
	return c, sum[16:]
}

// PrepareResetMessage is PrepareCode for a reset that NeedsFactor. It returns the reset sealed anew, and the number to which the
// caller sends r.Sent().
//
// Errors: ErrNoPhone, ErrTooSoon, ErrReset, ErrRecoveryNeeded, ErrBlocked, ErrLocked, ErrUnavailable, ErrNoKey.
//
// Deprecated: Use RequestResetCode.
func (s *Store) PrepareResetMessage(r *Reset, deadline time.Time) (token, to string, err error) {
	if to = r.Factors.phone; to == "" {
		return "", "", ErrNoPhone
	}
	for _, ago := range [...]time.Duration{0, resendDedupWindow} {
		code, id := r.bond.code(to, s.clock().Add(-ago))
		if err = s.commitStep(id, r, &command.ResetPassword{SendCode: code.Number}, deadline); err == nil {
			r.bond.Sent = code
			token, err = s.sealReset(&r.bond, r.command)
		}
		if !errors.Is(err, ErrTooSoon) {
			break
		}
	}
	return token, to, err
}
