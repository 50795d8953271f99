package webhook

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

// busyLeader is a dispatcher on a node that has no idle processor until a test says so. It runs in a synctest bubble.
type busyLeader struct {
	*Dispatcher
	journal           *outbox
	server            *fakeEndpoint
	idle, undelivered atomic.Int64
}

func (l *busyLeader) IdleProcessors() int { return int(l.idle.Load()) }
func (l *busyLeader) Undelivered() int    { return int(l.undelivered.Load()) }

const otherHook = "https://other.example/hook"

// newBusyLeader starts a dispatcher when partner 1 has so many notices of this age.
func newBusyLeader(t *testing.T, notices int, age time.Duration) *busyLeader {
	t.Helper()
	l := &busyLeader{journal: newOutbox(t, hook, otherHook), server: &fakeEndpoint{answer: func(*http.Request) *http.Response { return status(204) }}}
	for range notices {
		l.journal.change(t, 1, hook)
	}
	time.Sleep(age)
	var err error
	l.Dispatcher, err = New(Config{
		Outbox: l.journal, PartnerSigner: oneKey{newKey(t)}, Transport: l.server, Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry(), Load: l,
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { l.Run(ctx) })
	t.Cleanup(func() { cancel(); running.Wait() })
	synctest.Wait() // its first round must not race with what the test does next
	return l
}

// expect fails unless least to most webhooks are sent to an address during the next span.
func (l *busyLeader) expect(t *testing.T, span time.Duration, to string, least, most int) {
	t.Helper()
	before, sent := len(l.server.arrivals()), 0
	time.Sleep(span)
	synctest.Wait()
	for _, a := range l.server.arrivals()[before:] {
		if a.to == to {
			sent++
		}
	}
	if sent < least || sent > most {
		t.Errorf("%d webhooks were sent to %s in %v, want %d to %d", sent, to, span, least, most)
	}
}

func TestYield_WebhooksFallBehindAndCatchUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newBusyLeader(t, 2000, 0)
		l.expect(t, 3*time.Second, hook, 3*160-8, 3*160+8)
		if shown := testutil.ToFloat64(l.metrics.lag); l.Lag() != 3*time.Second || shown != 3 {
			t.Errorf("the lag is %v, and the metric says %v", l.Lag(), shown)
		}
		l.idle.Store(1)
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if shown := testutil.ToFloat64(l.metrics.lag); left(l.journal) != 0 || len(l.server.arrivals()) != 2000 || l.Lag() != 0 || shown != 0 {
			t.Errorf("%d are left and %d were sent; the lag is %v, and the metric says %v", left(l.journal), len(l.server.arrivals()), l.Lag(), shown)
		}
	})
}

func TestYield_AnIdleProcessorAllowsOneBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newBusyLeader(t, 4000, 0)
		l.idle.Store(4)
		time.Sleep(150 * time.Millisecond) // the width grows beyond a burst
		l.idle.Store(0)
		time.Sleep(2*floorEvery + floorEvery/2 + idlePollEvery/2)
		l.idle.Store(2)
		l.expect(t, idlePollEvery, hook, 0, 0) // idle at one poll only
		l.expect(t, idlePollEvery, hook, 2*burstDeliveries, 2*burstDeliveries)
	})
}

func TestYield_EachPartnerHasItsOwnFloor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newBusyLeader(t, 1000, 0)
		for range 300 {
			l.journal.change(t, 2, otherHook)
		}
		l.expect(t, time.Second, otherHook, 160-16, 160+8)
	})
}

func TestYield_EndsForAPartnerWhoseOldestWebhookIsFiveMinutesOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newBusyLeader(t, 1200, yieldMax-time.Second)
		for range 800 {
			l.journal.change(t, 2, otherHook)
		}
		l.expect(t, time.Second-floorEvery, hook, 1, 160)
		l.expect(t, time.Second, otherHook, 1, 160+8)
		if n := left(l.journal); n != 0 {
			t.Errorf("%d overdue webhooks are left", n)
		}
	})
}

func TestYield_EndsWhileAMillionAreUndelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newBusyLeader(t, 1200, 0)
		l.undelivered.Store(backlogMax - 1)
		l.expect(t, 2*time.Second, hook, 1, 2*160+8)
		l.undelivered.Store(backlogMax)
		time.Sleep(2 * time.Second)
		if n := left(l.journal); n != 0 {
			t.Errorf("%d webhooks are left", n)
		}
		l.undelivered.Store(0)
		time.Sleep(2 * time.Second)
		for range 400 {
			l.journal.change(t, 1, hook)
		}
		l.expect(t, time.Second, hook, 1, 160+2*burstDeliveries) // the rest of an earlier burst may be left
	})
}

func TestLag_IsZeroForAServerThatIsDownAndOnAFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newBusyLeader(t, 0, 0)
		l.server.set(func(*http.Request) *http.Response { return nil })
		for range 100 {
			l.journal.change(t, 1, hook)
		}
		time.Sleep(3 * time.Second)
		if l.Lag() != 0 || left(l.journal) != 100 {
			t.Errorf("the lag is %v with %d left", l.Lag(), left(l.journal))
		}
		for range 1000 {
			l.journal.change(t, 2, otherHook)
		}
		time.Sleep(2 * time.Second)
		l.journal.set(true, false)
		behind := l.Lag()
		if time.Sleep(2 * time.Second); behind == 0 || l.Lag() != 0 {
			t.Errorf("the lag was %v on the leader, and is %v on the follower", behind, l.Lag())
		}
	})
}
