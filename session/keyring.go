package session

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"netbank/cluster/journal"
)

// Rotation policy. A root key seals until there is a newer one, and from then on opens only for as long as what it has sealed is
// valid. So whoever has copied a key can soon forge nothing with it.
const (
	// RootKeySize is the length of a root key in bytes, before it is sealed.
	RootKeySize = 32
	// RotateEvery is the age at which the newest root key gets a successor. So the number of values sealed under one
	// key stays far below 2^32, the limit for AES-GCM with random nonces (NIST SP 800-38D, 8.3).
	RotateEvery = 24 * time.Hour
	// LinkLifetime is how long a payment's link and a ticket of the waiting room are valid: 24 hours for which a payment
	// can stay open, and a day for looking at the result.
	LinkLifetime = 48 * time.Hour
	// SealDelay is the age at which a key begins to seal, unless it is the first. By then every node's journal should have
	// it.
	SealDelay = 10 * time.Second
	// SealedLateMax is how long after that a node that does not have the key yet may still seal with the one before. Nodes
	// poll for new keys about every minute.
	SealedLateMax = 5 * time.Minute
	// KeysMax bounds the ring: enough for the keys of DeviceLifetime and some extra rotations. The oldest are left out.
	KeysMax = 256
	// refreshEvery is the least time between two reads of the journal that tokens and links with an unknown key can cause.
	refreshEvery = time.Second
)

// RootKeyPurpose is the purpose under which a root key is sealed with the key-encryption key.
const RootKeyPurpose = "root-key"

// Opener opens secrets sealed under the key-encryption key. *kek.Key is one.
type Opener interface {
	Open(purpose string, sealed []byte) ([]byte, error)
}

// The purposes of sub-keys. Each is the info parameter of HKDF and, for sealed tokens, part of the associated data.
const (
	purposeCookie  = "netbank cookie v1"
	purposeDevice  = "netbank device v1"
	purposeFactor  = "netbank accepted factor v1"
	purposeConsent = "netbank consent v2"
	purposeChange  = "netbank change of factors v1"
	purposePass    = "netbank pass v1"
	purposeLink    = "netbank link v1"
	purposeReset   = "netbank reset code v1"
	purposeHandle  = "netbank user handle v1"
	purposeCode    = "netbank one-time code v2"
)

// generation is one root key with its sub-keys. It never changes.
type generation struct {
	id      uint32
	created journal.Millis
	cookie  cipher.AEAD
	device  cipher.AEAD
	consent cipher.AEAD
	change  cipher.AEAD
	pass    cipher.AEAD
	link    cipher.Block
	reset   cipher.Block
	handle  cipher.Block
	code    []byte // for HMAC
	kept    bool   // see journal.Key.Kept
}

func (g *generation) age(now time.Time) time.Duration {
	return now.Sub(g.created.Time())
}

// KeyRing holds the journal's root keys, opened, with a sub-key for each purpose. The newest key seals, and all keys
// that are still valid for a purpose open. A KeyRing is safe for concurrent use, and readers take no lock.
type KeyRing struct {
	source func() []journal.Key
	opener Opener
	now    func() time.Time

	generations atomic.Pointer[[]*generation] // newest first
	mu          sync.Mutex                    // one refresh at a time
	looked      atomic.Int64                  // Unix ms of the last refresh caused by an unknown key
}

// NewKeyRing returns a ring with the journal's keys. source returns all generations, in any order, and now is the clock
// by which their ages are measured. A ring without keys is no error: it cannot seal until Refresh finds one.
func NewKeyRing(source func() []journal.Key, opener Opener, now func() time.Time) (*KeyRing, error) {
	r := &KeyRing{source: source, opener: opener, now: now}
	r.generations.Store(new([]*generation))
	return r, r.Refresh()
}

// Refresh picks up new root keys. Call it about every minute, and after each rotation; a token or link under a key that
// the ring does not have yet makes it refresh at once. If a key does not open, the others are used all the same, and the error
// names its id.
func (r *KeyRing) Refresh() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	keys := slices.Clone(r.source())
	slices.SortFunc(keys, func(a, b journal.Key) int {
		return cmp.Or(cmp.Compare(b.Created, a.Created), cmp.Compare(b.ID, a.ID))
	})
	if len(keys) > KeysMax {
		keys = keys[:KeysMax]
	}
	old := *r.generations.Load()
	next := make([]*generation, 0, len(keys))
	var errs []error
	for _, key := range keys {
		at := slices.IndexFunc(old, func(g *generation) bool { return g.id == key.ID && g.created == key.Created && g.kept == key.Kept })
		if at >= 0 {
			next = append(next, old[at])
			continue
		}
		g, err := newGeneration(key, r.opener)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		next = append(next, g)
	}
	if !slices.Equal(old, next) {
		r.generations.Store(&next)
	}
	return errors.Join(errs...)
}

