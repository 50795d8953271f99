package journal

import (
	"maps"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"netbank/cluster/journal/command"
)

func blocking(who uint64, on bool) *command.BlockCustomer {
	return &command.BlockCustomer{Customer: who, On: on, Reason: "password stolen", Operator: "ann"}
}

func TestOutMeansOut_BlockedCustomerGetsNoGrantAndNoSession(t *testing.T) {
	refused := 0
	checkUntil(t, &refused, 20, func(t *rapid.T) {
		blocked, before := map[CustomerID]bool{}, map[CustomerID]Epoch{} // the newest session at the last block
		walk(t, newSmall(), func(s step) {
			if c := s.cmd.GetBlockCustomer(); c != nil && s.result.Verdict == Done {
				remains := len(s.m.Blocks(CustomerID(c.Customer))) > 0 // a freeze or a recovery's block may stand beside it
				if blocked[CustomerID(c.Customer)] = c.On || remains; c.On {
					before[CustomerID(c.Customer)] = s.result.Access.Epoch
				}
			}
			// The random recoveries are those of the provider's customers.
			if who := CustomerID(max(s.cmd.GetFreeze().GetCustomer(), s.cmd.GetRecoverCustomer().GetCustomer())); who != 0 && s.result.Verdict == Done {
				blocked[who] = true
				before[who] = s.result.Access.Epoch
			}
			if a := confirmationIn(s.cmd); a != nil && Epoch(a.SessionEpoch) <= before[CustomerID(a.Customer)] {
				if s.result.Verdict == Done {
					t.Fatalf("granted to session %d of customer %d, who was blocked after session %d", a.SessionEpoch, a.Customer, before[CustomerID(a.Customer)])
				}
				refused++
			}
			for who, is := range blocked {
				if a, _ := s.m.Access(who); is && s.cmd.GetBumpEpoch().GetRestoredAtMs() != 0 {
					before[who] = max(before[who], a.Epoch) // a restore skips sessions
				}
				if a, _ := s.m.Access(who); a.Blocked != is || is && (a.Epoch != before[who] || !a.Ended || a.InForce(a.Epoch, s.m.Now())) {
					t.Fatalf("%T: customer %d, blocked: %v, has %+v", s.cmd.Body, who, is, a)
				}
				if b := s.m.Block(who); (b != Block{}) != is {
					t.Fatalf("%T: customer %d, blocked: %v, has %+v", s.cmd.Body, who, is, b)
				}
			}
			listed, more, all := s.m.Blocked(0, len(blocked))
			for _, b := range listed {
				if !blocked[b.ID] || b.Block != s.m.Block(b.ID) || b.Username == "" {
					t.Fatalf("%T: listed is %+v, blocked %v", s.cmd.Body, b, blocked)
				}
			}
			if most := slices.Collect(maps.Values(blocked)); len(listed) != all || more || all != len(slices.DeleteFunc(most, func(is bool) bool { return !is })) {
				t.Fatalf("%T: %d of %d are listed, blocked %v", s.cmd.Body, len(listed), all, blocked)
			}
		})
	})
}

func TestBlocked_IsListedByThePage(t *testing.T) {
	b := newBank(t, DefaultLimits())
	f := func(after CustomerID, most int, more bool, want ...CustomerID) {
		t.Helper()
		page, further, all := b.m.Blocked(after, most)
		var got []CustomerID
		for _, c := range page {
			got = append(got, c.ID)
		}
		if !slices.Equal(got, want) || further != more || all != 2 {
			t.Errorf("%d after %d: %v of %d, more: %v; want %v", most, after, got, all, further, want)
		}
	}
	b.must(Done, blocking(1, true))
	b.must(Done, blocking(2, true))
	f(0, 2, false, 1, 2)
	f(0, 1, true, 1)
	f(1, 1, false, 2)
	f(2, 1, false)
	f(math.MaxUint64, 1, false)
}

