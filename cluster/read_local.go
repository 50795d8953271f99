package cluster

import (
	"sync"
	"sync/atomic"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

// localReader is the journalReader of a coordinator. It reads the node's own copy of the journal, and never fails.
type localReader struct{ n *Node }

// frequentView has the arguments, results and functions of the reads that every page makes. A closure for each read would
// move them all to the heap, because Log is an interface.
type frequentView struct {
	id       journal.PaymentID
	customer journal.CustomerID
	payment  journal.Payment
	access   journal.Access
	ok       bool

	readPayment, readAccess func(*journal.Machine)
}

var frequentViews = sync.Pool{New: func() any {
	v := new(frequentView)
	v.readPayment = func(m *journal.Machine) { v.payment, v.ok = m.Payment(v.id) }
	v.readAccess = func(m *journal.Machine) { v.access, v.ok = m.Access(v.customer) }
	return v
}}

func (r localReader) payment(id journal.PaymentID) (journal.Payment, bool, error) {
	p, ok := r.cachedPayment(id)
	return p, ok, nil
}

func (r localReader) cachedPayment(id journal.PaymentID) (p journal.Payment, ok bool) {
	v := frequentViews.Get().(*frequentView)
	defer frequentViews.Put(v)
	v.id = id
	r.n.log.View(v.readPayment)
	return v.payment, v.ok
}

func (r localReader) standing(id journal.PaymentID) (s journal.Standing, ok bool) {
	r.n.log.View(func(m *journal.Machine) { s, ok = m.Standing(id) })
	return s, ok
}

func (r localReader) paymentsOf(customer journal.CustomerID, before journal.PaymentID) (page []journal.Payment, _ error) {
	r.n.log.View(func(m *journal.Machine) { page = m.PaymentsOf(nil, customer, before, HistoryMax) })
	return page, nil
}

func (r localReader) expressPayment(parent, id journal.PaymentID) (p journal.Payment, ok bool, at journal.Millis, _ error) {
	r.n.log.View(func(m *journal.Machine) {
		p, ok = m.ExpressPayment(parent, id)
		at = m.Now()
	})
	return p, ok, at, nil
}

func (r localReader) mandate(id journal.MandateID) (found journal.Mandate, ok bool, _ error) {
	r.n.log.View(func(m *journal.Machine) { found, ok = m.Mandate(id) })
	return found, ok, nil
}

func (r localReader) mandatesOf(customer journal.CustomerID) (all []journal.Mandate, _ error) {
	r.n.log.View(func(m *journal.Machine) { all = m.MandatesOf(customer) })
	return all, nil
}

func (r localReader) place(id journal.PaymentID) (p journal.Place, ok bool, _ error) {
	r.n.log.View(func(m *journal.Machine) { p, ok = m.Place(id) })
	return p, ok, nil
}

func (r localReader) ahead(at journal.Millis) (ahead int) {
	r.n.log.View(func(m *journal.Machine) { ahead = m.Ahead(at) })
	return ahead
}

func (r localReader) customer(username string) (c journal.Customer, ok bool, _ error) {
	r.n.log.View(func(m *journal.Machine) { c, ok = m.Customer(username) })
	return c, ok, nil
}

func (r localReader) customerByID(id journal.CustomerID) (c journal.Customer, ok bool, _ error) {
	r.n.log.View(func(m *journal.Machine) { c, ok = m.CustomerByID(id) })
	return c, ok, nil
}

func (r localReader) access(id journal.CustomerID) (a journal.Access, ok bool, _ error) {
	v := frequentViews.Get().(*frequentView)
	defer frequentViews.Put(v)
	v.customer = id
	r.n.log.View(v.readAccess)
	return v.access, v.ok, nil
}

func (r localReader) block(id journal.CustomerID) (b journal.Block, _ error) {
	r.n.log.View(func(m *journal.Machine) { b = m.Block(id) })
	return b, nil
}

func (r localReader) partner(id journal.PartnerID) (p journal.Partner, ok bool) {
	r.n.log.View(func(m *journal.Machine) { p, ok = m.Partner(id) })
	return p, ok
}

func (r localReader) partnerByFingerprint(fingerprint [32]byte) (p journal.Partner, ok bool) {
	r.n.log.View(func(m *journal.Machine) { p, ok = m.PartnerByFingerprint(fingerprint) })
	return p, ok
}

func (r localReader) lockedOut(id journal.PartnerID) (out bool) {
	r.n.log.View(func(m *journal.Machine) { out = m.LockedOut(id) })
	return out
}

func (r localReader) partners() (all []journal.Partner) {
	r.n.log.View(func(m *journal.Machine) { all = m.Partners() })
	return all
}

func (r localReader) keys() (all []journal.Key) {
	r.n.log.View(func(m *journal.Machine) { all = m.Keys() })
	return all
}

func (r localReader) draining() (since journal.Millis, reason string) {
	return r.n.drainingOf(r.n.executor.Node)
}

func (r localReader) joined() bool { return true }

func (r localReader) behind() bool {
	n := r.n
	return n.gateTerm.Load() == 0 && n.clock.elapsed()-time.Duration(n.lag.completeAt.Load()) > CatchUpMax &&
		n.log.Stats().AppliedIndex < n.lag.goal.Load()
}

// catchUp polls, because snapshots from the leader are installed without a notification.
func (r localReader) catchUp(index uint64, deadline gate.Time) bool {
	for wait := time.Millisecond; r.n.log.Stats().AppliedIndex < index; wait = min(2*wait, 20*time.Millisecond) {
		if r.n.clock.elapsed() >= deadline || !r.n.sleep(wait) {
			return false
		}
	}
	return true
}

// cacheCurrent looks at the journal itself, so the cache is never older than any other read.
func (r localReader) cacheCurrent() bool {
	r.n.log.View(r.n.cache.following)
	return true
}

func (r localReader) subscribe(w *waiter) bool { return r.n.watch.add(w) }

func (r localReader) unsubscribe(w *waiter) { r.n.watch.remove(w) }

func (r localReader) mayBeAuthorised(id journal.PaymentID) bool {
	p, ok := r.cachedPayment(id)
	return ok && p.State == journal.StateAuthorised
}

// remember and trackOutcome have nothing to do: replication brings every change.
func (r localReader) remember(journal.Payment)       {}
func (r localReader) trackOutcome(journal.PaymentID) {}

func (r localReader) status() ReadsStatus { return ReadsStatus{} }

// replicationLag tells whether this copy of the journal is far behind the leader's, as after the node was suspended, or
// while its disk is slow.
type replicationLag struct {
	goal       atomic.Uint64 // what the leader had applied at a heartbeat
	goalAt     gate.Time     // when that was heard; owned by the leader's goroutine
	completeAt atomic.Int64  // up to when, by this node's monotonic clock, nothing of the leader's was missing here
}

// observe handles a heartbeat of the leader. here is what this node has applied.
func (l *replicationLag) observe(leader, here uint64, now gate.Time) {
	if here < l.goal.Load() {
		return
	}
	l.completeAt.Store(int64(l.goalAt))
	l.goal.Store(leader)
	l.goalAt = now
}
