package conformance

import (
	"slices"

	coreadapter "netbank/core-adapter"
)

const (
	leaveRefundsOff = " Until then, leave out --core-refunds."
	compareRefund   = "Compare the core's refund with docs/core.md, and with the section refund of its dialect, if it has one." + leaveRefundsOff
)

// refundCheck is the state of the steps about refunds.
type refundCheck struct {
	*checker
	original, refund, late *payment
	early                  reply // to the reversal of late
}

// refundSteps adds the promises about refunds to the report, and returns the steps that test them. cleanUp reverses their
// debit.
func (c *checker) refundSteps() []func() {
	findings := []Finding{
		{Promise: Refund, Text: "A refund is approved and credited"},
		{Promise: RepeatedRefund, Text: "Its repeat moves nothing"},
		{Promise: RefundInquiry, Text: "An inquiry finds the refund"},
		{Promise: RefundReversal, Text: "Its reversal takes it back, once"},
		{Promise: ExcessRefund, Text: "A refund above its debit is declined"},
		{Promise: LateRefund, Text: "A refund that follows its reversal moves nothing"},
	}
	for i := range findings {
		findings[i].Verdict, findings[i].Required = NotTested, true
	}
	closing := slices.IndexFunc(c.report.Findings, func(f Finding) bool { return f.Promise == creditorBalance })
	c.report.Findings = slices.Insert(c.report.Findings, closing, findings...)
	s := &refundCheck{checker: c}
	return []func(){s.prepare, s.credit, s.repeat, s.inquire, s.reverse, s.excess, s.afterReversal}
}

func (s *refundCheck) newRefund(purpose string, minor int64) *payment {
	p := s.newPayment(purpose, s.Account, minor)
	p.Original = s.original.Reference
	return p
}

// prepare books the debit to refund, and shows that the reversal of a refund is answered before any refund depends on it.
func (s *refundCheck) prepare() {
	s.original = s.newPayment("debit to be refunded", s.Account, s.Minor)
	r := s.sendDebit(s.original)
	if s.measure(s.original, r.Word == coreadapter.Approved); r.Word != coreadapter.Approved {
		s.stop("the debit to be refunded has failed: " + s.describe(r))
	}
	if s.halted() {
		return
	}
	s.late = s.newRefund("refund after its reversal", s.Minor)
	s.early = s.sendReversal(s.late)
	switch taken, _ := s.measure(s.late, false); {
	case taken != 0:
		s.judge(LateRefund, Broken, s.early, s.describe(s.early)+" to the reversal, and "+s.moved(taken)+" without any refund", operators("undo only what they have booked"))
	case !s.acknowledged(s.early) && !(s.trusted && s.sendInquiry(s.late).refused()):
		s.judge(LateRefund, Broken, s.early, s.describe(s.early)+" to the reversal; netbank would repeat it for ever", advice{remedy: compareRefund})
	default:
		return
	}
	s.stop("nothing is refunded while the reversal of a refund fails")
}

// credit refunds a part, so that a core that always returns the whole debit is noticed.
func (s *refundCheck) credit() {
	p := s.newRefund("refund and reversal", (s.Minor+1)/2)
	s.refund = p
	r := s.sendDebit(p)
	taken, measured := s.measure(p, r.Word == coreadapter.Approved)
	said := s.describe(r)
	if measured {
		said += ", and " + s.moved(taken)
	}
	switch {
	case taken > 0:
		s.judge(Refund, Broken, r, said+": the core takes a refund for a debit, and would charge customers twice", advice{remedy: compareRefund})
	case r.Word != coreadapter.Approved:
		s.judge(Refund, Broken, r, said, advice{remedy: compareRefund})
	case !measured:
		s.unmeasured(Refund, p, r, "a credit of "+s.Show(p.Minor))
		return
	case taken != -p.Minor:
		s.judge(Refund, Broken, r, said+", but the refund was of "+s.Show(p.Minor), advice{remedy: compareRefund})
	default:
		s.judge(Refund, Holds, r, said, advice{})
		return
	}
	s.stop("the refund has failed")
}

func (s *refundCheck) repeat() {
	r := s.sendDebit(s.refund)
	switch taken, measured := s.measure(s.refund, false); {
	case r.Word == coreadapter.NotSent:
		s.judge(RepeatedRefund, NotTested, r, s.describe(r), s.explain(r))
	case !measured:
		s.unmeasured(RepeatedRefund, s.refund, r, "only one credit")
	case taken != 0:
		s.judge(RepeatedRefund, Broken, r, s.describe(r)+", and "+s.moved(taken)+" again", operators("book each reference only once"))
		s.stop("a refund was booked twice")
	default:
		s.judge(RepeatedRefund, Holds, r, s.describe(r)+", and "+s.moved(0), advice{})
	}
}

