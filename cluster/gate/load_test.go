package gate

import (
	"testing"
	"time"
)

func TestLoad_CountsWork(t *testing.T) {
	g := New(Config{Limit: 2})
	for ticket := range Ticket(5) {
		g.Offer(0, Offer{Ticket: ticket + 1, Class: Confirm, Weight: 1, Budget: time.Minute, LetIn: true}, nil)
	}
	g.Answer(100*time.Millisecond, 1, 100*time.Millisecond, false, nil)
	if l := g.Load(); l.Ceiling != 2 || l.Done != 1 || l.FlowQueue != 2 {
		t.Errorf("%+v", l)
	}
}

func TestQueueWait_AllowsForTheSeatsOfDebits(t *testing.T) {
	g := New(Config{Limit: 10, ServiceTime: time.Second, Shares: [Classes]float64{Express: 0.5}})
	f := func(want time.Duration, wantKnown bool) {
		t.Helper()
		if got, known := g.QueueWait(20); got != want || known != wantKnown {
			t.Errorf("the wait behind twenty is %v, known: %v; want %v, %v", got, known, want, wantKnown)
		}
	}
	f(2*time.Second, true)
	for ticket := range Ticket(8) {
		g.Offer(0, Offer{Ticket: ticket + 1, Class: Express, Weight: 1, Budget: time.Minute}, nil)
	}
	f(4*time.Second, true)
	g.SetBreaker(0, true, nil)
	f(4*time.Second, false)
}

func TestRoom_IgnoresShortProbeWindowsAtOtherLimits(t *testing.T) {
	g := New(Config{Seek: true, Ceiling: 64})
	f := func(point, tried, measured, ceiling, want int) {
		t.Helper()
		g.search.best, g.estimate.seats = point, float64(measured)
		g.limit = g.limit.of(tried, ceiling)
		if got := g.Load().Seats; got != want {
			t.Errorf("the room assumes %d seats, want %d", got, want)
		}
	}
	f(20, 15, 20, 64, 20)
	f(20, 26, 20, 64, 20)
	f(20, 15, 17, 18, 18)
	f(8, 8, 16, 64, 16) // the point has come down, and calls still seem to take as long as with sixteen inside
}
