package cluster

import (
	"math"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// loseDebit has the leader grant and send a payment that never reaches the core, and kills the leader. It returns a time
// just before the grant.
func (r *testCluster) loseDebit(x Confirmation) time.Time {
	r.core.script = func(Debit) script { return script{lose: true} }
	granted, leader := time.Now(), r.nodes[0]
	r.died.Go(func() { leader.Confirm(x) })
	time.Sleep(10 * time.Millisecond)
	r.kill(0)
	return granted
}

// reversedOnTime checks that a payment waits for as long as rule 2 demands, and hardly longer.
func (r *testCluster) reversedOnTime(x Confirmation, granted time.Time) {
	r.t.Helper()
	time.Sleep(time.Until(granted.Add(silenceDefault)))
	r.is(x, journal.StateAuthorised, 0)
	time.Sleep(resolveAfterDefault - resolveMargin - silenceDefault)
	if state := r.state(x); state != journal.StateAuthorised && state != journal.StateInDoubt {
		r.t.Errorf("while a slow clock may still wait for the core, the payment is %v", state)
	}
	time.Sleep(resolveMargin + 3*resolveScan)
	r.is(x, journal.StateRejected, 0)
}

// restart kills a node, and gives its next process time to hear from the others.
func (r *testCluster) restart(i int) {
	if !r.dead[i].Load() {
		r.kill(i)
	}
	r.bootNode(i)
	time.Sleep(time.Second)
}

// No process that saw the grant is left when its time is over.
func TestRule2_AgeOfAGrantSurvivesTheRestartOfEveryNode(t *testing.T) {
	withCluster(t, func(t *testing.T, r *testCluster) {
		x := r.order()
		granted := r.loseDebit(x)
		r.lead(1)
		time.Sleep(3 * time.Second)
		r.restart(0)
		r.restart(2)
		r.lead(2)
		r.restart(1)
		r.lead(1)
		r.reversedOnTime(x, granted)
	})
}

func TestRule2_RestartedLeaderLearnsTheAgeOfAGrantFromItsFollowers(t *testing.T) {
	withCluster(t, func(t *testing.T, r *testCluster) {
		x := r.order()
		granted := r.loseDebit(x)
		time.Sleep(8 * time.Second)
		r.restart(0)
		r.lead(0)
		r.reversedOnTime(x, granted)
	})
}

// The followers have the leader's last entry, but learn only after a long election that it is committed.
func TestRule2_NewLeaderCountsFromWhenItStoredTheGrant(t *testing.T) {
	withCluster(t, func(t *testing.T, r *testCluster) {
		x := r.order()
		r.members[1].lag.Store(int64(5 * time.Second))
		r.members[2].lag.Store(int64(5 * time.Second))
		time.Sleep(10 * time.Millisecond)
		granted := r.loseDebit(x)
		time.Sleep(4 * time.Second)
		r.lead(1)
		r.reversedOnTime(x, granted)
	})
}

// All nodes are restarted with clocks that are an hour ahead, and the journal's time follows them.
func TestRule2_JumpOfTheJournalsTimeDoesNotShortenTheWait(t *testing.T) {
	withCluster(t, func(t *testing.T, r *testCluster) {
		x := r.order()
		granted := r.loseDebit(x)
		r.clockWasWrong.Store(true)
		r.kill(1)
		r.kill(2)
		for i := range r.members {
			r.walls[i].set(time.Hour)
			r.bootNode(i)
		}
		r.lead(1)
		if ahead := r.nodes[1].clock.now().Time().Sub(granted); ahead < time.Hour {
			t.Fatalf("the journal's time has advanced by only %v", ahead)
		}
		r.reversedOnTime(x, granted)
	})
}

func TestRule2_ScanThatIsHeldUpDoesNotDateAGrantTooEarly(t *testing.T) {
	withCluster(t, func(t *testing.T, r *testCluster) {
		x := r.order()
		r.members[1].freeze(5 * time.Second)
		time.Sleep(4 * time.Second)
		granted := r.loseDebit(x)
		r.members[1].install()
		time.Sleep(2 * time.Second)
		r.lead(1)
		r.reversedOnTime(x, granted)
	})
}

func TestRule2_OnlyAGreaterAgeOfTheSameGrantIsAdopted(t *testing.T) {
	f := func(change func(*wire.GrantAge), want time.Duration) {
		t.Helper()
		withNode(t, func(t *testing.T, r *testNode) {
			x := r.orphan()
			r.boot()
			time.Sleep(time.Second)
			p, _, _ := r.node.Payment(x.Payment)
			grantedBy := func() time.Duration {
				r.node.resolver.mu.Lock()
				defer r.node.resolver.mu.Unlock()
				return r.node.resolver.pending[x.Payment].grantedBy
			}
			before := grantedBy()
			told := &wire.GrantAge{Payment: x.Payment[:], GrantedMs: int64(p.Granted), AgeUs: stream.Micros(10240 * time.Millisecond)}
			change(told)
			r.node.resolver.learnAges([]*wire.GrantAge{told})
			switch got := grantedBy(); {
			case want == 0 && got != before:
				t.Errorf("%v made the grant %v older", told, before-got)
			case want != 0 && r.node.clock.elapsed()-got != want:
				t.Errorf("the grant's age is %v, want %v", r.node.clock.elapsed()-got, want)
			}
		})
	}
	f(func(*wire.GrantAge) {}, 10240*time.Millisecond)
	f(func(g *wire.GrantAge) { g.AgeUs = 1 }, 0)
	f(func(g *wire.GrantAge) { g.AgeUs = math.MinInt64 }, 0)
	f(func(g *wire.GrantAge) { g.GrantedMs++ }, 0)
	f(func(g *wire.GrantAge) { g.Payment = g.Payment[1:] }, 0)
	f(func(g *wire.GrantAge) { g.Payment = make([]byte, len(g.Payment)) }, 0)
}
