package customer

import (
	"strings"
	"testing"
	"time"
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
		f(passCookie, "netbank-pass", "/place") // as 0.4.0 reads it
		h.pages.PrefixCookies = true
		f(passCookie, "__Secure-netbank-pass", "/place")
		f(wayCookie, "__Secure-netbank-way", "/place")
		f(factorCookie, "__Secure-netbank-factor", "/place")
		f(paidCookie, "__Host-netbank-paid", "/")
		h.serve("http://localhost:8080").pages.PrefixCookies = true
		f(passCookie, "netbank-pass", "/place")
	})
}

// A customer who was let in while nobody waited has no place in the journal, but only the cookie.
func TestAdmittedStaysAdmitted_WhileCookiesGetTheirPrefix(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.close(false)
		_, link := h.pay()
		v.open(link)
		h.close(true)
		for _, prefix := range []bool{true, false, true} { // nodes with and without the setting
			h.pages.PrefixCookies = prefix
			h.bank.Skip(passRenewAge + time.Second)
			before := v.cookies[securePrefix+passCookie]
			v.open(link).want(t, 200, h.says("sign-in-title"))
			if v.cookies[passCookie] != "" || v.cookies[securePrefix+passCookie] == before {
				t.Fatalf("the pass was not renewed with its prefix alone: %v", v.cookies)
			}
			v.cookies[passCookie] = "planted"
		}
		h.browser().open(link+"&scan="+v.cookies[securePrefix+passCookie]).want(t, 200, h.says("sign-in-title"))
		h.browser().open(link).want(t, 200, h.says("line-title"))
	})
}

func TestCookies_AreDeletedUnderBothNames(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.cookies[wayCookie] = wayPassword
		v.cookies[securePrefix+wayCookie] = wayPassword
		if v.open(link + "&way=passkey"); len(v.cookies) > 0 {
			t.Errorf("the browser still has %v", v.cookies)
		}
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
