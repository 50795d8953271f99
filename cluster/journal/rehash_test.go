package journal

import (
	"testing"

	"netbank/cluster/journal/command"
)

func withOldHash(id uint64, name, sealed string) *command.PutCustomer {
	put := customer(id, name)
	put.PasswordSealed, put.OldHash = []byte(sealed), true
	return put
}

func rehash(who uint64, from, to string) *command.RehashPassword {
	c := changePassword(who, 0, from, to)
	return &command.RehashPassword{Customer: who, Replaces: c.Replaces, PasswordSealed: c.PasswordSealed}
}

// oldHashes checks the number of old hashes against the records, and after a snapshot.
func (b *bank) oldHashes(want int) {
	b.t.Helper()
	marked := 0
	for _, c := range b.m.Customers(0, 10) {
		if c.OldHash {
			marked++
		}
	}
	m, _ := restored(b.t, b.m, b.store, DefaultLimits())
	if got := b.m.Counts().OldHashes; got != want || marked != want || m.Counts().OldHashes != want {
		b.t.Errorf("%d old hashes, %d in the records, %d after a snapshot; want %d", got, marked, m.Counts().OldHashes, want)
	}
}

func TestRehash_ReplacesTheCheckedHashAndEndsNoSession(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, withOldHash(1, "alice", "old"))
	before, _ := b.m.Access(1)
	b.must(BadCommand, rehash(1, "old", ""))
	b.must(NotFound, rehash(9, "old", "new"))
	b.must(NotAllowed, rehash(1, "sealed", "new"))
	b.must(Done, rehash(1, "old", "new"))
	b.must(NotAllowed, rehash(1, "old", "newer"))
	b.password(1, "new", 0)
	if after, _ := b.m.Access(1); after != before {
		t.Errorf("%+v became %+v", before, after)
	}
	// The old hash was checked just before the rehash. Once the password is another one, it no longer counts.
	b.must(Done, changePassword(1, 1, "old", "chosen"))
	b.must(NotAllowed, &command.SignIn{Customer: 1, Checked: rehash(1, "old", "").Replaces})
	b.must(NotAllowed, rehash(1, "old", "new"))
	b.password(1, "chosen", b.now)
}

func TestOldHashes_AreCountedThroughImportsAndChanges(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.oldHashes(0)
	for range 2 {
		b.must(Done, withOldHash(1, "alice", "old"))
		b.must(Done, withOldHash(2, "bob", "old"))
		b.must(Done, withOldHash(3, "carol", "old"))
		b.oldHashes(3)
	}
	b.must(Done, rehash(1, "old", "new"))
	b.must(Done, changePassword(2, 1, "old", "chosen"))
	b.must(Done, customer(3, "carol"))
	b.oldHashes(0)
	b.must(Done, withOldHash(1, "alice", "old"))
	b.must(Done, withOldHash(2, "bob", "old"))
	b.password(1, "new", 0)
	b.password(2, "chosen", b.now)
	b.oldHashes(0)

	b.must(Done, withOldHash(1, "alice", "another"))
	b.must(NotAllowed, &command.SignIn{Customer: 1, Checked: rehash(1, "old", "").Replaces})
	reset := withOldHash(2, "bob", "old")
	reset.ResetPassword = true
	b.must(Done, reset)
	b.password(1, "another", 0)
	b.password(2, "old", 0)
	b.oldHashes(2)
}
