package peer

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Bounds of join tokens.
const (
	// TokenBytesMax is the greatest length of a token's line.
	TokenBytesMax = 3 << 10
	// TokenLifetimeDefault is how long a token is valid unless specified otherwise.
	TokenLifetimeDefault = time.Hour
	// TokenLifetimeMax is the longest validity of a token.
	TokenLifetimeMax = 7 * 24 * time.Hour
	// AddrsMax is the number of coordinators' addresses in a token.
	AddrsMax = 7
	// AddrBytesMax is the greatest length of one address.
	AddrBytesMax = 255

	tokenSecretBytes = 32
)

// tokenPrefix identifies a token to people and to secret scanners, and names the version of the format.
const tokenPrefix = "netbank_join1_"

// TokenID identifies a token in the journal, in lists and in logs. It is not secret.
type TokenID [8]byte

// String returns 16 hexadecimal digits.
func (id TokenID) String() string { return hex.EncodeToString(id[:]) }

// MarshalText implements encoding.TextMarshaler.
func (id TokenID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *TokenID) UnmarshalText(text []byte) error {
	var read TokenID
	if n, err := hex.Decode(read[:], text[:min(len(text), 2*len(read))]); err != nil || n != len(read) || len(text) != 2*len(read) {
		return fmt.Errorf("peer: a token's id has %d hexadecimal digits", 2*len(read))
	}
	*id = read
	return nil
}

// Token contains everything that a new node needs to join. Anybody who has a token can become a member. Therefore only
// Text includes the secret; all other ways to print a token omit it.
type Token struct {
	ID           TokenID
	Cluster      string
	Fingerprints []Fingerprint // of the authorities, one of which must have signed the coordinator's certificate
	Addrs        []string      // of coordinators, host:port; 1 to AddrsMax
	Role         Role
	Expires      time.Time // in whole seconds
	Multiple     bool      // valid for more than one node

	secret [tokenSecretBytes]byte
}

// TokenTerms specifies a new token.
type TokenTerms struct {
	Addrs    []string // of coordinators
	Role     Role
	Lifetime time.Duration // 0: TokenLifetimeDefault; up to TokenLifetimeMax
	Multiple bool          // valid for several nodes, for example to add workers in an emergency
}

// TokenRecord is what the cluster keeps of a token: enough to verify it, too little to reproduce it. The caller commits
// it to the journal. For a single-use token, it also records the fingerprint of the key that used it.
type TokenRecord struct {
	ID       TokenID
	Hash     [sha256.Size]byte // of the secret
	Role     Role
	Expires  time.Time
	Multiple bool
}

// NewToken creates a token for the cluster of id.
func NewToken(id *Identity, t TokenTerms, now time.Time) (Token, TokenRecord, error) {
	if t.Lifetime == 0 {
		t.Lifetime = TokenLifetimeDefault
	}
	if t.Lifetime < time.Second || t.Lifetime > TokenLifetimeMax {
		return Token{}, TokenRecord{}, fmt.Errorf("peer: a token's life of %v is out of range; choose %v to %v", t.Lifetime, time.Second, TokenLifetimeMax)
	}
	token := Token{
		Cluster: id.subject.Cluster, Fingerprints: id.Fingerprints(), Addrs: t.Addrs, Role: t.Role,
		Expires: now.Add(t.Lifetime).Truncate(time.Second).UTC(), Multiple: t.Multiple,
	}
	rand.Read(token.ID[:])
	rand.Read(token.secret[:])
	if err := token.check(); err != nil {
		return Token{}, TokenRecord{}, err
	}
	return token, TokenRecord{ID: token.ID, Hash: hashSecret(token.secret[:]), Role: token.Role, Expires: token.Expires, Multiple: token.Multiple}, nil
}

// hashSecret hashes a token's secret. The secret has 256 random bits, so the hash needs neither a salt nor to be slow.
func hashSecret(secret []byte) [sha256.Size]byte {
	return sha256.Sum256(append([]byte("netbank join token v1\x00"), secret...))
}

// Check verifies a secret and the token's validity at a given time. It returns nil, ErrTokenRefused or ErrTokenExpired.
// If the secret is wrong, it reveals nothing else.
func (r TokenRecord) Check(secret []byte, now time.Time) error {
	hash := hashSecret(secret)
	if subtle.ConstantTimeCompare(hash[:], r.Hash[:]) != 1 {
		return ErrTokenRefused
	}
	if !now.Before(r.Expires) {
		return fmt.Errorf("%w (at %s)", ErrTokenExpired, r.Expires.UTC().Format(time.RFC3339))
	}
	return nil
}

func (t *Token) check() error {
	if err := CheckCluster(t.Cluster); err != nil {
		return err
	}
	if _, err := t.Role.MarshalText(); err != nil {
		return err
	}
	if n := len(t.Fingerprints); n == 0 || n > AuthoritiesMax {
		return fmt.Errorf("peer: a token names 1 to %d authorities, this one %d", AuthoritiesMax, n)
	}
	if n := len(t.Addrs); n == 0 || n > AddrsMax {
		return fmt.Errorf("peer: a token names 1 to %d addresses of coordinators, this one %d", AddrsMax, n)
	}
	for _, addr := range t.Addrs {
		if err := CheckAddr(addr); err != nil {
			return err
		}
	}
	return nil
}

