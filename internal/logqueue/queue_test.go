package logqueue

import (
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// output blocks until open is closed. While it is full, it takes one byte of each write.
type output struct {
	open chan struct{}
	full atomic.Bool
	text strings.Builder
}

func (o *output) Write(text []byte) (int, error) {
	<-o.open
	if o.full.Load() {
		o.text.Write(text[:1])
		return 1, syscall.ENOSPC
	}
	return o.text.Write(text)
}

func simulate(t *testing.T, test func(*testing.T, *Queue, *output)) {
	synctest.Test(t, func(t *testing.T) {
		out := &output{open: make(chan struct{})}
		test(t, New(out, slog.LevelInfo), out)
	})
}

func warnsAfter(t *testing.T, q *Queue, wait time.Duration, want bool) {
	t.Helper()
	time.Sleep(wait)
	synctest.Wait()
	if got := q.Conditions(); (len(got) > 0) != want {
		t.Errorf("conditions: %v", got)
	}
}

func TestBlockedLog_DropsOtherLinesAndKeepsAuditLines(t *testing.T) {
	simulate(t, func(t *testing.T, q *Queue, out *output) {
		const lines = 20_000
		for range lines {
			q.Logger().Warn("session: a sign-in failed")
		}
		q.Logger().With("node", 1).WithGroup("call").Info("ops: audit", "verb", "operator-add")
		warnsAfter(t, q, 0, true)
		close(out.open)
		q.Drain()
		text := out.text.String()
		if kept := strings.Count(text, "sign-in"); kept == lines || kept+q.Dropped() != lines {
			t.Errorf("%d kept, %d dropped", kept, q.Dropped())
		}
		_, end, _ := strings.Cut(text, `"node":1,"call":{"verb":"operator-add"}}`+"\n")
		if strings.Count(end, "\n") != 1 || !strings.Contains(end, fmt.Sprintf(`"lines":%d}`, q.Dropped())) {
			t.Errorf("after the audit line: %.200q", end)
		}
		warnsAfter(t, q, warnFor-1, true)
		warnsAfter(t, q, 1, false)
	})
}

func TestStuckLine_WarnsAndHoldsUpTheExitForASecond(t *testing.T) {
	simulate(t, func(t *testing.T, q *Queue, out *output) {
		began := time.Now()
		q.Drain()
		fmt.Fprintln(q, "from a child")
		q.Logger().Handler().(interface{ Drain() }).Drain()
		if took := time.Since(began); took != time.Second {
			t.Error(took)
		}
		warnsAfter(t, q, 0, false)
		warnsAfter(t, q, stuckAfter, true)
		close(out.open)
		warnsAfter(t, q, 0, false)
		q.Probe()
		q.Drain()
		if got := out.text.String(); got != "from a child\n" {
			t.Error(got)
		}
	})
}

func TestFailedWrites_WarnUntilTheLogWorksAgain(t *testing.T) {
	simulate(t, func(t *testing.T, q *Queue, out *output) {
		close(out.open)
		out.full.Store(true)
		q.Logger().Info("lost")
		warnsAfter(t, q, time.Hour, true)
		out.full.Store(false)
		q.Probe()
		warnsAfter(t, q, 0, false)
		if got := out.text.String(); !strings.HasPrefix(got, "{\n{") || q.Dropped() != 1 {
			t.Errorf("%d dropped: %s", q.Dropped(), got)
		}
	})
}

func TestWorkingLog_GetsItsRoomBack(t *testing.T) {
	simulate(t, func(t *testing.T, q *Queue, out *output) {
		close(out.open)
		for range 3 {
			q.Write(make([]byte, ordinaryBytesMax))
			warnsAfter(t, q, time.Second, false)
		}
	})
}
