package customer

import (
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/internal/banktest/nodetest"
)

var anchor = regexp.MustCompile(`<a [^>]*href="([^"]*)"`)

// walk opens everything to which the links and refreshes of some pages lead, and returns the addresses in order. send
// already checks that each page has a way on. This is about the pages behind the links.
func (v *browser) walk(from ...string) []string {
	t := v.h.t
	t.Helper()
	seen := map[string]bool{}
	for _, address := range from {
		seen[address] = true
	}
	for n := 0; n < len(from) && n < 400; n++ {
		p := v.get(from[n])
		if p.status == fasthttp.StatusNotFound || p.status >= 500 && !strings.Contains(from[n], "/busy?") {
			t.Errorf("a link leads to %s, which is a %d", from[n], p.status)
		}
		next := []string{p.location}
		for _, m := range anchor.FindAllStringSubmatch(p.body, -1) {
			next = append(next, html.UnescapeString(m[1]))
		}
		if _, by, ok := strings.Cut(string(p.header.Peek("Refresh")), "; url="); ok {
			next = append(next, by)
		}
		for _, address := range next {
			if address == "" || address[0] == '#' || strings.HasPrefix(address, "https://shop.example/") || seen[address] {
				continue
			}
			if !strings.HasPrefix(address, "/") {
				t.Errorf("%s leads to %s, which is nobody's here", from[n], address)
				continue
			}
			seen[address] = true
			from = append(from, address)
		}
	}
	return from
}

// TestNoPageIsADeadEnd follows all links of every page, in every state of a payment, signed in and signed out.
func TestNoPageIsADeadEnd(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		paid, first := h.pay()
		v.submit(v.toCode(first), "code", "code", h.code(-1))
		step := func(name, more string) string { return strings.Replace(link, "?", "/"+name+"?", 1) + more }
		until := unix(time.Now().Add(time.Minute))
		pages := []string{
			"/", "/sign-in", "/sign-in?why=wrong", "/session", "/mandates", "/security", "/factors", "/factors/new", "/payments",
			"/payments?before=x", "/payments?before=" + id.String(), "/payments/" + paid.String(), "/signed-out",
			"/locked?what=sign-in&until=" + until, link, link + "&why=wrong", step("confirm", ""),
			step("session", ""), step("signed-out", ""), step("busy", "&reason=queue-full&wait=9"), step("busy", "&reason=no-leader"),
			step("result", "&sent=1"),
			step("result", "&sent="+unix(time.Now())+"000"), step("locked", "&what=code&until="+until), step("blocked", ""), "/blocked",
		}
		for s := journal.StateReceived; s <= journal.StateReversing; s++ {
			stranger, customer := h.browser(), h.browser()
			h.bank.lies = nil
			code := customer.toCode(link)
			h.bank.lies = func(p *journal.Payment) {
				if s != journal.StateReceived {
					p.State, p.Customer, p.Changed = s, anna, h.bank.Now()
				}
			}
			walked := stranger.walk(pages...)
			signedIn := customer.walk(append([]string{code.address}, pages...)...)
			if len(walked) < len(pages)+5 || len(signedIn) < len(pages)+5 {
				t.Errorf("%v: only %d and %d pages", s, len(walked), len(signedIn))
			}
		}
	})
}

func TestErrorPagesLeadOn(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.get("/nowhere").want(t, 404, `href="/"`)
		v.send("PUT", link, nil).want(t, 405)
		for _, status := range []int{400, 408, 413, 431, 500, 503} {
			for _, address := range []string{"/", link} {
				p := v.fail("GET", address, status)
				v.check(p)
				if status == fasthttp.StatusRequestHeaderFieldsTooLarge { // a new request would be too large as well
					p.want(t, status, "Delete the cookies")
				}
			}
		}
	})
}

// A node that accepts no more requests and can ask nobody does not know about earlier confirmations.
func TestRefusedMeansNotCharged_IsNotSaidOfAPaymentThatAFullNodeCannotLookUp(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		_, link := h.pay()
		h.bank.blind = cluster.ErrUnavailable
		p := h.browser().fail("GET", link, fasthttp.StatusServiceUnavailable)
		p.want(t, 503, h.says("unavailable-unsure"), `href="`+link+`"`)
		p.wantNot(t, "Nothing was charged")
	})
}

