package pacing

import (
	"math"
	"slices"
	"time"
)

// Constants of the identity provider's pace, tuned in the simulation of its tests. Times without a type are in seconds.
const (
	providerUse      = 0.95 // part of the stated rate that is sent at most
	providerRise     = 0.01 // part of the stated rate by which the pace rises each second
	providerFloor    = 0.02 // part of it that is always sent, to learn when trips are quick again
	providerProbes   = 0.2  // departures per second that are always sent, however low the stated rate
	providerSlow     = 5.0  // the wait from which the pace follows the returns
	providerLost     = 60.0 // the silence after which the provider counts as down
	providerLearns   = 2.0  // seconds' worth of returns in which the estimate of its capacity follows them
	returnsSmooth    = 3.0
	departuresSmooth = 8.0 // about a trip

	// The bucket holds bucketDepth seconds' worth of the stated rate and bucketExtra departures, for those who were called
	// together by chance. Nodes hear late that it is empty, so it can owe up to bucketDebt seconds' worth.
	bucketDepth, bucketExtra, bucketDebt = 4.0, 20.0, 10.0
	bucketPulse                          = 250 * time.Millisecond

	tripsOver          = 5 * time.Second
	tripsMin, tripsMax = 30, 512
	tripsEvery         = 0.5  // between two estimates
	tripsQuick         = 0.1  // the quantile that is watched; slow typists do not move it
	tripsWarm          = 10.0 // for so long the first estimates are too low, since the quickest return first
	normalFalls        = 10.0 // time constant, so that the first returns of a rush do not become normal
	normalAfter        = 90.0 // trips that stay slow for so long, whatever the pace, are normal

	shareLag    = 3.0   // from the admission to the departure
	shareOver   = 20.0  // memory of the share
	sharePeople = 128.0 // it is never shorter than so many customers, so a quiet night forgets nothing
	sharePrior  = 2.0   // seconds' worth of customers who are assumed to have departed at first
)

// Provider is the bank's identity provider. Unlike a Step it reports no backlog, which shows only in the time that
// customers take to return from it.
type Provider struct {
	PerSecond float64 // sign-ins that it can spare according to an operator; 0: it is not paced
	Down      bool    // most nodes cannot reach it
}

// providerPace decides how many customers a second are sent to the identity provider.
//
// The line calls as many as lead to that pace. Customers whom the line has not paced, as after an outage, meet a token
// bucket of departures. While that runs low the line calls fewer, so that those who are held go first.
type providerPace struct {
	Provider
	capacity float64 // departures per second while trips are quick
	pace     float64 // departures per second now
	tokens   float64
	binds    bool // it limits the room's rate

	trips      tripTimes
	returns    eventRate
	departures eventRate
	unanswered float64 // departures since the last return
	silentFor  float64 // seconds since those became too many
	share      departingShare
}

// set takes the provider's state. A new rate is believed until trips say otherwise.
func (p *providerPace) set(next Provider) {
	if !sound(next.PerSecond) {
		next.PerSecond = 0
	}
	was := p.PerSecond
	p.Provider = next
	if next.PerSecond == was {
		return
	}
	p.capacity = providerUse * p.PerSecond
	p.pace = p.capacity
	if was == 0 {
		p.tokens = p.depth() / 2
		p.unanswered = 0
		p.share.assume(sharePrior * p.PerSecond)
	}
}

// resume goes on with the flows per second that an earlier leader called. The provider may be slow already, which the
// first trips cannot show, or few customers may go there.
func (p *providerPace) resume(flows float64) {
	if p.PerSecond == 0 {
		return
	}
	p.capacity = clamp(flows, p.floor(), p.capacity)
	p.pace = p.capacity
	p.share.admitted = p.share.departed * max(flows/p.capacity, 1)
	p.share.recent = flows * shareLag
}

func (p *providerPace) depth() float64 { return bucketDepth*p.PerSecond + bucketExtra }

func (p *providerPace) floor() float64 {
	return min(max(providerFloor*p.PerSecond, providerProbes), providerUse*p.PerSecond)
}

// silence returns the seconds' worth of customers who have left since the last return. Unlike the time since then, it
// stays low while few come.
func (p *providerPace) silence() float64 { return p.unanswered / p.PerSecond }

// wait estimates for how many seconds a customer who leaves now waits at the provider. Those who return joined its queue
// when that was shorter, by the ratio of departures to returns.
func (p *providerPace) wait() float64 {
	growth := max(p.departures.perSecond/max(p.returns.perSecond, 1), 1)
	return p.trips.delay()*growth + p.silence()
}

// absent reports whether waiting in line for the provider would be of no use.
func (p *providerPace) absent() bool { return p.Down || p.silentFor > providerLost }

// full reports whether departures are held now. In the time until the leader hears of them, thousands who retry would far
// overdraw the bucket. So its last quarter is open only for a part of each bucketPulse, which shrinks with the tokens.
func (p *providerPace) full(now Time) bool {
	if p.PerSecond == 0 {
		return false
	}
	left := 4 * p.tokens / p.depth()
	return p.tokens < 1 || left*left < float64(now%bucketPulse)/float64(bucketPulse)
}

