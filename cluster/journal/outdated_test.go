package journal

import (
	"strings"
	"testing"

	"netbank/cluster/journal/command"
)

// approvesAfter makes a request, applies later commands, and approves the request after a restart. It wants the cause for
// which the request was dropped; "": it takes effect.
func (b *bank) approvesAfter(cause string, request any, later ...any) {
	b.t.Helper()
	b.must(Done, request)
	number := b.m.Operators().requests
	for _, c := range later {
		b.must(Done, c)
	}
	b.restart()
	verdict := b.do(approving(number, "bob")).Verdict
	if act, dropped := b.m.Dropped(number); dropped != (cause != "") || dropped == (verdict == Done) || !strings.Contains(act.Reason, cause) {
		b.t.Errorf("the approval is %v, and the cause %q; want %q", verdict, act.Reason, cause)
	}
}

func TestOutdated_RequestsAboutACustomer(t *testing.T) {
	f := func(cause string, request any, later ...any) {
		t.Helper()
		newGuardedBank(t).approvesAfter(cause, request, later...)
	}
	block := func(customer uint64, on bool, by string) *command.BlockCustomer {
		return &command.BlockCustomer{Customer: customer, On: on, Reason: "called", Operator: by}
	}
	removal := &command.RemoveCustomer{Customer: 1, SessionEpoch: 1, Reason: "closed", Operator: "ann"}
	f("ann: unblock", recovery(), block(1, true, "ann"), block(1, false, "ann"))
	f("sue: block", recovery(), block(1, true, "sue"))
	f("ann: block", removal, block(1, true, "ann"))
	f("bob: reset-factors", recovery(), &command.ResetFactors{Customer: 1, Reason: "lost", Operator: "bob"})
	f("ann: recover", removal, recovery(), approving(2, "bob"))
	f("", recovery(), block(1, true, "ann"))
	f("", recovery(), customer(7, "other"), block(7, true, "bob"), removal, &command.Unlock{Customer: 1})
	f("", recovery(), enrolment("the thief's", 0, 2), &command.Freeze{Customer: 1, SessionEpoch: 1})

	b := newGuardedBank(t)
	b.must(Done, block(1, true, "sue"))
	b.now += minute
	b.approvesAfter("", recovery(), block(1, true, "sue")) // it adds none

	b, mandate := withMandate(t)
	b.must(Done, ruling(true, "ann"))
	b.approvesAfter("", recovery(mandate), b.debiting(mandate, 1))
	b.approvesAfter("bob: revoke-mandate", recovery(mandate), &command.RevokeMandate{MandateId: mandate[:], Reason: "called", Operator: "bob"})
}

func TestOutdated_ReleaseOfTheHold(t *testing.T) {
	b := newGuardedBank(t)
	gap := b.restoreAfter(minute)
	lost, half := finding(nil, SaidDebited, 100), covering(Span{gap.From, gap.To - 30*second})
	lost.Differences[0].Reference = "0000000000ZZ"
	b.approvesAfter("findings", releasing(), lost)
	b.approvesAfter("findings", releasing(), half)
	b.approvesAfter("findings", releasing(), &command.CloseContradictions{Reference: "0000000000ZZ", Reason: "returned", Operator: "ann"})
	b.held(true)
	b.approvesAfter("", releasing(), lost, half) // the same file again
	b.held(false)
}

func TestOutdated_Limits(t *testing.T) {
	b := newGuardedBank(t)
	b.must(Done, limiting(AllTiers, LimitDay, 100))
	b.approvesAfter("limits", limiting(1, LimitDay, 500), limiting(AllTiers, LimitDay, 50))
	b.approvesAfter("limits", limiting(AllTiers, LimitDay, 500), limiting(3, LimitDay, 50))
	b.approvesAfter("", limiting(1, LimitDay, 500), limiting(2, LimitDay, 10), limiting(1, LimitPayment, 10))
}

// doubting returns ann's decision about a new payment in doubt.
func (b *bank) doubting() *command.Resolve {
	id := b.create(1)
	b.must(Done, b.consent(id, 1))
	return &command.Resolve{PaymentId: id[:], Version: b.must(Done, &command.MarkInDoubt{PaymentId: id[:]}).Payment.Version, Reason: "ticket", Operator: "ann"}
}

