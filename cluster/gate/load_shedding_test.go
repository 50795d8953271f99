package gate

import (
	"testing"
	"time"
)

// TestConfirmationsAreAdmittedWhereSixOfSevenAreInTime: if the core has become slow, debits still have enough time.
// With a stricter test they would take all seats, and customers who have signed in would get none.
func TestConfirmationsAreAdmittedWhereSixOfSevenAreInTime(t *testing.T) {
	f := func(budget time.Duration, want Reason) {
		t.Helper()
		g := New(Config{Limit: 20})
		now, ticket := Time(0), Ticket(0)
		next := func(class Class, budget time.Duration) []Decision {
			ticket++
			return g.Offer(now, Offer{Ticket: ticket, Class: class, Weight: 1, Budget: budget}, nil)
		}
		// In ms: the middle of each tenth of a lognormal distribution with a mean of 670.
		times := [...]time.Duration{170, 240, 300, 370, 440, 530, 650, 810, 1100, 2100}
		for i := range 3000 {
			now += 10 * time.Millisecond
			next(Express, 5*time.Second)
			g.Answer(now, ticket, times[i*7%len(times)]*time.Millisecond, false, nil)
		}
		for range 19 {
			next(Express, 5*time.Second)
		}
		got := Admitted
		for _, d := range next(Confirm, budget) {
			if d.Action == Refuse {
				got = d.Reason
			}
		}
		if got != want {
			t.Errorf("a confirmation with %v: %v, want %v; a slow call takes %.2f times the mean of %v", budget, got, want, g.estimate.tail, time.Duration(g.estimate.stretch))
		}
	}
	f(2*time.Second, Admitted)
	f(time.Second, TooLate)
}

// TestConfirmationsAreNotRefusedBecauseTheSearchTriesFewerSeats: how long calls take adapts to a new limit only after
// many answers. Until then half the seats must not look like half the core.
func TestConfirmationsAreNotRefusedBecauseTheSearchTriesFewerSeats(t *testing.T) {
	g := New(Config{Limit: 16})
	now, ticket := Time(0), Ticket(0)
	confirm := func() []Decision {
		ticket++
		return g.Offer(now, Offer{Ticket: ticket, Class: Confirm, Weight: 1, Budget: 2 * time.Second}, nil)
	}
	for range 2000 { // 80 calls a second, 200 ms each
		now += 12500 * time.Microsecond
		confirm()
		g.Answer(now, ticket, 200*time.Millisecond, false, nil)
	}
	for range 16 + 40 { // those who wait are served within half a second
		confirm()
	}
	g.limit.request(8) // as the search does
	if d := confirm(); len(d) > 0 {
		t.Errorf("%+v: a confirmation with 2 s of time, 40 waiting and 80 answers a second was refused", d)
	}
}

// TestWaitCountsTheTimeOnTheWay: where nodes are far apart, a call holds its seat for much longer than the core works on
// it. Otherwise the gate would admit calls that cannot be answered in time.
func TestWaitCountsTheTimeOnTheWay(t *testing.T) {
	const seats, inCore, held = 10, 20 * time.Millisecond, 100 * time.Millisecond
	g := New(Config{Limit: seats})
	now := Time(0)
	for ticket := Ticket(1); ticket <= 1000; ticket++ {
		now += held / seats
		g.Offer(now, Offer{Ticket: ticket, Class: Confirm, Weight: 1, Budget: 10 * time.Second}, nil)
		if ticket >= seats {
			g.Answer(now+held/seats-1, ticket-seats+1, inCore, false, nil)
		}
	}
	for ticket := Ticket(1001); ticket <= 1050; ticket++ {
		g.Offer(now, Offer{Ticket: ticket, Class: Confirm, Weight: 1, Budget: 10 * time.Second}, nil)
	}
	waiting := g.Snapshot().QueuedBy[Confirm]
	want := time.Duration(waiting) * held / seats
	if got := g.Snapshot().Wait[Confirm]; waiting < 40 || got < want*8/10 || got > want*12/10 {
		t.Errorf("%d calls wait; the next one is expected to wait for %v, and will wait for %v", waiting, got, want)
	}
	if call := g.Level()[Confirm].CallTime; call < held*8/10 || call > held*13/10 {
		t.Errorf("a call is expected to hold its seat for %v, and will do so for %v", call, held)
	}
}

// While there was no leader, nobody could free a seat. This says nothing about how long seats are held from now on.
func TestWaitDoesNotCountTheTimeWithoutALeader(t *testing.T) {
	const seats, inCore, silence = 100, 100 * time.Millisecond, 3 * time.Second
	g := New(Config{Limit: seats})
	for ticket := Ticket(1); ticket <= seats; ticket++ {
		g.Occupy(0, ticket, Confirm, 1, Time(-silence))
	}
	for ticket := Ticket(1); ticket <= seats; ticket++ {
		g.Answer(Time(ticket), ticket, inCore, false, nil)
	}
	if got := time.Duration(g.seatTime()); got > inCore*3/2 {
		t.Errorf("a seat is expected to be held for %v by calls that take %v", got, inCore)
	}
}

// A node refuses locally what could not be answered in time. Otherwise a surge would reach the leader.
func TestLevelAtTheNode_RefusesWhatIsTooLate(t *testing.T) {
	levels := full().Level()
	f := func(budget time.Duration, want Reason) {
		t.Helper()
		if got, retry := levels[Confirm].Refuses(Offer{Weight: 1, Budget: budget}); got != want || (retry > 0) != (want != Admitted) {
			t.Errorf("a confirmation with %v: %v, again in %v; want %v", budget, got, retry, want)
		}
	}
	f(0, TooLate)
	f(100*time.Millisecond, TooLate)
	f(30*time.Second, Admitted)
}

// When the search has found more seats, a customer who confirms is judged by them, not by those of the beginning.
func TestConfirmationsAreNotRefusedBecauseTheSearchBeganWithFewSeats(t *testing.T) {
	g := New(Config{Limit: 8})
	g.SetLimit(0, 64, nil)
	now, ticket := Time(0), Ticket(0)
	confirm := func() []Decision {
		ticket++
		return g.Offer(now, Offer{Ticket: ticket, Class: Confirm, Weight: 1, Budget: 2 * time.Second}, nil)
	}
	for range 2000 {
		now += 12500 * time.Microsecond
		confirm()
		g.Answer(now, ticket, 200*time.Millisecond, false, nil)
	}
	for range 64 + 40 { // those who wait are served within an eighth of a second
		confirm()
	}
	if d := confirm(); len(d) > 0 {
		t.Errorf("%+v: a confirmation with 2 s of time, 40 waiting and 320 answers a second was refused", d)
	}
}
