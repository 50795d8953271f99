package pacing

import "math"

// Constants of the capacity estimate.
const (
	coldRate       = 10.0 // Debits a second that an unknown core is believed to do.
	knownAfter     = 10.0 // The capacity counts as measured once the core has done so many debits.
	capacityWindow = 3.0  // Seconds over which the core's work is averaged.
	capacityLag    = 2.0  // Seconds in which the estimate follows the measured work.
	smallCoreMax   = 20.0 // A core that does more debits a second answers so often that capacityWindow and capacityLag shrink.

	// A core with free seats is believed to do at most this multiple of what it does now. With 2 the longest waits are
	// halved, but a large core fills later; with 6 the queue overflows.
	growthMax          = 2.5
	growthMaxSaturated = 1.1 // It replaces growthMax for a core that was full lately, and so is nearly full still.
)

// capacityEstimate is all that the room knows of the core: how much work it can do in a second. That is the work done,
// divided by the part of the seats that it took. A core with free seats may slow down when they fill, so the estimate rises
// only to a multiple of the present work. And an adaptive limit may yet rise, so it falls only while calls wait for seats, or
// if even the ceiling of seats could not do that much.
type capacityEstimate struct {
	perSecond     float64  // The estimated capacity, in debits a second.
	stated        float64  // The capacity that an operator has stated; 0 if nobody has.
	known         bool     // The capacity was measured, stated or remembered, and is not the guess coldRate.
	everSaturated bool     // The core has been full at least once.
	saturatedFor  float64  // Seconds for which the core still counts as having been full lately.
	throughput    workRate // The work that the core does.
	work          float64  // Recent work, in debits.
	busyTime      float64  // The seconds for which the recent work would have taken all seats.
}

// observe counts the last dt seconds.
func (c *capacityEstimate) observe(dt float64, l *Load) {
	if l.Halted || dt == 0 { // A silence says nothing about the capacity.
		c.throughput.total = l.Done
		return
	}
	work := max(l.Done-c.throughput.total, 0)
	timeScale := clamp(smallCoreMax/c.perSecond, 0.1, 1)
	c.throughput.observe(l.Done, dt, timeScale*capacityWindow)
	seats := float64(max(l.Seats, 1))
	busyTime := dt
	if !l.Wanted {
		busyTime *= min(float64(l.Taken)/seats, 1)
	}
	decay := math.Exp(-busyTime / capacityWindow) // It goes by busy time, so a quiet night forgets nothing.
	c.work = decay*c.work + work
	c.busyTime = decay*c.busyTime + busyTime

	c.saturatedFor -= dt
	backlog := l.FlowQueue > overloadTime*c.perSecond
	if c.saturatedFor <= 0 && !backlog { // With a backlog, the gate's next try of more seats would make a slow core look well.
		c.perSecond = max(c.perSecond, c.stated)
	}
	if l.Done < 1 {
		return
	}
	c.known = c.known || l.Done >= knownAfter
	withAllSeats := max(c.work, 1) / max(c.busyTime, 1e-9)
	upperBound := math.Inf(1)
	if l.Ceiling > 0 && c.known {
		upperBound = growthMaxSaturated * withAllSeats * max(float64(l.Ceiling)/seats, 1)
	}
	if l.Climbs { // The seats were full and not the core, and the next limit will be twice as high.
		withAllSeats *= 2
		c.saturatedFor = 0
	}
	growth := growthMax
	if c.saturatedFor > 0 {
		growth = growthMaxSaturated
	}
	target := min(withAllSeats, max(c.perSecond, growth*c.throughput.perSecond))
	callsWait := l.FlowQueue+l.OtherQueue > 0
	if target > c.perSecond || callsWait {
		c.perSecond += smoothingGain(dt, timeScale*capacityLag) * (target - c.perSecond)
	}
	c.perSecond = min(c.perSecond, upperBound)
}

// markSaturated records that the core is full. That counts for as long as the customers need who are called in the meantime.
func (c *capacityEstimate) markSaturated(typingTime float64) {
	c.saturatedFor = 2 * typingTime
	c.known = true
	c.everSaturated = true
}

// planned returns the debits per second that the room plans with.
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
	if !validRate(perSecond) {
		c.stated = 0
	} else if perSecond != c.stated {
		c.stated = perSecond
		c.perSecond = perSecond
		c.known = true
	}
}

// CoreProfile is what a room has learned, for the room of the next leader. The zero value is nothing.
type CoreProfile struct {
	Alone     float64 // PerSecond divided by Calls.
	Calls     int     // The gate's concurrency limit.
	PerSecond float64 // The core's capacity, in debits a second.
	Typing    Time    // How long admitted customers take to reach the confirmation; 0 if that is not known.
}

// CoreProfile returns what the room has learned.
func (r *Room) CoreProfile() CoreProfile {
	if r.capacity.throughput.total < knownAfter {
		return CoreProfile{}
	}
	rate := r.capacity.perSecond
	calls := max(r.seats, 1)
	return CoreProfile{Alone: rate / float64(calls), Calls: calls, PerSecond: rate, Typing: durationOf(r.typing.measuredMean)}
}

// SetCoreProfile tells a new room what an earlier one has learned. Its own measurements soon outweigh that.
func (r *Room) SetCoreProfile(p CoreProfile) {
	if validRate(p.PerSecond) {
		r.capacity.perSecond = p.PerSecond
		r.capacity.known = true
	}
	if p.Typing > 0 {
		r.typing.remember(p.Typing.Seconds())
		r.typing.estimate()
	}
}
