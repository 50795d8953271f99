//go:build slow

package cluster

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"netbank/cluster/capacity"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

func TestPrune_DropsWhatIsPastItsRetention(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.boot()
		x := r.create()
		r.confirm(x)
		unpaid := r.create()
		time.Sleep(time.Hour / 2) // it expires
		r.idleFor(PaymentsKept - 150*time.Minute - time.Second)
		time.Sleep(pruneEvery + time.Second) // the leader prunes, an hour before the retention ends
		if p, _, _ := r.node.Payment(x.Payment); p.State != journal.StateSettled || p.Receipt || r.state(unpaid) != journal.StateExpired {
			t.Errorf("before their retention has ended, the payments are %+v and %v", p, r.state(unpaid))
		}
		time.Sleep(3 * time.Hour)
		if p, _, _ := r.node.Payment(x.Payment); p.State != journal.StateSettled || !p.Receipt || r.state(unpaid) != journal.StateNone {
			t.Errorf("after their retention has ended, the payments are %+v and %v", p, r.state(unpaid))
		}
	})
}

func TestPrune_DoesNotCountDowntime(t *testing.T) {
	var wall fakeWallClock
	var slept atomic.Int64
	f := func(name string, down func(r *testNode)) {
		withNode(t, func(t *testing.T, r *testNode) {
			wall.set(0)
			r.cfg.Wall = wall.now
			r.cfg.Suspended = func() time.Duration { return time.Duration(slept.Load()) }
			r.boot()
			x := r.cancelled()
			down(r)
			time.Sleep(pruneEvery + time.Minute)
			if r.state(x) == journal.StateNone {
				t.Errorf("%s: the payment was pruned", name)
			}
		})
	}
	f("really down", func(r *testNode) { r.restartAfter(fiveDays) })
	f("ahead, then corrected and accepted", func(r *testNode) {
		wall.set(fiveDays)
		r.restartAfter(time.Second)
		r.node.inbox.do(func(l *leader) { l.dispatch(expireCall(nil)) })
		time.Sleep(time.Second)
		wall.set(0)
		r.cfg.AcceptClock = true
		r.restartAfter(time.Second)
	})
	f("behind, then ahead", func(r *testNode) {
		wall.set(-time.Hour)
		r.restartAfter(time.Second)
		time.Sleep(time.Second)
		wall.set(fiveDays)
	})
	f("suspended", func(*testNode) {
		time.Sleep(time.Second + time.Millisecond)
		wall.set(fiveDays)
		slept.Add(int64(fiveDays))
	})
}

func TestExpress_TheLimitIsTheLargerOfQuotaAndGrantUnderAnyLoad(t *testing.T) {
	withMandate(t, 100, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		r.allowMandates(2)
		calls := 0
		f := func(grant uint32, load capacity.Load, want int) {
			t.Helper()
			time.Sleep(time.Minute)
			r.nodes[0].SetCapacity(&capacity.Report{At: r.nodes[0].Now(), Grants: []capacity.Grant{{Partner: 1, Rate: grant}}, Load: load})
			taken := 0
			for i := range 10 {
				calls++
				switch got, err := r.nodes[i%5].Express(debit(mandate, strconv.Itoa(calls))); {
				case err == nil && got.Refusal == nil:
					taken++
				case err != nil || got.Refusal.Reason != gate.Quota:
					t.Errorf("%+v, %v", got.Refusal, err)
				}
			}
			if taken != want {
				t.Errorf("with a grant of %d and %+v, %d of 10 debits were taken, want %d", grant, load, taken, want)
			}
		}
		f(0, capacity.Load{}, 2)
		f(1, capacity.Load{}, 2)
		f(1, capacity.Load{Busy: true, CoreBusy: true}, 2)
		f(5, capacity.Load{}, 5)
		f(5, capacity.Load{Busy: true, SignIns: true}, 5)
		f(5, capacity.Load{Busy: true, CoreBusy: true}, 5)
		f(5, capacity.Load{Busy: true, CoreBusy: true, Rates: []capacity.Rate{{Partner: 1, Creates: 2}}}, 3)
	})
}

// A confirmation takes two commits. At a node that does not lead, each of them also travels to the leader and back.
func TestConfirm_TakesNoMoreRoundTripsThanNeeded(t *testing.T) {
	for _, ms := range []time.Duration{1, 5, 10, 20, 40} {
		t.Run(fmt.Sprint(int(ms), " ms"), func(t *testing.T) {
			trip := ms * time.Millisecond
			withSites(t, trip, 64, func(t *testing.T, s *sites) {
				leader := s.leader()
				all := make([][]time.Duration, len(s.nodes))
				s.pay(100, 3*time.Second, 10*time.Second, func(node int, took time.Duration, got Confirmed, err error) {
					if err != nil || got.Payment.State != journal.StateSettled {
						t.Errorf("node %d: the payment is %v, refused: %v, %v", node+1, got.Payment.State, got.Refusal, err)
					}
					all[node] = append(all[node], took)
				})
				for i, took := range all {
					slices.Sort(took)
					trips := time.Duration(4)
					if i == leader {
						trips = 2
					}
					median, least := took[len(took)/2], trips*trip+coreTakes
					t.Logf("node %d: %v in the median, %v at most; the network and the core need %v", i+1, median, took[len(took)-1], least)
					if median > least+trip*3/4+10*time.Millisecond {
						t.Errorf("node %d: confirmations took %v in the median; the network and the core need %v", i+1, median, least)
					}
				}
				if now := s.leader(); now != leader {
					t.Errorf("node %d leads now, and not node %d", now+1, leader+1)
				}
			})
		})
	}
}

