package cluster

import (
	"math"
	"testing"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// If balancers send customers to the workers first, only these check passwords. The coordinators' processors do not
// help. But more people were called because of them, and refused at the sign-in.
func TestLine_OnlyNodesWhereCustomersSignInCount(t *testing.T) {
	withLine(t, func(t *testing.T, r *testCluster) {
		carries := func(want float64, when string) {
			t.Helper()
			if got := r.nodes[0].Status().Line.Room.Carries; math.Abs(got-want) > want/10 {
				t.Errorf("%s, %.1f customers a second can be served according to the leader, want %.1f", when, got, want)
			}
		}
		carries(9.5, "before anybody has signed in")
		for range 20 {
			for i, n := range r.nodes[3:] {
				signIn := &journal.Command{Body: &command.Command_SignIn{SignIn: &command.SignIn{Customer: uint64(i + 1)}}}
				if res, err := n.Submit(signIn, time.Now().Add(time.Second)); err != nil || res.Verdict != journal.Done {
					t.Fatalf("%v, %v", res.Verdict, err)
				}
			}
			time.Sleep(time.Second)
		}
		carries(3.8, "while customers sign in at the workers")
		time.Sleep(20 * time.Second)
		carries(9.5, "after a pause")
	})
}

// While no payment was accepted, customers were called all the same. They were refused, and all confirmed at once when
// it was over.
func TestLine_StandsStillWhileNobodyCouldPay(t *testing.T) {
	f := func(what string, begin, end func(r *testNode, wall *fakeWallClock)) {
		t.Helper()
		withNode(t, func(t *testing.T, r *testNode) {
			var wall fakeWallClock
			r.cfg.Wall, r.cfg.Line, r.cfg.SignIns = wall.now, true, func() float64 { return 10 }
			r.boot()
			time.Sleep(time.Second)
			for range 50 {
				r.node.FlowBegan()
			}
			time.Sleep(time.Second)
			var all []journal.PaymentID
			look := func(id journal.PaymentID) {
				if p, _, _ := r.node.Place(id, true); !p.Called {
					r.node.LookedIn(saleLane, id, p.At, time.Minute)
				}
			}
			for range 2000 {
				id := r.create().Payment
				arrives(t, r.node, id)
				look(id)
				all = append(all, id)
			}
			time.Sleep(5 * time.Second) // until there is a pace
			begin(r, &wall)
			time.Sleep(time.Second)
			before := r.node.Line()
			time.Sleep(10 * time.Second)
			during := r.node.Line()
			if !before.Closed || before.Waiting == 0 || during.Waiting != before.Waiting {
				t.Errorf("%s, but %d of %d people were called", what, before.Waiting-during.Waiting, before.Waiting)
			}
			if from, to, known := during.Pace.Wait(during.Waiting); known {
				t.Errorf("%s, and people are told to wait %v to %v, although nobody knows", what, from, to)
			}
			end(r, &wall)
			for _, id := range all {
				look(id)
			}
			time.Sleep(5 * time.Second)
			if after := r.node.Line(); after.Waiting >= during.Waiting {
				t.Errorf("%s, and nobody was called after that", what)
			}
		})
	}
	closes := func(class gate.Class) func(*testNode, *fakeWallClock) {
		return func(r *testNode, _ *fakeWallClock) { r.setPolicy(func(p *command.PutPolicy) { p.Closed = 1 << class }) }
	}
	opens := func(r *testNode, _ *fakeWallClock) { r.setPolicy(func(*command.PutPolicy) {}) }
	f("confirmations were closed", closes(gate.Confirm), opens)
	f("sign-ins were closed", closes(gate.SignIn), opens)
	f("the clock was wrong", func(_ *testNode, wall *fakeWallClock) { wall.set(time.Hour) }, func(_ *testNode, wall *fakeWallClock) { wall.set(0) })
	f("confirmations stayed closed", closes(gate.Confirm), func(*testNode, *fakeWallClock) { time.Sleep(linePauseMax) })
}
