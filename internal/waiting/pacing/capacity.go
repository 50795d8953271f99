package pacing

import "math"

// Constants of the capacity estimate, tuned in simulation (bench/sim).
const (
	coldRate        = 10.0 // debits a second that an unknown core is believed to do
	capacitySmooth  = 3.0  // seconds over which the core's work is averaged
	capacityFollows = 2.0  // seconds in which the estimate follows that
	smallCore       = 20.0 // debits a second above which answers come so often that shorter times will do

	// A core with free seats is believed to do at most this multiple of what it does now. With 2 the longest waits are
	// halved, but a large core fills later; with 6 the queue overflows. A core that was full lately is nearly full still.
	capacityGrowth = 2.5
	capacityCreep  = 1.1
)

// capacityEstimate is all that the room knows of the core: how much work it can do in a second. That is the work done,
// divided by the part of the seats that it took. A core with free seats may slow down when they fill, so the estimate rises
// only to a multiple of the present work. And an adaptive limit may yet rise, so it falls only while calls wait.
type capacityEstimate struct {
	perSecond float64  // the estimate
	stated    float64  // see SetStatedCapacity
	known     bool     // it was measured, stated or remembered, and is not the guess for an unknown core
	proven    bool     // the core has been full
	done      workRate // work that the core does
	work      float64  // recent work
	busy      float64  // the seconds for which that would have taken all seats
	fullFor   float64  // seconds for which the last queue still counts
}

// see counts the last dt seconds.
func (c *capacityEstimate) see(dt float64, l *Load) {
	work := max(l.Done-c.done.total, 0)
	if l.Halted || dt == 0 { // a silence says nothing about the capacity
		c.done.total = l.Done
		return
	}
	quick := clamp(smallCore/c.perSecond, 0.1, 1)
	c.done.see(l.Done, dt, quick*capacitySmooth)
	seats, busy := float64(max(l.Seats, 1)), dt
	if !l.Wanted {
		busy *= min(float64(l.Taken)/seats, 1)
	}
	kept := math.Exp(-busy / capacitySmooth) // so a quiet night forgets nothing
	c.work, c.busy = kept*c.work+work, kept*c.busy+busy
	c.fullFor -= dt
	backlog := l.FlowQueue > queueCloses*c.perSecond
	if c.fullFor <= 0 && !backlog { // with a backlog, the search's next try would make a slow core look well
		c.perSecond = max(c.perSecond, c.stated)
	}
	if l.Done < 1 {
		return
	}
	c.known = c.known || l.Done >= priorAnswers
	possible, most := max(c.work, 1)/max(c.busy, 1e-9), math.Inf(1)
	if l.Usage.Ceiling > 0 && c.known {
		most = capacityCreep * possible * max(float64(l.Usage.Ceiling)/seats, 1)
	}
	if l.Climbs { // the seats were full and not the core, and the next limit will be twice as high
		possible, c.fullFor = 2*possible, 0
	}
	growth := capacityGrowth
	if c.fullFor > 0 {
		growth = capacityCreep
	}
	if target := min(possible, max(c.perSecond, growth*c.done.perSecond)); target > c.perSecond || l.FlowQueue+l.OtherQueue > 0 {
		c.perSecond += (1 - math.Exp(-dt/(quick*capacityFollows))) * (target - c.perSecond)
	}
	c.perSecond = min(c.perSecond, most)
}

// wasFull remembers a queue for as long as the customers need who are called in the meantime.
func (c *capacityEstimate) wasFull(typing float64) {
	c.fullFor, c.known, c.proven = 2*typing, true, true
}

// planned returns the work per second that the room plans with.
func (c *capacityEstimate) planned() float64 {
	if c.stated > 0 {
		return min(c.perSecond, c.stated)
	}
	return c.perSecond
}

// SetStatedCapacity sets how many debits a second an operator says that the core can do; 0 if nobody does. The room plans
// with that from now on and never with more, but with less if the core proves to be slower.
func (r *Room) SetStatedCapacity(perSecond float64) {
	c := &r.capacity
	if !sound(perSecond) {
		c.stated = 0
	} else if perSecond != c.stated {
		c.stated, c.perSecond, c.known = perSecond, perSecond, true
	}
}

// CoreProfile is what a room has learned, for the room of the next leader. The zero value is nothing.
type CoreProfile struct {
	Alone     float64 // PerSecond for each of the calls
	Calls     int     // the concurrency limit
	PerSecond float64 // the core's capacity, in debits a second
	Typing    Time    // how long admitted customers take to reach the confirmation; 0 if that is not known
}

// CoreProfile returns what the room has learned.
func (r *Room) CoreProfile() CoreProfile {
	if r.capacity.done.total < priorAnswers {
		return CoreProfile{}
	}
	rate, calls := r.capacity.perSecond, max(r.seats, 1)
	return CoreProfile{Alone: rate / float64(calls), Calls: calls, PerSecond: rate, Typing: durationOf(r.flows.measured)}
}

// SetCoreProfile tells a new room what an earlier one has learned. Its own measurements soon outweigh that.
func (r *Room) SetCoreProfile(p CoreProfile) {
	if sound(p.PerSecond) {
		r.capacity.perSecond, r.capacity.known = p.PerSecond, true
	}
	if p.Typing > 0 {
		r.flows.remember(p.Typing.Seconds())
		r.flows.learn()
	}
}

// workRate is the moving average of the rate at which a total of work grows.
type workRate struct {
	total     float64
	perSecond float64
}

// see takes the total after dt seconds, and averages over so many seconds. If dt is 0, it does nothing.
func (r *workRate) see(total, dt, over float64) {
	if dt > 0 {
		r.perSecond += (1 - math.Exp(-dt/over)) * (max(total-r.total, 0)/dt - r.perSecond)
	}
	r.total = total
}
