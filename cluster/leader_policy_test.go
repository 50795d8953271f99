package cluster

import (
	"slices"
	"testing"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// setPolicy sets a policy.
func (r *testNode) setPolicy(change func(*command.PutPolicy)) {
	r.t.Helper()
	put := &command.PutPolicy{Fence: r.node.Policy().Version, Shares: []uint32{0, 0, 100, 50, 0}, Reason: "the 11th", Operator: "ann", Detail: "something"}
	change(put)
	got, err := r.node.Submit(&journal.Command{Body: &command.Command_PutPolicy{PutPolicy: put}}, time.Now().Add(time.Second))
	if err != nil || got.Verdict != journal.Done {
		r.t.Fatalf("%v, %v", got.Verdict, err)
	}
	time.Sleep(2 * coarseTick)
}

// A policy takes effect at once, applies to the next leader before its first grant, and lasts until operators change
// it.
func TestSeatsAreExact_PolicySurvivesALeaderChange(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.cfg.Gate.Limit, r.cfg.Gate.Ceiling, r.cfg.Reserve = 5, 5, 8
		r.core.script = func(Debit) script { return script{work: 400 * time.Millisecond} }
		r.boot()
		r.insideAtMost(5)
		r.setPolicy(func(p *command.PutPolicy) { p.Seats = 2 })
		r.insideAtMost(2)
		if r.node.Seats().Ceilings[journal.LevelNormal] != 2 || r.node.Seats().Ceilings[journal.LevelReserve] != 8 {
			t.Errorf("levels of %d and %d seats", r.node.Seats().Ceilings[journal.LevelNormal], r.node.Seats().Ceilings[journal.LevelReserve])
		}
		r.log.depose(vanishes)
		r.log.elect()
		synctestWait(r)
		r.insideAtMost(2)
		r.setPolicy(func(*command.PutPolicy) {})
		r.insideAtMost(5)
	})
}

// A closed class is refused at once with its own reason, and is admitted again when it is opened.
func TestRefusedMeansNotCharged_ClosedClassIsRefusedAtOnce(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.boot()
		time.Sleep(r.node.cfg.seatLifetime())
		r.setPolicy(func(p *command.PutPolicy) { p.Closed = 1 << gate.Inquiry })
		if refusal, refused := r.node.Refused(gate.Inquiry); !refused || refusal.Reason != gate.Plan || refusal.RetryAfter <= 0 {
			t.Errorf("%+v, %v", refusal, refused)
		}
		if _, refused := r.node.Refused(gate.Confirm); refused {
			t.Error("confirmations are refused too")
		}
		if _, refusal, err := r.node.Balance(gate.Inquiry, "6228480000000000017", "CNY", time.Second); err != nil || refusal == nil || refusal.Reason != gate.Plan {
			t.Errorf("%+v, %v", refusal, err)
		}
		r.log.depose(vanishes)
		r.log.elect()
		synctestWait(r)
		time.Sleep(coarseTick)
		if refusal, refused := r.node.Refused(gate.Inquiry); !refused || refusal.Reason != gate.Plan {
			t.Errorf("under the next leader: %+v, %v", refusal, refused)
		}
		r.setPolicy(func(*command.PutPolicy) {})
		if refusal, refused := r.node.Refused(gate.Inquiry); refused {
			t.Errorf("the class is open again, but still refused: %+v", refusal)
		}
	})
}

// A plan takes effect over the configured policy. It ends on time under another leader, and leaves in force what operators
// have set meanwhile.
func TestPlan_EndsOnTimeAfterItsLeaderIsGone(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.boot()
		time.Sleep(r.node.cfg.seatLifetime())
		closed := func(want ...gate.Class) {
			t.Helper()
			var got []gate.Class
			for class := range gate.Class(gate.Classes) {
				if refusal, refused := r.node.Refused(class); refused && refusal.Reason == gate.Plan {
					got = append(got, class)
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("closed are %v, want %v", got, want)
			}
		}
		plan := journal.Plan{Name: "maintenance", Closed: [gate.Classes]bool{gate.Confirm: true, gate.Express: true}}
		start, end := time.Now().Add(time.Minute), time.Now().Add(time.Hour)
		put := &command.ActivatePlan{Plan: plan.Message(), StartMs: start.UnixMilli(), EndMs: end.UnixMilli(), Reason: "upgrade", Operator: "ann"}
		if got, err := r.node.Submit(&journal.Command{Body: &command.Command_ActivatePlan{ActivatePlan: put}}, time.Now().Add(time.Second)); err != nil || got.Verdict != journal.Done {
			t.Fatalf("%v, %v", got.Verdict, err)
		}
		time.Sleep(time.Until(start) - time.Millisecond)
		closed()
		time.Sleep(3 * coarseTick)
		closed(gate.Confirm, gate.Express)
		if got := r.node.PolicyInForce().Shares; got != gate.Default().Shares {
			t.Errorf("the plan has changed the shares to %v", got)
		}
		r.setPolicy(func(p *command.PutPolicy) { p.Closed = 1 << gate.Inquiry })
		r.log.depose(vanishes)
		r.log.elect()
		time.Sleep(time.Until(end) - time.Millisecond)
		closed(gate.Confirm, gate.Express, gate.Inquiry)
		time.Sleep(3 * coarseTick)
		closed(gate.Inquiry)
	})
}
