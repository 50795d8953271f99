package session

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"netbank/session/derive"
)

// Bounds of what a person types, after normalisation.
const (
	UsernameMax = 64  // bytes of a user name in UTF-8
	PasswordMin = 8   // bytes of a new password in UTF-8
	PasswordMax = 128 // characters of a password
)

// Bounds of the hashes that the bank makes. derive.Request.CheckCost bounds the cost of imported ones.
const (
	MemoryMaxKiB = derive.MemoryMaxKiB
	PassesMax    = derive.PassesMax
	LanesMax     = derive.LanesMax
	saltSize     = 16
	saltMin      = 8
	saltMax      = 64
	digestMin    = 16
	digestMax    = 64
	phcSizeMax   = 256
)

// Params are the cost parameters of argon2id (RFC 9106).
type Params struct {
	MemoryKiB uint32 // 8 per lane to MemoryMaxKiB
	Passes    uint32 // 1 to PassesMax
	Lanes     uint8  // 1 to LanesMax
}

// Standard has the least cost that OWASP's Password Storage Cheat Sheet recommends: 19 MiB, two passes, one lane. A
// hash takes 10 to 40 ms.
var Standard = Params{MemoryKiB: 19456, Passes: 2, Lanes: 1}

// Cheap is for netbank-lab only. With it 200,000 customers can be imported in seconds, but it protects nothing.
var Cheap = Params{MemoryKiB: 64, Passes: 1, Lanes: 1}

// check returns an error for parameters that are out of bounds or, unless cheap hashes are allowed, weaker than
// Standard.
func (p Params) check(cheap bool) error {
	if p.Lanes < 1 || p.Lanes > LanesMax || p.Passes < 1 || p.Passes > PassesMax || p.MemoryKiB < 8*uint32(p.Lanes) || p.MemoryKiB > MemoryMaxKiB {
		return fmt.Errorf("session: argon2id parameters m=%d,t=%d,p=%d are out of bounds (m 8 per lane to %d KiB, t 1 to %d, p 1 to %d)",
			p.MemoryKiB, p.Passes, p.Lanes, MemoryMaxKiB, PassesMax, LanesMax)
	}
	if !cheap && (p.MemoryKiB < Standard.MemoryKiB || p.Passes < Standard.Passes) {
		return fmt.Errorf("session: argon2id parameters m=%d,t=%d are weaker than m=%d,t=%d; hash the password anew (only netbank-lab admits cheap hashes)",
			p.MemoryKiB, p.Passes, Standard.MemoryKiB, Standard.Passes)
	}
	return nil
}

// Hash is a parsed PHC string.
type Hash struct {
	Params
	scheme
	Salt   []byte
	Digest []byte
}

// phcEncoding is standard base64 without padding, as the PHC string format requires. It is strict, so that each value
// has only one spelling.
var phcEncoding = base64.RawStdEncoding.Strict()

// ParseHash parses a PHC string. It accepts only the form that argon2's reference code writes:
// $argon2id$v=19$m=19456,t=2,p=1$salt$hash. The error never contains any of the text.
func ParseHash(phc string) (Hash, error) {
	bad := func(what string) (Hash, error) {
		return Hash{}, fmt.Errorf("session: not an argon2id PHC string ($argon2id$v=19$m=…,t=…,p=…$salt$hash): %s", what)
	}
	if len(phc) > phcSizeMax {
		return bad(fmt.Sprintf("%d bytes, at most %d", len(phc), phcSizeMax))
	}
	part := strings.Split(phc, "$")
	if len(part) != 6 || part[0] != "" || part[1] != "argon2id" || part[2] != "v=19" {
		return bad("algorithm, version or number of parts")
	}
	cost := strings.Split(part[3], ",")
	if len(cost) != 3 {
		return bad("parameters")
	}
	var value [3]uint32
	for i, name := range [...]string{"m=", "t=", "p="} {
		digits, ok := strings.CutPrefix(cost[i], name)
		n, err := strconv.ParseUint(digits, 10, 32)
		if !ok || err != nil || strconv.FormatUint(n, 10) != digits {
			return bad("parameter " + name)
		}
		value[i] = uint32(n)
	}
	if value[2] > LanesMax {
		return bad("parameter p=")
	}
	h := Hash{Params: Params{MemoryKiB: value[0], Passes: value[1], Lanes: uint8(value[2])}}
	if err := h.check(true); err != nil {
		return Hash{}, err
	}
	var err error
	if h.Salt, err = phcEncoding.DecodeString(part[4]); err != nil || len(h.Salt) < saltMin || len(h.Salt) > saltMax || strings.ContainsAny(part[4], "\r\n") {
		return bad("salt")
	}
	if h.Digest, err = phcEncoding.DecodeString(part[5]); err != nil || len(h.Digest) < digestMin || len(h.Digest) > digestMax || strings.ContainsAny(part[5], "\r\n") {
		return bad("hash")
	}
	return h, nil
}

