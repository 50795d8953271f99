package conformance

import (
	"context"
	"errors"
	"fmt"
	"time"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/dialect"
	"netbank/core-adapter/iso8583"
)

const notConnected = "there is no connection"

func (c *checker) signOn() {
	for until := time.Now().Add(c.Limit); c.core.Up() == 0; time.Sleep(pollEvery / 10) {
		trouble := c.core.Trouble()
		if trouble == "" && time.Now().After(until) {
			trouble = fmt.Sprintf("no answer within %v", c.Limit)
		}
		if trouble != "" {
			c.judge(SignOn, Broken, reply{}, plain(errors.New(trouble)), advice{remedy: "Check the core's address and the certificates with the core's operators."})
			c.stop(notConnected)
		}
		if c.halted() {
			return
		}
	}
	observed := "signed on"
	if c.Codec == nil {
		observed = "it says that it is up"
	} else if !c.has(dialect.SignOn) {
		observed = "connected; the dialect has no sign-on"
	}
	c.judge(SignOn, Holds, reply{}, observed, advice{})
}

func (c *checker) echo() {
	if !c.has(dialect.Echo) {
		c.skip(Echo, "the dialect has none")
		return
	}
	none := Setting{"echo", "null"}
	switch r := c.call(dialect.Echo, func(ctx context.Context) coreadapter.Answer { return answerOf(c.core.Ping(ctx)) }); {
	case r.Err == nil:
		c.judge(Echo, Holds, r, "answered", advice{})
	case r.understood():
		c.judge(Echo, Warning, r, c.describe(r), advice{remedy: "Compare the dialect's echo with the core's specification."})
	default:
		c.judge(Echo, Broken, r, c.describe(r), c.explain(r, none))
	}
}

const mustSayUnknown = "make inquiries tell what became of a reference, and answer \"unknown\" if nothing did"

func (c *checker) unknownReference() {
	if !c.has(dialect.Inquiry) {
		return
	}
	r := c.sendInquiry(c.newPayment("inquiry only", c.Account, c.Minor))
	c.unknown, c.asks, c.trusted = r, r.understood(), r.Word == coreadapter.Unknown
	switch {
	case c.trusted:
		c.judge(UnknownReference, Holds, r, c.describe(r), advice{})
	case c.Codec == nil && r.ResponseCode == coreadapter.CodeNotSupported:
		c.asks = false
		c.withoutInquiries("the core has no inquiries, so netbank reverses what is in doubt")
	case r.understood():
		c.judge(UnknownReference, Broken, r, c.describe(r)+" about a reference that was never sent, so its inquiries prove nothing", operators(mustSayUnknown, recoverByReversal))
	default:
		c.judge(UnknownReference, Broken, r, c.describe(r), c.explain(r, recoverByReversal))
	}
	if !c.trusted && c.report.Finding(Inquiry).Required {
		for _, p := range []Promise{Inquiry, InquiryReversed, InquiryDeclined} {
			c.report.Finding(p).Observed = "the core's inquiries cannot be relied on"
		}
	}
}

// openAccount reads the first balance of an account.
func (c *checker) openAccount(number string) (*account, reply) {
	a := &account{useless: "the dialect has no balance request"}
	if c.accounts[number] = a; !c.has(dialect.Balance) {
		return a, reply{}
	}
	minor, r := c.readBalance(number)
	if a.useless = "there is no balance to prove it"; r.Err == nil {
		*a = account{opening: minor, balance: minor}
	}
	return a, r
}

func (c *checker) openingBalance() {
	switch a, r := c.openAccount(c.Account); {
	case !c.has(dialect.Balance):
		c.skip(Balance, "the dialect has no request for it")
	case r.Err == nil && a.opening < c.Minor:
		c.judge(Balance, Holds, r, c.Show(a.opening), advice{})
		c.judge(Debit, NotTested, reply{}, "the balance is less than "+c.Show(c.Minor), advice{remedy: "Pay money into the test account, or lower --amount."})
		c.stop("the test account cannot pay")
	case r.Err == nil:
		c.judge(Balance, Holds, r, c.Show(a.opening), advice{})
	case r.understood() && c.Codec == nil:
		c.judge(Balance, NotTested, r, c.describe(r), advice{remedy: "Check --account and --currency."})
	case r.understood():
		c.judge(Balance, NotTested, r, c.describe(r), advice{remedy: `Check --account and --currency, and the dialect's balance: its fields, codes, amount-field and amount-type. If the core has no balances, write "balance: null".`})
	default:
		c.judge(Balance, Broken, r, c.describe(r), c.explain(r, Setting{"balance", "null"}))
		if r.wire != nil && len(r.wire.Missing)+len(r.wire.Changed) > 0 {
			c.stop("nothing is debited while answers do not fit their requests")
		}
	}
}

