package journal

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"

	"netbank/cluster/journal/command"
)

// rehashPassword replaces a customer's hash by another one of the same password, provided that it is still the one that
// was checked. Sessions, attempts and known devices stay as they are.
func (m *Machine) rehashPassword(c *command.RehashPassword, out *Result) {
	if n := len(c.GetPasswordSealed()); n == 0 || n > m.limits.SealedBytes || len(c.Replaces) != sha256.Size {
		out.Verdict = BadCommand
		return
	}
	if _, ok := m.access.index[CustomerID(c.Customer)]; !ok {
		out.Verdict = NotFound
		return
	}
	record, ok := m.stored(CustomerID(c.Customer))
	if !ok {
		return
	}
	if record.ByProvider || sha256.Sum256(record.PasswordSealed) != [sha256.Size]byte(c.Replaces) {
		out.Verdict = NotAllowed
		return
	}
	m.needs(VersionSignIn)
	m.countOldHash(record.OldHash, false)
	record.PasswordSealed, record.OldHash, record.RehashedFrom = c.PasswordSealed, false, c.Replaces
	m.putRecord(&record)
}

// hasPassword reports whether the customer's sealed password has this SHA-256, or had it before it was rehashed.
func (c *Customer) hasPassword(checked []byte) bool {
	if c.ByProvider { // or the digest of no bytes would be a password
		return false
	}
	sum := sha256.Sum256(c.PasswordSealed)
	return bytes.Equal(sum[:], checked) || bytes.Equal(c.RehashedFrom, checked)
}

// countOldHash keeps the number of old hashes when a customer's record changes.
func (m *Machine) countOldHash(before, after bool) {
	switch {
	case after && !before:
		m.needs(VersionSignIn)
		m.oldHashes++
	case before && !after:
		m.oldHashes--
	}
}

func writeOldHashes(w *snapshotWriter, n int) {
	if n > 0 {
		w.record(kindOldHashes, binary.AppendUvarint(nil, uint64(n)))
	}
}

func (t *tables) readOldHashes(p *parser) bool {
	once := t.oldHashes == 0
	t.oldHashes = int(p.atMost(uint64(t.access.len())))
	return once && t.oldHashes > 0 && t.newest >= VersionSignIn
}
