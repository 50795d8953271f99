package pacing

import (
	"math"
	"time"
)

// Constants of the token bucket, and of closing and opening.
const (
	// The bucket holds tokensDepth seconds' worth of the rate, but at least tokensDepthMin customers. That must outlast a move
	// of the line and its commit, or turns are lost.
	tokensDepth    = 0.3
	tokensDepthMin = 2.0

	debtMax     = 0.6         // An open room closes when it owes more than so many seconds' worth of the slowest step.
	overloadMin = 4.0         // So many customers never close the room, and never show the core to be full.
	openAfter   = time.Second // A closed room opens after so long without an overload, and with a token for all who wait.
)

// Constants of the estimates of what customers do.
const (
	// The gain per second of the no-show ratio. It is low because a customer who is only late still comes, and by then
	// others have been called instead.
	noShowGain = 0.3
	noShowMax  = 0.9 // The largest part of the called customers that is expected to stay away.

	noticePrior = 2.0 // Seconds that a called customer takes to notice the turn, until that is measured.
	noticeDecay = 0.9 // Factor per second on old counts of noticing. The memory is short, since people who leave stand together.

	// Seconds from coming in to the confirmation, until that is measured. If this is too short, the core idles at the start of
	// a first rush; if it is too long, the first customers queue.
	typingPrior     = 9.0
	completionPrior = 0.9    // The part of the flows that reaches the confirmation, until that is measured.
	typingDecay     = 0.9917 // Factor per second on old counts of typing: a memory of two minutes.
)

// otherWorkWindow is the time, in seconds, over which work that belongs to no flow is averaged.
const otherWorkWindow = 1.5

// The redirect share is the part of the core's capacity that customers' flows get, however many express debits want it.
const (
	RedirectShareMin = 0.05 // The lowest share, so that the line keeps moving. A new Room has it.
	RedirectShareMax = 0.95
)

// Room decides when new customers have to wait outside, and how many of those who wait are called in. A customer who has
// been let in never waits outside again, and the confirmation may wait at the gate for long. So the room need not be exact:
// an error in the capacity only makes the gate's queue longer or shorter, and a longer queue makes the room call fewer.
//
// While the room is open, customers come in freely, and the room is told afterwards that they have Entered. So a bank that is
// not overloaded spends nothing on it. While it is closed, Due says how many waiting customers to call.
//
// Room is a pure state machine and not safe for concurrent use.
type Room struct {
	cost          FlowCost
	redirectShare float64
	now           Time
	started       bool // Pass has been called.

	closed        bool
	lastCongested Time // The last time when the room could not have opened.

	seats          int  // The gate's concurrency limit.
	halted         bool // The core has stopped answering.
	lastResponsive Time // The last time when the core was not halted.
	capacity       capacityEstimate
	otherWork      workRate // Work that belongs to no flow: express debits, and the resolver's calls.
	resolverWork   workRate // The resolver's part of otherWork.

	sustainableRate float64 // Flows per second that the core and the steps could carry forever, whoever is inside now.
	rate            float64 // Flows per second that may begin now.
	limitedBy       limiter // The step that limits rate, if any.
	tokens          float64 // Flows that may begin now. It is negative if more have begun.
	forgiveDebt     bool    // Nobody has waited since the room closed, so negative tokens are yet to be written off.
	burst           float64 // Customers who came in or were called beyond pacedFactor times the sustainable rate.

	notice      survivalCurve // Follows customers from the call to their arrival.
	typing      survivalCurve // Follows customers from coming in to the confirmation.
	noShowRatio float64       // The part of the called customers who do not come.
	arrived     float64       // Called customers who have Knocked, and have not yet come in.
	abandonment abandonment
	pace        paceMeter

	steps            Steps
	passwordsSlowest bool // No step allows fewer flows than password checks do.
	passwordDropout  dropoutRatio
	messageDropout   dropoutRatio
	passkeys         passkeyFlows
	passwords        passwordFlows
	provider         providerLimiter

	backlog     Backlog
	backlogRate float64 // Debits per second that are guaranteed to the backlog.
	deferrable  deferrableFlows
}

// NewRoom returns an open room with the lowest redirect share.
func NewRoom(cost FlowCost) *Room {
	r := &Room{
		cost: cost, tokens: tokensDepthMin, redirectShare: RedirectShareMin, capacity: capacityEstimate{perSecond: coldRate},
		notice: survivalCurve{priorCompletion: 1, priorMean: noticePrior, decay: noticeDecay},
		typing: survivalCurve{priorCompletion: completionPrior, priorMean: typingPrior, decay: typingDecay, expectsLate: true},
	}
	r.notice.estimate()
	r.typing.estimate()
	r.deferrable.typing = r.typing
	r.deferrable.stepTokens = overloadMin
	return r
}

