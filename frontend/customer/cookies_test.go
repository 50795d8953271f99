package customer

import (
	"strings"
	"testing"
)

func TestCookies_HaveAPrefixWhereThatIsPossible(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		f := func(name, wantName, wantPath string) {
			t.Helper()
			q := h.pages.newRequest(v.request("GET", "/", ""))
			h.pages.setCookieFor(q, "/place", name, "1", 0)
			got := q.Response.Header.String()
			if !strings.Contains(got, "Set-Cookie: "+wantName+"=1; path="+wantPath+";") || strings.Count(got, "Set-Cookie") != 1 {
				t.Errorf("want %s for %s:\n%s", wantName, wantPath, got)
			}
		}
		f(passCookie, "__Secure-netbank-pass", "/place")
		f(wayCookie, "__Secure-netbank-way", "/place")
		f(factorCookie, "__Secure-netbank-factor", "/place")
		f(paidCookie, "__Host-netbank-paid", "/")
		h.serve("http://localhost:8080")
		f(passCookie, "netbank-pass", "/place")
	})
}

// A customer who was let in while nobody waited has no place in the journal, but only the cookie.
func TestCookies_APassWithoutThePrefixIsNone(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.close(false)
		_, link := h.pay()
		v.open(link)
		h.close(true)
		v.cookies[passCookie] = "planted"
		v.open(link).want(t, 200, h.says("sign-in-title"))
		other := h.browser()
		other.cookies[passCookie] = v.cookies[securePrefix+passCookie]
		other.open(link).want(t, 200, h.says("line-title"))
	})
}

func TestCookies_ASessionWithoutThePrefixIsNone(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.signIn(link, "anna")
		other := h.browser()
		other.cookies[cookieName] = v.cookies[hostPrefix+cookieName]
		other.open(link).want(t, 200, h.says("sign-in-title"))
	})
}
