package customer

import (
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/valyala/fasthttp"
	"pgregory.net/rapid"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/internal/waiting/pacing"
)

// withWaitingRoom runs a test whose waiting room is closed. The test calls the customers.
func withWaitingRoom(t *testing.T, test scenario) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		h.pages.Line, h.bank.line.Pace = true, pacing.Pace{PerSecond: 2}
		h.close(true)
		test(t, h, v)
	})
}

func (h *fixture) close(closed bool) {
	h.t.Helper()
	h.bank.Must(&journal.Command{Body: &command.Command_MoveLine{MoveLine: &command.MoveLine{
		Closed: closed, WatermarkMs: int64(h.bank.Now() - journal.HeadStart),
	}}})
}

// call calls the next n customers.
func (h *fixture) call(n int) {
	h.t.Helper()
	var to journal.Millis
	_ = h.bank.View(func(m *journal.Machine) { to = m.WatermarkFor(n) })
	h.bank.Must(&journal.Command{Body: &command.Command_MoveLine{MoveLine: &command.MoveLine{Closed: true, WatermarkMs: int64(to)}}})
	h.bank.Skip(10 * time.Millisecond) // so that the next customer comes in a later millisecond
}

// crowd lets n other customers come to the line.
func (h *fixture) crowd(n int) {
	h.t.Helper()
	for range n {
		_, link := h.pay()
		h.browser().open(link).want(h.t, 200, h.says("line-title"))
		h.bank.Skip(10 * time.Millisecond)
	}
}

const people = "People ahead of you</dt><dd>"

func TestFairLine_APlaceIsKeptOnOtherDevicesAndWhenThePageIsClosed(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, other *browser) {
		h.crowd(3)
		_, link := h.pay()
		h.browser().open(link).want(t, 200, h.says("line-title"), people+"3")
		h.bank.Skip(time.Second)
		h.crowd(2)
		other.open(link).want(t, 200, people+"3")
		h.call(3)
		other.open(link).want(t, 200, people+"0")
		h.call(1)
		other.open(link).want(t, 200, h.says("sign-in-title"))
		h.browser().open(link).want(t, 200, h.says("sign-in-title")) // a customer who was called may use any device
		if l := h.bank.Line(); l.Waiting != 2 {
			t.Errorf("%d wait, want 2", l.Waiting)
		}
	})
}

// Who has just paid, and buys something else, is still signed in. The button was answered with "This request did not come
// from our page".
func TestLine_WhoIsSignedInCanCancel(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.close(false)
		_, first := h.pay()
		v.signIn(first, "anna")
		h.close(true)
		_, link := h.pay()
		p := v.open(link)
		p.want(t, 200, h.says("line-title"))
		v.follow(v.submit(p, "cancel")).want(t, 200, h.says("cancelled-title"))
	})
}

// The leader calls more people if it knows who has left, so every look at a place counts, and when the next one is due.
func TestLine_PollsAreReportedUntilTheTurnHasCome(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.crowd(30)
		id, link := h.pay()
		wait := stepOf(link, "wait")
		f := func(address string, least, most time.Duration) {
			t.Helper()
			h.bank.looked = nil
			v.get(address)
			if most == 0 {
				if len(h.bank.looked) > 0 {
					t.Errorf("%+v was reported", h.bank.looked)
				}
				return
			}
			p, _, _ := h.bank.Place(id, false)
			if len(h.bank.looked) != 1 || h.bank.looked[0].id != id || h.bank.looked[0].place != p.At || h.bank.looked[0].again < least ||
				h.bank.looked[0].again > most {
				t.Errorf("%+v was reported; the place is %d, and the next look is due in %v to %v", h.bank.looked, p.At, least, most)
			}
		}
		v.open(link)
		f(wait, 2*time.Second, 8*time.Second)       // about a third of the wait
		f(wait+"&stay=1", time.Minute, time.Minute) // whoever has stopped the page reloads by hand
		h.call(31)
		f(wait+"&soon=1", 0, 0)
	})
}

