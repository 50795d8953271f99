package pacing

import (
	"math"
	"time"
)

const (
	// The bucket of the steps holds so many seconds' worth, which their queues take up easily.
	stepTokensDepth = 2.0
	// Deferrable customers count as held back for so many seconds after the bucket was empty, which it is only on and off.
	heldMemory = 2.0
	// They count as present for so many seconds after one came in. That outlasts the bucket's largest debt.
	presentMemory = 1.5 * passwordDebtMax
)

// deferrableFlows accounts for customers whose payments can be booked in time from the backlog. They need the steps, but not
// the core. So they may come in without a turn while the steps have room beside the line. If they do take a turn, the line
// calls another customer for each, and so moves as fast as the steps allow.
type deferrableFlows struct {
	typing     survivalCurve // Follows them from coming in to the confirmation.
	called     eventRate     // Those that had taken a turn in the line.
	stepTokens float64       // Flows of any kind that the steps can still take. It is negative if too many have begun.
	heldFor    float64       // Seconds for which they still count as held back.
	presentFor float64       // Seconds for which they still count as present.
}

// advance moves the time on by dt seconds. stepRate is that of the slowest step.
func (d *deferrableFlows) advance(dt, stepRate float64) {
	if dt <= 0 {
		return
	}
	d.called.advance(dt, passkeyWindow)
	d.heldFor -= dt
	d.presentFor -= dt
	if math.IsInf(stepRate, 1) {
		d.stepTokens = overloadMin
		return
	}
	depth := max(stepTokensDepth*stepRate, overloadMin)
	d.stepTokens = clamp(d.stepTokens+stepRate*dt, -passwordDebtMax*stepRate, depth)
	if !d.available() {
		d.heldFor = heldMemory
	}
}

func (d *deferrableFlows) available() bool { return d.stepTokens >= 1 }

// held reports whether such customers have lately had to wait for a step.
func (d *deferrableFlows) held() bool { return d.heldFor > 0 && d.presentFor > 0 }

func (d *deferrableFlows) begin(n float64) {
	d.typing.begin(n)
	d.presentFor = presentMemory
}

// EnteredDeferrable is Entered for customers whose payments can be booked later.
func (r *Room) EnteredDeferrable(n int) {
	r.deferrable.begin(float64(n))
	r.deferrable.stepTokens -= float64(n)
	if !r.closed { // The tokens of an open room are those of the steps.
		r.tokens -= float64(n)
	}
}

// CameDeferrable is Came for a customer whose payment can be booked later.
func (r *Room) CameDeferrable() {
	r.deferrable.begin(1)
	r.deferrable.called.pending++
	r.arrived = max(r.arrived-1, 0)
}

// ConfirmedDeferrable is Confirmed for a customer who came in as deferrable, whether the payment is accepted or not.
func (r *Room) ConfirmedDeferrable(after time.Duration) {
	r.deferrable.typing.complete(r.now - after)
}
