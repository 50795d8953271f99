package gate

import (
	"testing"
	"time"
)

// A call of 2.8 s fails the feasibility test with these budgets, so half of the seats would stay empty, and never become more.
func TestDelayWindow_DebitsThatFitTheirBudgetsGetSeats(t *testing.T) {
	f := func(budget time.Duration, least, most int) {
		t.Helper()
		const every = 25 * time.Millisecond
		g := New(Config{Seek: true})
		g.SetDerivedCeiling(0, 64, CeilingMax, 80, nil)
		debit := Offer{Class: Express, Weight: 1, Budget: budget}
		core := &steadyCore{gate: g, callTime: 50 * time.Millisecond}
		core.run(0, 5*time.Second, every, debit)
		core.callTime = 2800 * time.Millisecond
		core.run(5*time.Second, 65*time.Second, every, debit)
		core.started = 0
		core.run(65*time.Second, 75*time.Second, every, debit)
		if core.started < least || core.started > most {
			t.Errorf("%d of 400 debits were let in, with %d seats", core.started, g.Snapshot().Limit)
		}
	}
	f(5*time.Second, 360, 420)
	f(3500*time.Millisecond, 360, 420)
}

func TestDelayWindow_QuickDeclinesDoNotEndIt(t *testing.T) {
	for _, declined := range []bool{true, false} {
		g := delayedCore(CeilingMax, 60, nil)
		for range 3 {
			ticket := g.entries[g.youngest].ticket
			if declined {
				g.NoteDecline(ticket)
			}
			g.Answer(g.now+time.Millisecond, ticket, time.Millisecond, false, nil)
		}
		g.Tick(g.now+pollEvery, nil)
		if limit := g.Snapshot().Limit; (limit > 64) != declined {
			t.Errorf("declined %v: a limit of %d", declined, limit)
		}
	}
}

// distantScenario is a core of 60 debits a second behind a delay of 2.5 s, in a rush.
func distantScenario(t *testing.T) *scenario {
	s := &scenario{t: t, g: New(Config{Seek: true}), core: queueingCore{servers: 6, work: 100 * time.Millisecond, delay: 2500 * time.Millisecond}}
	s.g.SetDerivedCeiling(0, 234, CeilingMax, 60, nil)
	s.g.ExpectLimit(0, 156, 2600*time.Millisecond, true, nil)
	s.rush(10 * time.Second)
	return s
}

// rush offers more than the core can do, and returns its answers a second.
func (s *scenario) rush(lasting time.Duration) float64 {
	before := s.g.tally.Answers
	s.load(lasting, time.Second/70)
	return float64(s.g.tally.Answers-before) / lasting.Seconds()
}

func (s *scenario) pause(lasting time.Duration) {
	servers := s.core.servers
	s.core.servers = 0
	s.rush(lasting)
	s.core.servers = servers
}

func TestDelayWindow_OnlyACollapseLowersTheRate(t *testing.T) {
	f := func(name string, least, most float64, trouble func(*scenario)) {
		t.Helper()
		s := distantScenario(t)
		trouble(s)
		s.rush(time.Minute)
		if rate := s.rush(20 * time.Second); rate < least || rate > most {
			t.Errorf("%s: %.1f answers a second, want %v to %v", name, rate, least, most)
		}
	}
	f("no trouble", 47, 49, func(*scenario) {})
	f("a hiccup", 47, 49, func(s *scenario) { s.pause(500 * time.Millisecond) })
	f("a longer delay", 43, 45, func(s *scenario) { s.core.delay = 4500 * time.Millisecond })
	f("a pause", 38, 41, func(s *scenario) { s.pause(5 * time.Second) })
	f("another while the seats are still few", 30, 34, func(s *scenario) {
		s.pause(5 * time.Second)
		s.rush(12 * time.Second)
		s.pause(5 * time.Second)
	})
	f("a pause long ago", 47, 49, func(s *scenario) {
		s.pause(5 * time.Second)
		s.load(7*time.Minute, time.Second)
	})
	f("a pause before an operator's change", 47, 49, func(s *scenario) {
		s.pause(5 * time.Second)
		s.rush(20 * time.Second)
		s.g.ExpectLimit(s.now, 156, 2600*time.Millisecond, true, nil)
	})
}

func TestDelayWindow_IsNotUsedForCallsThatDifferInLength(t *testing.T) {
	for _, uneven := range []bool{false, true} {
		s := &scenario{t: t, g: New(Config{Seek: true}), core: queueingCore{servers: 100, work: 6 * time.Second, uneven: uneven}}
		s.rush(time.Minute)
		if moves := s.g.Snapshot().Moves.Counts[limitDelay]; (moves == 0) != uneven {
			t.Errorf("uneven %v: a delay has moved the limit %d times", uneven, moves)
		}
	}
}

func TestDelayWindow_WithoutAStatedCapacityOnlyUsedSeatsCount(t *testing.T) {
	s := &scenario{t: t, g: New(Config{Seek: true, Ceiling: 512}), core: queueingCore{servers: 200, work: 600 * time.Millisecond}}
	s.load(10*time.Minute, 500*time.Millisecond)
	if limit := s.g.Snapshot().Limit; limit > unprovenLimit+searchMin {
		t.Errorf("%d seats after a quiet time", limit)
	}
	s.load(10*time.Second, 4*time.Millisecond)
	if limit := s.g.Snapshot().Limit; limit < 150 {
		t.Errorf("%d seats for a load that needs 150", limit)
	}
}

func TestPacing_ActsOnlyOnADistantCore(t *testing.T) {
	f := func(seats int, latency time.Duration, want int) {
		t.Helper()
		g := New(Config{Seek: true})
		g.SetDerivedCeiling(0, 2*seats, CeilingMax, float64(seats)/latency.Seconds(), nil)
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