func TestFairLine_NoWayLeadsPastIt(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, anna *browser) {
		h.close(false)
		_, first := h.pay()
		anna.follow(anna.submit(anna.open(first), "sign-in", "username", "anna", "password", password)).want(t, 200, h.says("confirm-title"))
		h.close(true)
		_, link := h.pay()
		step := func(name string) string { return strings.Replace(link, "?", "/"+name+"?", 1) }
		anna.follow(anna.get(step("confirm"))).want(t, 200, h.says("line-title")) // her session is still valid, but this is a new visit
		anna.open(link).want(t, 200, h.says("line-title"))
		stranger := h.browser()
		p := stranger.send("POST", step("sign-in"), map[string][]string{"username": {"bert"}, "password": {password}})
		if stranger.follow(p).want(t, 200, h.says("line-title")); stranger.cookies["__Host-netbank"] != "" {
			t.Error("he is signed in") // a sign-in costs more than anything else
		}
		// The pass of another payment is not valid for this one.
		h.call(10)
		other := h.browser()
		other.open(link).want(t, 200, h.says("sign-in-title"))
		_, third := h.pay()
		other.open(third).want(t, 200, h.says("line-title"))
		if h.bank.flows.Load() != 1 {
			t.Errorf("%d flows counted as come in without a place, want 1", h.bank.flows.Load())
		}
	})
}

// The form of the confirm page can be sent without opening the page: customers know their accounts, and so can work out
// the values in the form.
func TestFairLine_TheFormOfAccountsDoesNotLeadPastIt(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, anna *browser) {
		h.close(false)
		_, first := h.pay()
		_, fields := anna.signIn(first, "anna").form(t, "confirm")
		h.close(true)
		h.crowd(5)
		id, link := h.pay()
		p, _, _ := h.bank.Payment(id)
		q := request{payment: p}
		fields.Set("account", q.choice(0, &journal.Account{Number: account, Currency: "CNY"}))
		anna.follow(anna.send("POST", stepOf(link, "confirm"), fields)).want(t, 200, h.says("line-title"), people+"5")
	})
}

func TestAdmittedStaysAdmitted_TheLineClosesDuringTheSignIn(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.close(false)
		_, link := h.pay()
		p := v.open(link)
		h.close(true)
		h.bank.Skip(PassIdle - time.Minute)
		v.open(link).want(t, 200, h.says("sign-in-title")) // this renews the customer's pass
		h.bank.Skip(PassIdle - time.Minute)
		p = v.follow(v.submit(p, "sign-in", "username", "anna", "password", password))
		p.want(t, 200, h.says("confirm-title"))
		v.open(link).want(t, 200, h.says("confirm-title"))
		if h.bank.flows.Load() != 1 {
			t.Errorf("%d flows were counted, want 1", h.bank.flows.Load())
		}
	})
}

// A customer who has read the sign-in page will come in, even if the line closes in the meantime. In a rush there are
// many of them, and the leader must know about them.
func TestLine_AFlowBeginsWithItsFirstPage(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.close(false)
		_, link := h.pay()
		before := h.bank.Now()
		v.open(link).want(t, 200, h.says("sign-in-title"))
		if h.bank.flows.Load() != 1 {
			t.Errorf("%d flows were counted when he had his page, want 1", h.bank.flows.Load())
		}
		after := h.bank.Now()
		h.bank.Skip(2 * time.Minute)
		v.follow(v.submit(v.toCode(link), "code", "code", h.code(0))).want(t, 200, h.says("settled-title"))
		if h.bank.flows.Load() != 1 {
			t.Errorf("%d flows were counted, want 1", h.bank.flows.Load())
		}
		if x := h.bank.confirms[0]; x.Began < before || x.Began > after {
			t.Errorf("his flow is said to have begun at %d, want %d to %d", x.Began, before, after)
		}
	})
}

