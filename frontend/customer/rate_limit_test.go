package customer

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/valyala/fasthttp"

	"netbank/session"
)

// One link and one customer have a limited rate. Others do not notice.
func TestEverythingIsBounded_OneLinkAndOneCustomerAreHeldToAPace(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		h.pages.initRateLimits()
		_, link := h.pay()
		_, other := h.pay()
		held := func(v *browser, address string, burst int) {
			t.Helper()
			for n := 0; ; n++ {
				p := v.get(address)
				if p.status == fasthttp.StatusTooManyRequests {
					p.want(t, 429, h.says("hasty-title"), h.says("try-again"))
					p.wantNot(t, " 1 seconds")
					if p.header.Peek("Retry-After") == nil {
						t.Error("it does not say when")
					}
					return
				}
				if n > 100*burst {
					t.Fatalf("%s was answered %d times at once", address, n)
				}
			}
		}
		v.signIn(other, "anna")
		held(v, "/payments", CustomerBurstMax)
		held(h.browser(), link, LinkBurstMax)
		w := h.browser()
		w.signIn(other, "bert").want(t, 200, `name="account"`)
	})
}

// Each page that waits for news takes up one of the requests that a node handles at once. Whoever had ordered a hundred
// things could take them all.
func TestEverythingIsBounded_OneLinkWaitsForNewsFewTimesAtOnce(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		h.pages.initRateLimits()
		_, link := h.pay()
		result := stepOf(link, "result") + "&seen=9&sent=1"
		var awaited atomic.Int64
		h.bank.news = func(uint32) { awaited.Add(1) }
		var all sync.WaitGroup
		for range LinkBurstMax / 2 {
			all.Go(func() { h.browser().get(result).want(t, 200, h.says("unsent-title")) })
		}
		defer all.Wait()
		synctest.Wait()
		if waits := awaited.Load(); waits < 2 || waits > NewsBurstMax+1 {
			t.Errorf("%d waits, want %d at most", waits, NewsBurstMax)
		}
	})
}

// An attacker who tries one password with many names is stopped by the limit on the address. The customer's own device
// is not, whatever its address is.
func TestManyNamesFromOneAddressAreRefused_AndTheUsualDeviceIsNot(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, usual *browser) {
		_, link := h.pay()
		usual.pay(link, "anna") // the device is known from now on
		thief := h.browser()
		form := thief.open("/sign-in")
		for n := range session.AddressFailuresMax {
			thief.submit(form, "sign-in", "username", "name"+strings.Repeat("x", n%20)+string(rune('a'+n%26)), "password", "wrong password")
		}
		for _, name := range []string{"bert", "nobody"} { // the right password for another customer and an unknown name get the same answer
			p := thief.submit(form, "sign-in", "username", name, "password", password)
			if !strings.Contains(p.location, "why=address") || p.header.Peek("Retry-After") == nil {
				t.Fatalf("%s: %d %s", name, p.status, p.location)
			}
			thief.follow(p).want(t, 200, h.says("alert-address"))
		}
		usual.send("POST", "/sign-out", nil)
		delete(usual.cookies, "__Host-netbank")
		usual.follow(usual.submit(usual.open("/sign-in"), "sign-in", "username", "anna", "password", password)).want(t, 200, h.says("payments-title"))

		h.pages.Hidden = true // everybody comes from the balancer's address, and nobody is locked out
		bert := h.browser()
		bert.follow(bert.submit(bert.open("/sign-in"), "sign-in", "username", "bert", "password", password)).want(t, 200, h.says("payments-title"))
	})
}
