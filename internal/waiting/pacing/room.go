package pacing

import (
	"math"
	"time"
)

// Constants of the waiting room, tuned in simulation (bench/sim). "Seconds' worth" is what can be carried in that time.
const (
	// Confirmations that should wait for seats, so that the core does not idle when fewer customers confirm than expected,
	// and the bounds of that in seconds' worth. Each customer waits for about that long.
	queueTarget, queueTargetMin, queueTargetMax = 20.0, 0.3, 1.0

	queueFull   = 0.7  // part of that queue that shows the core to be full
	queueCloses = 3.0  // the queue that an open room allows for
	coldInside  = 20.0 // further customers who may be inside while the core is unknown

	// How sharply the rate of calls falls when more customers are inside than planned, and rises when fewer are.
	roomFeedback = 4.0
	roomMore     = 2.0  // multiple of the lasting rate that is called at most
	roomTries    = 1.0  // customers called per second while the core has stopped answering and nobody asks it
	signInUse    = 0.95 // part of the password-checking capacity that is handed out

	// Customers who come together confirm together, however many may be inside. So they come in at no more than pacedMore
	// times the lasting rate, once they are ahead of that by pacedAhead seconds' worth and pacedFrom customers.
	pacedMore, pacedAhead, pacedFrom = 1.2, 7.0, 80.0

	// A room saves up roomBurst seconds' worth of calls, but at least roomBurstMin. That must outlast a move of the line
	// and its commit, or turns are lost.
	roomBurst    = 0.3
	roomBurstMin = 2.0
	roomHandful  = 4.0         // customers who never close it
	roomAtOnce   = 0.6         // seconds' worth of sign-ins that may come in on credit
	roomCalm     = time.Second // it opens when for so long all who wait could have been called at once
	othersSmooth = 1.5         // seconds over which other work is averaged

	// Gain per second. It is low because a customer who is only late still comes, and by then others have been called
	// instead.
	noShowGain    = 0.3
	noShowMax     = 0.9  // the largest part of the called customers that is expected to stay away
	noticePrior   = 2.0  // seconds that a called customer takes to notice it
	noticeMax     = 10.0 // seconds that a called customer is expected to take at most
	noticeKept    = 0.9  // per second: a memory of ten, since people who leave a line stand beside others who leave it
	goOnPrior     = 0.9
	goOnKept      = 0.9917 // per second: a memory of two minutes
	survivalPrior = 20.0   // people that a prior counts for
	// Seconds. If this prior is too short, the core idles at the start of a first rush; if it is too long, the first customers queue.
	typingPrior = 9.0
	// Each second of typing shortens the time that is still expected by typingProgress seconds, down to typingLeftMin.
	typingProgress, typingLeftMin = 1.0 / 3, 3.0
	goneAfter                     = 4.0 // multiple of the mean time after which a customer who has not confirmed has probably left
)

// The redirect share is the part of the core's capacity that customers' flows get, however many express debits want it.
const (
	RedirectShareMin = 0.05 // the line must keep moving; also the share of a new Room
	RedirectShareMax = 0.95
)

