package system

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/internal/banktest"
)

func TestBankLimitsAndARangeOfReferences(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		c := prepareCluster(t, 5)
		c.OpenGateway()
		c.open(c.addFounders("--reference-range=3")...)
		c.works("worker")
		operate := func(code int, args ...string) string { return c.Operate(code, args) }
		says := func(said string, words ...string) {
			t.Helper()
			for _, word := range words {
				if !strings.Contains(strings.Join(strings.Fields(said), " "), word) {
					t.Errorf("%q is missing in:\n%s", word, said)
				}
			}
		}
		mandate, _ := c.link("limits")
		began := time.Now()

		c.step("limits that are set in the course of a day count what was paid", func() {
			says(operate(0, "status"), "limits none", "range 3")
			c.mustEnd(transfer{parent: mandate, key: "before", minor: 20_00}, "")
			says(operate(64, "limits", "set", "--day", "CNY=5,000", "--reason", "test", "--yes"), "without commas")
			says(operate(0, "limits", "set", "--tier", "1", "--payment", "cny=50", "--mandate-day", "CNY=100", "--reason", "test", "--yes"), "reaches 5 of 5")
			says(operate(0, "limits", "show"), "1 5 payment CNY 50.00 this tier mandate-day CNY 100.00")
			c.mustEnd(transfer{parent: mandate, key: "large", minor: 50_01}, "bank-payment-limit")
		})

		c.step("debits that race at all nodes take exactly what is left", func() {
			var all sync.WaitGroup
			for i, n := range c.nodes {
				partner := c.partnerAt(n)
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
					says("#"+p.RRN, "#3")
				}
			}
			if sum != 100_00 && began.Day() == time.Now().Day() {
				t.Errorf("%d were debited", sum)
			}
		})

		c.step("a restore keeps the range, and a drill has its own", func() {
			dir := t.TempDir()
			backup := filepath.Join(dir, "backup")
			operate(0, "backup", "--out", backup)
			restore := []string{"restore", "--from", backup, "--data-dir", filepath.Join(dir, "new"), "--dry-run", "--accept-clock"}
			says(c.Command(0, restore...), "range 3")
			says(c.Command(0, append(restore, "--drill")...), "range 13")
		})
		c.audit()
	})
}