// Who signed in at the bank's own page, and then opened a payment, was counted twice. The leader waited for two
// confirmations, and closed the line too early and for too long.
func TestLine_WhoSignsInFirstAndThenPaysIsOneFlow(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.close(false)
		counted := func(want int64, what string) {
			t.Helper()
			if got := h.bank.flows.Load(); got != want {
				t.Errorf("%d flows were counted %s, want %d", got, what, want)
			}
		}
		signIn := func(v *browser) {
			t.Helper()
			v.follow(v.submit(v.open("/sign-in"), "sign-in", "username", "anna", "password", password)).want(t, 200, h.says("payments-title"))
		}
		before := h.bank.Now()
		signIn(v)
		after := h.bank.Now()
		counted(1, "with the sign-in")
		h.bank.Skip(20 * time.Second)
		atHome := v.cookies[securePrefix+passCookie]
		_, link := h.pay()
		v.follow(v.submit(v.choose(v.open(link)), "code", "code", h.code(0))).want(t, 200, h.says("settled-title"))
		counted(1, "when she had paid")
		if x := h.bank.confirms[0]; x.Began < before || x.Began > after {
			t.Errorf("her flow is said to have begun at %d, want %d to %d", x.Began, before, after)
		}
		// A browser keeps the cookies of different paths apart, so the next payment comes with that of the sign-in again.
		v.cookies[securePrefix+passCookie] = atHome
		_, link = h.pay()
		v.open(link).want(t, 200, h.says("confirm-title"))
		counted(2, "with the second payment")

		h.bank.Skip(PassIdle)
		h.pages.initRateLimits()
		w := h.browser()
		signIn(w)
		counted(3, "with the next sign-in")
		h.bank.Skip(visitLifetime)
		_, link = h.pay()
		w.open(link).want(t, 200, h.says("confirm-title"))
		counted(4, "with a payment much later")
		stranger := h.browser()
		stranger.open("/sign-in")
		_, link = h.pay()
		stranger.open(link).want(t, 200, h.says("sign-in-title"))
		counted(5, "with the payment of somebody who had only looked at the page")
	})
}

func TestAdmittedStaysAdmitted_ALapsedPassOfOneWhoWasCalledIsGivenAgain(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.open(link).want(t, 200, h.says("line-title"))
		h.call(1)
		v.open(link).want(t, 200, h.says("sign-in-title"))
		h.bank.Skip(PassIdle + time.Second)
		h.crowd(2)
		v.open(link).want(t, 200, h.says("sign-in-title"))
	})
}

func TestAdmittedStaysAdmitted_APassThatLapsedBeforeALineLeadsToIt(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.close(false)
		_, link := h.pay()
		v.open(link).want(t, 200, h.says("sign-in-title"))
		h.bank.Skip(PassIdle + time.Second)
		h.close(true)
		h.crowd(1)
		h.bank.Skip(2 * time.Minute)
		v.open(link).want(t, 200, h.says("line-title"), people+"1")
	})
}

// Whoever was busy with the code for some minutes, and then chose another account, had to wait in line.
func TestAdmittedStaysAdmitted_WhoIsBusyWithTheCodeKeepsThePass(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.close(false)
		_, link := h.pay()
		p := v.toCode(link)
		h.close(true)
		h.crowd(1)
		for range 2 {
			h.bank.Skip(PassIdle - time.Minute)
			p = v.follow(v.submit(p, "code", "code", h.wrongCode()))
			p.want(t, 200, h.says("code-title"))
		}
		v.open(link).want(t, 200, h.says("confirm-title"))
	})
}

// If there is no room yet for a customer who was called, the page says that nobody is ahead, and lets the customer in
// at a later poll. Until then, the customer must not be sent in circles.
func TestAdmittedStaysAdmitted_CalledCustomerWhoCannotEnterYetPollsAgain(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.open(link).want(t, 200, h.says("line-title"))
		h.call(1)
		h.bank.verdict = only[*command.Command_Enter](journal.NotAllowed)
		step := stepOf(link, "wait")
		for range 3 {
			p := v.follow(v.get(step))
			p.want(t, 200, h.says("line-title"), people+"0")
			if again := string(p.header.Peek("Retry-After")); again != "1" && again != "2" {
				t.Errorf("he looks again in %s s", again)
			}
		}
		if s, status := h.asked(step); status != 200 || s.State != "turn" {
			t.Errorf("a program is told %d: %+v", status, s)
		}
		h.bank.verdict = nil
		v.follow(v.get(step)).want(t, 200, h.says("sign-in-title"))
		v.follow(v.submit(v.toCode(link), "code", "code", h.code(0))).want(t, 200, h.says("settled-title"))
		if x := h.bank.confirms[0]; x.Within != AdmittedObjective {
			t.Errorf("his confirmation may wait for %v", x.Within)
		}
	})
}

