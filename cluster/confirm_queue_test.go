package cluster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/stream/wire"
)

// queueRig is a bank of three coordinators and two workers with a line. Its core has one seat, and takes a second for a debit.
type queueRig struct {
	*testCluster
	callers sync.WaitGroup
}

// queuedCall is a confirmation in the queue. Its other fields are valid once done is closed.
type queuedCall struct {
	Confirmation
	done  chan struct{}
	got   Confirmed
	err   error
	ended time.Time
}

func withQueue(t *testing.T, f func(t *testing.T, r *queueRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &queueRig{testCluster: newTestCluster(t, func(n *testNode) {
			n.cfg.Line, n.cfg.CacheEntries, n.cfg.Gate = true, testCacheEntries, gate.Config{Limit: 1, Ceiling: 1, ServiceTime: time.Second}
			n.core.script = func(Debit) script { return script{work: time.Second} }
		})}
		defer r.callers.Wait()
		defer r.close()
		r.addWorkers()
		r.lead(0)
		f(t, r)
	})
}

// enqueue confirms a payment at a node in the background.
func (r *queueRig) enqueue(node int, x Confirmation, wait time.Duration) *queuedCall {
	x.Wait = wait
	c, n := &queuedCall{Confirmation: x, done: make(chan struct{})}, r.nodes[node]
	r.callers.Go(func() {
		defer close(c.done)
		c.got, c.err = n.Confirm(x)
		c.ended = time.Now()
	})
	return c
}

// fill queues n new payments, at the given nodes in turn.
func (r *queueRig) fill(n int, nodes ...int) (all []*queuedCall) {
	for i := range n {
		all = append(all, r.enqueue(nodes[i%len(nodes)], r.order(), QueueWaitMax))
	}
	time.Sleep(10 * time.Millisecond)
	return all
}

// submit commits a command at a follower.
func (r *queueRig) submit(cmd *journal.Command) {
	r.t.Helper()
	if got, err := r.nodes[1].Submit(cmd, time.Now().Add(time.Second)); err != nil || got.Verdict != journal.Done {
		r.t.Fatalf("%T: %v, %v", cmd.Body, got.Verdict, err)
	}
}

// length returns the length of the leader's queue, after it was published again.
func (r *queueRig) length() int {
	time.Sleep(coarseTick + 10*time.Millisecond)
	return r.nodes[r.leading()].gateSnapshot.Load().QueuedBy[gate.Confirm]
}

func (r *queueRig) settles(all ...*queuedCall) {
	r.t.Helper()
	for i, c := range all {
		if <-c.done; c.err != nil || c.got.Payment.State != journal.StateSettled {
			r.t.Fatalf("confirmation %d: %v, %v, %v, refusal %v", i, c.err, c.got.Verdict, c.got.Payment.State, c.got.Refusal)
		}
		r.is(c.Confirmation, journal.StateSettled, 1)
	}
}

func TestQueue_ServesInOrderForLongerThanOtherCallsWaitAndTellsTheWait(t *testing.T) {
	withQueue(t, func(t *testing.T, r *queueRig) {
		r.core.script = func(Debit) script { return script{work: 1200 * time.Millisecond} }
		all := r.fill(60, 0, 1, 3)
		time.Sleep(10 * time.Second)
		asked, told := time.Now(), map[int]time.Duration{}
		for node, i := range []int{15, 25, 35, 45, 59} {
			place, err := r.nodes[node].AwaitQueued(all[i].Payment, 0)
			if told[i] = place.Expected; err != nil || !place.Waits {
				t.Fatalf("node %d: %+v, %v", node+1, place, err)
			}
		}
		r.settles(all...)
		for i := 1; i < len(all); i++ {
			if all[i].ended.Before(all[i-1].ended) {
				t.Errorf("confirmation %d has overtaken another", i)
			}
		}
		for i, expected := range told {
			if waited := all[i].ended.Sub(asked); (waited - expected).Abs() > 2*time.Second+waited/5 {
				t.Errorf("confirmation %d was told %v and took %v", i, expected, waited)
			}
		}
	})
}

