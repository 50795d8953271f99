package cluster

import (
	"testing"
	"time"

	"netbank/cluster/journal"
)

// coreUp connects all nodes to the core, or cuts them off.
func (r *backlogRig) coreUp(up bool) {
	for _, c := range r.connections {
		c.setUp(up)
	}
}

// bookedIn returns a payment whose bookBy is so far away.
func (r *backlogRig) bookedIn(d time.Duration) *journal.Payment {
	return &journal.Payment{BookBy: journal.MillisOf(time.Now().Add(d))}
}

func TestForecast_EveryNodeKnowsIt_AndPromisesOnlyWhatFits(t *testing.T) {
	withBacklog(t, func(t *testing.T, r *backlogRig) {
		worker := r.nodes[3]
		if line := worker.Line(); line.Forecast != 0 || !worker.Deferrable(r.bookedIn(6*time.Minute)) || worker.Deferrable(&journal.Payment{}) {
			t.Errorf("without a backlog: %+v", line)
		}
		all := r.accept(1, 300)
		time.Sleep(30 * time.Second)
		// The core does two payments a second, of which one is guaranteed.
		left := time.Duration(r.count(all, journal.StateReceived)) * time.Second
		forecast := worker.Line().Forecast
		if forecast < left*8/10 || forecast > left*12/10 || r.nodes[0].Backlog().Forecast == 0 {
			t.Fatalf("the forecast is %v, want about %v", forecast, left)
		}
		f := func(bookBy time.Duration, accepts, deferrable bool) {
			t.Helper()
			if p := r.bookedIn(bookBy); worker.Accepts(p) != accepts || worker.Deferrable(p) != deferrable {
				t.Errorf("with %v left: accepts %v, deferrable %v", bookBy, worker.Accepts(p), worker.Deferrable(p))
			}
		}
		f(forecast+59*time.Second, false, false)
		f(forecast+61*time.Second, true, false)
		f(forecast*3/2+299*time.Second, true, false)
		f(forecast*3/2+301*time.Second, true, true)
		if late := r.nodes[0].Backlog().Late; late != nil {
			t.Errorf("partners %v are late", late)
		}
	})
}

func TestForecast_CountsDeferrableCustomersWhoHaveNotConfirmedYet(t *testing.T) {
	withBacklog(t, func(t *testing.T, r *backlogRig) {
		worker := r.nodes[3]
		for range 5000 {
			worker.DeferrableFlowBegan()
		}
		time.Sleep(time.Second)
		p := r.bookedIn(10 * time.Minute)
		if worker.Deferrable(p) || !worker.Accepts(p) || worker.Line().Closed {
			t.Errorf("want that no more are promised, that these are accepted, and no line: %+v", worker.Line())
		}
		time.Sleep(3 * time.Minute)
		if !worker.Deferrable(p) {
			t.Error("customers who have left still count")
		}
	})
}
