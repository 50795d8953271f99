package cluster

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/goleak"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestOpen_SaysWhatIsWrongInTheConfig(t *testing.T) {
	f := func(change func(c *Config), want string) {
		t.Helper()
		c := Config{Core: newFakeCore()}
		c.Replica.Node = 1
		change(&c)
		if _, err := Open(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	f(func(c *Config) { c.Core = nil }, "Core is nil")
	f(func(c *Config) { c.Replica.Node = 0 }, "Node is 0")
	f(func(c *Config) { c.CoreLimit = time.Hour }, "1h0m0s")
	f(func(c *Config) { c.SendBy = time.Minute }, "1m0s")
	f(func(c *Config) { c.CloseWait = time.Hour }, "close wait")
	f(func(c *Config) { c.Gate.Limit = -1 }, "limit -1")
}

// pingedCore is a core that can be asked whether it can be reached.
type pingedCore struct{ *fakeCore }

func (c pingedCore) Ping(context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.gone {
		return errBroken
	}
	return nil
}

func TestCircuitBreaker_RefusesWhileTheCoreCannotBeReached(t *testing.T) {
	f := func(t *testing.T, core func(*fakeCore) Core, lost int) {
		t.Helper()
		withNode(t, func(t *testing.T, r *testNode) {
			r.cfg.Core = core(r.core)
			r.boot()
			r.core.set(func() { r.core.gone = true })
			rejected, refused := 0, 0
			for range 300 {
				x := r.create()
				x.Budget = 500 * time.Millisecond
				got := r.confirm(x)
				switch {
				case got.Refusal == nil:
					rejected++
				case got.Refusal.Reason == gate.Breaker:
					refused++
				}
				time.Sleep(100 * time.Millisecond)
			}
			if rejected > lost || refused < 300-lost {
				t.Errorf("%d payments were granted without reaching the core and %d refused, want at most %d of 300 granted", rejected, refused, lost)
			}
			if s := r.node.Status().Core; s.Reachable || s.LastError == "" {
				t.Errorf("status %+v", s)
			}
			if refusal, ok := r.node.Refused(gate.Confirm); !ok || refusal.Reason != gate.Breaker {
				t.Errorf("Refused returned %+v, %v", refusal, ok)
			}
			r.core.set(func() { r.core.gone = false })
			time.Sleep(3 * time.Second)
			x := r.create()
			if got := r.confirm(x); got.Payment.State != journal.StateSettled {
				t.Errorf("got %+v", got)
			}
			if !r.node.Status().Core.Reachable {
				t.Error("the core can be reached again, but the status says that it cannot")
			}
		})
	}
	f(t, func(c *fakeCore) Core { return pingedCore{c} }, breakerAfter)
	f(t, func(c *fakeCore) Core { return c }, breakerAfter+31)
}

// A full connection, or a grant that was not sent in time, says nothing about whether the core can be reached.
func TestCircuitBreaker_StaysClosedIfGrantsAreNotSentToAReachableCore(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{notSent: true} }
		r.boot()
		for range 3 * breakerAfter {
			if got := r.confirm(r.create()); got.Payment.Reason != journal.ReasonNotSent {
				t.Fatalf("got %+v", got)
			}
		}
		if refusal, ok := r.node.Refused(gate.Confirm); ok || !r.node.Status().Core.Reachable {
			t.Errorf("Refused returned %+v, %v", refusal, ok)
		}
	})
}

func TestClose_LetsCallsFinishAndCommitsThem(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.cfg.Gate.Limit = 1
		r.core.script = func(Debit) script { return script{work: 2 * time.Second} }
		r.boot()
		x, queued := r.create(), r.create()
		var wg sync.WaitGroup
		wg.Go(func() {
			if got := r.confirm(x); got.Payment.State != journal.StateSettled {
				t.Errorf("got %v", got.Payment.State)
			}
		})
		time.Sleep(100 * time.Millisecond)
		wg.Go(func() {
			if _, err := r.node.Confirm(queued); !errors.Is(err, ErrClosed) {
				t.Errorf("got %v", err)
			}
		})
		time.Sleep(100 * time.Millisecond)
		if err := r.node.Close(); err != nil {
			t.Error(err)
		}
		wg.Wait()
		r.open = false
		r.is(x, journal.StateSettled, 1)
		r.is(queued, journal.StateReceived, 0)
	})
}

