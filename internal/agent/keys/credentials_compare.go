package keys

import (
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"sync"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/session"
)

// Matches reports whether a sealed secret is the one in a line of an import.
func (c Credentials) Matches(secret command.Secret, id uint64, sealed []byte, value string, plain bool) (bool, error) {
	opened, err := c.key.Open(purposeOf(secret, id), sealed)
	if err != nil {
		return false, fmt.Errorf("a stored secret cannot be compared: %w", err)
	}
	stored := string(opened)
	if !plain {
		return stored == value || secret == command.Secret_SECRET_PASSWORD && session.Rehashed(stored, value), nil
	}
	same, known := c.checked.get(stored, value)
	if !known {
		defer c.acquire()()
		same = session.IsHashOf(c.deriver, stored, value, c.allowCheap)
		c.checked.put(stored, value, same)
	}
	return same, nil
}

// Digest names the lines of an import that wait for approval.
func (c Credentials) Digest(text []byte) ([]byte, error) {
	return c.key.Derive(fmt.Sprintf("approval of an import %x", text), sha256.Size)
}

// ApprovalKey derives from a root key the key for the digests of changes that need approval.
func (c Credentials) ApprovalKey(root journal.Key) ([]byte, error) {
	secret, err := c.key.Open(session.RootKeyPurpose, root.Sealed)
	if err != nil {
		return nil, fmt.Errorf("root key %d: %w", root.ID, err)
	}
	defer clear(secret)
	return hkdf.Key(sha256.New, secret, nil, "netbank: approval of an import", sha256.Size)
}

// checkedPasswordsMax bounds checkedPasswords to about 40 MB.
const checkedPasswordsMax = 1 << 20

// checkedPasswords remembers which plain passwords of imports match which hashes, so that an unchanged file is not hashed
// again. It is never stored, because passwords are far quicker to guess from it than from their hashes.
type checkedPasswords struct {
	key     []byte
	lock    sync.Mutex
	matches map[[16]byte]bool
}

func newCheckedPasswords() *checkedPasswords {
	return &checkedPasswords{key: []byte(rand.Text()), matches: map[[16]byte]bool{}}
}

func (c *checkedPasswords) digest(hash, password string) [16]byte {
	mac := hmac.New(sha256.New, c.key)
	mac.Write([]byte(hash + "\x00" + password))
	return [16]byte(mac.Sum(nil))
}

func (c *checkedPasswords) get(hash, password string) (same, known bool) {
	digest := c.digest(hash, password)
	c.lock.Lock()
	defer c.lock.Unlock()
	same, known = c.matches[digest]
	return same, known
}

func (c *checkedPasswords) put(hash, password string, same bool) {
	digest := c.digest(hash, password)
	c.lock.Lock()
	defer c.lock.Unlock()
	if len(c.matches) == checkedPasswordsMax {
		clear(c.matches)
	}
	c.matches[digest] = same
}
