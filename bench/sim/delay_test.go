//go:build simulator

package sim

import (
	"testing"
	"time"

	"netbank/core-adapter/simulated/congestion"
)

const (
	statedRate = 60
	changeAt   = time.Minute
)

func pool() congestion.Model { return congestion.Model{Kind: congestion.Servers, Servers: 6} }

// statedSale is a sale before a core whose capacity is truly stated.
func statedSale(core congestion.Model, times float64, changes ...Weather) Scenario {
	s := sale(core, 1, statedRate, times)
	s.Stated = statedRate
	s.Length = 5 * time.Minute
	s.Weather = changes
	return s
}

// debits come at half of a truly stated capacity, and each is sent once.
func debits(core congestion.Model, capacity float64, changes ...Weather) Scenario {
	_, peak := core.Knee()
	const share = 1e-6 // of all other work
	return Scenario{
		Name: "debits", Core: core, Scale: peak / capacity / congestion.ExpressMean.Seconds(), Stated: capacity, Length: 4 * time.Minute, Weather: changes,
		Times: share, Bulk: 1, Flood: []Surge{{Until: lengthMax, Factor: 0.5 * partners / expressShare / share}}, Habits: Habits{Tries: 1}, bankDebits: true,
	}
}

// changing begins a statedSale under a policy.
func changing(t *testing.T, p Policy, core congestion.Model, times float64, seed uint64, changes ...Weather) *run {
	t.Helper()
	r, err := prepare(statedSale(core, times, changes...), p, seed)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func delayed(by time.Duration) Weather { return Weather{At: changeAt, Capacity: 1, Delay: by} }

// goOn plays some more time, and returns the payments a second and the highest limit in it.
func (r *run) goOn(lasting time.Duration) (perSecond float64, limit int) {
	paid, samples := r.result.InTime[Confirm], len(r.result.Samples)
	r.s.Length = r.now + lasting
	r.loop()
	for _, s := range r.result.Samples[samples:] {
		limit = max(limit, s.Limit)
	}
	return float64(r.result.InTime[Confirm]-paid) / lasting.Seconds(), limit
}

func (r *run) timeouts() int {
	r.seats.expire(r.now)
	return r.seats.timeouts
}

func TestDelay_AHealthyCoreGetsTheSeatsThatItNeeds(t *testing.T) {
	t.Parallel()
	f := func(delay, within time.Duration) {
		t.Helper()
		for _, core := range []congestion.Model{pool(), narrow(), convoying()} {
			for _, seed := range sample(1, tuningSeeds(4)...) {
				r := changing(t, Installed(), core, 0.5, seed, delayed(delay))
				r.goOn(changeAt + within)
				paid, limit := r.goOn(time.Minute)
				if paid < 0.9*statedRate/2 || r.timeouts() > 5 || float64(limit) > statedRate*(delay+time.Second).Seconds() {
					t.Errorf("%+v, seed %d: %.1f payments a second with up to %d seats, and %d time-outs", core, seed, paid, limit, r.timeouts())
				}
			}
		}
	}
	f(1500*time.Millisecond, 30*time.Second)
	f(2600*time.Millisecond, 30*time.Second)
	f(5*time.Second, time.Minute)
}

func TestDelay_DebitsSoonGetThroughAgain(t *testing.T) {
	t.Parallel()
	f := func(capacity float64, delay, within time.Duration) {
		t.Helper()
		for _, core := range []congestion.Model{pool(), narrow(), convoying()} {
			wantDebitsSettled(t, debits(core, capacity, delayed(delay)), within)
		}
	}
	for _, capacity := range []float64{statedRate, 300} {
		f(capacity, 2*time.Second, 15*time.Second)
		f(capacity, 4*time.Second, 30*time.Second)
	}
}

func TestDelay_DebitsGetThroughAfterItHasGrown(t *testing.T) {
	t.Parallel()
	for _, growsFor := range []time.Duration{4 * time.Second, 8 * time.Second, 20 * time.Second} {
		var steps []Weather
		for i := range time.Duration(41) {
			steps = append(steps, Weather{At: changeAt + i*growsFor/40, Capacity: 1, Delay: i * 100 * time.Millisecond})
		}
		wantDebitsSettled(t, debits(pool(), statedRate, steps...), growsFor+90*time.Second)
	}
}

// wantDebitsSettled wants 99 % of a minute's debits to settle, from some time after changeAt.
func wantDebitsSettled(t *testing.T, s Scenario, after time.Duration) {
	t.Helper()
	for _, seed := range sample(1, tuningSeeds(4)...) {
		r, err := prepare(s, Installed(), seed)
		if err != nil {
			t.Fatal(err)
		}
		r.goOn(changeAt + after)
		ended := &r.result.Outcomes[firstPartner]
		clear(ended[:])
		r.goOn(time.Minute)
		if failed := ended[Late] + ended[Refused] + ended[Abandoned]; 100*failed >= ended[Completed] {
			t.Errorf("%+v, seed %d: %d debits failed, and %d settled", s.Core, seed, failed, ended[Completed])
		}
	}
}

func TestDelay_ADistantCoreGetsWhatItBears(t *testing.T) {
	t.Parallel()
	f := func(core congestion.Model, p Policy, delay time.Duration, share float64, timeouts int) {
		t.Helper()
		for _, seed := range sample(1, tuningSeeds(4)...) {
			r := changing(t, p, core, 2, seed, Weather{Capacity: 1, Delay: delay})
			r.goOn(time.Minute)
			if paid, _ := r.goOn(3 * time.Minute); paid < share*statedRate || r.timeouts() > timeouts || r.result.SignedRefused > 0 {
				t.Errorf("%v, seed %d: %.1f payments a second, %d time-outs, %d refused", delay, seed, paid, r.timeouts(), r.result.SignedRefused)
			}
		}
	}
	const near, far, farthest = 1200 * time.Millisecond, 2600 * time.Millisecond, 4 * time.Second
	f(pool(), Installed(), near, 0.84, 0)
	f(pool(), Installed(), far, 0.78, 0)
	f(pool(), Installed(), farthest, 0.73, 0)
	for _, delay := range []time.Duration{near, far, farthest} {
		f(pool(), upTo(400), delay, 0.84, 0) // a ceiling that the operator has set
	}
	// This core can collapse by chance, which loses more calls the longer the delay is.
	f(narrow(), Installed(), near, 0.6, 0)
	f(narrow(), Installed(), far, 0.6, 5)
	f(narrow(), Installed(), farthest, 0.6, 60)
}

func TestDelay_ItsEndInARushDoesNotFloodTheCore(t *testing.T) {
	t.Parallel()
	const endsAt = 3 * time.Minute
	for _, delay := range []time.Duration{2600 * time.Millisecond, 5 * time.Second} {
		for _, seed := range sample(1, tuningSeeds(4)...) {
			r := changing(t, Installed(), narrow(), 1.5, seed, delayed(delay), Weather{At: endsAt, Capacity: 1})
			_, before := r.goOn(endsAt + time.Second)
			earlier := r.timeouts()
			paid, after := r.goOn(40 * time.Second)
			if before <= installedSeats || after > 32 || paid < 0.85*statedRate || r.timeouts() > earlier {
				t.Errorf("%v, seed %d: from %d to %d seats, %.1f payments a second, and %d time-outs", delay, seed, before, after, paid, r.timeouts()-earlier)
			}
		}
	}
}

func TestDelay_AnOverloadedCoreIsNotTakenForADelayedOne(t *testing.T) {
	t.Parallel()
	f := func(core congestion.Model) {
		t.Helper()
		for _, seed := range sample(2, tuningSeeds(4)...) {
			r := changing(t, Installed(), core, 1.5, seed, Weather{At: changeAt, Capacity: 0.05})
			r.goOn(changeAt + 30*time.Second)
			if _, limit := r.goOn(3 * time.Minute); limit > 32 || r.timeouts() > 30 {
				t.Errorf("%+v, seed %d: up to %d seats, and %d time-outs", core, seed, limit, r.timeouts())
			}
		}
	}
	f(narrow())
	f(pool())
}

func TestDelay_TheAnnouncedWaitFollowsASlowdown(t *testing.T) {
	t.Parallel()
	f := func(seats int, times float64, change Weather, carried float64) {
		t.Helper()
		r := changing(t, Installed(), pool(), times, TuningSeed, change)
		r.stated.Seats = seats
		r.goOn(changeAt + 30*time.Second)
		if pace := r.line.pace.PerSecond * goesOn; pace > 1.5*carried || pace < carried/2 {
			t.Errorf("waits are announced for %.1f payments a second, want about %v", pace, carried)
		}
	}
	f(4, 0.5, delayed(2600*time.Millisecond), 1.5)
	f(8, 1.5, delayed(5*time.Second), 1.6)
	f(64, 1.5, Weather{At: changeAt, Capacity: 0.1}, 6)
}
