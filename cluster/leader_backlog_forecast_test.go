package cluster

import (
	"slices"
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

func TestBacklog_AnOutageCountsInTheForecast_AlsoForANewLeader(t *testing.T) {
	withBacklog(t, func(t *testing.T, r *backlogRig) {
		r.coreUp(false)
		time.Sleep(20 * time.Minute)
		all := r.accept(1, 10)
		r.kill(0)
		r.lead(1)
		time.Sleep(5 * time.Second)
		worker := r.nodes[3]
		if line := worker.Line(); line.Stopped < 20*time.Minute || worker.Accepts(r.bookedIn(20*time.Minute)) || !worker.Deferrable(r.bookedIn(time.Hour)) {
			t.Errorf("after 20 minutes: %+v", line)
		}
		if late := r.nodes[1].Backlog().Late; late != nil {
			t.Errorf("with an hour left, partners %v are late", late)
		}
		time.Sleep(20 * time.Minute)
		if late := r.nodes[1].Backlog().Late; !slices.Equal(late, []journal.PartnerID{1}) {
			t.Errorf("with no more time left than the outage has lasted, partners %v are late", late)
		}
		r.coreUp(true)
		time.Sleep(time.Minute)
		if n := r.count(all, journal.StateSettled); n != len(all) || worker.Line().Forecast != 0 {
			t.Errorf("%d of %d are settled; %+v", n, len(all), worker.Line())
		}
	})
}

func TestBacklog_ACoreThatFailsAtOnceIsNoticedOnAQuietDay(t *testing.T) {
	withBacklog(t, func(t *testing.T, r *backlogRig) {
		r.answerWith(script{work: time.Millisecond, decline: "91"})
		var all []Confirmation
		for range 120 {
			all = append(all, r.accept(1, 1)...)
			time.Sleep(time.Second)
		}
		r.answerWith(script{work: time.Millisecond})
		time.Sleep(2 * time.Minute)
		if n := r.count(all, journal.StateSettled); n < 90 {
			t.Errorf("%d of %d are settled", n, len(all))
		}
	})
}

func TestBacklog_OnlyALatePartnerGoesFirst(t *testing.T) {
	f := func(name string, bookBy time.Duration, check func(first, second int) bool) {
		t.Run(name, func(t *testing.T) {
			withBacklog(t, func(t *testing.T, r *backlogRig) {
				r.bookBy = bookBy
				first := r.accept(1, 250)
				r.bookBy = time.Hour
				second := r.accept(2, 250)
				time.Sleep(time.Minute)
				if a, b := r.count(first, journal.StateSettled), r.count(second, journal.StateSettled); !check(a, b) {
					t.Errorf("%d and %d are settled", a, b)
				}
				time.Sleep(5 * time.Minute)
				if n := r.count(slices.Concat(first, second), journal.StateSettled); n != 500 {
					t.Errorf("%d are settled in the end", n)
				}
			})
		})
	}
	f("both have time", time.Hour, func(first, second int) bool { return second > first*8/10 })
	f("the first has six minutes", 6*time.Minute, func(first, second int) bool { return second < first/2 })
}
