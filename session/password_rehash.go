package session

import (
	"bytes"
	"crypto/sha256"
	"time"

	"golang.org/x/text/unicode/norm"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// isOld reports whether a hash is other than those that the bank makes with p. It is then replaced at the next sign-in.
func (h Hash) isOld(p Params) bool { return h.scheme != scheme{} || h.Params != p }

// IsOldHash reports whether a hash that CheckPHC accepts is replaced at the customer's next sign-in, in a bank that
// hashes with p.
func IsOldHash(phc string, p Params) bool {
	h, err := parseImported(phc, true)
	return err == nil && h.isOld(p)
}

// successorSalt returns the salt of the hash that replaces h. It is as unique as h's own salt, and it lets an import
// recognise the successor without the password.
func (h Hash) successorSalt() []byte {
	sum := sha256.Sum256(bytes.Join([][]byte{[]byte("netbank rehash"), h.Salt, h.Digest}, nil))
	return sum[:saltSize]
}

// Rehashed reports whether a sign-in has made the present hash of the same password as the imported one.
func Rehashed(present, imported string) bool {
	successor, err := ParseHash(present)
	if err != nil {
		return false
	}
	old, err := parseImported(imported, true)
	return err == nil && bytes.Equal(successor.Salt, old.successorSalt())
}

// successor hashes the password that has matched an old hash.
func (s *Store) successor(old Hash, password string) string {
	return newHash(s.deriver, norm.NFC.String(password), s.params, old.successorSalt()).String()
}

// rehash commits the successor of the hash that an attempt has checked. The customer is signed in whatever becomes of
// it: if it fails, the next sign-in tries again.
func (s *Store) rehash(a *attempt, phc string, deadline time.Time) {
	result, err := s.submit(&journal.Command{Id: commandID(), Body: &command.Command_RehashPassword{RehashPassword: &command.RehashPassword{
		Customer: uint64(a.customer), Replaces: a.checked[:], PasswordSealed: s.sealer.Seal(PasswordPurpose(a.customer), []byte(phc)),
	}}}, withGrace(deadline))
	if err == nil && (result.Verdict == journal.Done || result.Verdict == journal.Repeated) {
		s.metrics.rehashed.Inc()
	}
}
