package scaling

import (
	"context"
	"fmt"
	"testing"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/scaling/expansion"
	"netbank/internal/waiting/pacing"
)

// Whatever a slow core makes wait or has refused says so: it is what more workers do not help against.
func TestTheGateSaysWhetherTheCoreIsFull(t *testing.T) {
	open := func(gate.Class) (cluster.Refusal, bool) { return cluster.Refusal{}, false }
	f := func(want expansion.Core, change func(s *cluster.Status), refused func(gate.Class) (cluster.Refusal, bool)) {
		t.Helper()
		var s cluster.Status
		s.Gate.Counts[gate.Express][gate.TooLate] = 7 // long ago
		g := gateSampler{refusals: 7}
		if got := g.coreState(&s, open); got != expansion.CoreFree {
			t.Fatalf("an idle core is %v", got)
		}
		change(&s)
		if got := g.coreState(&s, refused); got != want {
			t.Errorf("%v, want %v", got, want)
		}
	}
	refusing := func(reason gate.Reason) func(gate.Class) (cluster.Refusal, bool) {
		return func(class gate.Class) (cluster.Refusal, bool) {
			return cluster.Refusal{Reason: reason}, class == gate.Confirm
		}
	}
	nothing := func(*cluster.Status) {}
	f(expansion.CoreFree, nothing, open)
	f(expansion.CoreFree, func(s *cluster.Status) { s.Gate.QueuedBy[gate.Resolve] = 3; s.Gate.Taken = 64 }, open)
	f(expansion.CoreFull, func(s *cluster.Status) { s.Gate.QueuedBy[gate.Confirm] = 1 }, open)
	f(expansion.CoreFull, func(s *cluster.Status) { s.Gate.Counts[gate.Confirm][gate.TooLate]++ }, open)
	f(expansion.CoreFull, func(s *cluster.Status) { s.Gate.Counts[gate.SignIn][gate.QueueFull]++ }, open)
	f(expansion.CoreFree, func(s *cluster.Status) { s.Gate.Counts[gate.Confirm][gate.Quota]++ }, open)
	f(expansion.CoreFull, nothing, refusing(gate.TooLate))
	f(expansion.CoreFree, nothing, refusing(gate.NoLeader))
	f(expansion.CoreFull, nothing, refusing(gate.Stalled))
	f(expansion.CoreFree, nothing, func(class gate.Class) (cluster.Refusal, bool) { // it answers no balances, and has room
		return cluster.Refusal{Reason: gate.Stalled}, class == gate.Inquiry
	})
	f(expansion.CoreStalled, func(s *cluster.Status) { s.Gate.Stalled = true; s.Gate.QueuedBy[gate.Confirm] = 1 }, open)
	f(expansion.CoreUnreachable, func(s *cluster.Status) { s.Gate.Breaker, s.Gate.Stalled = true, true }, open)
	f(expansion.CoreUnreachable, func(s *cluster.Status) { s.CoreShut = true }, open)
}

// owned is a provider whose workers belong to an autoscaler.
type owned struct{ Provider }

func (owned) Free(context.Context) error {
	return &Fault{What: "the workers belong to the autoscaler evening", Remedy: "delete it"}
}

// It is asked before the target is committed: one that is committed and cannot be had would stand for hours.
func TestAutomaticExpansionLeavesTheWorkersOfAnAutoscalerAlone(t *testing.T) {
	as := &Autoscaler{config: AutoscalerConfig{Reconciler: NewReconciler(nil, owned{}, nil)}} // and no node to which a target could go
	err := as.setTarget(t.Context(), &expansion.Move{From: 2, To: 4, Reason: "password checks: 97 % busy"})
	if got, want := fmt.Sprint(err), "scaling: the workers belong to the autoscaler evening; delete it"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestAWorkerThatIsDrainedBeforeItsFirstCustomerIsNotWaitedFor(t *testing.T) {
	f := func(node journal.Node, r Report, want bool) {
		t.Helper()
		if got := workerArrived(&node, &r); got != want {
			t.Errorf("%+v with %+v has arrived: %t", node, r, got)
		}
	}
	f(journal.Node{Role: journal.RoleWorker, Draining: 1}, Report{}, true)
	f(journal.Node{Role: journal.RoleWorker}, Report{Ready: true, Serving: true}, true)
	f(journal.Node{Role: journal.RoleWorker}, Report{Ready: true}, false)
	f(journal.Node{Role: journal.RoleCoordinator, Draining: 1}, Report{}, false)
}

func TestOnlyAClosedLineThatNoSharedStepLimitsWaitsForDeferrableSignIns(t *testing.T) {
	f := func(room pacing.RoomSnapshot, want expansion.Line) {
		t.Helper()
		if got := lineState(&room); got != want {
			t.Errorf("%+v: %v, want %v", room, got, want)
		}
	}
	f(pacing.RoomSnapshot{Closed: true, DeferrableSignIns: true}, expansion.LineForDeferrableSignIns)
	f(pacing.RoomSnapshot{Closed: true, DeferrableSignIns: true, SignIns: true}, expansion.LineForDeferrableSignIns)
	f(pacing.RoomSnapshot{Closed: true, DeferrableSignIns: true, Messages: true}, expansion.LineForMessages)
	f(pacing.RoomSnapshot{Closed: true, DeferrableSignIns: true, Provider: true}, expansion.LineForIdentityProvider)
	f(pacing.RoomSnapshot{Closed: true}, expansion.LineForCore)
	f(pacing.RoomSnapshot{DeferrableSignIns: true}, expansion.LineOpen)
}
