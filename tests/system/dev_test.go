//go:build system

package system

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"netbank/bench/audit"
	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/bench/ports"
	"netbank/internal/exit"
	"netbank/tests/programs"
)

// newDemoCluster starts what a person gets who types `netbank-lab dev --nodes 3 --workers 1`, and makes those who use
// it. The rig's bank is the one process that has started the others.
func newDemoCluster(t *testing.T, customers int) *rig {
	t.Helper()
	return newDemo(t, customers, "as a cluster of 4 nodes", "--nodes=3", "--workers=1")
}

// newDemo starts a demo bank with these flags, and makes those who use it once it has said these words.
func newDemo(t *testing.T, customers int, words string, flags ...string) *rig {
	t.Helper()
	r := prepare(t, customers, "fixed:15ms")
	r.told.newest = make(map[string]uint32)
	r.demoArgs = append(r.devArgs(150), flags...)
	r.startDemo("dev", words)
	r.Connect()
	return r
}

// startDemo starts the rig's demo bank with a log of this name, and waits until it has said these words.
func (r *rig) startDemo(log, words string) {
	r.T.Helper()
	r.Node = start(r.T, programs.Lab, r.LogFile(log), r.demoArgs...)
	r.Await("the demo bank", func() bool {
		text, err := os.ReadFile(r.LogFile(log))
		return err == nil && bytes.Contains(text, []byte(words))
	}, r.Node)
}

// devArgs is the command line of a demo cluster whose nodes have free ports of their own.
func (r *rig) devArgs(room int) []string {
	r.T.Helper()
	return []string{
		"dev", "--node-port=" + strconv.Itoa(ports.ForTest(r.T, room).First), "--control-addr=" + ports.ForTest(r.T, 1).Addrs[0], "--data-dir=" + r.Dev.DataDir,
		"--customer-addr=" + r.Dev.CustomerAddr, "--partner-addr=" + r.Dev.PartnerAddr, "--operator-addr=" + r.Dev.OperatorAddr, "--shop-addr=" + r.Dev.ShopAddr,
		"--notify-addr=" + r.Dev.NotifyAddr, "--core-addr=" + r.Dev.CoreAddr, "--core-admin=" + r.Dev.CoreAdmin, "--core-model=" + r.Dev.CoreModel,
		"--customers=" + strconv.Itoa(r.Dev.Customers), "--password-hash=cheap", "--no-sandbox", // loads have all amounts
	}
}

// nodes reads what demo.json says of the nodes now.
func (r *rig) nodes() []demo.Node {
	r.T.Helper()
	d, err := demo.Load(r.Dev.DataDir)
	must(r.T, err)
	return d.Nodes
}

// leads gives the node that leads by demo.json, and waits for one.
func (r *rig) leads(ok func(demo.Node) bool) demo.Node {
	r.T.Helper()
	var leader demo.Node
	r.Await("a leader in demo.json", func() bool {
		all := r.nodes()
		i := slices.IndexFunc(all, func(n demo.Node) bool { return n.Leader })
		if i >= 0 {
			leader = all[i]
		}
		return i >= 0 && ok(leader)
	}, r.Node)
	return leader
}

// honest holds demo.json to what is: each process that it names runs as the node that it says, and is ready.
func (r *rig) honest(alive int) {
	r.T.Helper()
	r.Await(fmt.Sprintf("%d nodes that are as demo.json has them", alive), func() bool {
		found := 0
		for _, n := range r.nodes() {
			line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", n.PID))
			if n.PID != 0 && err == nil && bytes.Contains(line, []byte(filepath.Join(r.Dev.DataDir, n.DataDir))) && n.Number > 0 && r.Answers(n.OperatorURL+"/readyz") {
				found++
			} else if n.PID != 0 {
				return false
			}
		}
		return found == alive
	}, r.Node)
}

// once is shoppers who repeat what broke, and count how often once was not enough.
type once struct {
	*load
	whole, repeated, again, codeless atomic.Int64
	stop                             chan struct{}
	shoppers                         sync.WaitGroup
}

func (r *rig) startOnce(shoppers int) *once {
	o := &once{load: r.startLoad(0), stop: make(chan struct{})}
	for range shoppers {
		o.shoppers.Go(func() {
			for {
				select {
				case <-o.stop:
					return
				default:
				}
				if c := r.people.take(o.ctx); c != nil {
					o.shop(c)
					r.people.give(c)
				}
			}
		})
	}
	return o
}

