package cluster

import (
	"math"
	"strconv"
	"sync"
	"testing"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// expressLoad asks for debits under a mandate at a steady rate for some seconds.
func (r *testNode) expressLoad(mandate journal.MandateID, perSecond, seconds int) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for range perSecond * seconds {
		time.Sleep(time.Second / time.Duration(perSecond))
		x := debit(mandate, strconv.FormatInt(time.Now().UnixNano(), 10))
		calls.Go(func() {
			if _, err := r.node.Express(x); err != nil {
				r.t.Errorf("debit: %v", err)
			}
		})
	}
}

// The core does 40 debits a second. The line plans with what the policy and the debits leave of that.
func TestLine_LeavesExpressDebitsWhatThePolicySays(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		const capacity = 40
		r.cfg.Line, r.cfg.Gate.Limit = true, 4
		r.core.script = func(Debit) script { return script{work: 100 * time.Millisecond} }
		r.allowMandates(1_000_000)
		mandate := r.link(1_000_000)
		r.boot()
		f := func(debits int, want float64) {
			t.Helper()
			var load sync.WaitGroup
			defer load.Wait()
			load.Go(func() { r.expressLoad(mandate, debits, 9) })
			time.Sleep(8 * time.Second)
			room := r.node.Status().Line.Room
			if got := room.Carries * room.GoOn / capacity; math.Abs(got-want) > 0.05 || room.Rate < 0.9*room.Carries {
				t.Errorf("with %d debits a second the line plans with %.2f of the core, want %.2f; it would call %.1f a second", debits, got, want, room.Rate)
			}
		}
		f(3*capacity, DefaultRedirectShare)
		r.setPolicy(func(p *command.PutPolicy) { p.RedirectShare = 200 })
		f(3*capacity, 0.2)
		f(0.7*capacity, 0.3)
		r.setPolicy(func(p *command.PutPolicy) { p.Shares[gate.Express], p.RedirectShare = 300, 900 })
		f(3*capacity, 0.7)
		r.setPolicy(func(*command.PutPolicy) {})
		r.log.depose(vanishes)
		r.log.elect()
		synctestWait(r)
		f(3*capacity, 0.9)
	})
}

// The core does 40 debits a second, and a hundred confirmations wait all the time.
func TestRedirectShare_DebitsPassAStandingQueue(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.cfg.Line, r.cfg.Gate.Limit = true, 4
		r.core.script = func(Debit) script { return script{work: 100 * time.Millisecond} }
		r.allowMandates(1_000_000)
		mandate := r.link(1_000_000)
		r.boot()
		var payers sync.WaitGroup
		defer payers.Wait()
		for range 300 {
			x := r.create()
			x.Budget = BudgetMax
			payers.Go(func() { r.node.Confirm(x) })
			time.Sleep(time.Microsecond) // a customer's codes must come in their order
		}
		r.expressLoad(mandate, 18, 8)
		s := r.node.Status().Gate
		if served := s.Counts[gate.Express][gate.Admitted]; served < 8*18-4 || s.QueuedBy[gate.Confirm] < 100 {
			t.Errorf("%d of %d debits were served, and %d confirmations still wait", served, 8*18, s.QueuedBy[gate.Confirm])
		}
	})
}
