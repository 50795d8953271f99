package journal

import (
	"strings"
	"testing"

	"netbank/cluster/journal/command"
)

func closing(id []byte) *command.CloseContradictions {
	return &command.CloseContradictions{PaymentId: id, Reason: "refunded", Operator: "ann"}
}

// contradicted returns commands that contradict a payment, close this, and contradict it in another way.
func contradicted(id PaymentID) []*Command {
	says := func(code string) any {
		return &command.Contradiction{PaymentId: id[:], Outcome: approved, ResponseCode: code}
	}
	return []*Command{wrap(named("contradicted", "a"), says("00")), wrap(named("contradicted", "b"), closing(id[:])), wrap(named("contradicted", "c"), says("01"))}
}

// recordClosed extends the recorded journal with a day's sum of codes.
func recordClosed(t *testing.T) {
	recordOn(t, fixtureTOTP, fixtureClosed, func(b *bank, apply func(body any)) {
		creation := b.creation(4001)
		apply(creation)
		apply(&command.Contradiction{PaymentId: creation.PaymentId, Outcome: approved, ResponseCode: "00"})
		apply(closing(creation.PaymentId))
		apply(&command.Contradiction{PaymentId: creation.PaymentId, Outcome: approved, ResponseCode: "01"})
	})
}

// refused returns a payment that the core declined and then approved.
func (b *bank) refused(n int) PaymentID {
	b.t.Helper()
	id := b.create(n)
	b.must(Done, b.consent(id, int64(n)))
	b.must(Done, settle(id, command.Outcome_OUTCOME_DECLINED, "51"))
	b.must(NotAllowed, settle(id, approved, "00"))
	return id
}

func TestStatusNeverGoesBack_ClosingAContradictionOnlyMarksThePayment(t *testing.T) {
	b := newBank(t, DefaultLimits())
	id := b.refused(1)
	before := b.state(id, StateRejected)
	b.must(Done, closing(id[:]))
	before.Contradicted = true
	if after := b.state(id, StateRejected); after != before {
		t.Errorf("%+v became %+v", before, after)
	}
	if open := b.m.Counts().Contradictions; open != 0 {
		t.Errorf("%d contradictions are open", open)
	}
	acts := b.m.Acts(1)
	if len(acts) != 1 || acts[0].Verb != VerbClose || acts[0].Operator != "ann" || acts[0].Reason != "refunded" || !strings.Contains(acts[0].Detail, id.String()) {
		t.Errorf("the audit has %+v", acts)
	}
	b.must(NotFound, closing(id[:]))
}

// Whoever closed the entry has not heard what the core said later.
func TestClosedContradictionOpensAgainWhenTheCoreRepeatsIt(t *testing.T) {
	b := newBank(t, DefaultLimits())
	id := b.refused(1)
	b.must(Done, closing(id[:]))
	b.must(NotAllowed, settle(id, approved, "00"))
	if c := b.m.Contradictions(10); len(c) != 1 || c[0].Closed != 0 || c[0].Reason != "" || c[0].Times != 2 || b.m.Counts().Contradictions != 1 {
		t.Errorf("%+v", c)
	}
}

func TestClosedContradictionIsKeptAsLongAsItsPayment(t *testing.T) {
	b := newBank(t, DefaultLimits())
	first, second := b.refused(1), b.refused(2)
	b.must(Done, closing(first[:]))
	f := func(payments, contradictions int) {
		t.Helper()
		b.must(Done, &command.Prune{FinishedBeforeMs: int64(b.now)})
		if p, c := len(paymentsOf(b.m)), len(b.m.Contradictions(10)); p != payments || c != contradictions {
			t.Errorf("%d payments and %d contradictions are left, want %d and %d", p, c, payments, contradictions)
		}
	}
	b.now += PruneAfter
	f(2, 2)
	b.now++
	f(0, 1)
	// Open ones are kept, however old their payments are, and can still be closed.
	b.must(Done, closing(second[:]))
	f(0, 1)
	b.now += PruneAfter + 1
	f(0, 0)
}

func TestEverythingIsBounded_ClosedContradictionsMakeRoomForNewOnes(t *testing.T) {
	l := DefaultLimits()
	l.Contradictions = 2
	b := newBank(t, l)
	first := b.refused(1)
	b.refused(2)
	b.refused(3)
	if c := b.m.Counts(); c.Contradictions != 2 || c.ContradictionsDropped != 1 {
		t.Fatalf("%+v", c)
	}
	b.must(Done, closing(first[:]))
	fourth := b.refused(4)
	if c := b.m.Contradictions(10); len(c) != 2 || c[1].Payment != fourth {
		t.Errorf("%+v", c)
	}
	b.must(Done, closing(nil))
	b.must(NotFound, closing(nil))
	if c := b.m.Counts(); c.Contradictions != 2 || c.ContradictionsDropped != 0 {
		t.Errorf("%+v", c)
	}
}