func TestLine_WithoutOneNothingIsKeptAndNothingCounted(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.pages.Line = false
		_, link := h.pay()
		v.open(link).want(t, 200, h.says("sign-in-title"))
		if len(v.cookies) != 0 || h.bank.flows.Load() != 0 {
			t.Errorf("cookies %v, %d flows", v.cookies, h.bank.flows.Load())
		}
		v.follow(v.get(stepOf(link, "wait"))).want(t, 200, h.says("sign-in-title"))
	})
}

func TestLine_WithoutAPaymentATicketKeepsThePlace(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		v.open("/sign-in").want(t, 200, h.says("line-title"), h.says("line-visit-text")) // the text must not say that any device will do
		h.bank.Skip(time.Second)
		h.crowd(2)
		v.open("/sign-in").want(t, 200, people+"0")
		h.browser().open("/sign-in").want(t, 200, people+"2")
		h.call(1)
		v.open("/sign-in").want(t, 200, h.says("enter-title"))
		v.open("/sign-in").want(t, 200, h.says("enter-title"))
	})
}

// Somebody who opens pages again and again without cookies looks like a crowd, and needs no account for that. This must
// neither close the line nor take the turns of customers who wait.
func TestFairLine_WhoOnlyOpensPagesTakesNobodysTurn(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, _ *browser) {
		counted := func(want int64) {
			t.Helper()
			if got := h.bank.flows.Load(); got != want {
				t.Errorf("%d flows were counted, want %d", got, want)
			}
		}
		var strangers []*browser
		for range 20 {
			v := h.browser()
			v.open("/sign-in").want(t, 200, h.says("line-title"))
			strangers = append(strangers, v)
		}
		h.bank.Skip(time.Second)
		h.crowd(1)
		h.call(1)
		for _, v := range strangers {
			v.open("/sign-in").want(t, 200, h.says("enter-title"))
		}
		if l := h.bank.journalLine(); l.Called != 1 {
			t.Errorf("%d were called, want 1", l.Called)
		}
		h.close(false)
		_, link := h.pay()
		for range 20 {
			h.browser().open("/sign-in").want(t, 200, h.says("enter-title"))
			h.browser().open(link).want(t, 200, h.says("sign-in-title"))
		}
		counted(1)
		for range 2 { // a sign-in without a payment needs as much time of the password checks as one with a payment
			v := h.browser()
			v.follow(v.submit(v.open("/sign-in"), "sign-in", "username", "anna", "password", password)).want(t, 200, h.says("payments-title"))
		}
		counted(2)
	})
}

func TestLine_NobodyIsSentInCirclesWithoutALeader(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		v.open("/sign-in").want(t, 200, h.says("line-title"))
		_, link := h.pay()
		v.open(link).want(t, 200, h.says("line-title"))
		h.call(1000)
		h.bank.before = func(*journal.Command) error { return cluster.ErrNoLeader }
		v.open(link).want(t, 503, h.says("unavailable-title"))
		_, second := h.pay()
		v.open(second).want(t, 503, h.says("unavailable-title"))
		w := h.browser()
		w.open("/sign-in").want(t, 200, h.says("line-title"))
		h.bank.Skip(time.Second)
		h.bank.before = nil
		h.call(1000)
		h.bank.Must(&journal.Command{Body: &command.Command_MoveLine{MoveLine: &command.MoveLine{Closed: true, WatermarkMs: int64(h.bank.Now())}}})
		h.bank.before = func(*journal.Command) error { return cluster.ErrNoLeader }
		w.open("/sign-in").want(t, 200, h.says("enter-title"))
	})
}

