package partner

import (
	"fmt"
	"math"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/capacity"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/verdict"
	"netbank/internal/waiting"
	"netbank/internal/waiting/pacing"
)

func maintenance(start journal.Millis, length time.Duration) journal.Activation {
	a := journal.Activation{Start: start, End: start + journal.Millis(length.Milliseconds())}
	a.Plan.Closed[gate.Confirm], a.Plan.Closed[gate.Express] = true, true
	return a
}

// lined is a bank with a line.
type lined struct {
	*fakeBank
	line cluster.Line
}

func (b lined) Line() cluster.Line { return b.line }

func TestCapacity(t *testing.T) {
	f := func(name string, change func(h *saleFixture), want ...string) {
		t.Run(name, func(t *testing.T) {
			h := newSaleFixture(t, 1000)
			change(h)
			before := h.bank.commands
			if has(t, h.call("GET", pathCapacity, ""), 200, want...); h.bank.commands != before {
				t.Error("the feed has written to the journal")
			}
		})
	}
	line := func(h *saleFixture, waiting int) {
		h.api.bank = lined{h.bank, cluster.Line{Closed: true, Waiting: waiting, Pace: pacing.Pace{PerSecond: 10}}}
	}
	f("calm", func(*saleFixture) {}, `{"advice":"open","grantedTps":0,"recentTps":0.0,"expectedWaitSeconds":{"redirect":0,"express":0},`+
		`"channels":{"redirect":"open","bookLater":"open","express":"open"},"stale":false,"ageMs":0,"asOf":"2027-11-11T04:00:00.000Z"}`)
	f("before a campaign", func(h *saleFixture) { h.post(pathCampaigns, noticeJSON) },
		`"grantedTps":0,`, `"nextChange":{"grantedTps":500,"at":"2027-11-12T04:00:00.000Z"}`)
	f("in a campaign", func(h *saleFixture) {
		h.post(pathCampaigns, noticeJSON)
		h.moveTo("2027-11-12 12:00:00")
		h.bank.load.Rates = []capacity.Rate{{Partner: 1, Creates: 300, Debits: 12.5}, {Partner: 2, Creates: 7}}
	}, `"grantedTps":500,"recentTps":312.5,`, `"nextChange":{"grantedTps":0,"at":"2027-11-12T04:30:00.000Z"}`)
	f("a line", func(h *saleFixture) { line(h, 900); h.bank.load.DebitWait = 240 }, `"advice":"busy"`, `{"redirect":90,"express":0.2}`)
	f("a line for sign-ins", func(h *saleFixture) { line(h, 900); h.bank.load.SignIns = true }, `"advice":"prefer-mandate"`)
	f("a long line", func(h *saleFixture) { line(h, 6000) }, `"advice":"full"`, `"redirect":600,`)
	shortLived := func(waiting int) func(*saleFixture) {
		return func(h *saleFixture) {
			expires := h.bank.Now().Time().Add(30 * time.Second).Format(time.RFC3339)
			h.post(pathPayments, `{"expiresAt":"`+expires+`",`+orderJSON[1:])
			line(h, waiting)
		}
	}
	f("a line that leaves time to pay", shortLived(20), `"advice":"busy"`)
	f("a line that hardly does", shortLived(50), `"advice":"full"`, `"redirect":5,`)
	f("a line that leaves time to pay only by a guess", func(h *saleFixture) {
		shortLived(20)(h)
		h.api.bank = lined{h.bank, cluster.Line{Closed: true, Waiting: 20, Pace: pacing.Pace{PerSecond: 10, Guessed: true}}}
	}, `"redirect":"full"`)
	amongOrdinary := func(short int) func(*saleFixture) {
		return func(h *saleFixture) {
			for i := range 60 {
				has(h.t, h.call("POST", pathPayments, orderJSON, "Idempotency-Key", fmt.Sprint("ordinary-", i)), 201)
			}
			for i := range short {
				expires := h.bank.Now().Time().Add(30 * time.Second).Format(time.RFC3339)
				has(h.t, h.call("POST", pathPayments, `{"expiresAt":"`+expires+`",`+orderJSON[1:], "Idempotency-Key", fmt.Sprint("short-", i)), 201)
			}
			line(h, 900)
		}
	}
	f("one short-lived payment among ordinary ones", amongOrdinary(1), `"advice":"busy"`, `"redirect":"busy"`)
	f("many short-lived payments among ordinary ones", amongOrdinary(15), `"advice":"full"`, `"redirect":"full"`)
	f("a long line, and room for debits", func(h *saleFixture) {
		line(h, 6000)
		h.bank.load = capacity.Load{Busy: true, CoreBusy: true, DebitsSpare: true}
	}, `"advice":"prefer-mandate"`, `"channels":{"redirect":"full","bookLater":"full","express":"open"}`)
	f("debits are refused", func(h *saleFixture) { h.bank.refusals[gate.Express].Reason = gate.TooLate }, `"redirect":"open"`, `"express":"full"`)
	sale := func(by journal.PartnerID, waitMax time.Duration) func(*saleFixture) {
		return func(h *saleFixture) {
			lane := waiting.Lane{Backlog: waiting.Backlog{ID: journal.LineLane{Partner: by}, Places: 450}, Share: 0.5}
			h.bank.load.Busy = true
			lanes := &waiting.Lanes{Active: []waiting.Lane{lane}, IdleShare: 0.5}
			h.api.bank = lined{h.bank, cluster.Line{Closed: true, Waiting: 450, Pace: pacing.Pace{PerSecond: 10}, Lanes: lanes, WaitMax: waitMax}}
		}
	}
	f("its own lane", sale(1, 2*time.Minute), `"advice":"busy"`, `"redirect":90,`)
	f("its own lane near the longest wait", sale(1, 100*time.Second), `"advice":"full"`, `"redirect":90,`)
	f("another partner's lane", sale(2, time.Minute), `"advice":"open"`, `"redirect":0,`, `"redirect":"open"`)
	f("an endless line", func(h *saleFixture) { line(h, 1e6) }, `"advice":"full"`, `"redirect":null,`)
	f("no leader", func(h *saleFixture) {
		for class := range h.bank.refusals {
			h.bank.refusals[class].Reason = gate.NoLeader
		}
	}, `"advice":"full"`, `{"redirect":null,"express":null}`)
	f("the core fails", func(h *saleFixture) {
		h.api.verdict = func() verdict.Verdict {
			return verdict.Verdict{Finding: verdict.Finding{Level: verdict.Failing, Cause: verdict.CoreErrors}}
		}
	}, `"advice":"full"`)
	f("stale", func(h *saleFixture) { h.bank.reportAge = 3 * time.Second }, `"advice":"busy"`, `{"redirect":null,"express":null}`, `"stale":true,"ageMs":3000`)
	bookLater := func(accepts bool, reportAge time.Duration) func(*saleFixture) {
		return func(h *saleFixture) {
			h.api.bank = lined{h.bank, cluster.Line{BookLater: 4 * time.Hour, Accepts: accepts, Forecast: 95 * time.Second}}
			h.bank.reportAge = reportAge
		}
	}
	f("a backlog", bookLater(true, 0), `"advice":"open"`, `"bookLater":{"maxSeconds":14400,"accepts":true,"forecastSeconds":95}`)
	f("a backlog that takes nothing", bookLater(false, 0), `"accepts":false`)
	f("a backlog of a lost leader", bookLater(true, 3*time.Second), `"accepts":false`)
	f("an outage ahead", func(h *saleFixture) {
		h.bank.plans = []journal.Activation{maintenance(h.bank.Now()+60_000, time.Hour)}
	}, `"advice":"open","granted`, `"outage":{"start":"2027-11-11T04:01:00.000Z","end":"2027-11-11T05:01:00.000Z"}`)
	f("an outage", func(h *saleFixture) {
		h.bank.plans = []journal.Activation{maintenance(h.bank.Now(), time.Hour)}
	}, `"advice":"full","adviceUntil":"2027-11-11T05:00:00.000Z"`, `{"redirect":null,"express":null}`)
	f("an outage that is only announced", func(h *saleFixture) {
		h.api.outages = func() []Outage {
			return []Outage{{Start: h.bank.Now().Time(), End: h.bank.Now().Time().Add(time.Hour)}}
		}
	}, `"advice":"full"`, `"end":"2027-11-11T05:00:00.000Z"`)

	h := newSaleFixture(t, 1000)
	h.bank.load = capacity.Load{Busy: true, SignIns: true}
	has(t, h.call("GET", pathCapacity, "", "X-Test-Partner", "other"), 200, `"advice":"busy"`) // it has no mandates
}

