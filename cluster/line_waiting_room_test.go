package cluster

import (
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
	"netbank/internal/waiting/pacing"
)

// withLine is withWorkers with a waiting line, a core that is known to be fast, and nodes that can check two passwords a
// second each.
func withLine(t *testing.T, f func(t *testing.T, r *testCluster), options ...func(*testNode)) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestCluster(t, func(r *testNode) {
			r.cfg.Line, r.cfg.SignIns = true, func() float64 { return 2 }
			for _, option := range options {
				option(r)
			}
		})
		defer r.close()
		r.addWorkers()
		r.lead(0)
		time.Sleep(time.Second) // until the leader knows how many flows each node has let in so far
		put := &command.PutPolicy{Shares: []uint32{0, 0, 100, 50, 0}, CoreCapacity: new(uint32(65)), Reason: "a fast core", Operator: "ann", Detail: "capacity"}
		if got, err := r.nodes[0].Submit(&journal.Command{Body: &command.Command_PutPolicy{PutPolicy: put}}, time.Now().Add(time.Second)); err != nil || got.Verdict != journal.Done {
			t.Fatalf("%v, %v", got.Verdict, err)
		}
		time.Sleep(2 * coarseTick)
		f(t, r)
	})
}

// flows lets n flows come in at every living node.
func (r *testCluster) flows(n int) {
	for i, node := range r.nodes {
		for range n {
			if !r.dead[i].Load() {
				node.FlowBegan()
			}
		}
	}
}

// stands checks that every living node considers the line closed, or open.
func (r *testCluster) stands(closed bool) {
	r.t.Helper()
	for i, n := range r.nodes {
		if !r.dead[i].Load() && n.Line().Closed != closed {
			r.t.Errorf("node %d: closed is %v, want %v", i+1, n.Line().Closed, closed)
		}
	}
}

// somewhere returns a random living node.
func (r *testCluster) somewhere(rng *rand.Rand) *Node {
	for {
		if i := rng.IntN(len(r.nodes)); !r.dead[i].Load() {
			return r.nodes[i]
		}
	}
}

func arrival(id journal.PaymentID) *journal.Command {
	return &journal.Command{Body: &command.Command_Arrive{Arrive: &command.Arrive{PaymentId: id[:]}}}
}

// arrives takes a place in the line for a payment, at any node.
func arrives(t *testing.T, n *Node, id journal.PaymentID) {
	t.Helper()
	if res, err := n.Submit(arrival(id), time.Now().Add(5*time.Second)); err != nil || res.Verdict != journal.Done {
		t.Errorf("arrive: %v, %v", res.Verdict, err)
	}
}

func admission(id journal.PaymentID) *journal.Command {
	return &journal.Command{Body: &command.Command_Enter{Enter: &command.Enter{PaymentId: id[:]}}}
}

func TestLine_WritesNothingToTheJournalWhileNobodyWaits(t *testing.T) {
	withLine(t, func(t *testing.T, r *testCluster) {
		r.group.mu.Lock()
		before := len(r.group.entries)
		r.group.mu.Unlock()
		for range 30 { // five flows a second, of ten that can be served
			r.flows(1)
			time.Sleep(time.Second)
		}
		r.group.mu.Lock()
		defer r.group.mu.Unlock()
		if grown := len(r.group.entries) - before; grown > 0 {
			t.Errorf("%d entries were written", grown)
		}
		r.stands(false)
	})
}

