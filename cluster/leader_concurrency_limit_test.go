//go:build slow

package cluster

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// A core with 40 servers is kept busy until the gate has found that more than its first limit is worthwhile. The next
// leader continues from there, even if operators had to allow more than the flags do.
func TestFoundLimit_NextLeaderStartsFromIt(t *testing.T) {
	t.Parallel()
	f := func(flags int, allowed uint32) {
		t.Helper()
		withNode(t, func(t *testing.T, r *testNode) {
			r.cfg.Gate.Limit, r.cfg.Gate.Ceiling, r.cfg.Gate.Seek = 4, flags, true
			r.core.script = func(Debit) script { return script{work: 50 * time.Millisecond} }
			r.boot()
			if allowed > 0 {
				r.setPolicy(func(p *command.PutPolicy) { p.Seats = allowed })
			}
			until := time.Now().Add(20 * time.Second)
			var making sync.Mutex
			create := func() Confirmation {
				making.Lock()
				defer making.Unlock()
				return r.create()
			}
			var wg sync.WaitGroup
			for range 64 {
				wg.Go(func() {
					for time.Now().Before(until) {
						x := create()
						x.Budget = 10 * time.Second
						r.node.Confirm(x)
					}
				})
			}
			wg.Wait()
			var kept int
			r.node.log.View(func(m *journal.Machine) { kept = m.FoundLimit() })
			if kept < 16 {
				t.Fatalf("the journal has a limit of %d; the search began with 4 and should have found at least 16", kept)
			}
			r.kill()
			r.boot()
			synctest.Wait()
			time.Sleep(time.Second)
			if began := r.node.Status().Gate.Found; began != kept*9/10 {
				t.Errorf("the next leader starts with %d, want nine tenths of %d", began, kept)
			}
		})
	}
	f(0, 0)
	f(8, 64)
}
