package cluster

import (
	"sync"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

// journalReader is how a node reads the journal: a coordinator its own copy (localReader), a worker that of a coordinator
// (remoteReader). Unless a method says otherwise, its error is ErrUnavailable. No method asks the leader: the Node's
// methods do that where an answer must be current.
type journalReader interface {
	// payment may return the payment as last seen, with ErrStale.
	payment(id journal.PaymentID) (journal.Payment, bool, error)
	// cachedPayment asks no other node, so the leader's goroutine may call it.
	cachedPayment(id journal.PaymentID) (journal.Payment, bool)
	// standing is a fast path that does not copy the payment. After false, the caller must use payment.
	standing(id journal.PaymentID) (journal.Standing, bool)
	paymentsOf(customer journal.CustomerID, before journal.PaymentID) ([]journal.Payment, error)
	// expressPayment also returns the journal's time at the lookup.
	expressPayment(parent, id journal.PaymentID) (p journal.Payment, ok bool, at journal.Millis, err error)
	findPayments(q journal.PartnerQuery) (journal.Matches, error)
	mandate(id journal.MandateID) (journal.Mandate, bool, error)
	mandatesOf(customer journal.CustomerID) ([]journal.Mandate, error)
	place(id journal.PaymentID) (journal.Place, bool, error)
	ahead(at journal.Millis) int
	extract(partner journal.PartnerID, first, next journal.Day) (journal.Extract, error)
	campaigns(q journal.CampaignQuery) ([]journal.Campaign, error)

	customer(username string) (journal.Customer, bool, error)
	customerByID(id journal.CustomerID) (journal.Customer, bool, error)
	access(id journal.CustomerID) (journal.Access, bool, error)
	block(id journal.CustomerID) (journal.Block, error)

	partner(id journal.PartnerID) (journal.Partner, bool)
	partnerByFingerprint(fingerprint [32]byte) (journal.Partner, bool)
	lockedOut(id journal.PartnerID) bool
	partners() []journal.Partner
	keys() []journal.Key
	draining() (since journal.Millis, reason string)

	// joined reports whether partners and keys are available.
	joined() bool
	// behind reports whether reads lack what the leader had applied CatchUpMax ago.
	behind() bool
	// catchUp makes later reads include the entry with this index. It returns false if the deadline comes first.
	catchUp(index uint64, deadline gate.Time) bool
	status() ReadsStatus
	// cacheCurrent brings the revisions of the node's cache up to date, and reports whether it may be used.
	cacheCurrent() bool

	// subscribe registers a waiter for a payment's change. It returns false if too many are waiting already.
	subscribe(w *waiter) bool
	// unsubscribe removes a waiter that subscribe has accepted.
	unsubscribe(w *waiter)
	// remember passes on a payment that the leader has sent, if any. It takes a copy, because a pointer would escape to
	// the heap.
	remember(p journal.Payment)
	// trackOutcome makes sure that this node learns how a payment ends whose reported outcome the journal did not accept.
	trackOutcome(id journal.PaymentID)
	// mayBeAuthorised reports whether such a payment may still be authorised. It asks no other node.
	mayBeAuthorised(id journal.PaymentID) bool
}

// Payment looks a payment up in this node's copy of the journal, or at another node if it has none. If the payment is
// not found, the leader must confirm this (rule 8): a node that does not lead first catches up with the leader, for at
// most CatchUpMax or as long as calls wait for the next leader.
//
// Errors: ErrStale accompanies a payment that was found while no leader is known, unless its state is final.
// ErrUnavailable means that no payment was found and that no leader could confirm this.
func (n *Node) Payment(id journal.PaymentID) (p journal.Payment, ok bool, err error) {
	p, ok, err = n.reader.payment(id)
	if !ok && err == nil {
		caughtUp := n.upToDateWithin(max(CatchUpMax, n.leaderless()))
		p, ok, err = n.reader.payment(id)
		if !ok && err == nil && !caughtUp {
			if p, ok = n.payment(id); ok {
				err = ErrStale
			} else {
				err = ErrUnavailable
			}
		}
	}
	if ok && err == nil {
		err = n.staleness(p.State)
	}
	return p, ok, err
}

// Standing returns a payment's status. It is like Payment, for callers that need only the payment's state. Partners ask
// for this more often than for anything else, and if this node has the payment in its journal, the payment is not
// copied.
func (n *Node) Standing(id journal.PaymentID) (s journal.Standing, ok bool, err error) {
	if s, ok = n.reader.standing(id); ok {
		return s, true, n.staleness(s.State)
	}
	p, ok, err := n.Payment(id)
	return p.Standing(), ok, err
}

// Verified returns the term in which this node certainly leads, because a quorum has just confirmed it, or 0. A process
// that was suspended may have been replaced by another leader without knowing it yet.
func (n *Node) Verified() uint64 {
	term := n.gateTerm.Load()
	if term == 0 {
		return 0
	}
	if verified, err := n.verifier.verify(n.log.Verify); err != nil || verified != term {
		return 0
	}
	return term
}

// upToDate makes later reads include everything that was committed before the call, and reports whether it could.
func (n *Node) upToDate() bool { return n.upToDateWithin(CatchUpMax) }

// upToDateWithin is upToDate with a limit on the wait for another node's leader.
func (n *Node) upToDateWithin(limit time.Duration) bool {
	if n.surelyLeads() {
		return true
	}
	return !n.Leading() && n.CatchUp(limit)
}

// surelyLeads reports whether this node certainly leads: see Verified.
func (n *Node) surelyLeads() bool { return n.Verified() != 0 }

// leaderVerifier lets callers share the answers to the question whether this node still leads. Under overload, there
// are thousands of refusals a second. Each of them needs an answer, and each answer costs a heartbeat. A caller never
// gets the answer to a question that was asked before its call, because that answer may have been waiting while the
// process was suspended.
type leaderVerifier struct {
	mu   sync.Mutex
	next *verifyRound // not asked yet; nil: the next caller makes one
	last *verifyRound // the newest one: next, the one being asked, or an answered one
}

type verifyRound struct {
	answered chan struct{}
	term     uint64
	err      error
}

func (v *leaderVerifier) verify(verify func() (term uint64, err error)) (uint64, error) {
	v.mu.Lock()
	if q := v.next; q != nil {
		v.mu.Unlock()
		<-q.answered
		return q.term, q.err
	}
	q, before := &verifyRound{answered: make(chan struct{})}, v.last
	v.next, v.last = q, q
	v.mu.Unlock()
	if before != nil {
		<-before.answered
	}
	v.mu.Lock()
	v.next = nil // whoever calls from now on needs a later answer
	v.mu.Unlock()
	q.term, q.err = verify()
	close(q.answered)
	return q.term, q.err
}

// staleness returns ErrStale if the payment may have changed without this node's knowledge.
func (n *Node) staleness(s journal.State) error {
	if s.Final() || n.Led() && !n.reader.behind() {
		return nil
	}
	return ErrStale
}

// payment looks a payment up locally, without confirmation: in this node's copy of the journal, or among the payments
// that a node without a journal remembers.
func (n *Node) payment(id journal.PaymentID) (p journal.Payment, ok bool) {
	return n.reader.cachedPayment(id)
}

// CatchUp waits until this node has applied everything that the leader had applied at some moment during the call. It
// reports whether that happened within limit, which is cut to WaitMax. It costs the leader a heartbeat, also if that is
// this node, because a quorum must confirm that it still leads. Simultaneous calls share one.
func (n *Node) CatchUp(limit time.Duration) bool {
	_, ok := n.catchUp(journal.PaymentID{}, limit)
	return ok
}

// catchUp is CatchUp, and also asks whether the leader had a confirmation of the payment at that moment.
func (n *Node) catchUp(id journal.PaymentID, limit time.Duration) (found QueuePlace, ok bool) {
	c := &call{payment: id}
	if !n.askApplied(c, limit) {
		return QueuePlace{}, false
	}
	return QueuePlace{Waits: c.confirming, Expected: c.queueWait}, true
}

// askApplied sends c as a call of kindApplied, and reports whether this node has caught up with the answer.
func (n *Node) askApplied(c *call, limit time.Duration) bool {
	limit = min(limit, WaitMax)
	now := n.clock.elapsed()
	c.kind, c.created, c.deadline, c.wake = kindApplied, now, now+limit, make(chan struct{}, 1)
	return n.await(c, limit) == nil && n.reader.catchUp(c.applied, c.deadline)
}

// On a worker, the reads below return ErrUnavailable if no coordinator answers. Partners and keys are as last received.

// Customer returns the customer with that username.
func (n *Node) Customer(username string) (c journal.Customer, ok bool, err error) {
	return n.reader.customer(username)
}

// CustomerByID returns the customer with that id.
func (n *Node) CustomerByID(id journal.CustomerID) (c journal.Customer, ok bool, err error) {
	return n.reader.customerByID(id)
}

// HistoryMax is the most payments that PaymentsOf returns. With the longest texts, they fill a tenth of a frame of the
// stream.
const HistoryMax = 20

// PaymentsOf lists at most HistoryMax payments that a customer has confirmed, newest first. It starts after the payment
// before; the zero PaymentID starts with the newest. Fewer payments mean that there are no more. The core is not asked.
//
// A customer would take a missing payment for one that was never confirmed. So this node first catches up with the
// leader, as it does before a "not found" (rule 8).
//
// Errors: ErrStale accompanies the payments that this node saw last if no leader confirms that the list is complete.
// ErrUnavailable means that this node has no journal and can reach no node that has one.
func (n *Node) PaymentsOf(customer journal.CustomerID, before journal.PaymentID) (page []journal.Payment, err error) {
	whole := n.upToDate()
	page, err = n.reader.paymentsOf(customer, before)
	if err == nil && !whole {
		err = ErrStale
	}
	return page, err
}

// Access returns a customer's sign-in state.
func (n *Node) Access(id journal.CustomerID) (a journal.Access, ok bool, err error) {
	return n.reader.access(id)
}

// Block returns when and why a customer's online access was blocked, or the zero Block if it is not.
func (n *Node) Block(id journal.CustomerID) (b journal.Block, err error) {
	return n.reader.block(id)
}

// Partner returns the partner with that id.
func (n *Node) Partner(id journal.PartnerID) (p journal.Partner, ok bool) {
	return n.reader.partner(id)
}

// LockedOut reports whether operators have locked a partner, or taken away its certificates.
func (n *Node) LockedOut(id journal.PartnerID) (out bool) {
	return n.reader.lockedOut(id)
}

// PartnerByFingerprint returns the partner that a client certificate belongs to, by the certificate's SHA-256.
func (n *Node) PartnerByFingerprint(fingerprint [32]byte) (p journal.Partner, ok bool) {
	return n.reader.partnerByFingerprint(fingerprint)
}

// Partners returns all partners, ordered by id.
func (n *Node) Partners() (all []journal.Partner) {
	return n.reader.partners()
}

// Keys returns the generations of the root key, oldest first.
func (n *Node) Keys() (all []journal.Key) {
	return n.reader.keys()
}

// Draining returns since when (in journal time) and why no customers are to be sent to this node. since is 0 if it is
// not being drained.
func (n *Node) Draining() (since journal.Millis, reason string) {
	return n.reader.draining()
}

// Executing returns how many payments this node has between their permission to be sent and the end of their call.
func (n *Node) Executing() int64 { return n.executors.Load() }

// draining holds since when a node is being drained, and why.
type draining struct {
	since  journal.Millis
	reason string
}

func (n *Node) drainingOf(node journal.NodeID) (since journal.Millis, reason string) {
	if of := n.Membership().Node(node); of != nil && of.Member() {
		return of.Draining, of.DrainReason
	}
	return 0, ""
}

// firstRunes returns the first max runes of a text.
func firstRunes(text string, max int) string {
	for at := range text {
		if max--; max < 0 {
			return text[:at]
		}
	}
	return text
}
