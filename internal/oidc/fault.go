package oidc

import (
	"context"
	"errors"
	"slices"

	"netbank/cluster/phrase"
)

// Keys of the phrases that code asks for. The first two are conditions by themselves.
const (
	keyIssuerDiffers = "node.provider-issuer"
	keyClientRefused = "node.provider-client"
	keyEndpoint      = "oidc.endpoint"
	keyNoKey         = "oidc.no-key"
)

// fault is an error that operators can read in their language.
type fault struct {
	kind error // ErrUnavailable, ErrCode or ErrToken
	why  *phrase.Phrase
}

func (f *fault) Error() string { return f.kind.Error() + ": " + f.why.String() }

func (f *fault) Unwrap() error { return f.kind }

// Explain implements phrase.Explainer.
func (f *fault) Explain() *phrase.Phrase { return f.why }

// result returns the label of a return that has ended with f, which may be nil.
func (f *fault) result() string {
	switch {
	case f == nil:
		return "accepted"
	case f.kind == ErrCode:
		return "code-refused"
	case f.kind == ErrToken:
		return "token-refused"
	}
	return "unavailable"
}

func (c *Client) noAnswer(address string, err error) *fault {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return &fault{ErrUnavailable, phrase.New("oidc.timeout", "url", address)}
	case c.config.Explain == nil:
		return badAnswer(address)
	}
	return &fault{ErrUnavailable, phrase.New("oidc.no-answer", "url", address, "error", c.config.Explain(err))}
}

func badAnswer(address string) *fault {
	return &fault{ErrUnavailable, phrase.New("oidc.bad-answer", "url", address)}
}

func badStatus(address string, status int) *fault {
	return &fault{ErrUnavailable, phrase.New("oidc.status", "url", address, "status", status)}
}

// standardCode returns an error code of RFC 6749, section 5.2, and "-" for any other text, which may quote the request.
func standardCode(code string) string {
	standard := []string{
		"invalid_request", "invalid_client", "invalid_grant", "invalid_scope", "unauthorized_client", "unsupported_grant_type",
	}
	if slices.Contains(standard, code) {
		return code
	}
	return "-"
}
