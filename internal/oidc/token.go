package oidc

import (
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"time"

	gooidc "github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"

	"netbank/cluster/phrase"
)

const (
	// clockSkew is how far clocks may differ, and so how long after its expiry a token is accepted.
	clockSkew = 2 * time.Minute
	// authTimeSlack allows for iat and auth_time being whole seconds.
	authTimeSlack = 2 * time.Second
)

// checkedPayload is the gooidc.KeySet of a token whose signature has been checked. The library would lose the type of a fault.
type checkedPayload []byte

func (p checkedPayload) VerifySignature(context.Context, string) ([]byte, error) { return p, nil }

// verify checks a token's signature, issuer, audience and expiry. It passes on no error of the libraries, which quote claims.
func (c *Client) verify(ctx context.Context, m *metadata, raw string) (*gooidc.IDToken, *fault) {
	signed, err := jose.ParseSignedCompact(raw, algorithms)
	if err != nil {
		return nil, &fault{ErrToken, phrase.New("oidc.unsigned")}
	}
	if keys := c.keys.Load(); !keys.hasSigned(signed) {
		keys, f := c.refreshKeys(ctx, m, keys)
		if f != nil {
			return nil, f
		}
		if !keys.hasSigned(signed) {
			return nil, &fault{ErrToken, phrase.New("oidc.signature")}
		}
	}
	token, err := gooidc.NewVerifier(c.config.Issuer, checkedPayload(signed.UnsafePayloadWithoutVerification()), &gooidc.Config{
		ClientID: c.config.ClientID, SupportedSigningAlgs: []string{signed.Signatures[0].Header.Algorithm},
		Now: func() time.Time { return time.Now().Add(-clockSkew) },
	}).Verify(ctx, raw)
	switch {
	case errors.As(err, new(*gooidc.TokenExpiredError)):
		return nil, &fault{ErrToken, phrase.New("oidc.expired")}
	case err != nil:
		return nil, &fault{ErrToken, phrase.New("oidc.foreign")}
	}
	return token, nil
}

// customerOf checks that a verified token is of this trip, and reads the customer's id. sent is the date of the answer that had it.
func (c *Client) customerOf(token *gooidc.IDToken, t Trip, took time.Duration, sent time.Time) (uint64, *fault) {
	var claims map[string]json.RawMessage // unlike a struct's fields, its keys match only in the same case
	if token.Claims(&claims) != nil {
		return 0, &fault{ErrToken, phrase.New("oidc.foreign")}
	}
	var party string
	_ = json.Unmarshal(claims["azp"], &party) // whatever else it is, it is not the client's id
	needsParty := claims["azp"] != nil || len(token.Audience) > 1
	authTime, err := strconv.ParseFloat(string(claims["auth_time"]), 64)
	ageSeconds := float64(providerNow(token.IssuedAt, sent, authTime).Unix()) - authTime
	switch {
	case needsParty && party != c.config.ClientID:
		return 0, &fault{ErrToken, phrase.New("oidc.party")}
	case token.Subject == "":
		return 0, &fault{ErrToken, phrase.New("oidc.no-subject")}
	case t.Nonce == "" || token.Nonce != t.Nonce:
		return 0, &fault{ErrToken, phrase.New("oidc.nonce")}
	case err != nil || token.IssuedAt.IsZero() || ageSeconds < -clockSkew.Seconds():
		return 0, &fault{ErrToken, phrase.New("oidc.no-auth-time")}
	case ageSeconds > (took + authTimeSlack).Seconds():
		return 0, &fault{ErrToken, phrase.New("oidc.old-sign-in")}
	case claims[c.config.Claim] == nil:
		return 0, &fault{ErrToken, phrase.New("oidc.no-claim", "claim", c.config.Claim)}
	}
	customer, ok := parseCustomer(claims[c.config.Claim])
	if !ok {
		return 0, &fault{ErrToken, phrase.New("oidc.bad-claim", "claim", c.config.Claim)}
	}
	return customer, nil
}

// providerNow returns the present by the clock that has given auth_time, which need not agree with ours. That is the token's iat,
// unless the provider backdates it, as Entra ID does by five minutes. The answer's date is the second choice, because a proxy may set it.
func providerNow(issued, sent time.Time, authTime float64) time.Time {
	beforeSignIn := float64(issued.Add(authTimeSlack).Unix()) < authTime
	longBeforeAnswer := sent.Sub(issued) > clockSkew
	fitsOurClock := time.Since(issued).Abs() <= clockSkew
	backdated := longBeforeAnswer && !fitsOurClock
	if beforeSignIn || backdated {
		return sent
	}
	return issued
}

// parseCustomer reads an id from a JSON string or number. Each id has one spelling, so that two values never name one customer.
func parseCustomer(claim json.RawMessage) (uint64, bool) {
	var digits string
	if json.Unmarshal(claim, &digits) != nil {
		digits = string(claim)
	}
	id, err := strconv.ParseUint(digits, 10, 64)
	return id, err == nil && digits[0] != '0'
}
