package journal

import (
	"encoding/binary"
	"math"
	"slices"

	"netbank/cluster/journal/command"
)

// closeContradictions closes all entries of the reconciliation list about a payment, which may have been pruned, or about
// a reference that no payment has. With neither it clears the count of those for which the list had no room, because
// nobody can name them.
func (m *Machine) closeContradictions(c *command.CloseContradictions, out *Result) {
	id := c.GetPaymentId()
	reference := c.GetReference()
	if len(id) != 0 && (len(id) != len(PaymentID{}) || reference != "") || !m.signed(c.GetReason(), c.GetOperator()) {
		out.Verdict = BadCommand
		return
	}
	act := Act{Verb: VerbClose, Reason: string([]byte(c.Reason)), Operator: string([]byte(c.Operator)), Detail: "unlisted"}
	some := false
	if len(id) == 0 && reference == "" {
		some, m.dropped = m.dropped > 0, 0
	} else {
		var payment PaymentID
		if copy(payment[:], id); reference == "" {
			act.Detail = "payment " + payment.String()
		} else {
			act.Detail = "reference " + reference
		}
		for i := range m.contradictions {
			if d := &m.contradictions[i]; d.About(payment, reference) && d.Closed == 0 {
				d.Closed, d.Reason, d.Operator = max(m.now, 1), act.Reason, act.Operator
				m.closed++
				some = true
			}
		}
	}
	if !some {
		out.Verdict = NotFound
		return
	}
	m.audit(act)
}

// About reports whether the entry is about the payment or, if it has none, about the reference.
func (c *Contradiction) About(payment PaymentID, reference string) bool {
	return c.Payment == payment && (payment != PaymentID{} || c.Reference == reference)
}

// repeated counts a contradiction that is on the list already. If it was closed, it is open again: whoever closed it
// did not know that the core would say it once more.
func (m *Machine) repeated(c *Contradiction) {
	c.Last = m.now
	c.Times++
	if c.Closed != 0 {
		c.Closed, c.Reason, c.Operator = 0, "", ""
		m.closed--
	}
}

// pruneContradictions drops the entries that were closed before the given time. A payment does not change after it was
// contradicted, so none of them is dropped before its payment.
func (m *Machine) pruneContradictions(before Millis) (more bool) {
	over := func(c *Contradiction) bool { return c.Closed != 0 && c.Closed < before }
	if m.closed == 0 || !slices.ContainsFunc(m.contradictions, func(c Contradiction) bool { return over(&c) }) {
		return false
	}
	all, left := m.contradictions, m.limits.PruneRecords
	m.contradictions = make([]Contradiction, 0, len(all))
	clear(m.contradictionIndex)
	for i := range all {
		if over(&all[i]) {
			if left > 0 {
				left--
				m.closed--
				continue
			}
			more = true
		}
		m.addContradiction(all[i])
	}
	return more
}

// writeClosed writes nothing if no contradiction is closed, so that earlier versions can read the snapshot.
func writeClosed(w *snapshotWriter, all []Contradiction) {
	var b []byte
	for i := range all {
		if c := &all[i]; c.Closed != 0 {
			b = binary.AppendUvarint(b[:0], uint64(i))
			b = binary.AppendUvarint(b, uint64(c.Closed))
			w.record(kindClosed, appendText(appendText(b, c.Reason), c.Operator))
		}
	}
}

// readClosed reads an entry of the list that is at the position next or later, and moves next behind it.
func (t *tables) readClosed(p *parser, next *int) bool {
	i, at := int(p.atMost(math.MaxInt32)), p.millis()
	reason, operator := p.string(), p.string()
	if at <= 0 || i < *next || i >= len(t.contradictions) {
		return false
	}
	c := &t.contradictions[i]
	c.Closed, c.Reason, c.Operator = at, reason, operator
	t.closed++
	*next = i + 1
	return true
}
