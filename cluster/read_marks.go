package cluster

import (
	"fmt"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// marksEvery is how often a coordinator looks whether a worker's marks are out of date.
const marksEvery = 250 * time.Millisecond

// marks is a worker's copy of what the journal may be wrong about. It is kept apart from the payments, because a mark
// comes and goes without a new version, and finished payments are cached for good.
type marks struct {
	disputed map[journal.PaymentID]bool
	lost     journal.Span
	restored journal.Millis
}

// Disputed reports whether a disagreement about the payment is open. A worker learns of a change a moment later.
func (n *Node) Disputed(id journal.PaymentID) (disputed bool) {
	if r, worker := n.reader.(*remoteReader); worker {
		return r.marks.Load().disputed[id]
	}
	n.log.View(func(m *journal.Machine) { disputed = m.Disputed(id) })
	return disputed
}

// LostIDs returns when the ids were made that a restore may have lost. It is empty unless there was one lately.
func (n *Node) LostIDs() (lost journal.Span) {
	if r, worker := n.reader.(*remoteReader); worker {
		return r.marks.Load().lost
	}
	n.log.View(func(m *journal.Machine) { lost = m.LostIDs() })
	return lost
}

// LostPayment returns how a payment stands that the journal lacks, if reconciliation has found it.
func (n *Node) LostPayment(id journal.PaymentID) (journal.Standing, bool) {
	p, _, _, _ := n.reader.expressPayment(journal.PaymentID{}, id)
	return p.Standing(), p.ID == id && p.Lost()
}

// restored returns journal.Counts.Restored, also on a worker.
func (n *Node) restored() (at journal.Millis) {
	if r, worker := n.reader.(*remoteReader); worker {
		return r.marks.Load().restored
	}
	n.log.View(func(m *journal.Machine) { at = m.Counts().Restored })
	return at
}

// sendMarks sends the marks unless they are those that were sent last, and returns them.
func (r *readSession) sendMarks(last *wire.Marks) *wire.Marks {
	w := new(wire.Marks)
	r.n.log.View(func(m *journal.Machine) {
		lost := m.LostIDs()
		w.LostFromMs, w.LostToMs, w.RestoredMs = int64(lost.From), int64(lost.To), int64(m.Counts().Restored)
		for _, id := range m.DisputedIDs() {
			w.Disputed = append(w.Disputed, id[:]...)
		}
	})
	if last == nil || string(w.Disputed) != string(last.Disputed) || w.LostToMs != last.LostToMs || w.LostFromMs != last.LostFromMs {
		_ = r.link.Send(&wire.Message{Body: &wire.Message_Marks{Marks: w}}) // on an error, the link ends
	}
	return w
}

func (r *remoteReader) handleMarks(w *wire.Marks) error {
	const size = len(journal.PaymentID{})
	ids := w.GetDisputed()
	if len(ids)%size != 0 {
		return fmt.Errorf("%w: %d bytes of payment ids", stream.ErrFrame, len(ids))
	}
	now := &marks{
		disputed: make(map[journal.PaymentID]bool, len(ids)/size), restored: journal.Millis(w.GetRestoredMs()),
		lost: journal.Span{From: journal.Millis(w.GetLostFromMs()), To: journal.Millis(w.GetLostToMs())},
	}
	for ; len(ids) > 0; ids = ids[size:] {
		now.disputed[journal.PaymentID(ids)] = true
	}
	for id := range r.marks.Load().disputed {
		if !now.disputed[id] { // closing may have changed the payment
			r.cache.distrust(id)
		}
	}
	r.marks.Store(now)
	return nil
}
