package journal

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"strings"
	"testing"

	"netbank/cluster/journal/command"
)

func adding(name, by string) *command.AddOperator {
	sum := sha256.Sum256([]byte(name))
	return &command.AddOperator{Name: name, Digest: sum[:], Reason: "joins", Operator: by}
}

func removing(name string) *command.RemoveOperator {
	return &command.RemoveOperator{Name: name, Reason: "has left", Operator: NameSharedToken}
}

func ruling(on bool, by string) *command.SetApprovalRule {
	return &command.SetApprovalRule{On: on, Reason: "decided", Operator: by}
}

func approving(number uint64, by string) *command.DecideRequest {
	return &command.DecideRequest{Number: number, Approve: true, Reason: "checked", Operator: by}
}

// newGuardedBank has the operators ann and bob, sue in support, and the rule on.
func newGuardedBank(t *testing.T) *bank {
	b := newBank(t, DefaultLimits())
	sue := adding("sue", NameSharedToken)
	sue.Support = true
	for _, c := range []any{ruling(true, ""), sue, adding("ann", NameSharedToken), adding("bob", NameSharedToken)} {
		b.must(Done, c)
	}
	return b
}

func TestApproval_OnePersonNeverCountsAsTwo(t *testing.T) {
	b := newGuardedBank(t)
	const first, second, monitoring, balancer = `certificate "first operator"`, `certificate "Li Na"`, `certificate "prometheus"`, `certificate "haproxy"`
	two := map[[2]string]bool{{"ann", "bob"}: true, {"bob", "ann"}: true, {first, second}: true, {second, first}: true}
	for _, one := range []string{"ann", "bob", first, second, NameSharedToken} {
		two[[2]string{NameAutomatic, one}] = true
	}
	names := []string{"ann", "bob", "sue", "nobody", NameSharedToken, NameAutomatic, first, second, monitoring, balancer}
	for _, requester := range names {
		for _, approver := range names {
			b.must(Done, &command.PutWish{Lever: command.Lever_LEVER_LEVEL, Fence: b.m.Wishes().Level.Fence, Value: 1, Reason: "sale", Operator: requester})
			got := b.do(&command.ApproveWish{Lever: command.Lever_LEVER_LEVEL, Number: b.m.Wishes().Level.Fence, Operator: approver}).Verdict
			if want := two[[2]string{requester, approver}]; got != map[bool]Verdict{true: Done, false: NotAllowed}[want] {
				t.Errorf("%s asks and %s approves: %v", requester, approver, got)
			}
		}
	}
}

func TestApprovalRule_HoldsWhateverTheCommandSays(t *testing.T) {
	b := newGuardedBank(t)
	id := b.create(1)
	b.must(Done, b.consent(id, 1))
	doubt := b.must(Done, &command.MarkInDoubt{PaymentId: id[:]}).Payment
	b.must(Done, &command.Resolve{PaymentId: id[:], Version: doubt.Version, Paid: true, Reason: "ticket", Operator: "ann"})
	b.state(id, StateInDoubt)
	b.must(NotAllowed, &command.ApproveResolution{PaymentId: id[:], Version: doubt.Version, Paid: true, Operator: NameSharedToken})
	b.must(Done, &command.ApproveResolution{PaymentId: id[:], Version: doubt.Version, Paid: true, Operator: "bob"})
	b.state(id, StateSettled)

	b.must(Done, &command.ActivatePlan{Plan: (&Plan{Name: "calm"}).Message(), EndMs: int64(b.now + hour), Reason: "sale", Operator: "ann"})
	if b.must(NotAllowed, &command.ApprovePlan{Number: 1, Operator: `certificate "ann"`}); b.m.Schedule().Active() != nil {
		t.Error("the plan is active without approval")
	}
	b.must(Done, &command.ApprovePlan{Number: 1, Operator: "bob"})

	workers := func(value, base uint32, by string) uint32 {
		fence := b.m.Wishes().Workers.Fence
		b.must(Done, &command.PutWish{Lever: command.Lever_LEVER_WORKERS, Fence: fence, Value: value, Base: base, Reason: "load", Operator: by})
		return b.m.Wishes().Workers.Now.Value
	}
	if fewer, more, byHand := workers(3, 4, NameAutomatic), workers(5, 3, NameAutomatic), workers(2, 3, "ann"); fewer != 3 || more != 3 || byHand != 3 {
		t.Errorf("without approval the target became %d, %d and %d; only automatic expansion may remove workers", fewer, more, byHand)
	}
}

