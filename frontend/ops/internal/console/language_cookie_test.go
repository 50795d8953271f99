package console

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func TestLanguageCookieHasAPrefixIfTheBrowserUsesHTTPS(t *testing.T) {
	sets := func(scheme, agent, want string) {
		t.Helper()
		w := httptest.NewRecorder()
		r := httptest.NewRequest("GET", scheme+"://bank.example/?lang=en", nil)
		r.Header.Set("User-Agent", agent)
		rememberLanguage(w, r)
		if got := w.Header().Get("Set-Cookie"); !strings.HasPrefix(got, want+"=en; Path=/;") {
			t.Errorf("%s, %q: %s", scheme, agent, got)
		}
	}
	sets("https", "Firefox", "__Host-netbank-console-language")
	sets("http", "Firefox", "netbank-console-language")
	sets("https", "", "netbank-console-language")
	for _, cookies := range []string{"netbank-console-language=zh-CN", "netbank-console-language=en; __Host-netbank-console-language=zh-CN"} {
		r := httptest.NewRequest("GET", "https://bank.example/", nil)
		r.Header.Set("User-Agent", "Firefox")
		r.Header.Set("Cookie", cookies)
		if got := new(Console).locale(r).language; got != chinese {
			t.Errorf("%s gives %s", cookies, got)
		}
	}
}
