//go:build system

package system

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"netbank/tests/programs"
)

func TestEventsAndNotices(t *testing.T) {
	c := prepareCluster(t, 5)
	c.OpenGateway()
	c.open(c.addFounders("--drain-notice=0s")...)
	founders := slices.Clone(c.nodes)
	mandate, _ := c.link("events")
	events := func(at string, more ...string) []string {
		return append([]string{"events", "--operator", at, "--operator-token-file", c.Dev.OperatorTokenFile()}, more...)
	}
	var addresses []string
	for _, n := range founders {
		addresses = append(addresses, "http://"+n.Operator)
	}

	t.Run("a busy gateway and a restart lose no notice", func(t *testing.T) {
		c.Gateway.Refusal.Store(http.StatusTooManyRequests)
		var debit string
		want := []string{"in-force-" + mandate}
		for i := range 50 {
			debit = c.mustEnd(transfer{parent: mandate, key: fmt.Sprint("notice-", i), minor: 1}, "").PaymentID
			want = append(want, "debit-"+debit)
		}
		want = append(want, "refund-"+c.mustEnd(transfer{parent: debit, key: "back", minor: 1, refund: true}, "").PaymentID)
		for _, n := range founders {
			n.Signal(syscall.SIGTERM)
		}
		for _, n := range founders {
			n.Exit(t, endWait)
		}
		c.Gateway.Refusal.Store(0)
		for _, n := range founders {
			c.launch(n)
		}
		c.awaitReady(founders...)
		c.Await("all notices", func() bool {
			return !slices.ContainsFunc(want, func(id string) bool { return !c.Gateway.Has(id) })
		})
	})

	reader := start(t, programs.Bank, c.LogFile("reader"), events(strings.Join(addresses, ","), "--follow")...)
	read := func() []feedEvent {
		text, _ := os.ReadFile(c.LogFile("reader"))
		return eventsIn(t, string(text))
	}
	t.Run("a reader follows through leader kills", func(t *testing.T) {
		var (
			stop   atomic.Bool
			paid   atomic.Int64
			paying sync.WaitGroup
		)
		paying.Go(func() {
			for i := 0; !stop.Load() && paid.Load() < 40_000; i++ {
				if a, _ := c.request(c.Partner, transfer{parent: mandate, key: fmt.Sprint("load-", i), minor: 1}); a.Status.Status == "ACSC" {
					paid.Add(1)
				}
			}
		})
		defer paying.Wait()
		defer stop.Store(true)
		goesOn := func() {
			before := paid.Load()
			c.Await("further debits", func() bool { return paid.Load() >= before+10 }, reader)
		}
		for range times(t, "NETBANK_EVENTS_KILLS", 3) {
			goesOn()
			leader := c.leader()
			leader.Kill()
			c.launch(leader)
			c.awaitReady(leader)
		}
		goesOn()
		stop.Store(true)
		paying.Wait()

		c.Await("every settled payment in the reader's output, once", func() bool {
			var want, got []string
			for _, p := range c.listing() {
				if p.Status == "ACSC" {
					want = append(want, p.ID)
				}
			}
			for _, e := range read() {
				if e.Type == "payment.settled" {
					got = append(got, e.Payment)
				}
			}
			return len(want) > 50 && slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)))
		}, reader)
		all := read()
		for i := 1; i < len(all); i++ {
			if all[i].Cursor.Compare(all[i-1].Cursor) <= 0 {
				t.Fatalf("%+v follows %+v", all[i], all[i-1])
			}
		}
	})

	t.Run("a wrong password and an operator's action are events", func(t *testing.T) {
		who := c.Demo.Customers[1]
		who.Password += "?"
		if thief, err := c.Site.NewCustomer(who); err != nil || thief.SignIn() == nil {
			t.Fatalf("a wrong password signs in: %v", err)
		}
		c.Operate(0, []string{"customers", "block", who.Username, "--reason", "a test", "--yes"})
		c.Await("the events", func() bool {
			all := read()
			return slices.ContainsFunc(all, func(e feedEvent) bool { return e.Type == "sign-in.failed" }) &&
				slices.ContainsFunc(all, func(e feedEvent) bool { return e.Verb == "block" })
		}, reader)
	})

	t.Run("every node gives the same events, also one that lacks them", func(t *testing.T) {
		want := read()
		// A backup takes a snapshot, so that the next start does not replay what the deleted files had.
		lacking := founders[0]
		c.Command(0, "backup", "--out", "b", "--operator", addresses[0], "--operator-token-file", c.Dev.OperatorTokenFile())
		lacking.Kill()
		must(t, os.RemoveAll(lacking.Dir+"/events"))
		c.launch(lacking)
		c.awaitReady(lacking)
		for _, at := range append(addresses, "http://"+c.works("worker").Operator) {
			got := eventsIn(t, c.Command(0, events(at, "--after", want[9].Cursor.String())...))
			if len(got) < len(want)-10 || !slices.Equal(got[:len(want)-10], want[10:]) {
				t.Errorf("%s gives other events: %d, want at least %d", at, len(got), len(want)-10)
			}
		}
	})
}