// Most people who wait do not watch the page, because it has said that it updates by itself. So it must go on when a node
// cannot look up a place for a moment, or they would miss their turns.
func TestLine_APageThatLooksByItselfGoesOnWhenItCannotSee(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		p := v.open(link)
		next := func(p page) string {
			t.Helper()
			_, address, _ := strings.Cut(string(p.header.Peek("Refresh")), "; url=")
			if address == "" {
				t.Fatalf("%s: the page does not look again: %s", p.address, p.body)
			}
			return address
		}
		for _, blind := range []error{cluster.ErrStale, cluster.ErrUnavailable} { // the place cannot be looked up, or the payment
			h.bank.blind = blind
			p = v.open(next(p))
			p.want(t, 503, h.says("follow-look"), h.says("pause"))
			p = v.open(next(p))
			p.want(t, 503, h.says("follow-look"))
			v.pause(p)
			v.open(stepOf(link, "wait")+"&stay=1").want(t, 503, h.says("paused")) // a fault resumes nothing
			h.bank.blind = nil
			p = v.open(next(p))
			p.want(t, 200, h.says("line-title"))
		}
		h.pages.initRateLimits()
		for p.status == 200 { // an API client looks at the same place all the time
			p = v.get(next(p))
		}
		p.want(t, 429, h.says("follow-look"), h.says("pause"))
		h.pages.initRateLimits()
		v.open(next(p)).want(t, 200, h.says("line-title"))
	})
}

// When a node had been cut off from the leader for 5 s, a customer who had been called was told to come back after another
// 10 to 20 s, although a look costs next to nothing.
func TestLine_AfterAFaultWhoHasAPlaceLooksAgainSoon(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.open(link).want(t, 200, h.says("line-title"))
		h.call(1)
		h.bank.before = func(*journal.Command) error { return cluster.ErrNoLeader }
		h.bank.refusals[gate.Confirm] = cluster.Refusal{Reason: gate.NoLeader, RetryAfter: 10 * time.Second}
		f := func(who *browser, address string, least, most int) {
			t.Helper()
			for range 20 {
				p := who.open(address)
				p.want(t, 503, h.says("follow-look"))
				if again, err := strconv.Atoi(string(p.header.Peek("Retry-After"))); err != nil || again < least || again > most {
					t.Fatalf("%s is looked at again after %d s, want %d to %d", address, again, least, most)
				}
			}
		}
		wait := stepOf(link, "wait")
		f(v, wait, 1, 4)
		_, other := h.pay()
		f(h.browser(), other, 10, 20) // whoever has no place yet asks for an entry in the journal
		h.bank.blind = cluster.ErrUnavailable
		f(v, wait, 1, 4)
		h.bank.blind = cluster.ErrStale
		if s, _ := h.asked(wait); s.State != "unknown" || s.LookAgain < 1 || s.LookAgain > 4 {
			t.Errorf("a program is told %+v", s)
		}
		// Now he is in, and it is the core that cannot be reached.
		h.bank.blind, h.bank.before = nil, nil
		p := v.open(wait)
		cut := cluster.Refusal{Reason: gate.Breaker, RetryAfter: 10 * time.Second}
		h.bank.refusals[gate.SignIn], h.bank.refusals[gate.Confirm] = cut, cut
		p = v.follow(v.submit(p, "sign-in", "username", "anna", "password", password))
		if again := string(p.header.Peek("Retry-After")); p.status != 503 || again < "3" || again > "6" {
			t.Errorf("status %d; he may sign in after %s s", p.status, again)
		}
	})
}

// pause follows a page's link that pauses its updates.
func (v *browser) pause(p page) page {
	t := v.h.t
	t.Helper()
	p = v.open(p.linkTo(t, v.h.says("pause")))
	p.want(t, p.status, v.h.says("paused"), v.h.says("resume"))
	if refresh := p.header.Peek("Refresh"); refresh != nil {
		t.Errorf("%s is paused, and loads %s", p.address, refresh)
	}
	return p
}

var control = regexp.MustCompile(`<(?:a|button) [^>]*>([^<]*)`)

