package cluster

import (
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// ExpressRequest asks for a payment that needs no confirmation: a debit under a mandate, or a refund.
type ExpressRequest struct {
	Partner         journal.PartnerID
	Parent          journal.PaymentID // the mandate, or the payment to refund
	Refund          bool
	Check           RiskCheck      // of a debit; nil: there is none
	Key             []byte         // the partner's idempotency key; it counts within Parent
	Expires         journal.Millis // the time of day from which the request creates nothing; 0: none
	Amount          journal.Money
	EndToEndID      string // of a debit
	Remittance      string
	NotificationURI string // empty: that of the parent
}

// ExpressResult is what is known when Express returns.
type ExpressResult struct {
	// ID is the id that this call has made. With ErrUnknown, ExpressPayment finds the payment by it.
	ID journal.PaymentID
	// Refusal is set if the gate refused, or the partner's quota is used up. Then this call has done nothing, and the
	// leader that refused it knew no payment or waiting call with the key. If it had just been replaced, its successor may know one.
	Refusal *Refusal
	// Unchecked says that the debit was refused in the same way because the risk engine is silent. Verdict is then NotAllowed.
	Unchecked bool
	// Verdict is Done if this call has created the payment, even as rejected, and Exists if an earlier one has. Any other
	// verdict says why nothing was stored: KeyConflict, NotFound (the parent), ConsentDiffers (the currency), NotAllowed
	// (too late), TooMany, Full, Held, PartnerLocked, NotUpgraded or BadCommand.
	Verdict journal.Verdict
	// Payment is the payment as it stands now: usually final, or authorised or in doubt if the core has not answered in time.
	Payment journal.Payment
}

// Refunds reports whether this node's connection to the core can send refunds.
func (n *Node) Refunds() bool { return n.refunder != nil && n.refunder.Refunds() }

// Express creates a debit or a refund and sends it to the core, on the path of a confirmation. It returns with the
// outcome, or after ExpressBudget with the payment as it then stands. A request with a known key gets that key's payment.
//
// After an error for which NothingDone is true, this call has done nothing; an earlier one with the same key may have.
// After ErrUnknown, ask ExpressPayment or repeat the request.
func (n *Node) Express(x ExpressRequest) (result ExpressResult, err error) {
	if x.Refund && !n.Refunds() {
		return ExpressResult{}, ErrNoRefunds
	}
	now := n.clock.elapsed()
	c := &call{
		kind: kindAuthorise, urgent: true, class: gate.Express, partner: uint32(x.Partner), weight: weightDebit,
		payment: journal.NewExpressID(n.Now(), x.Partner, x.Parent, x.Key), created: now, deadline: now + ExpressBudget,
		within: ExpressObjective, wake: make(chan struct{}, 1),
	}
	c.cmd = &journal.Command{Id: newCommandID(), Body: &command.Command_Express{Express: &command.Express{
		PaymentId: c.payment[:], Node: uint32(n.executor.Node), Incarnation: n.executor.Incarnation,
		Partner: uint32(x.Partner), Parent: x.Parent[:], Refund: x.Refund, AmountMinor: x.Amount.Minor, Currency: x.Amount.Currency,
		EndToEndId: x.EndToEndID, Remittance: x.Remittance, NotificationUri: x.NotificationURI,
		ExpiresMs: int64(x.Expires),
	}}}
	if x.Check != nil {
		result, err = n.checkedExpress(c, &x)
	} else {
		result, err = n.awaitExpress(c)
	}
	if (result.Refusal != nil || result.Unchecked) && n.restored() != 0 { // a refusal would promise that no payment has the key
		result = ExpressResult{Verdict: journal.Held}
	}
	result.ID = c.payment
	return result, err
}

// awaitExpress requests the grant, and waits until it is refused, the payment has an outcome, or the budget is over.
func (n *Node) awaitExpress(c *call) (ExpressResult, error) {
	if refusal, refused := n.Refused(gate.Express); refused && refusal.Reason == gate.NoLeader && !n.Led() {
		return ExpressResult{}, ErrNoLeader
	}
	w := &waiter{id: c.payment, outcome: true, wake: c.wake}
	if !n.reader.subscribe(w) {
		return ExpressResult{}, ErrOverloaded
	}
	defer n.reader.unsubscribe(w)
	n.awaitReconnect(ExpressBudget)
	if err := n.request(c); err != nil {
		return ExpressResult{}, err
	}
	defer n.inbox.leave(c)
	timer := time.NewTimer(c.deadline - n.clock.elapsed())
	defer timer.Stop()
	for over := false; !over && !c.answered.Load() && !n.watch.fired(w); {
		select {
		case <-c.wake:
		case <-timer.C:
			over = true
		}
	}
	if n.watch.fired(w) {
		p := w.payment
		if p.State == journal.StateNone {
			p, _ = n.payment(c.payment)
		}
		return c.expressResult(p), nil
	}
	if !c.answered.Load() {
		switch back, answered := n.withdraw(c); {
		case back:
			return n.withdrawnExpress(c)
		case !answered:
			return n.followExpress(c, journal.Payment{})
		}
	}
	switch r := &c.result; {
	case c.err != nil:
		return ExpressResult{}, c.err
	case c.refusal.Reason != gate.Admitted:
		return ExpressResult{Refusal: &c.refusal}, nil
	case isGranted(r.Verdict) || r.Verdict == journal.Rejected:
		return n.followExpress(c, r.Payment)
	}
	return ExpressResult{Verdict: c.result.Verdict}, nil
}

// expressResult answers with the payment that the call's key leads to. Calls are joined by key before the journal has
// compared them, so that is done here again.
func (c *call) expressResult(p journal.Payment) ExpressResult {
	switch {
	case !p.RequestedBy(c.cmd.GetExpress()):
		return ExpressResult{Verdict: journal.KeyConflict}
	case p.ID != c.payment:
		return ExpressResult{Verdict: journal.Exists, Payment: p}
	}
	return ExpressResult{Verdict: journal.Done, Payment: p}
}

// followExpress waits for the outcome of a payment that this process does not send for this call. p is empty if the
// payment is not known yet.
func (n *Node) followExpress(c *call, p journal.Payment) (ExpressResult, error) {
	if p.State == journal.StateNone {
		n.CatchUp(UnconfirmedWait)
		p, _, _, _ = n.reader.expressPayment(journal.PaymentID(c.cmd.GetExpress().Parent), c.payment)
	}
	if p.State == journal.StateNone {
		return ExpressResult{}, ErrUnknown
	}
	if left := c.deadline - n.clock.elapsed(); !isOutcome(p.State) && left > 0 && p.RequestedBy(c.cmd.GetExpress()) {
		if now, ok, _ := n.Await(p.ID, p.Version, time.Now().Add(left)); ok && now.Version > p.Version {
			p = now
		}
	}
	return c.expressResult(p), nil
}

// withdrawnExpress answers a call that was taken back. It refuses only if the leader knows no payment with the key.
func (n *Node) withdrawnExpress(c *call) (ExpressResult, error) {
	found, current := n.catchUp(c.payment, UnconfirmedWait)
	p, ok, _, err := n.reader.expressPayment(journal.PaymentID(c.cmd.GetExpress().Parent), c.payment)
	switch {
	case ok:
		return c.expressResult(p), nil
	case err != nil || !current || found.Waits:
		return ExpressResult{}, n.notOffered()
	}
	refusal, err := n.refuseWithdrawn(c, ExpressBudget)
	return ExpressResult{Refusal: refusal}, err
}

// ExpressPayment looks up a debit or refund of a parent, by its own id or that of any other request with its key.
// Without an error, false means that the request with this id has created nothing, and never will, unless LostIDs has it.
//
// Errors: those of Payment, and ErrUnknown while a request with this id may still take effect.
func (n *Node) ExpressPayment(parent, id journal.PaymentID) (p journal.Payment, ok bool, err error) {
	p, ok, at, err := n.reader.expressPayment(parent, id)
	deadline := id.Made() + journal.ExpressDeadline
	switch {
	case ok:
		return p, true, n.staleness(p.State)
	case err != nil || at >= deadline: // stamps never go back, so no later entry can create it
		return p, false, err
	case !id.MayBeExpress() || id.Made() > n.Now()+n.cfg.Replica.Limits.ClockSlack:
		return p, false, nil
	case n.Now() >= deadline:
		if !n.advanceJournal() {
			return p, false, ErrUnavailable
		}
	}
	n.CatchUp(CatchUpMax)
	switch p, ok, at, err = n.reader.expressPayment(parent, id); {
	case ok:
		return p, true, n.staleness(p.State)
	case err == nil && at < deadline:
		err = ErrUnknown
	}
	return p, false, err
}

// advanceJournal commits an empty entry, because the journal's time stands still while nothing is written.
func (n *Node) advanceJournal() bool {
	_, err := n.submit(expireCall(nil).cmd, CatchUpMax, false)
	return err == nil
}
