package gate

import (
	"testing"
	"time"
)

// TestLimitSearch_CallsLostByTheCoreDoNotKeepTheirSeats: one answer in ten never comes. Each such call holds its seat for
// two seconds, and the search begins with eight seats. A time without work shows nothing about the core.
func TestLimitSearch_CallsLostByTheCoreDoNotKeepTheirSeats(t *testing.T) {
	const callTime, perSecond, seconds = 10 * time.Millisecond, 100, 10
	f := func(idle time.Duration) {
		t.Helper()
		g := New(Config{Seek: true, CoreLimit: 2 * time.Second})
		core := &steadyCore{gate: g, callTime: callTime, loses: func(started int) bool { return started%10 == 0 }}
		idles(g, idle)
		core.run(idle, idle+seconds*time.Second, time.Second/perSecond, Offer{Class: Confirm, Weight: 1, Budget: 2 * time.Second})
		if most := perSecond * seconds; core.started < most*9/10 {
			t.Errorf("%d of %d were let in after %v without work", core.started, most, idle)
		}
		if l := g.Snapshot().Limit; l > lostSeatsMax {
			t.Errorf("%d seats, although so many were never needed", l)
		}
	}
	f(0)
	f(time.Minute)
}
