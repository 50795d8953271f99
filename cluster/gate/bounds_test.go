package gate

import (
	"math"
	"testing"
	"time"
)

// TestEverythingIsBounded_WhateverCallersSay gives the gate values that only a fault can bring about.
func TestEverythingIsBounded_WhateverCallersSay(t *testing.T) {
	const now = time.Hour
	confirm := func(ticket Ticket, budget time.Duration) Offer {
		return Offer{Ticket: ticket, Class: Confirm, Weight: 1, Budget: budget}
	}

	g := New(Config{Limit: 1})
	g.Offer(now, confirm(1, time.Second), nil)
	if out := g.Offer(now, confirm(2, math.MaxInt64), nil); len(out) > 0 {
		t.Errorf("a call that could wait for ever is refused at once: %+v", out)
	}
	g.SetBreaker(now, true, nil)
	if out := g.Tick(now+BudgetMax-1, nil); len(out) > 0 {
		t.Errorf("it is refused too early: %+v", out)
	}
	if out := g.Tick(now+BudgetMax, nil); len(out) != 1 || out[0].Reason != Breaker {
		t.Errorf("it waits for more than %v: %+v", BudgetMax, out)
	}

	g = New(Config{})
	g.Occupy(now, 1, Classes+1, math.NaN(), now+time.Hour)
	if g.Tick(now+DefaultCoreLimit, nil); g.Snapshot().Taken > 0 {
		t.Error("a call that is said to begin in an hour holds its seat beyond the core limit")
	}

	g.Offer(now, confirm(2, time.Second), nil)
	g.Answer(now, 2, math.MaxInt64, false, nil)
	if took := g.Snapshot().Stretch; took > CoreLimitMax {
		t.Errorf("after one odd answer, calls are expected to take %v", took)
	}

	g.Offer(now-time.Minute, confirm(3, time.Second), nil)
	if g.Tick(now, nil); g.Snapshot().Taken != 1 {
		t.Error("after an event with an earlier time, a call has lost its seat at once")
	}

	f := func(seats, want int) {
		t.Helper()
		g.setCeiling(now, seats, nil)
		g.SetLimit(now, seats, nil)
		if s := g.Snapshot(); s.Limit != want || s.Ceiling != want {
			t.Errorf("%d seats: the limit is %d and the ceiling %d, want %d", seats, s.Limit, s.Ceiling, want)
		}
	}
	f(0, 1)
	f(math.MaxInt, CeilingMax)
}

// TestSeatsAreExact_ANewLeaderWithAFullCore: whatever is inside the core counts, and the calls that settle doubtful
// payments still have their own seats.
func TestSeatsAreExact_ANewLeaderWithAFullCore(t *testing.T) {
	g := New(Config{Limit: 1})
	ticket := Ticket(0)
	f := func(class Class, want int) {
		t.Helper()
		counted := 0
		for range want + 1 {
			if ticket++; g.Occupy(0, ticket, class, 1, 0) {
				counted++
			}
		}
		if counted != want {
			t.Errorf("%d calls of class %v count, want %d", counted, class, want)
		}
	}
	f(Confirm, CeilingMax)
	f(Resolve, ResolveSeats)
	if taken := g.Snapshot().Taken; taken != SeatsMax {
		t.Errorf("%d seats are taken, want %d", taken, SeatsMax)
	}
}

// TestEverythingIsBounded_ALateCallAndAFullQueue: calls are on their way for two seconds. The queue has a single place,
// and an inquiry that must leave half of the seats to others waits there. A seat is free for a confirmation, but its
// customer has only one second.
func TestEverythingIsBounded_ALateCallAndAFullQueue(t *testing.T) {
	g := New(Config{Limit: 3, QueueMax: 1})
	now, ticket := Time(0), Ticket(0)
	offer := func(class Class, weight float64, budget time.Duration) []Decision {
		ticket++
		return g.Offer(now, Offer{Ticket: ticket, Class: class, Weight: weight, Budget: budget}, nil)
	}
	for range 200 {
		offer(Confirm, 1, time.Minute)
		now += 2 * time.Second
		g.Answer(now, ticket, 10*time.Millisecond, false, nil)
	}
	for range ResolveSeats + 2 {
		offer(Resolve, WeightMin, time.Minute)
	}
	offer(Confirm, 1, time.Minute)
	if s := g.Snapshot(); s.Queued != 1 || s.Taken != ResolveSeats+2 {
		t.Fatalf("%d wait and %d are inside; this does not test what it should", s.Queued, s.Taken)
	}
	if out := offer(Confirm, WeightMin, time.Second); len(out) != 1 || out[0].Reason != TooLate {
		t.Errorf("%+v, want a refusal because it is too late", out)
	}
	if err := g.sound(); err != nil {
		t.Error(err)
	}
}
