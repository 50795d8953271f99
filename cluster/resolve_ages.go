package cluster

import (
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/replica"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// Rule 2 needs a lower bound of each grant's age. The resolver keeps it as retryState.grantedBy: a time on this process's
// monotonic clock that is not before the grant. It has three sources, and the earliest counts: the scan that first finds the
// grant, inherit, and learnAges. None uses the journal's time, which can jump. docs/internals/architecture.md has the argument.

const (
	// ageToldFrom is the age from which other coordinators are told of a grant. Nearly all payments end earlier.
	ageToldFrom = time.Second
	// agesToldMax is the number of grants whose ages one heartbeat carries. A restarted node counts further ones from its start.
	agesToldMax = 1024
)

// arrivalLog is implemented by logs that know when they last got commands.
type arrivalLog interface{ LastArrival() time.Time }

var _ arrivalLog = (*replica.Replica)(nil)

// datedGrant is a grant, and a time on this process's clock that is not before it.
type datedGrant struct {
	payment journal.PaymentID
	stamp   journal.Millis
	by      time.Duration
}

// date records that a grant was made by the given time, and returns its schedule. The caller holds the lock.
func (r *resolver) date(o journal.Open, by time.Duration) *retryState {
	d := r.pending[o.ID]
	if d == nil {
		d = &retryState{stamp: o.Granted, grantedBy: by}
		r.pending[o.ID] = d
	}
	d.grantedBy = min(d.grantedBy, by)
	return d
}

// overdue reports whether a debit can neither be sent nor be on its way any more (rule 2). The caller holds the lock.
func (r *resolver) overdue(d *retryState, now time.Duration) bool {
	return now-d.grantedBy >= r.n.cfg.resolveAfter()
}

// knownOverdue reports whether this node has already watched a grant for as long as rule 2 demands.
func (r *resolver) knownOverdue(id journal.PaymentID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	d := r.pending[id]
	return d != nil && r.overdue(d, r.n.clock.elapsed())
}

// inherit dates the grants that a new leader has just read from its journal. It could not apply the last ones of its
// predecessor before the election, but they were in its log.
func (r *resolver) inherit(open []journal.Open) {
	log, ok := r.n.log.(arrivalLog)
	if !ok {
		return
	}
	by := r.n.clock.elapsedAt(log.LastArrival())
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, o := range open[:min(len(open), DoubtfulMax)] {
		r.date(o, by)
	}
}

// publishAges chooses the grants of which heartbeats tell. A payment that stays in doubt is left out after a while, so that it
// displaces no newer one. The caller holds the lock.
func (r *resolver) publishAges(open []journal.Open, now time.Duration) {
	var told []datedGrant
	for _, o := range open {
		d := r.pending[o.ID]
		if age := now - d.grantedBy; age >= ageToldFrom && age < 2*r.n.cfg.seatLifetime() && len(told) < agesToldMax {
			told = append(told, datedGrant{o.ID, d.stamp, d.grantedBy})
		}
	}
	r.told.Store(&told)
}

// withAges adds the ages of grants to one heartbeat after each scan. They are repeated, because the receiver ignores grants that
// it has not applied yet.
func (r *resolver) withAges(beat func() *wire.Message) func() *wire.Message {
	var sent *[]datedGrant
	return func() *wire.Message {
		m := beat()
		if told := r.told.Load(); told != sent {
			sent = told
			h, now := m.GetHeartbeat(), r.n.clock.elapsed()
			for _, g := range *told {
				h.GrantAges = append(h.GrantAges, &wire.GrantAge{Payment: g.payment[:], GrantedMs: int64(g.stamp), AgeUs: stream.Micros(now - g.by)})
			}
		}
		return m
	}
}

// learnAges adopts the ages in another coordinator's heartbeat. The time for which it travelled is not counted. The sender's
// clock may be fast, but resolveAfter allows for that.
func (r *resolver) learnAges(ages []*wire.GrantAge) {
	if len(ages) == 0 {
		return
	}
	now := r.n.clock.elapsed()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, g := range ages[:min(len(ages), agesToldMax)] {
		if len(g.GetPayment()) != len(journal.PaymentID{}) {
			continue
		}
		// After a restore from a backup, the sender may mean another grant of the same payment.
		if d := r.pending[journal.PaymentID(g.Payment)]; d != nil && d.stamp == journal.Millis(g.GrantedMs) {
			age := max(stream.Duration(g.AgeUs), 0)
			d.grantedBy = min(d.grantedBy, now-age)
		}
	}
}
