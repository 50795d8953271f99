package conformance

import (
	"fmt"
	"slices"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/dialect"
)

const mustAcknowledge = "acknowledge every reversal, also a repeated one and one whose debit they do not have"

// otherReversalType returns the settings for a core that takes requests (0400) where the dialect sends advices (0420), or the
// other way round.
func (c *checker) otherReversalType() []Setting {
	if c.Codec == nil {
		return nil
	}
	other := `"` + (c.Codec.RequestType(dialect.Reversal) ^ 0x20).String() + `"`
	return []Setting{{"reversal.type", other}, {"reversal.repeat", other}}
}

// sendEarlyReversal reverses a debit that lateDebit sends later.
func (c *checker) sendEarlyReversal() *payment {
	p := c.newPayment("reversal before its debit", c.Account, c.Minor)
	r := c.sendReversal(p)
	c.early = r
	taken, _ := c.measure(p, false)
	switch said := c.describe(r); {
	case taken != 0:
		c.judge(EarlyReversal, Broken, r, said+", and "+c.moved(taken)+" without any debit", operators("credit only what they have debited"))
		c.stop("reversals move money without a debit")
	case !r.understood():
		c.judge(EarlyReversal, Broken, r, said, c.explain(r, c.otherReversalType()...))
		c.stop("nothing is debited while reversals get no answer that netbank understands")
	default:
		if c.judgeRepeatable(EarlyReversal, p, r, means(r, notFoundMeaning)); c.report.Finding(EarlyReversal).Verdict == Broken {
			c.report.Finding(EarlyReversal).Remedy += " Check also that the reversal has the fields that the core expects."
			c.stop("nothing is debited while reversals are not acknowledged")
		}
	}
	if taken == 0 {
		c.suspectCurrency(r)
	}
	return p
}

// suspectCurrency replaces the advice if the core takes network messages, and none of the requests with field 49. On a BCD link
// the form of that field is the usual cause, and shifts all that follows it.
func (c *checker) suspectCurrency(r reply) {
	balance, early := c.report.Finding(Balance), c.report.Finding(EarlyReversal)
	formatError := r.code == "30" || r.code == "904"
	parsed := !formatError && (r.understood() || r.wire != nil && r.wire.Malformed == nil)
	if c.Codec == nil || balance.Verdict == Holds || r.Word == coreadapter.NotSent || parsed {
		return
	}
	format := c.Codec.OtherCurrencyFormat()
	if format == "" {
		return
	}
	early.Observed += "; no request with field 49 (currency code) has worked, and BCD links have it either packed or as three characters"
	early.Settings = []Setting{{"fields.49", format}}
	early.Remedy = "If the dialect has field 49 as the core's specification does, compare the reversal's type and its other fields with it."
	if balance.Required {
		balance.Settings, balance.Remedy = nil, "See the advice on field 49 below."
	}
}

const notFoundMeaning = "not-found"

// mustAcknowledgeOr returns the advice for a reversal that is not acknowledged, with a warning if the settings would take a code
// for "no such debit" that the standard does not keep for this.
func mustAcknowledgeOr(r reply, settings []Setting) advice {
	fix := operators(mustAcknowledge, settings...)
	if len(settings) > 0 && settings[0].Value == notFoundMeaning && !slices.Contains([]string{"25", "914"}, r.code) {
		fix.remedy += fmt.Sprintf(` Code %s can mean other things than "no such debit", and the setting turns each of them into "not charged".`+
			" If you use it, reconcile every end-of-day file: that lists each such payment that the core has debited.", r.code)
	}
	return fix
}

