package pacing

// Constants of the target: how many customers who will confirm should be inside.
const (
	// So many confirmations should wait for seats, so that the core does not idle when fewer customers confirm than expected.
	queueTarget  = 20.0
	queueTimeMin = 0.3  // The queue is at least so many seconds' worth long, however large the core is.
	queueTimeMax = 1.0  // The queue is at most so many seconds' worth long, however small the core is.
	noticeMax    = 10.0 // The longest time, in seconds, that a called customer is expected to take to come.
	coldExtra    = 20.0 // Further customers who may be inside while the core's capacity is unknown.

	queueSaturated = 0.7 // A queue of this part of its target shows the core to be full.
	overloadTime   = 3.0 // The longest expected queue, and the longest silence of the core, that an open room allows, in seconds.
)

// Constants of the feedback that steers towards the target.
const (
	feedbackGain  = 4.0 // With 1 % too few customers inside, the rate rises by so many percent; with too many, it falls.
	rateFactorMax = 2.0 // The rate is at most this multiple of what the core can carry.
	probeRate     = 1.0 // Flows per second while the core is halted, and no call is left that could show that it is back.

	// Customers who come together confirm together, however many may be inside. So after a burst of more than burstTime
	// seconds' worth plus burstExtra customers, the room closes, and pacedFactor replaces rateFactorMax.
	pacedFactor = 1.2
	burstTime   = 7.0
	burstExtra  = 80.0
)

// plan sets the rate at which flows may begin. It reports whether the core is overloaded, which closes the room.
//
// The core can carry
//
//	flowCost    = SignIn + View + completion × Confirm                                       [debits]
//	coreRate    = free capacity [debits/s] / flowCost                                        [flows/s]
//	confirmRate = coreRate × completion                                                      [confirmations/s]
//
// where completion is the part of the flows that confirms. By Little's law, the core stays full if so many confirmations are on
// their way:
//
//	queueTime   = queueTarget / confirmRate, from queueTimeMin to queueTimeMax               [s]
//	target      = confirmRate × (notice time + typing time + queueTime)                      [confirmations]
//
// inside is how many are on their way now: those in the gate's queue, and those to be expected of the customers who were
// called or are typing. A closed room steers towards the target, and an open one has the factor 1:
//
//	factor      = 1 + feedbackGain × (1 − inside / target), from 0 to rateFactorMax
//	rate        = coreRate × factor, but no more than any step allows (see limitBySteps)     [flows/s]
//
// For example, 45 debits/s are free, a confirmation is the only cost, and 90 % confirm. Then coreRate is 50 flows/s, and
// confirmRate 45/s. If customers take 2 s to notice their turn and 18 s to type, the target is 45 × 20 + 20 = 920. With 920
// inside, the rate is 50 flows/s; with 828, it is 70; from 1,150 on, it is 0.
//
// There are three exceptions. An unknown core adds coldExtra to the target. A large burst lowers the highest factor to
// pacedFactor. And while the core is halted, the rate is 0 or probeRate.
//
// The core is overloaded after a large burst, or if those who have come in will bring more confirmations than
//
//	admittedMax = confirmRate × (typing time + overloadTime), and at least overloadMin       [confirmations]
//
// An unknown core adds coldExtra here too. Once the core has been halted for overloadTime, admittedMax is overloadMin.
//
// A backlog takes its part of the free capacity first. A long one keeps the core full, so queueTime and overloadTime shrink to
// queueTimeMin: what flows took beyond their part would not show as a queue. Called customers who turn out to be deferrable do not
// need the core, so their rate is added to the line's.
func (r *Room) plan(l *Load, passwords, messages flowLimit) (overloaded bool) {
	flowCost := r.cost.SignIn + r.cost.View + r.typing.completion*r.cost.Confirm
	free, longBacklog := r.reserveForBacklog(r.freeCapacity(l))
	coreRate := free / max(flowCost, divisorMin)
	confirmRate := coreRate * r.typing.completion
	queueTime := clamp(queueTarget/confirmRate, queueTimeMin, queueTimeMax)
	queueTimeOpen := overloadTime
	if longBacklog {
		queueTime = queueTimeMin
		queueTimeOpen = queueTimeMin
	}

	queued := l.FlowQueue / max(r.cost.Confirm, divisorMin)
	queueFull := queued > max(queueSaturated*queueTime*confirmRate, overloadMin)
	backlogWaits := l.Wanted && float64(r.backlog.Ready) > max(overloadTime*confirmRate, overloadMin)
	saturated := queueFull || backlogWaits
	if saturated && l.Done > 0 && !l.Halted && !l.Climbs {
		r.capacity.markSaturated(r.typing.mean)
	}

	admitted := r.typing.pending(r.now) + queued
	called := r.typing.completion * (r.notice.pending(r.now) + r.arrived)
	inside := admitted + called
	typingTarget := confirmRate * r.typing.mean
	if !r.capacity.known {
		typingTarget += coldExtra
	}

	r.burst = min(r.burst, inside) // Whoever has paid is in nobody's way.
	largeBurst := r.capacity.known && r.burst > burstTime*coreRate+burstExtra
	factorMax := rateFactorMax
	if largeBurst {
		factorMax = pacedFactor
	}
	deferrableRate := r.deferrable.called.perSecond
	factor := 1.0
	if r.closed {
		target := typingTarget + confirmRate*(r.noticeTime()+queueTime)
		target += r.typing.completion * deferrableRate * r.noticeTime() // They count as inside until they have come.
		factor = clamp(1+feedbackGain*(1-inside/target), 0, factorMax)
	}
	r.limitBySteps(coreRate+deferrableRate, coreRate*factor+deferrableRate, passwords, messages)
	if r.halted {
		r.limitByHalt(l)
	}

	admittedMax := max(typingTarget+confirmRate*queueTimeOpen, overloadMin)
	if r.halted && (r.now-r.lastResponsive).Seconds() > overloadTime {
		admittedMax = overloadMin
	}
	return admitted > admittedMax || largeBurst
}

// freeCapacity returns the debits per second that are left for flows: what other work does not use, and at least the redirect
// share. The resolver comes before flows and express debits, so that is a share of what the resolver leaves.
func (r *Room) freeCapacity(l *Load) float64 {
	capacity := r.capacity.planned()
	guaranteed := max(r.redirectShare*(capacity-r.resolverWork.perSecond), RedirectShareMin*capacity)
	if l.OtherRush { // Debits are being refused, so otherWork shows less than they want.
		return guaranteed
	}
	return max(capacity-r.otherWork.perSecond, guaranteed)
}

// noticeTime returns how many seconds pass until a called customer comes in. No time is measured for those who do not come,
// so noticePrior stands in for it.
func (r *Room) noticeTime() float64 {
	return min(r.notice.completion*r.notice.mean+(1-r.notice.completion)*noticePrior, noticeMax)
}

// limitByHalt stops the line while the core does not answer.
func (r *Room) limitByHalt(l *Load) {
	r.rate = 0
	if r.closed && l.Unasked {
		r.rate = probeRate
	}
	r.limitedBy = byCore
	r.passkeys.spareRate = 0
}
