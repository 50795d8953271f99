package journal

import (
	"crypto/sha256"
	"os"
	"strings"
	"testing"

	"netbank/cluster/journal/command"
)

const (
	fixtureSignIn  = "testdata/journal-v17-sign-in"
	snapshotSignIn = "testdata/snapshot-v13.bin"
)

// recordSignIn extends the recorded journal by everything that version 17 has added.
func recordSignIn(t *testing.T) {
	recordOn(t, fixtureStatistics, fixtureSignIn, func(b *bank, apply func(body any)) {
		b.count = 2000 // earlier fixtures have used the first idempotency keys
		shop := partner(17)
		shop.WebhookSecretSealed, shop.DebitMax = []byte("secret"), []*command.Money{{Minor: 100_000, Currency: "CNY"}}
		apply(shop)
		apply(resealing(command.Secret_SECRET_WEBHOOK, 17, "secret", "resealed"))

		dora, emil := customerWithIBAN(171, "dora.lin", account(171)), customerWithIBAN(172, "emil.lin", account(171))
		dora.OldHash, emil.OldHash = true, true
		apply(dora)
		apply(emil)
		checked := sha256.Sum256(dora.PasswordSealed)
		apply(&command.RehashPassword{Customer: 171, Replaces: checked[:], PasswordSealed: []byte("rehashed")})
		apply(dora)

		apply(&command.SignIn{Customer: 171})
		long := strings.Repeat("k", 500)
		enrol := enrolment(long, 0, 1)
		enrol.Customer = 171
		apply(enrol)
		create := b.creationFromIBAN(1700, "CNY")
		apply(create)
		b.now += second
		in := passkeySignIn(long, 0, b.now)
		in.Customer, in.Subject, in.Node, in.Incarnation = 171, create.PaymentId, 1, 1
		apply(in)
		access, _ := b.m.Access(171)
		pay := b.byPasskey(PaymentID(create.PaymentId), long, 0)
		pay.Customer, pay.SessionEpoch, pay.DebtorAccount = 171, uint64(access.Epoch), account(171)
		apply(pay)
		b.now += second
		apply(&command.EndSession{Customer: 171, SessionEpoch: uint64(access.Epoch)})

		mandate := b.mandateRequest()
		mandate.Request.Partner, mandate.Request.DebtorAccount, mandate.Request.DebtorIban = 17, someIBAN, true
		apply(mandate)
	})
	if err := os.WriteFile(snapshotSignIn, snapshotOf(t, replayed(t, fixtureSignIn)).Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalAndSnapshotOfVersion17(t *testing.T) {
	if *record {
		recordSignIn(t)
	}
	again := replayedAndRestored(t, fixtureSignIn, snapshotSignIn)
	dora, _ := again.CustomerByID(171)
	shop, _ := again.Partner(17)
	if string(dora.PasswordSealed) != "rehashed" || dora.Accounts[0].IBAN != someIBAN || again.oldHashes != 1 || string(shop.WebhookSecretSealed) != "resealed" {
		t.Errorf("the recorded state has %+v, %d old hashes, and %+v", dora, again.oldHashes, shop)
	}
	if paid := again.PaymentsOf(nil, 171, PaymentID{}, 2); len(paid) != 1 || paid[0].DebtorAccount != account(171) {
		t.Errorf("the recorded payments by passkey are %+v", paid)
	}
}

// replayedAndRestored returns the state of a recorded snapshot, which must be that of the recorded journal.
func replayedAndRestored(t *testing.T, fixture, snapshot string) *Machine {
	t.Helper()
	m := replayed(t, fixture)
	file, err := os.Open(snapshot)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	again := New(m.store, DefaultLimits())
	if _, err := again.ReadFrom(file); err != nil || again.Digest() != m.Digest() {
		t.Fatalf("the recorded snapshot gives another state: %v", err)
	}
	return again
}
