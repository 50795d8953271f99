//go:build slow

package people

import (
	"slices"
	"testing"
	"time"

	"netbank/bench/load"
)

// With the same seed, the load must be the same down to the request, however many processes share it.
func TestSharesTogetherMakeExactlyTheSameRequests(t *testing.T) {
	f := func(kind string, h Habits) {
		t.Helper()
		j := Job{
			Name: kind, Kind: kind, Seed: 11, Curve: load.Curve{{From: 0, PerSecond: 200}, {From: 100 * time.Millisecond, PerSecond: 600}},
			WarmUp: 50 * time.Millisecond, Measure: 250 * time.Millisecond, Grace: 20 * time.Second, Connections: 8, Customers: Range{10, 400}, Number: 5000, Stock: 7,
			Habits: h,
		}
		once, thrice := newBank(t), newBank(t)
		d := demoOf(400)
		one, three := together(t, once, d, j, 1), together(t, thrice, d, j, 3)
		same := func(what string, a, b []string) {
			t.Helper()
			if a, b = sorted(a), sorted(b); !slices.Equal(a, b) {
				t.Errorf("%s: one process made %d %s, three made %d, and they differ", kind, len(a), what, len(b))
			}
		}
		stock := kind == SignIn
		if stock {
			// Each process creates the whole stock with the same keys.
			thrice.creates = slices.Compact(sorted(thrice.creates))
		}
		same("creates", once.creates, thrice.creates)
		same("sign-ins", once.signIns, thrice.signIns)
		if one.Load.Offered != three.Load.Offered || one.NextNumber != three.NextNumber || one.Load.Offered == 0 || one.Unserved+three.Unserved+one.Skipped+three.Skipped > 0 {
			t.Errorf("%s: offered %d and %d, next %d and %d, %d and %d customers passed over", kind,
				one.Load.Offered, three.Load.Offered, one.NextNumber, three.NextNumber, one.Skipped, three.Skipped)
		}
		if one.Load.Completed != one.Load.Offered || three.Load.Completed != three.Load.Offered || !stock && len(one.Told) != len(three.Told) {
			t.Errorf("%s: completed %d of %d (%v) and %d of %d (%v), told %d and %d things", kind, one.Load.Completed, one.Load.Offered, one.Load.Reasons,
				three.Load.Completed, three.Load.Offered, three.Load.Reasons, len(one.Told), len(three.Told))
		}
	}
	short := Habits{Think: Think{SignIn: 20 * time.Millisecond, Confirm: 10 * time.Millisecond, Code: 5 * time.Millisecond}}
	f(Flow, short)
	f(Confirm, short)
	f(SignIn, short)
}