// TestFairLine_SurvivesLostLeadersAndWorkers lets customers come to the line at all nodes and ask for their
// turns at other ones, while a leader and a worker die. All of them must get in, in the order of their places, and no
// faster than they can be served.
func TestFairLine_SurvivesLostLeadersAndWorkers(t *testing.T) {
	withLine(t, func(t *testing.T, r *testCluster) {
		rng := rand.New(rand.NewPCG(1, 2))
		r.flows(10)
		time.Sleep(2 * time.Second)
		r.stands(true)
		const people = 90
		var waiting []journal.PaymentID
		places := map[journal.PaymentID]journal.Millis{}
		for range people {
			x := r.order()
			n := r.somewhere(rng)
			arrives(t, n, x.Payment)
			p, ok, err := n.Place(x.Payment, true)
			if !ok || err != nil {
				t.Fatalf("no place: %v", err)
			}
			n.LookedIn(saleLane, x.Payment, p.At, time.Minute)
			if !p.Called && p.Ahead > len(waiting) {
				t.Errorf("%d are ahead of a customer who came after %d", p.Ahead, len(waiting))
			}
			waiting, places[x.Payment] = append(waiting, x.Payment), p.At
		}
		began := time.Now()
		highest := make([]journal.Millis, len(r.nodes))
		for turn := 0; len(waiting) > 0 && time.Since(began) < 5*time.Minute; turn++ {
			switch turn {
			case 10:
				r.kill(0)
				r.lead(1)
				time.Sleep(500 * time.Millisecond)
				if l := r.nodes[1].Line(); !l.Closed || l.Waiting == 0 {
					t.Errorf("customers are waiting, but the next leader's line is %+v", l)
				}
			case 20:
				r.kill(4)
			}
			time.Sleep(200 * time.Millisecond)
			for i, n := range r.nodes {
				w := n.Line().Watermark
				if !r.dead[i].Load() && w < highest[i] {
					t.Fatalf("the watermark at node %d goes back from %d to %d", i+1, highest[i], w)
				}
				highest[i] = max(highest[i], w)
			}
			waiting = r.takeTurns(rng, waiting, places)
		}
		if len(waiting) > 0 {
			t.Fatalf("%d of %d customers were never let in", len(waiting), people)
		}
		if took := time.Since(began); took < (people-20)*time.Second/10 {
			t.Errorf("%d customers were let in within %v, but only ten a second can be served", people, took)
		}
		time.Sleep(5 * time.Second)
		r.stands(false)
	})
}

// A visitor without a payment sees the same number of people ahead at every node, whether or not it has a journal, and
// nobody who came later among them.
func TestFairLine_AVisitorSeesTheSamePlaceEverywhere(t *testing.T) {
	withLine(t, func(t *testing.T, r *testCluster) {
		r.flows(10)
		time.Sleep(2 * time.Second)
		r.stands(true)
		came := func(people int) {
			for range people {
				arrives(t, r.nodes[0], r.order().Payment)
			}
			time.Sleep(200 * time.Millisecond)
		}
		came(30)
		visit := r.nodes[0].clock.now()
		time.Sleep(200 * time.Millisecond)
		came(30)
		// The line moves ten times a second, and followers apply each move later than the leader. So compare at rest.
		r.members[0].hold(true)
		defer r.members[0].hold(false)
		time.Sleep(lineMoveEvery)
		want := r.nodes[0].Ahead(visit)
		for i, n := range r.nodes {
			if got := n.Ahead(visit); got != want || got == 0 || got > 30 {
				t.Errorf("node %d: %d people are ahead of a visitor, want %d as at the leader, and 1 to 30", i+1, got, want)
			}
		}
	})
}

// Customers who come in while there is no leader pay after the election. Nobody counted them, and as many again were let
// in.
func TestLine_CustomersWhoCameBetweenTwoLeadersCount(t *testing.T) {
	f := func(without time.Duration, closes bool) {
		t.Helper()
		withLine(t, func(t *testing.T, r *testCluster) {
			r.kill(0)
			time.Sleep(time.Second)
			r.flows(12)
			time.Sleep(without)
			r.lead(1)
			time.Sleep(2 * time.Second)
			r.stands(closes)
		})
	}
	f(time.Second, true)
	f(time.Minute, false) // by then, they have left
}

// Operators who want no line restart all nodes without it, and may do so while customers wait. Nobody would ever call
// these, or open the line.
func TestLine_ALeaderWithoutALineLetsEverybodyIn(t *testing.T) {
	withLine(t, func(t *testing.T, r *testCluster) {
		r.flows(10)
		time.Sleep(2 * time.Second)
		r.stands(true)
		var last Confirmation
		for range 30 {
			last = r.order()
			arrives(t, r.nodes[0], last.Payment)
		}
		r.kill(1)
		r.cfg.Line = false
		r.bootNode(1)
		time.Sleep(time.Second)
		r.kill(0)
		r.lead(1)
		time.Sleep(time.Second)
		r.stands(false)
		if res, err := r.nodes[2].Submit(admission(last.Payment), time.Now().Add(5*time.Second)); err != nil || res.Verdict != journal.Done {
			t.Errorf("the last one in line: %v, %v", res.Verdict, err)
		}
	})
}

