package derive

import (
	"bytes"
	"log/slog"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"
)

func TestStarved_OnlyByOtherPrograms(t *testing.T) {
	f := func(what string, hashing, bank time.Duration, pending int, want bool) {
		t.Helper()
		before := usage{at: time.Unix(0, 0), pid: 7, pending: pending}
		now := usage{time.Unix(1, 0), 7, hashing * time.Millisecond, bank * time.Millisecond, 2}
		if now.starvedSince(before, 2) != want {
			t.Errorf("%s: want %v", what, want)
		}
		if now.pid++; now.starvedSince(before, 2) {
			t.Errorf("%s: the times of two processes were compared", what)
		}
	}
	f("beside two busy loops", 30, 100, 2, true)
	f("beside two busy loops, as the second process", 780, 100, 2, false)
	f("in a storm", 1100, 600, 2, false)
	f("the bank takes the processors", 30, 1200, 2, false)
	f("one long hash", 400, 0, 1, false)
}

func TestPair_SecondProcessTakesOverFromOneThatDoesNotRun(t *testing.T) {
	var starts atomic.Int64
	p := NewPair(func() *exec.Cmd {
		return command(t, map[bool]string{true: "silent", false: "serve"}[starts.Add(1) == 1])
	}, slog.New(slog.DiscardHandler))
	defer p.Close()
	first := p.PID()
	p.cpuTime = func(pid int) (time.Duration, bool) { return 0, pid == first }
	for range 3 {
		r := request("password")
		if key, err := p.Key(r); err != nil || !bytes.Equal(key, r.Key()) {
			t.Fatalf("Key = %x, %v", key, err)
		}
	}
	p.mu.Lock()
	p.began, p.found = p.began.Add(-secondFor), p.found.Add(-secondFor)
	abandoned := p.abandoned
	p.mu.Unlock()
	if p.PID() == first || abandoned != 1 || p.Contention() != (Contention{Lasting: true}) {
		t.Errorf("process %d after %d, which has %d requests: %+v", p.PID(), first, abandoned, p.Contention())
	}
	// The first process is tried again once it has no old work.
	p.first.life.kill()
	p.calls.Wait()
	if p.mu.Lock(); p.inUse() != p.first {
		t.Error("the second process stays in use")
	}
	p.mu.Unlock()
}
