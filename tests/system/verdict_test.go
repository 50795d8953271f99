//go:build slow

package system

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/cluster/verdict"
	"netbank/frontend/ops"
	"netbank/internal/banktest"
	"netbank/internal/lab/balancer"
)

// The verdict gets what it needs from a real journal: who was declined with which code, and how many are in doubt.
func TestTheVerdictFollowsWhatBecomesOfPayments(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		w := &watched{testCluster: newCluster(t, 300)}
		w.arrive(15, w.pay)
		f := func(faults, words string, causes ...verdict.Cause) {
			t.Helper()
			w.Faults(faults)
			w.Await("a failing verdict with "+words, func() bool {
				var s ops.Status
				err := w.call(w.nodes[0], http.MethodGet, "/api/v1/status", nil, &s)
				return err == nil && s.Health.Level == verdict.Failing && slices.Contains(causes, s.Health.Cause) &&
					strings.Contains(s.Health.Text.Cause, words)
			})
		}
		f(`{"decline":"05"}`, "code is 05", verdict.CoreDeclines)
		f(`{"decline":"96"}`, "code 96", verdict.InDoubt, verdict.CoreStopped)
	})
}

// watched is three coordinators and a worker behind a balancer that sends the PROXY protocol, under steady load.
type watched struct {
	*testCluster
	worker   *testNode
	balancer *balancer.Balancer
	orders   atomic.Int64
}

// arrive calls visit at random times, whether earlier ones have ended or not, until stop is called.
func (w *watched) arrive(perSecond float64, visit func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(w.T.Context())
	random := rand.New(rand.NewPCG(w.random.Uint64(), 3))
	var all sync.WaitGroup
	all.Go(func() {
		for next := time.Now(); ; {
			next = next.Add(time.Duration(random.ExpFloat64() / perSecond * float64(time.Second)))
			select {
			case <-ctx.Done():
				return
			case <-time.After(time.Until(next)):
				all.Go(func() { visit(ctx) })
			}
		}
	})
	w.T.Cleanup(func() { cancel(); all.Wait() })
	return cancel
}

func (w *watched) create(p *flow.Partner) (flow.Created, error) {
	name := fmt.Sprint("order-", w.orders.Add(1))
	order := banktest.Order(name)
	order.Amount = "1.00"
	return p.Create(order, name)
}

// pay is a customer who tries once. What the bank makes of it is what the test looks at.
func (w *watched) pay(ctx context.Context) {
	if c := w.people.take(ctx); c != nil {
		defer w.people.give(c)
		if created, err := w.create(w.Partner); err == nil && created.Link != "" {
			w.Site.Close() // customers do not share connections
			_, _ = c.Pay(created.Link, false)
		}
	}
}
