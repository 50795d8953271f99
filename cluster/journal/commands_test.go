package journal

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"netbank/cluster/journal/command"
)

// emptyCommands returns a command with an empty body for each case of Command.body.
func emptyCommands() map[protoreflect.FieldDescriptor]*Command {
	all := make(map[protoreflect.FieldDescriptor]*Command)
	cases := new(Command).ProtoReflect().Descriptor().Oneofs().ByName("body").Fields()
	for i := range cases.Len() {
		c := new(Command)
		c.ProtoReflect().Mutable(cases.Get(i))
		all[cases.Get(i)] = c
	}
	return all
}

func TestCommandTable_HasARowForEveryProtobufCase(t *testing.T) {
	for field, c := range emptyCommands() {
		if rowOf(c) == nil {
			t.Errorf("%s has no row: add one to commandTable in commands.go", field.Message().Name())
		}
	}
}

// A row that claims too early a version would let a new leader stop every coordinator that is not upgraded yet.
func TestCommandTable_OnlyReleasedCommandsClaimAReleasedVersion(t *testing.T) {
	for field, c := range emptyCommands() {
		if rowOf(c) == nil {
			continue // the test above reports it
		}
		lowest, highest := uint32(VersionCores), uint32(VersionNewest)
		switch n := field.Number(); {
		case n <= 34, 40 <= n && n <= 43, 50 <= n && n <= 54, n == 60, n == 70:
			lowest, highest = Version, Version
		case n == 80:
			lowest, highest = VersionRestored, VersionRestored
		case n == 81:
			lowest, highest = VersionBlock, VersionBlock
		case n == 82:
			lowest, highest = VersionReseal, VersionReseal
		}
		if since := KindSince(c); since < lowest || since > highest {
			t.Errorf("%s is known since version %d, want %d to %d", field.Message().Name(), since, lowest, highest)
		}
	}
}

func TestVersions_DependOnTheFieldsThatAreSet(t *testing.T) {
	f := func(body proto.Message, batch, known uint32) {
		t.Helper()
		if c := wrap(nil, body); VersionOf(c) != batch || KindSince(c) != known {
			t.Errorf("%T{%v}: VersionOf %d and KindSince %d, want %d and %d", body, body, VersionOf(c), KindSince(c), batch, known)
		}
	}
	some := []byte{1}
	f(nil, 1, 1)
	f(&command.Authorise{}, 1, 1)
	f(&command.Authorise{TotpMaxMinor: 1}, 2, 1)
	f(&command.Authorise{TotpMaxMinor: 1, SentTo: some}, 9, 1)
	f(&command.Authorise{SentTo: some, ClickedMs: 1}, 18, 1)
	f(&command.Authorise{Credential: make([]byte, 256)}, 17, 17)
	f(&command.Authorise{Credential: make([]byte, 256), ClickedMs: 1}, 18, 17)
	f(&command.RecordCoreProfile{}, 16, 16)
	f(&command.RecordCoreProfile{TypingMs: 1}, 18, 16)
	f(&command.RecordSeats{}, 21, 21)
	f(&command.SignIn{Checked: some}, 3, 1)
	f(&command.FactorPassed{Factor: command.Factor_FACTOR_TOTP}, 3, 1)
	f(&command.FactorPassed{Factor: command.Factor_FACTOR_TOTP, Subject: some}, 12, 1)
	f(&command.CancelPayment{Restored: true}, 23, 1)
	f(&command.BlockCustomer{}, 22, 5)
	f(&command.BlockCustomer{Beside: true}, 22, 22)
	f(&command.LockPartner{}, 28, 19)
	f(&command.LockPartner{Number: 1}, 28, 22)
	f(&command.RecordMinute{}, 32, 16)
	f(&command.Enter{}, 32, 1)
	f(&command.RecoverCustomer{UnblockNumber: 1}, 22, 22)
	f(&command.PutCustomer{}, 6, 1)
	f(&command.PutCustomer{Person: command.Person_PERSON_SAME}, 14, 1)
	f(&command.PutCustomer{Person: command.Person_PERSON_OTHER}, 14, 14)
	f(&command.PutCustomer{Unchanged: new(uint32)}, 22, 1)
	f(&command.PutCustomer{Unchanged: new(uint32), OldHash: true}, 22, 17)
	f(&command.SendCode{}, 26, 1)
	f(&command.Attempt{Factor: command.Factor_FACTOR_MESSAGE}, 8, 1)
	f(&command.Attempt{Factor: command.Factor_FACTOR_MESSAGE, Subject: some}, 22, 1)
	f(&command.IssueResetCode{}, 22, 22)
	f(&command.UnlockPassword{}, 22, 22)
	f(&command.ResetPassword{SendCode: 1}, 26, 22)
	f(&command.PutPasskey{Proof: &command.Proof{SentTo: some}}, 22, 1)
	f(&command.DropPasskey{Proof: &command.Proof{SentTo: some}}, 22, 1)
	f(&command.ReplacePassword{Proof: &command.Proof{SentTo: some}}, 22, 1)
	f(&command.Reseal{}, 1, 10)
	f(&command.BumpEpoch{}, 11, 1)
	f(&command.BumpEpoch{Restored: true}, 14, 1)
	f(&command.Settle{Differs: true}, 13, 1)
	f(&command.Settle{Differs: true, CoreCode: "000"}, 14, 1)
	f(&command.Reversed{CoreCode: "400"}, 14, 1)
	f(&command.Reversed{RecheckMs: 1}, 14, 1)
	f(&command.PutKey{PerPartner: true}, 14, 1)
	f(&command.Prune{}, 14, 1)
	f(&command.Prune{UpToMs: 1}, 24, 1)
	f(&command.ExpireMandates{}, 24, 15)
	f(&command.Contradiction{}, 14, 1)
	f(&command.Contradiction{Outcome: command.Outcome_OUTCOME_REVERSED}, 14, 14)
	f(&command.CloseContradictions{}, 20, 4)
	f(&command.CloseContradictions{StateStands: true}, 20, 20)
	f(&command.CloseContradictions{Reference: "01000000000A"}, 14, 14)
	f(&command.Resolve{}, 22, 14)
	f(&command.CloseContradictions{RefundOf: some}, 20, 20)
	f(&command.ListDifferences{}, 23, 14)
	f(&command.ListDifferences{KeysOnly: true}, 23, 20)
	f(&command.Reconciled{Coverage: &command.Coverage{}}, 20, 14)
	f(&command.Express{Refund: true}, 20, 15)
	f(&command.PutPartner{Fingerprints: [][]byte{some}}, 1, 1)
	f(&command.PutPartner{DebitsPerSecond: 1}, 19, 15)
	f(&command.PutPartner{Fingerprints: [][]byte{some}, RequireActivation: true}, 19, 19)
	f(&command.NoticeCampaign{}, 20, 16)
	f(&command.CreatePayment{BookByMs: 1}, 31, 1)
	f(&command.ResolveLost{}, 23, 23)
	f(&command.ResolveLost{UnbookedUntilMs: 1}, 31, 31)
	for _, body := range []proto.Message{&command.Accept{}, &command.Book{}, &command.CheckBacklog{}, &command.ReleaseBacklog{}, &command.EndUnbooked{}} {
		f(body, 31, 31)
	}
}
