package gate

import (
	"math"
	"time"
)

// Constants of the waiting room, tuned in simulation (bench/sim). "Seconds' worth" is what can be carried in that time.
const (
	// Capacity is smoothed, so that the search's probe windows do not change how many customers come in.
	roomSmooth = 1500 * time.Millisecond

	queueDrained = 1.0  // seconds in which other work that waits should get its seats
	signInUse    = 0.95 // part of the password-checking capacity that is handed out

	// An open room saves up roomBurst seconds' worth, but at least roomBurstMin flows. It closes when it is crowded and
	// at least roomSlackMin flows have come in on credit. It opens again when all who wait could have been called at
	// once for roomCalm.
	roomBurst    = 0.1
	roomBurstMin = 2.0
	roomSlackMin = 4.0
	roomAtOnce   = 0.6 // seconds' worth of sign-ins that may come in on credit
	arriveSmooth = 5 * time.Second
	roomCalm     = time.Second

	// How sharply the rate falls when more is still to come from the customers inside than planned, and rises when less
	// is.
	roomFeedback = 4.0
	// Seconds' worth that may wait for seats, so that the core does not idle when fewer customers confirm than
	// expected.
	roomQueue = 0.8
	roomMore  = 2.0 // multiple of the lasting rate that is called at most while few customers are inside
	roomTries = 1.0 // customers called per second while the core has stopped answering and nobody asks it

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
	// Seconds. If this prior is too short, every second in which nobody confirms corrects it; if it is too long, only
	// many confirmations do.
	thinkPrior   = 3.0
	goneAfter    = 4.0 // multiple of the mean time after which a customer who has not confirmed has probably left
	pendingSlack = 0.7 // seconds' worth by which more than usual may be inside when a customer comes in

	rateSmooth = 15 * time.Second
	paceWindow = 2 * time.Second
	paceSmooth = 8 * time.Second
	paceAfter  = 3               // windows before a pace is known, since other work has to show what it takes
	paceMean   = 3 * time.Minute // memory of the mean; a line that is slow for longer is slow for good
	paceSlow   = 0.8             // part of the mean below which a line is slow
	paceLasts  = 1.5             // multiple of the time it has been slow, for which it is expected to stay so
	// The pace of a room younger than paceYoung is raised by this factor if the limit is adaptive: on a core with much
	// room the search is still on its way up.
	paceYoung  = 15 * time.Second
	paceGrowth = 1.25
)

// DoorMax is the longest pending admission: how long after being called a customer comes in at the latest, however many
// are inside.
const DoorMax = 30 * time.Second

// FlowCost is what the steps of a customer's flow cost in the core, as weights of offers: 1 is a debit. The weights
// need not be exact: see Load.
type FlowCost struct {
	SignIn  float64
	View    float64
	Confirm float64
}

// Load is the part of the gate's state that the room uses. Work is in debits. Other work is what belongs to no
// customer's flow: express debits and the calls of Resolve.
type Load struct {
	Seats      int           // the limit; if it is adaptive, the best one or that under which SeatTime was measured
	Taken      int           // seats taken
	SeatTime   time.Duration // time for which a call of weight 1 holds its seat
	Others     float64       // other work admitted so far, less what was dropped again
	Resolves   float64       // the part of Others that is work of Resolve
	Unsent     float64       // the part of Others that is debits which never reached the core, as when the journal rejects them
	OtherQueue float64       // express debits that wait for a seat
	OtherShare float64       // part of the seats that is guaranteed to them
	OtherRush  bool          // more of them come than can wait, and many are refused
	FlowQueue  float64       // work of flows that waits for a seat
	Again      float64       // work of flows that was refused, and will be asked for again
	Done       float64       // work that the core has answered so far
	Wanted     bool          // every seat is taken, or a call waits for one
	Halted     bool          // the core has stopped answering or cannot be reached
	Stalls     uint32        // how often it has stopped answering
	Unasked    bool          // the core has stopped answering, and no call is left that could show that it is back
	Sought     bool          // the limit is adaptive
	Climbs     bool          // the search is doubling the limit
	// How long a call holds its seat, as a multiple of what its weight says; 0 counts as 1.
	SignInHeld, ConfirmHeld float64
	// If Usage is zero, the room judges the core by its last seconds alone.
	Usage Usage
}