func TestNextOutage_EndsWithTheLastThatFollowsAtOnce(t *testing.T) {
	now := time.Date(2027, 11, 11, 12, 0, 0, 0, time.UTC)
	span := func(from, to time.Duration) Outage { return Outage{Start: now.Add(from), End: now.Add(to)} }
	f := func(name string, want Outage, all ...Outage) {
		t.Helper()
		if got, ok := NextOutage(all, now); got != want || ok == want.End.IsZero() {
			t.Errorf("%s: %v (%t), want %v", name, got, ok, want)
		}
	}
	const hour = time.Hour
	f("none", Outage{})
	f("one that is over", Outage{}, span(-hour, 0))
	f("three in any order", span(-hour, 3*hour), span(2*hour, 3*hour), span(-hour, hour), span(hour, 2*hour))
	f("an overlap", span(hour, 4*hour), span(hour, 3*hour), span(2*hour, 4*hour))
	f("one within another", span(0, 4*hour), span(0, 4*hour), span(hour, 2*hour))
	f("a gap from rounding", span(0, 2*hour), span(0, hour-time.Second/2), span(hour, 2*hour))
	f("a real gap", span(0, hour), span(0, hour), span(hour+time.Minute, 2*hour))
}

func TestGrant_TheLimitIsTheLargerOfQuotaAndGrantUnderAnyLoad(t *testing.T) {
	h := newSaleFixture(t, 1000)
	h.bank.putRates(t, 1, fingerprintOf("shop"), 0, 2)
	h.post(pathCampaigns, noticeWith("500", "12"))
	h.bank.load.Nodes = 3
	calls := 0
	f := func(want int) (last reply) {
		t.Helper()
		h.still.Store(false)
		for range 10 { // the buckets fill, and earlier calls are forgotten
			h.api.clock()
		}
		h.still.Store(true)
		taken := 0
		for range 20 {
			calls++
			if last = h.call("POST", pathPayments, orderJSON, "Idempotency-Key", fmt.Sprint(calls)); last.StatusCode == 201 {
				taken++
			}
		}
		if taken != want {
			t.Errorf("%d of 20 creates were taken, want %d", taken, want)
		}
		return last
	}
	has(t, f(2), 429, "quota is used up")
	h.moveTo("2027-11-12 12:00:00")
	f(12 / 3)
	h.bank.load.Nodes = 12
	f(2)
	h.bank.load.Nodes, h.bank.load.Busy = 3, true
	if r := has(t, f(12/3), 429, `"reason":"quota"`, "more than its campaign was granted"); r.Header.Get(headerRateLimitPolicy) != `"grant";q=12;w=1` {
		t.Errorf("%v", r.Header)
	}
	h.bank.answers(cluster.ExpressResult{Refusal: &cluster.Refusal{Reason: gate.Quota}}, nil)
	has(t, h.call("POST", debitsOf(someUUID), debitJSON("1.00")), 429, "quota is used up")
	h.moveTo("2027-11-12 12:30:00")
	f(2)
	for _, tps := range []string{"1", "400"} {
		h.still.Store(false)
		has(t, h.post(pathCampaigns, noticeWith("500", tps, "12:30", "13:30", "12:00", "12:30")), 201, `"status":"ACCEPTED"`)
		f(map[string]int{"1": 2, "400": 20}[tps])
	}
}

