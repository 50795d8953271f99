//go:build slow

package webhook

import (
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestFailedDeliveryIsRepeatedForThreeDays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox(t, hook)
		s := &fakeEndpoint{answer: func(*http.Request) *http.Response { return status(500) }}
		begin := time.Now()
		o.change(t, 1, hook)
		stop, _ := run(t, o, s)
		defer stop()
		time.Sleep(4 * 24 * time.Hour)
		if left(o) != 0 {
			t.Fatal("the notice is not given up after four days")
		}
		a := s.arrivals()
		wants := append([]time.Duration{0}, func() []time.Duration { all := attemptsAt(); return all[:] }()...)
		if len(a) != len(wants)+1 {
			t.Fatalf("%d attempts, want %d", len(a), len(wants)+1)
		}
		before := time.Duration(0)
		for i, want := range wants {
			age := a[i].at.Sub(begin)
			if age < want || age > want+(want-before)/5+2*time.Second {
				t.Errorf("attempt %d at %s, want %s to a fifth of the gap more", i+1, age, want)
			}
			before = want
		}
		if last := a[len(a)-1].at.Sub(begin); last > Window {
			t.Errorf("the last attempt came at %s", last)
		}
	})
}

// A receiver that was being rebuilt asked for a week. After two days the next day of waiting would have ended behind
// the third, so the bank gave up, a day before the receiver was back.
func TestRetryAfterDoesNotEndTheAttemptsBeforeTheirTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox(t, hook)
		s := &fakeEndpoint{answer: func(*http.Request) *http.Response { return status(503, "Retry-After", "604800") }}
		stop, _ := run(t, o, s)
		defer stop()
		first := o.change(t, 1, hook)
		time.Sleep(60 * time.Hour)
		second := o.change(t, 1, hook)
		time.Sleep(11 * time.Hour)
		before := s.arrivals()
		s.set(func(*http.Request) *http.Response { return status(200) })
		time.Sleep(time.Hour)
		told := map[string]bool{}
		for _, a := range s.arrivals()[len(before):] {
			told[a.id] = true
		}
		if !told[first.String()+"-v2"] || !told[second.String()+"-v2"] {
			t.Errorf("in the last hour of the three days, the partner was told of %v", told)
		}
		if len(before) > 3 {
			t.Errorf("%d attempts within 71 hours, although the partner has asked for peace", len(before))
		}
	})
}

// A server that answers, but more slowly than its payments change, had all deliveries of the partner for itself.
func TestSlowServerDoesNotDelayThePartnersOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutbox(t, hook)
		twoServers(t, o)
		var slow, told atomic.Int64
		stop, _ := run(t, o, roundTrip(func(r *http.Request) (*http.Response, error) {
			io.Copy(io.Discard, r.Body)
			if r.URL.Host == "shop.example" {
				slow.Add(1)
				time.Sleep(10 * time.Second)
			} else {
				told.Add(1)
			}
			return status(200), nil
		}))
		defer stop()
		for minute := range 30 {
			for range 60 {
				o.change(t, 1, hook)
				o.change(t, 1, hook)
				time.Sleep(time.Second)
			}
			o.change(t, 1, cashier)
			time.Sleep(5 * time.Second)
			if n := told.Load(); n != int64(minute+1) {
				t.Fatalf("the server that answers at once was told of %d of %d payments", n, minute+1)
			}
		}
		if n := slow.Load(); n < 30*60/10*queueInFlight/2*9/10 {
			t.Errorf("the slow server was told of only %d payments", n)
		}
	})
}
