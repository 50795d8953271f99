package banktest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
)

// runWithBacklog runs a bank that books later, and has one seat.
func runWithBacklog(t *testing.T, test func(*Bank)) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 40)
		b.Flags = []string{"--book-later=1h"}
		b.SetSeats(1)
		b.OpenGateway()
		b.Open()
		time.Sleep(3 * time.Second) // until the archive is current
		test(b)
	})
}

func (b *Bank) createBookBy(key string, within time.Duration) flow.Created {
	b.T.Helper()
	order := Order(key)
	order.BookBy = time.Now().Add(within)
	created, err := b.Partner.Create(order, key)
	must(b.T, err)
	return created
}

// fillBacklog makes the core take 9 s for a payment, and has the first n customers confirm one each, at once. All but one
// then wait in the backlog, which is returned in its order.
func (b *Bank) fillBacklog(n int) (waiting []flow.Created) {
	b.T.Helper()
	b.Faults(`{"capacity":1,"extraLatencyMillis":9000}`)
	told := make([]flow.Told, n)
	created := make([]flow.Created, n)
	for i := range n {
		created[i] = b.createBookBy(fmt.Sprint("later-", i), 30*time.Minute)
		go func() { told[i], _ = b.Customer(i).Pay(created[i].Link, false) }()
		time.Sleep(10 * time.Millisecond)
	}
	time.Sleep(2500 * time.Millisecond)
	for i := 1; i < n; i++ {
		if told[i] != flow.ToldAccepted {
			b.T.Fatalf("customer %d is told %q", i, told[i])
		}
	}
	return created[1:]
}

// wantStatus checks the status and reason that the partner sees, such as "RJCT declined".
func (b *Bank) wantStatus(want string, payments ...flow.Created) {
	b.T.Helper()
	for _, p := range payments {
		s, err := b.Partner.Status(p.PaymentID)
		if got := strings.TrimSpace(s.Status + " " + s.Reason); err != nil || got != want {
			b.T.Fatalf("payment %s is %q (%v), want %q", p.PaymentID, got, err, want)
		}
	}
}

func TestOnAQuietDayAPaymentWithBookByEndsWithItsReceipt(t *testing.T) {
	runWithBacklog(t, func(b *Bank) {
		created := b.createBookBy("quiet", 48*time.Hour)
		if told, err := b.Customer(0).Pay(created.Link, false); told != flow.ToldSettled {
			t.Fatalf("the customer is told %v (%v)", told, err)
		}
		p, err := b.Partner.Get(created.PaymentID)
		must(t, err)
		if p.Version != 4 || p.BookBy.Sub(p.CreatedAt).Round(time.Second) != time.Hour {
			t.Errorf("version %d, created %v, bookBy %v; want an acceptance, and bookBy cut to an hour", p.Version, p.CreatedAt, p.BookBy)
		}
	})
}

func TestTheBacklogIsBookedOldestFirst_AlsoAfterARestart(t *testing.T) {
	runWithBacklog(t, func(b *Bank) {
		waiting := b.fillBacklog(6)
		b.wantStatus("ACCP accepted", waiting...)
		b.Restart()
		b.Faults(`{"capacity":1,"extraLatencyMillis":100}`)
		time.Sleep(30 * time.Second)
		b.wantStatus("ACSC", waiting...)
		var last time.Time
		for _, created := range waiting {
			p, err := b.Partner.Get(created.PaymentID)
			if err != nil || !p.ChangedAt.After(last) {
				t.Errorf("a payment has ended at %v, before an older one at %v (%v)", p.ChangedAt, last, err)
			}
			last = p.ChangedAt
		}
	})
}
