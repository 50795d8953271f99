//go:build simulator

package sim

import (
	"math"
	"testing"
	"time"

	"netbank/core-adapter/simulated/congestion"
	"netbank/internal/waiting"
)

var secondPartner = waiting.LaneID{Partner: 2}

// saleBeside runs a fourfold sale on a core of 20 a second, and another crowd.
func saleBeside(t *testing.T, other crowd) *run {
	t.Helper()
	s := sale(congestion.Model{Kind: congestion.Servers, Servers: 6}, 0.5, 20, 4)
	s.Length = 20 * time.Minute
	s.Stated = 20
	s.rush = &rush{lifetime: 15 * time.Minute, from: time.Minute}
	return finished(t, s.beside(other), Installed(), TuningSeed)
}

// wantAsGoodAsOneLine compares a run with that of the same customers in a line without lanes, which it returns.
func wantAsGoodAsOneLine(t *testing.T, fair *run) *run {
	t.Helper()
	other := fair.s.rush.other
	other.lane = waiting.LaneID{}
	single := saleBeside(t, other)
	figures := func(r *run) [3]float64 {
		return [3]float64{r.result.Rush.Settled, 100 - r.result.Rush.ActedAgain, 100 * float64(r.result.WaitsInside) / float64(r.result.WaitsKnown)}
	}
	for i, name := range []string{"of the core used", "act once", "of the announced waits are true"} {
		got, want := figures(fair)[i], figures(single)[i]
		t.Logf("%.1f %% %s; in one line, %.1f %%", got, name, want)
		if got < want-2 {
			t.Error("want at most 2 points less")
		}
	}
	return single
}

func TestFairLine_AFewOthersHardlyWaitInASale(t *testing.T) {
	t.Parallel()
	for _, lane := range []waiting.LaneID{secondPartner, {Partner: 1, Preferred: true}} {
		r := saleBeside(t, crowd{lane: lane, from: time.Minute, until: lengthMax, size: 0.05 / 4, lifetime: 2 * time.Minute})
		few := r.rush.crowds[otherCrowd]
		if median := percentile(few.waits, 50); len(few.waits) < 1000 || few.noPlace+few.noTurn > 0 || median >= 3*time.Second {
			t.Errorf("%+v: %d came in after a median of %v, and %d were turned away", lane, len(few.waits), median, few.noPlace+few.noTurn)
		}
		if n := len(wantAsGoodAsOneLine(t, r).rush.crowds[otherCrowd].waits); n > 0 {
			t.Errorf("%d came in without lanes too, so the sale is too small", n)
		}
	}
}

func TestFairLine_TwoSalesShareByWeight(t *testing.T) {
	t.Parallel()
	r := saleBeside(t, crowd{lane: secondPartner, weight: 3, until: lengthMax, size: 1})
	light, heavy := len(r.rush.crowds[saleCrowd].waits), len(r.rush.crowds[otherCrowd].waits)
	if share := float64(heavy) / float64(heavy+light); math.Abs(share-0.75) > 0.01 {
		t.Errorf("weights 3 and 1 got %d and %d turns", heavy, light)
	}
	wantAsGoodAsOneLine(t, r)
}

func TestFairLine_AnotherPartnersBurstDrivesNobodyOut(t *testing.T) {
	t.Parallel()
	const from = 10 * time.Minute // when the sale's lane has its greatest length
	r := saleBeside(t, crowd{lane: secondPartner, from: from, until: from + 4*time.Second, size: 1})
	if burst := r.rush.crowds[otherCrowd]; len(burst.waits) < 300 || r.result.Rush.NoTurn > 0 {
		t.Errorf("%d of the burst came in, and %d customers lost their places", len(burst.waits), r.result.Rush.NoTurn)
	}
}
