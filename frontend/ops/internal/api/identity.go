package api

import "context"

// Permission is what an identity may do. The values are sent between nodes.
type Permission string

const (
	PermissionSupport  Permission = "support"  // the routes that the support token opens
	PermissionOperator Permission = "operator" // all routes
)

// Identity is who makes a request. Handlers know it only from the request's context, which no client can write to.
type Identity struct {
	Name       string     `json:"name"` // in the audit log; two-person approval compares it
	Permission Permission `json:"permission"`
}

// Opens reports whether the identity may use a route that needs a token. support says that the support token is enough.
func (who Identity) Opens(support bool) bool {
	return who.Permission == PermissionOperator || support && who.Permission == PermissionSupport
}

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
