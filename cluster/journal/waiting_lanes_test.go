package journal

import (
	"os"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"netbank/cluster/journal/command"
)

func (b *bank) creationBy(partner PartnerID) *command.CreatePayment {
	c := b.creation(10_000 + b.count)
	c.Partner = uint32(partner)
	return c
}

// callInLane returns the command that calls the next n places of a lane.
func (b *bank) callInLane(id LineLane, n int) *command.MoveLine {
	move := &command.MoveLane{Partner: uint32(id.Partner), Preferred: id.Preferred, WatermarkMs: int64(b.m.LanePlaces(id).WatermarkFor(n))}
	return &command.MoveLine{Closed: true, Lanes: []*command.MoveLane{move}}
}

// laneModel knows the places of a fair line, and no watermark.
type laneModel map[PaymentID]*Place

func (all laneModel) ahead(lane LineLane, at Millis) (n int) {
	for _, p := range all {
		if p.Lane == lane && !p.Called && p.At < at {
			n++
		}
	}
	return n
}

func (all laneModel) arrive(t *rapid.T, b *bank, id PaymentID, preferred bool) {
	if b.do(&command.Arrive{PaymentId: id[:], Preferred: preferred}).Verdict != Done || all[id] != nil {
		return
	}
	payment, _ := b.m.Payment(id)
	lane := LineLane{Partner: payment.Partner}
	lane.Preferred = preferred && all.ahead(LineLane{lane.Partner, true}, placeAtMax) <= all.ahead(lane, placeAtMax)
	got, _ := b.m.Place(id)
	if got.At < b.now || all.ahead(lane, got.At+1) != all.ahead(lane, placeAtMax) {
		t.Fatalf("a customer who comes at %d gets the place %+v, which is not the last", b.now, got)
	}
	all[id] = &Place{At: got.At, Lane: lane}
}

func (all laneModel) check(t *rapid.T, b *bank) {
	waiting := 0
	for id, want := range all {
		want.Ahead = all.ahead(want.Lane, want.At)
		got, _ := b.m.Place(id)
		if want.Entered = got.Entered; got != *want || !got.Called && got.At < b.m.Line().Watermark {
			t.Fatalf("the place is %+v, want %+v, in the line %+v", got, *want, b.m.Line())
		}
		waiting += int(bit(!want.Called))
	}
	if got := b.m.Line().Waiting; got != waiting || b.m.Ahead(b.m.WatermarkFor(waiting)) != waiting {
		t.Fatalf("%d wait, want %d", got, waiting)
	}
}

func TestFairLine_TheModeChangesOnlyWhileTheLineIsOpen(t *testing.T) {
	b := newBank(t, DefaultLimits())
	for i, fair := range []bool{true, false, true} {
		b.must(Done, &command.MoveLine{Closed: true})
		b.now += second
		id := b.create(1 + i)
		b.must(Done, &command.Arrive{PaymentId: id[:], Preferred: true})
		b.must(Done, &command.MoveLine{Fair: &fair})
		if p, _ := b.m.Place(id); b.m.Line().Fair == fair || p.Called || p.Lane.Preferred == fair {
			t.Fatalf("a closed line became %+v, with the place %+v", b.m.Line(), p)
		}
		b.must(Done, &command.MoveLine{Fair: &fair})
		b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
		if p, _ := b.m.Place(id); b.m.Line().Fair != fair || !p.Called || b.m.Line().Waiting != 0 {
			t.Fatalf("an open line became %+v, with the place %+v", b.m.Line(), p)
		}
	}
}

func TestFairLine_VisitorsGoByTheOldestUncalledPlace(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, partner(2))
	b.must(Done, &command.MoveLine{Closed: true, Fair: new(true)})
	for _, by := range []PartnerID{1, 2} {
		b.now += second
		id := b.must(Done, b.creationBy(by)).Payment.ID
		b.must(Done, &command.Arrive{PaymentId: id[:]})
	}
	f := func(called PartnerID, watermark Millis, lanes int) {
		t.Helper()
		b.must(Done, b.callInLane(LineLane{Partner: called}, 1))
		if got := b.m.Line().Watermark; got != watermark || len(b.m.lanes) != lanes {
			t.Errorf("the watermark is %d with %d lanes, want %d with %d", got, len(b.m.lanes), watermark, lanes)
		}
	}
	f(2, b.now-second, 2)
	f(1, b.now+1, 0)
}

func TestFairLine_PartnersWithoutAGrantKeepWhatIsLeft(t *testing.T) {
	f := func(others int, grants []uint32, want ...Weight) {
		t.Helper()
		var s Schedule
		for i, rate := range grants {
			c := Campaign{Partner: PartnerID(1 + i), Capacity: 100, running: 1}
			c.Steps = append(c.Steps, Step{Granted: rate})
			s.Campaigns = append(s.Campaigns, c)
		}
		if got := s.WeightedForLine(Policy{}, others).Weights; !slices.Equal(got, want) {
			t.Errorf("the grants %v beside %d others give %v, want %v", grants, others, got, want)
		}
	}
	f(0, []uint32{80}, Weight{1, 400})
	f(2, []uint32{80}, Weight{1, 800})
	f(1, []uint32{79, 1}, Weight{1, 395}, Weight{2, 100})
	f(1, []uint32{50, 30}, Weight{1, 250}, Weight{2, 150})
}