// When the operators want the line again, the journal still has the places of those who came in meanwhile. In the next
// crowd, the leader took them for customers who had been called: it waited for them, or thought that few of those called
// come, and called too many.
func TestLine_PlacesFromATimeWithoutALineAreNotCalled(t *testing.T) {
	f := func(commit time.Duration) {
		t.Helper()
		withNode(t, func(t *testing.T, r *testNode) {
			r.cfg.Line, r.cfg.SignIns, r.commit = true, func() float64 { return 10 }, commit
			r.boot()
			crowd := func(people int) (waiting []journal.PaymentID) {
				for range 50 {
					r.node.FlowBegan()
				}
				time.Sleep(time.Second)
				var came sync.WaitGroup
				for range people {
					id := r.create().Payment
					came.Go(func() {
						arrives(t, r.node, id)
						p, _, _ := r.node.Place(id, true)
						r.node.LookedIn(saleLane, id, p.At, time.Minute)
					})
					waiting = append(waiting, id)
					time.Sleep(time.Millisecond)
				}
				came.Wait()
				return waiting
			}
			crowd(1000)
			for _, line := range []bool{false, true} {
				r.kill()
				r.cfg.Line = line
				r.boot()
				time.Sleep(2 * time.Minute)
			}
			const people = 400
			waiting := crowd(people)
			for began := time.Now(); time.Since(began) < 15*time.Second; time.Sleep(time.Second) {
				waiting = slices.DeleteFunc(waiting, func(id journal.PaymentID) bool {
					if p, _, _ := r.node.Place(id, true); !p.Called {
						return false
					}
					res, err := r.node.Submit(admission(id), time.Now().Add(5*time.Second))
					return err == nil && res.Verdict == journal.Done
				})
			}
			if called := people - r.node.Line().Waiting; called < 100 || called > 200 {
				t.Errorf("with commits of %v, %d were called within 15 s; ten a second can be served", commit, called)
			}
		})
	}
	f(time.Millisecond)
	f(30 * time.Millisecond)
}

// takeTurns lets every customer who is not in yet ask once, at any node.
func (r *testCluster) takeTurns(rng *rand.Rand, waiting []journal.PaymentID, places map[journal.PaymentID]journal.Millis) (left []journal.PaymentID) {
	r.t.Helper()
	for _, id := range waiting {
		n := r.somewhere(rng)
		p, ok, err := n.Place(id, false)
		if err != nil || !ok {
			left = append(left, id) // the node is behind, or can ask no other node
			continue
		}
		if p.At != places[id] {
			r.t.Fatalf("a place has moved from %d to %d", places[id], p.At)
		}
		res, err := n.Submit(admission(id), time.Now().Add(5*time.Second))
		if err != nil {
			left = append(left, id)
			continue
		}
		closed := n.Line().Closed
		if p.Called && res.Verdict != journal.Done && res.Verdict != journal.NotAllowed { // not let in at once
			r.t.Fatalf("a customer who was called got the verdict %v", res.Verdict)
		}
		if res.Verdict != journal.Done {
			left = append(left, id)
			continue
		}
		for other, at := range places {
			if q, ok := r.anyPlace(other); closed && ok && at < places[id] && !q.Called {
				r.t.Fatalf("the customer with the place %d was let in before the one with %d was called", places[id], at)
			}
		}
	}
	return left
}

// anyPlace looks up a place at the leader.
func (r *testCluster) anyPlace(id journal.PaymentID) (journal.Place, bool) {
	for _, n := range r.nodes {
		if n.Leading() {
			p, ok, _ := n.Place(id, false)
			return p, ok
		}
	}
	return journal.Place{}, false
}

