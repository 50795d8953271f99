package journal

import (
	"testing"

	"netbank/cluster/journal/command"
)

// phoneChange is a change of a customer's phone, from its present revision.
func (b *bank) phoneChange(id CustomerID) *command.ListedChange {
	revision := b.m.CustomerBase(id).Revision(b.m.ApprovalScope(false, uint64(id)), "phone")
	return &command.ListedChange{Digest: numberedDigest(1000 + int(id)), Id: uint64(id), Field: "phone", Revision: revision}
}

func listingOf(n int, changes ...*command.ListedChange) *command.ListWidenings {
	list := listing(n)
	list.Changes = changes
	return list
}

func withdrawing(number uint64) *command.DecideRequest {
	return &command.DecideRequest{Number: number, Withdraw: true, Reason: "a mistake", Operator: "ann"}
}

func TestImportApproval_OneFromAnEarlierVersionHoldsAndCanBeWithdrawn(t *testing.T) {
	b := newBankWithGuardedImports(t)
	change := b.phoneChange(1)
	for _, c := range []any{listingOf(1, change), listedRequest(1), approving(1, "bob")} {
		if verdict := b.inBatchOf(VersionResend, c); verdict != Done {
			t.Fatalf("%T: %v", c, verdict)
		}
	}
	approvals := b.m.ImportApprovals(b.now)
	if b.m.Needs() >= VersionRevisions || len(approvals) != 1 || b.m.ApprovalOfChange(change, numberedDigest(-1), b.now) == nil {
		t.Fatalf("the state needs version %d, and has the approvals %+v", b.m.Needs(), approvals)
	}
	b.must(NotFound, withdrawing(approvals[0].Number+1))
	b.must(Done, withdrawing(approvals[0].Number))
	if b.m.ApprovalOfChange(change, numberedDigest(-1), b.now) != nil {
		t.Error("the approval holds after its withdrawal")
	}
}

func TestImportApproval_ARemovalDuringAnUpgradeEndsItToo(t *testing.T) {
	b := newBankWithGuardedImports(t)
	for _, c := range []any{listing(1), listedRequest(1), approving(1, "bob"), removing("bob")} {
		if verdict := b.inBatchOf(VersionResend, c); verdict != Done {
			t.Fatalf("%T: %v", c, verdict)
		}
	}
	if b.m.ApprovalOfChange(nil, numberedDigest(-1), b.now) != nil || len(b.m.ImportApprovals(b.now)) > 0 {
		t.Error("the approval holds")
	}
}

func TestImportApproval_ARejectionOutlastsTheApprovalsThatItEnds(t *testing.T) {
	b := newBankWithGuardedImports(t)
	change := b.phoneChange(1)
	for n := 1; n <= 2; n++ {
		b.must(Done, listingOf(n, change))
		b.must(Done, listedRequest(n))
	}
	b.now += 35 * hour
	b.must(Done, approving(2, "bob"))
	b.must(Done, &command.DecideRequest{Number: 1, Reason: "not hers", Operator: "bob"})
	b.must(Done, listingOf(1, change))
	for range 40 {
		if b.m.ApprovalOfChange(change, nil, b.now) != nil {
			t.Fatal("the approval is back")
		}
		b.now += hour
	}
}

func TestImportApproval_AFileOfMandatesEndsWithItsApproversRemoval(t *testing.T) {
	b := newGuardedBank(t)
	allow, pages := paged(b.agreement("A1"), b.agreement("A2"), b.agreement("A3"))
	b.must(Done, allow)
	b.must(Done, approving(1, "bob"))
	b.must(Done, pages[0])
	b.must(Done, removing("sue"))
	b.must(Done, pages[1])
	b.must(Done, removing("bob"))
	b.must(NotAllowed, pages[2])
}

func TestNewRecords_TheJournalRefusesThemWithoutAnApproval(t *testing.T) {
	b := newBankWithGuardedImports(t)
	b.must(Done, customer(70, "before"))
	b.must(Done, &command.SetApprovalRule{On: true, NewRecords: true, Reason: "four eyes", Operator: "ann"})
	b.must(NoSession, customer(71, "after"))
	b.must(NoSession, b.compared(customer(71, "after")))
	b.must(NoSession, &command.PutPartner{Id: 71, Name: "Kiosk"})
	b.must(Done, b.compared(customer(70, "before")))
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalWithRevisions(t *testing.T) {
	const fixture = "testdata/journal-v28-approvals"
	if *record {
		recordOn(t, "testdata/journal-v25-imports", fixture, func(b *bank, apply func(body any)) {
			decide := func(approve bool) uint64 {
				all := b.m.Requests(b.now)
				number := all[len(all)-1].Number
				apply(&command.DecideRequest{Number: number, Approve: approve, Reason: "checked", Operator: "bob"})
				return number
			}
			ask := func(n int, changes ...*command.ListedChange) {
				apply(listingOf(n, changes...))
				apply(listedRequest(n))
			}
			apply(&command.SetApprovalRule{On: true, NewRecords: true, Reason: "four eyes", Operator: "ann"})
			ask(2, b.phoneChange('x'), b.phoneChange('y'))
			decide(true)
			ask(3, b.phoneChange('x'))
			decide(false)
			ask(4, b.phoneChange('z'))
			apply(withdrawing(decide(true)))
			narrower := imported("p", "", "b")
			narrower.Id = 'y'
			narrower.Username = "y"
			apply(b.compared(narrower))
			allow, _ := paged(b.agreement("A1"))
			apply(allow)
			decide(true)
			apply(adding("ann", NameSharedToken))
			apply(adding("cai", NameSharedToken))
			ask(5, b.phoneChange('z'))
			apply(approving(b.m.Operators().requests, "cai"))
			apply(adding("bob", "ann"))
			apply(approving(b.m.Operators().requests, "cai"))
			apply(removing("cai"))
		})
	}
	b := bank{t: t, m: replayed(t, fixture)}
	for id, want := range map[CustomerID]bool{'x': false, 'y': true, 'z': false} {
		if approved := b.m.ApprovalOfChange(b.phoneChange(id), nil, b.m.now) != nil; approved != want {
			t.Errorf("the phone of %c is approved: %t", id, approved)
		}
	}
	if !b.m.NewRecordsNeedApproval() || len(b.m.CustomerBase('y').History.Fields) == 0 || len(b.m.ImportsAllowedBy("bob", b.m.now)) != 1 {
		t.Error("the rule, a revision or the approver of mandates is lost")
	}
}
