package journal

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"netbank/cluster/journal/command"
)

const fixtureStatements = "testdata/journal-v20-statements"

// day1 is the day on which the tests' bank begins, at 18:00 in Beijing.
var day1 = DayOf(morning, beijing)

func startingStatements() *command.StartStatistics {
	return &command.StartStatistics{UtcOffset: int32(beijing), Statements: true}
}

func bankWithStatements(t *testing.T) (*bank, MandateID) {
	b, mandate := withMandate(t)
	b.must(Done, startingStatements())
	return b, mandate
}

// midnight lets the open day end.
func (b *bank) midnight() { b.pass((DayOf(b.now, beijing) + 1).Start(beijing) - b.now) }

// late applies an answer of the core that may contradict a payment, which a refused command may otherwise not record.
func (b *bank) late(body any) {
	b.count++
	c := wrap(named("late", fmt.Sprint(b.count)), body)
	if _, _, err := b.m.Apply(b.term, &Batch{Version: VersionNewest, Term: b.term, StampMs: int64(b.now), Commands: []*Command{c}}, nil, nil); err != nil {
		b.t.Fatal(err)
	}
}

func linesOf(t interface{ Fatal(...any) }, m *Machine, partner PartnerID, h *StatementHead) (all []StatementLine) {
	var (
		cursor []byte
		err    error
	)
	for first := true; first || cursor != nil; first = false {
		if all, cursor, err = m.StatementPage(partner, h.Day, cursor).Lines(all, h.UpTo); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

// statement checks partner 1's lines of a day, and that they add up to the day's total.
func (b *bank) statement(d Day, want ...string) StatementHead {
	b.t.Helper()
	h := b.m.StatementHead(1, d)
	var got []string
	counted, stored := StatementTotal{}, StatementTotal{}
	for _, l := range linesOf(b.t, b.m, 1, &h) {
		counted.Count(&l)
		words := fmt.Sprintf("%s %v %d %v %v %+d", map[bool]string{true: "correction"}[l.Correction], l.Kind, l.Amount.Minor, l.Status, l.Reason, l.Net)
		got = append(got, strings.Join(strings.Fields(words), " "))
	}
	for i := range h.Totals {
		stored.Add(&h.Totals[i])
	}
	if !slices.Equal(got, want) || counted != stored {
		b.t.Errorf("%v has the lines %q, want %q; they add up to %+v, and the total is %+v", d, got, want, counted, stored)
	}
	return h
}

func TestStatement_HasWhatMovedMoneyOrIsInDoubt(t *testing.T) {
	b, mandate := bankWithStatements(t)
	b.pay()
	paid := b.settled(b.debit(mandate, 100, ReasonNone))
	b.settled(b.refund(paid, 30, ReasonNone))
	b.must(Done, settle(b.debit(mandate, 1, ReasonNone), command.Outcome_OUTCOME_DECLINED, "51"))
	b.refund(paid, 71, ReasonRefundLimit)
	b.reverse(b.doubted(b.debit(mandate, 2, ReasonNone)))
	b.settled(b.doubted(b.debit(mandate, 3, ReasonNone)))
	b.doubted(b.debit(mandate, 4, ReasonNone))
	b.link(b.mandateRequest())
	h := b.statement(day1, "redirect 12345 settled +12345", "debit 100 settled +100", "refund 30 settled -30", "debit 3 settled +3", "debit 4 in-doubt +0")
	if h.To != 0 || h.Gap != GapNone || h.From != day1.Start(beijing) || h.Totals[0].Net() != 12418 {
		t.Errorf("the head is %+v", h)
	}
	p := b.state(paid, StateSettled)
	rrn := p.Wire.RRN
	want := StatementLine{1, paid, mandate, KindDebit, StatementSettled, ReasonNone, false, p.Changed, p.Amount, 100, "E2E-0002", "6225880000000001", rrn}
	if got := linesOf(t, b.m, WholeBank, &h)[1]; got != want {
		t.Errorf("the line is %+v, want %+v", got, want)
	}
	if other := b.m.StatementHead(2, day1); len(other.Totals)+len(linesOf(t, b.m, 2, &other)) > 0 {
		t.Errorf("another partner gets %+v", other)
	}
}

func TestStatement_OutcomesAfterMidnightAreCorrections(t *testing.T) {
	b, mandate := bankWithStatements(t)
	var ids []PaymentID
	for minor := range int64(4) {
		b.now++
		ids = append(ids, b.debit(mandate, minor+1, ReasonNone))
	}
	for _, id := range ids[1:] { // the first is still at the core
		b.doubted(id)
	}
	b.midnight()
	doubts := []string{"debit 1 in-doubt +0", "debit 2 in-doubt +0", "debit 3 in-doubt +0", "debit 4 in-doubt +0"}
	b.statement(day1, doubts...)
	b.restart()
	b.settled(b.doubted(ids[0]))
	b.reverse(ids[1])
	b.must(Done, &command.Resolve{PaymentId: ids[2][:], Version: 2, Paid: true, Reason: "asked the core", Operator: "ann"})
	b.settled(b.debit(mandate, 5, ReasonNone))
	b.midnight()
	b.pass(2 * day)
	b.settled(ids[3])
	h := b.statement(day1, doubts...)
	if want := (StatementDay{day1, day1.Start(beijing), (day1 + 1).Start(beijing), beijing, GapNone}); h.StatementDay != want {
		t.Errorf("the day is %+v, want %+v", h.StatementDay, want)
	}
	b.statement(day1+1, "correction debit 1 settled +1", "correction debit 2 not-charged reversed +0", "correction debit 3 settled resolved-by-operator +3",
		"debit 5 settled +5")
	if h := b.statement(day1 + 3); h.To != (day1 + 4).Start(beijing) {
		t.Errorf("a day without an entry is %+v", h)
	}
	b.statement(day1+4, "correction debit 4 settled +4")
}

func TestStatement_ADisputedPaymentCountsAgainOnlyIfItsStateStands(t *testing.T) {
	b, mandate := bankWithStatements(t)
	paid, reversed := b.settled(b.debit(mandate, 100, ReasonNone)), b.doubted(b.debit(mandate, 7, ReasonNone))
	refund := b.settled(b.refund(paid, 30, ReasonNone))
	b.reverse(reversed)
	b.midnight()
	b.late(&command.Reversed{PaymentId: paid[:], ResponseCode: "00"})
	b.late(&command.Reversed{PaymentId: paid[:], ResponseCode: "00"})
	b.late(settle(reversed, approved, "00"))
	b.must(Done, finding(refund[:], SaidRefundedTwice, 60))
	b.midnight()
	b.must(Done, closing(paid[:]))
	b.must(Done, standing(reversed))
	b.midnight()
	b.must(Done, standing(paid))
	all := b.closingAll()
	all.StateStands = true
	b.must(Done, all)
	b.late(&command.Reversed{PaymentId: paid[:], ResponseCode: "00"})
	b.statement(day1, "debit 100 settled +100", "refund 30 settled -30")
	b.statement(day1+1, "correction debit 100 disputed -100", "correction debit 7 disputed +0", "correction refund 30 disputed +30")
	b.statement(day1+2, "correction debit 7 not-charged reversed +0")
	b.statement(day1+3, "correction debit 100 settled +100", "correction refund 30 settled -30", "correction debit 100 disputed -100")
}

func TestStatement_AReaderOfTheOpenDayMissesNoPaymentThatEndsMeanwhile(t *testing.T) {
	b, mandate := bankWithStatements(t)
	id := b.doubted(b.debit(mandate, 1, ReasonNone))
	h := b.m.StatementHead(1, day1)
	b.settled(id)
	if got := linesOf(t, b.m, 1, &h); len(got) != 1 || got[0].Status != StatementInDoubt || len(h.Totals) != 0 {
		t.Errorf("the lines are %+v, and the totals %+v", got, h.Totals)
	}
}

func TestStatement_BeginsWithTheUpgrade(t *testing.T) {
	b, mandate := withMandate(t)
	b.settled(b.debit(mandate, 1, ReasonNone))
	b.doubted(b.debit(mandate, 2, ReasonNone))
	sent := b.debit(mandate, 3, ReasonNone)
	b.midnight()
	b.pass(hour)
	old := &Batch{Version: VersionArchive - 1, Term: b.term, Commands: []*Command{wrap(named("old", "start"), startingStatements())}}
	if _, _, err := b.m.Apply(b.term, old, nil, nil); err != nil || b.m.KeepsStatements() {
		t.Fatalf("an older batch has begun statements: %v", err)
	}
	b.must(Done, startingStatements())
	b.settled(sent)
	if h := b.statement(day1+1, "debit 3 settled +3", "debit 2 in-doubt +0"); h.Gap != GapUpgrade || h.From != b.now || h.First != day1+1 {
		t.Errorf("the first day is %+v", h)
	}
	b.midnight()
	if h := b.statement(day1 + 2); h.Gap != GapNone {
		t.Errorf("the second day is %+v", h)
	}
}

func TestStatement_DaysInTheGapOfARestoreAreMarked(t *testing.T) {
	b, _ := bankWithStatements(t)
	b.midnight()
	unconfirmed := b.create(1)
	b.must(Done, &command.BumpEpoch{Restored: true, RestoredAtMs: int64(b.now + day + hour)})
	b.must(Done, &command.CancelPayment{PaymentId: unconfirmed[:], Restored: true})
	b.pass(2*day + hour) // the node starts a day after the restore
	b.must(Done, finding(unconfirmed[:], SaidDebited, 12_345))
	b.midnight()
	b.statement(day1+1, "redirect 12345 in-doubt restored +0")
	b.statement(day1 + 3)
	for i, want := range []Gap{GapNone, GapRestore, GapRestore, GapRestore, GapNone} {
		if h := b.m.StatementHead(1, day1+Day(i)); h.Gap != want {
			t.Errorf("day %d is %+v", i+1, h)
		}
	}
}

func TestStatement_OutlastsItsPaymentsTextsAndEndsWithTheReceipts(t *testing.T) {
	b, mandate := bankWithStatements(t)
	id := b.settled(b.debit(mandate, 1, ReasonNone))
	b.late(&command.Reversed{PaymentId: id[:], ResponseCode: "00"})
	b.midnight()
	h := b.m.StatementHead(1, day1)
	want := linesOf(t, b.m, 1, &h)
	b.pass(ReceiptsKeptDefault - 1)
	b.must(Done, &command.Prune{ByRetention: true})
	if _, kept := b.m.Payment(id); kept || b.m.get(disputeKey(id)) || !slices.Equal(linesOf(t, b.m, 1, &h), want) {
		t.Errorf("the payment or its mark is kept (%v), or the lines have changed", kept)
	}
	b.pass(1)
	_, _, err := b.m.StatementPage(1, day1, nil).Lines(nil, h.UpTo)
	if now := b.m.StatementHead(1, day1); !errors.Is(err, ErrStatementGone) || now.First != day1+1 || !slices.Equal(now.Totals, h.Totals) {
		t.Errorf("after the receipts: %v, %+v", err, now)
	}
	b.pass(10 * DaysKept)
	n := 0
	for _, kind := range []byte{keyStatementLine, keyStatement} {
		_ = b.store.Scan([]byte{kind}, []byte{kind + 1}, func(_, _ []byte) bool { n++; return true })
	}
	if n != int(DaysKept/day) {
		t.Errorf("%d keys are left, want one for each day that is kept", n)
	}
}

// Whatever happens later, the bank's offset included: a closed day stays as it is, days follow each other without a gap, and all
// lines about a payment add up to what is certain of it.
func TestStatement_AClosedDayNeverChanges(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		b, mandate := bankWithStatements(t)
		ids, closed := []PaymentID{b.granted()}, map[Day]string{}
		for range 40 {
			id := rapid.SampledFrom(ids).Draw(r, "payment")
			switch b.pass(rapid.SampledFrom([]Millis{0, 1, minute, 7 * hour}).Draw(r, "wait")); rapid.IntRange(0, 9).Draw(r, "act") {
			case 0, 1:
				c := rapid.SampledFrom([]*command.Express{b.debiting(mandate, 5), b.refunding(id, 2)}).Draw(r, "request")
				b.late(c)
				ids = append(ids, PaymentID(c.PaymentId))
			case 2, 3, 4:
				answers := []command.Outcome{approved, command.Outcome_OUTCOME_DECLINED, command.Outcome_OUTCOME_IN_DOUBT}
				b.late(settle(id, rapid.SampledFrom(answers).Draw(r, "answer"), "00"))
			case 5:
				b.late(&command.BeginReversal{PaymentId: id[:]})
				b.late(&command.Reversed{PaymentId: id[:]})
			case 6:
				b.late(rapid.SampledFrom([]any{closing(id[:]), standing(id), b.closingAll()}).Draw(r, "close"))
			case 7:
				b.late(finding(id[:], SaidTwice, 10))
			case 8:
				offset := rapid.SampledFrom([]int32{-12 * 3600, 0, 9 * 3600, 14 * 3600}).Draw(r, "offset")
				b.late(&command.RecordMinute{StartMs: int64(b.now - b.now%minute - minute), Condition: uint32(ConditionOpen), UtcOffset: offset})
			case 9:
				b.restart()
			}
			net, from := map[PaymentID]int64{}, day1.Start(beijing)
			for d := day1; d <= b.m.book.today.Day; d++ {
				h := b.m.StatementHead(1, d)
				lines := linesOf(r, b.m, 1, &h)
				text := fmt.Sprint(h.StatementDay, h.Totals, lines)
				if was, ok := closed[d]; ok && was != text || h.From != from {
					r.Fatalf("%v was %s, is %s, and should begin at %d", d, was, text, from)
				}
				if from = h.To; h.To != 0 {
					closed[d] = text
				}
				for _, l := range lines {
					if net[l.Payment] += l.Net; l.At < h.From || h.To != 0 && l.At >= h.To {
						r.Fatalf("%+v is outside %+v", l, h.StatementDay)
					}
				}
			}
			for _, id := range ids {
				var want int64
				if p, _ := b.m.Payment(id); p.State == StateSettled && !p.Contradicted && !b.m.Disputed(id) {
					want = netOf(p.Kind, p.Amount.Minor, 1)
				}
				if net[id] != want {
					r.Fatalf("the lines of %v add up to %d, want %d", id, net[id], want)
				}
			}
		}
	})
}

