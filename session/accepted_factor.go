package session

import (
	"bytes"
	"crypto/cipher"
	"encoding/binary"

	"netbank/cluster/journal"
)

// The content of an accepted factor's token, big-endian:
//
//	customer (8) | session's epoch (8) | payment (16) | id of the passkey, if it was one
var factorKind = kind{purposeFactor, AbsoluteLimit, func(g *generation) cipher.AEAD { return g.device }}

func appendFactorOwner(b []byte, session *Session, payment journal.PaymentID) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(session.Customer))
	return append(binary.BigEndian.AppendUint64(b, uint64(session.Epoch)), payment[:]...)
}

// SealFactor returns a token that says that its holder has given a right second factor for a payment, or "" if there is no
// key. It confirms nothing. If the payment is authorised after that request, the token tells which browser is to be
// remembered: see RememberDevice. passkey is the id of the passkey, or empty for a code.
func (r *KeyRing) SealFactor(session *Session, payment journal.PaymentID, passkey []byte) string {
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	token, _ := r.seal(&factorKind, append(appendFactorOwner(memory.plain[:0], session, payment), passkey...), memory, r.now())
	return token
}

// OpenFactor reports whether SealFactor has made a token for this session and payment, and returns the id of its passkey.
func (r *KeyRing) OpenFactor(session *Session, payment journal.PaymentID, token []byte) (passkey []byte, ok bool) {
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	b, err := r.open(&factorKind, token, memory, r.now())
	if passkey, ok = bytes.CutPrefix(b, appendFactorOwner(nil, session, payment)); err != nil || !ok {
		return nil, false
	}
	return bytes.Clone(passkey), true
}
