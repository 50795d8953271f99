package loopback

import (
	"crypto/rand"
	"crypto/subtle"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

// LinkLifetime is how long a link can be opened.
const LinkLifetime = 5 * time.Minute

const cookieName = "netbank-loopback"

const refusal = `This link has expired or was used, or the request is not from the browser that opened it.
Stop 'netbank console' with Ctrl-C, and run it again for a new link.

此链接已过期或已被使用，或者请求并非来自打开该链接的浏览器。
请按 Ctrl-C 停止 netbank console，再重新运行以获取新链接。`

// Guard passes on the requests of the browser that has opened its link, and refuses all others.
type Guard struct {
	next          http.Handler
	link, landing *oneTimeURL
	cookie        string
}

// NewGuard returns the guard of a port.
func NewGuard(port int, next http.Handler) *Guard {
	return &Guard{next: next, link: newOneTimeURL(port), landing: newOneTimeURL(port), cookie: rand.Text()}
}

// Link returns the address that lets one browser in.
func (g *Guard) Link() string { return g.link.String() }

// Opened reports whether a browser has been let in.
func (g *Guard) Opened() bool { return g.landing.used.Load() }

// ServeHTTP implements http.Handler.
func (g *Guard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Security-Policy", "frame-ancestors 'none'")
	w.Header().Set("Referrer-Policy", "no-referrer")
	w.Header().Set("Cache-Control", "no-store")
	switch {
	case g.link.use(r):
		http.Redirect(w, r, g.landing.String(), http.StatusSeeOther)
	case g.landing.use(r):
		http.SetCookie(w, &http.Cookie{Name: cookieName, Value: g.cookie, Path: "/", HttpOnly: true, SameSite: http.SameSiteStrictMode})
		// After a redirect the request would still count as one from another site.
		fmt.Fprint(w, pageLeadingTo("/"))
	case equal(r.Host, g.landing.host) && g.hasCookie(r) && !crossOrigin(r):
		g.next.ServeHTTP(w, r)
	default:
		http.Error(w, refusal, http.StatusForbidden)
	}
}

func (g *Guard) hasCookie(r *http.Request) bool {
	c, err := r.Cookie(cookieName)
	return err == nil && equal(c.Value, g.cookie)
}

// crossOrigin reports whether another page has caused a request, even one that only reads.
func crossOrigin(r *http.Request) bool {
	return new(http.CrossOriginProtection).Check(&http.Request{Method: http.MethodPost, Host: r.Host, URL: r.URL, Header: r.Header}) != nil
}

func equal(given, secret string) bool {
	return subtle.ConstantTimeCompare([]byte(given), []byte(secret)) == 1
}

func pageLeadingTo(address string) string {
	return fmt.Sprintf(`<!DOCTYPE html><title>netbank</title><meta http-equiv="refresh" content="0; url=%s"><a href="%[1]s">netbank</a>`, address)
}

type oneTimeURL struct {
	host, path string
	expires    time.Time
	used       atomic.Bool
}

func newOneTimeURL(port int) *oneTimeURL {
	return &oneTimeURL{
		host: fmt.Sprintf("%s.localhost:%d", strings.ToLower(rand.Text()), port), path: "/" + rand.Text(),
		expires: time.Now().Add(LinkLifetime).Round(0), // the monotonic clock stops while a laptop sleeps
	}
}

// String returns the URL.
func (u *oneTimeURL) String() string { return "http://" + u.host + u.path }

// use reports whether a request is the first to open the URL. A browser's prefetch, which it may throw away, does not count.
func (u *oneTimeURL) use(r *http.Request) bool {
	opens := r.Method == http.MethodGet && r.Header.Get("Sec-Purpose") == ""
	return opens && equal(r.Host, u.host) && equal(r.URL.Path, u.path) && time.Now().Before(u.expires) && !u.used.Swap(true)
}