// Customers who do not know whether they were charged look at their payments.
func TestRefusedMeansNotCharged_IsNotSaidOfPaymentsThatAFullNodeDoesNotShow(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		f := func(address string, texts ...string) {
			t.Helper()
			p := h.browser().fail("GET", address, fasthttp.StatusServiceUnavailable)
			p.want(t, 503, texts...)
			p.wantNot(t, "othing was charged")
		}
		f("/payments", h.says("payments-unseen-text"), `class="go" href="/payments"`)
		f("/payments/019ab0c4-5b7e-7c3a-9d2f-0123456789ab", h.says("payments-unseen-text"), `class="go" href="/payments"`)
		f("/sign-in", h.says("factors-unseen-title"), `class="go" href="/sign-in"`)
		f("/security/password", h.says("factors-unseen-title"), `class="go" href="/"`)
	})
}

func TestPageOfAPaymentThatNobodyCanLookUp_LeadsToTheSameLinkAgain(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		h.bank.blind = cluster.ErrUnavailable
		address, _ := url.Parse(link)
		p := v.get(stepOf(link, "confirm"))
		p.want(t, 503, h.says("unseen-title"), h.says("look-again"), address.Path+"?s="+address.Query().Get("s"))
	})
}

func TestInDoubt_BearsANumberThatStaysTheSame(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		h.bank.lies = func(p *journal.Payment) { p.State, p.Customer = journal.StateInDoubt, anna }
		for range 2 {
			v.open(link).want(t, 200, h.says("doubt-title"), h.says("payment-number"), id.String(), h.says("doubt-keep"))
		}
	})
}

// A screen reader begins anew whenever the page loads itself, and the payment's number comes near the end.
func TestInDoubt_ThePageOfALongDoubtCanBeReadToTheEnd(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		h.debits(doubts)
		result, granted := v.pay(link, "anna").location, h.bank.RealTime()
		for _, f := range []struct{ after, again time.Duration }{{ResultWait, 5 * time.Second}, {3 * time.Minute, 30 * time.Second}, {time.Hour, time.Minute}} {
			h.bank.Skip(granted.Add(f.after - ResultWait).Sub(h.bank.RealTime())) // the page waits for the rest
			p := v.get(result)
			p.want(t, 200, h.says("doubt-title"), id.String())
			if again, _ := p.follows(t); again != f.again {
				t.Errorf("after %v, the page loads itself again in %v, want %v", f.after, again, f.again)
			}
		}
	})
}

func TestInDoubt_ThePagePollsEverySecondWhileTheEndIsExpected(t *testing.T) {
	f := func(reply nodetest.Reply, usual time.Duration) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			_, link := h.pay()
			h.debits(reply)
			go h.browser().pay(link, "anna")
			synctest.Wait()
			granted := time.Now()
			for _, step := range []struct{ after, again time.Duration }{
				{ResultWait, usual}, {9 * time.Second, time.Second}, {15 * time.Second, time.Second}, {21 * time.Second, usual},
			} {
				time.Sleep(time.Until(granted.Add(step.after - ResultWait))) // the page waits for the rest
				if again, _ := v.open(link).follows(t); again != step.again {
					t.Errorf("after %v, the page loads itself again in %v, want %v", step.after, again, step.again)
				}
			}
		})
	}
	f(nodetest.Silent, 2*time.Second)
	f(doubts, 5*time.Second)
}

func TestConfirmPage_ComesInOneRoundTripAfterTheRedirect(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.header["Accept-Language"] = "zh-CN"
		confirm := v.signIn(link, "anna")
		// A connection begins with ten segments (RFC 6928). TLS leaves 1,400 bytes of each.
		if sent, most := len(confirm.header.Header())+len(confirm.body), 10*1400; sent > most {
			t.Errorf("the confirm page has %d bytes with its header, at most %d", sent, most)
		}
		style := anchor.FindStringSubmatch(strings.ReplaceAll(confirm.body, `<link rel="stylesheet"`, "<a "))[1]
		v.header["Accept-Encoding"] = "gzip, br"
		packed := v.get(style)
		if packed.status != 200 || string(packed.header.Peek("Content-Encoding")) != "gzip" || len(packed.body) > 4<<10 {
			t.Errorf("%s: %d, %d bytes of %q", style, packed.status, len(packed.body), packed.header.Peek("Content-Encoding"))
		}
	})
}
