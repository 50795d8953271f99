//go:build system

package system

import (
	"testing"
	"time"
)

// Every customer and partner comes to two workers, which keep no journal. A worker and the leader are killed in turn.
func TestAtMostOneDebit_NothingAcknowledgedIsLost_KillTheWorker(t *testing.T) {
	t.Parallel()
	kills := times(t, "NETBANK_WORKER_KILLS", 2)
	c := newCluster(t, 4000)
	workers := []*testNode{c.works("worker1"), c.works("worker2")}
	c.only.Store(&workers)
	for _, w := range workers {
		if n := c.number(w); n <= 3 {
			t.Errorf("%s has a founder's number, %d", w.Name, n)
		}
	}
	l := c.startLoad(shoppers)
	for i := range kills {
		c.progress(l, 20)
		<-time.After(time.Duration(c.random.IntN(400)) * time.Millisecond) // the random point
		w := workers[i%2]
		w.Kill()
		c.progress(l, 10)
		began := time.Now()
		c.launch(w)
		c.awaitReady(w)
		t.Logf("%s was ready %v after its start", w.Name, time.Since(began).Round(time.Millisecond))
		leader := c.leader()
		leader.Kill()
		c.progress(l, 20)
		c.launch(leader)
		c.awaitReady(leader)
	}
	for _, w := range workers {
		if code := w.Stop(t); code != 0 {
			t.Errorf("%s ended with %d\n%s", w.Name, code, w.Tail())
		}
		c.launch(w)
		c.awaitReady(w)
	}
	c.progress(l, 20)
	l.finish()
	c.Node = c.leader().process
	report := c.audit()
	if report.Settled < 50*kills {
		t.Errorf("only %d payments were settled", report.Settled)
	}
}