func TestQueue_CodeThatWaitsIsRefusedAtOnceForAnotherPayment(t *testing.T) {
	withQueue(t, func(t *testing.T, r *queueRig) {
		all := r.fill(5, 0, 1)
		second := r.order()
		second.Customer, second.SessionEpoch, second.Proof = all[4].Customer, all[4].SessionEpoch, all[4].Proof
		asked := time.Now()
		c := r.enqueue(3, second, time.Minute)
		if <-c.done; c.got.Verdict != journal.FactorUsed || c.ended.Sub(asked) > time.Second {
			t.Errorf("after %v: %v, %v", c.ended.Sub(asked), c.got.Verdict, c.err)
		}
		r.settles(all...)
		r.is(second, journal.StateReceived, 0)
	})
}

func TestQueue_SessionCountsAsOfTheClick(t *testing.T) {
	withQueue(t, func(t *testing.T, r *queueRig) {
		time.Sleep(time.Second) // the leader learns the versions of the others
		r.fill(5, 0)
		x := r.order()
		x.SessionExpires = r.nodes[1].Now() + 1000
		r.settles(r.enqueue(1, x, time.Minute))
	})
}

func TestRefusedMeansNotCharged_CancelledOrExpiredPaymentLeavesTheQueue(t *testing.T) {
	for _, node := range []int{0, 1, 3} {
		withQueue(t, func(t *testing.T, r *queueRig) {
			r.core.script = func(Debit) script { return script{work: 9 * time.Second} }
			r.fill(1, 0)
			cancelled := r.fill(1, node)[0]
			r.lasts = 2 * time.Second
			expired := r.fill(1, node)[0]
			f := func(want int) {
				t.Helper()
				if got := r.length(); got != want {
					t.Fatalf("node %d: %d wait, want %d", node+1, got, want)
				}
			}
			f(2)
			r.submit(&journal.Command{Body: &command.Command_CancelPayment{CancelPayment: &command.CancelPayment{PaymentId: cancelled.Payment[:]}}})
			f(1)
			<-expired.done
			f(0)
			time.Sleep(time.Minute)
			r.is(cancelled.Confirmation, journal.StateCancelled, 0)
			r.is(expired.Confirmation, journal.StateExpired, 0)
		})
	}
}

func TestOutMeansOut_QueuedConfirmationOfAnEndedSessionChargesNothing(t *testing.T) {
	f := func(asked bool, end func(customer uint64) *journal.Command) {
		t.Helper()
		withQueue(t, func(t *testing.T, r *queueRig) {
			time.Sleep(time.Second)
			r.fill(5, 0)
			for _, c := range r.fill(3, 0, 1, 3) {
				r.submit(end(uint64(c.Customer)))
				if asked && r.nodes[2].Queued(c.Payment) {
					t.Error("its customer is told to wait")
				}
				r.callers.Go(func() {
					if <-c.done; c.got.Verdict != journal.NoSession {
						t.Errorf("%v, %v", c.got.Verdict, c.err)
					}
					r.is(c.Confirmation, journal.StateReceived, 0)
				})
			}
			if n := r.length(); asked && n != 4 {
				t.Errorf("%d wait, want 4", n)
			}
			r.callers.Wait()
		})
	}
	for _, asked := range []bool{false, true} {
		f(asked, func(customer uint64) *journal.Command {
			return &journal.Command{Body: &command.Command_EndSession{EndSession: &command.EndSession{Customer: customer, SessionEpoch: 1}}}
		})
		f(asked, func(customer uint64) *journal.Command {
			block := &command.BlockCustomer{Customer: customer, On: true, Reason: "stolen", Operator: "li"}
			return &journal.Command{Body: &command.Command_BlockCustomer{BlockCustomer: block}}
		})
	}
}

