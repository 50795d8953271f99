package verdict

import (
	"math"
	"time"
)

// StoppedNamedFor is how long traffic that has stopped is named, if it does not return.
const StoppedNamedFor = 30 * time.Minute

// ByBalancer is the Name of a finding TrafficStopped if the balancer's health checks have stopped too.
const ByBalancer = "balancer"

const (
	// A silence is judged while it is between these many seconds long. If it takes longer to become unlikely, there was too
	// little traffic to tell.
	silenceMin = 10
	silenceMax = 45
	// unlikely is the probability of a silence below which it is no chance. Every payment may be the last before a
	// silence, so this is about one false alarm in 100 million payments.
	unlikely = 1e-8
	// unlikelyUnchecked takes its place if the health checks have stopped too.
	unlikelyUnchecked = 0.05
	// ample is the number of payments in a minute from which on its last seconds show whether traffic was fading.
	ample = 200
)

// trafficStopped finds that customers have stopped coming, abruptly and after steady traffic.
func (j *judge) trafficStopped(previous Verdict) Finding {
	f := j.stillStopped(previous)
	if f.Cause == "" {
		// Anybody can open pages, so only customers who have confirmed a payment make traffic that can be missed.
		confirmed := func(s *Second) int { return s.Confirmed }
		f = stopped(j.all, visits, func(w window) int { return min(w.sum(visits), w.sum(confirmed)) }, j.checksStopped())
	}
	if f.Cause == "" && j.checksStopped() {
		// Debits come in batches, whose end means nothing by itself.
		f = stopped(j.all, func(s *Second) int { return s.Visits + s.Offered }, func(w window) int { return w.flow().Offered }, true)
	}
	if f.Cause != "" && j.checksStopped() {
		f.Name = ByBalancer
	}
	f.Level = failingIf(!j.flowing())
	return f
}

// stillStopped returns the finding of the previous verdict while nobody has come since.
func (j *judge) stillStopped(previous Verdict) Finding {
	for _, f := range previous.Findings() {
		if f.Cause != TrafficStopped {
			continue
		}
		elapsed := int(j.now.Sub(previous.At).Round(time.Second).Seconds())
		since := j.all.last(elapsed+1, j.now)
		f.Seconds += elapsed
		if since.sum(visits) == 0 && (f.Name != ByBalancer || since.sum(checks) == 0) && f.Seconds <= int(StoppedNamedFor.Seconds()) {
			return f
		}
	}
	return Finding{}
}

// checksStopped reports whether health checks came at least every five seconds for half a minute, and have then stopped.
func (j *judge) checksStopped() bool {
	const every, times = 5, 6
	silence := j.all.tail(silenceMax + 1).silence(checks)
	before := j.all[:len(j.all)-silence]
	if silence < silenceMin || silence > silenceMax || len(before) < every*times {
		return false
	}
	for i := range times {
		if before[:len(before)-i*every].tail(every).sum(checks) == 0 {
			return false
		}
	}
	return true
}

// stopped judges the silence at the end of a window against the payments before it.
func stopped(w window, came func(*Second) int, payments func(window) int, unchecked bool) Finding {
	silence := w.tail(silenceMax + 1).silence(came)
	if silence < silenceMin || silence > silenceMax {
		return Finding{}
	}
	before, limit := w[:len(w)-silence], unlikely
	if unchecked {
		limit = unlikelyUnchecked
	} else if fading(before, payments) {
		return Finding{}
	}
	for _, period := range []int{60, 30} {
		if len(before) < period {
			continue
		}
		base := before.tail(period)
		n := payments(base)
		// If n arrivals of a Poisson process fall into the period and the silence together, this is the probability that
		// none falls into the silence.
		chance := math.Pow(float64(period)/float64(period+silence), float64(n))
		if steady := 6*payments(base[:period/3]) >= n; steady && chance < limit {
			return Finding{Cause: TrafficStopped, Seconds: silence, Count: n * 60 / period}
		}
	}
	return Finding{}
}

// fading reports whether traffic had already halved by the end of a window.
func fading(w window, payments func(window) int) bool {
	halved := func(recent, longer window) bool { return 2*payments(recent)*len(longer) < payments(longer)*len(recent) }
	minute := w.tail(60)
	return halved(w.tail(shortWindow), minute) || payments(minute) < ample && halved(minute, w.tail(300))
}
