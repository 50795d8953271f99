//go:build slow

package cluster

import (
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"netbank/cluster/journal"
)

// While the balancers in front of the bank are restarted, nobody can poll. When the first ones could again, the others
// seemed to have left, and the whole line was called at once.
func TestFairLine_StandsStillWhileNobodyCanPoll(t *testing.T) {
	t.Parallel()
	f := func(outage time.Duration) {
		t.Helper()
		withLine(t, func(t *testing.T, r *testCluster) {
			r.flows(10)
			time.Sleep(2 * time.Second)
			r.stands(true)
			const people, pause = 2000, 10 // seconds between two polls
			var all []journal.PaymentID
			in := make(map[journal.PaymentID]bool)
			looks := func(i int) {
				n := r.nodes[i%len(r.nodes)]
				switch p, _ := r.anyPlace(all[i]); {
				case !p.Called:
					n.LookedIn(saleLane, all[i], p.At, pause*time.Second)
				case !in[all[i]]:
					res, err := n.Submit(admission(all[i]), time.Now().Add(5*time.Second))
					in[all[i]] = err == nil && res.Verdict == journal.Done
				}
			}
			for i := range people {
				all = append(all, r.create().Payment)
				arrives(t, r.nodes[0], all[i])
				looks(i)
			}
			look := func(seconds int) {
				for second := range seconds {
					for i := second % pause; i < people; i += pause {
						looks(i)
					}
					time.Sleep(time.Second)
				}
			}
			look(pause)
			before := r.nodes[0].Line().Waiting
			time.Sleep(outage)
			during := r.nodes[0].Line().Waiting
			look(pause)
			if after := r.nodes[0].Line().Waiting; before-after > 300 || before-after < 50 {
				t.Errorf("of %d people, %d were called while nobody could poll for %v, and %d in the 10 s after that; ten a second can be served", before, before-during, outage, during-after)
			}
		})
	}
	f(20 * time.Second)
	f(50 * time.Second)
}

// TestLine_LeaderLearnsWhatShareOfCalledCustomersCome checks that the leader counts the customers who come, at
// whichever node they come in, and counts each only once.
func TestLine_LeaderLearnsWhatShareOfCalledCustomersCome(t *testing.T) {
	t.Parallel()
	withLine(t, func(t *testing.T, r *testCluster) {
		rng := rand.New(rand.NewPCG(3, 4))
		r.flows(10)
		time.Sleep(2 * time.Second)
		r.stands(true)
		f := func(people int, comes float64, least, most float64) {
			t.Helper()
			var waiting []journal.PaymentID
			places := map[journal.PaymentID]journal.Millis{}
			for range people {
				x := r.order()
				arrives(t, r.somewhere(rng), x.Payment)
				p, ok := r.anyPlace(x.Payment)
				r.somewhere(rng).LookedIn(saleLane, x.Payment, p.At, time.Minute)
				if ok && rng.Float64() < comes {
					waiting, places[x.Payment] = append(waiting, x.Payment), p.At
				}
			}
			for end := time.Now().Add(time.Duration(people) * time.Second / 10); len(waiting) > 0 && time.Now().Before(end); {
				time.Sleep(200 * time.Millisecond)
				waiting = r.takeTurns(rng, waiting, places)
				for id := range places { // customers who took their turns seconds ago open the page again
					if p, ok := r.anyPlace(id); ok && p.Entered > 0 && r.nodes[0].clock.now()-p.Entered > 4000 {
						if _, err := r.somewhere(rng).Submit(admission(id), time.Now().Add(5*time.Second)); err != nil {
							t.Fatal(err)
						}
					}
				}
			}
			if got := r.nodes[0].roomSnapshot.Load(); got.NoShows < least || got.NoShows > most {
				t.Errorf("the leader assumes that %.2f of those called do not come; in fact %.2f of %d came", got.NoShows, comes, people)
			}
		}
		f(80, 1, 0, 0.1)
		f(120, 0.4, 0.1, 0.75)
		f(120, 1, 0, 0.25)
	})
}

