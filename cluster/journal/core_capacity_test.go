package journal

import (
	"testing"

	"netbank/cluster/journal/command"
)

func TestStatedCapacity_StaysUntilItIsSetAgainOrCleared(t *testing.T) {
	b := newBankOfVersion(t, DefaultLimits(), VersionStatistics)
	f := func(capacity *uint32, verdict Verdict, want, needs uint32) {
		t.Helper()
		put := policy(b.m.Policy().Version)
		put.CoreCapacity = capacity
		b.must(verdict, put)
		again, _ := restored(t, b.m, b.store, DefaultLimits())
		if got := again.StatedCapacity(); got != want || b.m.newest != needs || again.Digest() != b.m.Digest() {
			t.Errorf("a snapshot has %d and needs version %d, want %d and %d", got, b.m.newest, want, needs)
		}
	}
	f(nil, Done, 0, 0)
	f(new(uint32(CapacityMax+1)), BadCommand, 0, 0)
	f(new(uint32(10)), Done, 10, VersionStatistics)
	f(nil, Done, 10, VersionStatistics)
	f(new(uint32(CapacityMax)), Done, CapacityMax, VersionStatistics)
	f(new(uint32(0)), Done, 0, VersionStatistics)
}

func TestStatedCapacity_IsIgnoredInAnOldBatch(t *testing.T) {
	put := policy(0)
	put.CoreCapacity, put.RedirectShare = new(uint32(10)), 300
	c := wrap(named("command", "1"), put)
	b := newBank(t, DefaultLimits())
	results, _, err := b.m.Apply(b.term, &Batch{Version: VersionMandates, Term: b.term, StampMs: int64(b.now), Commands: []*Command{c}}, nil, nil)
	if err != nil || results[0].Verdict != Done || b.m.StatedCapacity() != 0 {
		t.Errorf("an earlier batch must ignore the capacity, as earlier nodes do: %v, %v, %+v", results, err, b.m.Policy())
	}
}

func TestCoreProfile_IsStoredForTheNextLeader(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, &command.RecordCoreProfile{Alone: 3700, Calls: 8, Rate: 10_000})
	for _, bad := range []*command.RecordCoreProfile{
		{Calls: 1, Rate: 1}, {Alone: 1, Rate: 1}, {Alone: 1, Calls: 1}, {Alone: 1, Calls: LimitMax + 1, Rate: 1}, {Alone: 1, Calls: 1, Rate: 1000*CapacityMax + 1},
	} {
		b.must(BadCommand, bad)
	}
	if r := b.apply(b.term+1, wrap(named("command", "deposed"), &command.RecordCoreProfile{Alone: 1, Calls: 1, Rate: 1})); r.Verdict != StaleTerm {
		t.Errorf("a deposed leader's profile got the verdict %v", r.Verdict)
	}
	again, _ := restored(t, b.m, b.store, DefaultLimits())
	if got, want := again.CoreProfile(), (CoreProfile{Alone: 3700, Calls: 8, Rate: 10_000}); got != want || again.Digest() != b.m.Digest() {
		t.Errorf("after a restore, the profile is %+v, want %+v", got, want)
	}
}

func TestCoreProfile_HasTheTypingTimeFromVersion18(t *testing.T) {
	b := newBankOfVersion(t, DefaultLimits(), Version)
	f := func(version, typing uint32, verdict Verdict, want uint32, snapshot byte) {
		t.Helper()
		got := b.inBatchOf(version, &command.RecordCoreProfile{Alone: 1, Calls: 8, Rate: 10_000, TypingMs: typing})
		again, _ := restored(t, b.m, b.store, DefaultLimits())
		written := snapshotOf(t, b.m).Bytes()[len(snapshotMagic)+1]
		if got != verdict || again.CoreProfile().Typing != want || written != snapshot || again.Digest() != b.m.Digest() {
			t.Errorf("%v, and a snapshot of version %d has %+v; want %v, version %d and %d ms", got, written, again.CoreProfile(), verdict, snapshot, want)
		}
	}
	f(VersionSignIn, TypingMax+1, Done, 0, 12) // as at nodes that do not know the field
	f(VersionQueue, 0, Done, 0, 12)
	f(VersionQueue, TypingMax+1, BadCommand, 0, 12)
	f(VersionQueue, TypingMax, Done, TypingMax, 14)
	f(VersionQueue, 0, Done, 0, 14)
}
