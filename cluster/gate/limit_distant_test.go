package gate

import (
	"testing"
	"time"
)

// inBurst returns a gate that has just sent a burst to a distant core, and the tickets of that burst.
func inBurst(t *testing.T) (*Gate, []Ticket) {
	t.Helper()
	s := &scenario{t: t, g: New(Config{Seek: true}), core: queueingCore{servers: 6, work: 100 * time.Millisecond, delay: 2500 * time.Millisecond}}
	s.g.ExpectLimit(0, 156, 2600*time.Millisecond, true, nil)
	for s.g.search.burst.phase != awaiting {
		if s.load(10*time.Millisecond, 10*time.Millisecond); s.now > time.Minute {
			t.Fatal("no burst")
		}
	}
	var tickets []Ticket
	for _, call := range s.core.inside {
		tickets = append(tickets, call.ticket)
	}
	for _, call := range s.core.returning {
		s.g.Answer(s.now, call.ticket, 0, false, nil)
	}
	waiting := letIn
	waiting.Ticket = s.core.ticket + 1
	s.g.Offer(s.now, waiting, nil)
	return s.g, tickets
}

func TestBurst_OnlyTimelyApprovalsPassAndEveryTestEnds(t *testing.T) {
	f := func(name string, wantLimit int, end func(*Gate, Time, Ticket)) {
		t.Helper()
		g, tickets := inBurst(t)
		sent := g.now
		started := g.counts[Confirm][Admitted]
		for _, ticket := range tickets {
			end(g, sent, ticket)
		}
		for g.counts[Confirm][Admitted] == started {
			next, _ := g.Next(g.now)
			if g.Tick(next+pollEvery, nil); g.now > sent+DefaultCoreLimit+time.Second {
				t.Fatalf("%s: no call starts any more", name)
			}
		}
		if got := g.Snapshot().Found; got != wantLimit {
			t.Errorf("%s: a limit of %d, want %d", name, got, wantLimit)
		}
	}
	after := func(d time.Duration) func(*Gate, Time, Ticket) {
		return func(g *Gate, sent Time, ticket Ticket) { g.Answer(sent+d, ticket, d, false, nil) }
	}
	f("approved", 156, after(3*time.Second))
	f("slow", 109, after(5*time.Second))
	f("unsent", 109, after(0))
	f("lost", 109, func(*Gate, Time, Ticket) {})
	f("declined", 109, func(g *Gate, sent Time, ticket Ticket) {
		g.NoteDecline(ticket)
		after(3*time.Second)(g, sent, ticket)
	})
}

func TestPacing_ActsOnlyOnADistantCore(t *testing.T) {
	f := func(seats int, latency time.Duration, want int) {
		t.Helper()
		g := New(Config{Seek: true})
		g.ExpectLimit(0, seats, latency, true, nil)
		o := letIn
		for o.Ticket = range Ticket(30) {
			g.Offer(time.Second, o, nil)
		}
		if got := g.Snapshot().Taken; got != want {
			t.Errorf("%d seats for %v: %d calls start at once, want %d", seats, latency, got, want)
		}
	}
	f(200, 2*time.Second, 1+pacingBurst)
	f(200, 800*time.Millisecond, 30)
	f(30, 2*time.Second, 30)
}

func TestAttainable_GrowsOnlyWhileAnswersAreDelayed(t *testing.T) {
	const objective = 2500 * time.Millisecond
	for _, config := range []Config{{Seek: true}, {Limit: 64}} {
		s := &scenario{t: t, g: New(config), core: queueingCore{servers: 100, work: coreStep}}
		f := func(delay, want time.Duration) {
			t.Helper()
			s.core.delay = delay
			s.load(20*time.Second, 100*time.Millisecond)
			if got := s.g.Attainable(objective); got != want {
				t.Errorf("%+v, a delay of %v: %v, want %v", config, delay, got, want)
			}
		}
		f(0, objective)
		f(4*time.Second, 10*time.Second)
		f(0, objective)
		f(800*time.Millisecond, objective)
	}
}

func TestSlowStart_TakesNoOverloadOfADistantCoreForADelay(t *testing.T) {
	f := func(growth, want time.Duration) {
		t.Helper()
		var w slowStart
		for i := range time.Duration(100) {
			w.see(i, 3200*time.Millisecond+i*growth, 2600*time.Millisecond, 100)
		}
		if got := w.delay(); got != want {
			t.Errorf("each call takes %v longer: a delay of %v, want %v", growth, got, want)
		}
	}
	f(0, 3200*time.Millisecond)
	f(30*time.Millisecond, 0)
}
