package journal

import (
	"bytes"
	"slices"

	"netbank/cluster/journal/command"
)

// A payment with a bookBy may be accepted: its confirmation is recorded without a seat, and it waits in the backlog until the
// leader grants it. It stays received, with ReasonAccepted, so it can be cancelled, and a restore puts it in doubt. No funds are
// reserved, and only the grant counts against limits, so nothing has to be given back before it.

// Bounds of the backlog. Like Limits, they are part of the algorithm.
const (
	// AcceptedMax is how many payments of one customer can be in the backlog.
	AcceptedMax = 8
	// ReceiptWait is how long a page waits for the outcome of an accepted payment. Of a later failure, the customer is told by message.
	ReceiptWait = 2 * second
)

func (r *paymentRecord) inBacklog() bool { return r.reason == ReasonAccepted }

func (r *paymentRecord) awaitsConfirmation() bool { return r.state == StateReceived && !r.inBacklog() }

// InBacklog reports whether the payment was accepted, and waits for its grant.
func (p *Payment) InBacklog() bool { return p.Reason == ReasonAccepted }

// AwaitsConfirmation reports whether the payment is received, and has not been accepted.
func (p *Payment) AwaitsConfirmation() bool { return p.State == StateReceived && !p.InBacklog() }

// acceptedSums adds up a customer's payments in the backlog, in one currency.
type acceptedSums struct {
	all    int64
	byTOTP int64 // those that count against the limit on authenticator codes
}

// accept puts a payment into the backlog. Held means that the confirmation is sound, but needs a seat: its factor is not spent.
func (m *Machine) accept(a *command.Accept, out *Result) {
	c := a.GetConfirmation()
	if c == nil || c.ClickedMs != 0 {
		out.Verdict = BadCommand
		return
	}
	others := m.open.acceptedOf(CustomerID(c.Customer))
	slot, proof, ok := m.checkConfirmation(c, m.sumAccepted(others, c.Currency), out)
	if !ok {
		return
	}
	r := &m.found.rec
	// Without an open attempt, a page may have said that nothing was charged since this command was sent.
	attempted := r.executor() != Executor{}
	if r.bookBy == 0 || !attempted || len(others) >= AcceptedMax || m.backlogGuard.Active() || !m.roomForNotice(r.partner) {
		m.answer(Held, out)
		return
	}
	m.takeConfirmation(slot, c, &proof, out)
	r.accepted = m.now
	r.factor = uint8(c.Factor)
	if m.countsTOTP(c) {
		r.totpMax = c.TotpMaxMinor
	}
	m.enterBacklog()
	m.answer(Done, out)
}

func (m *Machine) sumAccepted(slots []uint32, currency string) (sums acceptedSums) {
	for _, slot := range slots {
		r := m.open.cells.at(slot)
		if string(r.currency[:]) != currency {
			continue
		}
		sums.all += r.minor
		if r.totpMax != 0 {
			sums.byTOTP += r.minor
		}
	}
	return sums
}

// roomForNotice reports whether the outbox has room for a notice beside those that roomFor has reserved.
func (m *Machine) roomForNotice(partner PartnerID) bool {
	p := m.partnerIndex[partner]
	return int(m.outbox)+noticesMax*m.open.len() < m.limits.Notices && int(p.outbox)+noticesMax*p.open < m.limits.PartnerNotices
}

// enterBacklog is move for the acceptance of the found payment, which keeps its state.
func (m *Machine) enterBacklog() {
	slot, r := m.found.slot, &m.found.rec
	m.leaveLine()
	r.refused = false
	r.reason = ReasonAccepted
	r.changed = m.now
	r.expires = r.bookBy
	r.version++
	r.setExecutor(SeveralExecutors) // no process can say any more that nothing waits
	*m.open.cells.edit(slot) = *r
	m.open.unheap(slot)
	m.open.expireAt(slot, r.expires)
	m.open.addAccepted(slot)
	m.touch(Touch{Part: PartReceived, Payment: r.id})
	m.changes = append(m.changes, Change{Payment: r.id, From: StateReceived, To: StateReceived, Version: r.version, Kind: r.kind})
	m.emitPayment(r)
	m.announce(r, StateNone)
}

// leaveBacklog is for the found payment, just before it changes its state.
func (m *Machine) leaveBacklog() {
	m.open.removeAccepted(m.found.slot)
	if m.open.backlog.length == 0 && m.backlogGuard.Active() {
		m.setBacklogGuard(BacklogGuard{}, "the backlog is empty")
	}
}

