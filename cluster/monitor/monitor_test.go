package monitor

import (
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster"
	"netbank/cluster/capacity"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/verdict"
	"netbank/internal/waiting/pacing"
)

// fakeNode has no journal. The system tests cover what is read from one, and recorded in it.
type fakeNode struct {
	Node
	leading, led bool
	refusal      gate.Reason
	status       cluster.Status
}

func (n *fakeNode) Leading() bool                           { return n.leading }
func (n *fakeNode) Led() bool                               { return n.leading || n.led }
func (*fakeNode) Capacity() capacity.Report                 { return capacity.Report{} }
func (*fakeNode) BetweenLeaders() bool                      { return false }
func (*fakeNode) Now() journal.Millis                       { return journal.MillisOf(time.Now()) }
func (*fakeNode) TimeOf(at journal.Millis) time.Time        { return at.Time() }
func (n *fakeNode) Status() cluster.Status                  { return n.status }
func (*fakeNode) Statistics(func(journal.Statistics)) error { return cluster.ErrWorker }

func (n *fakeNode) Refused(gate.Class) (cluster.Refusal, bool) {
	return cluster.Refusal{Reason: n.refusal}, n.refusal != gate.Admitted
}

func open(t *testing.T, n *fakeNode, members *[]Member, leader func() *verdict.Report) *Monitor {
	t.Helper()
	n.status.Core.Reachable = true
	m, err := New(Config{
		ID: 1, Node: n, Members: func() []Member { return *members }, Leader: leader, Bottleneck: func() verdict.Bottleneck { return "" },
		Registerer: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func pass(seconds int, monitors ...*Monitor) {
	for range seconds * int(time.Second/lookEvery) {
		time.Sleep(lookEvery)
		for _, m := range monitors {
			m.look()
		}
	}
}

func names(t *testing.T, m *Monitor, cause verdict.Cause, nodes ...uint32) {
	t.Helper()
	if v := m.Verdict(); v.Cause != cause || !slices.Equal(v.Nodes, nodes) {
		t.Fatalf("%+v; want %s of %v", v, cause, nodes)
	}
}

func TestAFollowerKeepsTheLeadersSecondsAndGoesOnWithThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		members := []Member{{ID: 1, Up: true}, {ID: 4, Worker: true, Up: true}}
		leader, next := open(t, &fakeNode{leading: true}, &members, nil), &fakeNode{led: true}
		follower := open(t, next, &members, leader.Report)
		pass(verdict.SecondsKept+60, leader, follower)
		members[1].Up = false
		pass(1, leader, follower)
		names(t, follower, verdict.NodeDown, 4)
		if got := follower.Seconds(time.Time{}); len(got) != verdict.SecondsKept || !slices.Equal(got, leader.Seconds(time.Time{})) {
			t.Fatalf("the follower has %d seconds, or others than the leader", len(got))
		}
		since := follower.Verdict().Since
		next.leading = true
		pass(20, follower)
		names(t, follower, verdict.NodeDown, 4)
		if got := follower.Seconds(since.Add(-time.Second)); len(got) != 20 || !follower.Verdict().Since.Equal(since) {
			t.Errorf("%d seconds, and %+v; want it since %v", len(got), follower.Verdict(), since)
		}
	})
}

func TestANodeWithoutAVerdictOfItsLeaderSaysWhatItKnows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var report *verdict.Report
		n := &fakeNode{}
		m := open(t, n, nil, func() *verdict.Report { return report })
		names(t, m, verdict.NoLeader, 1)
		n.led = true // but it has told no verdict
		names(t, m, verdict.None)
		n.refusal = gate.Breaker
		names(t, m, verdict.CoreUnreachable)
		report = &verdict.Report{Verdict: verdict.Judge(time.Now(), nil, verdict.Facts{Counting: true}, verdict.Verdict{})}
		pass(1, m)
		names(t, m, verdict.None)
		pass(10, m) // the same report again and again
		names(t, m, verdict.Stale)

		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(collector{m})
		families, err := registry.Gather()
		var set []string
		for _, family := range families {
			for _, metric := range family.GetMetric() {
				if metric.GetGauge().GetValue() == 1 {
					set = append(set, family.GetName()+" "+metric.GetLabel()[0].GetValue())
				}
			}
		}
		if want := []string{"netbank_verdict unknown", "netbank_verdict_cause stale", "netbank_verdict_finding stale"}; err != nil || !slices.Equal(set, want) {
			t.Errorf("%q, %v; want %q", set, err, want)
		}
	})
}

func TestADeadWorkerIsNamedUntilItReturnsOrIsReplacedOrRemoved(t *testing.T) {
	up, down := Member{ID: 4, Worker: true, Up: true}, Member{ID: 4, Worker: true, Down: true}
	f := func(want []uint32, looks ...[]Member) {
		t.Helper()
		now := time.Now()
		w := newWorkers(now, verdict.Verdict{})
		var got []uint32
		for i, members := range looks {
			got = w.lost(now.Add(time.Duration(i)*time.Minute), members)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%v; want %v", got, want)
		}
	}
	f([]uint32{4}, []Member{up}, []Member{down}, []Member{down})
	f(nil, []Member{up}, []Member{down}, []Member{up})
	f(nil, []Member{up}, []Member{down}, []Member{down, {ID: 5, Worker: true, Up: true}})
	f(nil, []Member{up}, []Member{down}, nil)
	f(nil, []Member{up}, []Member{{ID: 4, Worker: true, Down: true, Excused: true}})
	f(nil, []Member{down}) // it was gone before this leader, and the last one did not miss it
}

