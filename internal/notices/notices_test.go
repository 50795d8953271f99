package notices

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/customer"
	"netbank/frontend/message"
	"netbank/internal/feed"
)

// world is a node, its feed and the gateway. Each entry has one event, and a message's id is the cursor of its event.
type world struct {
	t                      *testing.T
	follows, rush          atomic.Bool
	answer                 atomic.Pointer[func(id string) message.Answer]
	waiting, failed, taken atomic.Int64

	mu      sync.Mutex
	events  []journal.Event
	gap     *feed.GapError
	cursors map[uint32]feed.Cursor
	told    map[string]int

	generation journal.Millis // of the feed's end
}

func test(t *testing.T, f func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, cursors: map[uint32]feed.Cursor{}, told: map[string]int{}}
		w.answers(takes)
		f(w)
	})
}

func takes(string) message.Answer { return message.Answer{Taken: true} }
func busy(string) message.Answer  { return message.Answer{Again: true, Busy: true} }

func (w *world) answers(f func(id string) message.Answer) { w.answer.Store(&f) }

func (w *world) start() (s *Sender, stop func()) {
	s = New(Config{Bank: w, Feed: w, Notifier: w, Gateway: w, Rush: w.rush.Load, Logger: slog.New(slog.DiscardHandler)})
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx) })
	stop = func() { cancel(); running.Wait() }
	w.t.Cleanup(stop)
	synctest.Wait()
	return s, stop
}

var (
	debit   = journal.Event{Subject: "payment", Action: "settled", Kind: "debit"}
	consent = journal.Event{Subject: "mandate", Action: "in-force", Customer: 1}
)

func (w *world) commit(n int, e journal.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for range n {
		e.Cursor, e.At = feed.Cursor{Index: uint64(len(w.events)), Position: 1}, w.Now()
		w.events = append(w.events, e)
	}
}

// after lets time pass, and wants so many customers to have been told once each.
func (w *world) after(d time.Duration, want int) {
	w.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.told) != want || w.taken.Load() != int64(want) {
		w.t.Fatalf("%d customers are told by %d messages, want %d", len(w.told), w.taken.Load(), want)
	}
}

func (w *world) Leading() bool       { return !w.follows.Load() }
func (w *world) Now() journal.Millis { return journal.MillisOf(time.Now()) }
func (w *world) AddWaiting(n int)    { w.waiting.Add(int64(n)) }

func (w *world) NoticesSent(queue uint32) (feed.Cursor, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	c, ok := w.cursors[queue]
	return c, ok
}

func (w *world) Submit(cmd *journal.Command, _ time.Time) (_ journal.Result, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cursors[cmd.GetNoticesSent().Queue], err = journal.ParseCursor(cmd.GetNoticesSent().Cursor)
	return journal.Result{}, err
}

func (w *world) End() feed.Cursor {
	w.mu.Lock()
	defer w.mu.Unlock()
	return feed.Cursor{Generation: w.generation, Index: uint64(len(w.events))}
}

func (w *world) ReadInto(_ context.Context, after feed.Cursor, _ *feed.Buffer) (feed.Page, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.gap != nil && after.Compare(w.gap.Next) < 0 {
		return feed.Page{}, w.gap
	}
	first := int(after.Index) + int(after.Position)
	end := min(first+500, len(w.events))
	return feed.Page{Events: slices.Clone(w.events[first:end]), Next: feed.Cursor{Index: uint64(end)}}, nil
}

func (w *world) Compose(e *journal.Event) (message.Message, error) {
	if e.Reason == "gone" {
		return message.Message{}, customer.ErrNoticeGone
	}
	return message.Message{ID: e.Cursor.String(), To: "+8613800001234"}, nil
}

func (w *world) Count(result string) {
	if result == "failed" {
		w.failed.Add(1)
	}
}

func (w *world) Offer(_ context.Context, m message.Message) message.Answer {
	a := (*w.answer.Load())(m.ID)
	if a.Taken {
		w.taken.Add(1)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.told[m.ID]++
	}
	return a
}

