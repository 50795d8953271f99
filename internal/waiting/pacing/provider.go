package pacing

import "time"

// Constants of the identity provider's rate, tuned in the simulation of provider_test.go.
const (
	providerUtilisation = 0.95 // The largest part of the stated rate that is sent.
	providerIncrease    = 0.01 // The part of the stated rate by which the rate rises each second.
	providerFloor       = 0.02 // The part of the stated rate that is always sent, to learn when trips are quick again.
	providerProbeRate   = 0.2  // Departures per second that are always sent, however low the stated rate.
	providerSlowWait    = 5.0  // From a wait of so many seconds on, the rate follows the returns.
	providerDownAfter   = 60.0 // After a silence of so many seconds, the provider counts as down.
	providerLag         = 2.0  // The estimate of the provider's capacity follows the returns within so many seconds' worth.
	returnsWindow       = 3.0  // Seconds over which returns are averaged.
	departuresWindow    = 8.0  // Seconds over which departures are averaged: about a trip.
)

// Constants of the token bucket of departures.
const (
	// The bucket holds bucketDepth seconds' worth of the stated rate, and bucketExtra departures for those who were called
	// together by chance.
	bucketDepth   = 4.0
	bucketExtra   = 20.0
	bucketDebtMax = 10.0                   // The bucket can owe so many seconds' worth, because nodes hear late that it is empty.
	bucketPeriod  = 250 * time.Millisecond // A bucket that runs low is open for only a part of each period.
)

// Provider is the bank's identity provider. Unlike a Step it reports no backlog, which shows only in the time that
// customers take to return from it.
type Provider struct {
	PerSecond float64 // Sign-ins a second that the provider can spare, according to an operator; 0 if it is not paced.
	Down      bool    // Most nodes cannot reach the provider.
}

// providerLimiter decides how many customers a second are sent to the identity provider.
//
// The line calls as many as lead to that rate. Customers whom the line has not paced, as after an outage, meet a token
// bucket of departures. While that runs low the line calls fewer, so that those who are held go first.
type providerLimiter struct {
	Provider
	capacity float64 // Departures per second while trips are quick.
	rate     float64 // Departures per second now.
	tokens   float64 // Customers who may depart now. It is negative if too many have.

	trips      tripTimes
	returns    eventRate
	departures eventRate
	unanswered float64 // Departures since the last return.
	silentFor  float64 // Seconds for which more than providerSlowWait seconds' worth of departures have been unanswered.
	share      departingShare
}

// set takes the provider's state. A new rate is believed until trips say otherwise.
func (p *providerLimiter) set(next Provider) {
	if !validRate(next.PerSecond) {
		next.PerSecond = 0
	}
	was := p.PerSecond
	p.Provider = next
	if next.PerSecond == was {
		return
	}
	p.capacity = providerUtilisation * p.PerSecond
	p.rate = p.capacity
	if was == 0 {
		p.tokens = p.depth() / 2
		p.unanswered = 0
		p.share.assumeDeparted(sharePrior * p.PerSecond)
	}
}

// resume goes on with the flows per second that an earlier leader called. The provider may be slow already, which the
// first trips cannot show, or few customers may go there.
func (p *providerLimiter) resume(flows float64) {
	if p.PerSecond == 0 {
		return
	}
	p.capacity = clamp(flows, p.floor(), p.capacity)
	p.rate = p.capacity
	p.share.admitted = p.share.departed * max(flows/p.capacity, 1)
	p.share.recent = flows * shareLag
}

func (p *providerLimiter) depth() float64 { return bucketDepth*p.PerSecond + bucketExtra }

func (p *providerLimiter) floor() float64 {
	return min(max(providerFloor*p.PerSecond, providerProbeRate), providerUtilisation*p.PerSecond)
}

// silence returns the seconds' worth of departures since the last return. Unlike the time since then, it
// stays low while few come.
func (p *providerLimiter) silence() float64 { return p.unanswered / p.PerSecond }

