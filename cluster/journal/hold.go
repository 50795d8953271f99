package journal

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"netbank/cluster/journal/command"
)

// VerbRelease is the audit event of the end of a hold.
const VerbRelease = "release-hold"

// Bounds of the hold. Like Limits, they are part of the algorithm.
const (
	// CoveredMax is how many separate parts of a gap the journal remembers as reconciled. Further ones do not count.
	CoveredMax = 64
	// createdWithin is longer than any node goes on proposing a payment after it has made the id.
	createdWithin = 5 * minute
)

// Span is a stretch of time, with both ends. The zero value is empty.
type Span struct{ From, To Millis }

// Has reports whether the id was made within the span.
func (s Span) Has(id PaymentID) bool { return s.To != 0 && s.From <= id.Made() && id.Made() <= s.To }

// holdState is what the journal keeps about a restore, apart from reconciliation.restored, which begins the gap and is 0
// once the hold has ended.
type holdState struct {
	// gapEnd is when the restored node started. 0 means that it is not known, so that no file can cover the gap: an earlier version
	// made the restore, or the journal's time was ahead of the clock.
	gapEnd       Millis
	margin       Millis // the largest uncertainty of a reconciled file's cut-off
	covered      []Span // sorted and apart; replaced as a whole
	unidentified bool   // see Hold

	// These outlast the hold for as long as idempotency keys are kept.
	lostFrom Millis // see LostIDs
	ended    Millis
	lostKeys uint64 // in the Store
}

// Hold says why debits and refunds are still refused after a restore.
type Hold struct {
	// Gap runs from the last entry that the restore has kept to the first start after it. To is 0 if that time is not known.
	Gap     Span
	Covered []Span // the parts of it that reconciled files have covered
	Missing []Span // the parts that no file has covered; none if Gap.To is 0
	Open    uint64 // disagreements, including those for which the list had no room
	// Unidentified says that the core has booked something whose payment id is not known, so that its key cannot be blocked.
	Unidentified bool
	LostKeys     uint64 // idempotency keys that are blocked
}

// Hold returns false if debits and refunds are not held.
func (m *Machine) Hold() (Hold, bool) {
	r := &m.reconciliation
	if r.restored == 0 {
		return Hold{}, false
	}
	h := Hold{
		Gap: Span{r.restored, r.gapEnd}, Covered: slices.Clone(r.covered), Open: uint64(len(m.contradictions)-m.closed) + m.dropped,
		Unidentified: r.unidentified, LostKeys: r.lostKeys,
	}
	next := max(r.restored-r.margin, 0) // a cut-off just before the gap may really lie in it
	for _, s := range r.covered {
		if s.From > next {
			h.Missing = append(h.Missing, Span{next, s.From})
		}
		next = max(next, s.To)
	}
	if next < r.gapEnd {
		h.Missing = append(h.Missing, Span{next, r.gapEnd})
	}
	return h, true
}

// risks names what stands against the end of the hold. The audit has these words.
func (h *Hold) risks() (all []string) {
	if h.Gap.To == 0 || len(h.Missing) > 0 {
		all = append(all, "the core's files do not cover the gap")
	}
	if h.Open > 0 {
		all = append(all, fmt.Sprintf("open disagreements: %d", h.Open))
	}
	if h.Unidentified {
		all = append(all, "lost payments without their IDs can be charged again")
	}
	return all
}

// beginHold begins a hold, or widens the gap of the one that the backup was taken in. at is 0 if it is not known.
func (m *Machine) beginHold(at Millis) {
	r := &m.reconciliation
	if at >= max(m.now, 1) && (r.restored == 0 || r.gapEnd != 0) {
		r.gapEnd = at
	} else {
		r.gapEnd, r.margin, r.covered = 0, 0, nil
	}
	r.restored = cmp.Or(r.restored, max(m.now, 1))
	if at != 0 {
		r.lostFrom = m.LostIDs().From
	}
}

// extendGap lets the gap last until the restored node's first entry, because an old node may have run until then.
func (m *Machine) extendGap(stamp Millis) {
	if r := &m.reconciliation; m.now < r.gapEnd {
		r.gapEnd = max(r.gapEnd, stamp)
	}
}

// cover notes the period of a reconciled file, and ends the hold if nothing stands against that any more.
func (m *Machine) cover(c *command.Coverage, by Act) {
	r := &m.reconciliation
	if c.GetUnreported() {
		m.needs(VersionArchive)
		r.unidentified = true
	}
	s := Span{max(Millis(c.GetFromMs()), r.restored-hour, 1), min(Millis(c.GetToMs()), r.gapEnd)}
	if c.GetFromMs() == 0 || c.Lines == 0 || s.From >= s.To {
		return
	}
	var all []Span
	for _, other := range r.covered {
		if other.To < s.From || other.From > s.To {
			all = append(all, other)
		} else {
			s = Span{min(s.From, other.From), max(s.To, other.To)}
		}
	}
	if len(all) < CoveredMax {
		r.covered = slices.SortedFunc(slices.Values(append(all, s)), func(a, b Span) int { return cmp.Compare(a.From, b.From) })
		r.margin = max(r.margin, min(Millis(c.MarginMs), hour))
	}
	if h, _ := m.Hold(); len(h.risks()) == 0 {
		m.dropRequests("a reconciliation has ended the hold", func(c *Command) bool { return c.GetReleaseHold() != nil })
		m.endHold(Act{Verb: VerbRelease, Operator: by.Operator, Reason: by.Reason, Detail: "by reconciliation"})
	}
}

