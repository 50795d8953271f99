//go:build slow

package banktest

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/frontend/ops"
)

// rushOf sends customers from the third on, each for one payment, and counts those who have paid.
func rushOf(b *Bank, perSecond int, during time.Duration) (paid *atomic.Int64) {
	paid = new(atomic.Int64)
	for i := range perSecond * int(during.Seconds()) {
		c := b.Customer(2 + i)
		time.AfterFunc(time.Duration(i)*time.Second/time.Duration(perSecond), func() {
			created, err := b.Partner.Create(Order("rush"), fmt.Sprint("rush-", i))
			if err != nil {
				return
			}
			if told, _ := c.Pay(created.Link, false); told == flow.ToldSettled {
				paid.Add(1)
			}
		})
	}
	return paid
}

func statusOf(b *Bank) (status ops.Status) {
	must(b.T, b.Client(b.Token).Get(b.T.Context(), b.Demo.Operator.URL+"/api/v1/status", &status))
	return status
}

func TestAFourfoldRushIsPacedOnlyByAStatedRate(t *testing.T) {
	const capacity, settling, measured = 5, 20 * time.Second, 20 * time.Second
	f := func(stated bool) {
		runWithProvider(t, 802, capacity, func(b *Bank) { b.Dev.ProviderUnstated = !stated }, func(b *Bank) {
			paid := rushOf(b, 4*capacity, settling+measured)
			time.Sleep(settling)
			before := paid.Load()
			time.Sleep(measured)
			used := float64(paid.Load()-before) / (capacity * measured.Seconds())
			queue := time.Duration(b.Provider.Counts().Waiting) * time.Second / capacity
			status := statusOf(b)
			named := status.Bottleneck != nil && status.Bottleneck.What == "identity-provider" && !status.Bottleneck.WorkersHelp
			if paced := used >= .85 && queue < 10*time.Second; paced != stated || named != stated {
				b.T.Errorf("stated: %v; %.0f %% used, with a queue of %v at the provider; %s %+v", stated, 100*used, queue, status.Verdict, status.Bottleneck)
			}
			if stated && !strings.Contains(status.Verdict, "identity provider") {
				b.T.Errorf("the verdict is %q", status.Verdict)
			}
		})
	}
	f(true)
	f(false)
}
