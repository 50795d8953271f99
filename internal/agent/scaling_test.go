package agent

import (
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/scaling"
	"netbank/frontend/ops"
	"netbank/internal/agent/config"
)

// A new leader took dead coordinators to be up for two seconds, and those that cannot reach the core to take customers.
func TestOnlyNodesKnownToTakeCustomersReplaceTheLastWorkers(t *testing.T) {
	f := func(want bool, provided int, nodes ...ops.ClusterNode) {
		t.Helper()
		if got := onlyWorkers(nodes, provided); got != want {
			t.Errorf("%v, want %v, with %d workers of the provider among %+v", got, want, provided, nodes)
		}
	}
	well := ops.ClusterNode{Role: ops.RoleCoordinator, Up: true, Ready: true}
	worker := ops.ClusterNode{Role: ops.RoleWorker, Up: true, Ready: true}
	drained, away, cut := well, well, well
	drained.Draining, away.Up, cut.Ready = time.Now(), false, false
	f(false, 2, drained, well, worker, worker)
	f(false, 5, well, worker) // the others have not joined yet
	f(true, 2, drained, away, cut, worker, worker)
	f(false, 2, drained, away, cut, worker, worker, worker) // somebody has started one by hand
}

func TestTheProviderObeysARestoredBank(t *testing.T) {
	provider := scaling.Local{Dir: t.TempDir()}
	for epoch, changes := range []uint64{1000, 3} { // the backup was made after the second change
		w := sinceRestore(journal.Wanted{Fence: changes}, uint16(epoch))
		if err := provider.Scale(t.Context(), scaling.Order{Fence: w.Fence}); err != nil {
			t.Errorf("epoch %d: %v", epoch, err)
		}
	}
}

// In Kubernetes each start of a worker needs the token, which ends after a week at the latest: perhaps the day before the sale.
func TestOperatorsAreWarnedBeforeNewPodsCannotJoin(t *testing.T) {
	const now = 1000
	f := func(want bool, tokens ...journal.Token) {
		t.Helper()
		if got := hasWorkerToken(&journal.Membership{Tokens: tokens}, now); got != want {
			t.Errorf("%+v invite a worker: %v", tokens, got)
		}
	}
	good := journal.Token{Role: journal.RoleWorker, Uses: 100, Used: 99, Expires: now + 1}
	used, expired, other := good, good, good
	used.Used, expired.Expires, other.Role = 100, now, journal.RoleCoordinator
	f(false)
	f(false, used, expired, other)
	f(true, used, good)
	s := config.Config{Scaling: config.Scaling{Scale: config.ScaleKubernetes}}
	if said := joinTokenConditions(&s, new(journal.Membership), now); len(said) != 1 {
		t.Errorf("it says %v", said)
	}
	s.JoinByKey = true
	if said := joinTokenConditions(&s, new(journal.Membership), now); len(said) != 0 {
		t.Errorf("with --join-by-key it says %v", said)
	}
	s.Scale, s.JoinByKey = config.ScaleExec, false // standby machines keep their identity
	if said := joinTokenConditions(&s, new(journal.Membership), now); len(said) != 0 {
		t.Errorf("it says %v", said)
	}
}
