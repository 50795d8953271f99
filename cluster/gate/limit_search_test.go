package gate

import (
	"math"
	"testing"
	"time"
)

// saturate keeps all seats of a gate taken, in front of a core with this many servers, each of which takes 40 ms for a
// call. It returns the time at which it stopped, with an empty core.
func saturate(g *Gate, from, until Time, budget time.Duration, servers int) (now Time) {
	const service = 40 * time.Millisecond
	type inside struct {
		t           Ticket
		began, ends Time
	}
	var (
		queue []inside
		out   []Decision
		ends  Time
		next  = 1<<40 + Ticket(from)
	)
	follow := func() (refused bool) {
		for _, d := range out {
			if refused = d.Action == Refuse; !refused {
				ends = max(now+service, ends+service/time.Duration(servers))
				queue = append(queue, inside{d.Ticket, now, ends})
			}
		}
		return refused
	}
	for now = from; now < until; {
		for i := 0; i < CeilingMax && g.Snapshot().Queued < 4; i++ {
			next++
			out = g.Offer(now, Offer{Ticket: next, Class: Confirm, Weight: 1, Budget: budget}, out[:0])
			if follow() {
				break
			}
		}
		if len(queue) == 0 {
			return now
		}
		first := queue[0]
		queue = queue[1:]
		now = first.ends
		out = g.Answer(now, first.t, now-first.began, false, out[:0])
		follow()
	}
	for len(queue) > 0 {
		now = queue[0].ends
		out = g.Answer(now, queue[0].t, now-queue[0].began, false, out[:0])
		queue = queue[1:]
		follow()
	}
	return now
}

// idles lets time pass without work.
func idles(g *Gate, until Time) {
	for now := Time(0); now < until; now += 250 * time.Millisecond {
		g.Tick(now, nil)
	}
}

func TestLimitSearch_StopsSearchingDuringAStall(t *testing.T) {
	g := New(Config{Seek: true, Limit: 32})
	now := saturate(g, 0, 10*time.Second, time.Minute, 100)
	point := g.search.best
	for i := range 200 {
		at := now + time.Duration(i)*100*time.Millisecond
		g.Tick(at, nil)
		g.Offer(at, Offer{Ticket: Ticket(i) + 1, Class: Confirm, Weight: 1, Budget: time.Minute}, nil)
		if s := g.Snapshot(); i > 50 && !s.Stalled {
			t.Fatal("the core has not answered for seconds, but does not count as stalled")
		}
	}
	if g.search.best != point {
		t.Errorf("the point went from %d to %d while the core was silent", point, g.search.best)
	}
}

// A new leader finds calls inside that it has not started. Their answers free seats, but do not show how slow the core is
// for the calls of a probe window.
func TestLimitSearch_MeasuresOnlyCallsThatItHasStarted(t *testing.T) {
	const now, calls = time.Hour, 50
	g := New(Config{Seek: true, Limit: calls})
	for ticket := range Ticket(calls) {
		g.Occupy(now, ticket+1, Confirm, 1, now)
	}
	for ticket := range Ticket(calls) {
		elapsed := time.Duration(ticket%2) * 40 * time.Millisecond // some were never sent
		g.Answer(now+elapsed, ticket+1, elapsed, false, nil)
	}
	if a := &g.search.open; a.begun != 0 || a.out != 0 || a.latencies != (latencyHistogram{}) {
		t.Errorf("the probe window has started nothing, but counts %v calls, %v of them inside", a.begun, a.out)
	}
}

func TestLimitSearch_DistrustsALimitThatWasNeverReached(t *testing.T) {
	g := New(Config{Seek: true, Limit: 1024})
	var out []Decision
	for i := range 3000 { // always two calls inside
		at := time.Duration(i) * 10 * time.Millisecond
		out = g.Offer(at, Offer{Ticket: Ticket(i + 1), Class: Confirm, Weight: 1, Budget: time.Second}, out[:0])
		if i > 0 {
			out = g.Answer(at, Ticket(i), 10*time.Millisecond, false, out[:0])
		}
	}
	if limit := g.Snapshot().Limit; limit > unprovenLimit {
		t.Errorf("the limit is still %d, although at most two calls are inside", limit)
	}
}

func TestLimitSearch_CallsThatSpendTheirBudgetsInsideLowerTheLimit(t *testing.T) {
	g := New(Config{Seek: true, Limit: 400})
	saturate(g, 0, 20*time.Second, 4*time.Second, 8) // 200 a second, however many are inside
	if limit := g.Snapshot().Limit; limit > 200 {
		t.Errorf("limit %d: calls are inside for %v of their four seconds", limit, time.Duration(limit)*5*time.Millisecond)
	}
}