// Room is the waiting room. It decides when new customers have to wait outside, and how many of those who wait are called
// in. A customer who has been let in never waits outside again, and the confirmation may wait at the gate for long. So
// the room need not be exact. It keeps
//
//	capacity × (notice + typing) + queueTarget
//
// customers inside, counting those who were called and those who queue (Little's law). An error in the capacity only
// makes the queue longer or shorter, and a longer queue makes the room call fewer.
//
// While the room is open, customers come in freely, on credit, and the room is told afterwards. So a bank that is not
// overloaded spends nothing on it. The room closes when more are inside than the core can carry. From then on
// Due says how many waiting customers to call. A called customer who arrives has Knocked and Came in. The room calls
// others in place of those who do not come.
//
// Room does not know who waits. The journal keeps the line.
//
// Like the gate, Room is a pure state machine and not safe for concurrent use. Its times are those of the gate.
type Room struct {
	cost     FlowCost
	now      Time
	begun    bool
	closed   bool
	owing    bool // the room still has to make up for customers who came in on credit
	halted   bool // the core has stopped answering
	answered Time // the last time when it had not
	seats    int  // the limit
	calm     Time // the last time when the room could not have opened

	capacity capacityEstimate
	share    float64  // the redirect share
	others   workRate // work that belongs to no flow
	resolves workRate // see Load
	lasting  float64  // flows per second that could be carried forever, regardless of who is inside now
	rate     float64  // flows per second that may begin now
	signIns  bool     // rate is limited by the checking of passwords
	messages bool     // rate is limited by the message gateway
	tokens   float64  // flows that may begin now; negative: they came in on credit
	ahead    float64  // customers who came in or were called beyond the paced rate

	calls       survivalCurve // from the call to the arrival
	flows       survivalCurve // from coming in to the confirmation
	noShows     float64       // part of the called customers who do not come
	abandonment abandonment   // those who wait in line
	pending     float64       // called customers who have arrived and are not yet in
	queued      float64       // confirmations that wait for seats
	steps       Steps
	leavers     struct{ passwords, messages leavers }
	passkeys    passkeyFlows
	passwords   passwordFlows
	provider    providerPace
	pace        paceMeter
}

// NewRoom returns an open room with the lowest redirect share.
func NewRoom(cost FlowCost) *Room {
	r := &Room{
		cost: cost, tokens: roomBurstMin, share: RedirectShareMin, capacity: capacityEstimate{perSecond: coldRate},
		calls: survivalCurve{part: 1, after: noticePrior, weight: survivalPrior, kept: noticeKept},
		flows: survivalCurve{part: goOnPrior, after: typingPrior, weight: survivalPrior, kept: goOnKept, later: true},
	}
	r.calls.learn()
	r.flows.learn()
	return r
}

// SetRedirectShare sets the part of the capacity that the room plans with while express debits want all of it. A share
// outside RedirectShareMin to RedirectShareMax counts as the nearest value in range. The gate should guarantee the rest
// to Express, because confirmations usually wait there. Neither side keeps what it does not use.
func (r *Room) SetRedirectShare(share float64) {
	r.share = clamp(share, RedirectShareMin, RedirectShareMax)
}

// Pass advances the time to now. load is the gate's present load, waiting the number of customers who have not been
// called yet, and signIns how many passwords per second all nodes together can check, or 0 if that is not known or
// SetSteps tells it.
func (r *Room) Pass(now Time, load Load, waiting int, signIns float64) {
	if !r.begun {
		r.begun, r.now, r.calm, r.answered, r.pace.windowAt = true, now, now, now, now
		r.calls.second, r.flows.second = int64(now/time.Second), int64(now/time.Second)
	}
	dt := (max(now, r.now) - r.now).Seconds()
	r.now = max(now, r.now)
	r.turn()
	if r.halted, r.seats = load.Halted, load.Seats; !r.halted {
		r.answered = r.now
	}
	r.capacity.see(dt, &load)
	r.others.see(load.Others-load.Unsent, dt, othersSmooth)
	r.resolves.see(load.Resolves, dt, othersSmooth)
	r.ahead = max(r.ahead-pacedMore*r.lasting*dt, 0)
	r.provider.pass(r.now, dt)
	passwords, messages := r.stepLimits(dt, signIns)
	crowded := r.plan(&load, passwords, messages)
	bySteps := min(passwords.now, messages.now, r.provider.limit().now)
	r.passkeys.pass(dt, r.closed)
	r.passwords.pass(dt)
	refill := r.rate
	if !r.closed { // the credit is that of the steps; the core's is the number inside
		refill = min(bySteps, math.MaxInt32)
	}
	if most := max(roomBurstMin, roomBurst*r.rate); r.tokens < most || !r.closed { // savings must not hide a new limit
		r.tokens = min(r.tokens+refill*dt, most)
	}
	r.measure(dt)
	r.judge(waiting, crowded || -r.tokens > max(roomAtOnce*bySteps, roomHandful))
}