func (o *once) shop(c *flow.Customer) {
	created, ok := o.create(o.orders.Add(1))
	if !ok {
		o.rig.T.Error("no payment was created")
		return
	}
	told, err := c.Pay(created.Link, false)
	// A payment is several requests, and a repetition may meet the same death once more: on a connection that the dead
	// node still holds, or before its successor is known. How many need more than one is in the log. ToldOther is a
	// page that says: not now, look again.
	for tries := 0; tries < 3 && (err != nil && !errors.Is(err, flow.ErrNoCode) || err == nil && told == flow.ToldOther); tries++ {
		if tries == 0 {
			o.repeated.Add(1)
		} else {
			o.again.Add(1)
		}
		o.up() // "no leader" is an answer too, but says only what became of the repetition
		o.reconnectAfter(err)
		told, err = c.Pay(created.Link, false)
	}
	if errors.Is(err, flow.ErrNoCode) { // the code that was sent before the leader died is spent, and the next is half a minute away
		o.codeless.Add(1)
		return
	}
	status := map[flow.Told]string{flow.ToldSettled: "ACSC", flow.ToldRejected: "RJCT", flow.ToldExpired: "RJCT", flow.ToldCancelled: "CANC", flow.ToldRefused: audit.Refused}[told]
	switch {
	case err != nil:
		o.rig.T.Errorf("no definite answer after three repetitions: %v, last %s", err, c.Last)
	case told == flow.ToldSettled:
		o.whole.Add(1)
	case status == "" && told != flow.ToldInDoubt:
		o.rig.T.Errorf("told %q after three repetitions, last %s", told, c.Last)
	}
	if status != "" {
		o.rig.told.add(audit.Told{Payment: created.PaymentID, Source: audit.ByPage, Status: status})
	}
	o.poll(created.PaymentID)
}

func (o *once) progress(n int64) {
	o.rig.T.Helper()
	goal := o.whole.Load() + n
	o.rig.Await("progress of the shoppers", func() bool { return o.whole.Load() >= goal }, o.rig.Node)
}

// One command runs a cluster; whoever leads is killed while customers pay at one address. After a repetition, seldom
// two, everybody has a definite answer, and demo.json says at any time who lives and who leads. Set
// NETBANK_LEADER_KILLS for more than the normal run's three.
func TestAtMostOneDebit_KillTheLeaderBehindTheBalancer(t *testing.T) {
	t.Parallel()
	kills := times(t, "NETBANK_LEADER_KILLS", 3)
	r := newDemoCluster(t, 4000)
	r.honest(4)
	o := r.startOnce(shoppers)
	for range kills {
		o.progress(20)
		<-time.After(time.Duration(r.random.IntN(400)) * time.Millisecond) // the random point
		old := r.leads(func(demo.Node) bool { return true })
		must(t, syscall.Kill(old.PID, syscall.SIGKILL))
		r.leads(func(n demo.Node) bool { return n.Name != old.Name })
		r.honest(3)
		o.progress(20)
		if out, err := exec.Command(programs.Lab, "node", "start", old.Name, "--data-dir", r.Dev.DataDir).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		r.honest(4)
	}
	o.progress(20)
	close(o.stop)
	o.shoppers.Wait()
	o.end()
	t.Logf("%d orders, %d settled, %d repeated, %d times once was not enough, %d had no code left", o.orders.Load(), o.whole.Load(), o.repeated.Load(), o.again.Load(), o.codeless.Load())
	report := r.audit()
	if report.Settled < 40*kills {
		t.Errorf("only %d payments were settled", report.Settled)
	}
	if code := r.Node.Stop(t); code != 0 {
		t.Errorf("the demo bank ended with %d\n%s", code, r.Node.Tail())
	}
	for _, n := range r.nodes() {
		if n.PID != 0 || n.Leader {
			t.Errorf("demo.json says of a bank that has ended: %+v", n)
		}
	}
}

// What a person meets who asks for a cluster that cannot be, or of another.
func TestADemoClusterThatCannotBeSaysWhyInOneLine(t *testing.T) {
	r := prepare(t, 2, "fixed:0ms")
	args := append(r.devArgs(30), "--nodes=3")
	r.refusedAs(append(slices.Clone(args), "--nodes=2"), exit.CodeUsage, "--nodes is 2", "1, 3 or 5")
	r.refusedAs(append(slices.Clone(args), "--node-port=65530"), exit.CodeUsage, "--node-port is 65530")
	must(t, os.Mkdir(filepath.Join(r.Dev.DataDir, "bank"), 0o700))
	r.refusedAs(args, exit.CodeUsage, r.Dev.DataDir, "one process", "--alone", "netbank-lab reset")
	must(t, os.Remove(filepath.Join(r.Dev.DataDir, "bank")))
	must(t, os.WriteFile(filepath.Join(r.Dev.DataDir, "cluster.json"), []byte(`{"nodes":5,"nodePort":7110}`), 0o600))
	r.refusedAs(args, exit.CodeUsage, "--nodes 5", "--node-port 7110", "netbank-lab reset")
	must(t, os.Remove(filepath.Join(r.Dev.DataDir, "cluster.json")))
	port := strings.TrimPrefix(args[1], "--node-port=")
	l, err := net.Listen("tcp", "127.0.0.1:"+port)
	must(t, err)
	defer l.Close()
	r.refusedAs(args, exit.CodeAddress, port, "--node-port")
	r.refusedAs([]string{"node", "list", "--data-dir", r.Dev.DataDir}, exit.CodeAddress, "no demo bank is running in "+r.Dev.DataDir)
}
