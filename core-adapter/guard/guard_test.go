package guard

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	coreadapter "netbank/core-adapter"
)

const timeout = 10 * time.Second

type answer = coreadapter.Answer

var (
	approved   = answer{Word: coreadapter.Approved, ResponseCode: "00"}
	declined   = answer{Word: coreadapter.Declined, ResponseCode: "14"}
	reversed   = answer{Word: coreadapter.Reversed, ResponseCode: "21"}
	unknown    = answer{Word: coreadapter.Unknown, ResponseCode: "25"}
	malformed  = answer{Word: coreadapter.Inconclusive, ResponseCode: "30"}
	troubled   = answer{Word: coreadapter.InDoubt, ResponseCode: "96"}
	hungUp     = answer{Word: coreadapter.InDoubt, Err: errors.New("connection lost")}
	silent     = answer{Word: coreadapter.InDoubt, Elapsed: timeout}
	unreadable = answer{Word: coreadapter.InDoubt, Err: fmt.Errorf("field 60: %w", coreadapter.ErrUnreadable)}
)

var payment = coreadapter.Debit{Reference: coreadapter.Reference{RRN: "010000000001"}}

// core answers as it is set to, after the answer's Elapsed.
type core struct {
	coreadapter.Connector
	turned chan struct{}

	mu                             sync.Mutex
	debit, inquiry, test, reversal answer
	frozen                         bool // answers no echo
	debits, tests                  int
}

func (c *core) set(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
}

func (c *core) reply(ctx context.Context, choose func() answer) (a answer) {
	c.set(func() { a = choose() })
	select {
	case <-time.After(a.Elapsed):
	case <-ctx.Done():
	}
	return a
}

func (c *core) Debit(ctx context.Context, _ coreadapter.Debit, _ time.Time) answer {
	return c.reply(ctx, func() answer { c.debits++; return c.debit })
}

func (c *core) Inquire(ctx context.Context, d coreadapter.Debit) answer {
	return c.reply(ctx, func() answer {
		if d.Reference == payment.Reference {
			return c.inquiry
		}
		c.tests++
		return c.test
	})
}

func (c *core) Reverse(ctx context.Context, _ coreadapter.Debit, _ bool) answer {
	return c.reply(ctx, func() answer { return c.reversal })
}

func (c *core) Ping(context.Context) (err error) {
	c.set(func() {
		if c.frozen {
			err = errors.New("no echo")
		}
	})
	return err
}

func (c *core) Up() int                      { return 1 }
func (c *core) WaitUp(context.Context) error { return nil }
func (c *core) Turned() <-chan struct{}      { return c.turned }
func (c *core) Trouble() string              { return "" }
func (c *core) Close() error                 { return nil }

func guarded(t *testing.T, c *core, f func(t *testing.T, g *Connector)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c.turned = make(chan struct{}, 1)
		g := New(c, Config{Timeout: timeout})
		defer g.Close()
		time.Sleep(time.Minute)
		f(t, g)
	})
}

func inquire(t *testing.T, g *Connector) coreadapter.Word {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	return g.Inquire(ctx, payment).Word
}

func TestUnknownIsNotFailed_InquiriesCountOnlyAtACoreThatKnowsNoImpossibleReference(t *testing.T) {
	f := func(test, inquiry answer, want coreadapter.Word, why string) {
		t.Helper()
		guarded(t, &core{test: test, inquiry: inquiry}, func(t *testing.T, g *Connector) {
			if got := inquire(t, g); got != want || (why == "") != (g.Distrust() == "") || !strings.Contains(g.Distrust(), why) {
				t.Errorf("test %+v, inquiry %+v: %v, want %v; distrust %q", test, inquiry, got, want, g.Distrust())
			}
		})
	}
	f(unknown, approved, coreadapter.Approved, "")
	f(unknown, declined, coreadapter.Declined, "")
	f(unknown, silent, coreadapter.InDoubt, "")
	f(approved, approved, coreadapter.Inconclusive, "response code 00")
	f(declined, declined, coreadapter.Inconclusive, "response code 14")
	f(reversed, reversed, coreadapter.Inconclusive, "response code 21")
	f(malformed, malformed, coreadapter.Inconclusive, "response code 30")
	f(troubled, approved, coreadapter.Inconclusive, "answers echoes")
	f(silent, silent, coreadapter.Inconclusive, "answers echoes")
	f(hungUp, hungUp, coreadapter.Inconclusive, "connection lost")
}

func TestACoreThatAnswersNothingGetsNoVerdict(t *testing.T) {
	c := &core{test: silent, inquiry: approved, frozen: true}
	guarded(t, c, func(t *testing.T, g *Connector) {
		if got := inquire(t, g); got != coreadapter.InDoubt || g.Distrust() != "" {
			t.Errorf("untested: %v, distrust %q", got, g.Distrust())
		}
		c.set(func() { c.test, c.frozen = unknown, false })
		time.Sleep(timeout)
		if got := inquire(t, g); got != coreadapter.Approved {
			t.Errorf("tested: %v", got)
		}
	})
}

