//go:build benchmarks && strict

package benchmark

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"netbank/bench/machine"
	"netbank/tests/long"
)

func needsCgroups(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("control groups need root")
	}
}

// Only the upper bound is looked at, which holds on a busy machine too.
func TestCgroup_KeepsABusyProcessToItsShare(t *testing.T) {
	needsCgroups(t)
	group, err := newCgroup(25)
	if err != nil {
		t.Fatal(err)
	}
	busy := exec.CommandContext(t.Context(), "sh", "-c", "while :; do :; done")
	if err := busy.Start(); err != nil {
		t.Fatal(err)
	}
	pid := busy.Process.Pid
	if err := group.write("cgroup.procs", strconv.Itoa(pid)); err != nil {
		t.Fatal(err)
	}
	const work = 300 * time.Millisecond
	began := time.Now()
	for until := machine.Used(pid).CPU + work; machine.Used(pid).CPU < until; {
		time.Sleep(10 * time.Millisecond)
	}
	if took := time.Since(began); took < 3*work {
		t.Errorf("%v of processor time within %v", work, took)
	}
	_ = busy.Process.Kill()
	_ = busy.Wait()
	group.remove()
	if _, err := os.Stat(group.dir); err == nil {
		t.Errorf("%s stays", group.dir)
	}
}

// measureExpansion looks at what was counted, never at how fast it was. The operator's command fails unless the workers serve.
func measureExpansion(t *testing.T, args ...string) {
	needsCgroups(t)
	r := measured(t, append([]string{"expansion", "--settle", "3", "--seconds", "4", "--rate", "100", "--pace", "0.02", "--customers", "2000"}, args...)...)
	if len(r.Phases) != 2 || len(r.Audits) != 2 || len(r.Headlines) != 5 {
		t.Fatalf("phases %+v, audits %+v, headlines %+v", r.Phases, r.Audits, r.Headlines)
	}
	for i, p := range r.Phases {
		a := r.Audits[i].Report
		if a.Settled == 0 || a.Debited != a.Settled || a.FindingsCount != 0 {
			t.Errorf("%s: audit %+v", p.Name, a)
		}
		var drawn int64
		for _, second := range p.Expansion.Timeline {
			drawn += second.Settled
		}
		if drawn == 0 || drawn > int64(a.Settled) || p.Expansion.CommandSecond != 7 {
			t.Errorf("%s: %+v", p.Name, p.Expansion)
		}
	}
}

// The names are short, because the path of HAProxy's socket has them.
func TestExpansion(t *testing.T) {
	long.Only(t)
	measureExpansion(t)
}

func TestExpansionNginx(t *testing.T) {
	long.Only(t)
	measureExpansion(t, "--nginx", filepath.Join("..", "..", "..", "deploy", "nginx", "customers.conf"))
}
