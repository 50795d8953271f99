//go:build !race

package system

import (
	"crypto/rand"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/internal/banktest"
)

// distantCore is a bank whose core takes 800 ms, has no limit, and is stated to do 2,500 payments a second.
type distantCore struct {
	*banktest.Bank
	mandate string
}

func withDistantCore(t *testing.T, test func(distantCore), flags ...string) {
	t.Parallel()
	banktest.Simulate(t, func(m banktest.Machine) {
		b := distantCore{Bank: banktest.Prepare(m, 10)}
		b.Dev.CoreModel = "fixed:800ms"
		b.Flags = flags
		b.OpenGateway()
		b.Open()
		b.change("policy set --core-capacity 2500")
		b.mandate = b.Link(b.Customer(0), "link")
		test(b)
	})
}

func (b distantCore) says(code int, command string, words ...string) {
	b.T.Helper()
	b.Operate(code, strings.Fields(command), words...)
}

func (b distantCore) change(command string, words ...string) {
	b.T.Helper()
	b.says(0, command+" --reason sale --yes", words...)
}

// announce asks for 150 debits a second.
func (b distantCore) announce() flow.Campaign {
	notice := flow.Notice{Name: "sale", Start: time.Now(), End: time.Now().Add(time.Hour), Expected: []flow.Step{{TPS: 150}}, MandateShare: 1}
	c, err := b.Partner.Announce(&notice, "sale")
	must(b.T, err)
	return c
}

// debit sends debits at 150 a second, and returns how many were refused.
func (b distantCore) debit(n int) int { return b.debitAt(150, n) }

func (b distantCore) debitAt(perSecond, n int) int {
	var refused atomic.Int64
	var sent sync.WaitGroup
	for range n {
		sent.Go(func() {
			key, problem := rand.Text(), new(flow.Problem)
			x, err := b.Partner.Debit(b.mandate, &flow.Debit{EndToEndID: key, Amount: "0.01", Currency: "CNY"}, key)
			if errors.As(err, &problem) && problem.Refused() {
				refused.Add(1)
			} else if err != nil || x.Status.Status == "RJCT" {
				b.T.Errorf("a debit ended with %+v: %v", x, err)
			}
		})
		time.Sleep(time.Second / time.Duration(perSecond))
	}
	sent.Wait()
	return int(refused.Load())
}

func (b distantCore) carries(n int) {
	b.T.Helper()
	refused := b.debit(n)
	if b.T.Logf("%d of %d debits were refused", refused, n); 50*refused >= n {
		b.T.Error("that is 2 % or more")
	}
}

func TestSeats_AConfiguredCeilingStays(t *testing.T) {
	test := func(b distantCore) {
		b.debit(1)
		b.change("campaign grant "+b.announce().CampaignID+" --anew", "PARTIAL")
		b.says(0, "campaign list", "seats carry only 80 a second", "may fill 64")
		b.says(0, "policy show", "a ceiling of 64 ", "1 to 64")
	}
	withDistantCore(t, test, "--core-seats=64")
}

func TestSeats_OneOperatorCannotRaiseThemThroughTheCapacity(t *testing.T) {
	withDistantCore(t, func(b distantCore) {
		b.Flags = []string{"--scale-approval"}
		b.Restart()
		time.Sleep(2 * time.Second) // until the flag has become the journal's rule
		b.says(1, "policy set --core-capacity 3000 --reason sale --yes", "two people")
		b.change("policy set --core-capacity 2000")
		b.change("policy set --core-capacity 3000 --seats 64", "reserve and emergency")
		b.says(1, "policy set --seats 65 --reason sale --yes", "two people")
		b.says(1, "policy set --seats 0 --reason sale --yes", "two people")
	})
}
