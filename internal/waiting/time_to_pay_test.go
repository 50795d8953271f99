package waiting

import (
	"testing"
	"time"

	"netbank/internal/waiting/pacing"
)

func TestTimeToPay(t *testing.T) {
	f := func(p pacing.Pace, ahead int, lifetime, age time.Duration, joins, stays bool) {
		t.Helper()
		slack := Slack(lifetime, lifetime-age)
		if j, s := MayJoin(&p, ahead, slack), MayStay(&p, ahead, slack); j != joins || s != stays {
			t.Errorf("may join: %v, may stay: %v; want %v and %v", j, s, joins, stays)
		}
	}
	const usual, short = 15 * time.Minute, 30 * time.Second
	known, guessed := pacing.Pace{PerSecond: 1}, pacing.Pace{PerSecond: 1, Guessed: true}
	f(known, 670, usual, 0, true, true)
	f(known, 671, usual, 0, false, true)
	f(known, 838, usual, 0, false, true)
	f(known, 839, usual, 0, false, false)
	f(known, 5, short, 0, true, true)
	f(known, 6, short, 0, false, true)
	f(known, 11, short, 3*time.Second, false, false)
	f(guessed, 1_000_000, usual, 0, true, true)
	f(guessed, 14, short, 0, false, false)
	f(pacing.Pace{}, 1_000_000, short, 0, true, true)
	f(pacing.Pace{}, 0, usual, 14*time.Minute, false, false)
	f(pacing.Pace{PerSecond: 0.1, SlowFor: time.Minute, Then: 1}, 600, usual, 0, true, true)
}