// SetRedirectShare sets the part of the capacity that the room plans with while express debits want all of it. A share
// outside RedirectShareMin to RedirectShareMax counts as the nearest value in range. The gate should guarantee the rest
// to Express, because confirmations usually wait there. Neither side keeps what it does not use.
func (r *Room) SetRedirectShare(share float64) {
	r.redirectShare = clamp(share, RedirectShareMin, RedirectShareMax)
}

// Pass advances the time to now. load is the gate's present load, waiting the number of customers who have not been
// called yet, and signIns how many passwords per second all nodes together can check, or 0 if that is not known or
// SetSteps tells it.
func (r *Room) Pass(now Time, load Load, waiting int, signIns float64) {
	dt := r.advanceClock(now)
	r.separateOffers(&load)
	r.observeCore(dt, &load)
	r.burst = max(r.burst-pacedFactor*r.sustainableRate*dt, 0)
	r.provider.advance(r.now, dt)
	passwords, messages := r.stepLimits(dt, signIns)
	coreOverloaded := r.plan(&load, passwords, messages)

	stepRate := min(passwords.now, messages.now, r.provider.limit().now)
	r.passkeys.advance(dt, r.closed)
	r.passwords.advance(dt)
	r.deferrable.advance(dt, stepRate)
	r.passwordsSlowest = passwords.now == stepRate
	r.refill(dt, stepRate)
	r.measurePace(dt)
	stepOverloaded := -r.tokens > max(debtMax*stepRate, overloadMin)
	r.closeOrOpen(waiting, coreOverloaded || stepOverloaded)
}

// advanceClock returns the seconds that have passed, and ages the customers who are inside.
func (r *Room) advanceClock(now Time) (dt float64) {
	if !r.started {
		r.start(now)
	}
	now = max(now, r.now)
	dt = (now - r.now).Seconds()
	r.now = now

	second := int64(now / time.Second)
	for ticks := 0; r.typing.second < second && ticks < cohorts; ticks++ {
		r.notice.tick()
		r.typing.tick()
		r.deferrable.typing.tick()
		r.noShowRatio += noShowGain * (min(1-r.notice.completion, noShowMax) - r.noShowRatio)
	}
	r.notice.second = max(r.notice.second, second)
	r.typing.second = max(r.typing.second, second)
	r.deferrable.typing.second = r.typing.second
	return dt
}

func (r *Room) start(now Time) {
	r.started = true
	r.now = now
	r.lastCongested = now
	r.lastResponsive = now
	r.pace.windowStart = now
	r.notice.second = int64(now / time.Second)
	r.typing.second = r.notice.second
	r.deferrable.typing.second = r.notice.second
}

func (r *Room) observeCore(dt float64, l *Load) {
	r.seats = l.Seats
	r.halted = l.Halted
	if !r.halted {
		r.lastResponsive = r.now
	}
	r.capacity.observe(dt, l)
	r.otherWork.observe(l.Others-l.Unsent, dt, otherWorkWindow)
	r.resolverWork.observe(l.Resolves, dt, otherWorkWindow)
}

// refill adds the tokens of dt seconds. An open room fills at stepRate, the rate of the slowest step, so that its debt shows
// an overloaded step. An overloaded core shows in the number of customers inside.
func (r *Room) refill(dt, stepRate float64) {
	rate := r.rate
	if !r.closed {
		rate = min(stepRate, math.MaxInt32)
	}
	depth := max(tokensDepthMin, tokensDepth*r.rate)
	// When the rate falls, a closed room keeps its tokens. An open one drops the excess, which would delay its closing.
	if r.tokens < depth || !r.closed {
		r.tokens = min(r.tokens+rate*dt, depth)
	}
}

func (r *Room) closeOrOpen(waiting int, overloaded bool) {
	// Customers who came into the open room count among those inside, so those who wait need not make up for them.
	if r.forgiveDebt && waiting > 0 {
		r.tokens = max(r.tokens, 0)
		r.forgiveDebt = false
	}
	if overloaded || float64(waiting) > r.tokens {
		r.lastCongested = r.now
	}
	switch {
	case !r.closed && overloaded:
		r.close()
	case r.closed && r.now-r.lastCongested >= openAfter:
		r.closed = false
	}
}

// Close makes new customers wait until they are called. A new leader uses it when it finds the line closed. was is what
// the earlier leader expected of the line, or the zero Pace if that is not known. It stands in for a CoreProfile if
// there is none.
//
// What that pace leaves of the capacity is taken to be used by debits, until they are measured. Since a new leader does not
// know who is inside, it assumes as many as the sustainable rate would have brought. Until it knows a pace of its own, people
// are told what they were told before.
func (r *Room) Close(was Pace) {
	if !r.capacity.known && validRate(was.PerSecond) && r.sustainableRate > 0 {
		r.SetCoreProfile(CoreProfile{PerSecond: r.capacity.perSecond * was.PerSecond / r.sustainableRate})
		r.sustainableRate = was.PerSecond
	}
	if validRate(was.PerSecond) && !was.Guessed {
		r.provider.resume(was.PerSecond)
	}
	if validRate(was.PerSecond) && was.PerSecond < r.sustainableRate {
		r.otherWork.perSecond = r.capacity.planned() * (1 - was.PerSecond/r.sustainableRate)
		r.sustainableRate = was.PerSecond
	}
	r.typing.assumeSteady(r.sustainableRate)
	r.capacity.markSaturated(r.typing.mean)
	r.close()
	r.pace.inherited = was
}

