package pacing_test

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"netbank/cluster/gate"
	"netbank/internal/waiting/pacing"
)

// twoChannels is a gate and its room in front of a core of 20 seats that does 400 debits a second. Redirect customers come
// through the room, notice their turn after a second, think for one to five seconds, and nine of ten confirm. Express
// debits go straight to the gate.
type twoChannels struct {
	gate     *gate.Gate
	room     *pacing.Room
	rng      *rand.Rand
	now      gate.Time
	agenda   map[gate.Time][]func()
	calls    map[gate.Ticket]gate.Offer
	ticket   gate.Ticket
	waiting  int
	rejected float64 // part of the debits that the journal rejects once they have their seats
	done     [gate.Classes]float64
	refused  [gate.Classes]float64
}

const channelsCapacity = 400.0

func newTwoChannels(share float64) *twoChannels {
	c := &twoChannels{
		gate: gate.New(gate.Config{Limit: 20}), room: pacing.NewRoom(pacing.FlowCost{Confirm: 1}), rng: rand.New(rand.NewPCG(1, 2)),
		agenda: map[gate.Time][]func(){}, calls: map[gate.Ticket]gate.Offer{},
	}
	c.setShare(share)
	return c
}

// setShare divides the core as a leader does.
func (c *twoChannels) setShare(share float64) {
	c.room.SetRedirectShare(share)
	share = max(share, pacing.RedirectShareMin)
	c.follow(c.gate.SetShares(c.now, [gate.Classes]float64{gate.Express: 1 - share}, nil, nil))
}

// after calls f between least and most milliseconds from now.
func (c *twoChannels) after(least, most int, f func(took time.Duration)) {
	took := time.Duration(least+c.rng.IntN(most-least+1)) * time.Millisecond
	c.agenda[c.now+took] = append(c.agenda[c.now+took], func() { f(took) })
}

func (c *twoChannels) offer(o gate.Offer) {
	c.ticket++
	o.Ticket, o.Weight = c.ticket, 1
	c.calls[o.Ticket] = o
	c.follow(c.gate.Offer(c.now, o, nil))
}

func (c *twoChannels) follow(out []gate.Decision) {
	for _, d := range out {
		class := c.calls[d.Ticket].Class
		delete(c.calls, d.Ticket)
		switch {
		case d.Action == gate.Refuse:
			c.refused[class]++
		case class == gate.Express && c.rng.Float64() < c.rejected:
			c.after(1, 1, func(time.Duration) { c.follow(c.gate.Answer(c.now, d.Ticket, 0, false, nil)) })
		default:
			c.after(25, 75, func(took time.Duration) {
				c.done[class]++
				c.follow(c.gate.Answer(c.now, d.Ticket, took, false, nil))
			})
		}
	}
}

func (c *twoChannels) think() {
	if c.rng.Float64() < 0.9 {
		c.after(1000, 5000, func(took time.Duration) {
			c.room.Confirmed(took)
			c.offer(gate.Offer{Class: gate.Confirm, Budget: time.Minute, LetIn: true})
		})
	}
}

// arrivals draws how many of a load, as a multiple of the capacity, come in one millisecond.
func (c *twoChannels) arrivals(load float64) int {
	return int(load*channelsCapacity/1000 + c.rng.Float64())
}

// run offers both loads for a while, and returns the parts of the capacity that each channel got.
func (c *twoChannels) run(length time.Duration, redirect, express float64) (gotRedirect, gotExpress float64) {
	c.done, c.refused = [gate.Classes]float64{}, [gate.Classes]float64{}
	for end := c.now + length; c.now < end; c.now += time.Millisecond {
		for _, f := range c.agenda[c.now] {
			f()
		}
		delete(c.agenda, c.now)
		for range c.arrivals(express) {
			c.offer(gate.Offer{Class: gate.Express, Partner: 1, Budget: 5 * time.Second})
		}
		if c.waiting += c.arrivals(redirect / 0.9); c.now%(10*time.Millisecond) == 0 {
			c.follow(c.gate.Tick(c.now, nil))
			c.moveLine()
		}
	}
	whole := channelsCapacity * length.Seconds()
	return c.done[gate.Confirm] / whole, c.done[gate.Express] / whole
}

func (c *twoChannels) moveLine() {
	if !c.room.Closed() {
		c.room.Entered(c.waiting)
		for ; c.waiting > 0; c.waiting-- {
			c.think()
		}
	}
	c.room.Pass(c.now, c.gate.Load(), c.waiting, 0)
	due := min(c.room.Due(), c.waiting)
	c.room.Called(due)
	c.waiting -= due
	for range due {
		c.after(500, 1500, func(took time.Duration) {
			c.room.Knocked(took)
			c.room.Came()
			c.think()
		})
	}
}

