package gate

import (
	"math"
	"time"
)

// Constants of dropDetector.
const (
	dropInterval  = 500 * time.Millisecond // length of an interval: twice the shortest silence that makes a stall
	dropGain      = 0.1
	dropWarmUp    = 4   // intervals before there is a usual rate
	dropSaturated = 0.8 // part of an interval in which all seats must be wanted
	// The core has changed if it does less than dropRatio of the usual, and this is dropSigmas standard errors below
	// it.
	dropRatio       = 0.5
	dropSigmas      = 4.0
	dropError       = 0.2  // error of an interval's sample beyond chance: the drop has come at some time in the interval
	calibrationGain = 0.07 // about as long a memory as dropGain gives
)

// dropDetector counts the answered work every half second, to detect a sudden drop. A probe window tells more, but only
// after its calls have been answered. If the core becomes much slower in the meantime, that takes seconds, during which
// far too many calls are inside.
type dropDetector struct {
	since      Time
	answered   float64       // debits
	inFlightNs int64         // what limitSearch.inFlightNs was when the interval began
	wanted     time.Duration // in which every seat was taken or a call waited
	usual      float64       // debits answered per ns, moving average
	intervals  int           // intervals in this average
	work       float64       // what probe windows usually read, which is not quite the logarithm of usual: see latencyHistogram; 0: none has yet
}

// restart discards the present interval and begins a new one.
func (p *dropDetector) restart(now Time, inFlightNs int64) {
	*p = dropDetector{since: now, inFlightNs: inFlightNs, usual: p.usual, intervals: p.intervals, work: p.work}
}

// calibrate records the work that a probe window has read while the seats were full.
func (p *dropDetector) calibrate(work float64) {
	if p.work == 0 || p.intervals < dropWarmUp {
		p.work = work
	}
	p.work += calibrationGain * (work - p.work)
}

// due reports whether it is time for the next interval.
func (p *dropDetector) due(now Time) bool { return now >= p.ends() }

func (p *dropDetector) ends() Time { return p.since + dropInterval }

// check ends an interval and reports whether much less was answered in it than usual. If so, it also returns what a probe
// window would have read, and starts to learn the usual rate anew.
func (p *dropDetector) check(now Time, inFlightNs int64) (r sample, dropped bool) {
	length := float64(now - p.since)
	rate, inside := p.answered/length, max(float64(inFlightNs-p.inFlightNs)/length, 1)
	wanted := float64(p.wanted) > dropSaturated*length
	p.restart(now, inFlightNs)
	switch {
	case !wanted: // the rate shows what was asked for, not what can be done
	case p.intervals >= dropWarmUp && p.work != 0 && rate > 0 && rate < p.usual*min(dropRatio, 1-dropSigmas/math.Sqrt(p.usual*length)):
		p.intervals = 0
		p.work += math.Log(rate / p.usual)
		return sample{math.Log(inside), p.work, dropError*dropError + 1/(rate*length)}, true
	default:
		p.intervals++
		p.usual += max(dropGain, 1/float64(p.intervals)) * (rate - p.usual)
	}
	return sample{}, false
}

// followDrop moves the limit if the core does much less. The probe windows under way began with another core.
func (s *limitSearch) followDrop(ceiling *ceilings) limitChange {
	if !s.drops.due(s.last) {
		return limitChange{}
	}
	r, dropped := s.drops.check(s.last, s.inFlightNs)
	if !dropped {
		return limitChange{}
	}
	s.slowness = math.Exp(r.slowness())
	s.learn(r)
	c := s.choose(s.best, r, true, ceiling)
	if c.seats < s.best {
		c.reason = limitDrop
	}
	c.window = discardWindows
	return c
}