func (r *Room) close() {
	r.closed = true
	r.lastCongested = r.now
	r.forgiveDebt = true
	r.pace.restart(r.now)
}

// Closed reports whether new customers have to wait.
func (r *Room) Closed() bool { return r.closed }

// Stand tells the room who stands in line, in up to GroupsMax groups with the oldest first, or nothing if nobody knows
// who is still there.
func (r *Room) Stand(groups []Group) { r.abandonment.observe(groups) }

// Due returns how many customers to call now, without those who are known to have left. It calls others in place of those
// who will not come: with 12 tokens, and one no-show in five, it returns 12 / 0.8 = 15.
func (r *Room) Due() int {
	if !r.closed || r.tokens < 0 {
		return 0
	}
	return int(r.tokens / (1 - r.noShowRatio))
}

// Called records that n customers were called. Those who are known to have left do not count; of the others, the room
// learns how many do not come.
func (r *Room) Called(n int) {
	coming := float64(n) * (1 - r.noShowRatio)
	r.tokens -= coming
	r.deferrable.stepTokens -= coming
	r.burst += coming
	r.notice.begin(float64(n))
}

// Entered records that n customers came in without being called.
func (r *Room) Entered(n int) {
	r.typing.begin(float64(n))
	r.burst += float64(n)
	r.deferrable.stepTokens -= float64(n)
	if r.closed { // They count among those inside, and take no tokens from those who wait.
		r.passkeys.take(float64(n))
		r.passwords.tokens -= float64(n)
	} else {
		r.tokens -= float64(n)
	}
}

// Knocked records that a called customer has arrived; after is the time since the call. It is used once for each customer.
func (r *Room) Knocked(after time.Duration) {
	r.notice.complete(r.now - after)
	r.arrived++
}

// Came records that a customer who has Knocked has come in.
func (r *Room) Came() {
	r.typing.begin(1)
	r.arrived = max(r.arrived-1, 0)
}

// Confirmed records that a customer has reached the confirmation; after is the time since the flow began.
func (r *Room) Confirmed(after time.Duration) {
	r.typing.complete(r.now - after)
}

// RoomSnapshot is the state of a room for metrics and consoles. At most one of SignIns, Messages and Provider is true.
type RoomSnapshot struct {
	Closed  bool
	Carries float64       // Flows per second that the core and the steps can carry, whoever is inside now.
	Rate    float64       // Flows per second that may begin now.
	SignIns bool          // Rate is limited by password checks; the core could carry more.
	Tokens  float64       // Flows that may begin now. It is negative if more have begun.
	There   float64       // Customers who wait in line and are still there; 0 if nobody knows.
	NoShows float64       // The part of the called customers who do not come.
	GoOn    float64       // The part of the flows that reaches the confirmation.
	Think   time.Duration // The mean time from coming in to the confirmation.
	Pace    Pace
	// Passkeys says that customers who need no password may come in without being called. They are then Entered.
	Passkeys bool
	Messages bool // Rate is limited by the message gateway.

	Provider     bool    // Rate is limited by the identity provider.
	ProviderPace float64 // Customers per second who may be sent to the provider; 0 if it is not paced.
	ProviderSlow bool    // ProviderPace is less than the stated rate allows, because trips are slow.
	Passwords    bool    // Customers who have a password may come in without being called, too.

	// Bypass says that customers whose payments can be booked later may come in without being called.
	Bypass bool
	// DeferrableSignIns says that only password checks keep such customers in line, even if the core is full or away.
	DeferrableSignIns bool
}

// Snapshot returns the state as of the last event.
func (r *Room) Snapshot() RoomSnapshot {
	carries := r.sustainableRate
	if r.halted {
		carries = 0
	}
	passkeys := r.closed && r.passkeys.available()
	return RoomSnapshot{
		Closed: r.closed, Carries: carries, Rate: r.rate, Tokens: r.tokens, Pace: r.Pace(),
		There: r.abandonment.present(), NoShows: r.noShowRatio, GoOn: r.typing.completion, Think: durationOf(r.typing.mean),
		SignIns: r.limitedBy == byPasswords, Messages: r.limitedBy == byMessages, Provider: r.limitedBy == byProvider,
		ProviderPace: r.provider.rate, ProviderSlow: r.provider.rate < providerUtilisation*r.provider.PerSecond,
		Passkeys: passkeys, Passwords: passkeys && r.passwords.available(),
		Bypass: r.closed && r.deferrable.available(), DeferrableSignIns: r.closed && r.deferrable.held() && r.passwordsSlowest,
	}
}