func TestRequest_TakesEffectOnceWhenASecondOperatorApproves(t *testing.T) {
	b := newGuardedBank(t)
	b.must(NotAllowed, adding("eve", NameSharedToken))
	b.must(Exists, adding("Bob", "ann"))
	b.must(Done, adding("cat", "ann"))
	b.must(Done, adding("dan", "bob"))
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	if b.must(NotAllowed, approving(1, "ann")); b.m.Operators().Named("cat") != nil {
		t.Fatal("cat was added without approval")
	}
	b.must(Done, approving(1, "bob"))
	if a := b.m.Acts(2)[0]; b.m.Operators().Named("cat") == nil || a.Verb != VerbOperatorAdd || a.Operator != "ann" || a.Approver != "bob" {
		t.Errorf("after the approval the audit log has %+v", a)
	}
	b.must(NotFound, approving(1, "bob"))
	b.must(Done, &command.DecideRequest{Number: 2, Reason: "not needed", Operator: "bob"})
	b.must(NotFound, approving(2, "ann"))

	b.must(Done, adding("dan", "bob"))
	copied := adding("dan", "bob")
	copied.Name = "eve"
	b.must(Done, copied)
	b.must(Done, approving(3, "ann"))
	b.must(Exists, approving(4, "ann")) // the command is checked again
}

func TestRequest_IsReplacedByANewerOneAboutTheSameSubject(t *testing.T) {
	f := func(older, other, newer any) {
		t.Helper()
		b := newGuardedBank(t)
		for _, c := range []any{older, other, newer} {
			b.must(Done, c)
		}
		b.must(NotFound, approving(1, "bob"))
		b.must(Done, approving(2, "bob"))
		b.must(Done, approving(3, "bob"))
	}
	recovering := func(phone string) *command.RecoverCustomer {
		return &command.RecoverCustomer{
			Customer: 1, PasswordSealed: []byte("nobody's"), CodeDigest: make([]byte, ResetDigestSize),
			Replaces: uint32(CredentialPhone), PhoneSealed: []byte(phone), Reason: "theft", Operator: "ann",
		}
	}
	f(recovering("mistyped"), adding("dan", "ann"), recovering("corrected"))
	f(adding("cat", "ann"), adding("dan", "ann"), adding("Cat", "ann"))
	f(ruling(false, "ann"), adding("dan", "ann"), ruling(false, "ann"))
}

func TestRequests_AreBoundedAndExpire(t *testing.T) {
	b := newGuardedBank(t)
	before := b.store.Len()
	for i := range RequestsMax {
		b.must(Done, adding(fmt.Sprint("operator", i), "ann"))
	}
	b.must(TooMany, ruling(false, "ann"))
	b.now += hour
	b.must(NotFound, approving(RequestsMax, "bob"))
	if b.must(Done, ruling(false, "ann")); b.store.Len() != before+1 {
		t.Errorf("%d requests are stored, want 1", b.store.Len()-before)
	}
}

func TestRemovedOperator_HasNoRequestThatCanBeApproved_AlsoUnderTheSameNameAgain(t *testing.T) {
	b := newGuardedBank(t)
	b.must(Done, adding("cat", "ann"))
	b.must(Done, approving(1, "bob"))
	b.must(Done, ruling(false, "cat"))
	b.must(Done, &command.PutWish{Lever: command.Lever_LEVER_LEVEL, Value: 1, Reason: "sale", Operator: "cat"})
	b.must(Done, removing("cat"))
	b.must(NotAllowed, ruling(false, "cat"))
	for range 2 {
		b.must(NotFound, approving(2, "ann"))
		b.must(NotAllowed, &command.ApproveWish{Lever: command.Lever_LEVER_LEVEL, Number: 1, Operator: "ann"})
		b.now += second
		b.do(adding("cat", "ann"))
		b.do(approving(4, "bob"))
	}
	if b.m.Operators().Named("cat") == nil {
		t.Error("cat was not added again")
	}
}

