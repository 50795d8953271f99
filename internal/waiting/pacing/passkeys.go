package pacing

const (
	passkeyWindow   = 2.0  // Seconds over which the rate of flows without a password is averaged.
	spareDepth      = 0.5  // A bucket of spare capacity holds so many seconds' worth.
	passwordDebtMax = 10.0 // The room makes up for at most so many seconds' worth of customers with a password who were too many.
)

// passkeyFlows accounts for customers who sign in by passkey. They cost the core as much as others, but need no password
// check, so they do not count against the rate of checks. While that rate limits the line, the core has spare capacity that
// nobody with a password can use. Customers with a passkey may use it without a turn. Once it is used up, they stand in the
// same line as everybody else.
type passkeyFlows struct {
	all       eventRate // Flows that turned out to need no password.
	called    eventRate // Flows that needed no password, and had taken a turn in the line.
	spareRate float64   // Flows per second that the core could carry beyond those who can sign in.
	tokens    float64   // Flows that may still come in without a turn. It is negative if too many have.
}

// advance moves the time on by dt seconds.
func (p *passkeyFlows) advance(dt float64, closed bool) {
	if dt <= 0 {
		return
	}
	p.all.advance(dt, passkeyWindow)
	p.called.advance(dt, passkeyWindow)
	if !closed {
		p.tokens = max(p.tokens, 0)
	}
	p.tokens = min(p.tokens+p.spareRate*dt, max(p.spareRate*spareDepth, 1))
}

// exemptRate returns how many of the flows per second that take the room's tokens need no password.
func (p *passkeyFlows) exemptRate(closed bool) float64 {
	if closed {
		return p.called.perSecond
	}
	return p.all.perSecond
}

// take counts n flows that came into a closed room without a turn.
func (p *passkeyFlows) take(n float64) {
	if p.spareRate > 0 {
		p.tokens -= n
	}
}

func (p *passkeyFlows) available() bool { return p.spareRate > 0 && p.tokens > 0 }

// passwordFlows accounts for customers who have a password, while the line waits for the identity provider. They may
// come in without a turn like those with a passkey, as far as their passwords can be checked, too. The room cannot tell
// who of those without a turn has a password, so all of them count.
type passwordFlows struct {
	spareRate float64 // Flows per second for which both the core and the password checks have room.
	tokens    float64 // Flows that may still come in without a turn. It is negative if too many have.
}

// advance moves the time on by dt seconds. Debts are bounded, because customers without a password go on adding to them.
func (p *passwordFlows) advance(dt float64) {
	p.tokens = clamp(p.tokens+p.spareRate*dt, -p.spareRate*passwordDebtMax, max(p.spareRate*spareDepth, 1))
}

func (p *passwordFlows) available() bool { return p.spareRate > 0 && p.tokens > 0 }

// UsedPasskey records that a flow has needed no password. called says that it had taken a turn in the line.
func (r *Room) UsedPasskey(called bool) {
	r.passkeys.all.pending++
	if called {
		r.passkeys.called.pending++
	}
}
