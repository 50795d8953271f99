//go:build simulator

package sim

import (
	"testing"
	"time"

	"netbank/tests/long"
)

func TestRushes_TheBottleneckIsUsedAndNobodyActsAgain(t *testing.T) {
	long.Only(t)
	t.Parallel()
	for _, s := range Rushes() {
		t.Run(s.Name, func(t *testing.T) {
			r := with(t, s, Installed(), TuningSeed)
			everyCustomerHasOneOutcome(t, s, r)
			f := r.Rush
			t.Logf("%+v", *f)
			if f.Settled < 95 || f.ActedAgain > 0.5 || 100*f.NoTurn > 5*int(r.Signed) && s.Name != "rush-second-sale" {
				t.Error("want 95 % settled, at most 0.5 % who act again, and few places without a turn")
			}
			if s.Stated > 0 && (f.MedianWait > 800*time.Millisecond || f.P95Wait > 4*time.Second) {
				t.Error("want a wait of 0.8 s, and a p95 of 4 s")
			}
			if s.Name == "rush-messages" && f.PollsMax > 600 {
				t.Error("pages poll as if the gateway's limit would pass")
			}
			if s.Name == "rush-longest-wait" && f.NoTurn > 0 {
				t.Error("want that nobody who waits loses the place")
			}
			if s.Name == "rush-million" && f.LineMax < 1e6 {
				t.Error("want a million in line")
			}
		})
	}
}
