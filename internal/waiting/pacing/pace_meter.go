package pacing

import "time"

// Constants of the line's pace.
const (
	paceWindow    = 2 * time.Second // The pace is measured in windows of this length.
	paceSmoothing = 8 * time.Second // The time over which the windows are averaged.
	paceWarmUp    = 3               // Windows before a pace is known, since other work has to show what it takes.
	paceFactorMax = 1.25            // The highest pace, as a multiple of the present sustainable rate.

	baselineWarmUp = 8               // Windows before the baseline counts, since the first estimates of the capacity overshoot.
	baselineMemory = 3 * time.Minute // The time over which the baseline is averaged. A line that is slow for longer stays so.
	slowRatio      = 0.8             // A line is slow below this part of the baseline.
	slowOutlook    = 1.5             // A slow line is expected to stay so for this multiple of the time that it has been slow.
)

// paceMeter tracks the pace that the line will keep, from which customers are told how long they wait. This is not the
// present rate of calls, which is higher while few customers are inside.
type paceMeter struct {
	inherited       Pace    // What an earlier leader expected. It holds until perSecond is known.
	perSecond       float64 // The sustainable rate, smoothed.
	baseline        float64 // The mean of the sustainable rate over minutes in which the line was not slow.
	baselineWindows int     // The number of windows in the baseline.
	slowSince       Time    // The end of the last window in which the line was not slow.
	windowFlows     float64 // Flows that could have been carried in the present window.
	windowStart     Time
	windows         int // The number of windows that were measured since the line closed.
}

// restart begins anew when the line closes. The baseline stays.
func (m *paceMeter) restart(now Time) {
	*m = paceMeter{baseline: m.baseline, baselineWindows: m.baselineWindows, windowStart: now, slowSince: now}
}

// slow reports whether the last window found the line slow. Any other line keeps its pace, even if the baseline is higher.
func (m *paceMeter) slow() bool { return m.slowSince < m.windowStart }

// measurePace counts the last dt seconds.
func (r *Room) measurePace(dt float64) {
	m := &r.pace
	if r.halted {
		return
	}
	m.windowFlows += dt * r.sustainableRate
	length := r.now - m.windowStart
	if length < paceWindow {
		return
	}
	pace := m.windowFlows / length.Seconds()
	m.windowFlows = 0
	m.windowStart = r.now

	// A core that has never been full may be many times faster than believed, and people who are told hours go away.
	known := r.capacity.everSaturated || r.capacity.stated > 0 || r.limitedBy != byCore || m.windows > 0
	knownWhileOpen := !r.closed && r.capacity.known
	warmedUp := known && m.windows >= paceWarmUp
	reliable := knownWhileOpen || warmedUp
	// The baseline keeps the pace from before the line became slow, or closed: a flood of debits may be what closes it.
	slowFor := r.now - m.slowSince
	usual := slowFor <= length || slowFor > baselineMemory
	if reliable && usual {
		m.baselineWindows = min(m.baselineWindows+1, int(baselineMemory/paceWindow))
		m.baseline += (pace - m.baseline) / float64(m.baselineWindows)
	}
	if r.limitedBy == byMessages || r.limitedBy == byProvider { // The limit was there before it showed, so no recovery is to be expected.
		m.baseline = min(m.baseline, max(pace, m.perSecond))
	}
	if !r.closed || !known {
		m.slowSince = r.now
		return
	}
	m.windows++
	if m.windows < paceWarmUp {
		return
	}
	gain := max(smoothingGain(length.Seconds(), paceSmoothing.Seconds()), 1/float64(m.windows-paceWarmUp+1))
	m.perSecond += gain * (pace - m.perSecond)
	// An average takes half a minute to forget a pace that was many times higher.
	m.perSecond = min(m.perSecond, paceFactorMax*r.sustainableRate)
	if m.perSecond >= slowRatio*m.baseline || m.baselineWindows < baselineWarmUp {
		m.slowSince = r.now
	}
}

// Pace returns the expected pace, or the zero Pace if the core had stopped when the line closed. A line that has become
// slow is expected to stay slow for one and a half times as long as it has been slow: a moment's slowness may be over
// in a moment, and the longer it has lasted, the longer it will last.
func (r *Room) Pace() Pace {
	m := &r.pace
	callsPerFlow := 1 / (1 - r.noShowRatio)
	if m.windows < paceWarmUp {
		switch {
		case r.halted:
			return Pace{}
		case m.inherited.PerSecond > 0 && !m.inherited.Guessed:
			return m.inherited
		}
		return Pace{PerSecond: r.sustainableRate * callsPerFlow, Guessed: true}
	}
	p := Pace{PerSecond: m.perSecond * callsPerFlow}
	if m.slow() {
		p.SlowFor = min(time.Duration(slowOutlook*float64(r.now-m.slowSince)), WaitKnownMax)
		p.Then = m.baseline * callsPerFlow
	}
	p.Turns = r.abandonment.turns(&p)
	return p
}