func TestClose_EndsCallsThatHang(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{lose: true} }
		r.boot()
		x, y := r.create(), r.create()
		x.Budget, y.Budget = 30*time.Second, 30*time.Second
		var wg sync.WaitGroup
		wg.Go(func() { r.node.Confirm(x) })
		time.Sleep(100 * time.Millisecond)
		r.log.hold()
		wg.Go(func() { r.node.Confirm(y) })
		synctest.Wait()
		start := time.Now()
		r.node.Close()
		r.open = false
		if took := time.Since(start); took > r.node.cfg.CloseWait+3*time.Second {
			t.Errorf("Close took %v", took)
		}
		wg.Wait()
	})
}

func TestEverythingIsBounded_Callers(t *testing.T) {
	t.Parallel()
	withNode(t, func(t *testing.T, r *testNode) {
		r.start() // there is no leader, so everybody waits
		var wg sync.WaitGroup
		for range CommandsMax {
			wg.Go(func() {
				if _, err := r.node.Submit(expireCall(nil).cmd, time.Now().Add(time.Second)); !errors.Is(err, ErrNoLeader) {
					t.Errorf("got %v", err)
				}
			})
		}
		synctest.Wait()
		if _, err := r.node.Submit(expireCall(nil).cmd, time.Now().Add(time.Second)); !errors.Is(err, ErrOverloaded) {
			t.Errorf("got %v", err)
		}
		x := r.create()
		if got, err := r.node.Confirm(x); !errors.Is(err, ErrOverloaded) || got.Refusal != nil {
			t.Errorf("got %v", err)
		}
		wg.Wait()
		if n := r.node.inbox.callers.Load(); n != 0 {
			t.Errorf("%d callers are still counted at the end", n)
		}
	})
}

func TestEverythingIsBounded_FollowersAndWaiters(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.cfg.Gate.Limit = 1
		r.core.script = func(Debit) script { return script{work: 5 * time.Second} }
		r.boot()
		first, x := r.create(), r.create()
		var wg sync.WaitGroup
		wg.Go(func() { r.confirm(first) })
		time.Sleep(10 * time.Millisecond)
		for range FollowersMax + 4 {
			wg.Go(func() { r.confirm(x) })
		}
		time.Sleep(10 * time.Millisecond)
		followers := make(chan int, 1)
		r.node.inbox.do(func(l *leader) { followers <- len(l.confirmations[x.Payment].duplicates) })
		if n := <-followers; n != FollowersMax {
			t.Errorf("%d calls wait for the first one's outcome, want %d", n, FollowersMax)
		}
		wg.Wait()
		if n := r.node.watch.waiters.Load(); n != 0 {
			t.Errorf("%d waiters are left", n)
		}
		for i := range r.node.watch.shards {
			if n := len(r.node.watch.shards[i].by); n != 0 {
				t.Errorf("shard %d still holds %d payments", i, n)
			}
		}
	})
}

func TestEverythingIsBounded_AnEntryHoldsAtMost64KiB(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.boot()
		r.log.hold()
		var wg sync.WaitGroup
		for range 3000 {
			wg.Go(func() {
				cmd := expireCall(make([]journal.PaymentID, 30)).cmd
				if _, err := r.node.Submit(cmd, time.Now().Add(30*time.Second)); err != nil {
					t.Error(err)
				}
			})
		}
		time.Sleep(time.Second)
		if entries, commits := r.log.proposed(); len(entries)-commits != 2 {
			t.Errorf("%d entries are in flight, want 2", len(entries)-commits)
		}
		r.log.release()
		wg.Wait()
		entries, _ := r.log.proposed()
		for _, e := range entries {
			var b journal.Batch
			if err := b.UnmarshalVT(e); err != nil || len(e) > 64<<10 || len(b.Commands) > EntryCommandsMax {
				t.Errorf("an entry of %d bytes and %d commands: %v", len(e), len(b.Commands), err)
			}
		}
	})
}