// CheckAddr checks that a text is an address to dial: a host or IP address and a port from 1 to 65535, at most
// AddrBytesMax bytes in all.
func CheckAddr(addr string) error {
	host, port, err := net.SplitHostPort(addr)
	n, portErr := strconv.ParseUint(port, 10, 16)
	if err != nil || portErr != nil || n == 0 || host == "" || len(addr) > AddrBytesMax || strings.ContainsFunc(addr, func(r rune) bool {
		return unicode.IsSpace(r) || !unicode.IsPrint(r) || r > unicode.MaxASCII
	}) {
		return fmt.Errorf("peer: %q is not an address; write host:port with a port from 1 to 65535, at most %d bytes", clip(addr, 64), AddrBytesMax)
	}
	return nil
}

// Text returns the line that a person copies to the new node, including the secret:
//
//	netbank_join1_ base64url( uses role expiry id secret n fingerprints cluster n addresses CRC-32C )
func (t Token) Text() string {
	b := make([]byte, 0, 256)
	uses := byte(1)
	if t.Multiple {
		uses = 2
	}
	b = append(b, uses, byte(t.Role))
	b = binary.BigEndian.AppendUint64(b, uint64(t.Expires.Unix()))
	b = append(b, t.ID[:]...)
	b = append(b, t.secret[:]...)
	b = append(b, byte(len(t.Fingerprints)))
	for _, f := range t.Fingerprints {
		b = append(b, f[:]...)
	}
	b = append(append(b, byte(len(t.Cluster))), t.Cluster...)
	b = append(b, byte(len(t.Addrs)))
	for _, a := range t.Addrs {
		b = append(append(b, byte(len(a))), a...)
	}
	b = binary.BigEndian.AppendUint32(b, checksum(b))
	return tokenPrefix + base64.RawURLEncoding.EncodeToString(b)
}

// checksum detects copying mistakes. Only the secret protects against forgery.
func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// String describes the token without its secret.
func (t Token) String() string {
	return fmt.Sprintf("token %s (%s of cluster %s, until %s)", t.ID, t.Role, t.Cluster, t.Expires.UTC().Format(time.RFC3339))
}

// GoString describes the token without its secret.
func (t Token) GoString() string { return t.String() }

// LogValue implements slog.LogValuer. It omits the secret.
func (t Token) LogValue() slog.Value { return slog.StringValue(t.String()) }

// ParseToken parses the form that Text returns, and ignores white space around it. The error is ErrToken, and never
// quotes the line.
func ParseToken(line string) (Token, error) {
	line = strings.TrimSpace(line)
	no := func(why string) (Token, error) { return Token{}, fmt.Errorf("%w (%s)", ErrToken, why) }
	if len(line) > TokenBytesMax {
		return no(fmt.Sprintf("it has %d bytes, the longest has %d", len(line), TokenBytesMax))
	}
	text, ok := strings.CutPrefix(line, tokenPrefix)
	if !ok {
		if strings.HasPrefix(line, "netbank_join") {
			return no("it was made by another version of netbank")
		}
		return no("it does not begin with " + tokenPrefix)
	}
	if strings.ContainsAny(text, "\r\n") { // which the decoder would ignore
		return no("it goes over several lines")
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(b) < 4 {
		return no("it is cut off, or has characters that tokens do not have")
	}
	body, sum := b[:len(b)-4], binary.BigEndian.Uint32(b[len(b)-4:])
	if checksum(body) != sum {
		return no("its checksum is wrong: something was lost or changed when it was copied")
	}
	t, ok := readToken(body)
	if !ok {
		return no("its parts do not fit together")
	}
	if err := t.check(); err != nil {
		return no(err.Error())
	}
	return t, nil
}

func readToken(b []byte) (t Token, ok bool) {
	take := func(n int) []byte {
		if b == nil || len(b) < n {
			b = nil
			return make([]byte, n)
		}
		taken := b[:n]
		b = b[n:]
		return taken
	}
	count := func() int { return int(take(1)[0]) }
	uses := count()
	t.Role = Role(count())
	expires := binary.BigEndian.Uint64(take(8))
	copy(t.ID[:], take(len(t.ID)))
	copy(t.secret[:], take(len(t.secret)))
	for range min(count(), AuthoritiesMax+1) {
		t.Fingerprints = append(t.Fingerprints, Fingerprint(take(sha256.Size)))
	}
	t.Cluster = string(take(count()))
	for range min(count(), AddrsMax+1) {
		t.Addrs = append(t.Addrs, string(take(count())))
	}
	t.Multiple = uses == 2
	t.Expires = time.Unix(int64(expires), 0).UTC()
	// The limit is the last date that RFC 3339 can represent.
	return t, b != nil && len(b) == 0 && (uses == 1 || uses == 2) && expires < 253402300800
}