func TestGrant_ADebitAboveItIsToldSo(t *testing.T) {
	h := newSaleFixture(t, 10_000)
	h.post(pathCampaigns, noticeWith("500", "2000"))
	h.moveTo("2027-11-12 12:00:00")
	h.bank.answers(cluster.ExpressResult{Refusal: &cluster.Refusal{Reason: gate.Quota}}, nil)
	has(t, h.call("POST", debitsOf(someUUID), debitJSON("1.00")), 429, "more than its campaign was granted")
}

func TestGrant_IsDividedAmongTheNodesAsTheCallsAre(t *testing.T) {
	f := func(want float64, perSecond ...int) {
		t.Helper()
		const grant, seconds = 100, 20
		var offered, taken float64
		for _, rate := range perSecond {
			offered += float64(rate)
		}
		for _, rate := range perSecond {
			var b grantBucket
			for i := range 2 * seconds * rate {
				if _, ok := b.take(time.Duration(i)*time.Second/time.Duration(rate), grant, offered, len(perSecond), 1); ok && i >= seconds*rate {
					taken++
				}
			}
		}
		if math.Abs(taken/seconds-want) > 1 {
			t.Errorf("of %v a second, %.1f are taken, want %g", perSecond, taken/seconds, want)
		}
	}
	f(100, 100, 100, 100, 100)
	f(90, 90, 0, 0, 0)
	f(100, 500, 0, 0, 0)
	f(100, 300, 300, 0, 0)
}
