package session

import (
	"crypto/sha256"
	"encoding/binary"
	"time"

	"netbank/cluster/journal"
)

// ChangeKind is the kind of a change to a customer's factors or password.
type ChangeKind uint8

// The kinds of changes. The numbers appear in sealed tokens.
const (
	NewPasskey    ChangeKind = iota + 1 // an authenticator is asked to make a passkey
	AddPasskey                          // a new passkey waits to be confirmed by another factor
	DropPasskey                         // a passkey is removed
	PutPassword                         // the password is replaced
	PutDailyLimit                       // the customer's daily limit is raised or removed
)

// Change is a change to the customer's factors, password or daily limit that waits for the customer's next step. It travels
// sealed, like a Consent, and is confirmed by a factor in the same way. So a thief who has only the session cannot change
// anything.
type Change struct {
	Bond
	Kind     ChangeKind
	Passkey  journal.Passkey // complete for AddPasskey; id and name for DropPasskey
	Password NewPassword     // for PutPassword
	Limit    NewLimit        // for PutDailyLimit
}

// The content of a change, big-endian:
//
//	bond | kind (1) | count (4) | id, key, name, sealed password (length, 2; bytes) |
//	of a password: what it replaces (32) | of a limit: minor units (8), UTC offset (4), removed (1), currency (3)

// SealChange returns the change as a token for an address or a form. The only possible error is ErrNoKey.
func (s *Store) SealChange(session *Session, c Change) (string, error) {
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	now := s.clock()
	c.begin(session, now)
	return s.seal(&changeKind, c.encode(memory.plain[:0]), memory, now)
}

func (c *Change) encode(b []byte) []byte {
	b = append(c.Bond.encode(b), byte(c.Kind))
	b = binary.BigEndian.AppendUint32(b, c.Passkey.SignCount)
	b = appendLong(appendLong(appendLong(b, c.Passkey.ID), c.Passkey.PublicKey), c.Passkey.Name)
	b = appendLong(b, c.Password.Sealed)
	if c.Kind == PutPassword {
		b = append(b, c.Password.Replaces[:]...)
	}
	if c.Kind == PutDailyLimit {
		b = c.Limit.encode(b)
	}
	return b
}

// OpenChange returns a change that was sealed for this session. Otherwise it returns ErrConsent, or ErrConsentExpired
// if the change is too old.
func (s *Store) OpenChange(session *Session, token []byte) (Change, error) {
	now := s.clock()
	c, ok := s.openChange(token, now)
	if !ok {
		return Change{}, ErrConsent
	}
	if err := c.holds(session, now); err != nil {
		return Change{}, err
	}
	return c, nil
}

// openChange returns a change, whatever session it was sealed for.
func (s *Store) openChange(token []byte, now time.Time) (Change, bool) {
	memory := scratches.Get().(*scratch)
	defer scratches.Put(memory)
	content, err := s.KeyRing.open(&changeKind, token, memory, now)
	if err != nil {
		return Change{}, false
	}
	return decodeChange(content)
}

func decodeChange(b []byte) (c Change, ok bool) {
	b, ok = c.decode(b)
	if !ok || len(b) < 1+4 {
		return Change{}, false
	}
	c.Kind = ChangeKind(b[0])
	c.Passkey.SignCount = binary.BigEndian.Uint32(b[1:])
	b = b[1+4:]
	var texts [4]string
	for i := range texts {
		if texts[i], b, ok = cutLong(b, tokenSizeMax); !ok {
			return Change{}, false
		}
	}
	c.Passkey.ID, c.Passkey.PublicKey, c.Passkey.Name = []byte(texts[0]), []byte(texts[1]), texts[2]
	if c.Kind == PutPassword {
		if len(b) != len(c.Password.Replaces) || texts[3] == "" {
			return Change{}, false
		}
		c.Password = NewPassword{[sha256.Size]byte(b), []byte(texts[3])}
		return c, true
	}
	if c.Kind == PutDailyLimit {
		ok = c.Limit.decode(b) && texts[3] == ""
		return c, ok
	}
	return c, len(b) == 0 && texts[3] == "" && c.Kind >= NewPasskey && c.Kind <= DropPasskey
}

// Challenge is what a passkey signs for this change. It may be the new passkey or one that confirms the change.
func (c *Change) Challenge() [sha256.Size]byte {
	b := c.encode(append(make([]byte, 0, 1024), "netbank change of factors v1"...))
	return sha256.Sum256(b)
}

// Subject identifies the change to which a code belongs. If the same change was begun before, and Sent is the code that
// CodeState has found for it, it is the subject of that one.
func (c *Change) Subject() journal.Subject {
	if c.Sent.subject != (journal.Subject{}) {
		return c.Sent.subject
	}
	bare := *c
	bare.Sent = SentCode{}
	sum := bare.Challenge()
	return journal.Subject(sum[:len(journal.Subject{})])
}
