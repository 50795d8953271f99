package banktest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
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
	told := make(chan flow.Told, n)
	created := make([]flow.Created, n)
	for i := range n {
		created[i] = b.createBookBy(fmt.Sprint("later-", i), 7*time.Minute)
		customer := b.Customer(i)
		go func() {
			said, _ := customer.Pay(created[i].Link, false)
			if i > 0 {
				told <- said
			}
		}()
		time.Sleep(10 * time.Millisecond)
	}
	time.Sleep(2500 * time.Millisecond)
	if len(told) != n-1 {
		b.T.Fatalf("%d of %d customers have an answer", len(told), n-1)
	}
	for range n - 1 {
		if said := <-told; said != flow.ToldAccepted {
			b.T.Fatalf("a customer is told %q", said)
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

// wantPage opens an address, and checks the page's name and some of its words.
func (b *Bank) wantPage(c *flow.Customer, address, name string, words ...string) *flow.Page {
	b.T.Helper()
	page, err := c.Open(address)
	must(b.T, err)
	if page.Name != name {
		b.T.Fatalf("the page is %q, want %q\n%s", page.Name, name, page.Body)
	}
	for _, word := range words {
		if !strings.Contains(string(page.Body), word) {
			b.T.Errorf("the page %q lacks %q\n%s", name, word, page.Body)
		}
	}
	return page
}

// press sends the form of a page whose address contains a word.
func (b *Bank) press(c *flow.Customer, page *flow.Page, action string) *flow.Page {
	b.T.Helper()
	i := slices.IndexFunc(page.Forms, func(f flow.Form) bool { return strings.Contains(f.Action, action) })
	if i < 0 {
		b.T.Fatalf("the page %q has no form for %s", page.Name, action)
	}
	next, err := c.Submit(page, &page.Forms[i])
	must(b.T, err)
	return next
}

func (b *Bank) signedIn(i int) *flow.Customer {
	b.T.Helper()
	c := b.Customer(i)
	must(b.T, c.SignIn())
	return c
}

func (b *Bank) debitsAtCore() int {
	b.T.Helper()
	var status struct{ Debits int }
	must(b.T, json.Unmarshal(b.Send(http.MethodGet, b.Demo.Core.Admin+"/status", ""), &status))
	return status.Debits
}

func TestBookBy_IsIgnoredWithoutTheSettingOrAnArchive(t *testing.T) {
	f := func(flags ...string) {
		Run(t, func(b *Bank) {
			time.Sleep(3 * time.Second)
			created := b.createBookBy("ignored", -time.Hour)
			told, _ := b.Customer(0).Pay(created.Link, false)
			if p, err := b.Partner.Get(created.PaymentID); err != nil || told != flow.ToldSettled || p.Version != 3 || !p.BookBy.IsZero() {
				t.Errorf("with %q, the customer is told %v, and the payment is %+v (%v)", flags, told, p, err)
			}
		}, flags...)
	}
	f()
	f("--book-later=1h", "--archive=")
	f("--book-later=1h", "--no-line")
}

func TestAnAcceptedPaymentIsShownAsNotPaid_AndCanBeCancelled(t *testing.T) {
	runWithBacklog(t, func(b *Bank) {
		b.wantPage(b.signedIn(9), b.createBookBy("unconfirmed", time.Hour).Link, "confirm", "at the latest, even if you sign out")
		waiting := b.fillBacklog(5)
		b.wantPage(b.signedIn(8), waiting[0].Link, "refused; why=other-customer")
		owner := b.signedIn(1)
		b.wantPage(owner, b.Demo.Customer.URL+"/payments", "payments", "Confirmed, not paid yet")
		b.wantPage(owner, b.Demo.Customer.URL+"/payments/"+waiting[0].PaymentID, "accepted", "Follow or cancel")

		page := b.wantPage(b.Customer(2), waiting[1].Link, "accepted", "Confirmed, not paid yet", "error=pending")
		b.press(b.Customer(2), page, "/cancel")
		certain, err := b.Partner.Cancel(waiting[2].PaymentID)
		if !certain || err != nil {
			t.Errorf("the partner's cancellation: %v, %v", certain, err)
		}
		b.Faults(`{"capacity":1}`)
		time.Sleep(time.Minute)
		b.wantStatus("CANC cancelled-by-customer", waiting[1])
		b.wantStatus("CANC cancelled-by-partner", waiting[2])
		b.wantStatus("ACSC", waiting[0], waiting[3])
		if next, err := b.Customer(2).Open(b.Demo.Customer.URL + page.Again); err != nil || next.Name != "cancelled" {
			t.Errorf("the page turns into %+v (%v)", next, err)
		}
		if b.debitsAtCore() != 3 || !b.Gateway.Has("unpaid-"+waiting[2].PaymentID) || b.Gateway.Has("unpaid-"+waiting[3].PaymentID) {
			t.Errorf("the core has %d debits, or the wrong customer is told", b.debitsAtCore())
		}
	})
}

func TestOutMeansOut_AFreezeStopsAnAcceptedPayment_ASignOutDoesNot(t *testing.T) {
	runWithBacklog(t, func(b *Bank) {
		waiting := b.fillBacklog(3)
		frozen, leaving := b.signedIn(1), b.signedIn(2)
		b.press(frozen, b.wantPage(frozen, b.Demo.Customer.URL+"/freeze", "freeze"), "/freeze")
		b.press(leaving, b.wantPage(leaving, waiting[1].Link, "accepted"), "/sign-out")
		b.wantStatus("RJCT declined", waiting[0])
		b.wantPage(b.Customer(1), waiting[0].Link, "rejected; why=declined")
		time.Sleep(time.Minute)
		b.wantStatus("ACSC", waiting[1])
		if !b.Gateway.Has("unpaid-" + waiting[0].PaymentID) {
			t.Error("the customer is not told")
		}
		b.Operate(0, []string{"customers", "unblock", b.Demo.Customers[1].Username, "--reason=test", "--yes"})
		b.wantPage(b.signedIn(1), waiting[0].Link, "rejected; why=access-ended")
	})
}

func TestAcceptedEndsOnce_ABacklogThatCannotMoveEndsUnpaidAtBookBy(t *testing.T) {
	runWithBacklog(t, func(b *Bank) {
		waiting := b.fillBacklog(3)
		b.Operate(0, []string{"policy", "set", "--close=confirm", "--reason=test", "--yes"})
		time.Sleep(6 * time.Minute)
		b.wantStatus("ACCP accepted", waiting...)
		time.Sleep(2 * time.Minute)
		b.wantStatus("RJCT not-sent", waiting...)
		if b.debitsAtCore() != 1 || !b.Gateway.Has("unpaid-"+waiting[0].PaymentID) {
			t.Errorf("the core has %d debits, or the customer is not told", b.debitsAtCore())
		}
	})
}

func TestRule10_ARestoreOrADrillPutsTheBacklogInDoubt(t *testing.T) {
	runWithBacklog(t, func(b *Bank) {
		waiting := b.fillBacklog(4)
		backup, until := b.Backup(), "--until="+time.Now().Format(time.RFC3339)
		time.Sleep(time.Minute)
		b.Operate(0, []string{"customers", "block", b.Demo.Customers[1].Username, "--reason=test", "--yes"})
		time.Sleep(2 * time.Second)
		b.wantStatus("ACSC", waiting...)
		check := func(copied *Bank) {
			time.Sleep(time.Minute)
			copied.wantStatus("PDNG restored", waiting...)
			copied.wantPage(copied.Customer(2), waiting[1].Link, "restored", "may have been debited")
			if b.debitsAtCore() != 4 || b.Gateway.Has("unpaid-"+waiting[0].PaymentID) {
				t.Errorf("the core has %d debits, or a customer is told that nothing was charged", b.debitsAtCore())
			}
		}
		b.Drill(backup, check)
		b.Restore(b.Dev.Archive, until) // which keeps the block
		check(b)
	})
}

func TestRule10_AYoungCopyStopsAtTheBanksArchive(t *testing.T) {
	runWithBacklog(t, func(b *Bank) {
		b.fillBacklog(3)
		disk := b.CopyDisk()
		time.Sleep(30 * time.Second)
		b.Node.Kill()
		if !b.StartOld(disk, func(*Bank) { time.Sleep(time.Minute) }) || b.debitsAtCore() != 3 {
			t.Errorf("the old node runs, or the core has %d debits", b.debitsAtCore())
		}
	})
}

func TestRule10_OnlyALongStopWithABacklogWaits(t *testing.T) {
	f := func(down time.Duration, want string) {
		runWithBacklog(t, func(b *Bank) {
			waiting := b.fillBacklog(3)
			b.Node.Kill()
			b.Faults(`{"capacity":1}`)
			time.Sleep(down)
			b.Start()
			time.Sleep(time.Minute)
			b.wantStatus(want, waiting...)
		})
	}
	f(110*time.Second, "ACSC")
	f(130*time.Second, "ACCP accepted")

	runWithBacklog(t, func(b *Bank) {
		b.Node.Kill()
		time.Sleep(time.Hour)
		b.Start()
		time.Sleep(3 * time.Second)
		waiting := b.fillBacklog(3)
		time.Sleep(time.Minute)
		b.wantStatus("ACSC", waiting...)
	})
}

func TestABacklogIsBookedAfterTheSettingIsRemoved(t *testing.T) {
	runWithBacklog(t, func(b *Bank) {
		waiting := b.fillBacklog(3)
		b.Flags = nil
		b.Restart()
		time.Sleep(time.Minute)
		b.wantStatus("ACSC", waiting...)
	})
}

// sale has customers come, five in a second, and pay as far as the bank lets them. It returns what each was told, and after how long.
func (b *Bank) sale(first, n int, bookBy time.Duration) (payments []flow.Created, told []flow.Told, longest time.Duration) {
	b.T.Helper()
	payments = make([]flow.Created, n)
	told = make([]flow.Told, n)
	stays := make([]time.Duration, n)
	var visits sync.WaitGroup
	for i := range n {
		key := fmt.Sprint("sale-", first+i)
		order := Order(key)
		if bookBy > 0 {
			order.BookBy = time.Now().Add(bookBy)
		}
		created, err := b.Partner.Create(order, key)
		must(b.T, err)
		payments[i] = created
		customer := b.Customer(first + i)
		visits.Go(func() {
			began := time.Now()
			told[i], _ = customer.Pay(created.Link, false)
			stays[i] = time.Since(began)
		})
		time.Sleep(200 * time.Millisecond)
	}
	visits.Wait()
	return payments, told, slices.Max(stays)
}

// closeLine has so many customers without a bookBy open their links that the line stays closed for minutes.
func (b *Bank) closeLine() {
	b.T.Helper()
	b.Operate(0, []string{"policy", "set", "--core-capacity=1", "--reason=test", "--yes"})
	for i := range 100 {
		created, err := b.Partner.Create(Order("crowd"), fmt.Sprint("crowd-", i))
		must(b.T, err)
		_, err = b.Customer(39).Open(created.Link)
		must(b.T, err)
		time.Sleep(5 * time.Millisecond)
	}
}

func TestFairLine_OnlyAPaymentThatCanBeBookedInTimePassesTheLine(t *testing.T) {
	runWithBacklog(t, func(b *Bank) {
		b.closeLine()
		b.wantPage(b.Customer(0), b.createBookBy("in-time", 10*time.Minute).Link, "sign-in")
		b.wantPage(b.Customer(1), b.createBookBy("too-soon", 299*time.Second).Link, "line")
		without, err := b.Partner.Create(Order("without"), "without")
		must(t, err)
		b.wantPage(b.Customer(2), without.Link, "line")
	})
}

func TestFairLine_AWaitingCustomerLeavesTheLineOnceThePaymentCanBeBookedLater(t *testing.T) {
	runWithBacklog(t, func(b *Bank) {
		b.closeLine()
		created := b.createBookBy("later", time.Hour)
		b.Operate(0, []string{"plan", "put", b.File("plan.yaml", "name: stop\nclosed: [confirm]\n"), "--reason=test", "--yes"})
		b.Operate(0, []string{"plan", "activate", "stop", "--for=1h", "--reason=test", "--yes"})
		time.Sleep(time.Second)
		customer := b.Customer(0)
		place := b.wantPage(customer, created.Link, "line")
		b.Operate(0, []string{"plan", "deactivate", "--reason=test", "--yes"})
		time.Sleep(time.Second)
		b.wantPage(customer, place.URL, "sign-in")
	})
}

func TestTheAcceptedPageShowsTheForecast(t *testing.T) {
	runWithBacklog(t, func(b *Bank) {
		b.Operate(0, []string{"policy", "set", "--core-capacity=1", "--reason=test", "--yes"})
		b.Faults(`{"extraLatencyMillis":1000}`)
		payments, _, _ := b.sale(0, 40, time.Hour)
		last := payments[len(payments)-1].Link
		b.wantPage(b.Customer(39), last, "accepted", "wait up to 2\u00a0min") // 30 payments, at half of the core
		time.Sleep(20 * time.Second)
		b.wantPage(b.Customer(39), last, "accepted", "wait up to 1\u00a0min")
	})
}

func TestAPausedPartnerIsPromisedNothing(t *testing.T) {
	runWithBacklog(t, func(b *Bank) {
		accepts := func() bool {
			feed, err := b.Partner.Capacity()
			must(t, err)
			return feed.BookLater.Accepts
		}
		waiting := b.fillBacklog(40)
		if !accepts() {
			t.Error("the feed refuses a partner that is not paused")
		}
		b.Faults(`{"decline":"14"}`)
		time.Sleep(30 * time.Second)
		if accepts() {
			t.Error("the feed says that a paused partner's payments are accepted")
		}
		b.wantPage(b.Customer(39), waiting[len(waiting)-1].Link, "accepted", "We cannot make this payment at the moment")
		b.Operate(0, []string{"status"}, "the forecast does not hold for it")
	})
}