func (c *checker) debit() *payment {
	p := c.newPayment("debit and reversal", c.Account, c.Minor)
	r := c.sendDebit(p)
	c.debitLatency = r.Elapsed
	taken, measured := c.measure(p, r.Word == coreadapter.Approved)
	said := c.describe(r)
	if measured && r.Word != coreadapter.Approved {
		said += ", and " + c.moved(taken)
	}
	switch {
	case r.Word == coreadapter.Approved:
		c.judge(Debit, Holds, r, said, advice{})
		c.debitAmount(p, r, taken, measured)
		return p
	case !r.understood():
		c.judge(Debit, Broken, r, said, c.explain(r))
	case r.partial():
		c.judge(Debit, Broken, r, said+"; netbank reverses such payments", operators("turn off partial approvals for this channel"))
	case taken == p.Minor:
		c.judge(Debit, Broken, r, said, operators("approve a debit that they book", means(r, "approved")...))
	case r.refused() && taken == 0:
		c.judge(Debit, Broken, r, said, advice{remedy: "Look the code up in the core's specification. Check that --account may pay --amount to --creditor-account, and that the debit has the fields that the core expects."})
	case measured && taken == 0:
		c.judge(Debit, Broken, r, said, operators("say why this debit fails", means(r, "declined")...))
	default:
		c.judge(Debit, Broken, r, said, advice{remedy: "Look the code up in the core's specification, and the reference " + p.RRN + " in its book."})
	}
	if taken <= 0 {
		c.stop("no debit was approved")
	}
	for _, promise := range []Promise{DebitAmount, RepeatedDebit, reversedDebit} {
		c.report.Finding(promise).Observed = "no debit was approved"
	}
	return p
}

// moved says what the balance has shown.
func (c *checker) moved(taken int64) string {
	switch {
	case taken > 0:
		return c.Show(taken) + " was debited"
	case taken < 0:
		return c.Show(-taken) + " was credited"
	}
	return "the balance did not change"
}

func (c *checker) debitAmount(p *payment, r reply, taken int64, measured bool) {
	switch {
	case !measured:
		c.unmeasured(DebitAmount, p, r, "a debit of "+c.Show(p.Minor))
	case taken == p.Minor:
		c.judge(DebitAmount, Holds, reply{}, c.moved(taken), advice{})
	case taken == 0:
		c.judge(DebitAmount, Broken, r, fmt.Sprintf("approved, but the balance did not change within %v: the core books nothing, or its balances are stale", c.Limit),
			advice{remedy: "Look for the reference " + p.RRN + " in the core's book. If it is there, the core's operators must answer with the available balance of the moment."})
		c.accounts[p.Account].useless, p.measured = "the balance does not follow the bookings", false
	default:
		c.judge(DebitAmount, Broken, r, fmt.Sprintf("%s instead of %s", c.moved(taken), c.Show(p.Minor)),
			advice{remedy: "Make sure that nothing else uses the test account, and that it pays no fees. Otherwise the core's operators must book the amount as it is sent, in minor units."})
	}
}

func (c *checker) repeatDebit(p *payment) {
	if c.report.Finding(Debit).Verdict != Holds {
		return
	}
	r := c.sendDebit(p)
	switch taken, measured := c.measure(p, false); {
	case r.Word == coreadapter.NotSent:
		c.judge(RepeatedDebit, NotTested, r, c.describe(r), c.explain(r))
	case !measured:
		c.unmeasured(RepeatedDebit, p, r, "only one debit")
	case taken != 0:
		c.judge(RepeatedDebit, Broken, r, c.describe(r)+", and "+c.moved(taken)+" again; netbank repeats no debit, but a switch or proxy may", operators("book each reference only once"))
	default:
		c.judge(RepeatedDebit, Holds, r, c.describe(r)+", and "+c.moved(0), advice{})
	}
}

func (c *checker) inquiry(p *payment) {
	if !c.asks {
		return
	}
	r := c.sendInquiry(p)
	found := r.Word == coreadapter.Approved || r.partial() && p.left < p.Minor
	switch {
	case !c.trusted && found && r.code != c.unknown.code && c.unknown.Word != coreadapter.Approved:
		// The core does tell the two apart, with a code of its own.
		if own := means(c.unknown, "not-found"); own != nil {
			c.judge(UnknownReference, Broken, c.unknown, c.describe(c.unknown)+" about a reference that was never sent", operators(mustSayUnknown, own...))
		}
		c.judge(Inquiry, Holds, r, c.describe(r), advice{})
	case !c.trusted:
		c.judge(Inquiry, NotTested, r, c.describe(r)+"; but the core's inquiries cannot be relied on", advice{})
	case found:
		c.judge(Inquiry, Holds, r, c.describe(r), advice{})
	case !r.understood():
		c.judge(Inquiry, Broken, r, c.describe(r), c.explain(r, recoverByReversal))
	case r.Word == coreadapter.InDoubt && p.left > 0 && means(r, "approved") != nil:
		c.judge(Inquiry, Broken, r, c.describe(r)+" about a debit that is booked", operators(mustSayUnknown, means(r, "approved")...))
	default:
		c.judge(Inquiry, Broken, r, c.describe(r)+" about a debit that is booked", operators(mustSayUnknown, recoverByReversal))
	}
}

