package webhook

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
)

// RootsMax is how many generations of the root key sign at the same time: the newest and the one before it.
const RootsMax = 2

// Key signs with Ed25519. It is safe for concurrent use.
type Key struct{ private []ed25519.PrivateKey }

// NewKey derives a bank-wide signing key from each given generation of the root key, newest first, by HKDF-SHA256 (RFC 5869).
// Every message is signed with all of them, so that a partner that has not fetched the newest public key yet can still
// verify it.
func NewKey(roots ...[]byte) (*Key, error) {
	if len(roots) == 0 || len(roots) > RootsMax {
		return nil, fmt.Errorf("webhook: %d root keys were given; signing takes the newest and at most the one before it", len(roots))
	}
	k := &Key{}
	for _, root := range roots {
		if len(root) < 16 {
			return nil, errors.New("webhook: a root key has fewer than 16 bytes")
		}
		private, err := deriveKey(root, keyPurpose)
		if err != nil {
			return nil, err
		}
		k.private = append(k.private, private)
	}
	return k, nil
}

// keyPurpose is HKDF's info parameter for a bank-wide key, and the beginning of that for a partner's.
const keyPurpose = "netbank webhook signature v1a"

func deriveKey(root []byte, purpose string) (ed25519.PrivateKey, error) {
	seed, err := hkdf.Key(sha256.New, root, nil, purpose, ed25519.SeedSize)
	if err != nil {
		return nil, fmt.Errorf("webhook: deriving the signing key: %w", err)
	}
	return ed25519.NewKeyFromSeed(seed), nil
}

// PublicKeys returns the public keys, newest first, each as "whpk_" and base64.
func (k *Key) PublicKeys() []string {
	keys := make([]string, len(k.private))
	for i, private := range k.private {
		public, _ := private.Public().(ed25519.PublicKey)
		keys[i] = "whpk_" + base64.StdEncoding.EncodeToString(public)
	}
	return keys
}

// AppendSignature appends the value of the webhook-signature header: for each key "v1a," and the signature in base64, separated by spaces.
func (k *Key) AppendSignature(dst, content []byte) []byte {
	for i, private := range k.private {
		if i > 0 {
			dst = append(dst, ' ')
		}
		dst = append(dst, "v1a,"...)
		dst = base64.StdEncoding.AppendEncode(dst, ed25519.Sign(private, content))
	}
	return dst
}