// releaseHold ends the hold on an operator's word.
func (m *Machine) releaseHold(c *command.ReleaseHold, out *Result) {
	h, held := m.Hold()
	act := Act{Verb: VerbRelease, Operator: strings.Clone(c.GetOperator()), Reason: strings.Clone(c.GetReason()), Detail: strings.Join(h.risks(), "; ")}
	switch {
	case !m.signed(act.Reason, act.Operator):
		out.Verdict = BadCommand
	case !held:
		out.Verdict = NotFound
	case !m.awaitApproval(&act, out):
		m.endHold(act)
	}
}

func (m *Machine) endHold(act Act) {
	m.needs(VersionArchive)
	r := &m.reconciliation
	r.holdState, r.restored = holdState{lostFrom: m.LostIDs().From, ended: max(m.now, 1), lostKeys: r.lostKeys}, 0
	m.audit(act)
}

// LostIDs returns when the ids were made that a restore may have lost: if the journal has no payment with such an id, it
// cannot say that there was none. The span lasts until the end of the hold, because an id made in it may be that of a
// repeated request. It is forgotten when idempotency keys of that time are.
func (m *Machine) LostIDs() Span {
	r := &m.reconciliation
	if r.restored == 0 {
		return Span{r.lostFrom, r.ended}
	}
	return Span{cmp.Or(r.lostFrom, max(r.restored-createdWithin, 1)), stampMax}
}

// The last bytes of a payment's id are a hash of its idempotency key: see NewExpressID and NewPaymentID.
func appendLostKey(to []byte, id PaymentID) []byte { return append(append(to, keyLost), id[8:]...) }

// noteLost blocks the idempotency key of a payment that the core has booked and the journal lacks. listed says that the
// difference is on the list already.
func (m *Machine) noteLost(d *Contradiction, listed bool) {
	r := &m.reconciliation
	if m.version < VersionArchive || m.LostIDs().To == 0 || d.Debited == (Money{}) {
		return
	}
	switch {
	case d.Payment == PaymentID{} && listed: // from before the restore, or noted before
	case d.Payment == PaymentID{} || r.lostKeys >= uint64(m.limits.Stored):
		m.needs(VersionArchive)
		r.unidentified = r.restored != 0
	case !m.idTaken(d.Payment) && !m.get(appendLostKey(nil, d.Payment)):
		m.needs(VersionArchive)
		m.set(appendLostKey(nil, d.Payment), d.Payment[:])
		r.lostKeys++
		if !d.Payment.MayBeExpress() {
			m.cancelRepeat(d.Payment)
		}
	}
}

// lostPayment returns what is known of the lost payment that has the same idempotency key as the request with this id.
func (m *Machine) lostPayment(id PaymentID) (p Payment, ok bool) {
	if m.reconciliation.lostKeys == 0 {
		return p, false
	}
	ok, err := m.store.Get(appendLostKey(nil, id), func(value []byte) {
		p = Payment{State: StateInDoubt, Reason: ReasonRestored}
		copy(p.ID[:], value)
	})
	if err != nil {
		m.fail(err)
	}
	return p, ok && err == nil
}

// cancelRepeat ends the unconfirmed payment that a repeated request has created before the key of a lost one was blocked.
// The id has the beginning of the key, apart from two bits.
func (m *Machine) cancelRepeat(lost PaymentID) {
	var repeats []PaymentID
	for bits := range byte(4) {
		from := append([]byte{keyIdempotency, lost[8]&0x3f | bits<<6}, lost[9:]...)
		err := m.store.Scan(from, append(slices.Clone(from), bytes.Repeat([]byte{0xff}, len(Key16{}))...), func(_, value []byte) bool {
			var id PaymentID
			copy(id[:], value)
			repeats = append(repeats, id)
			return false
		})
		if err != nil {
			m.fail(err)
		}
	}
	for _, id := range repeats {
		if m.find(id[:], &Result{}) && m.found.rec.kind == KindRedirect && m.found.rec.state == StateReceived {
			m.move(StateCancelled, ReasonRestored)
		}
	}
}

// Lost reports whether the payment stands for one that a restore has lost, and that the core has booked. Only its id is
// known. It is in doubt, with version 0, and stays so.
func (p *Payment) Lost() bool { return p.State == StateInDoubt && p.Reason == ReasonRestored }

// Shown returns the state that partners are told. A payment that a restore has cancelled may have been paid before.
func (s State) Shown(r Reason) State {
	if r == ReasonRestored {
		return StateInDoubt
	}
	return s
}

// pruneLost forgets a restore whose hold ended before the given time.
func (m *Machine) pruneLost(before Millis) {
	if r := &m.reconciliation; r.restored == 0 && r.ended != 0 && r.ended < before {
		r.holdState = holdState{}
		if err := m.store.DeleteRange([]byte{keyLost}, []byte{keyLost + 1}); err != nil {
			m.fail(err)
		}
	}
}

// append appends nothing if the state is empty.
func (h *holdState) append(to []byte) []byte {
	numbers := []uint64{uint64(h.gapEnd), uint64(h.margin), uint64(bit(h.unidentified)), uint64(h.lostFrom), uint64(h.ended), h.lostKeys}
	for _, s := range h.covered {
		numbers = append(numbers, uint64(s.From), uint64(s.To))
	}
	if slices.Max(numbers) == 0 {
		return to
	}
	for _, v := range numbers {
		to = binary.AppendUvarint(to, v)
	}
	return to
}

func (h *holdState) read(p *parser) bool {
	*h = holdState{gapEnd: p.millis(), margin: p.millis(), unidentified: p.flag(), lostFrom: p.millis(), ended: p.millis(), lostKeys: p.uint()}
	for len(p.rest) > 0 && len(h.covered) < CoveredMax {
		h.covered = append(h.covered, Span{p.millis(), p.millis()})
	}
	return h.append(nil) != nil
}