func TestBlock_PaymentsThatAreWithTheCoreGoOn(t *testing.T) {
	b := newBank(t, DefaultLimits())
	first, second := b.create(1), b.create(2)
	b.must(Done, b.consent(first, 1))
	b.must(Done, blocking(1, true))
	b.must(NoSession, b.consent(second, 2))
	b.must(Done, settle(first, approved, "00"))
	b.state(first, StateSettled)
	b.state(second, StateReceived)
}

// Who knows the password only half learns nothing from the counters, and who knows it is not locked by trying.
func TestBlock_CountsAttemptsAsForAnybodyElse(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, blocking(1, true))
	for range LockAfter - 1 {
		for who := range uint64(2) {
			b.must(Done, &command.Attempt{Customer: who + 1, Factor: command.Factor_FACTOR_PASSWORD})
		}
	}
	blocked, _ := b.m.Access(1)
	other, _ := b.m.Access(2)
	if blocked.Lanes != other.Lanes {
		t.Errorf("the lanes of the blocked customer are %v, those of another %v", blocked.Lanes, other.Lanes)
	}
	if r := b.must(Locked, &command.SignIn{Customer: 1}); r.Access.Lanes != [3]Lane{} {
		t.Errorf("after the right password the lanes are %v", r.Access.Lanes)
	}
	b.must(Done, &command.Unlock{Customer: 1})
	b.must(Locked, &command.SignIn{Customer: 1})
}

func TestBlock_OnlyAnOperatorEndsIt(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, blocking(1, true))
	line := customer(1, "alice")
	line.ResetPassword = true
	b.must(Done, line)
	b.must(Done, &command.ResetFactors{Customer: 1, Reason: "lost", Operator: "li"})
	b.must(Locked, &command.SignIn{Customer: 1})
	if got := b.m.Block(1); got != (Block{b.now, "password stolen", "ann"}) {
		t.Errorf("the journal says %+v", got)
	}
	b.must(Done, blocking(1, false))
	b.must(NoSession, b.consent(b.create(1), 1)) // the old session stays over
	b.must(Done, &command.SignIn{Customer: 1})
}

func TestBlock_IsInTheAuditAndNeedsAReason(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.must(Done, blocking(1, false)) // there was no block to end
	b.must(Done, blocking(1, true))
	b.must(Done, blocking(1, false))
	acts := b.m.Acts(10)
	if len(acts) != 2 || acts[0].Verb != VerbBlock || acts[1].Verb != VerbUnblock || acts[0].Operator != "ann" || acts[0].Reason != "password stolen" || acts[0].Detail != "customer 1" {
		t.Errorf("the audit contains %+v", acts)
	}
	b.must(NotFound, blocking(9, true))
	nameless := blocking(1, true)
	nameless.Reason = ""
	b.must(BadCommand, nameless)
}

// Versions from before this command refuse the snapshot with ErrVersion, but only while somebody is blocked.
func TestSnapshotKeepsBlocks(t *testing.T) {
	b := newBankOfVersion(t, DefaultLimits(), VersionRush)
	version := func(want byte) {
		t.Helper()
		if got := snapshotOf(t, b.m).Bytes()[len(snapshotMagic)+1]; got != want {
			t.Errorf("the snapshot has version %d, want %d", got, want)
		}
	}
	version(1)
	b.beforeUpgrade(blocking(1, true))
	version(8)
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	b.must(Locked, &command.SignIn{Customer: 1})
	if got := b.m.Block(1); got.Reason != "password stolen" {
		t.Errorf("the journal says %+v", got)
	}
	b.beforeUpgrade(blocking(1, false))
	version(3) // the audit's
}

// recordBlock extends the recorded restore by two customers who are blocked, one of them only for a while.
func recordBlock(t *testing.T) {
	recordOn(t, fixtureRestored, fixtureBlock, func(_ *bank, apply func(body any)) {
		for who := range uint64(2) {
			apply(&command.SignIn{Customer: recordedCustomer + who})
			apply(blocking(recordedCustomer+who, true))
		}
		apply(blocking(recordedCustomer+1, false))
		apply(&command.SignIn{Customer: recordedCustomer + 1})
	})
}