func TestApprovalRule_IsNotEndedByRemovingTheOtherOperator(t *testing.T) {
	b := newGuardedBank(t)
	b.must(Done, removing("bob"))
	b.now += GuardedFor - second
	b.must(Done, adding("puppet", "ann"))
	if b.must(Done, ruling(false, "ann")); b.m.Operators().Rule != ApprovalOn || b.m.Operators().Named("puppet") != nil {
		t.Fatalf("one operator has made it %+v", b.m.Operators())
	}
	b.now += second
	if b.must(Done, adding("cat", "ann")); b.m.Operators().Named("cat") == nil {
		t.Error("the last operator stays alone for good")
	}
}

func TestApprovalRule_AFlagDoesNotUndoItsEnd(t *testing.T) {
	b := newGuardedBank(t)
	b.must(BadCommand, ruling(false, ""))
	b.must(Done, ruling(false, "ann"))
	b.must(Done, approving(1, "bob"))
	if b.must(Done, ruling(true, "")); b.m.Operators().Rule != ApprovalOff {
		t.Error("the flag has turned the rule on again")
	}
	if b.must(Done, ruling(true, "ann")); b.m.Operators().Rule != ApprovalOn {
		t.Error("an operator cannot turn the rule on again")
	}
}

func TestOperatorNames_CannotBeTakenForOthers(t *testing.T) {
	b := newBank(t, DefaultLimits())
	long := strings.Repeat("n", OperatorNameBytes+1)
	for _, name := range []string{"", "Token", NameAutomatic, `certificate "ann"`, "-x", "..", "a/b", "a\u200b", "\xff", long} {
		b.must(BadCommand, adding(name, "ann"))
	}
	b.must(Done, adding("李娜", "ann"))
	b.must(Done, adding("li.na@bank", "ann"))
}

func TestSignOuts_AreBoundedAndPruned(t *testing.T) {
	b := newGuardedBank(t)
	out := func(token string, n, now int64) ConsoleSession {
		s := ConsoleSession{token, fmt.Sprint("s", n), n}
		b.must(Done, &command.SignOutOfConsole{Token: token, Session: s.ID, ExpiresS: s.Expires, NowS: now})
		return s
	}
	b.must(NotFound, &command.SignOutOfConsole{Token: "other", Session: "s", ExpiresS: 1})
	first := out("support", 10, 0)
	for n := range int64(SignOutsMax) {
		out("support", 11+n, 0)
	}
	s := b.m.SignOuts("support")
	if len(s.ended) != SignOutsMax || !s.Has(first) || s.Has(ConsoleSession{ID: "new", Expires: 11}) || b.m.SignOuts("operator").Has(first) {
		t.Errorf("%d sign-outs are kept, through %d", len(s.ended), s.through)
	}
	if out("support", 9000, 8000); len(b.m.SignOuts("support").ended) != 1 {
		t.Error("expired sessions are kept")
	}
	before := b.store.Len()
	out(hex.EncodeToString(adding("sue", "").Digest), 1, 0)
	if b.must(Done, removing("sue")); b.store.Len() != before {
		t.Error("the sign-outs of a removed token are kept")
	}
}

const (
	fixtureOperators  = "testdata/journal-v19-operators"
	snapshotOperators = "testdata/snapshot-v15.bin"
)

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedOperatorsAndSnapshotOfVersion19(t *testing.T) {
	if *record {
		recordOn(t, fixtureQueue, fixtureOperators, func(_ *bank, apply func(body any)) {
			for _, c := range []any{
				ruling(true, ""), adding("ann", NameSharedToken), adding("bob", NameSharedToken), adding("cat", "ann"), approving(1, "bob"), removing("cat"),
				ruling(false, "bob"), &command.SignOutOfConsole{Token: "operator", Session: "s", ExpiresS: 19},
			} {
				apply(c)
			}
		})
		if err := os.WriteFile(snapshotOperators, snapshotOf(t, replayed(t, fixtureOperators)).Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	m := replayedAndRestored(t, fixtureOperators, snapshotOperators)
	o := m.Operators()
	if len(o.All) != 2 || o.Rule != ApprovalOn || len(m.Requests(m.Now())) != 1 || !m.SignOuts("operator").Has(ConsoleSession{ID: "s", Expires: 19}) {
		t.Errorf("the recorded state has %+v and %+v", o, m.Requests(m.Now()))
	}
}
