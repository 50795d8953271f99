package session

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"slices"

	"netbank/cluster/journal"
)

// A user handle is what a discoverable passkey says about its owner. Authenticators may show it without verifying the user,
// so it must not identify anybody (WebAuthn level 3, 14.6.1). It is a format and the customer's id, big-endian:
//
//	handleEncrypted | AES-256(id (8) | zeros (8))    under the root key that the journal keeps for good
//	handleClear     | id (8)                         until there is such a key, and of older passkeys
//
// All passkeys of a customer have the same encrypted handle, as WebAuthn asks. The zeros tell a handle under another key.
// Passkeys from before VersionSignIn have a hash of 16 bytes instead, which names nobody.
const (
	handleClear     = 2
	handleEncrypted = 3
)

func clearHandle(customer journal.CustomerID) []byte {
	return binary.BigEndian.AppendUint64([]byte{handleClear}, uint64(customer))
}

// handleKey returns the key for user handles, or nil if the journal keeps none yet.
func (r *KeyRing) handleKey() cipher.Block {
	kept := func(g *generation) bool { return g.kept }
	if !slices.ContainsFunc(*r.generations.Load(), kept) && r.mayRefresh(r.now()) { // as in opening
		_ = r.Refresh()
	}
	all := *r.generations.Load()
	if at := slices.IndexFunc(all, kept); at >= 0 {
		return all[at].handle
	}
	return nil
}

// userHandle returns the handle for a customer's new passkey.
func (r *KeyRing) userHandle(customer journal.CustomerID) []byte {
	key := r.handleKey()
	if key == nil {
		return clearHandle(customer)
	}
	handle := make([]byte, 1+aes.BlockSize)
	handle[0] = handleEncrypted
	binary.BigEndian.PutUint64(handle[1:], uint64(customer))
	key.Encrypt(handle[1:], handle[1:])
	return handle
}

// openUserHandle returns the customer whom a handle names, or 0. That proves nothing: the signature does.
func (r *KeyRing) openUserHandle(handle []byte) journal.CustomerID {
	var id [aes.BlockSize]byte
	switch {
	case len(handle) == 1+8 && handle[0] == handleClear:
		copy(id[:], handle[1:])
	case len(handle) == 1+aes.BlockSize && handle[0] == handleEncrypted:
		if key := r.handleKey(); key != nil {
			key.Decrypt(id[:], handle[1:])
		}
	}
	if binary.BigEndian.Uint64(id[8:]) != 0 {
		return 0
	}
	return journal.CustomerID(binary.BigEndian.Uint64(id[:]))
}
