package journal

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"

	"netbank/cluster/journal/command"
)

// Retention says how long finished payments are kept, and how many at most. It is state of the journal, not a node's
// configuration, so that a leader with a wrong flag cannot delete receipts.
type Retention struct {
	// Payments is how long after its creation a payment is kept in full. After that, one that was granted leaves a receipt.
	Payments Millis
	// Receipts is how long after its end a receipt is kept, and a mandate that was in force.
	Receipts  Millis
	StoredMax uint64 // see Counts.Stored
}

// Defaults and bounds of Retention.
const (
	PaymentsKeptDefault = 4 * day          // how long payments are kept in full
	PaymentsKeptMin     = PruneAfter + day // a payment may end a day after its creation
	PaymentsKeptMax     = 31 * day         // the longest that operators can set for payments
	ReceiptsKeptDefault = 120 * day        // how long receipts are kept
	ReceiptsKeptMax     = 3660 * day       // the longest that operators can set for receipts
	StoredMaxMin        = 1000
	StoredMaxMax        = 1 << 40 // the highest bound on stored payments that operators can set
	// storedWithReceipts multiplies Limits.Stored once receipts are kept, so that the default allows the same mean rate
	// for 120 days as Limits.Stored does for four.
	storedWithReceipts = 32
)

// Check returns what is wrong with the values, or nil.
func (r Retention) Check() error {
	switch {
	case r.Payments < PaymentsKeptMin || r.Payments > PaymentsKeptMax:
		return fmt.Errorf("payments are to be kept for %d hours; choose %d to %d", r.Payments/hour, PaymentsKeptMin/hour, PaymentsKeptMax/hour)
	case r.Receipts < r.Payments || r.Receipts > ReceiptsKeptMax:
		return fmt.Errorf("receipts are to be kept for %d hours; choose at least the %d hours of payments, and at most %d days", r.Receipts/hour, r.Payments/hour, ReceiptsKeptMax/day)
	case r.StoredMax < StoredMaxMin || r.StoredMax > StoredMaxMax:
		return fmt.Errorf("at most %d payments are to be stored; choose %d to %d", r.StoredMax, StoredMaxMin, uint64(StoredMaxMax))
	}
	return nil
}

// retentionState is what the journal keeps about retention.
type retentionState struct {
	set     Retention // zero until an operator sets it
	reduced PaymentID // the last payment that reduceToReceipts has looked at
}

// Retention returns the retention in force.
func (m *Machine) Retention() Retention {
	if m.retention.set != (Retention{}) {
		return m.retention.set
	}
	r := Retention{Payments: PaymentsKeptDefault, Receipts: ReceiptsKeptDefault, StoredMax: uint64(m.limits.Stored)}
	if m.newest >= VersionMandates {
		r.StoredMax *= storedWithReceipts
	}
	return r
}

func (m *Machine) storedTotal() uint64 {
	return uint64(m.open.len()) + m.finishedTotal() + m.mandates.ended
}

// putRetention replaces the retention. A bound that would refuse every payment at once is NotAllowed.
func (m *Machine) putRetention(c *command.PutRetention, out *Result) {
	r := Retention{Millis(c.GetPaymentsMs()), Millis(c.GetReceiptsMs()), c.GetStoredMax()}
	switch {
	case r.Check() != nil || !m.signed(c.Reason, c.Operator):
		out.Verdict = BadCommand
	case r.StoredMax <= m.storedTotal() && r.StoredMax < m.Retention().StoredMax:
		out.Verdict = NotAllowed
	default:
		m.needs(VersionMandates)
		m.retention.set = r
		m.audit(Act{
			Verb: VerbRetention, Operator: strings.Clone(c.Operator), Reason: strings.Clone(c.Reason),
			Detail: fmt.Sprintf("payments %d hours, receipts %d hours, at most %d stored", r.Payments/hour, r.Receipts/hour, r.StoredMax),
		})
	}
}

// reduceToReceipts looks once at each finished payment that was created before the given time. It drops those that were
// never granted, and cuts the others down to receipts. A payment that ended more than a day after that time, or has not
// ended, stays whole until its receipt would be dropped: its key and its notices are still needed. So does one whose grant a restore may have lost.
func (m *Machine) reduceToReceipts(before Millis) (more bool) {
	var due []found
	visited := 0
	from := append(bytes.Clone(m.paymentKey(m.retention.reduced)), 0) // the first key after it
	m.scanFinished(from, func(r *paymentRecord, text []byte) bool {
		if r.id.Made() >= before {
			return false
		}
		if more = visited == m.limits.PruneRecords; more {
			return false
		}
		visited++
		m.needs(VersionMandates)
		restored := m.keepsDoubts() && r.awaitsOutcome() || r.executor() == lostExecutor
		if m.retention.reduced = r.id; !restored && r.changed < before+day+m.limits.ClockSlack {
			due = append(due, found{rec: *r, text: m.receiptTexts(r, text)})
		}
		return true
	})
	for i := range due {
		r := &due[i].rec
		if r.reference == 0 {
			m.delete(m.paymentKey(r.id))
			m.unindex(r)
			continue
		}
		m.dropExpressKey(r)
		r.receipt = true
		r.setExecutor(Executor{})
		m.putFinished(r, due[i].text)
	}
	return more
}

// receiptTexts returns a copy of the texts that a receipt keeps.
func (m *Machine) receiptTexts(r *paymentRecord, text []byte) []byte {
	parts := splitTexts(text)
	uri := parts[textNotificationURI]
	clear(parts[textRemittance:])
	if m.version >= VersionArchive && r.state == StateSettled && r.kind != KindRefund {
		parts[textNotificationURI] = uri // for the webhooks of its refunds
	}
	kept := joinTexts(nil, &parts)
	if r.kind == KindRefund && r.reference != 0 {
		kept = append(kept, text[len(text)-parentWireChars:]...)
	}
	return kept
}

func (r *retentionState) write(w *snapshotWriter) {
	if *r == (retentionState{}) {
		return
	}
	b := bytes.Clone(r.reduced[:])
	for _, v := range [...]uint64{uint64(r.set.Payments), uint64(r.set.Receipts), r.set.StoredMax} {
		b = binary.AppendUvarint(b, v)
	}
	w.record(kindRetention, b)
}

func (t *tables) readRetention(p *parser) bool {
	r := &t.retention
	once := *r == retentionState{}
	copy(r.reduced[:], p.bytes(len(r.reduced)))
	r.set = Retention{p.millis(), p.millis(), p.uint()}
	return once && t.newest >= VersionMandates && *r != retentionState{} && (r.set == Retention{} || r.set.Check() == nil)
}