// plan sets how many flows may begin per second. It reports whether more customers have come in than an open room allows.
func (r *Room) plan(l *Load, passwords, messages flowLimit) (crowded bool) {
	cost := &r.cost
	carried := r.free(l) / max(cost.SignIn+cost.View+r.flows.goOn*cost.Confirm, divisorMin)
	confirms := carried * r.flows.goOn
	r.queued = l.FlowQueue / max(cost.Confirm, divisorMin)
	target := clamp(queueTarget/confirms, queueTargetMin, queueTargetMax)
	if r.queued > max(queueFull*target*confirms, roomHandful) && l.Done > 0 && !l.Halted && !l.Climbs {
		r.capacity.wasFull(r.flows.mean)
	}
	unpaid := r.flows.ready(r.now) + r.queued
	inside := unpaid + r.flows.goOn*(r.calls.ready(r.now)+r.pending)
	r.ahead = min(r.ahead, inside)    // whoever has paid is in nobody's way
	typing := confirms * r.flows.mean // customers who are typing while the core is full
	if !r.capacity.known {
		typing += coldInside
	}
	more, paced := roomMore, r.capacity.known && r.ahead > pacedAhead*carried+pacedFrom
	if paced {
		more = pacedMore
	}
	allowed, wanted := max(typing+confirms*queueCloses, roomHandful), carried
	if r.closed {
		window := typing + confirms*(r.notice()+target)
		wanted *= clamp(1+roomFeedback*(1-inside/window), 0, more)
	}
	r.limitBySteps(carried, wanted, passwords, messages)
	if r.halted {
		r.rate, r.signIns, r.messages, r.passkeys.spare = 0, false, false, 0
		r.provider.binds = false
		if r.closed && l.Unasked {
			r.rate = roomTries
		}
		if (r.now - r.answered).Seconds() > queueCloses {
			allowed = roomHandful
		}
	}
	return unpaid > allowed || paced
}

// free returns the work per second that is left for flows. Resolve comes before both channels, so the redirect share is
// one of what Resolve leaves.
func (r *Room) free(l *Load) float64 {
	capacity := r.capacity.planned()
	least := max(r.share*(capacity-r.resolves.perSecond), RedirectShareMin*capacity)
	if l.OtherRush { // what was admitted shows less than is wanted
		return least
	}
	return max(capacity-r.others.perSecond, least)
}

// notice returns how many seconds pass until a called customer comes in. Customers who do not come are left out.
func (r *Room) notice() float64 {
	return min(r.calls.goOn*r.calls.mean+(1-r.calls.goOn)*noticePrior, noticeMax)
}

// turn advances the counts to the present second.
func (r *Room) turn() {
	now := int64(r.now / time.Second)
	for steps := 0; r.flows.second < now && steps < cohorts; steps++ {
		r.calls.turn()
		r.flows.turn()
		r.noShows += noShowGain * (min(1-r.calls.goOn, noShowMax) - r.noShows)
	}
	r.calls.second, r.flows.second = max(r.calls.second, now), max(r.flows.second, now)
}

// judge opens and closes the room.
func (r *Room) judge(waiting int, crowded bool) {
	// Customers who came in on credit are inside and count there, so those who wait need not pay for them.
	if r.owing && waiting > 0 {
		r.tokens, r.owing = max(r.tokens, 0), false
	}
	if crowded || float64(waiting) > r.tokens { // more than can be called at once
		r.calm = r.now
	}
	switch {
	case !r.closed && crowded:
		r.close()
	case r.closed && r.now-r.calm >= roomCalm:
		r.closed = false
	}
}

// Close makes new customers wait until they are called. A new leader uses it when it finds the line closed. was is what
// the earlier leader expected of the line, or the zero Pace if that is not known. It stands in for a CoreProfile if
// there is none.
//
// Since a new leader does not know who is inside, it assumes as many as the lasting rate would
// have brought. Until it knows a pace of its own, people are told what they were told before.
func (r *Room) Close(was Pace) {
	if !r.capacity.known && sound(was.PerSecond) && r.lasting > 0 {
		r.SetCoreProfile(CoreProfile{PerSecond: r.capacity.perSecond * was.PerSecond / r.lasting})
		r.lasting = was.PerSecond
	}
	if sound(was.PerSecond) && !was.Guessed {
		r.provider.resume(was.PerSecond)
	}
	r.flows.assume(r.lasting)
	r.capacity.wasFull(r.flows.mean)
	r.close()
	r.pace.told = was
}