// If more payments have expired than one command can name, the next command follows at once.
func TestExpire_RepeatsUntilAllExpiredPaymentsAreMarked(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.boot()
		var all []Confirmation
		for range 3000 {
			all = append(all, r.create())
		}
		time.Sleep(15*time.Minute + time.Second)
		for _, x := range all {
			if got := r.state(x); got != journal.StateExpired {
				t.Fatalf("it is %v", got)
			}
		}
	})
}

func TestMetrics_PassTheLinter(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		registry := prometheus.NewPedanticRegistry()
		r.cfg.Registerer = registry
		r.boot()
		r.confirm(r.create())
		problems, err := testutil.GatherAndLint(registry)
		if err != nil || len(problems) > 0 {
			t.Errorf("%v, %v", problems, err)
		}
		if n, err := testutil.GatherAndCount(registry, "netbank_journal_disk_free_bytes", "netbank_journal_disk_low_bytes"); err != nil || n != 2 {
			t.Errorf("%d metrics of the disk, %v", n, err)
		}
		if n, err := testutil.GatherAndCount(registry); err != nil || n < 50 {
			t.Errorf("%d metrics, %v", n, err)
		}
		r.node.Close()
		r.open = false
		if n, err := testutil.GatherAndCount(registry); err != nil || n != 0 {
			t.Errorf("%d metrics after Close, %v", n, err)
		}
	})
}

func TestRefused_AllocatesNothing(t *testing.T) {
	var n Node
	for class := range n.shedding {
		n.shedding[class].Store(packRefusal(gate.Breaker, time.Second))
	}
	if allocs := testing.AllocsPerRun(100, func() { n.Refused(gate.Confirm) }); allocs != 0 {
		t.Errorf("%v allocations", allocs)
	}
	if r, ok := n.Refused(gate.SignIn); !ok || r.Reason != gate.Breaker || r.RetryAfter != time.Second {
		t.Errorf("got %+v, %v", r, ok)
	}
	n.shedding[gate.Express].Store(packRefusal(gate.Admitted, 0))
	if _, ok := n.Refused(gate.Express); ok {
		t.Error("refused although admitted")
	}
}

func TestPrune_DoesNotWaitAnHourOnADiskThatRunsOut(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.boot()
		old := r.create()
		r.put(&journal.Command{Body: &command.Command_CancelPayment{CancelPayment: &command.CancelPayment{PaymentId: old.Payment[:]}}})
		r.idleFor(PaymentsKept + time.Hour)
		for _, tenth := range []int64{0, 6 << 30} {
			r.log.diskWarn.Store(tenth)
			time.Sleep(2 * pruneShortEvery)
			if pruned := r.state(old) == journal.StateNone; pruned != (tenth > 0) {
				t.Errorf("with a tenth of %d bytes, pruned: %v", tenth, pruned)
			}
		}
	})
}

func TestPrune_KeepsUpWithABusyBankBetweenTicks(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.cfg.Replica.Limits = journal.DefaultLimits()
		r.cfg.Replica.Limits.PruneRecords = 2
		r.disk.machine = journal.New(journal.NewMemoryStore(), r.cfg.Replica.Limits)
		for _, b := range r.puts {
			if _, err := r.disk.apply(0, b, nil); err != nil {
				t.Fatal(err)
			}
		}
		r.boot()
		old := make([]Confirmation, 100)
		for i := range old {
			old[i] = r.create()
			r.put(&journal.Command{Body: &command.Command_CancelPayment{CancelPayment: &command.CancelPayment{PaymentId: old[i].Payment[:]}}})
		}
		left := func() (n int) {
			for _, x := range old {
				if r.state(x) != journal.StateNone {
					n++
				}
			}
			return n
		}
		r.idleFor(PaymentsKept + time.Hour)
		for end := time.Now().Add(2 * pruneEvery); r.state(old[0]) != journal.StateNone && time.Now().Before(end); {
			time.Sleep(coarseTick)
		}
		before, began := left(), time.Now()
		const added = 20
		for range added {
			r.confirm(r.create())
		}
		ticks := int(time.Since(began)/coarseTick) + 1
		if dropped := before - left(); dropped < added || 2*ticks >= added {
			t.Errorf("%d of %d payments were dropped while %d were added, in %d ticks", dropped, before, added, ticks)
		}
	})
}
