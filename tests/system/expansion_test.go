//go:build system && strict

package system

import (
	"context"
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"netbank/bench/ports"
	"netbank/cluster/scaling"
	"netbank/cluster/scaling/expansion"
	"netbank/frontend/ops"
	"netbank/internal/agent/config"
)

// expanding is one coordinator that expands by itself, to two workers at most, behind a balancer that gives each node its
// share.
type expanding struct {
	*testCluster
	lead *testNode
}

func newExpanding(t *testing.T, customers int) *expanding {
	t.Helper()
	c := prepareCluster(t, customers)
	c.SetSeats(2)                   // so that a small load fills them
	c.Dev.PasswordHash = "standard" // what a sign-in costs is what this is about
	addr := ports.ForTest(t, 4).Addrs
	first := ports.ForTest(c.T, 2*config.WorkerPorts).First
	dir := filepath.Join(c.Dev.DataDir, "scaled")
	x := &expanding{testCluster: c}
	x.lead = c.add("coordinator", addr, "--bootstrap-expect=1", "--join="+addr[3], "--scale=local", "--scale-dir="+dir, "--scale-port="+strconv.Itoa(first),
		"--scale-auto=max=2,out-after=1s,out-pause=2s,in-after=1s,in-pause=1s", "--while-locked="+x.locked(), "--drain-notice=200ms")
	for slot := range 2 {
		var of [3]string
		for i := range 3 {
			of[i] = net.JoinHostPort("127.0.0.1", strconv.Itoa(first+slot*config.WorkerPorts+i))
		}
		c.add("worker", of[:])
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), upWait)
		defer cancel()
		if err := (&scaling.Local{Dir: dir}).EndAll(ctx); err != nil {
			t.Error(err)
		}
	})
	c.open(x.lead)
	return x
}

// locked gives a file that is locked as long as the test runs: its workers are nobody's children, and end with it.
func (x *expanding) locked() string {
	x.T.Helper()
	f, err := os.Create(filepath.Join(x.Dev.DataDir, "lives"))
	must(x.T, err)
	must(x.T, syscall.Flock(int(f.Fd()), syscall.LOCK_EX))
	x.T.Cleanup(func() { f.Close() })
	return f.Name()
}

func (x *expanding) scale() (s ops.Scale) {
	x.T.Helper()
	must(x.T, x.call(x.lead, "GET", "/api/v1/scale", nil, &s))
	return s
}

// wishes lists what automatic expansion has wished for, by the journal's audit.
func (x *expanding) wishes() (all []ops.Act) {
	x.T.Helper()
	var out struct{ Acts []ops.Act }
	must(x.T, x.call(x.lead, "GET", "/api/v1/audit", nil, &out))
	return slices.DeleteFunc(out.Acts, func(a ops.Act) bool { return a.Operator != expansion.Operator })
}

// rush has so many customers sign in again and again until stop is called.
func (x *expanding) rush(customers int) (stop func()) {
	ctx, cancel := context.WithCancel(x.T.Context())
	var all sync.WaitGroup
	for range customers {
		all.Go(func() {
			c := <-x.people.free()
			defer x.people.give(c)
			for ctx.Err() == nil {
				c.Forget()
				if err := c.SignIn(); err == nil {
					continue
				}
				select { // refused, as the bank is busy
				case <-ctx.Done():
				case <-time.After(pollPause):
				}
			}
		})
	}
	stop = func() { cancel(); all.Wait() }
	x.T.Cleanup(stop)
	return stop
}

// signInQuietly has everybody sign in, one after the other, with a pause as long as each took: the pool is half busy at
// most, on any machine.
func (x *expanding) signInQuietly() {
	x.T.Helper()
	for range cap(x.people.free()) {
		c := <-x.people.free()
		from := time.Now()
		must(x.T, c.SignIn())
		time.Sleep(time.Since(from))
		x.people.give(c)
	}
}

// A slow core is not answered with workers, and a rush of sign-ins is; when it is over they go again.
func TestItExpandsForARushOfSignInsAndNotForASlowCore(t *testing.T) {
	x := newExpanding(t, 40)
	noWorker := func() bool {
		s := x.scale()
		return s.Workers.Value == 0 && s.Provider.Running == 0 && s.Provider.Leaving == 0
	}
	x.signInQuietly()
	x.Await("no worker, although a busy machine may have made quiet sign-ins look like a rush", noWorker, x.lead.process)
	before := len(x.wishes())
	x.Faults(`{"extraLatencyMillis":1000}`)
	l := x.startLoad(12)
	looks := 0
	x.Await("the core to be found slow", func() bool {
		s := x.scale()
		if s.Limit != nil && s.Limit.What == "core" {
			looks++
		}
		return looks >= 100 && l.orders.Load() > 30
	}, x.lead.process)
	if s, wishes := x.scale(), x.wishes()[before:]; len(wishes) > 0 || s.Limit.WorkersHelp {
		t.Errorf("while the core was slow: %v; %+v", wishes, s.Limit)
	}
	l.end()
	x.Faults("{}")

	stop := x.rush(16)
	x.Await("two workers that serve", func() bool {
		s := x.scale()
		ready := 0
		for _, n := range s.Nodes {
			if n.Ready && n.Serving {
				ready++
			}
		}
		return s.Workers.Value == 2 && ready == 2
	}, x.lead.process)
	stop()
	x.Await("no worker", noWorker, x.lead.process)

	wishes := x.wishes()[before:]
	text, _ := json.MarshalIndent(wishes, "", " ")
	t.Logf("%s", text)
	if len(wishes) != 3 || wishes[0].To != 2 || wishes[1].To != 1 || wishes[2].To != 0 || wishes[2].Until != nil {
		t.Errorf("it wished for:\n%s", text)
	} else if !strings.HasPrefix(wishes[0].Reason, "password checks") || !strings.Contains(wishes[0].Reason, " % busy on ") {
		t.Errorf("its reason is %q", wishes[0].Reason)
	}
}
