package journal

import (
	"testing"

	"netbank/cluster/journal/command"
)

// backup returns a second bank with the same state.
func (b *bank) backup() *bank {
	other := *b
	other.restart()
	other.count += 1000
	return &other
}

func TestRestore_NoNumberOfAnyEarlierHistoryIsUsedAgain(t *testing.T) {
	b, mandate := bankWithStatements(t)
	sent := b.debit(mandate, 1, ReasonNone)
	b.must(Done, ruling(true, "ann"))
	older := b.backup()
	b.pass(hour)
	highest := map[string]uint64{}
	for i, b := range []*bank{b, older, b.backup(), older.backup()} {
		if i > 0 {
			b.restoreAfter((morning + 2*hour + Millis(i)*hour - b.now) * 4 / 3)
			if a, _ := b.m.Access(1); !a.Ended {
				t.Error("a session has survived")
			}
		}
		for _, c := range []any{
			blocking(2, true), lockOf(2, true), customer(3, "new"), policy(0), b.askingForLevel(0), recovery(),
			&command.RevokeMandate{MandateId: mandate[:], Partner: 1},
		} {
			b.must(Done, c)
		}
		b.restart()
		for name, n := range map[string]uint64{
			"payment": uint64(b.state(b.settled(sent), StateSettled).Version), "mandate": uint64(b.mandate(mandate, MandateRevoked).Version),
			"session":                uint64(b.must(Done, &command.SignIn{Customer: 1}).Access.Epoch),
			"new customer's session": uint64(b.must(Done, &command.SignIn{Customer: 3}).Access.Epoch),
			"block":                  b.m.Blocks(2)[0].Number, "lock": b.m.Locks(2)[0].Number, "request": b.m.Requests(b.now)[0].Number,
			"policy": b.m.policy.Version, "fence": b.m.Wishes().Level.Fence, "act": b.m.Acts(1)[0].Number,
		} {
			if n <= highest[name] {
				t.Errorf("history %d: %s %d follows %d", i, name, n, highest[name])
			}
			highest[name] = n
		}
	}
}

func TestRestore_EndsSessionsInTheConsoleAndLocksNobodyOut(t *testing.T) {
	b := newBank(t, DefaultLimits())
	f := func(began Millis, want bool) {
		t.Helper()
		if b.m.SignOuts("operator").Has(ConsoleSession{"operator", "x", int64((began + ConsoleSessionFor) / second)}) != want {
			t.Errorf("ended is %v", !want)
		}
	}
	gap := b.restoreAfter(hour)
	f(gap.From+minute, true)
	f(gap.To, false)
	b.must(Done, &command.BumpEpoch{Restored: true, RestoredAtMs: int64(b.now + day)}) // a wrong clock
	f(b.now, false)
}

func TestRestore_APaymentInFlightStaysOnItsDay(t *testing.T) {
	b, mandate := bankWithStatements(t)
	old := b.debit(mandate, 4, ReasonNone)
	b.midnight()
	b.settled(b.debit(mandate, 1, ReasonNone))
	paid, unpaid := b.debit(mandate, 2, ReasonNone), b.debit(mandate, 3, ReasonNone)
	sameDay := b.backup()
	b.restoreAfter(36 * hour)
	b.settled(b.doubted(paid))
	b.reverse(b.doubted(unpaid))
	b.settled(old)
	b.statement(day1, "debit 4 in-doubt +0")
	b.statement(day1+1, "debit 1 settled +1", "debit 2 settled +2", "correction debit 4 settled +4")
	b.statement(day1 + 2)

	sameDay.restoreAfter(hour) // the old bank never closed that day
	sameDay.midnight()
	sameDay.settled(paid)
	sameDay.statement(day1+2, "correction debit 2 settled +2")
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedRestoreOfVersion23(t *testing.T) {
	const fixture = "testdata/journal-v23-restore"
	if *record {
		recordOn(t, fixtureQueue, fixture, func(b *bank, apply func(body any)) {
			apply(&command.BumpEpoch{Restored: true, RestoredAtMs: int64(b.now + hour)})
			apply(lockOf(1, true))
		})
	}
	if locks := replayed(t, fixture).Locks(1); locks[0].Number <= floorMin {
		t.Errorf("the recorded state has %v", locks)
	}
}
