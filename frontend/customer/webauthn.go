package customer

import (
	"bytes"
	"slices"

	"netbank/session"
)

// What a browser claims about WebAuthn decides only what its pages show. It never decides which factors are accepted.

// webAuthnClaim returns the cookie that the pages' script sets: "1" if the browser has WebAuthn, "0" if not, and "" if the script
// has not run. The browsers inside WeChat and Alipay are known by their names: embedded browsers may have the API, but refuse its calls.
func (c *Pages) webAuthnClaim(q *request) string {
	if agent := q.UserAgent(); bytes.Contains(agent, []byte("MicroMessenger/")) || bytes.Contains(agent, []byte("AlipayClient/")) {
		return "0"
	}
	return string(q.Request.Header.Cookie(c.webAuthnCookie))
}

func (c *Pages) lacksWebAuthn(q *request) bool { return c.webAuthnClaim(q) == "0" }

// usableMethods returns those of the customer's methods that work in this browser. It only removes: a weaker factor does not
// become enough because a better one cannot be used here.
func (c *Pages) usableMethods(q *request, a *challenge, have *session.Factors) []method {
	return slices.DeleteFunc(c.methods(a, have), func(w method) bool { return w == byPasskey && c.lacksWebAuthn(q) })
}