func TestSender_TellsOfMandatesDebitsAndRefundsButNotOfHistory(t *testing.T) {
	test(t, func(w *world) {
		w.commit(5, debit)
		w.start()
		for _, e := range []journal.Event{
			debit, consent,
			{Subject: "payment", Action: "settled", Kind: "refund"},
			{Subject: "mandate", Action: "revoked", Customer: 1},
			{Subject: "payment", Action: "settled", Kind: "redirect"},
			{Subject: "payment", Action: "rejected", Kind: "debit"},
			{Subject: "mandate", Action: "revoked"},
		} {
			w.commit(1, e)
		}
		w.after(time.Second, 4)
	})
}

func TestSender_LosesNothingToABusyGatewayAndARestart(t *testing.T) {
	test(t, func(w *world) {
		s, stop := w.start()
		w.commit(10, debit)
		w.after(pollEvery, 10)
		w.answers(busy)
		w.commit(3*WaitingMax, debit)
		w.after(2*time.Minute, 10)
		if s.Lag() != 2*time.Minute || w.waiting.Load() != WaitingMax {
			w.t.Errorf("the lag is %v, and %d wait in memory", s.Lag(), w.waiting.Load())
		}
		stop()
		w.answers(takes)
		s, _ = w.start()
		w.after(time.Second, 10+3*WaitingMax)
		if s.Lag() != 0 || w.waiting.Load() != 0 {
			w.t.Errorf("the lag is %v, and %d wait in memory", s.Lag(), w.waiting.Load())
		}
	})
}

func TestSender_NoticesThatFailForGoodBlockNoOthers(t *testing.T) {
	test(t, func(w *world) {
		w.answers(func(id string) message.Answer {
			return message.Answer{Taken: id != "0-0-1" && id != "0-1-1", Again: id == "0-1-1"}
		})
		s, _ := w.start()
		gone := debit
		gone.Reason = "gone"
		w.commit(2, debit)
		w.commit(1, gone)
		for i := range 150 {
			w.commit(1, debit)
			w.after(time.Second, i+1)
		}
		if cursor, _ := w.NoticesSent(1); w.failed.Load() != 3 || s.Lag() != 0 || cursor.Index < 150 {
			w.t.Errorf("%d are given up, the lag is %v and the cursor %v", w.failed.Load(), s.Lag(), cursor)
		}
	})
}

func TestSender_InARushDebitsYieldAndHideNoConsent(t *testing.T) {
	test(t, func(w *world) {
		w.rush.Store(true)
		w.start()
		w.commit(5000, debit)
		w.commit(1, consent)
		w.after(time.Second, RushPerSecond+1)
		w.rush.Store(false)
		w.after(time.Second, 5001)
	})
}

func TestSender_WithoutACursorSendsWhatHappensWhileItLeads(t *testing.T) {
	test(t, func(w *world) {
		w.follows.Store(true)
		w.start()
		w.commit(7, debit) // the last leader's
		w.after(time.Second, 0)
		w.follows.Store(false)
		w.commit(3, debit)
		w.after(5*time.Second, 3)
		if cursor, _ := w.NoticesSent(1); cursor.Index != 10 {
			w.t.Errorf("the cursor is %v", cursor)
		}
	})
}

func TestSender_WaitsForASilentCoordinatorAndThenCountsTheGap(t *testing.T) {
	test(t, func(w *world) {
		w.commit(8, debit)
		w.cursors[0], w.cursors[1] = w.End(), feed.Cursor{}
		w.gap = &feed.GapError{Next: feed.Cursor{Index: 5}, Silent: []journal.NodeID{2}}
		s, _ := w.start()
		w.after(SilentWaitMax-time.Minute, 0)
		if n, _ := s.Gaps(); n != 0 || s.Lag() != SilentWaitMax-time.Minute {
			w.t.Errorf("%d gaps, and a lag of %v", n, s.Lag())
		}
		w.after(2*time.Minute, 3)
		if n, last := s.Gaps(); n != 1 || last == 0 {
			w.t.Errorf("%d gaps, the last at %d", n, last)
		}
	})
}

func TestSender_AfterARestoreSendsWhatTheFeedHasAndRaisesNoAlert(t *testing.T) {
	test(t, func(w *world) {
		w.commit(8, debit)
		w.cursors[0], w.cursors[1] = feed.Cursor{}, feed.Cursor{}
		w.generation, w.gap = 77, &feed.GapError{Next: feed.Cursor{Index: 5}}
		s, _ := w.start()
		w.after(time.Second, 3)
		if n, last := s.Gaps(); n != 0 || last != 0 {
			w.t.Errorf("%d gaps, the last at %d", n, last)
		}
	})
}
