package journal

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"testing"

	"netbank/cluster/journal/command"
)

func leaving(id uint64) *command.RemoveCustomer {
	return &command.RemoveCustomer{Customer: id, Reason: "closed", Operator: "ann"}
}

func TestOutMeansOut_ARemovalEndsAllButThePaymentsAtTheCore(t *testing.T) {
	b, mandate := withMandate(t)
	paid, doubted, open := b.settled(b.debit(mandate, 100, ReasonNone)), b.doubted(b.debit(mandate, 200, ReasonNone)), b.create(1)
	b.must(Done, leaving(1))
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	b.mandate(mandate, MandateRevoked)
	b.debit(mandate, 1, ReasonNoMandate)
	b.must(NoSession, b.consent(open, 5))
	for _, late := range []any{
		&command.SignIn{Customer: 1}, &command.Unlock{Customer: 1}, leaving(1), &command.BlockCustomer{Customer: 1, On: true, Reason: "x", Operator: "ann"},
		&command.RecoverCustomer{
			Customer: 1, SessionEpoch: uint64(epochsPerPerson), PasswordSealed: []byte("x"), CodeDigest: make([]byte, ResetDigestSize),
			Reason: "x", Operator: "ann",
		},
	} {
		b.must(NotFound, late)
	}
	b.reverse(doubted)
	if refund := b.state(b.settled(b.refund(paid, 100, ReasonNone)), StateSettled); refund.DebtorAccount != account(1) {
		t.Errorf("the refund goes to %q", refund.DebtorAccount)
	}
}

func TestRemoval_LeavesNothingOfThePersonInTheState(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	put := customer(1, "alice")
	put.ReservedMessage, put.PhoneSealed, put.Accounts[0].Iban = "moonlight", []byte("telephone"), "DE89370400440532013000"
	put.OldHash, put.PasswordSealed = true, []byte("hash")
	b.must(Done, put)
	b.must(Done, &command.BlockCustomer{Customer: 1, On: true, Reason: "x", Operator: "ann"})
	b.must(Done, leaving(1))
	state, _ := io.ReadAll(snapshotOf(t, b.m))
	_ = b.store.Scan([]byte{0}, []byte{0xff}, func(key, value []byte) bool {
		state = append(append(state, key...), value...)
		return true
	})
	for _, personal := range []string{"alice", "moonlight", "telephone", "DE8937", account(1)} {
		if bytes.Contains(state, []byte(personal)) {
			t.Errorf("%q is still there", personal)
		}
	}
	for range 2 {
		_, found := b.m.CustomerByID(1)
		_, _, blocked := b.m.Blocked(0, 10)
		if c := b.m.Counts(); found || blocked != 0 || c.Customers != 1 || c.OldHashes != 0 ||
			len(b.m.Customers(0, 10)) != 1 || b.m.has(appendFactorsKey(nil, 1)) {
			t.Errorf("found: %v, blocked: %d, %+v", found, blocked, c)
		}
		var tiers [Tiers]int
		if b.m.CountTiers(&tiers, 1, 10); tiers[0] != 1 {
			t.Errorf("the tiers have %v customers", tiers)
		}
		b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	}
}

func TestRemoval_NoImportBringsTheCustomerBackUntilReadmitted(t *testing.T) {
	b, mandate := withMandate(t)
	b.settled(b.debit(mandate, 100, ReasonNone))
	readmit := &command.ReadmitCustomer{Customer: 1, Reason: "returns", Operator: "ann"}
	b.must(NotFound, readmit)
	for range 2 {
		access, _ := b.m.Access(1)
		c := leaving(1)
		c.SessionEpoch = uint64(access.Epoch)
		b.must(Done, c)
		other := customer(1, "carol")
		other.Person = command.Person_PERSON_OTHER
		b.must(Locked, other)
		b.must(Locked, customer(1, "alice"))
		b.must(Done, readmit)
		b.must(NotFound, &command.SignIn{Customer: 1})
		b.must(Done, customer(1, "alice"))
		b.must(KeyConflict, c) // it was meant for the time before
		b.must(Done, &command.SignIn{Customer: 1})
		if c, _ := b.m.Customer("alice"); c.ID != 1 || len(c.Passkeys)+len(b.m.MandatesOf(1))+len(b.m.PaymentsOf(nil, 1, PaymentID{}, 5)) > 0 {
			t.Errorf("something is back: %+v", c)
		}
	}
	b.must(Done, leaving(2))
	b.must(Done, customer(3, "bob"))
	if c, _ := b.m.Customer("bob"); c.ID != 3 || b.m.Counts().Customers != 2 {
		t.Errorf("bob is %+v", c)
	}
}

