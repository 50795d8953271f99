// Package kek seals secrets at rest under a key-encryption key: root keys, TOTP seeds and password hashes. Sealed
// values may be stored in the journal and in backups. The key-encryption key is in a file of its own (later in an HSM),
// and never in either of them.
package kek

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"netbank/internal/secretfile"
)

// Size is the length of a key-encryption key in bytes, for AES-256-GCM.
const Size = 32

// ErrSealed means that a sealed value cannot be opened: it was sealed under another key or for another purpose, or is
// damaged.
var ErrSealed = errors.New("kek: the value does not open: it was sealed under another key-encryption key or for another purpose, or is damaged; check --kek-file")

// KeysMax is how many keys a key file may hold: the one in use, and those that are to replace it.
const KeysMax = 4

// Key seals and opens secrets. While a key-encryption key is being replaced it consists of several: every one of them opens
// secrets, and one seals them, at first the first in the file (see Follow). It is safe for concurrent use.
type Key struct{ ring atomic.Pointer[ring] }

// ring holds the keys of a file, in their order. It is immutable.
type ring struct {
	all   []*single
	seals *single
}

type single struct {
	aead cipher.AEAD
	id   string
	root []byte // from which Derive derives; it does not reveal the key
}

// New creates a Key from 32 secret bytes.
func New(secret []byte) (*Key, error) {
	one, err := newSingle(secret)
	if err != nil {
		return nil, err
	}
	k := new(Key)
	k.ring.Store(&ring{[]*single{one}, one})
	return k, nil
}

func newSingle(secret []byte) (*single, error) {
	if len(secret) != Size {
		return nil, fmt.Errorf("kek: a key-encryption key has %d bytes, this one %d", Size, len(secret))
	}
	block, err := aes.NewCipher(secret)
	if err != nil {
		return nil, fmt.Errorf("kek: %w", err)
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		return nil, fmt.Errorf("kek: %w", err)
	}
	root, err := hkdf.Extract(sha256.New, secret, []byte("netbank key-encryption key: derived secrets v1"))
	if err != nil {
		return nil, fmt.Errorf("kek: %w", err)
	}
	return &single{aead: aead, id: idOf(secret), root: root}, nil
}

// DerivedBytesMax is the greatest length of a derived secret, which is the limit of HKDF with SHA-256.
const DerivedBytesMax = 255 * sha256.Size

// Derive returns a secret that only holders of the key-encryption key can compute, with HKDF (RFC 5869) and SHA-256.
// Each purpose gives a different secret. A derived secret reveals nothing about the key, about sealed values, or about
// the secrets for other purposes. length is 1 to DerivedBytesMax bytes.
func (k *Key) Derive(purpose string, length int) ([]byte, error) {
	all, err := k.DeriveAll(purpose, length)
	if err != nil {
		return nil, err
	}
	return all[0], nil
}

// DeriveAll is Derive for each key, in the order of the file.
func (k *Key) DeriveAll(purpose string, length int) (all [][]byte, err error) {
	if length < 1 || length > DerivedBytesMax {
		return nil, fmt.Errorf("kek: a derived secret of %d bytes; choose 1 to %d", length, DerivedBytesMax)
	}
	for _, one := range k.ring.Load().all {
		secret, err := hkdf.Expand(sha256.New, one.root, purpose, length)
		if err != nil {
			return nil, fmt.Errorf("kek: %w", err)
		}
		all = append(all, secret)
	}
	return all, nil
}

// idOf returns 64 bits of an HMAC-SHA256 under the key. They reveal nothing about the key, and nobody without it can
// create another key with the same id.
func idOf(secret []byte) string {
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte("netbank: id of a key-encryption key"))
	return hex.EncodeToString(mac.Sum(nil)[:8])
}

// IDs returns 16 hexadecimal digits for each key, in the order of the file. They identify the keys and are not secret. A
// backup uses them to name the keys that open its secrets.
func (k *Key) IDs() (all []string) {
	for _, one := range k.ring.Load().all {
		all = append(all, one.id)
	}
	return all
}

// Seals returns the id of the key that seals secrets now.
func (k *Key) Seals() string { return k.ring.Load().seals.id }

// CheckSecret refuses a file with a secret that users can read who should not. The group may read a file that belongs to
// root, because only root can have allowed that: this is how Kubernetes gives a secret to a pod.
func CheckSecret(path string, info fs.FileInfo) error {
	return secretfile.Check(path, info)
}

// Load reads the keys from a file, which has one of 64 hexadecimal digits on each line, and passes CheckSecret.
func Load(path string) (*Key, error) {
	all, err := read(path)
	if err != nil {
		return nil, err
	}
	k := new(Key)
	k.ring.Store(&ring{all, all[0]})
	return k, nil
}

// Reload reads the keys from the file again. It refuses a file without the key that seals secrets now: that would be
// another bank's.
func (k *Key) Reload(path string) error {
	all, err := read(path)
	if err != nil {
		return err
	}
	now := k.Seals()
	at := slices.IndexFunc(all, func(one *single) bool { return one.id == now })
	if at < 0 {
		return fmt.Errorf("kek: %s does not hold key %s, under which this bank's secrets are sealed; put its line back", path, now)
	}
	k.ring.Store(&ring{all, all[at]})
	return nil
}