// judgeRepeatable judges the answer to a reversal after which nothing is debited. netbank repeats the reversal until it is
// acknowledged, or an inquiry shows that nothing is charged.
func (c *checker) judgeRepeatable(promise Promise, p *payment, r reply, settings []Setting) {
	said := c.describe(r)
	if p.measured && promise != Reversal {
		said += ", and " + c.moved(0)
	} else if p.measured {
		said += ", and the debit was credited"
	}
	switch {
	case c.acknowledged(r):
		c.judge(promise, Holds, r, said, advice{})
	case !r.understood():
		c.judge(promise, Broken, r, said, c.explain(r))
	case c.trusted && c.sendInquiry(p).refused():
		c.judge(promise, Warning, r, said+"; netbank learns the outcome from an inquiry", mustAcknowledgeOr(r, settings))
	default:
		c.judge(promise, Broken, r, said+"; netbank would repeat the reversal for ever", mustAcknowledgeOr(r, settings))
	}
}

func (c *checker) reversal(p *payment) {
	r := c.sendReversal(p)
	before := p.left
	taken, measured := c.measure(p, r.Word == coreadapter.Approved)
	said := c.describe(r)
	c.reverses = measured && taken < 0 || !measured && !p.open
	switch {
	case !c.reverses && !r.understood():
		c.judge(Reversal, Broken, r, said, c.explain(r, c.otherReversalType()...))
	case !c.reverses && r.notFound():
		c.judge(Reversal, Broken, r, said+" about a debit that is booked", advice{remedy: "Compare the fields by which the dialect's reversal names its debit (90 or 56, 11, 37) with the core's specification."})
	case !c.reverses && measured && r.ResponseCode == coreadapter.CodeReversed:
		c.judge(Reversal, Broken, r, said+", but nothing was credited: here the code means \"no action taken\"", operators("say why this reversal is not carried out"))
	case !c.reverses && c.acknowledged(r):
		c.judge(Reversal, Broken, r, "acknowledged but not reversed: "+said+", and "+c.moved(taken)+"; customers would be told \"not charged\"", operators("credit every reversal that they acknowledge"))
	case !c.reverses:
		c.judge(Reversal, Broken, r, said+", and the debit may stand", advice{remedy: "Look the code up in the core's specification, and compare the reversal's type and fields with it."})
	case !measured:
		c.unmeasured(Reversal, p, r, "a credit of "+c.Show(p.Minor))
	case p.left != 0 && (taken != -p.Minor || before < p.Minor):
		c.judge(Reversal, Broken, r, said+", but "+c.moved(taken)+" instead of "+c.Show(before), operators("credit exactly what they have debited"))
	case r.Word == coreadapter.Approved && r.notFound(): // netbank does not believe this about a debit that was approved
		c.judge(Reversal, Broken, r, said+", although the debit was credited", operators(mustAcknowledge, means(r, "approved")...))
	default:
		c.judgeRepeatable(Reversal, p, r, means(r, "approved"))
	}
	if !c.reverses {
		c.stop("nothing more is debited, because the reversal has failed")
	}
}

func (c *checker) repeatReversal(p *payment) {
	r := c.sendReversal(p)
	switch taken, measured := c.measure(p, false); {
	case taken < 0 && p.left < 0 || taken > 0:
		c.judge(RepeatedReversal, Broken, r, c.describe(r)+", and "+c.moved(taken)+" again; netbank repeats reversals", operators("reverse each reference only once"))
	case !measured && c.acknowledged(r):
		c.unmeasured(RepeatedReversal, p, r, "only one credit")
	case !r.understood() && r.wire == nil && c.Codec != nil:
		first := Setting{"reversal.repeat", `"` + c.Codec.RequestType(dialect.Reversal).String() + `"`}
		c.judge(RepeatedReversal, Broken, r, c.describe(r), c.explain(r, first))
	case r.code == c.early.code: // it says "nothing to reverse"
		c.judgeRepeatable(RepeatedReversal, p, r, means(r, notFoundMeaning))
	default:
		c.judgeRepeatable(RepeatedReversal, p, r, means(r, "approved"))
	}
	if !c.trusted || c.halted() {
		return
	}
	switch r := c.sendInquiry(p); {
	case r.refused():
		c.judge(InquiryReversed, Holds, r, c.describe(r), advice{})
	case r.Word == coreadapter.Approved, r.partial():
		c.judge(InquiryReversed, Broken, r, c.describe(r)+" about a debit that was reversed; netbank would list every reversed payment as a disagreement", operators(mustSayUnknown, recoverByReversal))
	case !r.understood():
		c.judge(InquiryReversed, Broken, r, c.describe(r), c.explain(r, recoverByReversal))
	case r.Word == coreadapter.InDoubt:
		c.judge(InquiryReversed, Warning, r, c.describe(r)+"; netbank goes by the acknowledgement", operators(mustSayUnknown, means(r, "reversed")...))
	default:
		c.judge(InquiryReversed, Warning, r, c.describe(r)+"; netbank goes by the acknowledgement", advice{})
	}
}

