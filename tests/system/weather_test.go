//go:build !race

package system

import (
	"net/http"
	"testing"

	"netbank/bench/flow"
	"netbank/internal/banktest"
)

// storm sets a fault, lets the load run in it until the bank has met it often enough, and heals the core.
func (r *rig) storm(l *load, faults string, orders int64) {
	r.T.Helper()
	r.Faults(faults)
	goal := l.orders.Load() + orders
	r.Await("orders in "+faults, func() bool { return l.orders.Load() >= goal }, r.Node, r.Core)
	r.Faults("{}")
}

// Invariants NothingAcknowledgedIsLost, SeatsAreExact: answers that come after the core limit, a core that refuses
// connections, and one that stands still.
func TestNothingAcknowledgedIsLost_CoreSlowRefusingAndFrozen(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		r := newRig(t, 3000, "fixed:10ms", "--core-limit=2s")
		l := r.startLoad(shoppers)
		l.progress(20)
		r.storm(l, `{"extraLatencyMillis":2500}`, 60) // later than the core limit: every one of them is in doubt at first
		l.progress(20)

		r.Faults(`{"refuseConnections":true}`)
		r.Send(http.MethodDelete, r.Demo.Core.Admin+"/connections", "")
		r.Await("a bank that says that its core is away", r.lacksCore, r.Node)
		r.Faults("{}")
		r.Await("the bank's return to the core", func() bool { return !r.lacksCore() }, r.Node)
		l.progress(20)

		r.Faults(`{"freeze":true}`)
		doubtful := l.doubtful.Load()
		r.Await("a payment that the frozen core leaves in doubt", func() bool { return l.doubtful.Load() > doubtful }, r.Node)
		r.Faults("{}")
		l.progress(20)
		l.finish()
		r.withinAMinute(r.audit())
	})
}

// Invariant AtMostOneDebit: every confirmation is sent twice at once.
func TestAtMostOneDebit_EveryConfirmationSentTwice(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		r := newRig(t, 300, "fixed:5ms")
		const payments = 200
		work := make(chan int, payments)
		for i := range payments {
			work <- i
		}
		close(work)
		l := &load{rig: r, ctx: t.Context(), stop: func() {}, name: "twice"}
		for range 8 {
			l.wait.Go(func() {
				for i := range work {
					c := r.people.take(l.ctx)
					if created, ok := l.create(int64(i)); ok {
						l.pay(c, &created, true)
					}
					r.people.give(c)
				}
			})
		}
		l.wait.Wait()
		if report := r.audit(); report.Settled != payments || l.settled.Load() != payments {
			t.Errorf("%d of %d payments were settled, %d customers were told so", report.Settled, payments, l.settled.Load())
		}
	})
}

// A restart in order keeps payments, customers, sessions and idempotency keys.
func TestNothingAcknowledgedIsLost_RestartKeepsAllState(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		r := newRig(t, 50, "fixed:1ms")
		c := r.people.take(t.Context())
		l := &load{rig: r, ctx: t.Context(), stop: func() {}, name: "restart"}
		paid, ok1 := l.create(1)
		waiting, ok2 := l.create(2)
		if !ok1 || !ok2 {
			t.Fatal("no payments")
		}
		l.pay(c, &paid, false)
		if code := r.Node.Stop(t); code != 0 {
			t.Errorf("the bank ended with %d", code)
		}
		if code := r.Core.Stop(t); code != 0 {
			t.Errorf("the core ended with %d", code)
		}
		r.StartCore()
		r.Start()
		again, ok := l.create(2)
		if !ok || again.PaymentID != waiting.PaymentID || !again.Replayed || again.Link != waiting.Link {
			t.Errorf("the idempotency key gives %+v, want %+v again", again, waiting)
		}
		page, err := c.Open(waiting.Link)
		if err != nil || page.Offers() == nil {
			t.Errorf("the session is gone: the link leads to %d (%v)", page.Status, err)
		}
		l.pay(c, &waiting, false)
		if l.settled.Load() != 2 {
			t.Errorf("%d of 2 customers were told that they have paid", l.settled.Load())
		}
		if told, err := c.Pay(paid.Link, false); err != nil || told != flow.ToldSettled {
			t.Errorf("the first payment's page says %s (%v)", told, err)
		}
		r.audit()
	})
}