func TestEverythingIsBounded_ImpossibleHeartbeatsAreRefused(t *testing.T) {
	f := func(h *wire.Heartbeat) {
		t.Helper()
		fs := &followerSession{flows: flowCount{reported: 5}, hasHeartbeat: true}
		if err := fs.handleHeartbeat(h, 0); !errors.Is(err, stream.ErrFrame) || fs.flows.reported != 5 || fs.signIns != 0 {
			t.Errorf("%v was accepted: %v", h, err)
		}
	}
	f(&wire.Heartbeat{Flows: 4})
	f(&wire.Heartbeat{Flows: 6, SignIns: math.NaN()})
	f(&wire.Heartbeat{Flows: 6, SignIns: math.Inf(1)})
	f(&wire.Heartbeat{Flows: 6, SignIns: -1})
	line := func(w *wire.Line) {
		t.Helper()
		if l, err := decodeLine(w, nil); !errors.Is(err, stream.ErrFrame) {
			t.Errorf("%v was accepted: %+v, %v", w, l, err)
		}
	}
	line(&wire.Line{PerSecond: math.NaN()})
	line(&wire.Line{PerSecond: 1, Then: math.Inf(1)})
	line(&wire.Line{PerSecond: 1, SlowForMs: -1})
	line(&wire.Line{PerSecond: 1, SlowForMs: math.MaxInt64})
	want := Line{Closed: true, Watermark: 7, Waiting: 3, Pace: pacing.Pace{PerSecond: 2, Guessed: true, SlowFor: time.Minute, Then: 5}}
	if got, err := decodeLine(encodeLine(&want), nil); err != nil || got != want {
		t.Errorf("%+v became %+v, %v", want, got, err)
	}
}

// Customers whose confirmation is refused have reached it, too. If only successful ones counted, the more were refused,
// the more would be let in.
func TestLine_RefusedConfirmationsCountAsReached(t *testing.T) {
	f := func(flows, paid, refused, tries int, least, most float64) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			r := newTestNode(t)
			defer r.close()
			r.cfg.Line, r.cfg.Gate.Limit = true, 1
			slow := false
			r.core.script = func(Debit) script {
				if slow {
					return script{work: 5 * time.Second}
				}
				return script{work: time.Millisecond}
			}
			r.boot()
			for range flows {
				r.node.FlowBegan()
			}
			time.Sleep(time.Second)
			for range paid {
				r.confirm(r.create())
			}
			slow = true
			var inside sync.WaitGroup
			first := r.create()
			inside.Go(func() { r.confirm(first) })
			time.Sleep(time.Second)
			for range refused {
				x := r.create()
				x.Budget = 2 * time.Millisecond
				for range tries {
					if got, err := r.node.Confirm(x); err != nil || got.Refusal == nil {
						t.Fatalf("%+v, %v", got.Refusal, err)
					}
				}
			}
			inside.Wait()
			time.Sleep(30 * time.Second)
			if goOn := r.node.Status().Line.Room.GoOn; goOn < least || goOn > most {
				t.Errorf("%d customers came in, %d paid and %d were refused %d times: the share that confirms is estimated at %.2f, want %.2f to %.2f", flows, paid, refused, tries, goOn, least, most)
			}
		})
	}
	f(1000, 100, 600, 1, 0.6, 0.8)
	f(1000, 100, 400, 2, 0.4, 0.6) // a repeated attempt comes from the same customer
}

// Only an answer shows that a core which had stopped answering is back. While everybody waits in line, nobody asks it. So
// the line must go on, if slowly, or it would stand still for ever.
func TestFairLine_MovesOnWhenNobodyIsLeftToAskTheCore(t *testing.T) {
	withLine(t, func(t *testing.T, r *testCluster) {
		r.core.script = func(Debit) script {
			time.Sleep(time.Second) // for a connection that does not come
			return script{notSent: true}
		}
		r.flows(10)
		time.Sleep(2 * time.Second)
		r.stands(true)
		inside := r.order()
		var asks sync.WaitGroup
		asks.Go(func() { r.confirmAt(1, inside) })
		time.Sleep(500 * time.Millisecond)
		var last Confirmation
		for range 10 {
			last = r.order()
			arrives(t, r.nodes[0], last.Payment)
		}
		asks.Wait()
		time.Sleep(coarseTick) // for the status
		if !r.nodes[0].Status().Gate.Stalled {
			t.Error("the core does not count as stalled, so this test checks nothing")
		}
		time.Sleep(30 * time.Second)
		if p, ok, err := r.nodes[0].Place(last.Payment, true); !ok || err != nil || !p.Called {
			t.Errorf("after half a minute, the last of ten has the place %+v (%v, %v)", p, ok, err)
		}
	})
}