func TestOutMeansOut_NewerSignInKeepsAQueuedConfirmationUntilItSignsOut(t *testing.T) {
	withQueue(t, func(t *testing.T, r *queueRig) {
		time.Sleep(time.Second)
		r.fill(10, 2)
		all := r.fill(6, 0, 1, 3)
		stay, leave := all[:3], all[3:]
		signIn := func(c *queuedCall) {
			r.submit(&journal.Command{Body: &command.Command_SignIn{SignIn: &command.SignIn{Customer: uint64(c.Customer)}}})
		}
		for _, c := range all {
			attempt := &command.Attempt{Customer: uint64(c.Customer), Factor: c.Proof.Factor, Subject: c.Payment[:]}
			r.submit(&journal.Command{Body: &command.Command_Attempt{Attempt: attempt}})
			signIn(c)
		}
		for _, c := range leave {
			r.submit(&journal.Command{Body: &command.Command_EndSession{EndSession: &command.EndSession{Customer: uint64(c.Customer), SessionEpoch: 2}}})
			signIn(c)
		}
		listed := func(calls []*queuedCall, want int) {
			t.Helper()
			for _, c := range calls {
				for i, n := range r.nodes {
					if got, err := n.QueuedOf(c.Customer); err != nil || len(got) != want || want > 0 && got[0].ID != c.Payment {
						t.Errorf("node %d lists %d payments (%v), want %d", i+1, len(got), err, want)
					}
				}
			}
		}
		listed(stay, 1)
		r.lead(1)
		r.settles(stay...)
		listed(all, 0)
		for _, c := range leave {
			if <-c.done; c.got.Verdict != journal.NoSession {
				t.Errorf("%v, %v", c.got.Verdict, c.err)
			}
			r.is(c.Confirmation, journal.StateReceived, 0)
		}
	})
}

func TestRefusedMeansNotCharged_PartnerIsLockedOutWhileItsPaymentIsQueued(t *testing.T) {
	put := func(fingerprints ...[]byte) *journal.Command {
		return &journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{
			Id: 1, Name: "Shop", Fingerprints: fingerprints, RedirectUris: []string{"https://shop.example/back"},
		}}}
	}
	lock := &journal.Command{Body: &command.Command_LockPartner{LockPartner: &command.LockPartner{Partner: 1, On: true, Reason: "fraud", Operator: "li"}}}
	for _, lockOut := range []*journal.Command{put(), lock} {
		withQueue(t, func(t *testing.T, r *queueRig) {
			x, y := r.order(), r.order()
			x.Partner, y.Partner = 1, 1
			r.submit(put(make([]byte, 32)))
			first := r.enqueue(1, x, time.Minute)
			time.Sleep(100 * time.Millisecond)
			second := r.enqueue(3, y, time.Minute)
			r.submit(lockOut)
			r.settles(first)
			if <-second.done; second.got.Verdict != journal.PartnerLocked {
				t.Errorf("%v, %v", second.got.Verdict, second.err)
			}
			r.is(y, journal.StateReceived, 0)
			if !r.nodes[3].LockedOut(1) {
				t.Error("the worker has not heard of it")
			}
		})
	}
}

func TestAtMostOneDebit_QueuedAtThreeNodesTakesOnePlace(t *testing.T) {
	withQueue(t, func(t *testing.T, r *queueRig) {
		r.fill(3, 0)
		x := r.order()
		all := []*queuedCall{r.enqueue(0, x, time.Minute), r.enqueue(1, x, time.Minute), r.enqueue(3, x, time.Minute)}
		if n := r.length(); n != 3 {
			t.Errorf("%d wait, want 3", n)
		}
		r.settles(all...)
	})
}

func TestAtMostOneDebit_QueueSurvivesAChangeOfLeaders(t *testing.T) {
	f := func(nodes []int, change func(r *queueRig)) {
		t.Helper()
		withQueue(t, func(t *testing.T, r *queueRig) {
			all := r.fill(45, nodes...)
			time.Sleep(2 * time.Second)
			last := all[len(all)-1]
			r.callers.Go(func() { // its page never asks to confirm again
				for r.state(last.Confirmation) == journal.StateReceived {
					place, err := r.nodes[4].AwaitQueued(last.Payment, time.Second)
					if err == nil && !place.Waits && r.state(last.Confirmation) == journal.StateReceived {
						t.Error("the confirmation is reported as lost")
						return
					}
				}
			})
			change(r)
			r.settles(all[3:]...)
			r.callers.Wait()
		})
	}
	f([]int{0, 1, 2, 3}, func(r *queueRig) { r.lead(1) })
	f([]int{1, 2, 3}, func(r *queueRig) { r.cut(3) })
	f([]int{1, 2, 3}, func(r *queueRig) {
		r.kill(0)
		time.Sleep(2 * LeaderlessMax)
		r.lead(1)
	})
	f([]int{1, 3, 2}, func(r *queueRig) { // the node of the last one finds the new leader late
		r.leaderUnknown[2].Store(true)
		r.lead(1)
		time.Sleep(time.Second)
		r.leaderUnknown[2].Store(false)
	})
}

