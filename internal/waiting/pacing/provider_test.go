package pacing

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

const (
	providerTick     = 25 * time.Millisecond
	providerPatience = 30 * time.Second // after which a customer sends the provider's form again, three times in all
	providerChange   = time.Minute      // when the provider of a simulated rush changes
)

// providerRush simulates a crowd, the line, the pages and an identity provider that answers in the order of arrival. The core is never full.
type providerRush struct {
	stated    float64
	crowd     float64                  // customers a second; 0 means four times the stated rate
	capacity  func(since Time) float64 // of the provider, as a part of the stated rate, from providerChange on
	down      func(since Time) bool    // nodes know that it is down
	longer    time.Duration            // by which typing there takes longer, from providerChange on
	leave     float64                  // part of the customers who never send its form
	passwords float64                  // part of the customers who have a password
	checks    float64                  // passwords a second that can be checked; 0: any number
	noLink    bool                     // customers with a password wait for their turn all the same
	election  Time                     // when a new leader takes over
	drops     bool                     // the provider does not work on a form whose customer has lost patience

	room   *Room
	random *rand.Rand
	now    Time
	agenda map[Time][]func()
	line   []bool // whether each has a password
	forms  []*providerForm
	work   float64
	hashes float64 // passwords that wait for their check
	full   bool    // as the nodes have last heard

	seconds []providerSecond
}

type providerForm struct {
	departed        Time
	answered, again bool
}

// providerSecond is what has happened in a second.
type providerSecond struct{ admitted, departed, held, returned, again, capacity, passwords, passwordWait float64 }

func (s *providerRush) second() *providerSecond { return &s.seconds[s.now/time.Second] }

// later runs f after a log-normal time with a coefficient of variation of 1, like the people of the benchmarks.
func (s *providerRush) later(mean time.Duration, f func()) {
	s.after(time.Duration(float64(mean)*math.Exp(math.Sqrt(math.Ln2)*s.random.NormFloat64()-math.Ln2/2)), f)
}

func (s *providerRush) after(d time.Duration, f func()) {
	at := (s.now + d).Truncate(providerTick) + providerTick
	s.agenda[at] = append(s.agenda[at], f)
}

func (s *providerRush) isDown() bool {
	return s.down != nil && s.now >= providerChange && s.down(s.now-providerChange)
}

func (s *providerRush) enter(password, counted bool) {
	began := s.now
	if counted {
		s.room.Departed(0, 1)
	}
	s.second().admitted++
	if !password {
		s.later(1500*time.Millisecond, func() { s.depart(true) })
		return
	}
	s.later(8*time.Second, func() {
		s.hashes++
		s.second().passwords++
		s.room.Confirmed(s.now - began)
	})
}

func (s *providerRush) depart(first bool) {
	if s.full || s.isDown() {
		if first {
			s.second().held++
		}
		s.after(3*time.Second+time.Duration(s.random.Int64N(int64(7*time.Second))), func() { s.depart(false) })
		return
	}
	s.second().departed++
	s.after(100*time.Millisecond, func() { s.room.Departed(1, 0) })
	if s.random.Float64() < s.leave {
		return
	}
	form := &providerForm{departed: s.now}
	var longer time.Duration
	if s.now >= providerChange {
		longer = s.longer
	}
	s.later(8*time.Second, func() { s.after(longer, func() { s.send(form, 1) }) })
}

// send posts the provider's form. If the customer loses patience, the provider still works on the first one, in vain.
func (s *providerRush) send(form *providerForm, try int) {
	if !s.isDown() {
		s.forms = append(s.forms, form)
	}
	s.after(providerPatience, func() {
		if form.answered {
			return
		}
		form.again = true
		if try == 1 {
			s.second().again++
		}
		if try < 3 {
			s.send(&providerForm{departed: form.departed}, try+1)
		}
	})
}

func (s *providerRush) serve() {
	capacity := s.stated
	if s.capacity != nil && s.now >= providerChange {
		capacity *= s.capacity(s.now - providerChange)
	}
	s.second().capacity += capacity * providerTick.Seconds()
	for s.work = min(s.work, 1) + capacity*providerTick.Seconds(); s.work >= 1 && len(s.forms) > 0; s.work-- {
		form := s.forms[0]
		s.forms = s.forms[1:]
		if form.again {
			if s.drops {
				s.work++
			}
			continue
		}
		form.answered = true
		s.second().returned++
		s.room.Returned(s.now - form.departed)
		s.later(4*time.Second, func() { s.room.Confirmed(s.now - form.departed) })
	}
}

func (s *providerRush) pass() {
	steps := Steps{Provider: Provider{PerSecond: s.stated, Down: s.isDown()}}
	if s.checks > 0 {
		s.hashes = max(s.hashes-s.checks*providerTick.Seconds(), 0)
		steps.Passwords = Step{PerSecond: s.checks, Wait: durationOf(s.hashes / s.checks)}
		s.second().passwordWait = s.hashes / s.checks
	}
	s.room.SetSteps(steps)
	s.room.Pass(s.now, Load{Seats: 10}, len(s.line), 0)
	full := s.room.ProviderFull()
	s.after(0, func() { s.full = full })
}

