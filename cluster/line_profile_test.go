package cluster

import (
	"sync"
	"testing"
	"time"

	"netbank/cluster/journal/command"
)

// plansWith checks how many payments a second the line expects of the core.
func (r *testNode) plansWith(want float64, when string) {
	r.t.Helper()
	time.Sleep(time.Second)
	room := r.node.Status().Line.Room
	if got := room.Carries * room.GoOn; got < 0.85*want || got > 1.15*want {
		r.t.Errorf("%s, the line plans with %.1f payments a second, want about %v", when, got, want)
	}
}

// The core does 40 payments a second.
func TestLine_KeepsWhatItHasLearnedOfTheCore(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.cfg.Line, r.cfg.Gate.Limit = true, 4
		r.core.script = func(Debit) script { return script{work: 100 * time.Millisecond} }
		r.boot()
		r.plansWith(10, "before the first answer")
		var payers sync.WaitGroup
		for range 4 {
			var mine []Confirmation
			for range 110 {
				mine = append(mine, r.create())
			}
			payers.Go(func() {
				for _, x := range mine {
					r.node.Confirm(x)
				}
			})
		}
		payers.Wait()
		time.Sleep(10 * time.Minute)
		r.plansWith(40, "after a quiet time")
		r.kill()
		r.boot()
		r.plansWith(40, "after a restart")

		r.setPolicy(func(p *command.PutPolicy) { p.CoreCapacity = new(uint32(20)) })
		r.plansWith(20, "with a stated capacity")
		r.log.depose(vanishes)
		r.log.elect()
		synctestWait(r)
		r.plansWith(20, "under the next leader")
		r.setPolicy(func(p *command.PutPolicy) { p.CoreCapacity = new(uint32(400)) })
		r.confirm(r.create())
		r.plansWith(44, "with a stated capacity that the seats cannot reach")
		r.setPolicy(func(p *command.PutPolicy) { p.CoreCapacity = new(uint32(0)) })
		r.plansWith(44, "when that is cleared")
	})
}

func TestLine_KeepsTheTypingTime(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		const typing = 12 * time.Second
		r.cfg.Line = true
		r.boot()
		var payers sync.WaitGroup
		for range 120 {
			x := r.create()
			x.Began = r.node.Now()
			r.node.FlowBegan()
			payers.Go(func() {
				time.Sleep(typing)
				r.node.Confirm(x)
			})
			time.Sleep(500 * time.Millisecond)
		}
		payers.Wait()
		r.kill()
		r.boot()
		time.Sleep(time.Second)
		if got := r.node.Status().Line.Room.Think; (got - typing).Abs() > 2*time.Second {
			t.Errorf("after a restart, customers are expected to take %v, want %v", got, typing)
		}
	})
}

// Customers who confirm at once are never inside for long. But those who wait for a seat have not paid.
func TestLine_ClosesForCustomersWhoQueue(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.cfg.Line, r.cfg.Gate.Limit = true, 1
		r.core.script = func(Debit) script { return script{work: time.Second} }
		r.boot()
		var payers sync.WaitGroup
		defer payers.Wait()
		for came := 0; !r.node.Line().Closed; came++ {
			if came == 20 {
				t.Fatal("the line is open after four seconds of five customers a second, for a core that does one")
			}
			x := r.create()
			x.Began = r.node.Now()
			r.node.FlowBegan()
			payers.Go(func() { r.node.Confirm(x) })
			time.Sleep(200 * time.Millisecond)
		}
	})
}