func TestOutdated_DecisionAboutAPayment(t *testing.T) {
	b := newGuardedBank(t)
	decision := b.doubting()
	id, file := decision.PaymentId, covering(Span{1, b.now})
	b.approvesAfter("replaced", decision, decision)
	b.approvesAfter("disagreement", decision, finding(id, SaidOtherDebit, 1))
	b.approvesAfter("reconcile", decision, file)
	b.approvesAfter("now reversing", decision, &command.BeginReversal{PaymentId: id})
	decision.Version++
	b.approvesAfter("late", decision, &command.Settle{PaymentId: id, Outcome: command.Outcome_OUTCOME_APPROVED, Late: true})
	b.must(NotFound, &command.ApproveResolution{PaymentId: id, Version: decision.Version, Operator: "bob"})
	earlier := covering(Span{1, b.now - hour})
	earlier.Detail = "yesterday's file"
	b.approvesAfter("", decision, file, earlier, &command.RecordAnswer{PaymentId: id, Source: command.Source_SOURCE_REVERSAL, CoreCode: "96"})
	if b.state(PaymentID(id), StateRejected); b.m.has(numberKey(PaymentID(id).String())) {
		t.Error("the number outlives the payment")
	}
}

func (b *bank) askingForLevel(ahead uint64) *command.PutWish {
	return &command.PutWish{Lever: command.Lever_LEVER_LEVEL, Fence: b.m.Wishes().Level.Fence + ahead, Value: 1, Reason: "sale", Operator: "ann"}
}

func (b *bank) askingForPlan(ahead uint64) *command.ActivatePlan {
	return &command.ActivatePlan{Plan: (&Plan{Name: "calm"}).Message(), Fence: b.m.Schedule().Fence + ahead, EndMs: int64(b.now + hour), Reason: "sale", Operator: "ann"}
}

func TestOutdated_TargetsAndActivations(t *testing.T) {
	b := newGuardedBank(t)
	put := func(p Plan) *command.PutPlan {
		return &command.PutPlan{Plan: p.Message(), Reason: "new", Operator: "bob"}
	}
	seats := func(n uint32) *command.PutPolicy {
		return &command.PutPolicy{Fence: b.m.Policy().Version, Shares: make([]uint32, PolicyClasses), Seats: n, Detail: "seats", Reason: "slow", Operator: "bob"}
	}
	b.approvesAfter("replaced", b.askingForLevel(0), b.askingForLevel(1))
	b.approvesAfter("restored", b.askingForLevel(0), &command.BumpEpoch{})
	b.approvesAfter("bob: policy", b.askingForLevel(0), seats(8))
	b.approvesAfter("", b.askingForLevel(0), seats(8))
	b.approvesAfter("replaced", b.askingForPlan(0), b.askingForPlan(1))
	b.approvesAfter("bob: plan-put", b.askingForPlan(0), put(Plan{Name: "calm", Workers: 2}))
	b.approvesAfter("bob: policy", b.askingForPlan(0), seats(9))
	b.approvesAfter("", b.askingForPlan(0), put(Plan{Name: "calm"}), put(Plan{Name: "other"}))
	if b.m.Schedule().Active() == nil || b.m.Wishes().Level.Now.Approver != "bob" {
		t.Error("the approvals have had no effect")
	}
}

func TestRequests_OfAllKindsAreListedAndApprovedDuringAnUpgrade(t *testing.T) {
	b := newBankOfVersion(t, DefaultLimits(), VersionRush)
	for _, c := range []any{ruling(true, "ann"), b.doubting(), b.askingForLevel(0), b.askingForPlan(0), recovery()} {
		b.beforeDecisions(wrap(named("request", string(rune(b.m.baseline().lastAct))), c))
	}
	all := b.m.AllRequests(b.now)
	for i, r := range all {
		approval := r.Decision(true, "bob", "checked")
		approval.Id = named("approval", string(rune(i)))
		b.beforeDecisions(approval)
	}
	if left := b.m.AllRequests(b.now); len(all) != 4 || len(left) != 0 || b.m.Needs() >= VersionDecisions {
		t.Errorf("of %d requests %d are left, and the state needs version %d", len(all), len(left), b.m.Needs())
	}
}

func (b *bank) beforeDecisions(c *Command) {
	b.t.Helper()
	results, _, err := b.m.Apply(b.term, &Batch{Version: VersionRush, Term: b.term, StampMs: int64(b.now), Commands: []*Command{c}}, nil, nil)
	if err != nil || results[0].Verdict != Done || KindSince(c) > VersionRush {
		b.t.Fatalf("%T: %v, %v", c.Body, results, err)
	}
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedRequestsOfVersion22(t *testing.T) {
	const fixtureRequests = "testdata/journal-v22-requests"
	if *record {
		recordOn(t, fixtureOperators, fixtureRequests, func(b *bank, apply func(body any)) {
			apply(b.askingForLevel(0))
			apply(b.askingForLevel(0))
			apply(approving(4, "bob"))
			apply(limiting(AllTiers, LimitDay, 100))
			apply(limiting(1, LimitDay, 500))
			apply(limiting(AllTiers, LimitDay, 50))
		})
	}
	m := replayed(t, fixtureRequests)
	if _, dropped := m.Dropped(5); !dropped || m.Wishes().Level.Now.Approver != "bob" {
		t.Errorf("the audit log has %+v", m.Acts(10))
	}
}