func TestRemoval_WaitsForTheSecondOperatorAndDropsARecovery(t *testing.T) {
	b := newGuardedBank(t)
	b.must(Done, &command.RecoverCustomer{Customer: 1, PasswordSealed: []byte("x"), CodeDigest: make([]byte, ResetDigestSize), Reason: "x", Operator: "ann"})
	if b.must(Done, leaving(1)); b.m.Removed(1) {
		t.Error("it has not waited")
	}
	if b.must(Done, approving(2, "bob")); !b.m.Removed(1) || len(b.m.Requests(b.now)) > 0 {
		t.Errorf("removed: %v, with the requests %+v", b.m.Removed(1), b.m.Requests(b.now))
	}
}

func rehearsalCustomer(n uint64) *command.PutCustomer {
	put := customer(3, fmt.Sprint(RehearsalUsernamePrefix, n))
	put.Id = RehearsalCustomerMin + n
	return put
}

func TestRemoval_ACleanUpIsOneAuditEvent_AndHidesNobodyElse(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	f := func(put *command.PutCustomer, operator, reason string, wantEntry bool) {
		t.Helper()
		b.must(Done, put)
		before := b.m.lastAct()
		b.must(Done, &command.RemoveCustomer{Customer: put.Id, Reason: reason, Operator: operator})
		if entry := b.m.lastAct() != before; entry != wantEntry {
			t.Errorf("%s has an audit event: %v", put.Username, entry)
		}
		inFeed := slices.ContainsFunc(b.lastEvents(), func(e Event) bool {
			return e.Verb == VerbRemoveCustomer && e.Customer == CustomerID(put.Id) && e.Operator == operator && e.Number == b.m.lastAct()
		})
		if !inFeed {
			t.Errorf("%s: the feed has %+v", put.Username, b.lastEvents())
		}
	}
	f(rehearsalCustomer(1), "ann", "test", true)
	f(rehearsalCustomer(2), "ann", "test", false)
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	f(rehearsalCustomer(3), "ann", "test", false)
	f(rehearsalCustomer(4), "bob", "test", true)
	f(rehearsalCustomer(5), "bob", "other", true)

	f(customer(7, RehearsalUsernamePrefix+"7"), "bob", "other", true)
	f(rehearsalCustomer(8), "bob", "other", true) // does not hide behind a real customer's entry
	inRange := rehearsalCustomer(9)
	inRange.Username = "carol"
	f(inRange, "bob", "other", true)
	f(rehearsalCustomer(10), "bob", "other", true)
	f(rehearsalCustomer(RehearsalCustomerMax-RehearsalCustomerMin), "bob", "other", true)
}

func TestRemoval_OfTestCustomersNeedsTheSecondOperatorToo(t *testing.T) {
	b := newGuardedBank(t)
	for n := range uint64(2) {
		put := rehearsalCustomer(n)
		b.must(Done, put)
		b.must(Done, leaving(put.Id))
		if b.m.Removed(CustomerID(put.Id)) {
			t.Fatal("one operator has removed a test customer")
		}
		b.must(Done, approving(b.m.Requests(b.now)[0].Number, "bob"))
		want := fmt.Sprintf("customer %d, revoked-mandates 0", put.Id)
		if !slices.ContainsFunc(b.m.Acts(2), func(a Act) bool { return a.Verb == VerbRemoveCustomer && a.Approver == "bob" && a.Detail == want }) {
			t.Errorf("the audit log ends with %+v", b.m.Acts(2))
		}
	}
}

func TestRemoval_AnOlderBatchRecordsEachTestCustomer(t *testing.T) {
	b := newMandateBank(t, DefaultLimits())
	for n := range uint64(2) {
		put := rehearsalCustomer(n)
		b.must(Done, put)
		b.inBatchOf(VersionLanes, leaving(put.Id))
		if got, want := b.m.Acts(1)[0].Detail, fmt.Sprintf("customer %d, revoked-mandates 0", put.Id); got != want {
			t.Errorf("%q; want %q", got, want)
		}
	}
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalWithACleanUp(t *testing.T) {
	const fixture = "testdata/journal-v28-clean-up"
	if *record {
		recordOn(t, "testdata/journal-v28-unlock-and-day", fixture, func(_ *bank, apply func(body any)) {
			for n := range uint64(3) {
				apply(rehearsalCustomer(n))
				apply(leaving(RehearsalCustomerMin + n))
			}
		})
	}
	m := replayed(t, fixture)
	const want = "customer 8000000000000000, revoked-mandates 0, and the test customers removed right after it"
	if got := m.Acts(1)[0].Detail; got != want || !m.Removed(RehearsalCustomerMin+2) {
		t.Errorf("the recorded clean-up is %q", got)
	}
}