func (s *refundCheck) inquire() {
	if !s.trusted {
		s.skip(RefundInquiry, "netbank reverses a refund that is in doubt")
		return
	}
	switch r := s.sendInquiry(s.refund); r.Word {
	case coreadapter.Approved:
		s.judge(RefundInquiry, Holds, r, s.describe(r), advice{})
	case coreadapter.Inconclusive:
		s.judge(RefundInquiry, Warning, r, s.describe(r)+": the answer does not show that a refund was booked, so netbank reverses those in doubt",
			operators("name the refund's processing code in field 3 of the answer"))
	default:
		s.judge(RefundInquiry, Broken, r, s.describe(r)+" about a refund that is booked", operators(mustSayUnknown))
	}
}

func (s *refundCheck) reverse() {
	p := s.refund
	r := s.sendReversal(p)
	taken, measured := s.measure(p, r.Word == coreadapter.Approved)
	if measured && p.left != 0 {
		s.judge(RefundReversal, Broken, r, s.describe(r)+", and "+s.moved(taken)+"; the refund was of "+s.Show(p.Minor), operators("take back exactly the refund that is reversed"))
		s.stop("nothing more is refunded, because the reversal has failed")
		return
	}
	if !s.acknowledged(r) || r.notFound() {
		s.judge(RefundReversal, Broken, r, s.describe(r)+" to the reversal of a refund that is booked", advice{remedy: compareRefund})
		s.stop("nothing more is refunded, because the reversal has failed")
		return
	}
	again := s.sendReversal(p)
	switch twice, measured := s.measure(p, false); {
	case twice != 0:
		s.judge(RefundReversal, Broken, again, s.describe(again)+" to the repeat, and "+s.moved(twice)+" again", operators("reverse each reference only once"))
		s.stop("nothing more is refunded, because the reversal has failed")
	case !s.acknowledged(again) && !(s.trusted && s.sendInquiry(p).refused()):
		s.judge(RefundReversal, Broken, again, s.describe(again)+" to the repeat; netbank would repeat it for ever", operators(mustAcknowledge))
	case !measured:
		s.unmeasured(RefundReversal, p, r, "one credit and one debit")
	default:
		s.judge(RefundReversal, Holds, r, s.describe(r)+", and "+s.moved(taken)+"; the repeat moved nothing", advice{})
	}
}

// excess is sent only after a refund has been reversed, because the core may book it.
func (s *refundCheck) excess() {
	p := s.newRefund("refund above its debit", s.Minor+1)
	r := s.sendDebit(p)
	switch taken, _ := s.measure(p, r.Word == coreadapter.Approved); {
	case r.Word == coreadapter.Approved:
		s.judge(ExcessRefund, Warning, r, s.describe(r)+"; only netbank keeps refunds within their debit", operators("decline refunds that exceed their debit"))
		s.measure(p, s.sendReversal(p).Word == coreadapter.Approved)
	case taken != 0:
		s.judge(ExcessRefund, Broken, r, s.describe(r)+", and "+s.moved(taken), operators("book nothing that they do not approve"))
	case r.refused():
		s.judge(ExcessRefund, Holds, r, s.describe(r), advice{})
	default:
		s.judge(ExcessRefund, Broken, r, s.describe(r), operators("decline with a code that says so", means(r, "invalid-amount")...))
	}
}

// afterReversal sends the refund whose reversal has come first.
func (s *refundCheck) afterReversal() {
	p := s.late
	r := s.sendDebit(p)
	taken, measured := s.measure(p, r.Word == coreadapter.Approved)
	said := s.describe(r)
	switch {
	case r.Word == coreadapter.NotSent:
		s.judge(LateRefund, NotTested, r, said, s.explain(r))
		return
	case r.Word != coreadapter.Approved && !measured:
		s.unmeasured(LateRefund, p, r, "no booking")
		return
	case r.Word != coreadapter.Approved && taken == 0:
		s.judge(LateRefund, Holds, r, said+", and "+s.moved(0), advice{})
		return
	}
	_, measured = s.measure(p, s.sendReversal(p).Word == coreadapter.Approved)
	if measured && p.left == 0 && taken != 0 {
		s.judge(LateRefund, Warning, r, said+", and "+s.moved(taken)+"; the repeated reversal undid it, as for a debit", advice{})
	} else {
		s.judge(LateRefund, Broken, r, said+": the core forgets a reversal that comes before its refund", operators("remember the reversal of an unknown reference, and refuse its refund"))
	}
}