// wantControls checks all links and buttons of a page's main part.
func (p page) wantControls(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for _, m := range control.FindAllStringSubmatch(p.body[strings.Index(p.body, "<main"):strings.Index(p.body, "</main>")], -1) {
		got = append(got, m[1])
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s has the controls %q, want %q", p.address, got, want)
	}
}

func TestLine_APausedPageSaysUntilWhenTheTurnIsKept(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.crowd(1)
		last := h.bank.Now().Time().Add(14 * time.Minute).In(h.pages.Location)
		_, link := h.pay()
		p := v.open(link)
		p.wantControls(t, h.says("pause"), h.says("cancel-payment"), h.says("freeze-link"), h.says("mandates-revoke-now"))
		p.want(t, 200, " autofocus>"+h.says("pause")) // nobody has the time to look for the link
		p = v.pause(p)
		p.wantControls(t, h.says("resume"), h.says("cancel-payment"), h.says("freeze-link"), h.says("mandates-revoke-now"))
		p.want(t, 200, people+"1", h.says("line-paused", "Time", showTime("en", last, "15:04:05 MST")))
		v.open(p.linkTo(t, "中文")).want(t, 200, "自动刷新已暂停")
		v.open(link + "&lang=en")
		resume := p.linkTo(t, h.says("resume"))
		v.refreshed(v.open(resume)).want(t, 200, h.says("line-text"))
		h.call(2)
		h.bank.Skip(14*time.Minute - time.Second)
		v.open(resume).want(t, 200, h.says("sign-in-title"))

		visit := v.open("/sign-in")
		visit.wantControls(t, h.says("pause"), h.says("freeze-link"), h.says("mandates-revoke-now"))
		v.pause(visit).want(t, 200, h.says("line-visit-paused"))
	})
}

func TestLine_TheParameterCalmHasThePageLookOnceAMinute(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.crowd(1)
		_, link := h.pay()
		looks := func(p page, least, most int) (next string) {
			t.Helper()
			p.want(t, 200, h.says("line-title"))
			seconds, next, _ := strings.Cut(string(p.header.Peek("Refresh")), "; url=")
			if n, err := strconv.Atoi(seconds); err != nil || n < least || n > most {
				t.Fatalf("%s looks again after %s s, want %d to %d", p.address, seconds, least, most)
			}
			return next
		}
		p := v.open(link)
		looks(p, 1, 2)
		p = v.open(p.address + "&calm=1")
		h.bank.looked = nil
		p = v.open(looks(p, 60, 60))
		looks(p, 60, 60)
		p.wantNot(t, "autofocus")
		if len(h.bank.looked) != 1 || h.bank.looked[0].again != time.Minute {
			t.Errorf("%+v was reported, and the leader takes such a customer for gone", h.bank.looked)
		}
		looks(v.open(v.pause(p).linkTo(t, h.says("resume"))), 1, 2)
		v.open(link + "&calm=1")
		h.call(2)
		h.bank.Skip(time.Minute)
		v.open(link).want(t, 200, h.says("sign-in-title")) // the turn is kept
		p = v.follow(v.submit(v.toCode(link), "code", "code", h.code(0)))
		p.want(t, 200, h.says("settled-title"))
		p.wantNot(t, h.says("follow-merchant")) // it would leave after a few seconds
	})
}

// Each request may reach a different node, and some nodes learn later than others that the line has moved.
func TestLine_NodesThatDisagreeSendNobodyInCircles(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		toLine := v.get(link)
		h.close(false) // the next node has heard that the line is open
		toEntry := v.get(toLine.location)
		h.close(true) // and the one after it has not
		v.get(toEntry.location).want(t, 200, h.says("sign-in-title"))

		v = h.browser()
		_, link = h.pay()
		toLine = v.get(link)
		h.call(2)
		v.get(toLine.location).want(t, 200, h.says("line-title"), people+"0")
		v.open(link).want(t, 200, h.says("sign-in-title"))
	})
}