func newGeneration(key journal.Key, opener Opener) (*generation, error) {
	secret, err := opener.Open(RootKeyPurpose, key.Sealed)
	if err != nil {
		return nil, fmt.Errorf("session: root key %d: %w", key.ID, err)
	}
	if len(secret) != RootKeySize {
		return nil, fmt.Errorf("session: root key %d has %d bytes, not %d; rotate to a new one", key.ID, len(secret), RootKeySize)
	}
	g := &generation{id: key.ID, created: key.Created, kept: key.Kept}
	for purpose, aead := range map[string]*cipher.AEAD{purposeCookie: &g.cookie, purposeDevice: &g.device, purposeConsent: &g.consent, purposeChange: &g.change, purposePass: &g.pass} {
		block, err := subKey(secret, purpose)
		if err != nil {
			return nil, fmt.Errorf("session: root key %d: %w", key.ID, err)
		}
		if *aead, err = cipher.NewGCMWithRandomNonce(block); err != nil {
			return nil, fmt.Errorf("session: root key %d: %w", key.ID, err)
		}
	}
	for purpose, block := range map[string]*cipher.Block{purposeLink: &g.link, purposeReset: &g.reset, purposeHandle: &g.handle} {
		if *block, err = subKey(secret, purpose); err != nil {
			return nil, fmt.Errorf("session: root key %d: %w", key.ID, err)
		}
	}
	if g.code, err = hkdf.Key(sha256.New, secret, nil, purposeCode, RootKeySize); err != nil {
		return nil, fmt.Errorf("session: root key %d: %w", key.ID, err)
	}
	clear(secret)
	return g, nil
}

// subKey derives an AES-256 key by HKDF-SHA256 (RFC 5869). The root key is uniformly random, so no salt is needed.
func subKey(secret []byte, purpose string) (cipher.Block, error) {
	key, err := hkdf.Key(sha256.New, secret, nil, purpose, RootKeySize)
	if err != nil {
		return nil, err
	}
	return aes.NewCipher(key)
}

// sealing returns the key that seals now, or ErrNoKey.
func (r *KeyRing) sealing(now time.Time) (*generation, error) {
	all := *r.generations.Load()
	for i, g := range all {
		if g.age(now) < SealDelay && i+1 < len(all) {
			continue
		}
		return g, nil
	}
	return nil, ErrNoKey
}

// errKeyRetired means that a token with its lifetime cannot be valid any more, because its key has not sealed for so long.
var errKeyRetired = errors.New("session: sealed with a root key that was replaced too long ago")

// keyRetired reports whether the key at this place has not sealed for longer than a lifetime. The newest key never has, so a
// missed rotation ends no session.
func keyRetired(all []*generation, at int, lifetime time.Duration, now time.Time) bool {
	return at > 0 && all[at-1].age(now) > SealDelay+SealedLateMax+lifetime
}

// opening returns the generation with this id, errToken if there is none, or errKeyRetired. If the id is unknown, another
// node may have sealed with a key that this node has not picked up yet. So opening reads the journal once, at most
// every refreshEvery.
func (r *KeyRing) opening(id uint32, lifetime time.Duration, now time.Time) (*generation, error) {
	all := *r.generations.Load()
	at := find(all, id)
	if at < 0 && r.mayRefresh(now) {
		// The regular Refresh reports a key that does not open. Here the token is simply not valid.
		_ = r.Refresh()
		all = *r.generations.Load()
		at = find(all, id)
	}
	switch {
	case at < 0:
		return nil, errToken
	case keyRetired(all, at, lifetime, now):
		return nil, errKeyRetired
	}
	return all[at], nil
}

func find(all []*generation, id uint32) int {
	return slices.IndexFunc(all, func(g *generation) bool { return g.id == id })
}

func (r *KeyRing) mayRefresh(now time.Time) bool {
	last := r.looked.Load()
	ms := now.UnixMilli()
	return ms-last >= refreshEvery.Milliseconds() && r.looked.CompareAndSwap(last, ms)
}

// RotationDue reports whether the leader should commit a new root key, because there is none or the newest is
// RotateEvery old.
func RotationDue(keys []journal.Key, now journal.Millis) bool {
	for _, key := range keys {
		if now-key.Created < journal.Millis(RotateEvery.Milliseconds()) {
			return false
		}
	}
	return true
}

// NextKeyID returns the id for a new root key: one more than the highest, beginning with 1.
func NextKeyID(keys []journal.Key) uint32 {
	var highest uint32
	for _, key := range keys {
		highest = max(highest, key.ID)
	}
	return highest + 1
}
