//go:build system && strict

package system

import (
	"context"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/bench/ports"
	"netbank/cluster/scaling"
	"netbank/frontend/ops"
	"netbank/internal/agent/config"
)

// keepPolling polls the waiting room, each time on a new connection, until stop is called. No poll may fail.
func keepPolling(t *testing.T, front string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	poll, err := http.NewRequest(http.MethodGet, "http://"+front+"/wait", nil)
	must(t, err)
	browsers := &http.Transport{DisableKeepAlives: true}
	var polling sync.WaitGroup
	polling.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			resp, err := browsers.RoundTrip(poll)
			if err != nil {
				t.Errorf("a poll has failed: %v", err)
				return
			}
			_, err = io.Copy(io.Discard, resp.Body)
			resp.Body.Close()
			if err != nil || resp.StatusCode >= http.StatusBadRequest {
				t.Errorf("a poll has failed: status %d, %v", resp.StatusCode, err)
			}
		}
	})
	stop = func() {
		cancel()
		polling.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// Behind a real HAProxy, with partners' certificates through it: workers come and go, the leader is drained and comes
// back, a coordinator is stopped and started again; set NETBANK_RESTARTS=3 for all of them. Nobody has to try anything
// twice.
func TestNoRequestFails_NodesComeAndGoBehindHAProxy(t *testing.T) {
	p := newProxied(t, 3000)
	defer p.explainFailure()
	l := p.startLoad(shoppers)
	stopPolls := keepPolling(t, p.Dev.CustomerAddr)
	p.progress(l, 10)
	first := p.worker("worker1")
	second := p.worker("worker2")
	p.awaitServing(first, nil)
	p.awaitServing(second, nil)
	p.progress(l, 20)

	leader := p.leader()
	p.order(second, leader, "drain") // any node can be asked
	// Until HAProxy has noticed, the node may have no connection at one moment and get another at the next.
	p.Await("HAProxy to send the drained node nobody", func() bool { return p.seen(drainedLine) == 2 }, leader.process, p.haproxy)
	p.Await("the drained node's last client to leave", func() bool { return strings.Contains(p.readiness(leader), "no connections are left") }, leader.process)
	if p.leader() == leader {
		t.Error("a drained node leads")
	}
	before := p.answered(leader)
	p.progress(l, 10)
	if now := p.answered(leader); now["customer"] != before["customer"] || now["partner"] != before["partner"] {
		t.Errorf("a drained node has served: %v, and before %v", now, before)
	}
	p.order(first, leader, "undrain")
	p.awaitServing(leader, before)

	if code := first.Stop(t); code != 0 {
		t.Errorf("%s ended with %d\n%s", first.Name, code, first.Tail())
	}
	p.progress(l, 10)
	for _, n := range p.nodes[:min(times(t, "NETBANK_RESTARTS", 1), 3)] {
		if code := n.Stop(t); code != 0 {
			t.Errorf("%s ended with %d\n%s", n.Name, code, n.Tail())
		}
		p.progress(l, 5)
		p.launch(n)
		p.awaitReady(n)
		p.awaitServing(n, nil)
	}
	p.progress(l, 10)
	stopPolls()
	l.finish()
	if l.failed.Load() > 0 || l.repeated.Load() > 0 || l.turned.Load() > 0 {
		t.Errorf("%d customers have had no answer, %d calls were repeated, %d pages said \"not now\"", l.failed.Load(), l.repeated.Load(), l.turned.Load())
	}
	p.Node = p.leader().process
	p.audit()
}

// The authority of the nodes' certificates is rotated under load: no call is repeated, nobody loses the lead, and what
// each node has stored is good for its next start.
func TestNobodyNoticesARotationOfTheAuthority(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2000)
	c.works("worker1")
	leader := c.leader()
	before := c.status(leader)
	l := c.startLoad(shoppers)
	c.progress(l, 20)
	var begun ops.Change
	must(t, c.call(leader, http.MethodPost, "/api/v1/cluster/authority/rotate", ops.RotateRequest{Reason: "test"}, &begun))
	c.Await("the end of the rotation", func() bool {
		for _, n := range c.nodes {
			m, err := c.members(n)
			if err != nil || m.Authority == nil || m.Authority.Rotation != "" || m.Authority.Fingerprint == before.Cluster.Authority.Fingerprint {
				return false
			}
		}
		return true
	}, leader.process)
	c.progress(l, 20)
	if after := c.status(leader); l.repeated.Load() != 0 || l.failed.Load() != 0 || l.doubtful.Load() != 0 || after.Term != before.Term {
		t.Errorf("%d calls were repeated, %d failed, %d payments are in doubt; term %d became %d: %v", l.repeated.Load(), l.failed.Load(), l.doubtful.Load(), before.Term, after.Term, l.why)
	}
	c.works("worker2") // who joins now knows the new one
	for _, n := range c.nodes {
		n.Kill()
		c.launch(n)
		c.awaitReady(n)
	}
	c.progress(l, 10)
	l.finish()
	c.Node = c.leader().process
	c.audit()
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
	r.Await("three workers in demo.json", func() bool { return len(r.scaled()) == 3 }, r.Node)
	o.progress(60)
	t.Log(r.scale("in", "--reason", "it is over", "--yes", "--wait", "1m"))
	r.Await("no worker in demo.json", func() bool { return len(r.scaled()) == 0 }, r.Node)
	o.progress(20)
	close(o.stop)
	o.shoppers.Wait()
	o.end()
	if o.repeated.Load() > 0 || o.again.Load() > 0 {
		t.Errorf("%d shoppers had to try again, of %d", o.repeated.Load(), o.whole.Load())
	}
	r.audit()
}

// A service manager kills what a coordinator leaves behind. So the workers that it runs must have ended before it does, and
// a payment that is in the core through one of them must be answered.
func TestNoRequestFails_ACoordinatorIsStoppedWithItsWorkers(t *testing.T) {
	c := prepareCluster(t, 40)
	addr := ports.ForTest(t, 4).Addrs
	first := ports.ForTest(c.T, config.WorkerPorts).First
	workers := &scaling.Local{Dir: filepath.Join(c.Dev.DataDir, "scaled")}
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
	must(t, c.call(lead, "POST", "/api/v1/scale/workers", ops.WishRequest{Value: 1, Reason: "test"}, &made))
	c.Await("the worker", func() bool { return c.Answers(worker.ReadyURL()) }, lead.process)
	c.look()
	c.only.Store(&[]*testNode{worker})

	c.Faults(`{"extraLatencyMillis":1000}`)
	paid := make(chan struct{})
	go func() {
		defer close(paid)
		c.customersPay("through the worker", 1)
	}()
	c.Await("the payment to be in the core", func() bool { s, err := c.Auditor.Standing(t.Context()); return err == nil && s.Seats == 1 }, lead.process)
	c.only.Store(nil) // as balancers do once the worker is not ready any more
	if code := lead.Stop(t); code != 0 {
		t.Errorf("the coordinator ended with %d", code)
	}
	s, err := workers.Status(t.Context())
	if err != nil || len(s.Instances) > 0 {
		t.Errorf("the coordinator has left workers behind: %+v, %v", s, err)
	}
	<-paid
}