// repeatReversedDebit sends a debit again after its reversal, as a switch or proxy may.
func (c *checker) repeatReversedDebit(p *payment) {
	if c.report.Finding(Debit).Verdict != Holds {
		return
	}
	r := c.sendDebit(p)
	switch taken, measured := c.measure(p, r.Word == coreadapter.Approved); {
	case r.Word == coreadapter.NotSent:
		c.judge(reversedDebit, NotTested, r, c.describe(r), c.explain(r))
	case !measured:
		c.unmeasured(reversedDebit, p, r, "one debit and one credit")
	case taken != 0:
		c.judge(reversedDebit, Broken, r, c.describe(r)+", and "+c.moved(taken)+" again", operators("remember a reversed reference, and refuse its debit"))
		c.stop(unexplainedMovement)
	default:
		c.judge(reversedDebit, Holds, r, c.describe(r)+", and "+c.moved(0), advice{})
	}
}

const mustRemember = "remember the reversal of an unknown reference, and refuse its debit"

// lateDebit sends the debit whose reversal has come first.
func (c *checker) lateDebit(p *payment) {
	r := c.sendDebit(p)
	taken, measured := c.measure(p, r.Word == coreadapter.Approved)
	said := c.describe(r)
	switch {
	case r.Word == coreadapter.NotSent:
		c.judge(LateDebit, NotTested, r, said, c.explain(r))
		return
	case measured && taken == 0 && r.Word == coreadapter.Approved:
		c.judge(LateDebit, Broken, r, said+", although "+c.moved(0), operators(mustRemember))
		return
	case measured && taken == 0:
		c.judge(LateDebit, Holds, r, said+", and "+c.moved(0), advice{})
		return
	case !measured && r.Word != coreadapter.Approved:
		c.unmeasured(LateDebit, p, r, "no booking")
		return
	case measured:
		said += ", and " + c.moved(taken)
	}
	again := c.sendReversal(p)
	_, measured = c.measure(p, again.Word == coreadapter.Approved)
	switch {
	case measured && p.left != 0, !measured && p.open:
		c.judge(LateDebit, Broken, r, said+"; the repeated reversal did not undo it: "+c.describe(again), operators(mustRemember))
		c.stop("nothing more is debited, because a reversal has failed")
	case !measured:
		c.unmeasured(LateDebit, p, r, "one debit and one credit")
	default:
		c.judge(LateDebit, Warning, r, said+"; the repeated reversal undid it. That is usual on such links: netbank repeats the reversal later, and the customer is charged until then", advice{})
	}
}

// reversalDeclined does what netbank does when the answer to a declined debit is lost or late, and no inquiry has told.
func (c *checker) reversalDeclined(p *payment) {
	r := c.sendReversal(p)
	switch taken, measured := c.measure(p, false); {
	case taken != 0:
		c.judge(ReversalDeclined, Broken, r, c.describe(r)+", and "+c.moved(taken), operators("credit only what they have debited"))
	case !measured && c.acknowledged(r) && c.accounts[c.Account].useless != "":
		c.unmeasured(ReversalDeclined, p, r, "no booking")
	case !measured && c.acknowledged(r): // a blocked account often gives no balance, which is no fault of the core
		c.unmeasured(ReversalDeclined, p, r, "no booking")
		c.report.Finding(ReversalDeclined).Verdict = Warning
	default:
		c.judgeRepeatable(ReversalDeclined, p, r, means(r, notFoundMeaning))
	}
}
