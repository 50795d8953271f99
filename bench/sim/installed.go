package sim

import (
	"time"

	"netbank/cluster/gate"
	"netbank/internal/sizing"
)

// The defaults of a node.
const (
	installedSeats          = 64
	installedSendBy         = 2 * time.Second
	installedRedirectShare  = 0.5
	installedDebitObjective = 2500 * time.Millisecond
	installedDebitBudget    = 10 * time.Second
	leaderTick              = 250 * time.Millisecond // between two applications of the policy
)

// Installed is the gate as `netbank init` installs it. It has a line and the default redirect share, and its ceiling and
// expected limit follow from Scenario.Stated and the measured latency.
func Installed() Policy {
	config := sizing.Config{
		Gate:        gate.Config{Seek: true, Ceiling: installedSeats, CoreLimit: installedSendBy + coreLimit},
		AutoCeiling: true, Line: true,
	}
	return Policy{Name: "installed", Line: true, sizing: &config, New: func(last int) Admission {
		return sizing.New(config, sizing.Policy{}, sizing.Inherited{Limit: last}).Gate()
	}}
}

// startAdmission makes the admission of a new leader. last is for Policy.New.
func (r *run) startAdmission(last int) {
	if r.policy.sizing == nil {
		r.adm = r.policy.New(last)
		return
	}
	var was sizing.Inherited
	if r.sizing != nil {
		was = sizing.Inherited{Limit: r.adm.Snapshot().Found, Latency: r.sizing.Latency()}
	}
	r.sizing = sizing.New(*r.policy.sizing, r.stated, was)
	r.adm = r.sizing.Gate()
	r.leaderSince = r.now
	r.applySizing()
}

func (r *run) applySizing() {
	r.sizedAt = r.now
	r.follow(r.sizing.Apply(r.now, r.stated, r.out[:0]))
}

// measureLatency takes note of a call that has ended, before its seat is freed. A bank sees no approval after its time-out.
func (r *run) measureLatency(c *call) {
	if r.sizing == nil {
		return
	}
	calls := len(r.seats.inside)
	for _, waiting := range r.ranks.waiting {
		calls += waiting
	}
	r.sizing.CallEnded(r.now, calls)
	debit := c.op == Confirm || c.op == Express
	if !debit || c.elapsed >= coreLimit || c.granted <= r.leaderSince {
		return
	}
	if first := r.sizing.DebitApproved(c.granted, r.now); first {
		r.applySizing()
	}
}