// While everybody stays, a line moves as fast as people can be served, however many stand in it and however close
// together.
func TestLine_ACrowdThatStaysIsNotCalledTooFast(t *testing.T) {
	t.Parallel()
	f := func(people, together int) {
		t.Helper()
		withLine(t, func(t *testing.T, r *testCluster) {
			r.flows(10)
			time.Sleep(2 * time.Second)
			r.stands(true)
			places := map[journal.PaymentID]journal.Millis{}
			var all []journal.PaymentID
			for len(all) < people {
				var came sync.WaitGroup
				for range together { // created in the same millisecond
					id := r.create().Payment
					all = append(all, id)
					came.Go(func() {
						time.Sleep(time.Millisecond)
						arrives(t, r.nodes[0], id)
					})
				}
				came.Wait()
				for _, id := range all[len(all)-together:] {
					p, _ := r.anyPlace(id)
					places[id] = p.At
					r.nodes[len(all)/together%len(r.nodes)].LookedIn(saleLane, id, p.At, 10*time.Second)
				}
			}
			const seconds = 15
			called, before, in := 0, 0, map[journal.PaymentID]bool{}
			for second := range seconds + 1 {
				called = 0
				for i, id := range all {
					n := r.nodes[(i/together+1)%len(r.nodes)]
					if p, _ := r.anyPlace(id); !p.Called {
						n.LookedIn(saleLane, id, places[id], time.Second)
						continue
					}
					if called++; !in[id] {
						res, err := n.Submit(admission(id), time.Now().Add(5*time.Second))
						in[id] = err == nil && res.Verdict == journal.Done
					}
				}
				if second == 0 {
					before = called
				}
				time.Sleep(time.Second)
			}
			if called -= before; called > 11*seconds+together {
				t.Errorf("%d of %d people were called within %d s; ten a second can be served, and %d came at a time", called, people, seconds, together)
			}
		})
	}
	f(500, 1)
	f(1000, 25)
	f(6000, 5)
}

// When a node ends, its customers poll again at other nodes, but only when their pages do so. Until then they have not
// left, and the others are not told a shorter wait.
func TestLine_ThoseWhoLookedAtALostNodeHaveNotLeft(t *testing.T) {
	t.Parallel()
	f := func(restarts bool) {
		t.Helper()
		withLine(t, func(t *testing.T, r *testCluster) {
			r.flows(10)
			time.Sleep(2 * time.Second)
			r.stands(true)
			const people, pause = 3000, 40 * time.Second
			for range people {
				x := r.create()
				arrives(t, r.nodes[3], x.Payment)
				p, _ := r.anyPlace(x.Payment)
				r.nodes[3].LookedIn(saleLane, x.Payment, p.At, pause)
			}
			time.Sleep(2 * time.Second)
			r.kill(3)
			if restarts {
				time.Sleep(time.Second)
				r.bootWorker(3)
			}
			for after := 2 * time.Second; after < pause/2; after += 2 * time.Second {
				time.Sleep(2 * time.Second)
				x := r.create() // somebody polls, so there is no outage
				r.nodes[4].LookedIn(saleLane, x.Payment, r.nodes[4].clock.now(), time.Second)
				if line, room := r.nodes[0].Line(), r.nodes[0].roomSnapshot.Load(); room.There < 0.9*float64(line.Waiting) || line.Waiting == 0 {
					t.Fatalf("%v after the node ended (it restarts: %v), %.0f of %d people in line count as there", after, restarts, room.There, line.Waiting)
				}
			}
		})
	}
	f(false)
	f(true)
}

// People who close the page of the line do not poll again. The leader learns this from all nodes, and does not call
// them in vain.
func TestLine_DoesNotWaitForThoseWhoHaveLeft(t *testing.T) {
	t.Parallel()
	withLine(t, func(t *testing.T, r *testCluster) {
		rng := rand.New(rand.NewPCG(5, 6))
		r.flows(10)
		time.Sleep(2 * time.Second)
		r.stands(true)
		const people, stay = 400, 10
		var waiting []journal.PaymentID
		places := map[journal.PaymentID]journal.Millis{}
		for i := range people {
			x, n := r.order(), r.somewhere(rng)
			arrives(t, n, x.Payment)
			p, ok := r.anyPlace(x.Payment)
			if !ok {
				t.Fatal("no place")
			}
			if n.LookedIn(saleLane, x.Payment, p.At, time.Second); i%(people/stay) == people/stay-1 {
				waiting, places[x.Payment] = append(waiting, x.Payment), p.At
			}
		}
		began := time.Now()
		for len(waiting) > 0 && time.Since(began) < time.Minute {
			for _, id := range waiting {
				r.somewhere(rng).LookedIn(saleLane, id, places[id], time.Second)
			}
			time.Sleep(500 * time.Millisecond)
			waiting = r.takeTurns(rng, waiting, places)
		}
		// Ten a second can be served, so all 400 would take 40 seconds; learning from those who do not come, 12.
		if took := time.Since(began); len(waiting) > 0 || took > 8*time.Second {
			t.Errorf("%d of %d who stayed have not come in after %v", len(waiting), stay, took)
		}
	})
}
