package harness

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"netbank/frontend/ops"
)

func shell(t *testing.T, script string) Command {
	return Command{Program: "sh", Args: []string{"-c", script}, Log: filepath.Join(t.TempDir(), "script.log")}
}

func await(t *testing.T, what string, ok func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := Poll(ctx, func() (bool, error) { return ok(), nil }); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

func TestAProcessThatEndsIsNotAwaited_AndSaysWhy(t *testing.T) {
	unready := httptest.NewServer(http.NotFoundHandler())
	defer unready.Close()
	p, err := Start(shell(t, "echo first; echo last >&2; exit 3"))
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Await(t.Context(), unready.URL, time.Minute); err == nil || err.Error() != "script has ended (exit status 3); its last line: last" {
		t.Error(err)
	}
}

func TestAProcessThatNeitherAnswersNorStopsIsKilled(t *testing.T) {
	unready := httptest.NewServer(http.NotFoundHandler())
	defer unready.Close()
	p, err := Start(shell(t, "trap '' TERM; echo deaf; exec sleep 600"))
	if err != nil {
		t.Fatal(err)
	}
	defer p.Kill()
	await(t, "its first line", func() bool { return LastLine(p.Log) == "deaf" })
	if err := p.Await(t.Context(), unready.URL, 0); !errors.Is(err, ErrSilent) || !strings.HasSuffix(err.Error(), "script.log: deaf") {
		t.Error(err)
	}
	if p.Stop(time.Millisecond); p.Wait().String() != "signal: killed" {
		t.Error(p.Wait())
	}
}

func TestAServiceIsRestartedUnlessItIsHeld(t *testing.T) {
	var ends atomic.Int64
	s := &Service{Command: shell(t, "exec sleep 600"), Ended: func(*Process) error { ends.Add(1); return nil }}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	running := func(starts int) *Process {
		t.Helper()
		await(t, "a start", func() bool { return s.Starts() == starts && s.Process() != nil })
		return s.Process()
	}
	running(1).Signal(syscall.SIGKILL)
	second := running(2)
	s.Hold(true)
	second.Kill()
	await(t, "its end", func() bool { return s.PID() == 0 })
	if Sleep(ctx, 2*restartPause); s.Starts() != 2 {
		t.Error("it was restarted while it was held")
	}
	s.Hold(false)
	third := running(3)
	stop()
	if err := <-done; err != nil || third.Err() == nil || ends.Load() != 1 {
		t.Errorf("Run returned %v, the last process says %v, and %d ends were reported", err, third.Err(), ends.Load())
	}
}

type answer struct {
	status int
	body   string
}

// leaderThatAnswers returns a cluster of one node, which gives each of these answers to one change.
func leaderThatAnswers(t *testing.T, answers ...answer) *Cluster {
	var asked atomic.Int64
	leader := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		a := answer{http.StatusOK, `{"self":1,"leader":1}`}
		if r.Header.Get("Authorization") != "Bearer secret" {
			a.status = http.StatusUnauthorized
		} else if r.Method == http.MethodPost {
			a = answers[min(int(asked.Add(1)), len(answers))-1]
		}
		w.WriteHeader(a.status)
		_, _ = io.WriteString(w, a.body)
	}))
	t.Cleanup(func() {
		if leader.Close(); int(asked.Load()) != len(answers) {
			t.Errorf("%d requests for the answers %v", asked.Load(), answers)
		}
	})
	return &Cluster{Token: "secret", Nodes: []*Node{NewNode(t.TempDir(), "node-1", ops.RoleCoordinator, "", "", leader.Listener.Addr().String())}}
}

func TestRemoveWaitsForALeaderThatAllowsIt(t *testing.T) {
	f := func(removed bool, answers ...answer) {
		t.Helper()
		if err := leaderThatAnswers(t, answers...).Remove(t.Context(), 3, "its disk is gone"); (err == nil) != removed {
			t.Errorf("%v: %v", answers, err)
		}
	}
	f(true, answer{409, `{"code":"not-leader"}`}, answer{503, "starting"}, answer{409, `{"code":"not-allowed"}`}, answer{200, "{}"})
	f(true, answer{404, `{"status":404,"code":"unknown-node"}`}) // whoever has removed a node by hand can still replace it
	f(false, answer{403, `{"code":"forbidden"}`})
}

func TestInviteWritesTheJoinToken(t *testing.T) {
	worker := NewNode(t.TempDir(), "worker-1", ops.RoleWorker, "", "", "")
	if err := leaderThatAnswers(t, answer{200, `{"token":"come in"}`}).Invite(t.Context(), worker); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(worker.JoinTokenFile); string(text) != "come in\n" {
		t.Errorf("%q: %v", text, err)
	}
}
