package system

import (
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"netbank/bench/demo"
	"netbank/bench/ports"
	"netbank/cluster/scaling"
	"netbank/frontend/ops"
	"netbank/internal/agent"
	"netbank/tests/programs"
)

// scale runs `netbank scale` as an operator does, and expects that it is done.
func (r *rig) scale(args ...string) string {
	r.t.Helper()
	args = append([]string{"scale"}, args...)
	args = append(args, "--operator", r.demo.Operator.URL, "--operator-token-file", r.demo.Path(r.demo.Operator.TokenFile))
	out, err := exec.Command(programs.Bank, args...).CombinedOutput()
	if err != nil {
		r.t.Fatalf("netbank %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// scaled lists the workers that the leader has started, by demo.json.
func (r *rig) scaled() (all []demo.Node) {
	r.t.Helper()
	for _, n := range r.nodes() {
		if strings.HasPrefix(n.Name, "scaled-") && n.PID != 0 {
			all = append(all, n)
		}
	}
	return all
}

// What one bank did by closing for an hour: three workers come and go under load, and nobody has to try anything twice.
func TestScaleOutAndIn_NobodyHasToTryAnythingTwice(t *testing.T) {
	r := newDemoCluster(t, 4000)
	r.honest(4)
	o := r.startOnce(shoppers)
	o.progress(20)
	out := r.scale("out", "3", "--reason", "the 11th", "--for", "2h", "--yes", "--wait", "1m")
	t.Log(out)
	if strings.Count(out, "serving customers: node") != 3 {
		t.Errorf("three nodes should serve:\n%s", out)
	}
	r.await("three workers in demo.json", func() bool { return len(r.scaled()) == 3 }, r.bank)
	o.progress(60)
	t.Log(r.scale("in", "--reason", "it is over", "--yes", "--wait", "1m"))
	r.await("no worker in demo.json", func() bool { return len(r.scaled()) == 0 }, r.bank)
	o.progress(20)
	close(o.stop)
	o.shoppers.Wait()
	o.end()
	if o.repeated.Load() > 0 || o.again.Load() > 0 {
		t.Errorf("%d shoppers had to try again, of %d", o.repeated.Load(), o.whole.Load())
	}
	r.audit()
}

// What somebody gets who types `make run`: workers come and go without another word.
func TestADemoBankOfOneNodeTakesWorkers(t *testing.T) {
	r := newDemo(t, 40, "Start here, at the shop")
	out := r.scale("out", "2", "--reason", "to see it", "--for", "10m", "--yes", "--wait", "1m")
	if strings.Count(out, "serving customers: node") != 2 || len(r.scaled()) != 2 {
		t.Errorf("two workers should serve: %v\n%s", r.scaled(), out)
	}
	said, err := exec.Command(programs.Lab, "crowd", "--data-dir", r.demo.Path("."), "--people", "5").CombinedOutput()
	if err != nil || !strings.Contains(string(said), "5 have paid, 0 left without") {
		t.Errorf("a crowd of five: %v\n%s", err, said)
	}
	r.scale("in", "--reason", "seen", "--yes", "--wait", "1m")
}

// The leader dies as soon as the wish is committed, before its workers have come.
func TestTheWishSurvivesTheLeadersDeath_TheNumberAskedAndNotMore(t *testing.T) {
	r := newDemoCluster(t, 40)
	r.honest(4)
	r.scale("out", "1", "--reason", "a beginning", "--yes", "--wait", "1m")
	old := r.leads(func(demo.Node) bool { return true })
	r.scale("out", "--to", "4", "--reason", "the 11th", "--yes", "--wait", "0s")
	if err := syscall.Kill(old.PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	r.leads(func(n demo.Node) bool { return n.Name != old.Name })
	most := 0
	r.await("four workers that are ready", func() bool {
		now := r.scaled()
		most = max(most, len(now))
		ready := 0
		for _, n := range now {
			if r.answers(n.OperatorURL + "/readyz") {
				ready++
			}
		}
		return ready == 4
	}, r.bank)
	r.await("the next leader to say that it is done", func() bool {
		out, err := exec.Command(programs.Bank, "scale", "status", "--operator", r.demo.Operator.URL, "--operator-token-file", r.demo.Path(r.demo.Operator.TokenFile)).CombinedOutput()
		most = max(most, len(r.scaled()))
		return err == nil && strings.Contains(string(out), "target 4, running 4, stopping 0")
	}, r.bank)
	if most > 4 {
		t.Errorf("%d workers ran at once, and 4 were asked for", most)
	}
}

// A service manager kills what a coordinator leaves behind. So the workers that it runs must have ended before it does, and
// a payment that is in the core through one of them must be answered.
func TestNoRequestFails_ACoordinatorIsStoppedWithItsWorkers(t *testing.T) {
	c := prepareCluster(t, 40)
	addr := ports.ForTest(t, 4).Addrs
	first := ports.ForTest(c.t, agent.WorkerPorts).First
	workers := &scaling.Local{Dir: filepath.Join(c.dev.DataDir, "scaled")}
	lead := c.add("coordinator", addr, "--bootstrap-expect=1", "--join="+addr[3], "--scale=local", "--scale-dir="+workers.Dir, "--scale-port="+strconv.Itoa(first), "--drain-notice=200ms")
	var of [3]string
	for i := range 3 {
		of[i] = net.JoinHostPort("127.0.0.1", strconv.Itoa(first+i))
	}
	worker := c.add("worker", of[:])
	t.Cleanup(func() {
		if err := workers.EndAll(t.Context()); err != nil { // its context is done: they are killed
			t.Error(err)
		}
	})
	c.open(lead)
	var made ops.Change
	if err := c.call(lead, "POST", "/api/v1/scale/workers", ops.WishRequest{Value: 1, Reason: "test"}, &made); err != nil {
		t.Fatal(err)
	}
	c.await("the worker", func() bool { return c.answers(worker.ReadyURL()) }, lead.process)
	c.look()
	c.only.Store(&[]*testNode{worker})

	c.faults(`{"extraLatencyMillis":1000}`)
	paid := make(chan struct{})
	go func() {
		defer close(paid)
		c.customersPay("through the worker", 1)
	}()
	c.await("the payment to be in the core", func() bool { s, err := c.auditor.Standing(t.Context()); return err == nil && s.Seats == 1 }, lead.process)
	c.only.Store(nil) // as balancers do once the worker is not ready any more
	if code := lead.stop(t); code != 0 {
		t.Errorf("the coordinator ended with %d", code)
	}
	s, err := workers.Status(t.Context())
	if err != nil || len(s.Instances) > 0 {
		t.Errorf("the coordinator has left workers behind: %+v, %v", s, err)
	}
	<-paid
}
