package customer

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/internal/banktest/nodetest"
)

// faultyNode is a real node that records some calls, and has the faults that a test sets. Must and other calls of the embedded
// node bypass both.
type faultyNode struct {
	*nodetest.Node

	before        func(*journal.Command) error           // may fail a command
	verdict       func(*journal.Command) journal.Verdict // may refuse a command
	beforeConfirm func(cluster.Confirmation)
	answers       func() (cluster.Confirmed, error)                    // answers confirmations, which then do not reach the node
	place         func(cluster.QueuePlace) (cluster.QueuePlace, error) // changes what AwaitQueued returns
	lies          func(*journal.Payment)                               // changes the payments that are looked up
	news          func(above uint32)                                   // called by Await
	refuse        func(gate.Class)                                     // called by Refused
	refusals      [gate.Classes]cluster.Refusal
	twins         []journal.PaymentID // further payments that every reference leads to
	blind         error               // of all lookups of payments, mandates and places
	alone         error               // of all questions about sessions, as at a worker that has lost its connection
	leaderless    bool                // nobody knows what other nodes do
	behind        bool                // lies lasts until the node has caught up
	confirming    bool                // an earlier click seems to be under way
	follows       bool                // it is not the leader
	line          cluster.Line        // the pace and passkeys of the waiting room; if Closed, the node has not heard that it is open

	mu       sync.Mutex // guards appends to the lists
	confirms []cluster.Confirmation
	looked   []pollRecord
	counted  []counted
	holds    []time.Duration // of AwaitQueued
	flows    atomic.Int64
	records  atomic.Int64 // reads of customers' records
}

// pollRecord is a customer's look at a place in line.
type pollRecord struct {
	id    journal.PaymentID
	place journal.Millis
	again time.Duration
}

func record[T any](n *faultyNode, list *[]T, call T) {
	n.mu.Lock()
	defer n.mu.Unlock()
	*list = append(*list, call)
}

// answering is for faultyNode.answers.
func answering(c cluster.Confirmed, err error) func() (cluster.Confirmed, error) {
	return func() (cluster.Confirmed, error) { return c, err }
}

// only gives the fault, an error or a verdict, to the commands that have this body.
func only[Body, Fault any](fault Fault) func(*journal.Command) Fault {
	return func(cmd *journal.Command) (none Fault) {
		if _, ok := cmd.Body.(Body); ok {
			return fault
		}
		return none
	}
}

func (n *faultyNode) Submit(cmd *journal.Command, deadline time.Time) (journal.Result, error) {
	if n.before != nil {
		if err := n.before(cmd); err != nil {
			return journal.Result{}, err
		}
	}
	if n.verdict != nil && n.verdict(cmd) != journal.Done {
		return journal.Result{Verdict: n.verdict(cmd)}, nil
	}
	return n.Node.Submit(cmd, deadline)
}

func (n *faultyNode) Confirm(x cluster.Confirmation) (cluster.Confirmed, error) {
	record(n, &n.confirms, x)
	if n.beforeConfirm != nil {
		n.beforeConfirm(x)
	}
	if n.answers != nil {
		return n.answers()
	}
	return n.Node.Confirm(x)
}

func (n *faultyNode) AwaitQueued(id journal.PaymentID, hold time.Duration) (cluster.QueuePlace, error) {
	record(n, &n.holds, hold)
	place, err := n.Node.AwaitQueued(id, hold)
	if n.place != nil && err == nil {
		return n.place(place)
	}
	return place, err
}

func (n *faultyNode) Refused(class gate.Class) (cluster.Refusal, bool) {
	if n.refuse != nil {
		n.refuse(class)
	}
	if refusal := n.refusals[class]; refusal.Reason != gate.Admitted {
		return refusal, true
	}
	return n.Node.Refused(class)
}

func (n *faultyNode) Balance(class gate.Class, account, currency string, budget time.Duration) (journal.Money, *cluster.Refusal, error) {
	if refusal := n.refusals[class]; refusal.Reason != gate.Admitted {
		return journal.Money{}, &refusal, nil
	}
	return n.Node.Balance(class, account, currency, budget)
}

// faultyPayment adds the faults to the result of a lookup.
func (n *faultyNode) faultyPayment(p journal.Payment, ok bool, err error) (journal.Payment, bool, error) {
	if ok && n.lies != nil {
		changed := p // so that p stays off the heap in benchmarks
		n.lies(&changed)
		p = changed
	}
	return p, ok && n.blind != cluster.ErrUnavailable, cmp.Or(n.blind, err)
}