func (r *Room) close() {
	r.closed, r.calm = true, r.now
	r.owing = true
	r.pace.restart(r.now)
}

// Closed reports whether new customers have to wait.
func (r *Room) Closed() bool { return r.closed }

// Stand tells the room who stands in line, in up to GroupsMax groups with the oldest first, or nothing if nobody knows
// who is still there.
func (r *Room) Stand(groups []Group) { r.abandonment.see(groups) }

// Due returns how many customers to call now, without those who have left.
func (r *Room) Due() int {
	if !r.closed || r.tokens < 0 {
		return 0
	}
	return int(r.tokens / (1 - r.noShows))
}

// Called records that n customers were called. Those who are known to have left do not count; of the others, the room
// learns how many do not come.
func (r *Room) Called(n int) {
	coming := float64(n) * (1 - r.noShows)
	r.tokens, r.ahead = r.tokens-coming, r.ahead+coming
	r.calls.begin(float64(n))
}

// Entered records that n customers came in without being called, on credit.
func (r *Room) Entered(n int) {
	r.flows.begin(float64(n))
	r.ahead += float64(n)
	if !r.closed { // otherwise they are inside, and count there
		r.tokens -= float64(n)
	}
	r.passkeys.entered(float64(n), r.closed)
	if r.closed {
		r.passwords.tokens -= float64(n)
	}
}

// Knocked records that a called customer has arrived; after is the time since the call. It is used once for each customer.
func (r *Room) Knocked(after time.Duration) {
	r.calls.end(r.now - after)
	r.pending++
}

// Lets reports whether a called customer who has arrived may come in at once.
//
// Deprecated: the customer always may, because the gate's queue takes up those who are too many.
func (r *Room) Lets(after time.Duration) bool { return true }

// Came records that a customer who has Knocked has come in.
func (r *Room) Came() {
	r.flows.begin(1)
	r.pending = max(r.pending-1, 0)
}

// Left records that n customers who have Knocked have left without coming in.
func (r *Room) Left(n int) { r.pending = max(r.pending-float64(n), 0) }

// Confirmed records that a customer has reached the confirmation; after is the time since the flow began.
func (r *Room) Confirmed(after time.Duration) {
	r.flows.end(r.now - after)
}

// RoomSnapshot is the state of a room for metrics and consoles.
type RoomSnapshot struct {
	Closed  bool
	Carries float64 // flows per second that the core can carry, whoever is inside now
	Rate    float64 // flows per second that may begin now
	SignIns bool    // Rate is limited by the checking of passwords; the core could carry more
	Tokens  float64
	There   float64 // customers who wait in line and are still there; 0 if nobody knows
	NoShows float64 // part of the called customers who do not come
	GoOn    float64 // part of the flows that reach the confirmation
	Think   time.Duration
	Pace    Pace
	// Passkeys says that customers who need no password may come in without being called. They are then Entered.
	Passkeys bool
	Messages bool // Rate is limited by the message gateway; never together with SignIns

	Provider     bool    // Rate is limited by the identity provider; never together with SignIns or Messages
	ProviderPace float64 // customers per second who may be sent there; 0 if it is not paced
	ProviderSlow bool    // that is less than its stated rate allows, because trips are slow
	Passwords    bool    // like Passkeys, for customers who have a password
}

// Snapshot returns the state as of the last event.
func (r *Room) Snapshot() RoomSnapshot {
	carries := r.lasting
	if r.halted {
		carries = 0
	}
	return RoomSnapshot{
		Closed: r.closed, Carries: carries, Rate: r.rate, SignIns: r.signIns, Tokens: r.tokens, There: r.abandonment.people(), NoShows: r.noShows,
		GoOn: r.flows.goOn, Think: durationOf(r.flows.mean), Pace: r.Pace(),
		Passkeys: r.closed && r.passkeys.open(), Messages: r.messages,
		Provider: r.provider.binds, ProviderPace: r.provider.pace, ProviderSlow: r.provider.pace < providerUse*r.provider.PerSecond,
		Passwords: r.closed && r.passkeys.open() && r.passwords.open(),
	}
}

