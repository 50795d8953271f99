package journal

import (
	"crypto/sha256"
	"slices"
	"testing"

	"netbank/cluster/journal/command"
)

func numberedDigest(n int) []byte {
	sum := sha256.Sum256([]byte{byte(n), byte(n >> 8)})
	return sum[:]
}

// listing and listedRequest ask for the value numberedDigest(-n).
func listing(n int) *command.ListWidenings {
	return &command.ListWidenings{Digest: numberedDigest(n), Values: [][]byte{numberedDigest(-n)}}
}

func listedRequest(n int) *command.AllowWidening {
	return &command.AllowWidening{Digest: numberedDigest(n), Count: 1, Listed: true, Reason: "nightly", Operator: "ann"}
}

func newBankWithGuardedImports(t *testing.T) *bank {
	b := newGuardedBank(t)
	b.must(Done, &command.SetApprovalRule{On: true, Imports: true, Reason: "four eyes", Operator: "ann"})
	return b
}

func TestImportApproval_RequestAndApprovalLastUntilTheNextNight(t *testing.T) {
	b := newBankWithGuardedImports(t)
	b.version = VersionSafeguards // listing has no Changes
	approved := func(n int, want bool) {
		t.Helper()
		if got := b.m.ApprovalOfChange(nil, numberedDigest(-n), b.now) != nil; got != want {
			t.Errorf("value %d is approved: %v", n, got)
		}
	}
	for n := 1; n <= 2; n++ {
		b.must(Done, listing(n))
		b.must(Done, listedRequest(n))
	}
	approved(1, false)
	b.now += 35 * hour
	b.must(Done, approving(1, "bob"))
	b.must(BadCommand, listing(1)) // nothing is added to what was approved
	b.now += 35 * hour
	b.must(NotFound, approving(2, "bob"))
	approved(1, true)
	approved(2, false)
	b.now += hour
	approved(1, false)
	b.must(Done, listing(3))
	if b.m.has(widenedValueKey(numberedDigest(1), numberedDigest(-1))) || b.m.has(wideningKey(numberedDigest(2))) {
		t.Error("expired values are kept")
	}
}

func TestImportApproval_LeavesRoomForOtherRequests(t *testing.T) {
	b := newBankWithGuardedImports(t)
	for n := range wideningRequestsMax {
		b.must(Done, listing(n))
		b.must(Done, listedRequest(n))
	}
	b.must(TooMany, listing(wideningRequestsMax))
	b.must(Done, recovery())
}

func settingPhone(id uint64, phone string) *command.RecoverCustomer {
	c := &command.RecoverCustomer{Customer: id, PhoneOnly: true, PhoneSealed: []byte(phone), Reason: "checked", Operator: "ann"}
	c.Replaces = uint32(CredentialPhone.only(phone != ""))
	return c
}

func TestPhoneInDoubt_BeginsOnlyWhenTheFileChanges(t *testing.T) {
	b := importedBank(t, 0)
	f := func(phone, want string, inDoubt bool) {
		t.Helper()
		b.importsLine(imported("p", "s", phone), "nobody's, new seed, "+want)
		if b.m.PhoneInDoubt(1) != inDoubt {
			t.Errorf("in doubt: %v", !inDoubt)
		}
	}
	b.importsLine(imported("p", "s", "b"), "p, s, b")
	b.must(Done, recoveryOfAll())
	f("b", "new phone", false)
	b.must(ConsentDiffers, settingPhone(1, "c"))
	f("a", "new phone", true)
	b.must(Done, settingPhone(1, ""))
	f("a", "new phone", false)
	f("c", "c", false)
	f("a", "c", true)
	f("c", "c", true) // the faulty file may have come again
	b.must(Done, settingPhone(1, "d"))
	f("c", "d", false)
	f("a", "d", true)
	b.must(Done, recovery()) // it says nothing of the phone
	f("a", "d", true)
	b.must(Done, &command.RemoveCustomer{Customer: 1, Reason: "closed", Operator: "ann"})
	if b.m.PhoneInDoubt(1) {
		t.Error("a removed customer is listed")
	}
}

func TestPhoneInDoubt_AlsoIfTheFileChangedBeforeTheUpgrade(t *testing.T) {
	b := importedBank(t, 0)
	former := &command.FormerCredential{Secret: command.Secret_SECRET_PHONE, Value: []byte("own"), Revoked: true}
	b.m.putImportHistory(customerHistoryKey(1), importHistory{&command.ImportHistory{Former: []*command.FormerCredential{former}}})
	b.importsLine(imported("p", "s", "own"), "p, s, a")
	if !b.m.PhoneInDoubt(1) {
		t.Error("the customer is not listed")
	}
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalWithApprovedValues(t *testing.T) {
	const fixture = "testdata/journal-v25-imports"
	if *record {
		recordOn(t, fixtureQueue, fixture, func(b *bank, apply func(body any)) {
			line := func(id uint64, password, phone string) *command.PutCustomer {
				c := resetting(imported(password, "s", phone), CredentialPhone)
				c.Id = id
				c.Username = string(rune(id))
				b.compared(c).Line.Approval = numberedDigest(1)
				return c
			}
			approve := func() {
				all := b.m.Requests(b.now)
				apply(approving(all[len(all)-1].Number, "bob"))
			}
			apply(&command.SetApprovalRule{On: true, Imports: true, Reason: "four eyes", Operator: "ann"})
			apply(listing(1))
			apply(listedRequest(1))
			approve()
			for _, phone := range []string{"a", "b", "a"} {
				apply(line('x', "p", phone))
				apply(line('y', "p", phone))
			}
			part := line('x', "nobody's", "a")
			part.Line.Approval = nil
			part.Line.Partial = true
			part.Line.UnknownPassword = true
			apply(part)
			apply(settingPhone('x', "c"))
			approve()
		})
	}
	m := replayed(t, fixture)
	if m.ApprovalOfChange(nil, numberedDigest(-1), m.now) == nil || !slices.Equal(m.PhonesInDoubt(2), []CustomerID{'y'}) {
		t.Error("the approval or the doubt is lost")
	}
}