func (n *faultyNode) Payment(id journal.PaymentID) (journal.Payment, bool, error) {
	return n.faultyPayment(n.Node.Payment(id))
}

func (n *faultyNode) CachedPayment(id journal.PaymentID) (journal.Payment, bool, error) {
	return n.faultyPayment(n.Node.CachedPayment(id))
}

func (n *faultyNode) Await(id journal.PaymentID, above uint32, deadline time.Time) (journal.Payment, bool, error) {
	if n.news != nil {
		n.news(above)
	}
	if n.lies != nil { // no news would change them
		return n.Payment(id)
	}
	return n.faultyPayment(n.Node.Await(id, above, deadline))
}

func (n *faultyNode) PaymentsOf(customer journal.CustomerID, before journal.PaymentID) ([]journal.Payment, error) {
	if n.blind == cluster.ErrUnavailable {
		return nil, n.blind
	}
	all, err := n.Node.PaymentsOf(customer, before)
	return all, cmp.Or(n.blind, err)
}

func (n *faultyNode) Mandate(id journal.MandateID) (journal.Mandate, bool, error) {
	m, ok, err := n.Node.Mandate(id)
	return m, ok && n.blind != cluster.ErrUnavailable, cmp.Or(n.blind, err)
}

func (n *faultyNode) CurrentMandate(id journal.MandateID) (journal.Mandate, bool, error) {
	m, ok, err := n.Node.CurrentMandate(id)
	return m, ok && n.blind != cluster.ErrUnavailable, cmp.Or(n.blind, err)
}

func (n *faultyNode) MandatesOf(customer journal.CustomerID) ([]journal.Mandate, error) {
	if n.blind == cluster.ErrUnavailable {
		return nil, n.blind
	}
	all, err := n.Node.MandatesOf(customer)
	return all, cmp.Or(n.blind, err)
}

func (n *faultyNode) Place(id journal.PaymentID, certain bool) (journal.Place, bool, error) {
	p, ok, err := n.Node.Place(id, certain)
	return p, ok, cmp.Or(n.blind, err)
}

func (n *faultyNode) IDsOf(short journal.ShortID) ([]journal.PaymentID, error) {
	ids, err := n.Node.IDsOf(short)
	return append(ids, n.twins...), err
}

func (n *faultyNode) CachedAccess(id journal.CustomerID) (journal.Access, bool, error) {
	if n.alone != nil {
		return journal.Access{}, false, n.alone
	}
	return n.Node.CachedAccess(id)
}

func (n *faultyNode) CatchUp(limit time.Duration) bool {
	if n.behind && !n.leaderless {
		n.behind, n.lies = false, nil
	}
	return !n.leaderless && n.Node.CatchUp(limit)
}

func (n *faultyNode) Unconfirmed(id journal.PaymentID, customer journal.CustomerID) bool {
	return !n.leaderless && n.blind == nil && n.Node.Unconfirmed(id, customer)
}

func (n *faultyNode) Confirming(id journal.PaymentID) bool {
	return n.confirming || n.Node.Confirming(id)
}

func (n *faultyNode) Leading() bool { return !n.follows && n.Node.Leading() }

// Line shows the journal's line, which tests move themselves. A node publishes only a line that it controls, and with an idle
// core it would call everybody at once.
func (n *faultyNode) Line() cluster.Line {
	l := n.journalLine()
	line := n.line
	line.Closed = line.Closed || l.Closed
	line.Watermark = l.Watermark
	line.Waiting = l.Waiting
	return line
}

func (n *faultyNode) journalLine() (l journal.Line) {
	_ = n.View(func(m *journal.Machine) { l = m.Line() }) // no test gives a worker a line
	return l
}

func (n *faultyNode) FlowBegan() { n.flows.Add(1) }

func (n *faultyNode) LookedIn(_ journal.LineLane, id journal.PaymentID, place journal.Millis, again time.Duration) {
	record(n, &n.looked, pollRecord{id, place, again})
}

func (n *faultyNode) TurnedAwayFrom(_ journal.LineLane, id journal.PaymentID, place, _ journal.Millis) {
	record(n, &n.looked, pollRecord{id, place, 0})
}

func (n *faultyNode) CountRefusal(partner journal.PartnerID, _ journal.Kind, refusal journal.Refusal, payment journal.PaymentID) {
	record(n, &n.counted, counted{partner, refusal, payment})
}

func (n *faultyNode) CustomerByID(id journal.CustomerID) (journal.Customer, bool, error) {
	n.records.Add(1)
	return n.Node.CustomerByID(id)
}
