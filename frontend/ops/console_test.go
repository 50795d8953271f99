package ops

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestLanguageIsTheChosenOneThenTheRememberedOneThenTheBrowsers(t *testing.T) {
	const cookieName, english, chinese = "netbank-console-language", "en", "zh-CN"
	h := settingsPort(t, &fakeBank{}, three(), newFakeSettings())
	f := func(query, cookie, accepted, want string, remembered bool) {
		t.Helper()
		r := httptest.NewRequest("GET", "http://127.0.0.1/events"+query, nil)
		r.SetBasicAuth("", token)
		r.Header.Set("Accept-Language", accepted)
		r.AddCookie(&http.Cookie{Name: cookieName, Value: cookie})
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), `<html lang="`+want+`">`) {
			t.Errorf("%q, %q, %q: want %s, got %d: %s", query, cookie, accepted, want, w.Code, w.Body)
		}
		if got := w.Header().Get("Set-Cookie"); strings.HasPrefix(got, cookieName+"="+want) != remembered {
			t.Errorf("%q sets the cookie %q", query, got)
		}
	}
	f("", "", "", english, false)
	f("", "", "de, zh;q=0.8, en;q=0.5", chinese, false)
	f("", "", "zh-TW", chinese, false)
	f("", "", "fr", english, false)
	f("", english, "zh-CN", english, false)
	f("?lang=zh-CN", english, "en", chinese, true)
	f("?lang=xx", "yy", "zh", chinese, false)
}
