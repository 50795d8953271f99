package pacing

import (
	"math"
	"time"
)

// Constants of the line's pace, tuned in simulation (bench/sim).
const (
	paceWindow = 2 * time.Second
	paceSmooth = 8 * time.Second
	paceAfter  = 3               // windows before a pace is known, since other work has to show what it takes
	paceUsual  = 8               // windows before a mean counts as usual, since the first estimates of the capacity overshoot
	paceMean   = 3 * time.Minute // memory of the mean; a line that is slow for longer is slow for good
	paceSlow   = 0.8             // part of the mean below which a line is slow
	paceLag    = 1.25            // the highest pace, as a multiple of the present lasting rate
	paceLasts  = 1.5             // multiple of the time it has been slow, for which it is expected to stay so
)

// paceMeter tracks the pace that the line will keep, from which customers are told how long they wait. This is not the
// present rate of calls, which is higher while few customers are inside.
type paceMeter struct {
	told      Pace    // what an earlier leader expected, which holds until perSecond is known
	perSecond float64 // the lasting rate, smoothed
	mean      float64 // the mean of the lasting rate over minutes in which the line was not slow
	measured  int     // windows in that mean
	slowSince Time    // the end of the last window in which it was not
	window    float64 // flows that could have been carried in the present window
	windowAt  Time
	windows   int // since the line closed
}

// restart begins anew when the line closes. The mean stays.
func (m *paceMeter) restart(now Time) {
	*m = paceMeter{mean: m.mean, measured: m.measured, windowAt: now, slowSince: now}
}

// slow reports whether the last window found the line slow. Any other line keeps its pace, even if the mean is higher.
func (m *paceMeter) slow() bool { return m.slowSince < m.windowAt }

// measure counts the last dt seconds.
func (r *Room) measure(dt float64) {
	m := &r.pace
	if r.halted {
		return
	}
	m.window += dt * r.lasting
	length := r.now - m.windowAt
	if length < paceWindow {
		return
	}
	pace := m.window / length.Seconds()
	m.window, m.windowAt = 0, r.now
	slow := r.now - m.slowSince
	// A core that has never been full may be many times faster than believed, and people who are told hours go away.
	known := r.capacity.proven || r.capacity.stated > 0 || r.signIns || r.messages || r.provider.binds || m.windows > 0
	// The mean keeps the pace from before the line became slow, or closed: a flood of debits may be what closes it.
	if (!r.closed && r.capacity.known || known && m.windows >= paceAfter) && (slow <= length || slow > paceMean) {
		m.measured = min(m.measured+1, int(paceMean/paceWindow))
		m.mean += (pace - m.mean) / float64(m.measured)
	}
	if r.messages || r.provider.binds { // the limit was there before it showed, so no recovery is to be expected
		m.mean = min(m.mean, max(pace, m.perSecond))
	}
	if !r.closed || !known {
		m.slowSince = r.now
		return
	}
	if m.windows++; m.windows < paceAfter {
		return
	}
	gain := max(1-math.Exp(-length.Seconds()/paceSmooth.Seconds()), 1/float64(m.windows-paceAfter+1))
	m.perSecond += gain * (pace - m.perSecond)
	m.perSecond = min(m.perSecond, paceLag*r.lasting) // an average takes half a minute to forget a pace that was many times higher
	if m.perSecond >= paceSlow*m.mean || m.measured < paceUsual {
		m.slowSince = r.now
	}
}

// Pace returns the expected pace, or the zero Pace if the core had stopped when the line closed. A line that has become
// slow is expected to stay slow for one and a half times as long as it has been slow: a moment's slowness may be over
// in a moment, and the longer it has lasted, the longer it will last.
func (r *Room) Pace() Pace {
	m, called := &r.pace, 1/(1-r.noShows)
	if m.windows < paceAfter {
		switch {
		case r.halted:
			return Pace{}
		case m.told.PerSecond > 0 && !m.told.Guessed:
			return m.told
		}
		return Pace{PerSecond: r.lasting * called, Guessed: true}
	}
	p := Pace{PerSecond: m.perSecond * called}
	if m.slow() {
		p.SlowFor = min(time.Duration(paceLasts*float64(r.now-m.slowSince)), WaitKnownMax)
		p.Then = m.mean * called
	}
	p.Turns = r.abandonment.turns(&p)
	return p
}
