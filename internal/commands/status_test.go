package commands

import (
	"bytes"
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"netbank/cluster/verdict"
	"netbank/frontend/ops"
)

func judged(level verdict.Level, cause verdict.Cause) ops.Status {
	v := verdict.Verdict{
		Finding:    verdict.Finding{Level: level, Cause: cause, Millis: 6000},
		LastMinute: &verdict.Flow{Offered: 120, Settled: 50, Refused: 70, LatencyMillis: 6000},
	}
	if cause == verdict.AtCapacity {
		v.Share, v.Line = &verdict.Share{Tried: 950, Paid: 50, Seconds: 5}, &verdict.Line{Waiting: 900, WaitSeconds: 90}
	}
	text := v.Text(verdict.English)
	return ops.Status{Ready: true, Verdict: text.Headline, Health: &ops.Health{Verdict: v, Text: text}}
}

func TestStatusExitsByTheVerdictOnlyWithCheck(t *testing.T) {
	f := func(v ops.Status, want int, words ...string) {
		t.Helper()
		n := newNode(t, http.StatusOK, v)
		code, out, _ := n.try(t, "", false, "status")
		if checked, _, _ := n.try(t, "", false, "status", "--check"); code != 0 || checked != want {
			t.Errorf("%s: exit codes %d and %d; want 0 and %d", v.Verdict, code, checked, want)
		}
		for _, word := range words {
			if !strings.Contains(out, word) {
				t.Errorf("no %q in\n%s", word, out)
			}
		}
	}
	f(judged(verdict.Good, verdict.None), 0, "Payments are getting through.\n", "120 offered, 50 settled, 0 declined, 0 failed, 70 refused")
	f(judged(verdict.Degraded, verdict.AtCapacity), 1, "degraded (at-capacity)", "50 of 1020 who came", "about 90 s")
	rush := judged(verdict.Good, verdict.None)
	rush.Role, rush.Classes = "leader", []ops.ClassStatus{{Class: "confirm", Queued: 30, WaitMillis: 1500}, {Class: "express", Queued: 7}}
	f(rush, 0, "queue     30 confirmations wait for a seat, for about 1.5 s\n")
	f(judged(verdict.Failing, verdict.CoreSlow), 2, "Payments are not getting through: the core is slow.\n", "6.0 s", "remedy:", "no help:")
	f(judged(verdict.Unknown, verdict.Stale), 3, "It is not known")
	if code, _, _ := newNode(t, http.StatusOK, "no status").try(t, "", false, "status", "--check"); code != 3 {
		t.Errorf("an answer that cannot be read: exit code %d; want 3", code)
	}
}

// afterWrite calls a function after each write.
type afterWrite struct {
	bytes.Buffer
	then func()
}

func (w *afterWrite) Write(b []byte) (int, error) {
	defer w.then()
	return w.Buffer.Write(b)
}

func TestStatusWatchTellsEachChangeAndOutlivesTheNode(t *testing.T) {
	n := newNode(t, http.StatusOK, judged(verdict.Failing, verdict.CoreSlow))
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(secret), 0o600); err != nil {
		t.Fatal(err)
	}
	var s status
	if _, err := kong.Must(&s, kong.Bind(new(terminal))).Parse([]string{"--operator=" + n.URL, "--operator-token-file=" + file}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ticks, looks := make(chan time.Time, 1), 0
	out := &afterWrite{then: func() {
		switch looks++; looks {
		case 2:
			n.Close()
		case 3:
			cancel()
			return
		}
		ticks <- time.Time{}
	}}
	err := s.watch(ctx, &terminal{out: out}, ticks)
	if text := out.String(); err != nil || strings.Count(text, "failing (core-slow)") != 2 || strings.Count(text, "remedy:") != 1 || strings.Count(text, " unknown: ") != 1 {
		t.Errorf("%v\n%s", err, text)
	}
}
