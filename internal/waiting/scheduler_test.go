package waiting

import (
	"maps"
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"

	"netbank/cluster/journal"
	"netbank/internal/waiting/pacing"
)

var (
	sale      = LaneID{Partner: 1}
	preferred = LaneID{Partner: 1, Preferred: true}
	hospital  = LaneID{Partner: 2}
)

const endless = 1_000_000

type turns map[LaneID]int

func (s *Scheduler) wantTurns(t *testing.T, want turns, backlogs ...Backlog) {
	t.Helper()
	due := 0
	for _, n := range want {
		due += n
	}
	got := turns{}
	s.Call(due, backlogs, func(id LaneID, n int) float64 {
		got[id] += n
		return float64(n)
	})
	if !maps.Equal(got, want) {
		t.Errorf("the turns are %v, want %v", got, want)
	}
}

func TestFairLine_TurnsGoByWeightAndAreLent(t *testing.T) {
	f := func(want turns, backlogs ...Backlog) {
		t.Helper()
		var s Scheduler
		s.SetWeights(map[uint32]float64{1: 3})
		s.wantTurns(t, want, backlogs...)
	}
	f(turns{sale: 90, hospital: 30}, Backlog{sale, endless}, Backlog{hospital, endless})
	f(turns{sale: 118, hospital: 2}, Backlog{sale, endless}, Backlog{hospital, 2})
	f(turns{sale: 45, preferred: 45, hospital: 30}, Backlog{sale, endless}, Backlog{preferred, endless}, Backlog{hospital, endless})
	f(turns{sale: 85, preferred: 5, hospital: 30}, Backlog{sale, endless}, Backlog{preferred, 5}, Backlog{hospital, endless})
}

func TestFairLine_AnIdleLaneGoesFirstButSavesNoCredit(t *testing.T) {
	for _, idle := range []LaneID{hospital, preferred} {
		var s Scheduler
		s.wantTurns(t, turns{sale: 1000}, Backlog{sale, endless})
		s.wantTurns(t, turns{idle: 1}, Backlog{sale, endless}, Backlog{idle, 1})
		for range 10 { // it empties, and returns at once
			s.wantTurns(t, turns{idle: 1}, Backlog{sale, endless}, Backlog{idle, 1})
			s.wantTurns(t, turns{sale: 1}, Backlog{sale, endless}, Backlog{idle, 1})
		}
		s.wantTurns(t, turns{sale: 50, idle: 50}, Backlog{sale, endless}, Backlog{idle, endless})
	}
}

func TestFairLine_ALanePaysForAllWhoComeIn(t *testing.T) {
	f := func(called float64, entered, want int) {
		t.Helper()
		var s Scheduler
		s.Call(1, []Backlog{{sale, endless}}, func(LaneID, int) float64 { return called })
		for range entered {
			s.Entered(sale)
		}
		s.wantTurns(t, turns{sale: want, hospital: 100 - want}, Backlog{sale, endless}, Backlog{hospital, endless})
	}
	f(0, 0, 50)   // all have left
	f(40, 40, 30) // forty share a millisecond
	f(0, 40, 30)  // forty only seemed to have left
}

func TestFairLine_ANewWeightActsAtOnce(t *testing.T) {
	var s Scheduler
	s.SetWeights(map[uint32]float64{2: 0.01})
	s.wantTurns(t, turns{sale: 1, hospital: 1}, Backlog{sale, endless}, Backlog{hospital, endless})
	s.SetWeights(nil)
	s.wantTurns(t, turns{sale: 5, hospital: 5}, Backlog{sale, endless}, Backlog{hospital, endless})
}

func TestMaxMin_AnOfferUsesUpTheCapacity(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		demands := make([]Demand, rapid.IntRange(1, 8).Draw(t, "demands"))
		for i := range demands {
			demands[i] = Demand{float64(rapid.IntRange(0, 100).Draw(t, "wants")), rapid.Float64Range(0.01, 100).Draw(t, "weight")}
		}
		capacity := rapid.Float64Range(0.01, 300).Draw(t, "capacity")
		offer := NewMaxMin(capacity, demands).Offer(demands[0])
		used := offer
		for _, d := range demands[1:] {
			used += min(d.Wants, d.Weight*offer/demands[0].Weight)
		}
		if !(math.Abs(used-capacity) < 1e-6) {
			t.Fatalf("with an offer of %v, %v of %v is used", offer, used, capacity)
		}
	})
}

func lanesOf(backlogs ...Backlog) (all []Lane) {
	for _, b := range backlogs {
		all = append(all, Lane{Backlog: b, People: b.Places})
	}
	return all
}

func TestForecast_ALaneGetsWhatOthersLeave(t *testing.T) {
	var s Scheduler
	var lanes *Lanes
	for range 100 {
		s.wantTurns(t, turns{sale: 85, preferred: 10, hospital: 5}, Backlog{sale, endless}, Backlog{preferred, 10}, Backlog{hospital, 5})
		lanes = s.Forecast(lanesOf(Backlog{sale, endless}, Backlog{preferred, 0}, Backlog{hospital, 0}), 100, lanes, time.Second)
	}
	for id, want := range map[LaneID]float64{sale: 0.85, preferred: 0.475, hospital: 0.5, {Partner: 3}: 0.475} {
		if got := lanes.Lane(id).Share; math.Abs(got-want) > 0.001 {
			t.Errorf("%+v has the share %v, want %v", id, got, want)
		}
	}
}

func TestForecast_OnlyALastingCompetitorDrivesCustomersOut(t *testing.T) {
	f := func(lasts time.Duration, stays bool) {
		t.Helper()
		alone := new(Scheduler).Forecast(lanesOf(Backlog{sale, 6000}), 10, nil, time.Second)
		lane := new(Scheduler).Forecast(lanesOf(Backlog{sale, 6000}, Backlog{hospital, 6000}), 10, alone, lasts).Lane(sale)
		o := lane.Outlook(&pacing.Pace{PerSecond: 10})
		if MayStay(o.BestPace(), 6000, 14*time.Minute) != stays || o.Pace.Expected(6000) != 20*time.Minute {
			t.Errorf("after %v, the lane is %+v", lasts, lane)
		}
	}
	f(30*time.Second, true)
	f(5*time.Minute, false)
}

func TestEverythingIsBounded_OperatorsSeeTheLongestLanesAndTheRestAsOne(t *testing.T) {
	lanes := Lanes{IdleShare: 0.1}
	for n := range 100 {
		places := 1 + n*37%100
		lanes.Active = append(lanes.Active, Lane{Backlog: Backlog{LaneID{Partner: journal.PartnerID(1 + n)}, places}, People: places, Share: 0.1})
	}
	all := lanes.Summaries(&pacing.Pace{PerSecond: 10})
	if len(all) != LongestMax+1 || all[0].Wait != 100*time.Second || all[LongestMax] != (Summary{Places: 84 * 85 / 2, Wait: 84 * time.Second}) {
		t.Errorf("the summaries are %+v", all)
	}
	if !lanes.Summaries(&pacing.Pace{})[0].Unknown {
		t.Error("a line that stands still has a wait")
	}
}
