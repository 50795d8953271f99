package gate

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

const pooledLatency = 800 * time.Millisecond

// pooledCore is a core of 800 ms whose further calls wait for one of its servers. Debits arrive at random.
type pooledCore struct {
	gate    *Gate
	random  *rand.Rand
	servers int
	spread  float64 // of the logarithm of the latency
	budget  time.Duration
	now     Time
	ticket  Ticket
	inside  []pooledCall
}

type pooledCall struct {
	ticket      Ticket
	began, left Time
}

// statedAs2500 returns a core that is said to do 2,500 debits a second.
func statedAs2500(servers int, seed uint64) *pooledCore {
	c := &pooledCore{gate: New(Config{Seek: true, Ceiling: 2730}), random: rand.New(rand.NewPCG(seed, 1)), servers: servers, budget: 5 * time.Second}
	c.gate.ExpectLimit(0, 2000, pooledLatency, true, nil)
	return c
}

// run returns the part of the debits that was refused, and the longest that one was inside.
func (c *pooledCore) run(perSecond float64, lasting time.Duration) (refused float64, longest time.Duration) {
	const step = 10 * time.Millisecond
	first := c.ticket
	for end := c.now + lasting; c.now < end; c.now += step {
		out := c.gate.Tick(c.now, nil)
		for i := range min(c.servers, len(c.inside)) {
			call := &c.inside[i]
			if call.left -= step; call.left <= 0 {
				out, longest = c.gate.Answer(c.now, call.ticket, c.now-call.began, false, out), max(longest, c.now-call.began)
			}
		}
		c.inside = slices.DeleteFunc(c.inside, func(call pooledCall) bool { return call.left <= 0 })
		for at := c.random.ExpFloat64(); at < perSecond*step.Seconds(); at += c.random.ExpFloat64() {
			c.ticket++
			out = c.gate.Offer(c.now, Offer{Ticket: c.ticket, Class: Express, Weight: 1, Budget: c.budget}, out)
		}
		for _, d := range out {
			if d.Action == Refuse {
				refused++
				continue
			}
			c.inside = append(c.inside, pooledCall{d.Ticket, c.now, Time(float64(pooledLatency) * math.Exp(c.spread*c.random.NormFloat64()))})
		}
	}
	return refused / float64(max(c.ticket-first, 1)), longest
}

func TestExpectLimit_ACoreWithoutALimitTakesWhatCanBeGranted(t *testing.T) {
	f := func(perSecond, spread float64) {
		t.Helper()
		c := statedAs2500(CeilingMax, 1)
		c.spread = spread
		for range 2 {
			if refused, _ := c.run(perSecond, time.Minute); refused > 0 {
				t.Errorf("until %v, %.1f %% were refused; the limit is %d", c.now, 100*refused, c.gate.search.best)
			}
			c.run(1, time.Minute)
		}
	}
	f(150, 0)
	f(150, 0.83)
	f(2000, 0)
	f(2000, 0.3)
}

func TestExpectLimit_AnUnloadedCoreGetsAllItsSeatsIfItsCallsFitTheBudget(t *testing.T) {
	f := func(budget time.Duration, least, most float64) {
		t.Helper()
		c := statedAs2500(CeilingMax, 1)
		c.budget = budget
		if refused, _ := c.run(2000, 10*time.Second); refused < least || refused > most {
			t.Errorf("with a budget of %v, %.1f %% were refused", budget, 100*refused)
		}
	}
	f(pooledLatency*5/3, 0, 0)
	f(pooledLatency*5/4, 0, 0)
	f(pooledLatency/2, 0.3, 0.5) // half of the seats are given without a test
}

func TestExpectLimit_GrantedTrafficGoesOnAfterAPauseOfTheCore(t *testing.T) {
	for seed := range uint64(5) {
		c := statedAs2500(CeilingMax, seed)
		c.run(150, 20*time.Second)
		c.servers = 0
		c.run(150, 6*time.Second)
		c.servers = CeilingMax
		c.run(150, 3*time.Second)
		if refused, _ := c.run(150, time.Minute); refused > 0.02 {
			t.Errorf("seed %d: %.1f %% were refused; the limit is %d", seed, 100*refused, c.gate.search.best)
		}
	}
}

func TestExpectLimit_ASmallerCoreIsProtected(t *testing.T) {
	f := func(servers int, perSecond float64) {
		t.Helper()
		c := statedAs2500(servers, 1)
		if _, longest := c.run(perSecond, 20*time.Second); longest >= DefaultCoreLimit {
			t.Errorf("at first a debit took %v", longest)
		}
		refused, longest := c.run(perSecond, 6*time.Minute)
		if done := (1 - refused) * perSecond * pooledLatency.Seconds() / float64(servers); done < 0.9 || longest > 3*pooledLatency {
			t.Errorf("the core does %.0f %% of its peak, and a debit took %v", 100*done, longest)
		}
		if c.run(0, expectAgainAfter+time.Minute); c.gate.search.best != 2000 {
			t.Errorf("long after the rush, the limit is %d", c.gate.search.best)
		}
	}
	f(40, 150)
	f(100, 150)
	f(200, 600)
}

func TestExpectLimit_FollowsTheNewsUnderTheCeiling(t *testing.T) {
	g := New(Config{Seek: true, Ceiling: 500})
	f := func(seats int, atOnce bool, want int) {
		t.Helper()
		if g.ExpectLimit(0, seats, pooledLatency, atOnce, nil); g.Snapshot().Limit != want {
			t.Errorf("the limit is %d, want %d", g.Snapshot().Limit, want)
		}
	}
	f(2000, false, searchStart)
	f(2000, true, 500)
	f(100, false, 100)
	f(200, false, 200)
	f(0, true, searchStart)
	g = New(Config{Limit: 10})
	f(2000, true, 10)
}
