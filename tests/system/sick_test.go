package system

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/cluster/verdict"
	"netbank/internal/banktest"
	"netbank/internal/health"
)

// slowEntries delays what is larger than a heartbeat, as a link does that loses large packets.
func slowEntries(size int) bool {
	if size > 270 { // a heartbeat has about 210 bytes, and an entry 320 or more
		time.Sleep(1200 * time.Millisecond)
	}
	return false
}

func TestOneSickNodeClosesNothing_ALeaderResigns(t *testing.T) {
	t.Parallel()
	f := func(name string, code health.Code, logged string, inflict func(r *sickRig)) {
		withSickRig(t, name, func(r *sickRig) {
			inflict(r)
			r.passesOver(r.first, code)
			r.wantReady(false, r.first)
			r.wantReady(true, r.followers...)
			if !strings.Contains(read(r.T, r.first.Log), logged) {
				r.T.Errorf("its log does not say %q", logged)
			}
		})
	}
	f("syncs of 0.7 s", "disk-slow", "its disk is slow", func(r *sickRig) { r.slowDisks(700*time.Millisecond, r.first) })
	f("syncs of 2.5 s", "disk-slow", "its disk is slow", func(r *sickRig) { r.slowDisks(2500*time.Millisecond, r.first) })
	f("no connections come in", "node-unreachable", "cannot connect to it", func(r *sickRig) { r.impairInbound(r.first, closedPort) })
	f("no connections get out", "no-leader", "stepping down", func(r *sickRig) { r.impairOutbound(r.first, closedPort) })
	f("only heartbeats get out in time", "no-leader", "its commits are slow", func(r *sickRig) {
		r.slowElection = true
		r.impairOutbound(r.first, slowEntries)
	})
}

func TestOneSickNodeClosesNothing_RecurringStallsMoveTheLeadOnce(t *testing.T) {
	t.Parallel()
	withSickRig(t, "wherever the lead is", func(r *sickRig) {
		for _, elections := range []uint64{0, 1, 1, 1} {
			leader := r.leader()
			r.slowDisks(2100*time.Millisecond, leader)
			time.AfterFunc(time.Second, func() { r.slowDisks(0, leader) })
			r.debitFor(8 * time.Second)
			r.wantElections(elections)
		}
	})
}

func TestOneSickNodeClosesNothing_AFollowerIsNotReady(t *testing.T) {
	t.Parallel()
	f := func(name string, code health.Code, inflict func(r *sickRig, n *testNode)) {
		withSickRig(t, name, func(r *sickRig) {
			sick := r.followers[0]
			inflict(r, sick)
			r.passesOver(sick, code)
			r.wantReady(false, sick)
			r.wantElections(0)
		})
	}
	f("syncs of 1.5 s", "node-behind", func(r *sickRig, n *testNode) { r.slowDisks(1500*time.Millisecond, n) })
	f("no connections come in", "node-unreachable", func(r *sickRig, n *testNode) { r.impairInbound(n, closedPort) })
}

func TestOneSickNodeClosesNothing_NothingActsWithoutABetterNode(t *testing.T) {
	t.Parallel()
	withSickRig(t, "all disks are slow", func(r *sickRig) {
		r.slowDisks(300*time.Millisecond, r.nodes...)
		if unsettled := r.debitFor(10 * time.Second); unsettled > 0 {
			r.T.Errorf("%d debits did not settle", unsettled)
		}
		r.wantReady(true, r.nodes...)
		r.wantElections(0)
	})
	withSickRig(t, "all disks are too slow", func(r *sickRig) {
		r.slowDisks(2500*time.Millisecond, r.nodes...)
		r.debitFor(20 * time.Second)
		r.wantReady(true, r.nodes...)
		r.wantElections(0)
		r.blamesNoCore()
		if v := r.status().Health; v.Cause != verdict.OwnDelay {
			r.T.Errorf("the verdict is %+v", v)
		}
	})
	withSickRig(t, "both followers are sick", func(r *sickRig) {
		r.slowDisks(1500*time.Millisecond, r.followers...)
		r.debitFor(8 * time.Second)
		r.wantReady(true, r.nodes...)
		r.slowDisks(0, r.followers...)
		time.Sleep(10 * time.Second)
		for _, n := range r.followers { // to the leader, this looks as if its own port were closed
			r.impairOutbound(n, closedPort)
		}
		r.debitFor(10 * time.Second)
		r.wantElections(0)
		r.blamesNoCore()
	})
}

func TestOneSickNodeClosesNothing_AResignedLeaderMustBeWellForAWhile(t *testing.T) {
	t.Parallel()
	withSickRig(t, "in an idle bank", func(r *sickRig) {
		r.slowDisks(300*time.Millisecond, r.first)
		r.debitFor(time.Millisecond)
		time.Sleep(5 * time.Second)
		r.wantElections(1)

		r.slowDisks(0, r.first)
		for _, n := range r.followers { // a drained leader hands over as soon as it can
			r.operatesAt(r.leader(), 0, []string{"node", "drain", fmt.Sprint(r.number(n)), "--reason", "test", "--yes"})
			time.Sleep(10 * time.Second)
		}
		r.wantReady(true, r.first)
		if r.cluster.Leads(r.T.Context(), r.first.Node) {
			r.T.Error("it leads again after 20 s")
		}
		if r.leader() != r.first {
			r.T.Error("it does not lead again")
		}
	})
}

func TestOneSickNodeClosesNothing_ASingleNodeOnlyWarns(t *testing.T) {
	t.Parallel()
	delay := filepath.Join(t.TempDir(), "sync")
	banktest.Run(t, func(b *banktest.Bank) {
		must(b.T, os.WriteFile(delay, []byte("300ms"), 0o600))
		b.Pay(b.Customer(0), "order-1", flow.ToldSettled)
		time.Sleep(5 * time.Second)
		b.Operate(0, []string{"status"}, "Payments are getting through", "[disk-slow]")

		must(b.T, os.Remove(delay))
		time.Sleep(20 * time.Second) // without a payment
		if out := b.Operate(0, []string{"status"}); strings.Contains(out, "[disk-slow]") {
			b.T.Error("the warning stays:\n" + out)
		}
	}, "--sync-file", delay)
}