func TestASecondIsTheDifferenceOfTheTotals(t *testing.T) {
	before := journal.Tally{Created: 100}
	shop := journal.Tally{Created: 110, NotCreated: 30, LatencySum: 3_606_100}
	shop.Refused[journal.RefusedQuota] = 30
	shop.Ended[journal.CauseSettled], shop.Ended[journal.CauseCoreUnavailable], shop.Ended[journal.CauseByOperator] = 1, 1, 1
	shop.Ended[journal.CauseOverLimit], shop.Ended[journal.CauseExpired] = 2, 5
	shop.Latency[4], shop.Latency[10], shop.Latency[journal.LatencyBuckets-1] = 1, 1, 1              // 100 ms, 6 s, and an hour in doubt
	shop.NotCreated, shop.Refused[journal.RefusedBusy], shop.Ended[journal.CauseDeclined] = 34, 9, 3 // five of the refusals are the pages'
	got := secondOf(
		statistics{totals: map[journal.PartnerID]journal.Tally{7: shop}, inDoubt: 2, confirmed: 11},
		statistics{totals: map[journal.PartnerID]journal.Tally{7: before}, inDoubt: 5, confirmed: 10},
	)
	if got.RefusedPartners != 4 || got.DeclinedByCore != 3 || got.Doubted != -3 || got.Confirmed != 1 {
		t.Errorf("%+v", got)
	}
	flow := verdict.Flow{Offered: 44, Settled: 1, Refused: 39, Failed: 2, Declined: 5, LatencyMillis: (75 + 7500) / 2}
	if got.Flow != flow || got.Excess != (verdict.Excess{Partner: 7, Refused: 30, Offered: 44}) ||
		got.Timed != 2 || got.Slow != 1 || got.Unavailable != 1 || got.ByOperator != 1 {
		t.Errorf("%+v", got)
	}
}

func TestTheQueueIsSampledFromTheGate(t *testing.T) {
	var s sampler
	f := func(tooLate, full uint64, want int) {
		t.Helper()
		var g gate.Snapshot
		g.QueuedBy[gate.Confirm], g.Wait[gate.Confirm], g.Counts[gate.Express][gate.TooLate] = 30, 2*time.Second, 1000
		g.Counts[gate.Confirm][gate.TooLate], g.Counts[gate.Confirm][gate.QueueFull] = tooLate, full
		var got verdict.Second
		if s.addQueue(&got, &g); got.Queue != 30 || got.QueueMillis != 2000 || got.RefusedQueue != want {
			t.Errorf("%+v; want 30 who wait for 2 s, and %d refused", got, want)
		}
	}
	f(0, 0, 0)
	f(2, 5, 7)
	f(3, 5, 1)
	f(0, 0, 0) // a new term
}

func TestTheLinesWaitFollowsFromItsLengthAndPresentPace(t *testing.T) {
	f := func(pace pacing.Pace, there float64, want time.Duration) {
		t.Helper()
		if got := lineWait(&pace, 37, there); got != want {
			t.Errorf("37 at %+v, of whom %v are there: %v, want %v", pace, there, got, want)
		}
	}
	f(pacing.Pace{}, 0, 0)
	f(pacing.Pace{PerSecond: 1, SlowFor: 15 * time.Second, Then: 22}, 0, 37*time.Second) // with the recovery, 16 s
	f(pacing.Pace{PerSecond: 1}, 40, 37*time.Second)
	f(pacing.Pace{PerSecond: 2}, 30, 15*time.Second)
}

func TestANodesCountersCountFromItsFirstReportAndAfterARestart(t *testing.T) {
	var s sampler
	for _, step := range [][2]int{{1000, 0}, {1007, 7}, {3, 3}} {
		var second verdict.Second
		s.addNodes(&second, []Member{{ID: 2, Up: true, Activity: &verdict.NodeReport{Counters: verdict.Counters{Visits: step[0]}}}})
		if second.Visits != step[1] {
			t.Errorf("at %d: %d visits; want %d", step[0], second.Visits, step[1])
		}
	}
}

func TestAHoldIsNeitherSentNorRecorded_AndTheBankIsGoodSinceItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &fakeNode{leading: true}
		n.status.Counts.Restored = 1
		m := open(t, n, new([]Member), nil)
		pass(10, m)
		names(t, m, verdict.Held)
		if r := m.Report(); r.Verdict.Level != verdict.Good || r.Seconds[0].Service != verdict.Open {
			t.Errorf("older nodes and the monthly report get %+v", r)
		}
		n.status.Counts.Restored = 0
		ended := time.Now()
		pass(10, m)
		if v := m.Verdict(); v.Level != verdict.Good || v.Since.Sub(ended) != lookEvery {
			t.Errorf("%+v; the hold ended at %v", v, ended)
		}
	})
}
