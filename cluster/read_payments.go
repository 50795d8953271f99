package cluster

import (
	"bytes"
	"encoding/binary"
	"slices"

	"netbank/cluster/journal"
)

// PaymentsPage is how many payments Payments reads while no entry can be applied, which takes a few milliseconds. If
// entries could not be applied for seconds, the replica's disk guard would take the disk for hung and end the process.
const PaymentsPage = 1024

// PaymentRange selects payments by the time in their ids, which is shortly before their creation. The zero value selects
// all.
type PaymentRange struct {
	From journal.Millis
	To   journal.Millis // exclusive; 0: no end
	// EarlierOpen adds the payments from before From that have not ended.
	EarlierOpen bool
}

// Contains reports whether the range selects the payment.
func (r PaymentRange) Contains(p *journal.Payment) bool {
	return !r.endsBefore(p.ID) && (p.ID.Made() >= r.From || r.EarlierOpen && !p.State.Final())
}

func (r PaymentRange) endsBefore(id journal.PaymentID) bool { return r.To != 0 && id.Made() >= r.To }

// Payments is PaymentsIn for all payments. It reads the whole store and is meant for audits.
func (n *Node) Payments(f func(journal.Payment) bool) error { return n.PaymentsIn(PaymentRange{}, f) }

// PaymentsIn calls f with every payment of a range, ordered by id and including finished ones and receipts that are still
// kept, until f returns false. Each payment that the range selected at the time of the call comes exactly once, in its
// state at some later moment; newer payments may be included. Entries are applied meanwhile, so f may take its time. Only
// the range's part of the store is read. Requests for consent (journal.KindMandate) are left out. The error is ErrWorker.
func (n *Node) PaymentsIn(r PaymentRange, f func(journal.Payment) bool) error {
	if n.Worker() {
		return ErrWorker
	}
	var open []journal.PaymentID
	n.log.View(func(m *journal.Machine) { open = m.OpenIDs() })
	byID := func(a, b journal.PaymentID) int { return bytes.Compare(a[:], b[:]) }
	slices.SortFunc(open, byID)
	var last journal.PaymentID // below every id of that time, because an id contains its version
	binary.BigEndian.PutUint64(last[:], uint64(max(r.From, 0))<<16)
	first, _ := slices.BinarySearchFunc(open, last, byID)
	earlier, open := open[:first], open[first:]
	if !r.EarlierOpen {
		earlier = nil
	}
	visit := func(p *journal.Payment) bool { return !r.endsBefore(p.ID) && (p.Kind == journal.KindMandate || f(*p)) }
	for _, id := range earlier {
		var (
			p  journal.Payment
			ok bool
		)
		if n.log.View(func(m *journal.Machine) { p, ok = m.Payment(id) }); ok && !visit(&p) {
			return nil
		}
	}
	for page := make([]journal.Payment, 0, PaymentsPage); ; {
		n.log.View(func(m *journal.Machine) { page, open = m.Page(page[:0], last, open, PaymentsPage) })
		for i := range page {
			if !visit(&page[i]) {
				return nil
			}
		}
		if len(page) < PaymentsPage {
			return nil
		}
		last = page[len(page)-1].ID
	}
}