// acceptsExactly checks that n commands are done, and how the next one is refused.
func (b *bank) acceptsExactly(n int, refusal Verdict, next func() Result) {
	b.t.Helper()
	for i := range n {
		if got := next().Verdict; got != Done {
			b.t.Fatalf("command %d of %d got %v", i+1, n, got)
		}
	}
	if got := next().Verdict; got != refusal {
		b.t.Fatalf("after %d commands, the next got %v, want %v", n, got, refusal)
	}
}

func TestReserves_TheBanksLastTenthIsForPartnersWithFew(t *testing.T) {
	fewPayments, fewNotices := DefaultLimits(), DefaultLimits()
	fewPayments.OpenPayments = 80
	fewNotices.Notices = 80 * noticesMax
	for _, limits := range []Limits{fewPayments, fewNotices} {
		for fair, shares := range map[bool][]int{true: {72, 4, 2, 1, 1, 0}, false: {80, 0}} {
			b := newBank(t, limits)
			b.must(Done, &command.MoveLine{Fair: &fair})
			for i, share := range shares {
				b.must(Done, partner(uint32(1+i)))
				b.acceptsExactly(share, Full, func() Result { return b.do(b.creationBy(PartnerID(1 + i))) })
			}
		}
	}
}

func TestReserves_UnpaidPaymentsDoNotStopAPartnersDebits(t *testing.T) {
	f := func(fair bool, bankMax, creates, debits int, refusal Verdict) {
		t.Helper()
		limits := DefaultLimits()
		limits.PartnerOpen = 25
		limits.OpenPayments = bankMax
		b := newMandateBank(t, limits)
		b.must(Done, &command.MoveLine{Fair: &fair})
		mandate := b.link(b.mandateRequest())
		b.acceptsExactly(creates, refusal, func() Result { return b.do(b.creationBy(1)) })
		b.acceptsExactly(debits, refusal, func() Result { return b.do(b.debiting(mandate, 1)) })
	}
	f(true, 1000, 25, 3, TooMany)
	f(true, 20, 18, 2, Full)
	f(false, 1000, 25, 0, TooMany)
}

func TestLineWaitMax_IsKeptClearedAndBounded(t *testing.T) {
	b := newBank(t, DefaultLimits())
	f := func(millis *uint32, verdict Verdict, want Millis) {
		t.Helper()
		put := policy(b.m.Policy().Version)
		put.LineWaitMaxMs = millis
		b.must(verdict, put)
		b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
		if got := b.m.Policy().LineWaitMax; got != want {
			t.Errorf("the longest wait is %d, want %d", got, want)
		}
	}
	f(nil, Done, 0)
	f(new(uint32(minute)), Done, minute)
	f(nil, Done, minute)
	f(new(uint32(minute-1)), BadCommand, minute)
	f(new(uint32(24*hour+1)), BadCommand, minute)
	f(new(uint32(0)), Done, 0)
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalAndSnapshotOfVersion27(t *testing.T) {
	const fixture, snapshot = "testdata/journal-v27-lanes", "testdata/snapshot-v18.bin"
	preferred := LineLane{Partner: 72, Preferred: true}
	if *record {
		recordOn(t, fixtureQueue, fixture, func(b *bank, apply func(body any)) {
			apply(partner(71))
			apply(partner(72))
			apply(&command.MoveLine{})
			apply(&command.MoveLine{Closed: true, Fair: new(true)})
			for i := range PartnerID(8) {
				b.now += second
				c := b.creationBy(71 + i%2)
				apply(c)
				apply(&command.Arrive{PaymentId: c.PaymentId, Preferred: i >= 4})
			}
			apply(b.callInLane(preferred, 1))
			put := policy(b.m.Policy().Version)
			put.LineWaitMaxMs = new(uint32(5 * minute))
			apply(put)
			plan := Plan{Name: "0-sale", Advice: AdviceBusy, LineWaitMax: 2 * minute}
			apply(&command.PutPlan{Plan: plan.Message(), Reason: "sale", Operator: "ann"})
		})
		if err := os.WriteFile(snapshot, snapshotOf(t, replayed(t, fixture)).Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	m := replayedAndRestored(t, fixture, snapshot)
	if line := m.Line(); !line.Fair || line.Waiting != 7 || m.LanePlaces(preferred).Len() != 1 {
		t.Errorf("the line is %+v", line)
	}
	if plan := m.Schedule().Plans[0]; m.Policy().LineWaitMax != 5*minute || plan.LineWaitMax != 2*minute || plan.Advice != AdviceBusy {
		t.Errorf("the policy is %+v, and the plan %+v", m.Policy(), plan)
	}
}