// grantAccepted is the grant of a payment in the backlog. Its customer is not there to try again, so a failed check ends it.
func (m *Machine) grantAccepted(c *command.Book, out *Result) {
	if !m.find(c.GetPaymentId(), out) {
		return
	}
	r := &m.found.rec
	switch {
	case c.Node == 0 || c.Incarnation == 0:
		m.answer(BadCommand, out)
	case !r.inBacklog():
		m.answer(NotAllowed, out)
	case !m.termHolds: // rule 3
		m.answer(StaleTerm, out)
	case m.backlogGuard.Active(): // rule 10
		m.answer(Held, out)
	default:
		slot := m.access.index[r.customer]
		if reason := m.forbidsGrant(slot, r); reason != ReasonNone {
			m.move(StateRejected, reason)
			m.answer(Rejected, out)
			return
		}
		m.grant(slot, c, r.totpMax != 0)
		m.answer(Done, out)
	}
}

// forbidsGrant returns why an accepted payment of the customer in a slot must be rejected now, or ReasonNone.
func (m *Machine) forbidsGrant(slot uint32, r *paymentRecord) Reason {
	access := m.access.cells.at(slot)
	currency := string(r.currency[:])
	switch {
	case r.expires <= m.now || m.references >= referenceMax:
		return ReasonNotSent
	case m.stopsClick(r.partner, r.accepted):
		return ReasonPartnerLocked
	case !access.epoch.SamePerson(r.sessionEpoch) || access.flags&flagBlocked != 0:
		return ReasonAccessEnded
	case !m.hasAccount(r.customer, string(r.debtor.chars[:r.debtor.length]), currency):
		return ReasonNoAccount
	case r.totpMax != 0 && m.leftByTOTP(slot, currency, r.totpMax) < r.minor:
		return ReasonTOTPLimit
	case !m.withinDaily(r.customer, r, 0):
		return ReasonCustomerLimit
	}
	switch limit, over := m.exceedsBankLimit(r.customer, r.sessionEpoch, r, 0); {
	case !over:
		return ReasonNone
	case limit == LimitPayment:
		return ReasonBankPaymentLimit
	}
	return ReasonBankDayLimit
}

// stopAccepted has a customer's accepted payments rejected in this entry (OutMeansOut). That waits until the present command is
// done, which may have a payment of its own in m.found.
func (m *Machine) stopAccepted(id CustomerID) {
	if m.open.backlog.newestOf[id] != 0 {
		m.stopped = append(m.stopped, id)
	}
}

func (m *Machine) rejectStopped() {
	for _, customer := range m.stopped {
		ids := m.AcceptedOf(customer)
		slices.SortFunc(ids, func(a, b PaymentID) int { return bytes.Compare(a[:], b[:]) }) // a snapshot does not keep the index's order
		for _, id := range ids {
			m.find(id[:], &Result{})
			m.endReceived(StateRejected, ReasonAccessEnded)
		}
	}
}

// endsUnseen reports whether an accepted payment has certainly ended unpaid, after its customer may have left.
func (m *Machine) endsUnseen(r *paymentRecord) bool {
	unpaid := r.state != StateSettled && r.state.Shown(r.reason).Final()
	if r.accepted == 0 || !unpaid || m.now < r.accepted+ReceiptWait {
		return false
	}
	access, _ := m.Access(r.customer)
	return access.Epoch.SamePerson(r.sessionEpoch)
}

// Backlog sums up the accepted payments that wait for their grants.
type Backlog struct {
	Length int
	Oldest Millis // the earliest acceptance; 0 if it is empty
	Guard  BacklogGuard
}

// Backlog returns the backlog of all partners.
func (m *Machine) Backlog() Backlog {
	b := Backlog{Length: m.open.backlog.length, Guard: m.backlogGuard}
	for _, list := range m.open.backlog.lists {
		if at := m.open.cells.at(list.first).accepted; b.Oldest == 0 || at < b.Oldest {
			b.Oldest = at
		}
	}
	return b
}

// Backlogs yields the partners that have payments in the backlog, with their number, in no particular order.
func (m *Machine) Backlogs(yield func(PartnerID, int) bool) {
	for partner, list := range m.open.backlog.lists {
		if !yield(partner, list.length) {
			return
		}
	}
}

// OldestAccepted returns a partner's oldest payment in the backlog, apart from those that skip reports.
func (m *Machine) OldestAccepted(partner PartnerID, skip func(PaymentID) bool) (PaymentID, bool) {
	for slot := m.open.backlog.lists[partner].first; slot != 0; slot = m.open.links[slot].after {
		if id := m.open.cells.at(slot).id; !skip(id) {
			return id, true
		}
	}
	return PaymentID{}, false
}

// BookByOfEnds returns the bookBy of a partner's oldest and newest payment in the backlog, or 0 if it has none.
func (m *Machine) BookByOfEnds(partner PartnerID) (oldest, newest Millis) {
	list, ok := m.open.backlog.lists[partner]
	if !ok {
		return 0, 0
	}
	return m.open.cells.at(list.first).bookBy, m.open.cells.at(list.last).bookBy
}

// AcceptedOf returns a customer's payments in the backlog, newest first.
func (m *Machine) AcceptedOf(customer CustomerID) (ids []PaymentID) {
	for _, slot := range m.open.acceptedOf(customer) {
		ids = append(ids, m.open.cells.at(slot).id)
	}
	return ids
}
