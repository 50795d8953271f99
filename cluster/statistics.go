package cluster

import (
	"errors"
	"math"
	"sync"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// Bounds of a node's count of refusals.
const (
	// RefusalsEvery is the time between two commits of a node's refusals.
	RefusalsEvery = time.Second
	// RefusedPaymentsMax is the number of refused payments that a node remembers between two commits. If further ones
	// expire, they count as abandoned instead of held up.
	RefusedPaymentsMax = 16384
	// refusalRowsMax is the number of combinations of partner, channel and refusal in one commit.
	refusalRowsMax = 1024
)

// startStatistics makes the journal count payments and keep statements, unless it does both.
func (l *leader) startStatistics() {
	if !l.n.cfg.Statistics || l.startingIn == l.term {
		return
	}
	var counts, keeps bool
	l.n.log.View(func(m *journal.Machine) { counts, keeps = m.Statistics().Since() != 0, m.KeepsStatements() })
	if counts && keeps {
		return
	}
	start := &command.StartStatistics{UtcOffset: int32(journal.OffsetOf(l.n.cfg.Wall())), Statements: true}
	c := internalCall(&journal.Command{Body: &command.Command_StartStatistics{StartStatistics: start}})
	c.urgent, c.onlyInTerm, l.startingIn = true, l.term, l.term
	c.done = func(l *leader) { l.startingIn = 0 }
	l.queue(c)
}

// refusalCounts holds the refusals that this node has not committed yet.
type refusalCounts struct {
	lock     sync.Mutex
	counts   map[refusalKey]*command.Refusals // bounded by the number of partners
	payments map[journal.PaymentID]struct{}
}

type refusalKey struct {
	partner journal.PartnerID
	kind    journal.Kind
	refusal journal.Refusal
}

// CountRefusal counts a request that this node has refused. partner is a partner that exists, or 0 if it is not known.
// payment is the payment whose customer was refused; it is zero if there is none, or if it is not known. A refusal with a
// partner and without a payment counts as an offered payment that was not created. RefusedBusy counts as unavailable or closed
// while no payment of that kind can reach the core.
func (n *Node) CountRefusal(partner journal.PartnerID, kind journal.Kind, refusal journal.Refusal, payment journal.PaymentID) {
	if !n.cfg.Statistics || kind >= journal.Channels || refusal >= journal.Refusals {
		return
	}
	if refusal == journal.RefusedBusy {
		refusal = n.whyBusy(kind)
	}
	r := &n.refusals
	r.lock.Lock()
	defer r.lock.Unlock()
	if r.counts == nil {
		r.counts, r.payments = make(map[refusalKey]*command.Refusals), make(map[journal.PaymentID]struct{})
	}
	key := refusalKey{partner, kind, refusal}
	row := r.counts[key]
	if row == nil {
		row = &command.Refusals{Partner: uint32(partner), Kind: uint32(kind), Refusal: uint32(refusal)}
		r.counts[key] = row
	}
	if row.Count == math.MaxUint32 {
		return
	}
	row.Count++
	switch {
	case payment == journal.PaymentID{} && partner != 0:
		row.NotCreated++
	case payment != journal.PaymentID{} && len(r.payments) < RefusedPaymentsMax:
		r.payments[payment] = struct{}{}
	}
}

// whyBusy returns why there is no room for a kind of payment. Lines and queues also fill up when payments have stopped, and more
// capacity would not help then.
func (n *Node) whyBusy(kind journal.Kind) journal.Refusal {
	class := gate.Express
	if kind == journal.KindRedirect {
		class = gate.Confirm
	}
	switch stop, _ := n.Refused(class); stop.Reason {
	case gate.Stalled, gate.Breaker, gate.NoLeader:
		return journal.RefusedUnavailable
	case gate.Plan:
		return journal.RefusedClosed
	}
	return journal.RefusedBusy
}

// take removes as much as fits into one command, or returns nil if there is nothing. more says that something is left.
func (r *refusalCounts) take(idsMax int) (cmd *journal.Command, more bool) {
	r.lock.Lock()
	defer r.lock.Unlock()
	if len(r.counts)+len(r.payments) == 0 {
		return nil, false
	}
	body := new(command.CountRefusals)
	for key, row := range r.counts {
		if len(body.Counts) == refusalRowsMax {
			break
		}
		body.Counts = append(body.Counts, row)
		delete(r.counts, key)
	}
	for id := range r.payments {
		if len(body.PaymentIds) == idsMax {
			break
		}
		body.PaymentIds = append(body.PaymentIds, id[:])
		delete(r.payments, id)
	}
	return &journal.Command{Body: &command.Command_CountRefusals{CountRefusals: body}}, len(r.counts)+len(r.payments) > 0
}

// commitRefusals commits this node's refusals until it closes. A command is repeated under its id until it has a result,
// so the refusals of an outage are counted once, when it ends.
func (n *Node) commitRefusals() {
	var cmd *journal.Command
	for more := false; more || n.sleep(RefusalsEvery); {
		if more = false; cmd == nil {
			cmd, more = n.refusals.take(n.cfg.Replica.Limits.ExpireIDs)
		}
		if cmd == nil {
			continue
		}
		switch _, err := n.submit(cmd, RefusalsEvery, false); {
		case errors.Is(err, ErrClosed):
			return
		case err != nil:
			more = false
		default:
			cmd = nil
		}
	}
}
