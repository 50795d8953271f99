package pacing

import (
	"math"
	"time"
)

// A step is offered stepMore times its rate, less what works off its backlog within stepDrain. So three seconds' worth
// waits there, and it does not idle when fewer customers reach it than expected.
const (
	stepMore = 1.1
	// Customers reach a step up to 20 s after their call. Feedback with that delay oscillates unless it is slower.
	stepDrain    = 30 * time.Second
	stepLeast    = 0.1  // the line keeps moving, whatever a node reports
	stepShareMin = 0.01 // a smaller share cannot be told from chance

	stepIdle, stepBehind = 500 * time.Millisecond, 5 * time.Second // waits between which the part of leavers is right
	leaversGain          = 0.005                                   // per second
	leaversMax           = 0.5
)

// Step is something other than the core that customers need after the line, and that has a queue of its own.
type Step struct {
	PerSecond float64       // customers whom it can serve; 0 if no limit is known
	Wait      time.Duration // the time to work off its backlog, at the node where that takes longest
	Skipped   float64       // part of the customers who do not need it
}

// Steps are the steps that can slow the line.
type Steps struct {
	Passwords Step // Skipped leaves out those for whom Room.UsedPasskey is called, and those who have Departed
	Messages  Step // one-time codes by text message
	Provider  Provider
}

// SetSteps tells the room the state of the steps, which holds from the next Pass on. If Pass is given a rate of sign-ins,
// that replaces Passwords.
func (r *Room) SetSteps(s Steps) {
	r.steps = s
	r.steps.Passwords.Skipped += r.provider.share.part()
	r.provider.set(s.Provider)
}

// leavers is the part of the customers who would need a step, but leave before it. Nobody reports them. They show when the
// step idles although the line waits for it.
type leavers float64

// learn counts the last dt seconds. goOn is the part of all customers who confirm.
func (l *leavers) learn(dt float64, wait time.Duration, binds bool, goOn float64) {
	part := float64(*l)
	switch {
	case !binds || wait > stepBehind:
		part -= leaversGain * dt
	case wait < stepIdle:
		part += leaversGain * dt
	}
	*l = leavers(clamp(part, 0, min(1-goOn, leaversMax)))
}

// flowLimit is how many flows per second a step allows forever, and with its present backlog.
type flowLimit struct{ lasting, now float64 }

// limit returns what the step allows if, besides its share, exempt flows per second turn out not to need it.
func (s Step) limit(exempt float64, gone leavers) flowLimit {
	if !(s.PerSecond > 0) {
		return flowLimit{math.Inf(1), math.Inf(1)}
	}
	share := clamp(1-s.Skipped, stepShareMin, 1) * float64(1-gone)
	offered := s.PerSecond * max(stepMore-s.Wait.Seconds()/stepDrain.Seconds(), stepLeast)
	return flowLimit{(s.PerSecond + exempt) / share, (offered + exempt) / share}
}

// stepLimits returns what each step allows. signIns is the argument of Pass.
func (r *Room) stepLimits(dt, signIns float64) (passwords, messages flowLimit) {
	r.leavers.passwords.learn(dt, r.steps.Passwords.Wait, r.closed && r.signIns && signIns <= 0, r.flows.goOn)
	r.leavers.messages.learn(dt, r.steps.Messages.Wait, r.closed && r.messages, r.flows.goOn)
	unhashed := r.passkeys.unhashed(r.closed)
	passwords = r.steps.Passwords.limit(unhashed, r.leavers.passwords)
	if signIns > 0 { // nothing is known of a backlog, so none may arise
		most := signIns*signInUse + unhashed
		passwords = flowLimit{most, most}
	}
	return passwords, r.steps.Messages.limit(0, r.leavers.messages)
}

// limitBySteps sets the rates, and which step binds. The core can carry so many flows per second, and wants so many now.
func (r *Room) limitBySteps(carried, wanted float64, passwords, messages flowLimit) {
	provider := r.provider.limit()
	signIns := min(passwords.now, provider.now)
	r.lasting = min(carried, passwords.lasting, provider.lasting, messages.lasting)
	r.rate = min(wanted, signIns, messages.now)
	r.signIns = passwords.now < min(wanted, provider.now, messages.now)
	r.provider.binds = !r.signIns && provider.now < min(wanted, messages.now)
	r.messages = !r.signIns && !r.provider.binds && messages.now < wanted
	r.passkeys.spare = max(min(wanted, carried, messages.now)-signIns, 0)
	r.passwords.spare = 0
	if r.provider.binds {
		unusedChecks := (passwords.now - provider.now) * clamp(1-r.steps.Passwords.Skipped, stepShareMin, 1)
		r.passwords.spare = min(r.passkeys.spare, unusedChecks)
	}
}
