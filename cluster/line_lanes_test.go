package cluster

import (
	"errors"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
	"netbank/internal/waiting"
	"netbank/internal/waiting/pacing"
)

var (
	saleLane     = journal.LineLane{Partner: 1}
	hospitalLane = journal.LineLane{Partner: 2}
)

// addPartners registers the partners 2 to last.
func (r *testNode) addPartners(last uint32) {
	for id := uint32(2); id <= last; id++ {
		r.put(&journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{Id: id, Name: "Partner"}}})
	}
}

// withFairLine is withLine with a line that is fair and closed, and with many idle partners.
func withFairLine(t *testing.T, f func(t *testing.T, r *testCluster)) {
	withLine(t, func(t *testing.T, r *testCluster) {
		r.flows(10)
		time.Sleep(2 * time.Second)
		r.stands(true)
		f(t, r)
	}, func(r *testNode) {
		r.addPartners(100)
	})
}

// join has customers take places at a worker, and returns the last one's payment. Those who stay poll once, and come in
// when they are called.
func (r *testCluster) join(t *testing.T, lane journal.LineLane, people int, stay bool) (last journal.PaymentID) {
	t.Helper()
	worker := r.nodes[3]
	for range people {
		id := r.createFor(lane.Partner).Payment
		arrives(t, worker, id)
		p, _, err := worker.Place(id, true)
		if err != nil || p.Lane != lane {
			t.Fatalf("the place is %+v (%v)", p, err)
		}
		if stay {
			worker.LookedIn(lane, id, p.At, time.Hour)
			go r.enterWhenCalled(t, worker, id)
		}
		last = id
	}
	return last
}

func (r *testCluster) enterWhenCalled(t *testing.T, n *Node, id journal.PaymentID) {
	for !r.isCalled(id) {
		select {
		case <-t.Context().Done():
			return
		case <-time.After(time.Second):
		}
	}
	_, _ = n.Submit(admission(id), time.Now().Add(time.Second)) // otherwise the room counts a no-show
}

func (r *testCluster) isCalled(id journal.PaymentID) bool {
	p, _ := r.anyPlace(id)
	return p.Called
}

func TestFairLine_ASmallPartnerPassesASaleUnderEveryLeader(t *testing.T) {
	withFairLine(t, func(t *testing.T, r *testCluster) {
		last := r.join(t, saleLane, 300, true)
		place, _ := r.anyPlace(last)
		f := func() {
			t.Helper()
			time.Sleep(3 * time.Second)
			patient := r.join(t, hospitalLane, 1, true)
			time.Sleep(time.Second)
			now, _ := r.anyPlace(last)
			if !r.isCalled(patient) || now.Called || now.At != place.At || now.Ahead >= place.Ahead {
				t.Errorf("the patient is called: %v; the sale's last place was %+v, and is %+v", r.isCalled(patient), place, now)
			}
			place = now
			for _, n := range r.nodes[1:] {
				if line := n.Line(); line.Outlook(hospitalLane).Places > 1 || line.Outlook(saleLane).Places < now.Ahead {
					t.Errorf("a node knows the lanes %+v", line.Lanes)
				}
			}
		}
		f()
		r.kill(0)
		r.lead(1)
		f()
	})
}

func TestFairLine_ThoseWhoHaveLeftCostTheirPartnerNothing(t *testing.T) {
	withFairLine(t, func(t *testing.T, r *testCluster) {
		buyer := r.join(t, saleLane, 150, true)
		r.join(t, hospitalLane, 200, false)
		patient := r.join(t, hospitalLane, 1, true)
		time.Sleep(5 * time.Second)
		if !r.isCalled(patient) || r.isCalled(buyer) {
			t.Errorf("called behind 200 who have left: %v; behind 150 who stay: %v", r.isCalled(patient), r.isCalled(buyer))
		}
	})
}

// Otherwise the room would call more than it has planned.
func TestFairLine_ThoseWhoStayInALongLaneAreNotTakenForLeavers(t *testing.T) {
	withFairLine(t, func(t *testing.T, r *testCluster) {
		rng := rand.New(rand.NewPCG(1, 2))
		for range 512 { // twice as many places as a report names
			r.join(t, saleLane, 1, true)
			time.Sleep(time.Duration(rng.ExpFloat64() * float64(10*time.Millisecond)))
		}
		// The published line may still lack the last who joined.
		calledSoFar := func() (n uint64) {
			r.nodes[0].log.View(func(m *journal.Machine) { n = m.Line().Called })
			return n
		}
		before := calledSoFar()
		time.Sleep(10 * time.Second)
		if called := calledSoFar() - before; called < 85 || called > 110 {
			t.Errorf("%d were called in 10 s, and ten a second can be served", called)
		}
	})
}

func TestFairLine_ACampaignLeavesItsRestToThoseWhoWait(t *testing.T) {
	withFairLine(t, func(t *testing.T, r *testCluster) {
		n := r.nodes[0]
		for partner, tps := range map[uint32]uint32{1: 30, 3: 1} { // of 65
			notice := noticeOf(n, int(partner), tps)
			notice.GetNoticeCampaign().Partner = partner
			notice.GetNoticeCampaign().Steps[0].FromMs = int64(n.Now()) + 500
			commit(t, n, notice)
		}
		r.join(t, saleLane, 100, true)
		r.join(t, hospitalLane, 100, true)
		time.Sleep(2 * time.Second)
		if got := n.Line().Lanes.Lane(hospitalLane).Share; math.Abs(got-0.5) > 0.01 || len(n.Schedule().Grants()) != 2 {
			t.Errorf("beside the grants %v, the only other partner that waits has the share %v", n.Schedule().Grants(), got)
		}
	})
}

func TestFairLine_IsRecordedAlsoWithoutALine(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.boot()
		time.Sleep(time.Second)
		if !r.node.Line().Fair {
			t.Error("a new journal keeps its single lane")
		}
	})
}

func TestLanesSurviveEncoding(t *testing.T) {
	want := &waiting.Lanes{IdleShare: 0.25, CommonTier: 1, Active: []waiting.Lane{
		{Backlog: waiting.Backlog{ID: saleLane, Places: 9}, Watermark: 8, People: 7, Share: 0.5, MeanShare: 1},
		{Backlog: waiting.Backlog{ID: journal.LineLane{Partner: 1, Preferred: true}}, Share: 0.1, MeanShare: 0.2},
	}}
	want.Active[0].Turns = &[pacing.GroupsMax]pacing.Turn{{Ahead: 9, After: time.Second}}
	if got, err := decodeLanes(encodeLanes(want)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v (%v), want %+v", got, err, want)
	}
	for i, damage := range []func(*wire.Lanes){
		func(w *wire.Lanes) { w.IdleShare = 0 },
		func(w *wire.Lanes) { w.CommonTier = journal.Tiers },
		func(w *wire.Lanes) { w.Active[0].Share = math.NaN() },
		func(w *wire.Lanes) { w.Active[1].Preferred = false },
		func(w *wire.Lanes) { w.Active[1].Turns = make([]*wire.Turn, pacing.GroupsMax+1) },
	} {
		w := encodeLanes(want)
		damage(w)
		if _, err := decodeLanes(w); !errors.Is(err, stream.ErrFrame) {
			t.Errorf("damage %d gives %v", i, err)
		}
	}
}
