// Package oidc is netbank's client of the bank's OpenID Connect provider.
//
//	SignInURL ──> the browser signs in at the provider ──> it returns with a code ──> Identify ──> a customer's id
//
// It uses the code flow with PKCE, and keeps no token. No error holds a code, a token, a secret, a claim's value, or any text
// that the provider has sent other than its issuer and a standard error code.
//
// Only the client's own probes decide whether the provider is up, because anybody can return with a code that makes a request fail.
// A failed exchange makes the next probes try the token endpoint too, with a made-up code, until that answers and accepts the client.
// For the same reason, a failed return counts towards a condition only if the provider has given a token for its code, or if
// the browser is a customer's known device.
package oidc
