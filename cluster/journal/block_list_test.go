package journal

import (
	"fmt"
	"strings"
	"testing"

	"netbank/cluster/journal/command"
)

// beforeUpgrade applies a command as a cluster does that cannot use VersionDecisions yet.
func (b *bank) beforeUpgrade(body any) {
	b.t.Helper()
	b.count++
	c := wrap(named("earlier", fmt.Sprint(b.count)), body)
	results, _, err := b.m.Apply(b.term, &Batch{Version: VersionRush, Term: b.term, StampMs: int64(b.now), Commands: []*Command{c}}, nil, nil)
	if err != nil || results[0].Verdict != Done {
		b.t.Fatalf("%T: %v, %v", body, results, err)
	}
}

func blockBy(operator, reason string) *command.BlockCustomer {
	return &command.BlockCustomer{Customer: 1, On: true, Reason: reason, Operator: operator}
}

func unblockBy(operator string, number uint64) *command.BlockCustomer {
	return &command.BlockCustomer{Customer: 1, Number: number, Reason: "over", Operator: operator}
}

func numbersAndOperators(all Blocks) string {
	var each []string
	for _, b := range all {
		each = append(each, fmt.Sprint(b.Number, " ", b.Operator))
	}
	return strings.Join(each, ", ")
}

// leaves applies a command, and wants the blocks that customer 1 has after a restart.
func (b *bank) leaves(v Verdict, body any, want string) {
	b.t.Helper()
	b.must(v, body)
	b.m, b.store = restored(b.t, b.m, b.store, DefaultLimits())
	if a, _ := b.m.Access(1); numbersAndOperators(b.m.Blocks(1)) != want || a.Blocked != (want != "") || b.m.Block(1).Frozen() != strings.Contains(want, FrozenBy) {
		b.t.Errorf("the blocks are %v, summed up as %+v; want %q", b.m.Blocks(1), b.m.Block(1), want)
	}
}

func TestBlocks_AFreezeOutlastsAnOperatorsBlockInEitherOrder(t *testing.T) {
	f := func(first, second any, freeze uint64) {
		t.Helper()
		b, frozen := newBank(t, DefaultLimits()), fmt.Sprint(freeze, " customer")
		b.must(Done, first)
		b.must(Done, second)
		if freeze == 2 { // a plain unblock may be meant for the freeze
			b.leaves(NotAllowed, unblockBy("ann", 0), "1 ann, 2 customer")
		}
		b.leaves(Done, unblockBy("ann", freeze-1), frozen)
		b.leaves(NotAllowed, unblockBy("ann", 0), frozen)
		b.leaves(Done, unblockBy("ann", freeze), "")
	}
	f(freezing("sealed", "", 0), blockBy("ann", "check"), 1)
	f(blockBy("ann", "check"), freezing("sealed", "", 0), 2)
}

func TestBlocks_EndOnlyByTheCommandThatNamesThem(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.leaves(Done, blockBy("ann", "court order"), "1 ann")
	b.leaves(Done, blockBy("ann", "court order"), "1 ann")
	b.leaves(Done, blockBy("ann", "phone lost"), "1 ann, 2 ann")
	b.leaves(NotAllowed, unblockBy("ann", 0), "1 ann, 2 ann")
	b.leaves(NotAllowed, unblockBy("bob", 0), "1 ann, 2 ann")
	b.emits(unblockBy("bob", 2), "operator.acted 1")
	b.leaves(Done, blockBy("ann", "court order"), "1 ann")
	b.leaves(NotAllowed, unblockBy("ann", 0), "1 ann")
	b.leaves(Done, unblockBy("bob", 1), "")
	b.leaves(Done, blockBy("ann", "court order"), "3 ann")
	b.leaves(NotAllowed, unblockBy("bob", 1), "3 ann")
	b.leaves(Done, unblockBy("bob", 0), "")
}

func TestBlocks_AFullListRefusesABlockButNoFreeze(t *testing.T) {
	b := newBank(t, DefaultLimits())
	for i := range BlocksMax {
		b.must(Done, blockBy("ann", fmt.Sprint("case ", i)))
	}
	full := numbersAndOperators(b.m.Blocks(1))
	b.leaves(TooMany, blockBy("ann", "one more"), full)
	b.leaves(Done, blockBy("ann", "case 0"), full)
	b.leaves(Done, freezing("sealed", "", 0), full+", 17 customer")
}

func TestBlocks_AFreezeThatAnEarlierVersionAddedToABlockIsOneOfItsOwn(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.beforeUpgrade(blockBy("ann", "court order"))
	b.beforeUpgrade(freezing("sealed", "", 0))
	b.leaves(Done, unblockBy("ann", 1), "2 customer")
}

func TestSecurityNotice_KeepsWhatTheChangeRemoves(t *testing.T) {
	b, put := newBank(t, DefaultLimits()), customer(1, "alice")
	put.PhoneSealed, put.Locale = []byte("old phone"), "zh-CN"
	f := func(want string) {
		t.Helper()
		got := ""
		for _, e := range b.lastEvents() {
			if n, ok := e.SecurityNotice(); ok {
				got += fmt.Sprintf("%s%s", e.Factor, n)
			}
		}
		if got != want {
			t.Errorf("the notices are %q, want %q", got, want)
		}
	}
	b.beforeUpgrade(put)
	b.beforeUpgrade(enrolment("k", 0, 1))
	f("")
	add := enrolment("other", 0, 2)
	b.must(Done, add)
	f("passkey{old phone zh-CN }")
	b.must(Done, &command.DropPasskey{Customer: 1, SessionEpoch: 1, Subject: add.Subject, Proof: byPasskeyK, Credential: add.Credential})
	f("passkey{old phone zh-CN " + add.Name + "}")
	b.must(Done, &command.SetDailyLimit{Customer: 1, SessionEpoch: 1, Currency: "CNY", Minor: 1})
	f("")
	b.must(Done, &command.SetDailyLimit{Customer: 1, SessionEpoch: 1, Currency: "CNY", Minor: 2, Subject: add.Subject, Proof: enrolment("", 0, 3).Proof})
	f("{old phone zh-CN }")
	b.must(Done, recoveryOfAll())
	f("password{old phone zh-CN }authenticator{old phone zh-CN }phone{old phone zh-CN }")
}

const fixtureBlocks = "testdata/journal-v22-blocks"

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalOfSeveralBlocks(t *testing.T) {
	if *record {
		recordOn(t, fixtureSelfHelp, fixtureBlocks, func(_ *bank, apply func(body any)) {
			for _, operator := range []string{"ann", "bob"} {
				apply(&command.BlockCustomer{Customer: 191, On: true, Reason: "check", Operator: operator})
				apply(&command.LockPartner{Partner: 1, On: true, Reason: "check", Operator: operator})
			}
			apply(&command.BlockCustomer{Customer: 191, Number: 2, Reason: "over", Operator: "ann"})
			apply(&command.LockPartner{Partner: 1, Number: 2, Reason: "over", Operator: "ann"})
		})
	}
	m := replayed(t, fixtureBlocks)
	if numbersAndOperators(m.Blocks(191)) != "1 customer, 3 bob" || numbersAndOperators(m.Locks(1)) != "1 ann" {
		t.Errorf("the blocks are %v, the locks %v", m.Blocks(191), m.Locks(1))
	}
}
