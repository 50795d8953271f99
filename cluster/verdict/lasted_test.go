package verdict

import (
	"testing"
	"time"
)

func TestTroubleLastsUntilTheVerdictIsGoodAgain(t *testing.T) {
	var v Verdict
	f := func(minute time.Duration, found []Finding, want string) {
		t.Helper()
		now := start.Add(minute * time.Minute)
		v = Conclude(now, found, v)
		if got := v.Lasted(English, now.In(time.FixedZone("", 8*3600))); got != want {
			t.Errorf("at %v: %q, want %q", now, got, want)
		}
	}
	jam := []Finding{{Level: Degraded, Cause: AtCapacity}}
	f(0, nil, "for 0 s, since 08:00")
	f(10, jam, "trouble for 0 s, since 08:10")
	f(11, []Finding{{Level: Failing, Cause: CoreSilent}}, "trouble for 60 s, since 08:10")
	f(30, jam, "trouble for 20 min, since 08:10")
	f(40, nil, "for 0 s, since 08:40")
	f(50, jam, "trouble for 0 s, since 08:50")
	f(50+20*60, jam, "trouble for 20 h, since 2026-11-11 08:50")
	f(50+72*60, jam, "trouble for 3 days, since 2026-11-11 08:50")
}