func TestLine_ThePageLeadsWithPlaceAndProgress(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.crowd(4)
		h.bank.line.Pace.PerSecond = 0.1 // 40 s for those four
		_, link := h.pay()
		p := v.open(link)
		p.want(t, 200, people+"4", `<progress max="100" value="3"`)
		if place := strings.Index(p.body, people); place > strings.Index(p.body, h.says("pause")) || place > strings.Index(p.body, h.says("line-text")) {
			t.Errorf("the place does not come first:\n%s", p.body)
		}
		h.bank.Skip(30 * time.Second)
		h.call(3)
		v.open(link).want(t, 200, people+"1", `value="75"`)
		h.call(1)
		v.open(link).want(t, 200, people+"0", `value="97"`)
	})
}

func TestLine_ATurnThatWouldComeTooLateIsToldAtOnce(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.crowd(4)
		const expires = "The merchant has set this payment to expire at "
		h.bank.line.Pace.PerSecond = 0.01 // 400 s for those four; the payment expires after 900 s
		_, link := h.pay()
		if p := v.open(link); strings.Contains(p.body, expires) {
			t.Error("a customer with much time is told when the payment expires")
		}
		h.bank.line.Pace.PerSecond = 0.005 // 800 s, or longer
		risky := v.open(link)
		risky.want(t, 200, h.says("line-title"), expires)
		v.pause(risky).want(t, 200, expires)
		for _, pace := range []float64{0.0046, 0.003} { // 870 s, and 1333 s
			h.bank.line.Pace.PerSecond = pace
			v.open(link).want(t, 200, h.says("line-late-title"), expires, `class="go" href="https://shop.example/sorry`)
		}
		h.bank.line.Pace.PerSecond = 0
		p := v.open(link)
		p.want(t, 200, h.says("line-title"), h.says("line-unknown"), h.says("pause"))
		if refresh := string(p.header.Peek("Refresh")); !strings.Contains(refresh, "; url=/pay/") {
			t.Errorf("the page looks again by %q", refresh)
		}
		v.pause(p)
	})
}

// apiClient asks as an API client does.
func (h *fixture) apiClient(address string) *fasthttp.RequestCtx {
	ctx := h.browser().request("GET", address, "")
	ctx.Request.Header.Set("Accept", "application/json")
	h.handler(ctx)
	return ctx
}

// asked returns what an API client is told at an address.
func (h *fixture) asked(address string) (s placeJSON, status int) {
	h.t.Helper()
	return h.heard(h.apiClient(address))
}

var openAPI = sync.OnceValues(func() (*openapi3.T, error) {
	spec, err := openapi3.NewLoader().LoadFromFile("../../docs/reference/openapi.yaml")
	if err == nil { // clients must accept a field that is not documented, but the bank must send none
		spec.Components.Schemas["Standing"].Value.WithoutAdditionalProperties()
	}
	return spec, err
})

// heard reads an answer to an API client.
func (h *fixture) heard(ctx *fasthttp.RequestCtx) (s placeJSON, status int) {
	h.t.Helper()
	address := ctx.URI().String()
	status = ctx.Response.StatusCode()
	spec, err := openAPI()
	if err != nil {
		h.t.Fatal(err)
	}
	answer := spec.Paths.Value("/pay/{id}/wait").Get.Responses.Status(status)
	if answer == nil {
		h.t.Fatalf("%s: docs/reference/openapi.yaml has no status %d", address, status)
	}
	var data any
	err = errors.Join(json.Unmarshal(ctx.Response.Body(), &s), json.Unmarshal(ctx.Response.Body(), &data))
	if err == nil {
		err = answer.Value.Content.Get("application/json").Schema.Value.VisitJSON(data)
	}
	if err != nil {
		h.t.Fatalf("%s: %v: %s", address, err, ctx.Response.Body())
	}
	return s, status
}

