package pacing

import (
	"math"
	"time"
)

// A step is offered its rate × (stepFactorMax − its wait / stepDrainTime). So three seconds' worth waits there, and it does
// not idle when fewer customers reach it than expected.
const (
	stepFactorMax = 1.1
	// Customers reach a step up to 20 s after their call. Feedback with that delay oscillates unless it is slower.
	stepDrainTime = 30 * time.Second
	stepFactorMin = 0.1  // The least part of its rate that a step is offered, so that the line moves whatever a node reports.
	stepShareMin  = 0.01 // At least this part of the customers is expected at a step. Less cannot be told from chance.
)

// Constants of a dropoutRatio.
const (
	stepIdleWait    = 500 * time.Millisecond // The ratio rises while a step that limits the line has a shorter wait.
	stepBacklogWait = 5 * time.Second        // The ratio falls while the step has a longer wait.
	dropoutGain     = 0.005                  // The ratio changes by so much each second.
	dropoutMax      = 0.5                    // The highest ratio.
)

// Step is something other than the core that customers need after the line, and that has a queue of its own.
type Step struct {
	PerSecond float64       // Customers a second whom the step can serve; 0 if no limit is known.
	Wait      time.Duration // The time to work off its backlog, at the node where that takes longest.
	Skipped   float64       // The part of the customers who do not need the step.
}

// Steps are the steps that can slow the line.
type Steps struct {
	Passwords Step // Password checks. Skipped must not include users of passkeys or the provider, whom the room counts itself.
	Messages  Step // One-time codes by text message.
	Provider  Provider
}

// limiter names what limits the rate of flows.
type limiter uint8

const (
	byCore limiter = iota
	byPasswords
	byProvider
	byMessages
)

// SetSteps tells the room the state of the steps, which holds from the next Pass on. If Pass is given a rate of sign-ins,
// that replaces Passwords.
func (r *Room) SetSteps(s Steps) {
	r.steps = s
	r.steps.Passwords.Skipped += r.provider.share.ratio()
	r.provider.set(s.Provider)
}

// dropoutRatio is the part of the customers who would need a step, but leave before it. Nobody reports them. They show when
// the step idles although the line waits for it.
type dropoutRatio float64

// observe counts the last dt seconds. completion is the part of all customers who confirm.
func (d *dropoutRatio) observe(dt float64, wait time.Duration, limiting bool, completion float64) {
	ratio := float64(*d)
	switch {
	case !limiting || wait > stepBacklogWait:
		ratio -= dropoutGain * dt
	case wait < stepIdleWait:
		ratio += dropoutGain * dt
	}
	*d = dropoutRatio(clamp(ratio, 0, min(1-completion, dropoutMax)))
}

// flowLimit is how many flows per second a step allows forever, and with its present backlog.
type flowLimit struct{ sustainable, now float64 }

func unlimited() flowLimit { return flowLimit{math.Inf(1), math.Inf(1)} }

// limit returns what the step allows if, besides those who skip it, exempt flows per second turn out not to need it.
func (s Step) limit(exempt float64, dropout dropoutRatio) flowLimit {
	if !(s.PerSecond > 0) {
		return unlimited()
	}
	share := s.share() * float64(1-dropout)
	offered := s.PerSecond * max(stepFactorMax-s.Wait.Seconds()/stepDrainTime.Seconds(), stepFactorMin)
	return flowLimit{sustainable: (s.PerSecond + exempt) / share, now: (offered + exempt) / share}
}

// share returns the part of the customers who need the step.
func (s Step) share() float64 { return clamp(1-s.Skipped, stepShareMin, 1) }

// stepLimits returns what password checks and text messages allow. signIns is the argument of Pass.
func (r *Room) stepLimits(dt, signIns float64) (passwords, messages flowLimit) {
	r.passwordDropout.observe(dt, r.steps.Passwords.Wait, r.closed && r.limitedBy == byPasswords && signIns <= 0, r.typing.completion)
	r.messageDropout.observe(dt, r.steps.Messages.Wait, r.closed && r.limitedBy == byMessages, r.typing.completion)
	exempt := r.passkeys.exemptRate(r.closed)
	passwords = r.steps.Passwords.limit(exempt, r.passwordDropout)
	if signIns > 0 { // Nothing is known of a backlog, so none may arise.
		rate := signIns*signInUtilisation + exempt
		passwords = flowLimit{sustainable: rate, now: rate}
	}
	return passwords, r.steps.Messages.limit(0, r.messageDropout)
}

// signInUtilisation is the part of the password checks that is handed out if nodes report no backlog.
const signInUtilisation = 0.95

// limitBySteps sets the rates, and what limits them. The core can carry coreRate flows per second, and wants wanted now.
func (r *Room) limitBySteps(coreRate, wanted float64, passwords, messages flowLimit) {
	provider := r.provider.limit()
	signInLimit := min(passwords.now, provider.now)
	r.sustainableRate = min(coreRate, passwords.sustainable, provider.sustainable, messages.sustainable)
	r.rate = min(wanted, signInLimit, messages.now)
	switch {
	case passwords.now < min(wanted, provider.now, messages.now):
		r.limitedBy = byPasswords
	case provider.now < min(wanted, messages.now):
		r.limitedBy = byProvider
	case messages.now < wanted:
		r.limitedBy = byMessages
	default:
		r.limitedBy = byCore
	}
	r.passkeys.spareRate = max(min(wanted, coreRate, messages.now)-signInLimit, 0)
	r.passwords.spareRate = 0
	if r.limitedBy == byProvider {
		unusedChecks := (passwords.now - provider.now) * r.steps.Passwords.share()
		r.passwords.spareRate = min(r.passkeys.spareRate, unusedChecks)
	}
}