// Versions from before this command refuse the snapshot with ErrVersion, but only while it has closed contradictions.
func TestSnapshotKeepsClosedContradictions(t *testing.T) {
	b := newBankOfVersion(t, DefaultLimits(), Version)
	b.refused(1)
	second := b.refused(2)
	version := func() byte { return snapshotOf(t, b.m).Bytes()[len(snapshotMagic)+1] }
	if v := version(); v != 1 {
		t.Errorf("the snapshot has version %d, want 1", v)
	}
	b.inBatchOf(VersionSecurity, closing(second[:])) // it marks no payment
	if v := version(); v != 7 {
		t.Errorf("the snapshot has version %d, want 7", v)
	}
	again, _ := restored(t, b.m, b.store, DefaultLimits())
	if c := again.Contradictions(10); len(c) != 2 || c[0].Closed != 0 || c[1].Closed != b.now || c[1].Reason != "refunded" || c[1].Operator != "ann" || again.Counts().Contradictions != 1 {
		t.Errorf("%+v", c)
	}
}

func TestClosingNeedsAReasonAndAPayment(t *testing.T) {
	b := newBank(t, DefaultLimits())
	id := b.refused(1)
	f := func(want Verdict, change func(*command.CloseContradictions)) {
		t.Helper()
		c := closing(id[:])
		change(c)
		b.must(want, c)
	}
	f(BadCommand, func(c *command.CloseContradictions) { c.PaymentId = id[:8] })
	f(BadCommand, func(c *command.CloseContradictions) { c.Reason = "" })
	f(BadCommand, func(c *command.CloseContradictions) { c.Reason = strings.Repeat("x", 201) })
	f(BadCommand, func(c *command.CloseContradictions) { c.Operator = "a\nb" })
	f(NotFound, func(c *command.CloseContradictions) { c.PaymentId = make([]byte, 16) })
	f(NotFound, func(c *command.CloseContradictions) { c.PaymentId = nil })
}

func standing(id PaymentID) *command.CloseContradictions {
	return &command.CloseContradictions{PaymentId: id[:], StateStands: true, Reason: "booked again", Operator: "ann"}
}

func TestBoundConsent_ClosingAllowsNoRefundUnlessTheStateStands(t *testing.T) {
	for i, d := range []*command.Difference{
		{Said: SaidReversed}, {Said: SaidDeclined}, {Said: SaidMissing}, {Said: SaidOtherDebit, DebitedMinor: 5, Currency: "CNY"},
	} {
		b, mandate := withMandate(t)
		paid := b.settled(b.debit(mandate, 100, ReasonNone))
		d.PaymentId = paid[:]
		b.must(Done, &command.ListDifferences{Differences: []*command.Difference{d}})
		b.must(Done, []any{closing(paid[:]), b.closingAll()}[i%2])
		b.refund(paid, 1, ReasonDisputed)
		b.now += 10 * day
		b.must(Done, &command.Prune{ByRetention: true})
		if b.restart(); len(b.m.contradictions) > 0 || !b.state(paid, StateSettled).Contradicted {
			t.Fatalf("%s: %+v, listed: %+v", d.Said, b.state(paid, StateSettled), b.m.contradictions)
		}
		b.refund(paid, 1, ReasonDisputed)
		b.must(Done, standing(paid))
		if act := b.m.Acts(1)[0]; !strings.HasSuffix(act.Detail, "state stands") {
			t.Errorf("the audit has %+v", act)
		}
		b.must(NotFound, standing(paid))
		b.refund(paid, 100, ReasonNone)
	}
}

func TestBoundConsent_NoRefundWhileAnotherMayHaveBeenPaidOut(t *testing.T) {
	b, mandate := withMandate(t)
	paid := b.settled(b.debit(mandate, 100, ReasonNone))
	refunds := []PaymentID{b.doubted(b.refund(paid, 50, ReasonNone)), b.doubted(b.refund(paid, 50, ReasonNone))}
	for _, id := range refunds {
		b.reverse(id) // and its repeats are not acknowledged
		b.must(Done, &command.Contradiction{PaymentId: id[:], Outcome: command.Outcome_OUTCOME_IN_DOUBT, ResponseCode: "96"})
	}
	b.refund(paid, 100, ReasonDisputed)
	b.must(Done, b.closingAll())
	for _, id := range refunds {
		b.restart()
		b.refund(paid, 100, ReasonDisputed)
		b.must(Done, standing(id))
	}
	b.refund(paid, 100, ReasonNone)
}

func TestRule6_AConfirmedReversalClosesOnlyWhatItSettles(t *testing.T) {
	b := newBank(t, DefaultLimits())
	id := b.inDoubt(1)
	b.reverse(id)
	confirm := func(undone bool, open int) {
		t.Helper()
		b.must(Done, &command.Settle{PaymentId: id[:], Outcome: command.Outcome_OUTCOME_APPROVED, ResponseCode: "00", Late: true})
		b.must(Done, &command.Recheck{PaymentId: id[:], DueMs: 1, Confirmed: true, Undone: undone})
		if got := b.m.Counts().Contradictions; got != open {
			t.Fatalf("%d are open, want %d: %+v", got, open, b.m.contradictions)
		}
	}
	b.must(Done, &command.Contradiction{PaymentId: id[:], Outcome: command.Outcome_OUTCOME_APPROVED, ResponseCode: "00"})
	confirm(false, 0)
	if listed, _ := b.m.Listed(id); listed || b.m.Acts(1)[0].Operator != byRecheck {
		t.Errorf("listed: %v; the audit has %+v", listed, b.m.Acts(1))
	}
	b.must(Done, finding(id[:], SaidDebited, 5)) // the file still has the debit
	confirm(false, 1)
	b.must(Done, finding(id[:], SaidTwice, 5))
	confirm(true, 1)
}
