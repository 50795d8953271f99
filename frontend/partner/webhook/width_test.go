package webhook

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// backlog is an outbox whose partners get notices at a given rate, two for each payment. It is much cheaper than a journal.
type backlog struct {
	*outbox
	began          time.Time
	perSecond      uint64
	done           [4]atomic.Int64 // by partner
	reads, commits atomic.Int64
}

func (b *backlog) made() uint64 {
	return uint64(time.Since(b.began).Milliseconds()) * b.perSecond / 1000
}

func (b *backlog) Notices(p journal.PartnerID, after uint64, most int) (notices []journal.Notice) {
	b.reads.Add(1)
	for n := after + 1; n <= min(b.made(), after+uint64(most)); n++ {
		id := journal.PaymentID{0: byte(p), 13: byte((n + 1) >> 17), 14: byte((n + 1) >> 9), 15: byte((n + 1) >> 1)}
		notices = append(notices, journal.Notice{Partner: p, Sequence: n, Payment: id, Version: 2 + uint32(n+1)%2, At: b.Now()})
	}
	return notices
}

func (b *backlog) Payment(id journal.PaymentID) (journal.Payment, bool, error) {
	return journal.Payment{NotificationURI: hookOf(int(id[0]))}, true, nil
}

func (b *backlog) Submit(cmd *journal.Command, _ time.Time) (journal.Result, error) {
	time.Sleep(5 * time.Millisecond)
	b.commits.Add(1)
	if done := cmd.GetOutboxDone(); done.Delivery == command.Delivery_DELIVERY_ACCEPTED {
		b.done[done.Partner].Add(int64(len(done.Sequences)))
	}
	return journal.Result{}, nil
}

func (b *backlog) Noticed() <-chan struct{} {
	always := make(chan struct{})
	close(always)
	return always
}

func (b *backlog) left(partner int) int { return int(b.made()) - int(b.done[partner].Load()) }

func hookOf(partner int) string { return fmt.Sprintf("https://shop-%d.example/hook", partner) }

type unsigned struct{}

func (unsigned) AppendPartnerSignature(dst []byte, _ journal.PartnerID, _ []byte) []byte { return dst }

// runBacklog delivers to some partners until the test ends.
func runBacklog(t *testing.T, partners int, perSecond uint64, to roundTrip) *backlog {
	var hooks []string
	for i := range partners {
		hooks = append(hooks, hookOf(i+1))
	}
	b := &backlog{outbox: newOutbox(t, hooks...), began: time.Now(), perSecond: perSecond}
	d, err := New(Config{Outbox: b, PartnerSigner: unsigned{}, Transport: to, Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry()})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { d.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return b
}

func TestWidth_KeepsUpWithTenThousandNoticesASecondInOrderAndInBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var told sync.Map
		b := runBacklog(t, 1, 10_000, func(r *http.Request) (*http.Response, error) {
			//lint:ignore SA1008 the headers go out in lower case, as the standard writes them
			payment, version, _ := strings.Cut(r.Header["webhook-id"][0], "-v")
			if _, first := told.Load(payment); first != (version == "3") {
				t.Errorf("version %s of %s is out of order", version, payment)
			}
			time.Sleep(20 * time.Millisecond)
			told.Store(payment, true)
			return status(200), nil
		})
		time.Sleep(2 * time.Second)
		if b.left(1) > 1000 || b.reads.Load() > 200 || b.commits.Load() > 101 {
			t.Errorf("%d of %d notices are left, after %d reads and %d commits", b.left(1), b.made(), b.reads.Load(), b.commits.Load())
		}
	})
}

func TestWidth_PartnersThatStopAnsweringAtFullWidthHoldUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var frozen atomic.Bool
		var timeouts atomic.Int64
		b := runBacklog(t, 3, 500, func(r *http.Request) (*http.Response, error) {
			switch {
			case r.URL.String() == hookOf(1):
				time.Sleep(100 * time.Millisecond)
			case frozen.Load():
				if <-r.Context().Done(); errors.Is(context.Cause(r.Context()), errTimeout) {
					timeouts.Add(1)
				}
				return nil, r.Context().Err()
			default:
				time.Sleep(600 * time.Millisecond)
			}
			return status(200), nil
		})
		time.Sleep(10 * time.Second)
		frozen.Store(true)
		for second := range 21 {
			if time.Sleep(time.Second); b.left(1) > 250 {
				t.Fatalf("%d notices of the partner that answers are left after %d s", b.left(1), second+1)
			}
		}
		if n := timeouts.Load(); n < 200 || n > 2*widthMax {
			t.Errorf("%d deliveries have run out of time", n)
		}
	})
}

// settle returns the least and the greatest width of the second half of a minute, at a partner for whom notices always wait.
func settle(answer func(n, atOnce int) (status int, took time.Duration)) (least, most int) {
	w, began := width{limit: queueInFlight}, time.Unix(0, 0)
	least = widthMax
	for n, now := 0, began; now.Sub(began) < time.Minute; n++ {
		r := result{epoch: w.epoch}
		if r.status, r.took = answer(n, w.limit); r.status != 200 {
			r.answered = failed
		}
		now = now.Add(r.took / time.Duration(w.limit))
		w.round.limited = true
		if w.observe(&r, now); now.Sub(began) > time.Minute/2 {
			least, most = min(least, w.limit), max(most, w.limit)
		}
	}
	return least, most
}

func TestWidth_FollowsTheAnswers(t *testing.T) {
	const quick = 20 * time.Millisecond
	f := func(name string, from, to int, answer func(n, atOnce int) (int, time.Duration)) {
		t.Helper()
		if least, most := settle(answer); least < from || most > to {
			t.Errorf("%s: the width is %d to %d, want %d to %d", name, least, most, from, to)
		}
	}
	above := func(most, status int, took time.Duration) func(int, int) (int, time.Duration) {
		return func(_, atOnce int) (int, time.Duration) {
			if atOnce > most {
				return status, took
			}
			return 200, quick
		}
	}
	f("prompt", widthMax, widthMax, above(widthMax, 0, 0))
	f("429", 25, 57, above(50, 429, quick))
	f("503", 25, 57, above(50, 503, quick))
	f("errors", 25, 57, above(50, 500, quick))
	f("timeouts", 25, 75, above(50, 0, deliveryTimeout))
	f("always slow", queueInFlight, queueInFlight, above(0, 200, 2*slowAnswer))
	f("ten workers and a queue", 40, 105, func(_, atOnce int) (int, time.Duration) { return 200, quick * time.Duration(max(atOnce, 10)) / 10 })
	f("one in a hundred fails", widthMax, widthMax, func(n, _ int) (int, time.Duration) { return map[bool]int{true: 500, false: 200}[n%100 == 99], quick })
}