// Load returns the state that the room uses.
func (g *Gate) Load() Load {
	signIn, confirm := g.costs.held(SignIn), g.costs.held(Confirm)
	return Load{
		Seats: g.standing(), Taken: g.taken, SeatTime: time.Duration(g.seatTime() * g.costs.of(Express)), Others: (g.brought[Express] + g.brought[Resolve]).weight(),
		Resolves: g.brought[Resolve].weight(), Unsent: g.unsent.weight(),
		OtherQueue: g.queue.workOf[Express].weight(), OtherShare: g.shares[Express],
		OtherRush:  g.queue.lengthOf[Express] > 0 && g.overloads[Express].later(g.now) > 0,
		FlowQueue:  signIn*g.queue.workOf[SignIn].weight() + confirm*g.queue.workOf[Confirm].weight(),
		SignInHeld: signIn, ConfirmHeld: confirm, Usage: g.usage(),
		Done: g.done, Wanted: g.wanted(), Halted: g.stalled || g.breaker, Stalls: g.stall,
		Unasked: g.stalled && !g.breaker && g.own.calls+g.queue.length == 0, Sought: g.search.enabled, Climbs: g.search.climbing,
	}
}

// standing returns the limit that the room uses. When the search tries another limit, the change in how long calls take
// shows only seconds later. If the room combined the new limit with the old time, each step down would look like a loss
// of capacity, and some seconds later the core would have too little to do.
func (g *Gate) standing() int {
	if !g.search.enabled {
		return g.limit.seats()
	}
	return max(min(g.search.best, g.limit.ceiling), int(g.estimate.seats+0.5))
}

// measured returns the costs by the time for which calls hold their seats.
func (l *Load) measured(c FlowCost) FlowCost {
	if l.SignInHeld > 0 {
		c.SignIn *= l.SignInHeld
	}
	if l.ConfirmHeld > 0 {
		c.View *= l.ConfirmHeld
		c.Confirm *= l.ConfirmHeld
	}
	return c
}

// Room is the waiting room. It decides when new customers have to wait outside, and how many of those who wait are called
// in. A customer who has been let in never waits outside again. So the room lets in only as many flows as the core can
// carry to their end: a sign-in, the payment page and, if the customer goes on, a confirmation.
//
// While the room is open, customers come in freely, on credit, and the room is told afterwards. So a bank that is not
// overloaded spends nothing on it. The room closes when more are inside than the core can carry. From then on
// Due says how many waiting customers to call. A customer who was called costs nothing more on coming in, and the room
// calls others in place of those who do not come.
//
// A called customer who arrives has Knocked. Lets says whether the customer may come in yet. In the end the customer
// Came in, or Left.
//
// Room does not know who waits. The journal keeps the line, first come, first served.
//
// Like the gate, Room is a pure state machine and not safe for concurrent use. Its times are those of the gate.
type Room struct {
	cost     FlowCost
	now      Time
	begun    bool
	since    Time // when it began
	closed   bool
	halted   bool // the core has stopped answering
	stalls   uint32
	adaptive bool // the limit is adaptive
	tried    bool // the core has answered enough to show how fast it is
	owing    bool // the room still has to make up for customers who came in on credit
	calm     Time // the last time when more customers waited than could be called at once

	seats    float64 // the limit
	capacity float64 // work per second that the room plans with
	recent   float64 // work per second that the core can do, judged by its last seconds
	stated   float64 // see SetStatedCapacity
	unasked  float64 // seconds for which the room was closed while the core had never been asked
	full     capacityEstimator
	curve    throughputCurve
	used     float64  // part of the seats taken, smoothed
	share    float64  // the redirect share
	others   workRate // work that belongs to no flow
	resolves workRate // see Load
	unsent   workRate // see Load
	queue    float64  // other work that waits for seats, smoothed
	rate     float64  // flows per second that may begin now
	signIns  bool     // rate is limited by the checking of passwords
	lasting  float64  // flows per second that could be carried forever, regardless of who is inside now
	atOnce   float64  // flows per second that could sign in if nobody confirmed
	usual    float64  // rate, smoothed
	tokens   float64  // flows that may begin now; negative: they came in on credit
	arriving float64  // flows that come in per second, smoothed
	arrived  float64  // since the last event

	calls       survivalCurve // from the call to the arrival
	flows       survivalCurve // from coming in to the confirmation
	noShows     float64       // part of the called customers who do not come
	abandonment abandonment   // those who wait in line
	pending     float64       // called customers who have arrived and are not yet in
	waits       float64       // confirmations that wait for seats
	again       float64       // customers whose confirmation was refused, and who will try again
	passkeys    passkeyFlows

	told      Pace    // what an earlier leader expected, which holds until pace is known
	pace      float64 // lasting, smoothed
	mean      float64 // the mean of lasting over minutes in which the line was not slow
	measured  int     // windows in that mean
	slowSince Time
	window    float64 // flows that could have been carried in the present window
	windowAt  Time
	windows   int // since the line closed
}

