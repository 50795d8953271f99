package oidc

import (
	"context"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"
)

const (
	// signOutProbeEvery is the pause after a probe of the sign-out link. It is long, because the provider may log each one.
	signOutProbeEvery = 10 * time.Minute
	// signOutProbeAgain is the pause after one whose answer has told nothing.
	signOutProbeAgain = time.Minute
)

// SignOutURL returns the address at which a browser signs out of the provider, or "" if none is known or the provider refuses it.
func (c *Client) SignOutURL() string {
	m := c.metadata.Load()
	if m == nil || c.signOutRefused.Load() {
		return ""
	}
	return m.signOutLink
}

// signOutLink adds the client's parameters to the provider's address. It returns "" for an unusable one: customers can sign in without it.
func (c *Client) signOutLink(address string) string {
	if CheckURL(address) != nil {
		return ""
	}
	u, _ := url.Parse(address) // CheckURL has parsed it
	query := u.Query()
	query.Set("client_id", c.config.ClientID)
	query.Set("post_logout_redirect_uri", c.publicURL(SignedOutPath))
	u.RawQuery = query.Encode()
	return u.String()
}

// probeSignOut follows the sign-out link, if that is due. Some providers refuse it without an ID token, which netbank does not keep.
func (c *Client) probeSignOut(ctx context.Context) {
	link := c.metadata.Load().signOutLink
	if link == "" || time.Now().Before(*c.signOutDue.Load()) {
		return
	}
	status, next := c.visit(ctx, link)
	if tellsNothing(status) {
		c.signOutDue.Store(new(time.Now().Add(signOutProbeAgain)))
		return
	}
	c.signOutDue.Store(new(time.Now().Add(signOutProbeEvery)))
	refused := status >= http.StatusBadRequest || isErrorPage(&next)
	wasRefused := c.signOutRefused.Swap(refused)
	if refused && !wasRefused {
		c.config.Logger.Warn("oidc: the identity provider refuses the sign-out link, so the pages have none; run netbank config check")
	}
}

// tellsNothing reports whether a status may come from an outage, or from a firewall that would let a browser pass.
func tellsNothing(status int) bool {
	return status == 0 || status == http.StatusForbidden || status == http.StatusTooManyRequests || status >= http.StatusInternalServerError
}

// isErrorPage reports whether a redirect after a sign-out is a refusal. No standard says how one looks. Spring leads to its
// sign-in form, because it shows errors only to users who are signed in.
func isErrorPage(address *url.URL) bool {
	name, _, _ := strings.Cut(path.Base(address.Path), ";") // Java appends its session's id
	query := address.Query()
	asksToSignIn := name == "login" && !query.Has("logout") // with it, Spring says that the sign-out has worked
	return query.Has("error") || strings.Contains(strings.ToLower(name), "error") || asksToSignIn
}
