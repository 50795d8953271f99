package customer

import (
	"strings"
	"time"
)

// The prefixes with which browsers accept a cookie only over HTTPS. With hostPrefix it must also come from this very host, and
// have the path /.
const (
	hostPrefix   = "__Host-"
	securePrefix = "__Secure-"
)

// prefixedNames has the cookies that 0.4.0 knows only without a prefix. Those that a browser keeps for each payment need its
// path, and so cannot have hostPrefix.
var prefixedNames = map[string]string{
	passCookie:   securePrefix + passCookie,
	wayCookie:    securePrefix + wayCookie,
	factorCookie: securePrefix + factorCookie,
	paidCookie:   hostPrefix + paidCookie,
}

// cookieNameFor returns the name under which the browser has a cookie of prefixedNames. If it has both, the prefixed one counts.
func (q *request) cookieNameFor(name string) string {
	if prefixed := prefixedNames[name]; q.secure && len(q.Request.Header.Cookie(prefixed)) > 0 {
		return prefixed
	}
	return name
}

// cookie returns the value of a cookie of prefixedNames.
func (q *request) cookie(name string) []byte { return q.Request.Header.Cookie(q.cookieNameFor(name)) }

// setCookieFor sets a cookie of prefixedNames for the pages below a path. A cookie that has its prefix keeps it even without
// PrefixCookies, or its outdated value would count while that setting is changed node by node.
func (c *Pages) setCookieFor(q *request, path, name, value string, age time.Duration) {
	written := q.cookieNameFor(name)
	if c.secure && c.PrefixCookies {
		written = prefixedNames[name]
	}
	if written != name && len(q.Request.Header.Cookie(name)) > 0 {
		c.writeCookie(q.RequestCtx, path, name, "", -time.Second)
	}
	if strings.HasPrefix(written, hostPrefix) {
		path = "/"
	}
	c.writeCookie(q.RequestCtx, path, written, value, age)
}
