package journal

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"netbank/cluster/journal/command"
)

const (
	fixtureBacklog  = "testdata/journal-v31-backlog"
	snapshotBacklog = "testdata/snapshot-v20.bin"
	recordedPayer   = 95
)

// As with TestRecordedJournalsReplay: if this fails, do not record again.
func TestRecordedJournalAndSnapshotOfVersion31(t *testing.T) {
	if *record {
		recordOn(t, "testdata/journal-v30-identity", fixtureBacklog, func(b *bank, apply func(body any)) {
			playBacklog(b, func(body proto.Message) { apply(body) })
		})
		if err := os.WriteFile(snapshotBacklog, snapshotOf(t, replayed(t, fixtureBacklog)).Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	m := replayedAndRestored(t, fixtureBacklog, snapshotBacklog)
	var got []string
	m.Payments(func(p Payment) bool {
		if p.Acceptance.Customer == recordedPayer {
			got = append(got, fmt.Sprint(p.State, "/", p.Reason))
		}
		return true
	})
	slices.Sort(got)
	want := []string{
		"authorised/", "cancelled/cancelled-by-partner", "cancelled/restored", "received/accepted", "received/accepted", "rejected/access-ended",
		"rejected/not-sent", "rejected/resolved-by-operator", "rejected/resolved-by-operator", "settled/",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the accepted payments are %q, want %q", got, want)
	}
	if backlog := m.Backlog(); backlog.Length != 2 || backlog.Guard.Held == 0 || !backlog.Guard.Unchecked {
		t.Errorf("the backlog is %+v", backlog)
	}
}

// playBacklog lets accepted payments end in each way, and leaves two in a backlog that is held.
func playBacklog(b *bank, apply func(proto.Message)) {
	const shop = 95
	payer := customer(recordedPayer, "patient")
	payer.PhoneSealed = []byte("phone")
	apply(payer)
	apply(partner(shop))
	b.count = 31_000 // earlier recordings have used lower numbers for their keys
	accept := func() PaymentID {
		b.now += second
		apply(&command.SignIn{Customer: recordedPayer})
		order := b.laterOrder(100)
		order.Partner = shop
		apply(order)
		c := b.confirmationOf(order, recordedPayer)
		c.TotpMaxMinor = 1000
		apply(attemptAt(c))
		apply(accepting(c))
		return PaymentID(order.PaymentId)
	}
	accept()
	apply(&command.ResetFactors{Customer: recordedPayer, Reason: "lost", Operator: "ann"})
	expired := accept()
	b.now += bookLater
	apply(expiryOf(expired))
	cancelled, paid, released := accept(), accept(), accept()
	apply(&command.CancelPayment{PaymentId: cancelled[:], Partner: shop})
	apply(bookingOf(paid))
	apply(settle(paid, approved, "00"))

	named, unnamed, doubted := accept(), accept(), accept()
	accept()
	accept()
	apply(checking(restarted))
	apply(&command.CancelPayment{PaymentId: named[:]})
	apply(&command.CancelPayment{PaymentId: unnamed[:]})
	apply(checking(longDown))
	apply(checking(archiveCurrent))
	apply(releasingBacklog("ann"))
	apply(bookingOf(released))
	apply(endingUnbooked(b.now, named))
	apply(&command.EndUnbooked{})

	apply(checking(restarted))
	apply(checking(longDown))
	apply(&command.CancelPayment{PaymentId: doubted[:]})
}
