package sim

import (
	"slices"
	"time"

	"netbank/bench/load"
	"netbank/internal/waiting"
	"netbank/internal/waiting/pacing"
)

// rush extends a scenario by what decides a long sale: payments expire, pages poll as the real ones do, and a step other
// than the core may be the bottleneck. The clairvoyant knows none of this, so a rush is judged by its RushFigures.
type rush struct {
	lifetime time.Duration // of a payment
	from     time.Duration // since when Settled and MedianWait count
	step     load.Curve    // customers a second whom the step serves; nil: there is none
	messages bool          // it is the message gateway, whose limit shows only when it is reached; otherwise passwords
	waitMax  time.Duration // for which a customer may join the line; 0: any
	bookBy   time.Duration // how long after its creation a payment of the sale may be booked; 0: it has no bookBy
	other    crowd         // zero: there is only the sale
}

func (x *rush) lifetimeOf(c *customer) time.Duration {
	if c.crowd == otherCrowd && x.other.lifetime > 0 {
		return x.other.lifetime
	}
	return x.lifetime
}

// How long a customer waits at most for each step, as in a real bank.
const passwordWait, messageWait = 20 * time.Second, 2 * time.Minute

// RushFigures tell how customers fared in one of the Rushes.
type RushFigures struct {
	Settled             float64       // percentage of what the bottleneck allows, once the rush is under way
	ActedAgain          float64       // percentage of those let in who were refused, or whose payments expired
	MedianWait, P95Wait time.Duration // after the click; the 95th percentile is that of the whole run
	NoPlace, NoTurn     int           // customers who were told that the wait is too long: at once, and later
	LineMax, PollsMax   int           // the most places, and the most polls in a second
}

// rushCounts is what a run keeps for its RushFigures.
type rushCounts struct {
	RushFigures
	stepFree      time.Duration // when the step will have worked off its backlog
	throttled     bool          // a second's worth has waited there
	polls         int           // in the second polled
	polled        time.Duration
	waits, steady []time.Duration
	crowds        [crowds]crowdCounts
}

func (x *rush) rateAt(now time.Duration) (perSecond float64) {
	for _, s := range x.step {
		if s.From <= now {
			perSecond = s.PerSecond
		}
	}
	return perSecond
}

// steps returns what the nodes would report to the leader.
func (r *run) steps() pacing.Steps {
	step := pacing.Step{PerSecond: r.s.rush.rateAt(r.now), Wait: max(r.rush.stepFree-r.now, 0)}
	r.rush.throttled = r.rush.throttled || step.Wait > time.Second
	switch {
	case !r.s.rush.messages:
		return pacing.Steps{Passwords: step}
	case r.rush.throttled:
		return pacing.Steps{Messages: step}
	}
	return pacing.Steps{}
}

// begin starts the flow of a customer who has been let in.
func (r *run) begin(slot int32) {
	if r.s.rush == nil || r.s.rush.step == nil {
		r.ask(slot)
		return
	}
	r.rng.reseed(r.seed, r.customers[slot].id, uint64(r.now))
	r.events.add(r.now+load.Lognormal(&r.rng, saleThink-r.s.Think, 1), reachesStep, slot, 0)
}

// queueAtStep has a customer wait for the step, or type again if the queue is too long.
func (r *run) queueAtStep(slot int32) {
	longest := passwordWait
	if r.s.rush.messages {
		longest = messageWait
	}
	if r.rush.stepFree-r.now > longest {
		r.setBack(&r.customers[slot])
		r.begin(slot)
		return
	}
	r.rush.stepFree = max(r.rush.stepFree, r.now) + time.Duration(float64(time.Second)/r.s.rush.rateAt(r.now))
	r.events.add(r.rush.stepFree, nextStep, slot, 0)
}

func (r *run) slack(c *customer) time.Duration {
	lifetime := r.s.rush.lifetimeOf(c)
	return waiting.Slack(lifetime, c.created+lifetime-r.now)
}

// poll handles a waiting page's look at its place.
func (r *run) poll(slot int32) {
	if second := r.now.Truncate(time.Second); second != r.rush.polled {
		r.rush.polled, r.rush.polls = second, 0
	}
	r.rush.polls++
	c := &r.customers[slot]
	l := r.line.laneOf(c)
	counts := &r.rush.crowds[c.crowd]
	r.rush.PollsMax, r.rush.LineMax = max(r.rush.PollsMax, r.rush.polls), max(r.rush.LineMax, r.line.length())
	switch ahead, slack := c.place-l.called, r.slack(c); {
	case ahead < 0 && slack >= 0:
		if r.now >= r.s.rush.from {
			counts.waits = append(counts.waits, r.now-c.created)
		}
		r.knocks(slot)
	case ahead < 0:
		counts.noTurn++
		r.leave(slot, Abandoned)
	case r.bypasses(c):
		l.waiting[l.next+ahead].leaves = r.now
		l.waiting[l.next+ahead].missed = r.now + lineNotices
		l.waiting[l.next+ahead].bypassed = true
		r.begin(slot)
	case !waiting.MayStay(l.outlook.BestPace(), ahead, slack):
		counts.noTurn++
		l.waiting[l.next+ahead].leaves = r.now
		l.waiting[l.next+ahead].turnedAway = true
	default:
		if !l.waiting[l.next+ahead].known {
			l.tell(r.now, ahead)
		}
		r.rng.reseed(r.seed, c.id, uint64(r.now))
		r.events.add(r.now+min(waiting.NextPoll(l.outlook.BestPace(), ahead, r.rng.uniform()), slack), polls, slot, 0)
	}
}

// noteLeaving counts the end of a customer's flow.
func (r *run) noteLeaving(c *customer, o Outcome) {
	counts := &r.rush.crowds[c.crowd]
	switch answered := o == Completed || o == Late; {
	case answered && c.op == View:
		counts.quit++
	case answered && c.op == Confirm:
		counts.stays = append(counts.stays, r.now-c.created)
	}
}

// paid counts the answer to a confirmation.
func (r *run) paid(wait time.Duration) {
	r.rush.waits = append(r.rush.waits, wait)
	if r.now >= r.s.rush.from {
		r.rush.steady = append(r.rush.steady, wait)
	}
}

func (r *run) rushFigures() *RushFigures {
	f, x := r.rush.RushFigures, r.s.rush
	_, work := r.s.Core.Knee()
	possible := work / r.s.demand(Confirm) * (r.s.Length - x.from).Seconds()
	if x.step != nil {
		possible = min(possible, goesOn*(x.step.Expected(r.s.Length)-x.step.Expected(x.from)))
	}
	f.Settled = 100 * float64(len(r.rush.steady)) / possible
	f.ActedAgain = 100 * float64(r.result.SignedRefused) / float64(max(r.result.Signed, 1))
	f.MedianWait, f.P95Wait = percentile(r.rush.steady, 50), percentile(r.rush.waits, 95)
	for _, c := range r.rush.crowds {
		f.NoPlace += c.noPlace
		f.NoTurn += c.noTurn
	}
	return &f
}

func percentile(waits []time.Duration, percent int) time.Duration {
	if len(waits) == 0 {
		return 0
	}
	slices.Sort(waits)
	return waits[len(waits)*percent/100]
}