func read(path string) (all []*single, err error) {
	text, err := secretfile.Read(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("kek: there is no key-encryption key at %s; create one with `netbank keygen --kek-file %s`, and keep a copy, but not with the backups", path, path)
	}
	if err != nil {
		return nil, fmt.Errorf("kek: %w", err)
	}
	lines := bytes.Fields([]byte(text))
	if len(lines) > KeysMax {
		return nil, fmt.Errorf("kek: %s has %d keys, but can have at most %d; remove those that are not needed any more", path, len(lines), KeysMax)
	}
	for _, line := range lines {
		secret := make([]byte, Size)
		if len(line) != 2*Size {
			return nil, notAKey(path)
		}
		if _, err := hex.Decode(secret, line); err != nil {
			return nil, notAKey(path)
		}
		one, err := newSingle(secret)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	if len(all) == 0 {
		return nil, notAKey(path)
	}
	return all, nil
}

func notAKey(path string) error {
	return fmt.Errorf("kek: %s is not a key file, which has %d hexadecimal digits on each line; check --kek-file", path, 2*Size)
}

// Generate writes a new key to path, which must not exist. The file is readable by its owner only.
func Generate(path string) error {
	secret := make([]byte, Size)
	rand.Read(secret)
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("kek: %s exists already and was not changed, because its key may be needed to read a journal; use this key, or choose another file", path)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("kek: there is no directory %s; create it, or choose another file", filepath.Dir(path))
	}
	if err != nil {
		return fmt.Errorf("kek: %w", err)
	}
	if _, err := fmt.Fprintln(f, hex.EncodeToString(secret)); err != nil {
		f.Close()
		return fmt.Errorf("kek: %w", err)
	}
	if err := f.Sync(); err != nil {
		f.Close()
		return fmt.Errorf("kek: %w", err)
	}
	return f.Close()
}

// Add appends a new key to a file that has one, to replace it. It returns the new key's id.
func Add(path string) (id string, err error) {
	all, err := read(path)
	if err != nil {
		return "", err
	}
	if len(all) == KeysMax {
		return "", fmt.Errorf("kek: %s has %d keys already; remove those that are not needed any more", path, KeysMax)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("kek: %w", err)
	}
	if slices.Contains(text, 0) {
		return "", fmt.Errorf("kek: %s is in UTF-16, so no key can be appended; save it in UTF-8 first", path)
	}
	secret := make([]byte, Size)
	rand.Read(secret)
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return "", fmt.Errorf("kek: %w", err)
	}
	line := hex.EncodeToString(secret) + "\n"
	if !bytes.HasSuffix(text, []byte("\n")) {
		line = "\n" + line
	}
	_, err = f.WriteString(line)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return "", fmt.Errorf("kek: %w", err)
	}
	return idOf(secret), nil
}

// Seal encrypts a secret and binds it to the purpose: the result can be opened only for the same purpose.
func (k *Key) Seal(purpose string, secret []byte) []byte {
	return k.ring.Load().seals.seal(purpose, secret)
}

// Open decrypts a value that Seal encrypted for the same purpose. The error is ErrSealed.
func (k *Key) Open(purpose string, sealed []byte) ([]byte, error) {
	r := k.ring.Load()
	if secret, err := r.seals.open(purpose, sealed); err == nil {
		return secret, nil
	}
	for _, one := range r.all {
		if one == r.seals {
			continue
		}
		if secret, err := one.open(purpose, sealed); err == nil {
			return secret, nil
		}
	}
	return nil, ErrSealed
}

// SealedUnder returns the id of the key under which a value was sealed; empty: none of these.
func (k *Key) SealedUnder(purpose string, sealed []byte) string {
	for _, one := range k.ring.Load().all {
		if _, err := one.open(purpose, sealed); err == nil {
			return one.id
		}
	}
	return ""
}

// Follow seals secrets from now on under the key that has sealed this one, and reports whether that is another one than
// before. All nodes follow the newest root key in the journal, so none seals anything under a key that others do not have
// yet.
func (k *Key) Follow(purpose string, sealed []byte) (changed bool) {
	r := k.ring.Load()
	for _, one := range r.all {
		if _, err := one.open(purpose, sealed); err == nil && one != r.seals {
			return k.ring.CompareAndSwap(r, &ring{r.all, one})
		}
	}
	return false
}

// newest returns the key that is last in the file.
func (k *Key) newest() *single {
	all := k.ring.Load().all
	return all[len(all)-1]
}

// SealNewest is Seal under the newest key, which not all nodes may use yet.
func (k *Key) SealNewest(purpose string, secret []byte) []byte {
	return k.newest().seal(purpose, secret)
}

// Renew seals a secret anew under the newest key. It returns nil if that has been done.
func (k *Key) Renew(purpose string, sealed []byte) ([]byte, error) {
	newest := k.newest()
	if _, err := newest.open(purpose, sealed); err == nil {
		return nil, nil
	}
	secret, err := k.Open(purpose, sealed)
	if err != nil {
		return nil, err
	}
	return newest.seal(purpose, secret), nil
}

func (s *single) seal(purpose string, secret []byte) []byte {
	return s.aead.Seal(nil, nil, secret, []byte(purpose))
}

func (s *single) open(purpose string, sealed []byte) ([]byte, error) {
	return s.aead.Open(nil, nil, sealed, []byte(purpose))
}
