package conformance

import (
	"context"
	"strings"
	"testing"
	"time"

	coreadapter "netbank/core-adapter"
)

// refundingCore keeps every promise about refunds, unless one of its exported fields is set.
type refundingCore struct {
	fakeCore
	Charges, RefundsAll, RefundsTwice, RefundsAny, KeepsRefunds, UndoesTwice, ForgetsEarly bool
	OnRefund                                                                               func()

	booked map[string]int64 // what each refund has taken
}

func (f *refundingCore) Refunds() bool { return true }

func (f *refundingCore) Refund(_ context.Context, d coreadapter.Debit, _ time.Time) coreadapter.Answer {
	if f.OnRefund != nil {
		f.OnRefund()
	}
	takes := -d.Minor
	switch known, ok := f.states[d.RRN]; {
	case ok && !f.RefundsTwice:
		return known
	case d.Minor > 100 && !f.RefundsAny:
		return *answer(coreadapter.Declined, "13")
	case f.Charges:
		takes = d.Minor
	case f.RefundsAll:
		takes = -100
	}
	f.taken, f.states[d.RRN], f.booked[d.RRN] = f.taken+takes, *approved, takes
	return *approved
}

func (f *refundingCore) Reverse(ctx context.Context, d coreadapter.Debit, repeat bool) coreadapter.Answer {
	if !d.IsRefund() {
		return f.fakeCore.Reverse(ctx, d, repeat)
	}
	switch known, ok := f.states[d.RRN]; {
	case !ok && f.ForgetsEarly, ok && f.KeepsRefunds:
		return *approved
	case known == *approved || f.UndoesTwice:
		f.taken -= f.booked[d.RRN]
	}
	f.states[d.RRN] = *reversed
	return *approved
}

func TestEachFaultOfRefundsIsNamed(t *testing.T) {
	f := func(core refundingCore, p Promise, v Verdict, words string, taken int64) {
		t.Helper()
		core.booked = make(map[string]int64)
		r, _ := check(t, &core, inquiring, func(c *Config, _ context.CancelFunc) { c.DeclineAccount = blockedAccount })
		if got := r.Finding(p); got.Verdict != v || !strings.Contains(got.Observed, words) || (r.Result == Passed) != (v == Holds || v == Warning) {
			t.Errorf("%s with %+v, want %s with %q", r.Result, *got, v, words)
		}
		if core.taken != taken || left(r) != taken {
			t.Errorf("%s: the core has taken %d and the report says %d, want %d", p, core.taken, left(r), taken)
		}
	}
	f(refundingCore{}, Refund, Holds, "50 was credited", 0)
	f(refundingCore{fakeCore: fakeCore{NoBalance: true}}, Refund, NotTested, "no balance", 0)
	f(refundingCore{Charges: true}, Refund, Broken, "charge customers twice", 0)
	f(refundingCore{RefundsAll: true}, Refund, Broken, "the refund was of 50", 0)
	f(refundingCore{RefundsTwice: true}, RepeatedRefund, Broken, "credited again", 50)
	f(refundingCore{RefundsAny: true}, ExcessRefund, Warning, "only netbank", 0)
	f(refundingCore{KeepsRefunds: true}, RefundReversal, Broken, "did not change", 50)
	f(refundingCore{UndoesTwice: true}, RefundReversal, Broken, "50 was debited again", 100)
	f(refundingCore{ForgetsEarly: true}, LateRefund, Warning, "undid it", 0)
}

func TestAnInterruptedCheckReversesItsRefundAndItsDebit(t *testing.T) {
	core := &refundingCore{booked: make(map[string]int64)}
	r, _ := check(t, core, inquiring, func(_ *Config, interrupt context.CancelFunc) { core.OnRefund = interrupt })
	if r.Finding(Refund).Verdict != Holds || r.Result != Incomplete || core.taken != 0 {
		t.Errorf("the core has taken %d: %+v", core.taken, r)
	}
}
