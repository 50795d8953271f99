package journal

import (
	"testing"
	"time"

	"netbank/cluster/journal/command"
)

const fixtureWaits = "testdata/journal-v32-waits"

func (b *bank) waitsToday() Waits {
	s := b.m.Statistics()
	return s.Extract(1, s.Today(), s.Today()+1).Waits
}

// inLine closes the line, and gives a new payment a place.
func (b *bank) inLine(n int) []byte {
	b.must(Done, &command.MoveLine{Closed: true, WatermarkMs: int64(b.now)})
	id := b.create(n)
	b.must(Done, &command.Arrive{PaymentId: id[:]})
	return id[:]
}

func TestWaits_CountOnceWhetherTheTurnComesOrTheLineOpens(t *testing.T) {
	calling := &command.MoveLine{Closed: true, WatermarkMs: int64(placeAtMax)}
	opening := &command.MoveLine{} // it calls nobody
	for _, move := range []*command.MoveLine{calling, opening} {
		closed := move.Closed
		b := countingBank(t, 2026, time.November, 11, 10, 0)
		enter := &command.Enter{PaymentId: b.inLine(1)}
		b.pass(54 * second)
		b.must(NotAllowed, enter)
		b.must(Done, move)
		b.must(Done, enter)
		b.must(Done, enter)
		b.restart()
		b.pass(PassIdle)
		b.must(Done, enter)
		const upToAMinute = 9
		if want := (Waits{Buckets: [WaitBuckets]uint64{upToAMinute: 1}, Sum: 54_000}); b.waitsToday() != want {
			t.Errorf("closed: %v; the waits are %+v, want %+v", closed, b.waitsToday(), want)
		}
		if turns := b.m.Line().Entered; !closed && turns != 0 {
			t.Errorf("an open line has counted %d turns", turns)
		}
	}
}

func TestWaits_LeaveOutWhoeverHadNoPlace(t *testing.T) {
	b := countingBank(t, 2026, time.November, 11, 10, 0)
	id := b.create(1)
	b.must(Done, &command.Enter{PaymentId: id[:]})
	if got := b.waitsToday(); got != (Waits{}) {
		t.Errorf("%+v", got)
	}
}

// Coordinators of the release before apply the same batches, and must reach the same state.
func TestWaits_AreNotStoredDuringAnUpgrade(t *testing.T) {
	b := countingBank(t, 2026, time.November, 11, 10, 0)
	id := b.inLine(1)
	b.pass(minute)
	b.must(Done, &command.MoveLine{WatermarkMs: int64(b.now)})
	commands := []*Command{
		wrap(named("old", "enter"), &command.Enter{PaymentId: id}),
		wrap(named("old", "minute"), minuteRecord(b.now-minute, ConditionBusy)),
	}
	results, _, err := b.m.Apply(b.term, &Batch{Version: VersionBacklog, Term: b.term, StampMs: int64(b.now), Commands: commands}, nil, nil)
	if err != nil || results[0].Verdict != Done || results[1].Verdict != Done {
		t.Fatal(results, err)
	}
	if place, _ := b.m.Place(PaymentID(id)); place.Entered != 0 || b.m.waitsSince() != 0 || b.waitsToday() != (Waits{}) {
		t.Errorf("the place is %+v, and the waits since %d are %+v", place, b.m.waitsSince(), b.waitsToday())
	}
}

func TestWaits_AreKeptAsLongAsDays(t *testing.T) {
	b := countingBank(t, 2026, time.November, 11, 10, 0)
	first, since := b.m.Statistics().Today(), b.now+second
	f := func(n int, after Millis, kept bool) {
		t.Helper()
		b.pass(after)
		id := b.inLine(n)
		b.pass(second)
		b.must(Done, &command.MoveLine{Closed: true, WatermarkMs: int64(b.now)})
		b.must(Done, &command.Enter{PaymentId: id})
		if x := b.m.Statistics().Extract(1, first, first+1); (x.Waits != Waits{}) != kept || x.WaitsSince != since {
			t.Errorf("wait %d: the first day has %+v, counted since %d", n, x.Waits, x.WaitsSince)
		}
	}
	f(1, 0, true)
	f(2, DaysKept, true)
	f(3, day, false)
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalOfWaits(t *testing.T) {
	const shop = 96
	if *record {
		recordOn(t, fixtureBacklog, fixtureWaits, func(b *bank, apply func(body any)) {
			b.count = 32_500 // earlier recordings have used lower numbers for their keys
			b.now += minute - b.now%minute
			apply(partner(shop))
			apply(minuteRecord(b.now-minute, ConditionBusy))
			for n, closed := range []bool{true, false} {
				apply(&command.MoveLine{Closed: true, WatermarkMs: int64(b.now)})
				order := b.creation(32_500 + n)
				order.Partner = shop
				apply(order)
				apply(&command.Arrive{PaymentId: order.PaymentId})
				b.now += 54 * second
				apply(&command.MoveLine{Closed: closed, WatermarkMs: int64(b.now)})
				apply(&command.Enter{PaymentId: order.PaymentId})
			}
		})
	}
	s := replayed(t, fixtureWaits).Statistics()
	if x := s.Extract(shop, s.Today()-1, s.Today()+1); x.WaitsSince == 0 || x.Waits.Sum != 2*54_000 {
		t.Errorf("the recorded waits since %d are %+v", x.WaitsSince, x.Waits)
	}
}