// wait estimates for how many seconds a customer who departs now waits at the provider. Those who return joined its queue
// when that was shorter, by the ratio of departures to returns.
func (p *providerLimiter) wait() float64 {
	growth := max(p.departures.perSecond/max(p.returns.perSecond, 1), 1)
	return p.trips.delay()*growth + p.silence()
}

// unavailable reports whether waiting in line for the provider would be of no use.
func (p *providerLimiter) unavailable() bool { return p.Down || p.silentFor > providerDownAfter }

// full reports whether departures are held now. In the time until the leader hears of them, thousands who retry would far
// overdraw the bucket. So its last quarter is open only for a part of each bucketPeriod, which shrinks with the tokens.
func (p *providerLimiter) full(now Time) bool {
	if p.PerSecond == 0 {
		return false
	}
	quartersLeft := 4 * p.tokens / p.depth()
	phase := float64(now%bucketPeriod) / float64(bucketPeriod)
	return p.tokens < 1 || quartersLeft*quartersLeft < phase
}

// advance moves the time on by dt seconds, and sets the rate.
func (p *providerLimiter) advance(now Time, dt float64) {
	if dt <= 0 {
		return
	}
	p.share.advance(dt)
	returned := p.returns.pending
	p.returns.advance(dt, returnsWindow)
	p.departures.advance(dt, departuresWindow)
	if p.silentFor > 0 { // Slow trips become normal only while customers return.
		p.trips.slowFor = 0
	}
	p.trips.advance(now, dt)
	if p.PerSecond == 0 {
		return
	}
	if p.Down { // When it is back, all begins as usual, with no more saved up than the line needs.
		p.unanswered = 0
		p.tokens = min(p.tokens, p.depth()/2)
	}
	if p.silence() > providerSlowWait {
		p.silentFor += dt
	} else {
		p.silentFor = 0
	}
	if p.silentFor > providerDownAfter { // The line is let in, and what was saved up would all go to a provider that does not answer.
		p.tokens = min(p.tokens, bucketExtra)
	}

	if p.trips.delay() > providerSlowWait { // It has a backlog, so the returns show what it can do. A silence shows nothing.
		p.capacity += smoothingGain(returned, providerLag*p.PerSecond) * (p.returns.perSecond - p.capacity)
	} else if p.silentFor == 0 {
		p.capacity += providerIncrease * p.PerSecond * dt
	}
	p.capacity = clamp(p.capacity, p.floor(), providerUtilisation*p.PerSecond)
	p.rate = p.capacity
	if wait := p.wait(); wait > providerSlowWait {
		p.rate = clamp(p.returns.perSecond*(stepFactorMax-wait/stepDrainTime.Seconds()), p.floor(), p.capacity)
	}
	p.tokens = clamp(p.tokens+p.rate*dt, -bucketDebtMax*p.PerSecond, p.depth())
}

// limit returns how many flows per second the provider allows.
func (p *providerLimiter) limit() flowLimit {
	if p.PerSecond == 0 || p.unavailable() {
		return unlimited()
	}
	share := max(p.share.ratio(), stepShareMin)
	factor := clamp(2*p.tokens/p.depth(), stepFactorMin, 1) // It falls once the bucket is half empty.
	return flowLimit{sustainable: p.capacity / share, now: factor * p.rate / share}
}

// Departed records how many customers were sent to the identity provider, and how many in all were admitted, in their turn or
// through an open line. The ratio of the two is the part of the flows that needs the provider.
func (r *Room) Departed(departed, admitted float64) {
	p := &r.provider
	p.tokens -= departed
	p.unanswered += departed
	p.departures.pending += departed
	p.share.departed += departed
	if !p.unavailable() { // Otherwise it does not show who would go there.
		p.share.recent += admitted
	}
}

// Returned records that a customer has come back from the identity provider; after is the time since the departure.
func (r *Room) Returned(after time.Duration) {
	p := &r.provider
	p.unanswered = 0
	p.returns.pending++
	p.trips.add(r.now, after)
}

// ProviderFull reports whether no more customers may be sent to the identity provider now, even if they were admitted.
func (r *Room) ProviderFull() bool { return r.provider.full(r.now) }
