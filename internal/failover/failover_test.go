package failover

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	coreadapter "netbank/core-adapter"
)

// address approves debits while it is up and does not hang.
type address struct {
	coreadapter.Connector
	down, connecting, hangs atomic.Bool
	debits                  atomic.Int64
}

func (a *address) Up() int {
	if a.down.Load() || a.connecting.Load() {
		return 0
	}
	return 1
}

func (a *address) Trouble() string {
	if a.down.Load() {
		return "refused"
	}
	return ""
}

func (a *address) Ping(ctx context.Context) error {
	if a.hangs.Load() {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (a *address) Debit(ctx context.Context, _ coreadapter.Debit, _ time.Time) coreadapter.Answer {
	if a.debits.Add(1); a.Ping(ctx) != nil {
		return coreadapter.Answer{Word: coreadapter.InDoubt}
	}
	return coreadapter.Answer{Word: coreadapter.Approved}
}

func (a *address) Turned() <-chan struct{} { return nil }
func (a *address) Close() error            { return nil }

func TestAtMostOneDebit_AcrossFailOverAndFailBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		primary, standby := new(address), new(address)
		primary.connecting.Store(true)
		c := New(primary, standby, slog.New(slog.DiscardHandler))
		defer c.Close()
		f := func(when string, want coreadapter.Word, atPrimary, atStandby int64) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			a := c.Debit(ctx, coreadapter.Debit{}, time.Now().Add(2*time.Second))
			p, s := primary.debits.Swap(0), standby.debits.Swap(0)
			if a.Word != want || p != atPrimary || s != atStandby || errors.Is(a.Err, coreadapter.ErrNotConnected) != (want == coreadapter.NotSent) {
				t.Fatalf("%s: %+v; the primary got %d debits, the standby %d", when, a, p, s)
			}
		}
		time.AfterFunc(time.Second, func() { primary.connecting.Store(false) })
		f("the standby connects first", coreadapter.Approved, 1, 0)
		primary.down.Store(true)
		f("the primary is gone", coreadapter.Approved, 0, 1)
		for range 5 {
			primary.down.Store(false)
			time.Sleep(2 * probeEvery)
			f("the primary comes and goes", coreadapter.Approved, 0, 1)
			primary.down.Store(true)
			time.Sleep(2 * probeEvery)
		}
		primary.down.Store(false)
		time.Sleep((failBackAfter + 1) * probeEvery)
		f("the primary is back", coreadapter.Approved, 1, 0)

		primary.hangs.Store(true)
		f("the primary hangs", coreadapter.InDoubt, 1, 0)
		for range failOverAfter {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_ = c.Ping(ctx)
			cancel()
		}
		time.Sleep(time.Minute)
		f("the primary still hangs", coreadapter.Approved, 0, 1)

		primary.down.Store(true)
		standby.down.Store(true)
		time.AfterFunc(3*time.Second, func() { standby.down.Store(false) })
		f("both are gone until after the time to send by", coreadapter.NotSent, 0, 0)
		if trouble := c.Trouble(); !strings.Contains(trouble, "primary: refused; standby: refused") {
			t.Errorf("the trouble is %q", trouble)
		}
	})
}