// String returns the PHC string.
func (h Hash) String() string {
	return fmt.Sprintf("$argon2id$v=19$m=%d,t=%d,p=%d$%s$%s", h.MemoryKiB, h.Passes, h.Lanes, phcEncoding.EncodeToString(h.Salt), phcEncoding.EncodeToString(h.Digest))
}

// request returns a request for the hash of a password with h's parameters and salt.
func (h Hash) request(password string) *derive.Request {
	if h.hexSHA256 {
		password = fmt.Sprintf("%x", sha256.Sum256([]byte(password)))
	}
	return &derive.Request{
		Function: h.function, Rounds: h.rounds, BlockSize: h.blockSize,
		Password: []byte(password), Salt: h.Salt, MemoryKiB: h.MemoryKiB, Passes: h.Passes, Lanes: h.Lanes, KeySize: uint8(len(h.Digest)),
	}
}

// is compares a key with the digest in constant time.
func (h Hash) is(key []byte) bool { return subtle.ConstantTimeCompare(key, h.Digest) == 1 }

// matches computes the hash of a password in this process and compares it.
func (h Hash) matches(password string) bool { return h.is(h.request(password).Key()) }

// HashPassword returns a PHC string for a customer's record, with a new salt. Importers use it, and seal the result
// under PasswordPurpose. It fails if the password is too short or could not be typed, or if the parameters are out of
// bounds.
func HashPassword(password string, p Params) (string, error) {
	return HashPasswordBy(nil, password, p)
}

// HashPasswordBy is like HashPassword, but d computes the hash. If d is nil or fails, this process does.
func HashPasswordBy(d Deriver, password string, p Params) (string, error) {
	password, err := normalPassword(password)
	if err != nil {
		return "", err
	}
	if err := p.check(true); err != nil {
		return "", err
	}
	salt := make([]byte, saltSize)
	rand.Read(salt)
	return newHash(d, password, p, salt).String(), nil
}

// newHash hashes a password in normal form.
func newHash(d Deriver, password string, p Params, salt []byte) Hash {
	h := Hash{Params: p, Salt: salt, Digest: make([]byte, 32)}
	h.Digest = h.keyBy(d, password)
	return h
}

// IsHashOf reports whether a hash that CheckPHC accepts is that of a password. d is as in HashPasswordBy.
func IsHashOf(d Deriver, hash, password string, cheap bool) bool {
	h, err := parseImported(hash, cheap)
	if err != nil {
		return false
	}
	password, err = normalPassword(password)
	return err == nil && h.is(h.keyBy(d, password))
}

// keyBy computes what the digest of a password would be.
func (h Hash) keyBy(d Deriver, password string) []byte {
	if d != nil {
		if key, err := d.Key(h.request(password)); err == nil {
			return key
		}
	}
	return h.request(password).Key()
}

// dummyHash returns the hash that is computed for a user name that nobody has. Its digest is random, so no password
// matches.
func dummyHash(p Params) Hash {
	h := Hash{Params: p, Salt: make([]byte, saltSize), Digest: make([]byte, 32)}
	rand.Read(h.Salt)
	rand.Read(h.Digest)
	return h
}

// passwordBytesMax bounds a password before normalisation, which may shorten it.
const passwordBytesMax = 4 * utf8.UTFMax * PasswordMax

// normalPassword returns a new password in NFC form (as in RFC 8265's OpaqueString), so that the same characters from different
// keyboards are the same password.
func normalPassword(password string) (string, error) {
	if len(password) > passwordBytesMax || !plain(password) {
		return "", ErrMalformed
	}
	password = norm.NFC.String(password)
	if len(password) < PasswordMin || utf8.RuneCountInString(password) > PasswordMax {
		return "", ErrMalformed
	}
	return password, nil
}

// NormalUsername returns the form of a user name that SignIn looks up: NFC, without surrounding space, 1 to UsernameMax
// bytes. Otherwise it returns ErrMalformed. Importers must store names in this form, or nobody can sign in with them.
func NormalUsername(username string) (string, error) {
	if len(username) > 4*UsernameMax || !plain(username) {
		return "", ErrMalformed
	}
	username = norm.NFC.String(strings.TrimSpace(username))
	if username == "" || len(username) > UsernameMax {
		return "", ErrMalformed
	}
	return username, nil
}

// plain reports whether a text is valid UTF-8 without control characters.
func plain(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, unicode.IsControl)
}