// NewRoom returns an open room with the lowest redirect share.
func NewRoom(cost FlowCost) *Room {
	r := &Room{
		cost: cost, tokens: roomBurstMin, share: RedirectShareMin,
		calls: survivalCurve{part: 1, after: noticePrior, weight: survivalPrior, kept: noticeKept},
		flows: survivalCurve{part: goOnPrior, after: thinkPrior, weight: survivalPrior, kept: goOnKept, later: true},
	}
	r.calls.learn()
	r.flows.learn()
	return r
}

// Pass advances the time to now. load is the gate's present load, waiting the number of customers who have not been
// called yet, and signIns how many passwords per second all nodes together can check, or 0 if that is not known.
func (r *Room) Pass(now Time, load Load, waiting int, signIns float64) {
	first := !r.begun
	if first {
		r.begun, r.since, r.now, r.windowAt, r.calm = true, now, now, now, now
		r.calls.second, r.flows.second = int64(now/time.Second), int64(now/time.Second)
		r.used, r.queue = usedOf(load), load.OtherQueue
		r.full.from = load.Seats
		r.recent, r.curve.last = r.full.bound(capacityOf(load), r.used), load.Usage
	}
	dt := (max(now, r.now) - r.now).Seconds()
	r.now = max(now, r.now)
	r.turn()
	// A core that halts for a moment says nothing about its later capacity.
	stood := load.Halted || load.Stalls != r.stalls
	r.curve.see(r.now, dt, &load, stood, r.closed && !r.signIns, r.flows.mean)
	// While the search climbs, the next limit will be twice as high, and full seats say nothing about the core.
	if load.Climbs && !r.closed {
		load.Seats, load.Wanted = 2*load.Seats, false
	}
	r.full.see(r.now, dt, load, stood)
	gain := 0.0
	if dt > 0 && !stood {
		gain = r.gain(dt, roomSmooth)
		r.queue += gain * (load.OtherQueue - r.queue)
		r.used += gain * (usedOf(load) - r.used)
		r.recent += gain * (r.full.bound(capacityOf(load), r.used) - r.recent)
	}
	if r.closed && load.Usage.Busy == 0 {
		r.unasked += dt
	}
	r.capacity = r.planned(&load)
	r.others.see(load.Others, dt, gain)
	r.resolves.see(load.Resolves, dt, gain)
	r.unsent.see(load.Unsent, dt, gain)
	r.seats, r.stalls = float64(load.Seats), load.Stalls
	r.rate = r.carried(load, signIns)
	r.passkeys.pass(dt, r.flows.mean, r.closed)
	// Before that, the core seems to be as fast as cores usually are.
	r.tried = load.Done >= priorAnswers
	if !r.tried || first {
		r.usual = r.rate
	}
	if dt > 0 {
		r.arriving += r.gain(dt, arriveSmooth) * (r.arrived/dt - r.arriving)
		r.arrived = 0
		r.usual += r.gain(dt, rateSmooth) * (r.rate - r.usual)
	}
	if most := max(roomBurstMin, roomBurst*r.rate); r.tokens < most {
		r.tokens = min(r.tokens+r.rate*dt, most)
	}
	r.adaptive = load.Sought
	r.halted, r.waits = load.Halted, load.FlowQueue/max(load.measured(r.cost).Confirm, WeightMin)
	r.again = load.Again / max(r.cost.Confirm, WeightMin)
	r.measure(dt)
	r.judge(waiting + int(r.pending))
}

