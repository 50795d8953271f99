package customer

import (
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/internal/waiting/pacing"
)

// wantTurnedAway wants the page that leads back to the shop, asks for nothing and stays.
func (h *fixture) wantTurnedAway(p page) {
	h.t.Helper()
	p.want(h.t, 200, h.says("line-late-title"), h.says("line-late-text"), codeLineTooLong, `class="go" href="https://shop.example/sorry`)
	p.wantNot(h.t, `type="password"`, people)
	if p.header.Peek("Refresh") != nil || p.header.Peek("Retry-After") != nil {
		h.t.Errorf("the page polls again:\n%s", p.header.String())
	}
}

func TestTimeToPay_NoPlaceWithoutIt(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.crowd(4)
		h.bank.line.Pace.PerSecond = 0.005 // 800 s for those four, of the 840 s that a customer can wait
		id, link := h.pay()
		h.wantTurnedAway(v.open(link))
		if n := h.refused(codeLineTooLong); n != 1 || len(h.bank.counted) != 1 {
			t.Errorf("%v refusals in the metrics, and %v in the statistics; want one", n, h.bank.counted)
		}
		h.wantTurnedAway(v.follow(v.send("POST", stepOf(link, "sign-in"), map[string][]string{"username": {"anna"}, "password": {password}})))
		s, _ := h.asked(stepOf(link, "wait"))
		if s.State != "over" || !s.TooLate || s.LookAgain != 0 || h.why(s.Reference).Code != codeLineTooLong {
			t.Errorf("a program is told %+v", s)
		}
		h.wantTurnedAway(v.open(s.Open))
		if p, _, _ := h.bank.Payment(id); p.State != journal.StateReceived || h.bank.Line().Waiting != 4 {
			t.Errorf("the payment is %v, and %d wait", p.State, h.bank.Line().Waiting)
		}
		v.open("/sign-in").want(t, 200, h.says("line-title")) // without a payment, nothing expires
	})
}

func TestTimeToPay_TheLeaderHearsOfAPlaceThatHasBecomeTooLate(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.crowd(4)
		id, link := h.pay()
		v.open(link).want(t, 200, h.says("line-title"))
		h.bank.line.Pace.PerSecond, h.bank.looked = 0.001, nil
		h.wantTurnedAway(v.open(link))
		if p, _, _ := h.bank.Place(id, false); !slices.Equal(h.bank.looked, []pollRecord{{id, p.At, 0}}) {
			t.Errorf("%+v was reported of the place %d", h.bank.looked, p.At)
		}
	})
}

func TestTimeToPay_NoTurnWithoutItUnlessTheLineIsOpen(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.open(link).want(t, 200, h.says("line-title"))
		h.call(1)
		h.bank.Skip(14*time.Minute + time.Second)
		h.wantTurnedAway(v.open(link))
		h.close(false)
		v.open(link).want(t, 200, h.says("sign-in-title"))
		h.close(true)
		v.open(link).want(t, 200, h.says("sign-in-title"))
		h.browser().open(link+"&scan="+v.cookies[securePrefix+passCookie]).want(t, 200, h.says("sign-in-title"))
	})
}

func TestAdmittedStaysAdmitted_InTheLastMinuteAndOnAnyDevice(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.open(link).want(t, 200, h.says("line-title"))
		h.call(1)
		v.open(link).want(t, 200, h.says("sign-in-title"))
		h.bank.Skip(14*time.Minute + 30*time.Second)
		h.browser().open(link).want(t, 200, h.says("sign-in-title"))
	})
}

func TestTimeToPay_ASlowReaderDoesNotSleepThroughIt(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		h.bank.Skip(14*time.Minute - 20500*time.Millisecond)
		if refresh := string(v.open(link + "&calm=1").header.Peek("Refresh")); !strings.HasPrefix(refresh, "18;") {
			t.Errorf("the page polls by %q, 20 s before the last moment for a turn", refresh)
		}
	})
}

func TestTimeToPay_WhoNeedsNoTurnIsNotTurnedAway(t *testing.T) {
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		h.pages.Line = true
		h.close(true)
		h.crowd(2)
		h.bank.line.Pace.PerSecond = 0.001
		_, link := h.pay()
		h.wantTurnedAway(o.open(link)) // the core is the limit
		h.bank.line.Passkeys = true
		o.open(link).want(t, 200, h.says("touch-title"))
		away := o.elsewhere()
		p := away.open(link)
		h.wantTurnedAway(p)
		away.touches(away.touches(away.get(p.linkTo(t, h.says("passkey-sign-in"))))).want(t, 200, h.says("settled-title"))
	})
}

func TestAdmittedStaysAdmitted_WhoCameInWithASessionAndGoesBackToTheLine(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.close(false)
		_, first := h.pay()
		v.signIn(first, "anna")
		h.close(true)
		h.crowd(2)
		h.bank.line.Pace.PerSecond, h.bank.line.Passkeys = 0.001, true
		_, link := h.pay()
		v.open(link).want(t, 200, h.says("confirm-title"))
		v.open(stepOf(link, "wait")).want(t, 200, h.says("confirm-title"))
	})
}

func TestRefusedMeansNotCharged_TheLineLeadsAQueuedPaymentToItsQueue(t *testing.T) {
	withQueue(t, func(t *testing.T, h *queue, v *browser) {
		_, link, _, _ := h.queues(v)
		h.bank.line.Closed = true
		wait := stepOf(link, "wait")
		h.browser().open(wait).want(t, 200, h.says("queued-title"))
		s, _ := h.asked(wait)
		if s.State != "over" || s.TooLate {
			t.Fatalf("a program is told %+v", s)
		}
		h.browser().open(s.Open).want(t, 200, h.says("queued-title"))
	})
}

func TestRefusedMeansNotCharged_NobodyIsTurnedAwayWithoutTheLeadersWord(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		h.bank.Skip(14 * time.Minute)
		h.bank.leaderless = true
		v.open(link).want(t, 503, h.says("unavailable-unsure"), "error=pending")
		if s, _ := h.asked(stepOf(link, "wait")); s.State != "unknown" || s.TooLate || s.LookAgain == 0 {
			t.Errorf("a program is told %+v", s)
		}
		h.bank.leaderless = false
		h.wantTurnedAway(v.open(link))
	})
}

func BenchmarkPoll(b *testing.B) {
	h := newFixture(b)
	h.pages.Line, h.bank.line.Pace = true, pacing.Pace{PerSecond: 2}
	h.close(true)
	_, link := h.pay()
	v := h.browser()
	v.open(link)
	for _, accept := range []string{"text/html", "application/json"} {
		b.Run(accept, func(b *testing.B) {
			ctx := v.request("GET", stepOf(link, "wait"), "")
			ctx.Request.Header.Set("Accept", accept)
			v.served(b, ctx, 200)
		})
	}
}
