package agent

import (
	"maps"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/ops"
)

func poolOf(target int, workers ...ops.ClusterNode) *standbyPool {
	for i := range workers {
		workers[i].Node, workers[i].Role = journal.NodeID(4+i), ops.RoleWorker
	}
	return &standbyPool{nodes: func() []ops.ClusterNode { return workers }, leading: func() bool { return true }, target: func(int) int { return target }}
}

func TestStandbyPool_CountsThoseThatMayServe(t *testing.T) {
	f := func(worker ops.ClusterNode, want int) {
		t.Helper()
		p := poolOf(0, worker)
		if p.assign(); p.Most() != want {
			t.Errorf("%+v counts %d, want %d", worker, p.Most(), want)
		}
	}
	longAgo := time.Now().Add(-2 * standbyLostAfter)
	f(ops.ClusterNode{Standby: ops.StandbyIdle, Up: true, Since: longAgo}, 1)
	f(ops.ClusterNode{Standby: ops.StandbyDown, Since: time.Now()}, 1)
	f(ops.ClusterNode{Standby: ops.StandbyDown, Since: longAgo}, 0)
	f(ops.ClusterNode{Standby: ops.StandbyIdle, Up: true, Draining: longAgo}, 0)
	f(ops.ClusterNode{Up: true, Core: new(ops.CoreStatus)}, 0) // started by hand
}

func TestStandbyPool_LateReportsChangeNoChoice(t *testing.T) {
	idle := ops.ClusterNode{Standby: ops.StandbyIdle, Up: true, Core: new(ops.CoreStatus)}
	p := poolOf(1, idle, ops.ClusterNode{})
	f := func(want map[journal.NodeID]bool) {
		t.Helper()
		if got := p.assign(); !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	f(nil) // node 5 has not found the new leader yet
	four, five := &p.nodes()[0], &p.nodes()[1]
	five.Standby, five.Core = ops.StandbyActive, idle.Core
	f(nil) // its liveness is not known yet
	five.Up, five.NotReady = true, []string{"no leader"}
	f(nil) // its report dates from the election
	five.NotReady = nil
	f(map[journal.NodeID]bool{4: false, 5: true})
	four.Standby, five.Standby = ops.StandbyActive, ops.StandbyIdle
	f(map[journal.NodeID]bool{4: false, 5: true})
	five.Up, p.led = false, p.led.Add(-standbyReportsWait)
	f(map[journal.NodeID]bool{4: true, 5: false})
}