// A node that makes too many lookups, or invalid ones, is disconnected.
func TestEverythingIsBounded_LookupsOfWorkers(t *testing.T) {
	t.Parallel()
	withCluster(t, func(t *testing.T, r *testCluster) {
		n := r.nodes[1]
		ask := func(f func(link *stream.Link)) {
			t.Helper()
			near, far := net.Pipe()
			served := make(chan error, 1)
			go func() { served <- n.Serve(far, 50) }()
			var traffic stream.Traffic
			link, _, err := stream.Knock(near, stream.Identity{Node: 50, Incarnation: 1, Reads: true, Journal: journal.VersionNewest}, &traffic)
			if err != nil {
				t.Fatal(err)
			}
			go func() {
				for {
					if _, err := link.Read(); err != nil {
						return
					}
				}
			}()
			link.Beat(func() *wire.Message {
				return &wire.Message{Body: &wire.Message_Heartbeat{Heartbeat: &wire.Heartbeat{}}}
			})
			f(link)
			<-served
			link.Wait()
			if waiters := n.watch.waiters.Load(); waiters != 0 {
				t.Errorf("%d waiters are left", waiters)
			}
		}
		ask(func(link *stream.Link) {
			for i := range uint64(AsksMax + 1) {
				link.Send(&wire.Message{Body: &wire.Message_Ask{Ask: &wire.Ask{Id: i + 1, What: wire.What_WHAT_CHANGE, Key: make([]byte, 16)}}})
			}
		})
		ask(func(link *stream.Link) {
			link.Send(&wire.Message{Body: &wire.Message_Ask{Ask: &wire.Ask{Id: 1, What: wire.What_WHAT_PAYMENT, Key: []byte("short")}}})
		})
		ask(func(link *stream.Link) {
			link.Send(&wire.Message{Body: &wire.Message_Call{Call: &wire.Call{Id: 1}}})
		})
		ask(func(link *stream.Link) { // an entry that this node will never have applied
			link.Send(&wire.Message{Body: &wire.Message_Ask{Ask: &wire.Ask{Id: 1, What: wire.What_WHAT_ACCESS, AtLeast: 1 << 60}}})
		})
		remote := newRemoteReader(nil)
		remote.n = r.nodes[0]
		for range AsksMax {
			remote.begin(&wire.Ask{}, nil)
		}
		if id := remote.begin(&wire.Ask{}, nil); id != 0 {
			t.Error("more than AsksMax lookups were accepted")
		}
		for i := range uint32(3 * KnownMax) {
			remote.cache.put(&journal.Payment{ID: journal.PaymentID{byte(i), byte(i >> 8), byte(i >> 16)}, Version: 1})
		}
		if kept := len(remote.cache.young) + len(remote.cache.old); kept > 2*KnownMax {
			t.Errorf("%d payments are remembered", kept)
		}
	})
}

func TestRule7_ColdStartTakesTheTimeThatAMajorityHasReached(t *testing.T) {
	f := func(want time.Duration, unconfirmed bool, offs ...time.Duration) {
		coldStart(t, offs, func(_ *testing.T, r *testCluster) { r.keepsTime(want, unconfirmed) })
	}
	for _, off := range []time.Duration{8 * time.Hour, fiveDays, 73 * fiveDays, -8 * time.Hour} {
		f(0, false, off, 0, 0)
		f(0, false, 0, off, 0)
		f(0, true, off, 0)
		f(0, true, 0, off)
	}
	f(0, false, -powerCut/2, 0, 0)
	f(0, false, 0, -powerCut/2, 0)
	f(0, true, fiveDays, -fiveDays, 0)
	f(0, true, 0, -fiveDays, -fiveDays)
	f(time.Hour, true, fiveDays, time.Hour, 0)
	f(fiveDays, false, 0, fiveDays, fiveDays)
	f(fiveDays, true, fiveDays)
}

// When more customers come than the core can serve, each is answered in time: with the outcome, or with a refusal.
func TestConfirm_IsAnsweredInTimeIfNodesAreFarApart(t *testing.T) {
	const trip, seats, budget = 40 * time.Millisecond, 8, 2 * time.Second
	withSites(t, trip, seats, func(t *testing.T, s *sites) {
		paid, refused, unanswered := 0, 0, 0
		s.pay(200, 8*time.Second, budget, func(_ int, took time.Duration, got Confirmed, err error) {
			switch {
			case err == nil && got.Payment.State == journal.StateSettled && took < budget:
				paid++
			case err == nil && got.Refusal != nil:
				refused++
			default:
				unanswered++
			}
		})
		t.Logf("%d paid, %d were refused, %d got no answer in time", paid, refused, unanswered)
		if unanswered > paid/20 || paid < 400 || refused == 0 {
			t.Errorf("%d paid, %d were refused, %d got no answer in time", paid, refused, unanswered)
		}
	})
}

func TestInvariants_HoldInManyRandomHistories(t *testing.T) {
	t.Run("one node", func(t *testing.T) { checkNodeHistories(t, 5*nodeHistories) })
	t.Run("three nodes", func(t *testing.T) { checkClusterHistories(t, 0, 10*clusterHistories) })
	t.Run("three nodes and two workers", func(t *testing.T) { checkClusterHistories(t, 2, 10*clusterHistories) })
}