func TestRecordedStatementsReplay(t *testing.T) {
	if *record {
		recordOn(t, fixtureMandates, fixtureStatements, func(b *bank, apply func(body any)) {
			b.count = 2000 // earlier fixtures have used the first idempotency keys
			apply(startingStatements())
			mandate := b.m.MandatesOf(1)[0].ID
			paid, late := b.debiting(mandate, 10_00), b.debiting(mandate, 1_00)
			apply(paid)
			apply(settle(PaymentID(paid.PaymentId), approved, "00"))
			apply(late)
			b.now += day
			apply(settle(PaymentID(late.PaymentId), approved, "00"))
			apply(finding(paid.PaymentId, SaidTwice, 20_00))
		})
	}
	m := replayed(t, fixtureStatements)
	if h := m.StatementHead(1, m.book.today.Day); len(h.Totals) != 1 || h.Totals[0].Net() != -9_00 {
		t.Errorf("the second day is %+v", h)
	}
}

func FuzzStatement(f *testing.F) {
	m := New(NewMemoryStore(), DefaultLimits())
	m.book = book{since: 1}
	m.addLine(&paymentRecord{partner: 1, currency: [3]byte{'C', 'N', 'Y'}, minor: 5}, make([]byte, textCount), lineHead{status: StatementSettled, effect: 1})
	f.Add(new(m.StatementHead(1, 0)).Encode())
	f.Add([]byte(m.StatementPage(1, 0, nil)))
	f.Fuzz(func(t *testing.T, b []byte) {
		lines, _, _ := StatementPage(b).Lines(nil, 1)
		for i := range lines {
			new(StatementTotal).Count(&lines[i])
		}
		if h, err := DecodeStatementHead(b); err == nil {
			if again, err := DecodeStatementHead(h.Encode()); err != nil || !reflect.DeepEqual(again, h) {
				t.Errorf("%+v becomes %+v, %v", h, again, err)
			}
		}
	})
}
