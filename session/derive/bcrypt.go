package derive

import (
	"slices"

	"golang.org/x/crypto/blowfish" //lint:ignore SA1019 bcrypt is defined by it
)

const (
	bcryptSaltSize = 16
	bcryptKeySize  = 23 // of the 24 bytes, hashes leave out the last
)

// bcryptKey is bcrypt (Provos and Mazières, 1999). Package x/crypto/bcrypt takes no salt and can only compare, for which
// this process would have to see the stored hash. Blowfish's key schedule reads the first 72 bytes of a password.
func bcryptKey(password, salt []byte, cost uint32) []byte {
	terminated := slices.Concat(password, []byte{0})
	defer clear(terminated)
	state, err := blowfish.NewSaltedCipher(terminated, salt)
	if err != nil {
		return nil
	}
	for range 1 << cost {
		blowfish.ExpandKey(terminated, state)
		blowfish.ExpandKey(salt, state)
	}
	text := []byte("OrpheanBeholderScryDoubt")
	for block := range slices.Chunk(text, blowfish.BlockSize) {
		for range 64 {
			state.Encrypt(block, block)
		}
	}
	return text[:bcryptKeySize]
}