// Each further seat gains a little, but makes all calls slower. With thirty they take a third of their budget.
func TestLimitSearch_ALittleMoreWorkIsNotWorthSlowCalls(t *testing.T) {
	g := New(Config{Seek: true})
	core := &steadyCore{gate: g}
	for now := Time(0); now < time.Minute; now += time.Millisecond {
		core.callTime = time.Duration(40 * math.Pow(float64(len(core.inside)+1), 0.85) * float64(time.Millisecond))
		core.run(now, now+time.Millisecond, 5*time.Millisecond, Offer{Class: Confirm, Weight: 1, Budget: 2 * time.Second})
	}
	if found := g.Snapshot().Found; found > 45 {
		t.Errorf("%d seats, and calls take %v", found, core.callTime)
	}
}

// From the lowest limit, only more seats can tell this core from one whose answers are delayed. They are taken back.
func TestLimitSearch_VerySlowCallsOfAnOverloadedCoreLowerTheLimit(t *testing.T) {
	const length = 5 * time.Minute
	g := New(Config{Seek: true, CoreLimit: time.Minute})
	core := &steadyCore{gate: g}
	var lowest time.Duration
	for now := Time(0); now < length; now += time.Millisecond {
		core.callTime = time.Duration(len(core.inside)+1) * time.Second // one server
		core.run(now, now+time.Millisecond, 100*time.Millisecond, Offer{Class: Confirm, Weight: 1, Budget: 10 * time.Second})
		if g.search.best > 20 {
			t.Fatalf("%d seats after %v, and calls take %v", g.search.best, now, core.callTime)
		}
		if g.search.best == searchMin {
			lowest += time.Millisecond
		}
	}
	if lowest < length/5 {
		t.Errorf("the lowest limit held for %v of %v", lowest, length)
	}
}

// Calls take a third of their budget however few are inside, so fewer seats would help nobody.
func TestLimitSearch_ASlowCoreIsNotMistakenForAFullOne(t *testing.T) {
	const perSecond = 100
	g := New(Config{Seek: true})
	core := &steadyCore{gate: g, callTime: 700 * time.Millisecond}
	o := Offer{Class: Confirm, Weight: 1, Budget: 2 * time.Second}
	core.run(0, 30*time.Second, time.Second/perSecond, o)
	core.started = 0
	before := g.Snapshot().Tally.Stalls
	core.run(30*time.Second, 40*time.Second, time.Second/perSecond, o)
	if core.started < 10*perSecond*99/100 {
		t.Errorf("%d of %d calls were let in, with %d seats", core.started, 10*perSecond, g.Snapshot().Limit)
	}
	if stalls := g.Snapshot().Tally.Stalls - before; stalls > 0 {
		t.Errorf("%d stalls, although every call was answered in its usual time", stalls)
	}
}

func TestLimitSearch_KeepsToTheCeiling_AndContinuesFromALimitSetByHand(t *testing.T) {
	g := New(Config{Seek: true, Limit: 64, Ceiling: 80})
	now := saturate(g, 0, 20*time.Second, time.Minute, 100)
	if limit := g.Snapshot().Limit; limit > 80 {
		t.Errorf("limit %d above the ceiling of 80", limit)
	}
	g.SetLimit(now, 10, nil)
	if limit := g.Snapshot().Limit; limit != 10 {
		t.Errorf("limit %d, want the 10 that was set", limit)
	}
	g.setCeiling(now, 2, nil)
	g.Tick(now+time.Hour, nil)
	if limit := g.Snapshot().Limit; limit != 2 {
		t.Errorf("limit %d, want the ceiling's 2", limit)
	}
}

func TestLimitSearch_ClimbsQuickly(t *testing.T) {
	f := func(limit int, idle time.Duration) {
		t.Helper()
		g := New(Config{Seek: true, Limit: limit})
		idles(g, idle)
		saturate(g, idle, idle+3*time.Second, time.Minute, 1000)
		if found := g.Snapshot().Found; found < 900 || found > 2100 {
			t.Errorf("in three seconds from %d to %d seats before 1,000 servers, after %v without work", limit, found, idle)
		}
	}
	f(0, 0)
	f(0, time.Minute) // a bank may have no customers at first
	f(8, 0)           // whoever named this limit was wrong
}

// BenchmarkAcceptAndReleaseWithSeek is BenchmarkAcceptAndRelease with a limit that the search finds.
func BenchmarkAcceptAndReleaseWithSeek(b *testing.B) {
	g := New(Config{Seek: true})
	out := make([]Decision, 0, 8)
	b.ReportAllocs()
	t := Ticket(0)
	for b.Loop() {
		t++
		now := Time(t) * 1000
		out = g.Offer(now, Offer{Ticket: t, Class: Confirm, Weight: 1, Budget: 2 * time.Second}, out[:0])
		out = g.Answer(now, t, 40*time.Millisecond, false, out)
	}
}