func TestQueue_HeldQuestionEndsWithTheOutcome(t *testing.T) {
	for _, node := range []int{0, 2, 4} {
		withQueue(t, func(t *testing.T, r *queueRig) {
			c := r.fill(2, 1)[1]
			place, err := r.nodes[node].AwaitQueued(c.Payment, 10*time.Second)
			told := time.Now()
			if r.settles(c); place.Waits || err != nil || told.Sub(c.ended).Abs() > 100*time.Millisecond {
				t.Errorf("node %d: %+v, %v, %v after the outcome", node+1, place, err, told.Sub(c.ended))
			}
		})
	}
}

func TestQueue_WorkerThatHasCachedAPaymentSeesAnAttemptAtIt(t *testing.T) {
	withQueue(t, func(t *testing.T, r *queueRig) {
		x := r.order()
		for range 3 {
			time.Sleep(time.Second)
			r.nodes[3].CachedPayment(x.Payment)
		}
		r.submit(&journal.Command{Body: &command.Command_Attempt{Attempt: &command.Attempt{
			Customer: uint64(x.Customer), Factor: command.Factor_FACTOR_TOTP, Subject: x.Payment[:],
		}}})
		time.Sleep(CacheTrustedFor)
		if p, _, _ := r.nodes[3].CachedPayment(x.Payment); p.Executor != r.nodes[1].executor {
			t.Errorf("the executor is %+v", p.Executor)
		}
	})
}

func TestEverythingIsBounded_FullQueueOfAWorkerHoldsUpNoOtherCall(t *testing.T) {
	withQueue(t, func(t *testing.T, r *queueRig) {
		r.core.script = func(Debit) script { return script{work: 9 * time.Second} }
		r.fill(1, 0)
		x, worker := r.order(), r.nodes[3]
		for i := range uint32(QueuedMax) { // the journal would refuse them at their turn
			other := x
			binary.BigEndian.PutUint32(other.Payment[12:], 1000+i)
			x.Proof.Step++ // a code waits with one payment only
			r.enqueue(3, other, time.Minute)
		}
		if n := r.length(); n != QueuedMax {
			t.Fatalf("%d wait", n)
		}
		x.Wait = time.Minute
		if _, err := worker.Confirm(x); !errors.Is(err, ErrOverloaded) {
			t.Errorf("one more: %v", err)
		}
		cancel := &journal.Command{Body: &command.Command_CancelPayment{CancelPayment: &command.CancelPayment{PaymentId: x.Payment[:]}}}
		if got, err := worker.Submit(cancel, time.Now().Add(time.Second)); err != nil || got.Verdict != journal.Done || worker.inbox.callers.Load() != 0 {
			t.Errorf("a command: %v, %v, with %d callers", got.Verdict, err, worker.inbox.callers.Load())
		}
	})
}

// A leader of an earlier version says that it has a confirmation, but not how long that waits.
func TestQueue_EarlierLeaderTellsNoWait(t *testing.T) {
	withFakeLeader(t, func(t *testing.T, p *fakeLeader) {
		link, x := <-p.links, p.r.create()
		p.asks.Go(func() {
			link.Send(&wire.Message{Body: &wire.Message_Result{Result: &wire.Result{Id: (<-p.calls).Id, Confirming: true}}})
		})
		if place, err := p.node.AwaitQueued(x.Payment, 0); place != (QueuePlace{Waits: true}) || err != nil {
			t.Errorf("%+v, %v", place, err)
		}
	})
}

// The node repeats a command at the next leader, after its caller may have reused the memory.
func TestSubmit_CommandMayPointIntoMemoryThatIsReused(t *testing.T) {
	withFakeLeader(t, func(t *testing.T, p *fakeLeader) {
		link, id := <-p.links, p.r.create().Payment
		cancel := &journal.Command{Body: &command.Command_CancelPayment{CancelPayment: &command.CancelPayment{PaymentId: id[:]}}}
		p.asks.Go(func() { p.node.Submit(cancel, time.Now().Add(5*time.Second)) })
		first := <-p.calls
		clear(id[:])
		link.Close(errOtherTerm)
		if again := <-p.calls; !bytes.Equal(again.Command, first.Command) {
			t.Errorf("the command has changed from %x to %x", first.Command, again.Command)
		}
	})
}
