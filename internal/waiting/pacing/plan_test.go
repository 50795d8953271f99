package pacing

import (
	"math"
	"testing"
)

// The numbers are those of the example in the comment of Room.plan.
func TestPlan_FollowsItsFormula(t *testing.T) {
	f := func(inside, wantRate float64) {
		t.Helper()
		r := NewRoom(FlowCost{Confirm: 1})
		r.SetStatedCapacity(45)
		r.closed = true
		r.notice = survivalCurve{completion: 1, mean: 2}
		r.typing = survivalCurve{completion: 0.9, mean: 18}
		r.plan(&Load{FlowQueue: inside}, unlimited(), unlimited())
		if math.Abs(r.rate-wantRate) > 1e-6 {
			t.Errorf("with %v inside, %v flows a second may begin, want %v", inside, r.rate, wantRate)
		}
	}
	f(920, 50)
	f(828, 70)
	f(1150, 0)
	f(2000, 0)
	f(0, 100) // twice what the core can carry
}