func (c *checker) decline() {
	number, minor, meaning := c.DeclineAccount, c.Minor, "declined"
	if number != "" {
		c.openAccount(number)
	} else if a := c.accounts[c.Account]; a.useless != "" || a.balance > iso8583.MaxMinor-c.Minor {
		c.judge(Decline, NotTested, reply{}, "no amount is known that the test account cannot pay", advice{remedy: "Name an empty or blocked account with --decline-account."})
		c.stop("no debit was declined")
		return
	} else {
		number, minor, meaning = c.Account, max(a.balance, 0)+c.Minor, "insufficient-funds"
	}
	p := c.newPayment("decline", number, minor)
	r := c.sendDebit(p)
	taken, measured := c.measure(p, false)
	said := c.describe(r)
	if measured {
		said += ", and " + c.moved(taken)
	}
	switch {
	case !r.understood():
		c.judge(Decline, Broken, r, said, c.explain(r))
	case r.partial():
		c.judge(Decline, Warning, r, said+"; netbank reverses such payments", advice{remedy: "To test a decline, name an empty or blocked account with --decline-account."})
	case r.Word == coreadapter.Approved:
		c.judge(Decline, Broken, r, said, advice{remedy: "If the account may be overdrawn, name an empty or blocked one with --decline-account. Otherwise the core's operators must check the funds: netbank does not."})
	case taken != 0:
		c.judge(Decline, Broken, r, said, operators("book nothing that they do not approve"))
	case r.refused():
		c.judge(Decline, Holds, r, said, advice{})
	case measured:
		c.judge(Decline, Broken, r, said+"; customers would wait instead of being told", operators("decline with a code that says so", means(r, meaning)...))
	default:
		c.judge(Decline, Broken, r, said, advice{remedy: "Look the code up in the core's specification. If it is a decline, list it under debit.codes."})
	}
	switch {
	case !r.understood() || r.partial() || r.Word == coreadapter.Approved || taken != 0:
		c.stop("no debit was declined")
	case c.halted():
	case c.trusted:
		c.inquiryDeclined(p)
	default:
		c.reversalDeclined(p)
	}
}

func (c *checker) inquiryDeclined(p *payment) {
	switch r := c.sendInquiry(p); {
	case r.refused():
		c.judge(InquiryDeclined, Holds, r, c.describe(r), advice{})
	case r.Word == coreadapter.Unknown, r.Word == coreadapter.Inconclusive:
		c.judge(InquiryDeclined, Warning, r, c.describe(r)+"; if a decline is lost, netbank reverses the payment, and the customer learns no reason", advice{})
		c.report.Finding(ReversalDeclined).Required = true
	case !r.understood():
		c.judge(InquiryDeclined, Broken, r, c.describe(r), c.explain(r, recoverByReversal))
	case r.Word == coreadapter.InDoubt && means(r, "declined") != nil:
		c.judge(InquiryDeclined, Broken, r, c.describe(r)+" about a debit that was declined", operators(mustSayUnknown, means(r, "declined")...))
	default:
		c.judge(InquiryDeclined, Broken, r, c.describe(r)+" about a debit that was declined", operators(mustSayUnknown, recoverByReversal))
	}
	switch {
	case c.halted():
	case c.report.Finding(ReversalDeclined).Required:
		c.reversalDeclined(p)
	default:
		c.judge(ReversalDeclined, Warning, reply{}, "not sent, because a faulty core would credit more than the whole balance",
			advice{remedy: "To test it, name an empty or blocked account with --decline-account."})
	}
}

func (c *checker) finalBalance() {
	a := c.accounts[c.Account]
	if a == nil || c.report.Payee == "" {
		return
	}
	minor := a.balance
	if a.useless == "" {
		var r reply
		if minor, r = c.readBalance(c.Account); r.Err != nil {
			a.useless = "the last balance request failed: " + c.describe(r)
		}
	}
	switch {
	case a.useless != "":
		c.judge(FinalBalance, NotTested, reply{}, a.useless, advice{remedy: "Compare by hand: the bookings of the references below must add up to nothing."})
	case minor == a.opening:
		c.judge(FinalBalance, Holds, reply{}, c.Show(minor), advice{})
	default:
		c.judge(FinalBalance, Broken, reply{}, fmt.Sprintf("%s instead of %s", c.Show(minor), c.Show(a.opening)), operators("correct the bookings of the references below"))
	}
	for _, p := range c.payments { // a booking that came late cannot be attributed
		p.measured = p.measured && (a.useless != "" || minor == a.balance)
	}
}
