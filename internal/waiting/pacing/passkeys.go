package pacing

import "math"

const (
	// passkeySmooth is the time, in seconds, over which the rate of flows without a password is averaged.
	passkeySmooth = 2.0
	// passkeyBurst is how many seconds' worth of spare capacity is saved up.
	passkeyBurst = 0.5
	// passwordDebt is how many seconds' worth of customers with a password the room makes up for, if too many have come in.
	passwordDebt = 10.0
)

// passkeyFlows accounts for customers who sign in by passkey. They cost the core as much as others, and the checking of
// passwords nothing. So they do not count against that. And while a line waits for it, what the core can carry beyond
// the line's pace is of no use to anybody with a password: they may take that much without a turn. Those for whom it
// is not enough stand in the same line as everybody else.
type passkeyFlows struct {
	all    eventRate // flows that turned out to need no password
	called eventRate // those of them that had taken a turn in the line
	spare  float64   // flows per second that the core could carry beyond those for which passwords can be checked
	tokens float64   // flows that may still come in early; negative: too many have
}

// eventRate is a moving average of events per second.
type eventRate struct {
	perSecond float64
	pending   float64 // events since the last pass
}

func (e *eventRate) pass(dt, over float64) {
	e.perSecond += (1 - math.Exp(-dt/over)) * (e.pending/dt - e.perSecond)
	e.pending = 0
}

// pass advances the time by dt seconds.
func (p *passkeyFlows) pass(dt float64, closed bool) {
	if dt <= 0 {
		return
	}
	p.all.pass(dt, passkeySmooth)
	p.called.pass(dt, passkeySmooth)
	if !closed {
		p.tokens = max(p.tokens, 0)
	}
	p.tokens = min(p.tokens+p.spare*dt, max(p.spare*passkeyBurst, 1))
}

// unhashed returns how many of the flows per second that the room pays for need no password.
func (p *passkeyFlows) unhashed(closed bool) float64 {
	if closed {
		return p.called.perSecond
	}
	return p.all.perSecond
}

// entered counts flows that came in without being called.
func (p *passkeyFlows) entered(n float64, closed bool) {
	if closed && p.spare > 0 {
		p.tokens -= n
	}
}

func (p *passkeyFlows) open() bool { return p.spare > 0 && p.tokens > 0 }

// passwordFlows is the room for customers who have a password, while the line waits for the identity provider. They may
// come in without a turn like those with a passkey, as far as their passwords can be checked, too. The room cannot tell
// who of those without a turn has a password, so all of them count.
type passwordFlows struct {
	spare  float64 // flows per second
	tokens float64
}

// pass advances the time by dt seconds. Debts are bounded, because customers without a password go on adding to them.
func (p *passwordFlows) pass(dt float64) {
	p.tokens = clamp(p.tokens+p.spare*dt, -p.spare*passwordDebt, max(p.spare*passkeyBurst, 1))
}

func (p *passwordFlows) open() bool { return p.spare > 0 && p.tokens > 0 }

// UsedPasskey records that a flow has needed no password. called says that it had taken a turn in the line.
func (r *Room) UsedPasskey(called bool) {
	r.passkeys.all.pending++
	if called {
		r.passkeys.called.pending++
	}
}
