package journal

import (
	"testing"

	"netbank/cluster/journal/command"
)

func denying(id PaymentID) *command.Deny {
	return &command.Deny{PaymentId: id[:], Customer: 1, Factor: command.Factor_FACTOR_TOTP, Rule: "规则 7"}
}

func (b *bank) denyingPasskey() *command.Deny {
	c := denying(NewPaymentID(b.now, Key16{1}, 0))
	c.Passkey = true
	return c
}

func (b *bank) deniedDebit(key string, mandate MandateID, minor int64) *command.Express {
	c := b.expressWith(key, mandate, minor)
	c.Denied, c.Rule = true, "velocity"
	return c
}

func TestDenial_EndsOnlyWhatIsNotGrantedAndGivesNoLimitBack(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	b.must(Done, b.dailyLimit(10_000_00))
	paid := b.payByRedirect(Done, 100_00)
	before, _ := b.m.CustomerByID(1)
	b.must(NotAllowed, denying(paid))

	id := b.create(77)
	for _, spoil := range []func(*command.Deny){
		func(c *command.Deny) { c.Rule = long(RuleRunesMax + 1) }, func(c *command.Deny) { c.Rule = "a\nb" },
		func(c *command.Deny) { c.Factor = 99 }, func(c *command.Deny) { c.PaymentId = nil }, func(c *command.Deny) { c.Passkey = true },
	} {
		c := denying(id)
		spoil(c)
		b.must(BadCommand, c)
	}
	b.emits(denying(id), "payment.rejected 0 risk-denied", "risk.denied 1 authenticator")
	b.must(NotAllowed, denying(id))
	b.must(NotAllowed, b.consent(id, 99))
	b.restart()
	p := b.state(id, StateRejected)
	if d, _ := b.m.Denial(id); d != (Denial{id, b.now, CheckedPayment, 1, p.Partner, p.Amount, "authenticator", "规则 7"}) {
		t.Errorf("the denial is %+v", d)
	}
	if after, _ := b.m.CustomerByID(1); after.DailyLimits[0] != before.DailyLimits[0] {
		t.Errorf("the limit was %+v, and is %+v", before.DailyLimits, after.DailyLimits)
	}
}

func TestAtMostOneDebit_ADenialIsStoredUnderItsKeyAndChangesNoEarlierAnswer(t *testing.T) {
	b, mandate := withMandate(t)
	denied := b.express(b.deniedDebit("a", mandate, 100_00), ReasonRiskDenied)
	b.left(mandate, PeriodDay, 500_00)
	allowed := b.express(b.expressWith("b", mandate, 100_00), ReasonNone)
	b.now += second
	if got := b.must(Exists, b.expressWith("a", mandate, 100_00)).Payment; got.ID != denied || got.State != StateRejected {
		t.Errorf("an allowed repeat of a denied debit gets %+v", got)
	}
	if got := b.must(Exists, b.deniedDebit("b", mandate, 100_00)).Payment; got.ID != allowed || got.State != StateAuthorised {
		t.Errorf("a denied repeat of a granted debit gets %+v", got)
	}
	b.express(b.deniedDebit("c", mandate, 500_01), ReasonSingleLimit)
	if all := b.m.LatestDenials(10); len(all) != 1 || all[0].ID != denied || all[0].Rule != "velocity" || all[0].Customer != 1 {
		t.Errorf("the denials are %+v", all)
	}
}

func TestDenials_AreCountedForLongerThanTheyAreKept(t *testing.T) {
	b, mandate := withMandate(t)
	b.must(Done, &command.StartStatistics{UtcOffset: int32(beijing)})
	today := DayOf(b.now, beijing)
	b.express(b.deniedDebit("a", mandate, 1), ReasonRiskDenied)
	request := b.request(b.mandateRequest())
	b.must(Done, denying(request))
	if m := b.mandate(request, MandateDeclined); m.EndedBy != ByBank {
		t.Errorf("the mandate was ended by %v", m.EndedBy)
	}
	b.now += second
	b.must(Done, b.denyingPasskey())
	b.must(Exists, b.denyingPasskey())
	f := func(kept int, ofBank, ofPartner Denials) {
		t.Helper()
		b.must(Done, &command.Prune{ByRetention: true})
		b.restart()
		all, s := b.m.LatestDenials(10), b.m.Statistics()
		bank, own, other := s.Extract(WholeBank, today, today+1).Denied, s.Extract(1, today, today+1).Denied, s.Extract(2, today, today+1).Denied
		if len(all) != kept || kept > 0 && all[0].Kind != CheckedPasskey || bank != ofBank || own != ofPartner || other != (Denials{}) {
			t.Errorf("kept: %+v; counted: %v, %v and %v", all, bank, own, other)
		}
	}
	f(3, Denials{0, 1, 1, 1}, Denials{0, 1, 1, 0})
	b.now += PaymentsKeptDefault + second
	f(0, Denials{0, 1, 1, 1}, Denials{0, 1, 1, 0})
	b.now += DaysKept
	f(0, Denials{}, Denials{})
}

const fixtureRisk = "testdata/journal-v20-risk"

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalOfDenials(t *testing.T) {
	if *record {
		recordOn(t, fixtureSignIn, fixtureRisk, func(b *bank, apply func(body any)) {
			apply(partner(94))
			create := b.creation(94_000)
			create.Partner = 94
			apply(create)
			for _, c := range []*command.Deny{denying(PaymentID(create.PaymentId)), b.denyingPasskey()} {
				c.Customer = 171
				apply(c)
			}
		})
	}
	if all := replayed(t, fixtureRisk).LatestDenials(10); len(all) != 2 {
		t.Errorf("the denials are %+v", all)
	}
}