func (s *providerRush) elect() {
	s.room = NewRoom(FlowCost{Confirm: 1})
	s.room.SetStatedCapacity(50 * s.stated)
	s.pass()
}

func (s *providerRush) arrive() {
	crowd := cmp.Or(s.crowd, 4*s.stated)
	for at := s.random.ExpFloat64() / crowd; at < providerTick.Seconds(); at += s.random.ExpFloat64() / crowd {
		password := s.random.Float64() < s.passwords
		switch closed := s.room.Closed(); {
		case !closed, password && !s.noLink && s.room.Snapshot().Passwords:
			s.room.Entered(1)
			s.enter(password, !closed)
		default:
			s.line = append(s.line, password)
		}
	}
	due := len(s.line)
	if s.room.Closed() {
		due = min(due, s.room.Due())
		s.room.Called(due)
	}
	for _, password := range s.line[:due] {
		called := s.now
		s.later(time.Second, func() {
			s.room.Knocked(s.now - called)
			s.room.Came()
			s.enter(password, true)
		})
	}
	s.line = s.line[due:]
}

func (s providerRush) run(seed uint64) *providerRush {
	const length = 6 * time.Minute
	s.random = rand.New(rand.NewPCG(seed, 90))
	s.agenda = map[Time][]func(){}
	s.seconds = make([]providerSecond, length/time.Second)
	s.elect()
	for ; s.now < length; s.now += providerTick {
		if s.now == s.election && s.now > 0 {
			was := s.room.Pace()
			s.elect()
			s.room.Close(was)
		}
		for _, f := range s.agenda[s.now] {
			f()
		}
		delete(s.agenda, s.now)
		s.serve()
		s.pass()
		s.arrive()
	}
	return &s
}

// sum adds up the seconds from one to before another.
func (s *providerRush) sum(from, to int) (all providerSecond) {
	for _, one := range s.seconds[from:to] {
		all.admitted += one.admitted
		all.departed += one.departed
		all.held += one.held
		all.returned += one.returned
		all.again += one.again
		all.capacity += one.capacity
		all.passwords += one.passwords
		all.passwordWait = max(all.passwordWait, one.passwordWait)
	}
	return all
}

func (s providerSecond) used() float64 { return 100 * s.returned / s.capacity }

func part(of float64) func(Time) float64 { return func(Time) float64 { return of } }

func stall(length time.Duration) func(Time) float64 {
	return func(since Time) float64 {
		if since < length {
			return 0
		}
		return 1
	}
}

// providerSweep is the stated rates at which a rush is run, and how often at each.
type providerSweep struct {
	rates []float64
	seeds uint64
}

var oneRush = providerSweep{rates: []float64{20}, seeds: 1}

func (w providerSweep) run(t *testing.T, name string, rush providerRush, check func(t *testing.T, s *providerRush)) {
	for _, rate := range w.rates {
		t.Run(fmt.Sprint(name, "/", rate), func(t *testing.T) {
			rush.stated = rate
			for seed := range w.seeds {
				check(t, rush.run(seed))
			}
		})
	}
}

func TestProvider_IsUsedButNotJammedInAFourfoldRush(t *testing.T) { checkProviderRushes(t, oneRush) }

// The use counts from a minute after the change, and those who act again from the start. Both are in percent.
func checkProviderRushes(t *testing.T, sweep providerSweep) {
	f := func(name string, rush providerRush, usedMin, againMax float64) {
		sweep.run(t, name, rush, func(t *testing.T, s *providerRush) {
			all := s.sum(0, 360)
			used, again := s.sum(120, 360).used(), 100*all.again/all.departed
			t.Logf("%.0f %% used (%.0f %% in the first minute of those), %.1f %% act again, %.1f %% held", used, s.sum(120, 180).used(), again, 100*all.held/all.departed)
			if used < usedMin || again > againMax {
				t.Errorf("want at least %v %% used and at most %v %% who act again", usedMin, againMax)
			}
		})
	}
	f("as stated", providerRush{}, 90, 0)
	f("halves", providerRush{capacity: part(0.5)}, 85, 1)
	// Those who are on their way are too many for a quarter, so a provider that works on their forms in vain stays jammed.
	f("falls to a quarter", providerRush{capacity: part(0.25), drops: true}, 85, 15)
	f("stalls 40 s", providerRush{capacity: stall(40 * time.Second)}, 85, 7)
	f("typing takes 10 s longer", providerRush{longer: 10 * time.Second}, 55, 0)
	f("30 % leave", providerRush{leave: 0.3}, 60, 0)
	f("a new leader", providerRush{election: 150 * time.Second}, 85, 0)
	f("halves, and then a new leader", providerRush{capacity: part(0.5), election: 150 * time.Second}, 85, 1)
}

