package journal

import "bytes"

// hashedRequest is a command that a partner may repeat with its idempotency key.
type hashedRequest interface {
	GetRequestHash() []byte // the caller has checked its length
	GetCanonicalHash() []byte
}

const halfDigest = len(Key16{}) / 2

// requestDigest returns what is stored under the key: the first half of the hash of the request's bytes, and the second half of that of its
// canonical form. The latter alone would not do: workers of earlier versions send only the former, and may outlast the upgrade of the
// coordinators. Halves suffice, because a digest is compared only with requests of the same partner and key.
func (m *Machine) requestDigest(c hashedRequest) Key16 {
	digest := Key16(c.GetRequestHash())
	if canonical := c.GetCanonicalHash(); len(canonical) == len(digest) && m.version >= VersionSafeguards {
		m.needs(VersionSafeguards)
		copy(digest[halfDigest:], canonical[halfDigest:])
	}
	return digest
}

// repeatsRequest reports whether a request has the bytes or the canonical form of the one whose digest is stored.
func (m *Machine) repeatsRequest(c hashedRequest, stored Key16) bool {
	if m.newest < VersionSafeguards { // not m.version: the command of an old worker comes in an old batch
		return stored == Key16(c.GetRequestHash())
	}
	return bytes.HasPrefix(c.GetRequestHash(), stored[:halfDigest]) || bytes.HasSuffix(c.GetCanonicalHash(), stored[halfDigest:])
}
