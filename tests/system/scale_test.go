//go:build system

package system

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"netbank/bench/demo"
	"netbank/tests/programs"
)

// scale runs `netbank scale` as an operator does, and expects that it is done.
func (r *rig) scale(args ...string) string {
	r.T.Helper()
	return r.Operate(0, append([]string{"scale"}, args...))
}

// scaleStatus is for polls: the command exits with 75 until the target is reached.
func (r *rig) scaleStatus() (out string, reached bool) {
	text, err := exec.Command(programs.Bank, "scale", "status", "--operator", r.Demo.Operator.URL, "--operator-token-file", r.Demo.Path(r.Demo.Operator.TokenFile)).CombinedOutput()
	return string(text), err == nil
}

// scaled lists the workers that the leader has started, by demo.json.
func (r *rig) scaled() (all []demo.Node) {
	r.T.Helper()
	for _, n := range r.nodes() {
		if strings.HasPrefix(n.Name, "scaled-") && n.PID != 0 {
			all = append(all, n)
		}
	}
	return all
}

// What somebody gets who types `make run`: workers come and go without another word.
func TestADemoBankOfOneNodeTakesWorkers(t *testing.T) {
	const welcome = "Start here, at the shop"
	r := newDemo(t, 40, welcome)
	out := r.scale("out", "2", "--reason", "to see it", "--for", "10m", "--yes", "--wait", "1m")
	if strings.Count(out, "serving customers: node") != 2 || len(r.scaled()) != 2 || strings.Contains(out, "Warning") {
		t.Errorf("two workers should serve, without a warning: %v\n%s", r.scaled(), out)
	}
	said, err := exec.Command(programs.Lab, "crowd", "--data-dir", r.Demo.Path("."), "--people", "5").CombinedOutput()
	if err != nil || !strings.Contains(string(said), "5 have paid, 0 left without") {
		t.Errorf("a crowd of five: %v\n%s", err, said)
	}
	r.Node.Stop(t)
	r.startDemo("again", welcome)
	r.Await("two new workers, and nothing of the old ones", func() bool {
		out, reached := r.scaleStatus()
		return reached && strings.Count(out, " up ") == 2 && !strings.Contains(out, " down ") && !strings.Contains(out, " unknown ")
	}, r.Node)
	r.scale("in", "--reason", "seen", "--yes", "--wait", "1m")
}

// The leader dies as soon as the wish is committed, before its workers have come.
func TestTheWishSurvivesTheLeadersDeath_TheNumberAskedAndNotMore(t *testing.T) {
	r := newDemoCluster(t, 40)
	r.honest(4)
	r.scale("out", "1", "--reason", "a beginning", "--yes", "--wait", "1m")
	old := r.leads(func(demo.Node) bool { return true })
	r.scale("out", "--to", "4", "--reason", "the 11th", "--yes", "--wait", "0s")
	must(t, syscall.Kill(old.PID, syscall.SIGKILL))
	r.leads(func(n demo.Node) bool { return n.Name != old.Name })
	most := 0
	r.Await("four workers that are ready", func() bool {
		now := r.scaled()
		most = max(most, len(now))
		ready := 0
		for _, n := range now {
			if r.Answers(n.OperatorURL + "/readyz") {
				ready++
			}
		}
		return ready == 4
	}, r.Node)
	r.Await("the next leader to say that it is done", func() bool {
		out, reached := r.scaleStatus()
		most = max(most, len(r.scaled()))
		return reached && strings.Contains(out, "target 4, running 4, stopping 0")
	}, r.Node)
	if most > 4 {
		t.Errorf("%d workers ran at once, and 4 were asked for", most)
	}
}
