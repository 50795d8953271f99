package journal

import (
	"slices"
	"testing"

	"netbank/cluster/journal/command"
)

// inDoubt returns payment n, whose debit the core has answered with 909.
func (b *bank) inDoubt(n int) PaymentID {
	b.t.Helper()
	id := b.create(n)
	b.must(Done, b.consent(id, int64(n)))
	b.must(Done, &command.Settle{PaymentId: id[:], Outcome: command.Outcome_OUTCOME_IN_DOUBT, Source: command.Source_SOURCE_EXECUTOR, ResponseCode: "96", CoreCode: "909"})
	return id
}

func TestTheCoresOwnCodesAreKeptForEachKindOfRequest(t *testing.T) {
	b := newBank(t, DefaultLimits())
	id := b.inDoubt(1)
	version := b.state(id, StateInDoubt).Version
	b.must(Done, &command.RecordAnswer{PaymentId: id[:], Source: command.Source_SOURCE_INQUIRY, CoreCode: "914"})
	b.must(BadCommand, &command.RecordAnswer{PaymentId: id[:], Source: command.Source_SOURCE_INQUIRY, CoreCode: "12345"})
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	if p := b.state(id, StateInDoubt); p.Answers != (Answers{Debit: "909", Inquiry: "914"}) || p.Version != version {
		t.Errorf("in doubt, the answers are %+v and the version %d, was %d", p.Answers, p.Version, version)
	}
	b.must(Done, &command.BeginReversal{PaymentId: id[:]})
	b.must(Done, &command.Reversed{PaymentId: id[:], ResponseCode: "00", CoreCode: "400"})
	b.must(NotAllowed, &command.RecordAnswer{PaymentId: id[:], Source: command.Source_SOURCE_INQUIRY, CoreCode: "000"})
	if p := b.state(id, StateRejected); p.Answers != (Answers{"909", "914", "400"}) {
		t.Errorf("reversed, the answers are %+v", p.Answers)
	}
}

func TestRule6_AReversedPaymentIsScheduledForARecheck(t *testing.T) {
	b := newBank(t, DefaultLimits())
	id := b.inDoubt(1)
	due := func(at Millis, want ...Recheck) {
		t.Helper()
		if got := b.m.Rechecks(at, 10); !slices.Equal(got, want) {
			t.Errorf("due after %d ms: %v, want %v", at-b.now, got, want)
		}
	}
	first, next := b.now+minute, b.now+hour
	b.must(Done, &command.BeginReversal{PaymentId: id[:]})
	b.must(Done, &command.Reversed{PaymentId: id[:], ResponseCode: "00", RecheckMs: int64(first)})
	b.must(Done, &command.Reversed{PaymentId: id[:], ResponseCode: "00", RecheckMs: int64(first + 1)})
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	due(first - 1)
	due(next, Recheck{Payment: id, Due: first})
	b.must(Done, &command.Recheck{PaymentId: id[:], DueMs: int64(first), NextMs: int64(next)})
	b.must(NotFound, &command.Recheck{PaymentId: id[:], DueMs: int64(first), NextMs: int64(next + 1)})
	due(next+hour, Recheck{Payment: id, Due: next})
	b.must(Done, &command.Recheck{PaymentId: id[:], DueMs: int64(next)})
	due(next + hour)
}

func TestAtMostOneDebit_AnIdempotencyKeyOutlivesItsPaymentsDoubt(t *testing.T) {
	b := newBank(t, DefaultLimits())
	id := b.inDoubt(1)
	ended := b.create(2)
	b.must(Done, &command.CancelPayment{PaymentId: ended[:], Partner: 1})
	prune := func() {
		b.now += PruneAfter + hour
		b.must(Done, &command.Prune{IdempotencyBeforeMs: int64(b.now)})
	}
	for range 3 {
		prune()
		if r := b.must(Exists, b.creation(1)); r.Payment.ID != id || b.m.idempotency != 1 {
			t.Fatalf("the repeat found payment %v, want %v; %d keys are kept, want 1", r.Payment.ID, id, b.m.idempotency)
		}
	}
	b.must(Done, &command.Settle{PaymentId: id[:], Outcome: command.Outcome_OUTCOME_APPROVED, Source: command.Source_SOURCE_INQUIRY, ResponseCode: "00"})
	prune()
	if b.m.idempotency != 0 {
		t.Errorf("%d keys are left after the payment has ended", b.m.idempotency)
	}
	b.must(Done, b.creation(1))
}

func TestRule6_ALateApprovalHasItsReversalRepeatedFirst(t *testing.T) {
	b := newBank(t, DefaultLimits())
	reversing, reversed, listed := b.inDoubt(1), b.inDoubt(2), b.inDoubt(3)
	for _, id := range []PaymentID{reversing, reversed, listed} {
		if b.must(Done, &command.BeginReversal{PaymentId: id[:]}); id != reversing {
			b.must(Done, &command.Reversed{PaymentId: id[:], ResponseCode: "25"})
		}
	}
	b.must(Done, &command.Contradiction{PaymentId: listed[:], Outcome: command.Outcome_OUTCOME_IN_DOUBT, ResponseCode: "96"})
	b.must(Done, &command.CloseContradictions{PaymentId: listed[:], Reason: "not in the book", Operator: "ann"})
	for _, id := range []PaymentID{reversing, reversed, listed} {
		b.must(Done, &command.Settle{PaymentId: id[:], Outcome: command.Outcome_OUTCOME_APPROVED, ResponseCode: "00", Late: true})
		if _, open := b.m.Listed(id); open != (id == listed) || !slices.Contains(b.m.Rechecks(1, 10), Recheck{Payment: id, Due: 1, Approved: true}) {
			t.Errorf("payment %v: an open disagreement: %v; the schedule is %v", id, open, b.m.Rechecks(1, 10))
		}
	}
	b.state(reversing, StateReversing)
	b.must(Done, &command.Recheck{PaymentId: reversed[:], DueMs: 1, NextMs: int64(b.now + minute), FailingSinceMs: int64(b.now), Approved: true})
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	if all := b.m.Rechecks(b.now+hour, 10); len(all) != 3 || all[2] != (Recheck{reversed, b.now + minute, b.now, true}) {
		t.Errorf("after a snapshot the schedule is %v", all)
	}
}
