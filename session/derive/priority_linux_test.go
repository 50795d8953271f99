package derive

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// lowered starts Serve, checks that it answers before and after the signals that it ignores, and returns its process id.
// It uses no Process, whose time limit a busy machine can exceed at this priority.
func lowered(t *testing.T) int {
	t.Helper()
	l, err := startChild(command(t, "lowered"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.kill(); _ = l.cmd.Wait() })
	r := request("password")
	ask := func(times int) {
		t.Helper()
		if _, err := l.in.Write(bytes.Repeat(appendRequest(nil, 1, r), times)); err != nil {
			t.Fatal(err)
		}
		for range times {
			if _, key, err := readAnswer(l.out); err != nil || !bytes.Equal(key, r.Key()) {
				t.Fatalf("key %x, %v", key, err)
			}
		}
	}
	ask(1)
	sendStopSignals(t, l.cmd.Process.Pid)
	ask(20) // makes the process create threads
	return l.cmd.Process.Pid
}

func TestIsolation_EveryThreadOfTheHashingProcessHasTheLowestPriority(t *testing.T) {
	first := lowered(t)
	nices := func(pid int) (all []string) {
		t.Helper()
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range threads {
			text, err := os.ReadFile(path)
			if err != nil {
				continue // a thread that has ended
			}
			// proc_pid_stat(5): after the name, which ends with the last parenthesis, field 3 comes first; nice is
			// field 19.
			fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
			all = append(all, fields[19-3])
		}
		return all
	}
	threads := nices(first)
	if len(threads) < 3 {
		t.Fatalf("threads %v", threads)
	}
	for _, nice := range threads {
		if nice != fmt.Sprint(Nice) {
			t.Errorf("a thread has nice %s, want %d", nice, Nice)
		}
	}
	own := nices(os.Getpid())
	if used, ok := cpuTime(first); !ok || used <= 0 {
		t.Errorf("the process has used %v (known: %v)", used, ok)
	}
	t.Setenv(secondVariable, "1")
	second := lowered(t)
	base, _ := strconv.Atoi(own[0])
	for _, nice := range nices(second) {
		if want := min(base+secondNicer, Nice); nice != fmt.Sprint(want) {
			t.Errorf("a thread of a second process has nice %s, want %d", nice, want)
		}
	}
	for _, nice := range own {
		if nice == fmt.Sprint(Nice) {
			t.Errorf("a thread of the process that started it has nice %s", nice)
		}
	}
}