// gain returns the weight of the last dt seconds in an average over the given time. At first it is a plain mean.
func (r *Room) gain(dt float64, over time.Duration) float64 {
	return 1 - math.Exp(-dt/min(r.now-r.since, over).Seconds())
}

func capacityOf(l Load) float64 {
	return float64(l.Seats) / max(l.SeatTime, time.Microsecond).Seconds()
}

// usedOf returns the part of the seats that is taken. At least one seat counts, since any core does some work with one
// call.
func usedOf(l Load) float64 { return min(max(float64(l.Taken), 1)/max(float64(l.Seats), 1), 1) }

// carried returns how many flows per second can be carried to their end.
func (r *Room) carried(l Load, signIns float64) float64 {
	if l.Halted {
		r.signIns, r.passkeys.spare = false, 0
		if r.closed && l.Unasked {
			return roomTries
		}
		return 0
	}
	// A customer who is called now comes in some seconds later, when a shrinking queue will be shorter. A queue that
	// does not shrink shows that the other work gets less than it needs.
	left := l.OtherQueue + min(l.OtherQueue-r.queue, 0)/roomSmooth.Seconds()*r.notice()
	others := (r.others.perSecond + max(left, 0)/queueDrained) * r.sentPart()
	if l.OtherRush { // what was admitted shows less than is wanted
		others = r.capacity
	}
	most := r.othersMost()
	free := r.capacity - min(others, most)
	cost := l.measured(r.cost)
	now := cost.SignIn + cost.View
	whole := now + r.flows.goOn*cost.Confirm
	if signIns > 0 {
		signIns = signIns*signInUse + r.passkeys.unhashed(r.closed)
	} else {
		signIns = math.Inf(1)
	}
	r.lasting = min(free/max(whole, WeightMin), signIns)
	r.atOnce = min(free/max(now, WeightMin), signIns)
	rate := free / max(whole, WeightMin)
	// Nobody has been called yet. The calls that wait for seats came in on credit, and show that too many did.
	if !r.closed {
		rate = max(free-l.FlowQueue/queueDrained, 0) / max(whole, WeightMin)
	}
	// Customers who are thinking, or are on their way in, come first. The more of them there are, compared with what
	// these rates would bring, the less is left for sign-ins.
	within := r.flows.mean + roomQueue // seconds until they come to confirm
	if r.closed {                      // otherwise nobody was called, so nobody has to notice it
		within += r.notice()
	}
	committed := (r.ready()*cost.Confirm + l.FlowQueue + l.Again) / within
	more := 1 + r.callsAhead(&l)*r.certainty()*(roomMore-1)
	if others > most { // other work takes every seat that flows leave, so none would idle
		more = 1
	}
	rate *= min(max(1+roomFeedback*(1-(committed+rate*now)/max(free, WeightMin)), 0), more)
	r.signIns = rate > signIns
	r.passkeys.spare = max(min(rate, free/max(whole, WeightMin))-signIns, 0)
	// Customers who have just come in confirm later. So few customers inside are no reason to let in twice as many as
	// can be carried.
	if !r.closed {
		rate = min(rate, r.lasting)
	}
	return min(rate, signIns)
}

