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
	if want := []Wait{{Took: 10*time.Second - firstInstant, Stayed: 10 * time.Second}}; !slices.Equal(o.Waits, want) {
		t.Errorf("waits %+v, want %+v", o.Waits, want)
	}
}

func TestWaitLastsFromTheFirstWaitingPageToTheTurn(t *testing.T) {
	b := newBank(t)
	b.script = func(name string, _ *scripted, times int) *event {
		return &event{waits: times <= map[string]int{"GET": 1, "GET wait": 3}[name]}
	}
	got := visits(t, b, 1, Job{Kind: Flow, Trace: true}).Waits
	if want := []Wait{{Took: 15*time.Second - firstInstant, Stayed: 15 * time.Second, LetIn: true, Paid: true}}; !slices.Equal(got, want) {
		t.Errorf("waits %+v, want %+v", got, want)
	}
}

func TestCustomerLeavesAtTheAcceptedPageButNotAtAnotherThatIsPending(t *testing.T) {
	f := func(name string, want load.Outcome, again string, told string) {
		t.Helper()
		b := newBank(t)
		b.script = func(request string, o *scripted, _ int) *event {
			if request != "POST code" {
				return nil
			}
			return &event{after: 2 * time.Second, answer: b.page(200, "Netbank-Page: "+name+"\r\n", b.back(o, "pending"))}
		}
		o := one(t, b, Job{Kind: Flow, Trace: true}, want, "", "RCVD", told)
		if w := o.Waits[0]; o.Admissions[0].Again != again || w.Paid || w.Stayed != 2*time.Second {
			t.Errorf("%s: %+v, %+v", name, o.Admissions, w)
		}
	}
	f("accepted", load.Completed, "", "ACCP")
	f("in-doubt", load.InDoubt, "confirmed again", "PDNG")
}

func TestPaymentsHaveBookByOnlyIfTheJobAsksForIt(t *testing.T) {
	for _, within := range []time.Duration{0, time.Hour} {
		b := newBank(t)
		o := visits(t, b, 1, Job{Kind: Flow, BookWithin: within})
		_, got, _ := strings.Cut(b.creates[0], `"bookBy":"`)
		got, _, _ = strings.Cut(got, `"`)
		want := ""
		if within > 0 {
			want = o.Start.Add(within).UTC().Format(time.RFC3339)
		}
		if got != want {
			t.Errorf("within %v: bookBy %q, want %q", within, got, want)
		}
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