// pass advances the time by dt seconds, and sets the pace.
func (p *providerPace) pass(now Time, dt float64) {
	if dt <= 0 {
		return
	}
	p.share.pass(dt)
	returned := p.returns.pending
	p.returns.pass(dt, returnsSmooth)
	p.departures.pass(dt, departuresSmooth)
	if p.silentFor > 0 { // slow trips become normal only while customers return
		p.trips.slowFor = 0
	}
	p.trips.pass(now, dt)
	if p.PerSecond == 0 {
		return
	}
	if p.Down { // so all begins as usual when it is back, and with no more saved up than the line needs
		p.unanswered = 0
		p.tokens = min(p.tokens, p.depth()/2)
	}
	if p.silence() > providerSlow {
		p.silentFor += dt
	} else {
		p.silentFor = 0
	}
	if p.silentFor > providerLost { // the line is let in, and what was saved up would all go to a provider that does not answer
		p.tokens = min(p.tokens, bucketExtra)
	}

	if p.trips.delay() > providerSlow { // it has a backlog, so the returns show what it can do. A silence shows nothing
		p.capacity += (1 - math.Exp(-returned/(providerLearns*p.PerSecond))) * (p.returns.perSecond - p.capacity)
	} else if p.silentFor == 0 {
		p.capacity += providerRise * p.PerSecond * dt
	}
	p.capacity = clamp(p.capacity, p.floor(), providerUse*p.PerSecond)
	p.pace = p.capacity
	if wait := p.wait(); wait > providerSlow {
		p.pace = clamp(p.returns.perSecond*(stepMore-wait/stepDrain.Seconds()), p.floor(), p.capacity)
	}
	p.tokens = clamp(p.tokens+p.pace*dt, -bucketDebt*p.PerSecond, p.depth())
}

// limit returns how many flows per second the provider allows.
func (p *providerPace) limit() flowLimit {
	if p.PerSecond == 0 || p.absent() {
		return flowLimit{math.Inf(1), math.Inf(1)}
	}
	share := max(p.share.part(), stepShareMin)
	unheld := clamp(2*p.tokens/p.depth(), stepLeast, 1)
	return flowLimit{p.capacity / share, unheld * p.pace / share}
}

// Departed records that customers were sent to the identity provider, and that others or the same were admitted in their
// turn or through an open line.
func (r *Room) Departed(departed, admitted float64) {
	p := &r.provider
	p.tokens -= departed
	p.unanswered += departed
	p.departures.pending += departed
	p.share.departed += departed
	if !p.absent() { // otherwise it does not show who would go there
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

// tripTimes tells a queue at the provider from the time that people take to type.
type tripTimes struct {
	recent  [tripsMax]trip // a ring; with a slice, Room would not be comparable
	oldest  int
	count   int
	quick   float64 // seconds that the quickest of them took
	normal  float64 // the same without a queue
	age     float64 // seconds since the first estimate
	stale   float64 // seconds since the last one
	slowFor float64
}

type trip struct {
	ended Time
	took  time.Duration
}

func (t *tripTimes) add(now Time, took time.Duration) {
	if t.count == tripsMax {
		t.dropOldest()
	}
	*t.at(t.count) = trip{now, max(took, 0)}
	t.count++
}

// at returns the trip that has i older ones.
func (t *tripTimes) at(i int) *trip { return &t.recent[(t.oldest+i)%tripsMax] }

func (t *tripTimes) dropOldest() {
	t.oldest = (t.oldest + 1) % tripsMax
	t.count--
}

// delay returns by how many seconds trips take longer than is normal.
func (t *tripTimes) delay() float64 { return max(t.quick-t.normal, 0) }

func (t *tripTimes) pass(now Time, dt float64) {
	t.stale += dt
	if t.count < tripsMin {
		t.stale = 0
	}
	if t.stale < tripsEvery {
		return
	}
	for t.count > tripsMin && now-t.at(0).ended > tripsOver {
		t.dropOldest()
	}
	took := make([]time.Duration, t.count)
	for i := range took {
		took[i] = t.at(i).took
	}
	slices.Sort(took)
	t.quick = took[int(tripsQuick*float64(len(took)))].Seconds()

	t.age += t.stale
	if t.delay() > providerSlow {
		t.slowFor += t.stale
	} else {
		t.slowFor = 0
	}
	if t.age < tripsWarm || t.slowFor > normalAfter {
		t.normal = t.quick
	}
	t.normal -= (1 - math.Exp(-t.stale/normalFalls)) * max(t.normal-t.quick, 0)
	t.stale = 0
}

// departingShare measures the part of the admitted customers who go to the identity provider.
type departingShare struct {
	recent   float64 // admitted customers who count only after shareLag, or a rush would seem to begin with nobody going there
	admitted float64
	departed float64
}

// assume counts customers who have all departed.
func (s *departingShare) assume(n float64) {
	s.admitted += n
	s.departed += n
}

func (s *departingShare) pass(dt float64) {
	due := (1 - math.Exp(-dt/shareLag)) * s.recent
	s.recent -= due
	s.admitted += due
	s.departed = min(s.departed, s.admitted+s.recent) // those who were held would otherwise count for long
	if s.admitted > sharePeople {
		kept := math.Exp(-dt / shareOver)
		s.admitted *= kept
		s.departed *= kept
	}
}

// part is 0 in a bank without a provider.
func (s *departingShare) part() float64 { return min(s.departed/max(s.admitted, 1), 1) }