func TestProvider_CustomersWhomTheLineHasPacedAreNotHeld(t *testing.T) {
	oneRush.run(t, "as stated", providerRush{}, func(t *testing.T, s *providerRush) {
		if all := s.sum(0, 360); all.held > 0 || s.sum(20, 60).used() < 85 {
			t.Errorf("%v were held, and %.0f %% used in the first minute", all.held, s.sum(20, 60).used())
		}
		if got := s.room.Snapshot(); !got.Provider || got.ProviderSlow || got.SignIns || got.Messages || !got.Passkeys {
			t.Errorf("the room is %+v", got)
		}
	})
}

func TestProvider_LimitsOnlyThoseWhoGoThere(t *testing.T) {
	f := func(name string, rush providerRush, check func(s *providerRush, last providerSecond) bool) {
		rush.stated = 20
		s := rush.run(1)
		last, all := s.sum(120, 360), s.sum(0, 360)
		t.Logf("%s: %.0f %% used, %.1f passwords a second, which wait up to %.1f s; %v held, %d in line", name, last.used(), last.passwords/240, all.passwordWait, all.held, len(s.line))
		if !check(s, last) || all.again > 0 || all.passwordWait > 15 {
			t.Errorf("%s: %+v", name, s.room.Snapshot())
		}
	}
	f("few go there", providerRush{passwords: 0.9, noLink: true}, func(s *providerRush, _ providerSecond) bool { return !s.room.Closed() })
	f("half, in their turns", providerRush{passwords: 0.5, noLink: true}, func(_ *providerRush, last providerSecond) bool {
		return last.used() > 85 && last.passwords/240 > 17
	})
	f("few, in their turns, and a new leader", providerRush{crowd: 400, passwords: 0.9, noLink: true, election: 150 * time.Second}, func(s *providerRush, last providerSecond) bool {
		return last.used() > 85 && s.sum(150, 160).admitted > 1400
	})
	f("half, without a turn", providerRush{passwords: 0.5}, func(_ *providerRush, last providerSecond) bool {
		return last.used() > 85 && last.passwords/240 > 38
	})
	f("half, with few checks", providerRush{passwords: 0.5, checks: 25}, func(s *providerRush, last providerSecond) bool {
		return last.used() > 85 && last.passwords/240 > 22 && s.room.Snapshot().Provider
	})
	f("nobody needs the few checks", providerRush{checks: 2}, func(_ *providerRush, last providerSecond) bool { return last.used() > 85 })
}

func TestProvider_ThatIsDownDoesNotSlowTheLineAndIsNotJammedWhenItIsBack(t *testing.T) {
	checkProviderOutages(t, oneRush)
}

// The provider answers nothing for two minutes, in a fourfold rush.
func checkProviderOutages(t *testing.T, sweep providerSweep) {
	const outage = 2 * time.Minute
	f := func(name string, down func(Time) bool, openFrom, backFrom int, againMax float64) {
		sweep.run(t, name, providerRush{capacity: stall(outage), down: down}, func(t *testing.T, s *providerRush) {
			during, after := s.sum(openFrom, 180), s.sum(backFrom, 360)
			t.Logf("%.1f admitted a second in the outage; then %.0f %% used (%.0f %% in the first minute), %.0f act again, and %.1f are admitted a second",
				during.admitted/float64(180-openFrom), after.used(), s.sum(180, 240).used(), s.sum(200, 360).again, after.admitted/float64(360-backFrom))
			if during.admitted/float64(180-openFrom) < 3.5*s.stated {
				t.Error("the line was slowed")
			}
			if after.used() < 85 || s.sum(200, 360).again > againMax*s.stated {
				t.Error("the provider was idle or jammed")
			}
			if after.admitted > after.departed/4 {
				t.Error("those who are held do not go first")
			}
		})
	}
	f("nodes know it", func(since Time) bool { return since > 5*time.Second && since < outage }, 70, 210, 0)
	f("nobody returns", nil, 140, 320, 15) // it first works off the forms that were sent in vain
}

func TestProvider_WithoutAStatedRateLimitsNothing(t *testing.T) {
	r := NewRoom(FlowCost{Confirm: 1})
	r.SetStatedCapacity(1000)
	for now := range Time(100) {
		r.Departed(500, 500)
		r.Pass(now*time.Second, Load{Seats: 10}, 0, 0)
		if got := r.Snapshot(); r.ProviderFull() || got.Provider || got.Passwords || got.ProviderSlow || got.Closed {
			t.Fatalf("after %d s the room is %+v", now, got)
		}
	}
}

func TestProvider_AFewWhoNeverReturnAtNightDoNotLowerThePace(t *testing.T) {
	r := NewRoom(FlowCost{Confirm: 1})
	r.SetSteps(Steps{Provider: Provider{PerSecond: 5}})
	for now := range Time(600) {
		if now%60 == 0 {
			r.Departed(1, 1)
		}
		r.Pass(now*time.Second, Load{Seats: 10}, 0, 0)
		if got := r.Snapshot(); got.ProviderSlow || r.ProviderFull() {
			t.Fatalf("after %d s the room is %+v", now, got)
		}
	}
}
