package api

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
)

// Permission is what an identity may do. The values are sent between nodes.
type Permission string

const (
	PermissionSupport  Permission = "support"  // the routes that the support token opens; with a personal token, also those for staff
	PermissionOperator Permission = "operator" // all routes
)

// Identity is who makes a request. Handlers know it only from the request's context, which no client can write to.
type Identity struct {
	Name       string     `json:"name"` // in the audit log; two-person approval compares it
	Permission Permission `json:"permission"`
	Digest     string     `json:"digest,omitempty"` // of the personal token; empty: it has none
	Unchecked  bool       `json:"-"`                // it has no permission because the journal cannot be asked
}

// Opens reports whether the identity may use a route that needs a token. support says that the support token is enough.
func (who Identity) Opens(support bool) bool {
	return who.Permission == PermissionOperator || support && who.Permission == PermissionSupport
}

// Staff reports whether the identity may look a customer up, block, and help with a forgotten password.
func (who Identity) Staff() bool { return who.Opens(who.Digest != "") }

// PersonalPrefix begins every personal token, so that no other text costs a look-up.
const PersonalPrefix = "netbank_"

// KeyOf derives a signing key from a personal token. The journal keeps its public half as the token's digest. So any node can
// check a session that the token has signed, and no reader of a backup can sign one.
func KeyOf(token string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(token))
	return ed25519.NewKeyFromSeed(seed[:])
}

// DigestOf returns the digest of a personal token in hexadecimal digits.
func DigestOf(token string) string { return hex.EncodeToString(KeyOf(token)[ed25519.SeedSize:]) }

type identityKey struct{}

// WithIdentity returns a context whose requests are made by who, whatever credentials they carry. It is for calls within
// the process, and for requests that another node has authenticated.
func WithIdentity(ctx context.Context, who Identity) context.Context {
	return context.WithValue(ctx, identityKey{}, who)
}

// IdentityIn returns the identity of an authenticated request.
func IdentityIn(ctx context.Context) (who Identity, ok bool) {
	who, ok = ctx.Value(identityKey{}).(Identity)
	return who, ok
}
