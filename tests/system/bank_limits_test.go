//go:build system

package system

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/bench/flow"
)

func TestBankLimitsAndARangeOfReferences(t *testing.T) {
	t.Parallel()
	c := prepareCluster(t, 5)
	inbox := c.openGateway()
	c.open(c.addFounders("--reference-range=3")...)
	c.works("worker")
	operate := func(code int, args ...string) string {
		return c.command(code, append(args, "--operator", c.demo.Operator.URL, "--operator-token-file", c.dev.OperatorTokenFile())...)
	}
	says := func(t *testing.T, said string, words ...string) {
		t.Helper()
		for _, word := range words {
			if !strings.Contains(strings.Join(strings.Fields(said), " "), word) {
				t.Errorf("%q is missing in:\n%s", word, said)
			}
		}
	}
	mandate, _ := c.link("limits", inbox)
	began := time.Now()

	t.Run("limits that are set in the course of a day count what was paid", func(t *testing.T) {
		says(t, operate(0, "status"), "limits none", "range 3")
		c.mustEnd(transfer{parent: mandate, key: "before", minor: 20_00}, "")
		says(t, operate(64, "limits", "set", "--day", "CNY=5,000", "--reason", "test", "--yes"), "without commas")
		says(t, operate(0, "limits", "set", "--tier", "1", "--payment", "cny=50", "--mandate-day", "CNY=100", "--reason", "test", "--yes"), "reaches 5 of 5")
		says(t, operate(0, "limits", "show"), "1 5 payment CNY 50.00 this tier mandate-day CNY 100.00")
		c.mustEnd(transfer{parent: mandate, key: "large", minor: 50_01}, "bank-payment-limit")
	})

	t.Run("debits that race at all nodes take exactly what is left", func(t *testing.T) {
		var all sync.WaitGroup
		for i, n := range c.nodes {
			d := *c.demo
			d.Partner.URL = "https://" + n.Partner
			partner, err := flow.NewPartner(&d, flow.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer partner.Close()
			for j := range 10 {
				all.Go(func() {
					_, _ = c.request(partner, transfer{parent: mandate, key: fmt.Sprint("race-", i, "-", j), minor: 10_00})
				})
			}
		}
		all.Wait()
		for i := range len(c.nodes) * 10 { // a busy machine may have refused some, or reversed them
			c.decided(transfer{parent: mandate, key: fmt.Sprint("race-", i/10, "-", i%10), minor: 10_00})
		}
		for i := 0; c.decided(transfer{parent: mandate, key: fmt.Sprint("rest-", i), minor: 10_00}).Reason == ""; i++ {
		}
		var sum int64
		for _, p := range c.listing() {
			if p.Status == "ACSC" {
				sum += p.Minor
				says(t, "#"+p.RRN, "#3")
			}
		}
		if sum != 100_00 && began.Day() == time.Now().Day() {
			t.Errorf("%d were debited", sum)
		}
	})

	t.Run("a restore keeps the range, and a drill has its own", func(t *testing.T) {
		dir := t.TempDir()
		backup := filepath.Join(dir, "backup")
		operate(0, "backup", "--out", backup)
		restore := []string{"restore", "--from", backup, "--data-dir", filepath.Join(dir, "new"), "--dry-run", "--accept-clock"}
		says(t, c.command(0, restore...), "range 3")
		says(t, c.command(0, append(restore, "--drill")...), "range 13")
	})
	c.audit()
}