// ready estimates how many customers will still confirm, of those inside and those who were called and are still to
// come.
func (r *Room) ready() float64 {
	return r.flows.goOn*(r.calls.ready(r.now)+r.pending) + r.flows.ready(r.now)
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

// measure tracks the pace that the line will keep, from which customers are told how long they wait. This is not the
// present rate of calls, which is higher while few customers are inside.
func (r *Room) measure(dt float64) {
	if r.halted {
		return
	}
	r.window += dt * r.lasting
	length := r.now - r.windowAt
	if length < paceWindow {
		return
	}
	pace := r.window / length.Seconds()
	r.window, r.windowAt = 0, r.now
	slow := r.now - r.slowSince
	known := r.tried && r.now-r.since > paceAfter*paceWindow // how fast the core is, and how much other work takes
	// The mean keeps the pace from before the line became slow.
	if known && (slow <= length || slow > paceMean) {
		r.measured = min(r.measured+1, int(paceMean/paceWindow))
		r.mean += (pace - r.mean) / float64(r.measured)
	}
	if !r.closed {
		r.slowSince = r.now
		return
	}
	if r.windows++; r.windows < paceAfter {
		return
	}
	gain := max(1-math.Exp(-length.Seconds()/paceSmooth.Seconds()), 1/float64(r.windows-paceAfter+1))
	r.pace += gain * (pace - r.pace)
	if r.pace >= paceSlow*r.mean {
		r.slowSince = r.now
	}
}

// judge opens and closes the room.
func (r *Room) judge(waiting int) {
	// Customers who came in on credit are inside and count there, so those who wait need not pay for them.
	if r.owing && waiting > 0 {
		r.tokens, r.owing = max(r.tokens, 0), false
	}
	// Customers who came in on credit count until they have paid.
	if !r.closed && r.tokens < 0 {
		r.tokens = max(r.tokens, -r.unpaid())
	}
	if waiting > int(max(r.tokens, 0)) || r.tokens < 0 { // more than can be called at once
		r.calm = r.now
	}
	switch {
	case !r.closed && r.tokens < -roomSlackMin && r.crowded():
		r.close()
	case r.closed && r.now-r.calm >= roomCalm:
		r.closed = false
	}
}

// crowded reports whether more customers have come into an open room than can be carried, because their sign-ins take too
// long or because too many will confirm. At the beginning of a surge few are inside, and those who come in confirm only
// after a while. So many may come in at once, or the core would have nothing to do until then. A core that has just
// turned out to be faster than usual carries more at once. While it has stopped, only as many count as usually come.
func (r *Room) crowded() bool {
	carried, atOnce := max(r.usual, r.lasting), r.atOnce
	if r.halted {
		carried, atOnce = min(carried, r.arriving), min(atOnce, r.arriving)
	}
	return -r.tokens > roomAtOnce*atOnce || r.unpaid() > max(carried*r.flows.goOn*r.flows.mean, r.tolerated())+min(r.waits, carried*roomQueue)
}

// unpaid estimates how many of the customers inside still need the core: those who will confirm, those who wait for a
// seat, and those who were refused and will try again.
func (r *Room) unpaid() float64 { return r.flows.ready(r.now) + r.waits + r.again }

// Close makes new customers wait until they are called. A new leader uses it when it finds the line closed. was is what
// the earlier leader expected of the line, or the zero Pace if that is not known. It stands in for a CoreProfile if
// there is none. Without a Usage, it counts only if it is less than what this leader expects, and if it is not known a call
// is believed to take a second: the gate has seen no answers yet, and takes a slow core for a fast one.
//
// Since a new leader does not know who is inside, it assumes as many as the lasting rate would
// have brought. Until it knows a pace of its own, people are told what they were told before.
func (r *Room) Close(was Pace) {
	switch part := r.seats / r.capacity; {
	case !r.curve.measures():
		if was.PerSecond > 0 {
			part = was.PerSecond / r.lasting
		}
		if part < 1 {
			r.recent *= part
			r.lasting *= part
			r.full.rate, r.full.seats = r.recent, int(r.seats)
		}
	case r.curve.answers == 0 && r.stated == 0 && sound(was.PerSecond):
		r.curve.assume(int(r.seats), was.PerSecond*r.flows.goOn*max(r.cost.Confirm, WeightMin), priorAnswers)
		r.lasting = was.PerSecond
	}
	r.flows.assume(r.lasting)
	r.close()
	r.told = was
}

func (r *Room) close() {
	r.closed, r.calm = true, r.now
	r.owing = true
	r.pace, r.windows, r.told = 0, 0, Pace{}
	r.window, r.windowAt, r.slowSince = 0, r.now, r.now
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
	r.tokens -= float64(n) * (1 - r.noShows)
	r.calls.begin(float64(n))
}

// Entered records that n customers came in without being called, on credit.
func (r *Room) Entered(n int) {
	r.arrived += float64(n)
	r.flows.begin(float64(n))
	if !r.closed { // otherwise they are inside, and count there
		r.tokens -= float64(n)
	}
	r.passkeys.entered(float64(n), r.closed)
}

// Knocked records a pending admission: a called customer has arrived; after is the time since the call. It is used once
// for each customer.
func (r *Room) Knocked(after time.Duration) {
	r.calls.end(r.now - after)
	r.pending++
}

// Lets reports whether a called customer who has arrived may come in at once; after is the time since the call. Nobody
// knows how many of the called customers will come. After a time in which many stayed away, all of them may come, and
// more were called than can be carried. Then arriving customers wait a moment longer, which is better than being
// refused once they are inside. The longer ago the call, the sooner the customer comes in.
func (r *Room) Lets(after time.Duration) bool {
	if !r.closed || after >= DoorMax {
		return true
	}
	slack := pendingSlack * (0.5 + after.Seconds()/DoorMax.Seconds())
	return r.unpaid() <= (r.lasting+r.passkeys.early.perSecond)*r.flows.goOn*(r.flows.mean+slack)
}

// Came records that a customer whose admission was pending has come in.
func (r *Room) Came() {
	r.arrived++
	r.flows.begin(1)
	r.pending = max(r.pending-1, 0)
}

// Left records that n customers whose admission was pending have left.
func (r *Room) Left(n int) { r.pending = max(r.pending-float64(n), 0) }

// Confirmed records that a customer has reached the confirmation; after is the time since the flow began.
func (r *Room) Confirmed(after time.Duration) {
	r.flows.end(r.now - after)
}

// Pace returns the expected pace, or the zero Pace if the core had stopped when the line closed. A line that has become
// slow is expected to stay slow for one and a half times as long as it has been slow: a moment's slowness may be over
// in a moment, and the longer it has lasted, the longer it will last.
func (r *Room) Pace() Pace {
	called := 1 / (1 - r.noShows)
	if r.adaptive && r.now-r.since < paceYoung {
		called *= paceGrowth
	}
	if r.windows < paceAfter {
		switch {
		case r.halted:
			return Pace{}
		case r.told.PerSecond > 0 && !r.told.Guessed:
			return r.told
		}
		return Pace{PerSecond: r.lasting * called, Guessed: true}
	}
	p := Pace{PerSecond: r.pace * called}
	if slow := r.now - r.slowSince; slow > 0 && r.mean > r.pace {
		p.SlowFor, p.Then = min(time.Duration(paceLasts*float64(slow)), WaitKnownMax), r.mean*called
	}
	p.Turns = r.abandonment.turns(&p)
	return p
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
}

// Snapshot returns the state as of the last event.
func (r *Room) Snapshot() RoomSnapshot {
	carries := r.lasting
	if r.halted {
		carries = 0
	}
	return RoomSnapshot{
		Closed: r.closed, Carries: carries, Rate: r.rate, SignIns: r.signIns, Tokens: r.tokens, There: r.abandonment.people(), NoShows: r.noShows,
		GoOn: r.flows.goOn, Think: time.Duration(r.flows.mean * float64(time.Second)), Pace: r.Pace(),
		Passkeys: r.closed && r.passkeys.open(),
	}
}
