package people

import (
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/bench/audit"
	"netbank/bench/load"
)

func TestAdmissionSaysWhyACustomerHadToActAgain(t *testing.T) {
	f := func(want, request string, first func(b *bank, o *scripted) event) {
		t.Helper()
		b := newBank(t)
		b.script = func(name string, o *scripted, times int) *event {
			if name == request && times == 1 {
				return new(first(b, o))
			}
			return nil
		}
		h := Habits{Patience: 30 * time.Second, Tries: 3}
		if got := visits(t, b, 1, Job{Kind: Flow, Habits: h, Trace: true}).Admissions; len(got) != 1 || got[0].Again != want {
			t.Errorf("%+v, want %q", got, want)
		}
	}
	f("", "POST sign-in", func(*bank, *scripted) event { return event{after: 25 * time.Second} })
	f("reloaded a page", "GET confirm", func(*bank, *scripted) event { return event{after: time.Minute} })
	f("retyped the password", "POST sign-in", func(b *bank, o *scripted) event { return event{answer: b.lead(o, "", "sign-in-busy")} })
	f("expired after typing", "GET confirm", func(b *bank, o *scripted) event { return event{answer: b.page(200, "", b.back(o, "expired"))} })
	f("refused", "POST code", func(b *bank, o *scripted) event { return event{answer: b.busy(o, "code")} })
	f("confirmed again", "POST code", func(b *bank, o *scripted) event { return event{answer: b.lead(o, "result", "")} })
}

// firstInstant is when a customer joins the line at the start of a run, because 0 means never.
const firstInstant = time.Nanosecond

func TestCustomerStaysAtAWarningButLeavesWithoutTimeToPay(t *testing.T) {
	b := newBank(t)
	b.script = func(name string, o *scripted, times int) *event {
		if name == "GET wait" && times == 3 {
			return &event{answer: b.page(200, "", `<div class="state bad"></div>`+b.back(o, "not-completed"))}
		}
		return &event{waits: strings.HasPrefix(name, "GET"), late: true}
	}
	o := one(t, b, Job{Kind: Flow, Habits: Habits{IgnoresWarning: true}, Trace: true}, load.Abandoned, ReasonNoTime, "RCVD", audit.Refused)
	if len(o.Admissions) > 0 {
		t.Errorf("the customer counts as let in: %+v", o.Admissions)
	}
	if want := []Wait{{Took: 10*time.Second - firstInstant}}; !slices.Equal(o.Waits, want) {
		t.Errorf("waits %+v, want %+v", o.Waits, want)
	}
}

func TestWaitLastsFromTheFirstWaitingPageToTheTurn(t *testing.T) {
	b := newBank(t)
	b.script = func(name string, _ *scripted, times int) *event {
		return &event{waits: times <= map[string]int{"GET": 1, "GET wait": 3}[name]}
	}
	got := visits(t, b, 1, Job{Kind: Flow, Habits: Patient(), Trace: true}).Waits
	if want := []Wait{{Took: 15*time.Second - firstInstant, LetIn: true, Paid: true}}; !slices.Equal(got, want) {
		t.Errorf("waits %+v, want %+v", got, want)
	}
}

func TestDevicesNameTheCustomersOfAJob(t *testing.T) {
	d := demoOf(5)
	j := Job{Devices: []KnownDevice{{Customer: 4, Cookie: "known"}, {Customer: 1}}}
	r, err := newRoster(d, &j)
	if err != nil {
		t.Fatal(err)
	}
	if r.members[0].Username != d.Customers[4].Username || !slices.Equal(r.knownDevices(), j.Devices[:1]) {
		t.Errorf("%+v", r.members)
	}
	if _, err := newRoster(demoOf(4), &j); err == nil {
		t.Error("a device of a customer who was not seeded is accepted")
	}
}

func TestRateLimitBeginsAgainEachSecond(t *testing.T) {
	l := rateLimit{perSecond: 2}
	for i, want := range []bool{true, true, false, false, true, true, false} {
		if got := l.allows(time.UnixMilli(int64(250 * i))); got != want {
			t.Errorf("request %d: %v", i, got)
		}
	}
}
