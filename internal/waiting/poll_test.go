package waiting

import (
	"testing"
	"time"

	"netbank/internal/waiting/pacing"
)

func TestNextPoll_FollowsTheExpectedWait(t *testing.T) {
	f := func(p pacing.Pace, ahead int, least, most time.Duration) {
		t.Helper()
		if a, b := NextPoll(&p, ahead, 0), NextPoll(&p, ahead, 0.999); a != least*time.Second || b != most*time.Second {
			t.Errorf("%d ahead at %v a second: %v to %v, want %d to %d s", ahead, p.PerSecond, a, b, least, most)
		}
	}
	f(pacing.Pace{PerSecond: 10}, 0, 1, 2)
	f(pacing.Pace{PerSecond: 10}, 300, 5, 15)
	f(pacing.Pace{PerSecond: 10}, 6000, 30, 90)
	f(pacing.Pace{PerSecond: 10}, 1_000_000, 100, 300)
	f(pacing.Pace{PerSecond: 10, SlowFor: time.Hour, Then: 100}, 3000, 5, 15) // it may recover now
	f(pacing.Pace{PerSecond: 10, Guessed: true}, 1000, 3, 8)
	f(pacing.Pace{}, 100, 1, 2)
	f(pacing.Pace{}, 30_000, 30, 90)
}

func TestNextPoll_APagePollsSeldomAndIsAwakeForItsTurn(t *testing.T) {
	for _, perSecond := range []int{1, 25, 1200} {
		p, polls, left := pacing.Pace{PerSecond: float64(perSecond)}, 0, 14*time.Minute
		for ; left > 0; polls++ {
			left -= NextPoll(&p, perSecond*int(left/time.Second), 0.5)
		}
		if polls > 25 || left < -PollMin {
			t.Errorf("%d a second: %d polls, the last one %v after the turn", perSecond, polls, -left)
		}
	}
}