func TestTrustIsLostByAWrongAnswerAndNotBySilence(t *testing.T) {
	c := &core{test: unknown, inquiry: approved}
	guarded(t, c, func(t *testing.T, g *Connector) {
		f := func(test answer, reconnect bool, want coreadapter.Word) {
			t.Helper()
			c.set(func() { c.test = test })
			if reconnect {
				c.turned <- struct{}{}
			}
			time.Sleep(time.Minute)
			if got := inquire(t, g); got != want {
				t.Errorf("test %+v: %v, want %v", test, got, want)
			}
			time.Sleep(time.Minute)
		}
		for range 2 * UnansweredMax {
			f(silent, false, coreadapter.Approved)
			f(troubled, false, coreadapter.Approved)
		}
		f(approved, false, coreadapter.Inconclusive)
		f(unknown, false, coreadapter.Approved)
		f(silent, true, coreadapter.Inconclusive) // it may be another core
		f(unknown, false, coreadapter.Approved)
	})
}

func TestACoreThatHangsUpOnInquiriesIsSeldomTested(t *testing.T) {
	c := &core{test: hungUp, inquiry: hungUp}
	guarded(t, c, func(t *testing.T, g *Connector) {
		for range 50 {
			c.turned <- struct{}{}
			inquire(t, g)
			time.Sleep(time.Minute)
		}
		c.set(func() {
			if c.tests != UnansweredMax {
				t.Errorf("%d tests in 50 minutes", c.tests)
			}
		})
	})
}

func TestUnknownIsNotFailed_NoActionTakenAcknowledgesNoReversal(t *testing.T) {
	f := func(test answer, code string, want coreadapter.Word) {
		t.Helper()
		guarded(t, &core{test: test, reversal: answer{Word: coreadapter.Approved, ResponseCode: code}}, func(t *testing.T, g *Connector) {
			if got := g.Reverse(t.Context(), payment, false); got.Word != want {
				t.Errorf("test %+v, reversal %s: %+v", test, code, got)
			}
		})
	}
	f(unknown, "21", coreadapter.Approved)
	f(reversed, "21", coreadapter.InDoubt)
	f(silent, "21", coreadapter.InDoubt)
	f(reversed, "00", coreadapter.Approved)
}

func TestNoDebitIsSentWhileAnswersCannotBeRead(t *testing.T) {
	c := &core{test: unknown}
	guarded(t, c, func(t *testing.T, g *Connector) {
		// f offers debits at once, and checks how many of them reach the core.
		f := func(a answer, offered, want int) {
			t.Helper()
			a.Elapsed = time.Millisecond
			c.set(func() { c.debit, c.debits = a, 0 })
			var all sync.WaitGroup
			for range offered {
				all.Go(func() { g.Debit(t.Context(), payment, time.Now().Add(time.Second)) })
			}
			if all.Wait(); c.debits != want {
				t.Fatalf("%d of %d debits were sent, want %d", c.debits, offered, want)
			}
		}
		f(unreadable, UnreadableMax-1, UnreadableMax-1)
		f(declined, 1, 1)
		f(answer{Word: coreadapter.InDoubt, ResponseCode: coreadapter.CodePartial, Err: coreadapter.ErrOtherDebit}, 10, 10)
		f(unreadable, UnreadableMax-1, UnreadableMax-1)
		f(hungUp, 10, 10)
		f(unreadable, 1, 1)
		f(approved, 10, 0)
		if g.Up() != 0 || len(g.Turned()) == 0 || !strings.Contains(g.Trouble(), "field 60") {
			t.Errorf("%d up, trouble %q", g.Up(), g.Trouble())
		}
		time.Sleep(TrialAfter + time.Second)
		f(unreadable, 10, 1)
		time.Sleep(TrialAfter + time.Second)
		f(approved, 10, 0) // the pause has doubled
		time.Sleep(TrialAfter)
		f(approved, 10, 10)
		if g.Up() != 1 || g.Unreadable() != nil {
			t.Errorf("%d up, unreadable: %v", g.Up(), g.Unreadable())
		}
	})
}

func TestNoDebitIsSentWhileAnswersDecideNothing(t *testing.T) {
	gateway := answer{Word: coreadapter.InDoubt, ResponseCode: "96", CoreCode: "401", Err: errors.New("HTTP status 401")}
	for quote, a := range map[string]answer{"HTTP status 401": gateway, "code A0": {ResponseCode: "96", CoreCode: "A0"}, "code 21": reversed} {
		c := &core{test: unknown}
		guarded(t, c, func(t *testing.T, g *Connector) {
			f := func(a answer, offered, want int) {
				t.Helper()
				c.set(func() { c.debit, c.debits = a, 0 })
				for range offered {
					g.Debit(t.Context(), payment, time.Now().Add(time.Second))
				}
				if c.debits != want {
					t.Fatalf("%s: %d of %d debits were sent, want %d", quote, c.debits, offered, want)
				}
			}
			f(a, UndecidedMax-1, UndecidedMax-1)
			f(declined, 1, 1)
			f(unreadable, 1, 1)
			f(a, 160, UndecidedMax-1)
			if g.Up() != 0 || !strings.Contains(g.Trouble(), quote) || !errors.Is(g.Unreadable(), ErrUndecided) {
				t.Errorf("%d up, trouble %q", g.Up(), g.Trouble())
			}
			for range 6 {
				time.Sleep(TrialAfter + time.Second)
				f(a, 10, 1)
			}
			time.Sleep(TrialAfter + time.Second)
			f(approved, 10, 10)
		})
	}
}