func TestRedirectShare_DividesTheCoreAndLendsWhatIsUnused(t *testing.T) {
	f := func(share, redirect, express, wantRedirect, wantExpress float64) {
		t.Helper()
		c := newTwoChannels(share)
		c.run(20*time.Second, redirect, express)
		gotRedirect, gotExpress := c.run(30*time.Second, redirect, express)
		if express <= wantExpress && c.refused[gate.Express] > 0.01*c.done[gate.Express] {
			t.Errorf("with a share of %v and loads of %v and %v, %v debits are refused", share, redirect, express, c.refused[gate.Express])
		}
		if math.Abs(gotRedirect-wantRedirect) > 0.06 || math.Abs(gotExpress-wantExpress) > 0.05 || gotRedirect+gotExpress < 0.94 {
			t.Errorf("with a share of %v and loads of %v and %v, redirect customers get %.3f of the core and debits %.3f; want %v and %v",
				share, redirect, express, gotRedirect, gotExpress, wantRedirect, wantExpress)
		}
		if c.refused[gate.Confirm] > 0.01*c.done[gate.Confirm] {
			t.Errorf("with a share of %v and loads of %v and %v, %v customers who were let in are refused", share, redirect, express, c.refused[gate.Confirm])
		}
	}
	f(0.5, 3, 5, 0.5, 0.5)
	f(0.2, 3, 5, 0.2, 0.8)
	f(0.8, 3, 5, 0.8, 0.2)
	f(0.9, 3, 5, 0.9, 0.1)
	f(0, 3, 5, pacing.RedirectShareMin, 1-pacing.RedirectShareMin)
	f(0.5, 3, 0.7, 0.5, 0.5)

	f(0.5, 3, 0, 1, 0)
	f(0.5, 0, 5, 0, 1)
	f(0.5, 3, 0.05, 0.95, 0.05)
	f(0.5, 3, 0.12, 0.88, 0.12)
	f(0.5, 3, 0.2, 0.8, 0.2)
	f(0.2, 3, 0.6, 0.4, 0.6)
	f(0.5, 3, 0.45, 0.55, 0.45)
	f(0.5, 0.2, 5, 0.2, 0.8)
	f(0.5, 0.45, 5, 0.45, 0.55)
}

func TestRedirectShare_FollowsARushAndANewSetting(t *testing.T) {
	c := newTwoChannels(0.5)
	c.run(10*time.Second, 3, 0) // the room finds the capacity
	f := func(express, want float64) {
		t.Helper()
		c.run(10*time.Second, 3, express)
		if got, _ := c.run(15*time.Second, 3, express); math.Abs(got-want) > 0.05 {
			t.Errorf("after %v, with debits at %v times the capacity, redirect customers get %.3f of it, want %v", c.now, express, got, want)
		}
	}
	f(0, 1)
	f(5, 0.5)
	c.setShare(0.25)
	f(5, 0.25)
	f(0, 1)
}

// Debits are offered at 0.4 of the capacity, and a quarter of them reach the core. If all counted, customers would get 0.6.
func TestRedirectShare_RejectedDebitsDoNotCountAsWork(t *testing.T) {
	c := newTwoChannels(0.5)
	c.rejected = 0.75
	c.run(20*time.Second, 3, 0.4)
	if redirect, express := c.run(30*time.Second, 3, 0.4); redirect < 0.75 || express < 0.08 {
		t.Errorf("redirect customers get %.3f of the core and debits %.3f, want at least 0.75 and 0.08", redirect, express)
	}
}

// Resolve is served before both channels, so customers cannot have a share of what it takes.
func TestRedirectShare_IsOfWhatResolveLeaves(t *testing.T) {
	f := func(resolves float64, rush bool, want float64) {
		t.Helper()
		r := pacing.NewRoom(pacing.FlowCost{Confirm: 1})
		r.SetRedirectShare(0.5)
		load := pacing.Load{Seats: 10, Taken: 10, Wanted: true, OtherRush: rush}
		for now := gate.Time(0); now < 10*time.Second; now += 10 * time.Millisecond {
			load.Done++
			load.Others += resolves / 100
			load.Resolves = load.Others
			r.Pass(now, load, 0, 0)
		}
		if s := r.Snapshot(); math.Abs(s.Carries*s.GoOn-want) > 1 {
			t.Errorf("Resolve takes %v of 100 a second, rush of debits: %v; %.1f confirmations are planned, want %v", resolves, rush, s.Carries*s.GoOn, want)
		}
	}
	f(70, false, 30)
	f(40, true, 30)
}
