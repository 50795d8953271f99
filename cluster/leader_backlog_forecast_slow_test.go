//go:build slow

package cluster

import (
	"slices"
	"testing"
	"time"

	"netbank/cluster/journal"
)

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
