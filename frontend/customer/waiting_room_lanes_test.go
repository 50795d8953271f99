package customer

import (
	"maps"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/internal/waiting"
	"netbank/internal/waiting/pacing"
)

// annasTier is that of the fixture's customers.
const annasTier = 2

// closeWithLanes closes a fair line, in which a lane calls one customer a second. Nodes are told that so many wait for partner 1.
func (h *fixture) closeWithLanes(commonTier uint8, places int) {
	h.t.Helper()
	h.pages.Line = true
	h.bank.line.Pace = pacing.Pace{PerSecond: 2}
	sale := waiting.Lane{Backlog: waiting.Backlog{ID: journal.LineLane{Partner: 1}, Places: places}, Share: 0.5}
	h.bank.line.Lanes = &waiting.Lanes{Active: []waiting.Lane{sale}, IdleShare: 0.5, CommonTier: commonTier}
	h.bank.Must(&journal.Command{Body: &command.Command_MoveLine{MoveLine: &command.MoveLine{Closed: true, Fair: new(true)}}})
}

func TestFairLine_EachLaneIsToldItsOwnWait(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		hospital := &command.PutPartner{Id: 2, Name: "Hospital", Fingerprints: [][]byte{[]byte("the hospital's own certificate 2")}}
		h.bank.Must(&journal.Command{Body: &command.Command_PutPartner{PutPartner: hospital}})
		h.closeWithLanes(0, 60)
		h.crowd(60)
		f := func(partner uint32, lifetime time.Duration) placeJSON {
			_, link := h.pay(func(c *command.CreatePayment) {
				c.Partner = partner
				c.ExpiresMs = int64(h.bank.Now()) + lifetime.Milliseconds()
			})
			told, _ := h.asked(stepOf(link, "wait"))
			return told
		}
		if told := f(1, 15*time.Minute); *told.Ahead != 60 || *told.FromSeconds != 40 {
			t.Errorf("the sale's customer has %d ahead, and waits at least %d s", *told.Ahead, *told.FromSeconds)
		}
		if told := f(1, 2*time.Minute); !told.TooLate {
			t.Errorf("the sale's customer with two minutes is told %+v", told)
		}
		if told := f(2, 2*time.Minute); told.State != "waiting" || *told.Ahead != 0 || *told.ToSeconds != 10 {
			t.Errorf("the other partner's customer is told %+v", told)
		}
	})
}

// annasCookie returns a browser with nothing but one of the cookies that anna has after a payment.
func (h *fixture) annasCookie(name string) *browser {
	h.t.Helper()
	v := h.browser()
	_, link := h.pay()
	v.follow(v.pay(link, "anna"))
	maps.DeleteFunc(v.cookies, func(other, _ string) bool { return other != name })
	if len(v.cookies) != 1 {
		h.t.Fatalf("there is no cookie %s", name)
	}
	return v
}

func (v *browser) joinsBehind(ahead string) {
	v.h.t.Helper()
	_, link := v.h.pay()
	v.open(link).want(v.h.t, 200, people+ahead+"<")
	v.h.bank.Skip(10 * time.Millisecond)
}

func TestFairLine_ABetterTierGoesAheadOnceAMinute(t *testing.T) {
	for _, cookie := range []string{"__Host-netbank", "__Host-netbank-device"} {
		withBank(t, func(t *testing.T, h *fixture, _ *browser) {
			anna := h.annasCookie(cookie)
			h.closeWithLanes(annasTier+1, 5)
			h.crowd(5)
			anna.joinsBehind("0")
			anna.joinsBehind("5")
			time.Sleep(preferredEvery)
			anna.joinsBehind("1")
		})
	}
}

func TestFairLine_NobodyElseGoesAhead(t *testing.T) {
	const device = "__Host-netbank-device"
	f := func(name string, commonTier uint8, change func(*fixture, *browser)) {
		t.Run(name, func(t *testing.T) {
			withBank(t, func(t *testing.T, h *fixture, _ *browser) {
				anna := h.annasCookie(device)
				change(h, anna)
				h.closeWithLanes(commonTier, 5)
				h.crowd(5)
				anna.joinsBehind("5")
			})
		})
	}
	f("the common tier", annasTier, func(*fixture, *browser) {})
	f("a worse tier", annasTier-1, func(*fixture, *browser) {})
	f("a damaged cookie", annasTier+1, func(_ *fixture, v *browser) { v.cookies[device] = v.cookies[device][1:] + "A" })
	f("a device from before a new password", annasTier+1, func(h *fixture, _ *browser) { h.put(anna, "anna", account, second) })
}

func TestLine_TheLongestWaitKeepsOnlyNewcomersOut(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		h.bank.line.Pace.PerSecond = 0.1
		h.crowd(9)
		_, early := h.pay()
		v.open(early).want(t, 200, people+"9")
		h.bank.Skip(time.Second)
		h.bank.line.WaitMax = time.Minute
		v.open(early).want(t, 200, people+"9")

		id, late := h.pay()
		newcomer := h.browser()
		newcomer.open(late).want(t, 200, h.says("line-full-text"), codeLineTooLong, `class="go" href="https://shop.example/sorry`)
		if told, _ := h.asked(stepOf(late, "wait")); told.State != "over" || told.Code != codeLineTooLong || told.TooLate {
			t.Errorf("an app is told %+v", told)
		}
		h.wantState(id, journal.StateReceived)
		h.call(5)
		newcomer.open(late).want(t, 200, people+"5")
	})
}

func TestLine_FreezingAndRevokingNeedNoTurn(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		for _, address := range []string{link, "/wait"} {
			v.open(address).want(t, 200, h.says("line-title"), `href="/freeze"`, `href="`+signInForMandates+`"`)
		}
		v.open("/freeze").want(t, 200, h.says("freeze-title"))
		v.open(signInForMandates).want(t, 200, `name="password"`)
	})
}
