package provider

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/oauth2"
)

const returnURL = "https://bank.example/return"

func testConfig() Config {
	return Config{
		Issuer: "https://login.example", ClientID: "bank", ClientSecret: "secret", ReturnURL: returnURL, SignedOutURL: "https://bank.example/out", Claim: "id",
		Authenticate: func(username, password string) (uint64, bool) {
			id, _ := strconv.ParseUint(username, 10, 64)
			return id, password == "right"
		},
	}
}

func signInURL(more string) string {
	return SignInPath + "?" + more + url.Values{
		"client_id": {"bank"}, "redirect_uri": {returnURL}, "response_type": {"code"}, "state": {"s"},
		"code_challenge": {oauth2.S256ChallengeFromVerifier("v")}, "code_challenge_method": {"S256"},
	}.Encode()
}

// send posts a form, or gets a page if there is none.
func send(ctx context.Context, p *Provider, address, form string, cookies ...*http.Cookie) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(ctx, http.MethodGet, address, strings.NewReader(form))
	if form != "" {
		r.Method = http.MethodPost
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for _, c := range cookies {
		r.AddCookie(c)
	}
	w := httptest.NewRecorder()
	p.ServeHTTP(w, r)
	return w
}

func TestThePagesSayThatTheyAreSimulated(t *testing.T) {
	p := New(testConfig())
	f := func(address, form string, status int, words ...string) {
		t.Helper()
		w := send(t.Context(), p, address, form)
		for _, word := range words {
			if w.Code != status || !strings.Contains(w.Body.String(), word) {
				t.Errorf("%s: want status %d and %q, got %d\n%s", address, status, word, w.Code, w.Body)
			}
		}
	}
	f(signInURL(""), "", 200, "Simulated", `autocomplete="username"`, `autocomplete="current-password"`, returnURL+"?error=access_denied")
	f(signInURL("ui_locales=zh-CN&"), "username=1&password=wrong", 200, "模拟", `role="alert"`, "密码错误")
	f(signInURL("redirect_uri=https://other.example&"), "", 400, "Simulated", "not registered")
	f(SignOutPath+"?client_id=bank&post_logout_redirect_uri=https://other.example", "", 400, "not registered")
	p.SetDown(true)
	f(signInURL(""), "", 503, "Simulated", "not available")
}

func TestACodeNeedsItsVerifierSecretAndAddressWithinAMinute(t *testing.T) {
	f := func(wrong string, wait time.Duration, want int) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			c := testConfig()
			c.SecretInBody = true
			p := New(c)
			back, _ := send(t.Context(), p, signInURL(""), "username=1&password=right").Result().Location()
			time.Sleep(wait)
			form := "grant_type=authorization_code&client_id=bank&client_secret=secret&code_verifier=v&redirect_uri=" + returnURL + "&code=" + back.Query().Get("code")
			if got := send(t.Context(), p, TokenPath, wrong+form).Code; got != want {
				t.Errorf("with %q after %v: status %d, want %d", wrong, wait, got, want)
			}
			if got := send(t.Context(), p, TokenPath, form).Code; got != http.StatusBadRequest {
				t.Errorf("the second use has status %d", got)
			}
		})
	}
	f("", 0, 200)
	f("", time.Minute, 400)
	f("code_verifier=w&", 0, 400)
	f("redirect_uri=https://other.example&", 0, 400)
	f("client_secret=wrong&", 0, 401)
}

func TestFormsWaitInOrderAndUseTheCapacityAlsoIfTheirBrowsersHaveLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testConfig()
		c.Capacity = 10
		p := New(c)
		left, leave := context.WithCancel(t.Context())
		start := time.Now()
		took := make([]time.Duration, 4)
		var all sync.WaitGroup
		for i, ctx := range []context.Context{left, left, t.Context(), t.Context()} {
			all.Go(func() {
				send(ctx, p, signInURL(""), "username=1&password=right")
				took[i] = time.Since(start)
			})
			synctest.Wait()
		}
		leave()
		time.Sleep(250 * time.Millisecond)
		p.SetCapacity(1)
		all.Wait()
		if want := []time.Duration{0, 0, 300 * time.Millisecond, 1300 * time.Millisecond}; !slices.Equal(took, want) {
			t.Errorf("the browsers have waited for %v, want %v", took, want)
		}
		if got := p.Counts(); got != (Counts{Served: 4, SignedIn: 2}) {
			t.Errorf("%+v", got)
		}
	})
}

func TestAFullQueueRefusesForms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testConfig()
		c.Capacity = 1
		p := New(c)
		for range waitingMax {
			p.queue.join()
		}
		if got := send(t.Context(), p, signInURL(""), "username=1&password=right").Code; got != http.StatusServiceUnavailable {
			t.Errorf("status %d", got)
		}
	})
}

func TestKeepsFirstRefusesASecondPersonUntilTheFirstHasSignedOut(t *testing.T) {
	c := testConfig()
	c.KeepsFirst = true
	p := New(c)
	cookies := send(t.Context(), p, signInURL(""), "username=1&password=right").Result().Cookies()
	if w := send(t.Context(), p, signInURL(""), "username=2&password=right", cookies...); !strings.Contains(w.Body.String(), "Somebody else") {
		t.Errorf("the second person gets status %d", w.Code)
	}
	if w := send(t.Context(), p, signInURL(""), "username=1&password=right", cookies...); w.Code != http.StatusSeeOther {
		t.Errorf("the first person gets status %d", w.Code)
	}
	out := send(t.Context(), p, SignOutPath+"?client_id=bank&post_logout_redirect_uri="+c.SignedOutURL, "", cookies...).Result()
	if out.Header.Get("Location") != c.SignedOutURL || out.Cookies()[0].MaxAge >= 0 {
		t.Errorf("signing out gives %v", out.Header)
	}
}
