package session

import (
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"time"

	"netbank/cluster/journal"
)

// Pass is what a browser keeps of the waiting room, sealed in a cookie: a ticket while the customer waits, and a pass
// once let in. The place of a customer with a payment does not depend on it, since the journal keeps that.
type Pass struct {
	Payment journal.PaymentID // zero if the customer has no payment
	// In is true if the customer has been let in, and false while the customer waits.
	In bool
	// PasskeyOnly says that the customer was let in without a turn, which is not valid for a sign-in by password.
	PasskeyOnly bool
	// NoProvider says that the customer was let in without a turn, which is valid for a password, but not for the identity provider.
	NoProvider bool
	// Deferrable says that the customer was let in because the payment can be booked later.
	Deferrable bool
	// Began is when the customer was let in, to the millisecond.
	Began time.Time
	// Since is the first visit of a waiting customer, or the last use of the pass, to the millisecond.
	Since time.Time
	// From and To are the waiting times that the customer was first shown; zero if none were.
	From, To time.Duration
}

// The content of a pass, big-endian:
//
//	0: waits, 1: in, 2: in with a passkey only, 3: in without the provider, 4: in as deferrable (1) | payment (16) | since, ms (8) | began, ms (8) | from, s (4) | to, s (4)
const passSize = 1 + 16 + 8 + 8 + 4 + 4

var (
	// ErrPass means that a pass was not sealed by this bank, or is too old.
	ErrPass  = errors.New("session: the pass was not made here, or was changed")
	passKind = kind{purposePass, LinkLifetime, func(g *generation) cipher.AEAD { return g.pass }}
)

// SealPass returns the value for a cookie. The only possible error is ErrNoKey.
func (r *KeyRing) SealPass(p Pass) (string, error) {
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	in := byte(0)
	switch {
	case p.In && p.PasskeyOnly:
		in = 2
	case p.In && p.NoProvider:
		in = 3
	case p.In && p.Deferrable:
		in = 4
	case p.In:
		in = 1
	}
	b := append(memory.plain[:0], in)
	b = append(b, p.Payment[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(p.Since.UnixMilli()))
	b = binary.BigEndian.AppendUint64(b, uint64(p.Began.UnixMilli()))
	b = binary.BigEndian.AppendUint32(b, uint32(p.From/time.Second))
	b = binary.BigEndian.AppendUint32(b, uint32(p.To/time.Second))
	return r.seal(&passKind, b, memory, r.now())
}

// OpenPass returns the content of a pass, or ErrPass.
func (r *KeyRing) OpenPass(token []byte) (p Pass, err error) {
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	b, err := r.open(&passKind, token, memory, r.now())
	if err != nil || len(b) != passSize || b[0] > 4 {
		return Pass{}, ErrPass
	}
	p.In, p.PasskeyOnly = b[0] > 0, b[0] == 2
	p.NoProvider = b[0] == 3
	p.Deferrable = b[0] == 4
	copy(p.Payment[:], b[1:17])
	p.Since = time.UnixMilli(int64(binary.BigEndian.Uint64(b[17:])))
	p.Began = time.UnixMilli(int64(binary.BigEndian.Uint64(b[25:])))
	p.From = time.Duration(binary.BigEndian.Uint32(b[33:])) * time.Second
	p.To = time.Duration(binary.BigEndian.Uint32(b[37:])) * time.Second
	return p, nil
}
