package derive

import (
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"fmt"
	"hash"

	"golang.org/x/crypto/argon2"
	"golang.org/x/crypto/scrypt"
)

// Bounds of a request, in bytes.
const (
	PasswordMax = 512
	SaltMax     = 64
	KeyMax      = 64
)

// Bounds of the argon2id hashes that the bank makes itself. Those of other systems may cost more: see CheckCost.
const (
	MemoryMaxKiB = 64 << 10
	PassesMax    = 10
	LanesMax     = 4
)

// Bounds of the cost of any key. They admit the defaults of common libraries and OWASP's recommendations, and keep one
// key to about two seconds of a processor.
const (
	anyMemoryMaxKiB = 2 * MemoryMaxKiB
	anyLanesMax     = 4 * LanesMax
	argon2PassesMax = 64
	argon2WorkMax   = 1 << 20 // KiB times passes
	bcryptCostMin   = 4
	bcryptCostMax   = 14
	pbkdf2WorkMax   = 3_000_000 // iterations times blocks of the key
	scryptBlockMax  = 32
	scryptWorkMax   = 1 << 21 // N times r times p
)

// Function is a key derivation function. The numbers are on the wire.
type Function uint8

// The functions, each with the fields of Request that say its cost.
const (
	Argon2id     Function = iota // RFC 9106, version 19: MemoryKiB, Passes, Lanes
	Argon2i                      // the same
	Bcrypt                       // Rounds is the cost, a logarithm
	PBKDF2SHA1                   // RFC 8018: Rounds is the number of iterations
	PBKDF2SHA256                 // the same
	PBKDF2SHA512                 // the same
	Scrypt                       // RFC 7914: Rounds is N, BlockSize is r, Lanes is p
)

var pbkdf2Hashes = map[Function]func() hash.Hash{PBKDF2SHA1: sha1.New, PBKDF2SHA256: sha256.New, PBKDF2SHA512: sha512.New}

// Request asks for a key that is derived from a password.
type Request struct {
	Password  []byte // at most PasswordMax
	Salt      []byte // at most SaltMax
	MemoryKiB uint32
	Passes    uint32
	Lanes     uint8
	KeySize   uint8 // 4 to KeyMax bytes
	Function  Function
	Rounds    uint32
	BlockSize uint32
}

// ErrRequest means that a request is malformed or out of bounds.
var ErrRequest = errors.New("derive: not a request, or one out of bounds")

func (r *Request) check() error {
	if len(r.Password) > PasswordMax || len(r.Salt) > SaltMax || r.KeySize < 4 || r.KeySize > KeyMax {
		return fmt.Errorf("%w: password of %d bytes (at most %d), salt of %d (%d), key of %d (4 to %d)", ErrRequest,
			len(r.Password), PasswordMax, len(r.Salt), SaltMax, r.KeySize, KeyMax)
	}
	if err := r.CheckCost(); err != nil {
		return fmt.Errorf("%w: %w", ErrRequest, err)
	}
	return nil
}

// CheckCost returns an error, worded for operators, if the key cannot be computed or would take too much time or memory.
func (r *Request) CheckCost() error {
	rounds, lanes := uint64(r.Rounds), uint64(r.Lanes)
	switch r.Function {
	case Argon2id, Argon2i:
		m, t := uint64(r.MemoryKiB), uint64(r.Passes)
		if m < 1 || m > anyMemoryMaxKiB || t < 1 || t > argon2PassesMax || m*t > argon2WorkMax || lanes < 1 || lanes > anyLanesMax {
			return fmt.Errorf("argon2 with m=%d,t=%d,p=%d is out of bounds (m 1 to %d, t 1 to %d, m×t at most %d, p 1 to %d)",
				m, t, lanes, anyMemoryMaxKiB, argon2PassesMax, argon2WorkMax, anyLanesMax)
		}
	case Bcrypt:
		if rounds < bcryptCostMin || rounds > bcryptCostMax {
			return fmt.Errorf("bcrypt with cost %d is out of bounds (%d to %d)", rounds, bcryptCostMin, bcryptCostMax)
		}
		if len(r.Salt) != bcryptSaltSize || r.KeySize != bcryptKeySize {
			return fmt.Errorf("bcrypt has a salt of %d bytes and a key of %d", bcryptSaltSize, bcryptKeySize)
		}
	case PBKDF2SHA1, PBKDF2SHA256, PBKDF2SHA512:
		size := pbkdf2Hashes[r.Function]().Size()
		if most := uint64(pbkdf2WorkMax / max((int(r.KeySize)+size-1)/size, 1)); rounds < 1 || rounds > most {
			return fmt.Errorf("PBKDF2 with %d iterations is out of bounds (at most %d for a key of %d bytes)", rounds, most, r.KeySize)
		}
	case Scrypt:
		block := uint64(r.BlockSize)
		if rounds < 2 || rounds&(rounds-1) != 0 || block < 1 || block > scryptBlockMax || lanes < 1 || lanes > anyLanesMax ||
			rounds*block/8 > anyMemoryMaxKiB || rounds*block*lanes > scryptWorkMax {
			return fmt.Errorf("scrypt with N=%d,r=%d,p=%d is out of bounds (N a power of two, r 1 to %d, p 1 to %d, N×r at most %d, N×r×p at most %d)",
				rounds, block, lanes, scryptBlockMax, anyLanesMax, 8*anyMemoryMaxKiB, scryptWorkMax)
		}
	default:
		return fmt.Errorf("function %d is not known", r.Function)
	}
	return nil
}

// Key computes the requested key in this process. The request must be within bounds. The key is nil if the function is
// not permitted, as PBKDF2 with SHA-1 is in Go's FIPS mode.
func (r *Request) Key() (key []byte) {
	defer r.reserveMemory()()
	switch r.Function {
	case Argon2id:
		key = argon2idKey(r)
	case Argon2i:
		key = argon2.Key(r.Password, r.Salt, r.Passes, r.MemoryKiB, r.Lanes, uint32(r.KeySize))
	case Bcrypt:
		key = bcryptKey(r.Password, r.Salt, r.Rounds)
	case PBKDF2SHA1, PBKDF2SHA256, PBKDF2SHA512:
		key, _ = pbkdf2.Key(pbkdf2Hashes[r.Function], string(r.Password), r.Salt, int(r.Rounds), int(r.KeySize))
	case Scrypt:
		key, _ = scrypt.Key(r.Password, r.Salt, int(r.Rounds), int(r.BlockSize), int(r.Lanes), int(r.KeySize))
	}
	return key
}