func TestLine_AProgramIsToldWhatThePageShows(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, _ *browser) {
		h.crowd(100)
		id, link := h.pay()
		wait := stepOf(link, "wait")
		s, _ := h.asked(wait)
		if s.State != "waiting" || *s.Ahead != 100 || *s.FromSeconds != 30 || *s.ToSeconds != 100 || s.LookAgain < 2 || s.AsOf == "" ||
			s.Expires == "" || s.TooLate {
			t.Errorf("%+v, %d ahead, %d to %d s", s, *s.Ahead, *s.FromSeconds, *s.ToSeconds)
		}
		h.call(1000)
		if s, _ := h.asked(wait); s.State != "turn" || s.Open != link {
			t.Errorf("%+v, want the turn at %s", s, link)
		}
		h.bank.Must(&journal.Command{Body: &command.Command_CancelPayment{CancelPayment: &command.CancelPayment{PaymentId: id[:]}}})
		if s, _ := h.asked(wait); s.State != "over" || !strings.Contains(s.Open, "/result?") {
			t.Errorf("%+v, want over, and where the result is", s)
		}
		f := func(ctx *fasthttp.RequestCtx, code string, wantStatus int, again bool) {
			t.Helper()
			s, status := h.heard(ctx)
			if status != wantStatus || s.State != "unknown" || s.Code != code || s.LookAgain > 0 != again {
				t.Errorf("status %d, %+v, want %d with the code %s", status, s, wantStatus, code)
			} else if e := h.why(s.Reference); e.Code != code {
				t.Errorf("support says %+v", e)
			}
		}
		f(h.apiClient("/pay/"+id.String()+"/wait?s=wrong"), "not-found", 404, false)
		h.bank.blind = cluster.ErrUnavailable
		hasty := h.apiClient(wait)
		f(hasty, CodeUnseen, 503, true)
		h.pages.initRateLimits()
		for hasty.Response.StatusCode() != 429 {
			hasty = h.apiClient(wait)
		}
		f(hasty, CodeRate, 429, true)
	})
}

// A shop's API client may ask all the time, although it was told when to ask again. The customer must still get in.
func TestLine_AProgramThatAsksAllTheTimeDoesNotKeepTheCustomerOut(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		address := stepOf(link, "wait")
		h.pages.initRateLimits()
		h.browser().open(link).want(t, 200, h.says("line-title"))
		for h.apiClient(address).Response.StatusCode() != 429 {
		}
		h.browser().open(address).want(t, 200, h.says("line-title"))
		h.call(1)
		v.follow(v.submit(v.open(link), "sign-in", "username", "anna", "password", password)).want(t, 200, `name="account"`)
	})
}

func TestLine_WaitsAreHeldAgainstWhatWasShown(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, _ *browser) {
		h.crowd(100) // the next customer is told to wait for 30 to 100 s
		for _, wait := range []time.Duration{10 * time.Second, 40 * time.Second, 130 * time.Second} {
			_, link := h.pay()
			v := h.browser()
			v.open(link).want(t, 200, h.says("line-title"))
			h.bank.Skip(wait)
			h.call(1000)
			v.open(link).want(t, 200, h.says("sign-in-title"))
			h.crowd(100)
		}
		if got := h.pages.Waits(); got != (Waits{Inside: 1, Earlier: 1, Later: 1}) {
			t.Errorf("%+v", got)
		}
	})
}

func TestLine_ARoundedRangeContainsTheExactOne(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		from := time.Duration(rapid.Int64Range(0, int64(24*time.Hour)).Draw(t, "from"))
		lower, upper := rounded(from, from+time.Minute)
		if lower > from || upper < from+time.Minute || upper-lower > 3*time.Minute {
			t.Fatalf("%v to %v rounded to %v and %v", from, from+time.Minute, lower, upper)
		}
	})
}

// Nodes hear that the line is open a moment after the journal has opened it. Whoever came in that moment was sent round in
// circles, until browsers gave up.
func TestLine_WhoComesWhileItOpensIsLetIn(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, _ *browser) {
		h.close(false)
		h.bank.line.Closed = true
		_, link := h.pay()
		for _, address := range []string{link, stepOf(link, "wait")} {
			h.browser().open(address).want(t, 200, h.says("sign-in-title"))
		}
		if n := h.bank.flows.Load(); n != 1 {
			t.Errorf("%d visits were counted, want 1", n)
		}
	})
}
