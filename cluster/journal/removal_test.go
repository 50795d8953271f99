package journal

import (
	"bytes"
	"io"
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
