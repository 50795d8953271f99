package journal

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"netbank/cluster/journal/command"
)

// goBack applies commands to a copy of the bank, and keeps their protections. It checks that undoing them all changes
// nothing, and that they are in force after a restart.
func (b *bank) goBack(want string, commands ...any) {
	b.t.Helper()
	later, untouched := b.backup(), b.backup()
	later.now += second
	for _, c := range commands {
		if line, ok := c.(*command.PutCustomer); ok {
			c = later.compared(line)
		} else if line, ok := c.(*command.PutPartner); ok {
			line.Line = &command.ImportLine{Base: later.m.PartnerBase(1).Digest(), Reason: "nightly", Operator: "ann"}
		}
		later.do(c)
	}
	var kinds []ProtectionKind
	for _, p := range b.m.KeepProtections(later.m, nil) {
		kinds = append(kinds, p.Kind)
	}
	if got := strings.Trim(fmt.Sprint(kinds), "[]"); got != want {
		b.t.Errorf("kept %q, want %q", got, want)
	}
	b.restart()
	if again := b.m.KeepProtections(later.m, nil); slices.ContainsFunc(again, func(p LaterProtection) bool { return p.Kept && p.Kind != ProtectRemoval }) {
		b.t.Errorf("not in force: %v", again)
	}
	before := snapshotOf(b.t, untouched.m).String()
	if undone := untouched.m.KeepProtections(later.m, kinds); len(undone) != len(kinds) || snapshotOf(b.t, untouched.m).String() != before {
		b.t.Errorf("undoing %v has changed the state", undone)
	}
}

func TestProtections_OnlyThoseInForceAreKept(t *testing.T) {
	f := func(want string, commands ...any) *bank {
		t.Helper()
		b := newMandateBank(t, DefaultLimits())
		b.goBack(want, commands...)
		return b
	}
	f("", blocking(1, true), blocking(1, false), &command.Freeze{Customer: 1, SessionEpoch: 9})
	f("", imported("q", "t", "b")).hasCredentials("sealed, sealed, ")
	f("freeze block", &command.Freeze{Customer: 1, SessionEpoch: 1}, blocking(1, true)).must(Locked, &command.SignIn{Customer: 1})
	f("block", blocking(1, true), blocking(1, false), blocking(1, true)).must(Done, unblockBy("ann", 2))
	f("", customer(3, "new")).must(NotFound, &command.SignIn{Customer: 3})
	f("new-customer block", customer(3, "new"), blocking(3, true)).must(Locked, &command.SignIn{Customer: 3})
	f("removal", leaving(1)).must(Locked, &command.SignIn{Customer: 1})
	f("passkey", removal("k", 2)).must(FactorRefused, passkeySignIn("k", 5, morning))
	f("lock", lockOf(1, true))
	f("approvals", ruling(true, "ann"), recovery())
	if !f("approvals", &command.SetApprovalRule{On: true, Imports: true, Reason: "audit", Operator: "ann"}).m.ImportsNeedApproval() {
		t.Error("imports need no approval")
	}
	if !f("approvals", &command.SetApprovalRule{On: true, NewRecords: true, Reason: "audit", Operator: "ann"}).m.NewRecordsNeedApproval() {
		t.Error("new records need no approval")
	}
	newGuardedBank(t).goBack("operator", removing("bob"))
	b, mandate := withMandate(t)
	b.goBack("daily-limit partner-revocation", b.dailyLimit(5), &command.RevokeMandate{MandateId: mandate[:], Partner: 1})
	b.mandate(mandate, MandateRevoked)
	b.payByRedirect(OverLimit, 6)
}

func TestProtections_NoRevokedCredentialReturns(t *testing.T) {
	b := importedBank(t, 0)
	b.goBack("password", &command.SignIn{Customer: 1}, changePassword(1, 2, "p", "mine"))
	b.importsLine(resetting(imported("p", "s", "a"), CredentialPassword), "mine, s, a")
	b.must(Done, &command.SignIn{Customer: 1})

	b, c := importedBank(t, 0), recoveryOfAll()
	b.goBack("recovery", c)
	b.must(Locked, &command.SignIn{Customer: 1})
	b.importsLine(resetting(imported("p", "s", "a"), credentialsAll), fmt.Sprintf("%s, %s, %s", c.PasswordSealed, c.TotpSealed, c.PhoneSealed))

	renewed := partner(9)
	renewed.Id = 1
	b.goBack("certificate", lockOf(1, true), renewed, lockOf(1, false))
	b.must(PartnerLocked, b.creation(1))
	b.must(FactorRefused, partner(1))
	renewed.Line = nil
	b.must(Done, renewed)
	b.create(2)
}

func TestProtections_ARemovedAccountIsNotDebited(t *testing.T) {
	b, mandate := withMandate(t)
	old, _ := b.m.CustomerByID(1)
	line := customer(1, old.Username)
	line.Accounts[0].Number = account(7)
	b.goBack("account", line)
	b.debit(mandate, 1, ReasonNoAccount)
}

func TestProtections_ARepeatedImportBringsNoRevokedMandateBack(t *testing.T) {
	b, id := newMandateBank(t, DefaultLimits()), ImportedID("A1")
	revoked, other := b.agreement("A1"), b.agreement("A2")
	allow, pages := paged(revoked, other)
	b.goBack("partner-revocation", allow, pages[0], pages[1], &command.RevokeMandate{MandateId: id[:], Partner: 1})
	b.imports(revoked, other)
	b.mandate(ImportedID("A2"), MandateInForce)
	if got := b.m.Agreement(revoked, beijing); got != AgreementEnded {
		t.Errorf("the revoked agreement has the status %d", got)
	}
}

func TestProtections_NoLimitOfTheBankIsRaised(t *testing.T) {
	b := newBank(t, DefaultLimits())
	b.goBack("bank-limits", limiting(AllTiers, LimitDay, 500))
	b.goBack("bank-limits", limiting(AllTiers, LimitDay, 100), limiting(1, LimitDay, 900))
	if l := b.m.BankLimits(); l.For(0, "CNY")[LimitDay] != 100 || l.For(1, "CNY")[LimitDay] != 500 {
		t.Errorf("the limits are %v", l)
	}
}

func TestProtections_WhatAnotherRestoreHasLostWasNotRemoved(t *testing.T) {
	b := newBank(t, DefaultLimits())
	other := b.backup()
	other.restoreAfter(hour)
	other.must(Done, blocking(2, true))
	b.now += second
	b.must(Done, enrolment("k", 0, 1))
	b.must(Done, adding("ann", NameSharedToken))
	if found := b.m.KeepProtections(other.m, nil); len(found) != 1 || found[0].Kind != ProtectBlock {
		t.Errorf("found %v", found)
	}
}
