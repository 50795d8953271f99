// Package nodetest opens a real node for a test: Raft, its log, the store, the journal and the gate, in front of a
// scripted core. Inside synctest.Test it runs in virtual time, and outside, as in fuzz targets and benchmarks, in real time.
//
// It imports neither session nor frontend, so that their own tests can use it. Package banktest has the whole bank.
package nodetest

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/replica"
)

// Node is the only coordinator of a cluster, or a worker that follows it.
type Node struct {
	*cluster.Node
	Core *Core

	t        testing.TB
	config   cluster.Config
	skipped  *atomic.Int64 // nanoseconds by which Skip has put the cluster's clocks forward
	payments atomic.Uint64 // counts the IDs, to keep those of one millisecond in order
}

// Open opens a node with an empty journal and 8 seats, waits until it leads, and closes it when the test ends. The options may
// change its configuration.
func Open(t testing.TB, options ...func(*cluster.Config)) *Node {
	t.Helper()
	n := &Node{Core: new(Core), t: t, skipped: new(atomic.Int64)}
	skipped := func() time.Duration { return time.Duration(n.skipped.Load()) }
	n.config = cluster.Config{
		Replica: replica.Config{Dir: TempDir(t), Node: 1, SegmentBytes: 256 << 10, OnFatal: func(err error) { panic(err) }},
		Core:    n.Core, Gate: gate.Config{Limit: 8}, Logger: slog.New(slog.DiscardHandler),
		Suspended: skipped, Wall: func() time.Time { return time.Now().Add(skipped()) },
	}
	n.start(cluster.Open, options)
	return n
}

// TempDir is like t.TempDir, but in memory where the system allows that. On a disk, a test spends most of its time in fsync.
func TempDir(t testing.TB) string {
	var memory syscall.Statfs_t
	if syscall.Statfs("/dev/shm", &memory) != nil || memory.Bavail*uint64(memory.Bsize) < 1<<30 { // Docker gives only 64 MB
		return t.TempDir()
	}
	dir, err := os.MkdirTemp("/dev/shm", "netbank-test-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// Restart closes the coordinator, and opens its data directory again. It replaces the embedded node.
func (n *Node) Restart(options ...func(*cluster.Config)) {
	n.t.Helper()
	if err := n.Close(); err != nil {
		n.t.Fatal(err)
	}
	n.start(cluster.Open, options)
}

// OpenWorker opens the coordinator's one worker, with the same core, clocks and configuration, and connects it in memory.
func (n *Node) OpenWorker(options ...func(*cluster.Config)) *Node {
	n.t.Helper()
	w := &Node{Core: n.Core, t: n.t, config: n.config, skipped: n.skipped}
	w.config.Replica, w.config.Registerer = replica.Config{Node: 2}, nil
	w.config.Coordinators = func() []journal.NodeID { return []journal.NodeID{1} }
	w.config.Dial = func(context.Context, journal.NodeID) (net.Conn, error) {
		near, far := net.Pipe()
		go n.Serve(far, 2)
		return near, nil
	}
	w.start(cluster.NewWorker, options)
	return w
}

func (n *Node) start(open func(cluster.Config) (*cluster.Node, error), options []func(*cluster.Config)) {
	n.t.Helper()
	for _, option := range options {
		option(&n.config)
	}
	node, err := open(n.config)
	if err != nil {
		n.t.Fatal(err)
	}
	n.Node = node
	n.t.Cleanup(func() {
		if err := node.Close(); err != nil {
			n.t.Error(err)
		}
	})
	for began := time.Now(); time.Since(began) < time.Minute; {
		time.Sleep(time.Millisecond) // before the first look too, so that every run begins at the same virtual time
		if refusal, _ := n.Refused(gate.SignIn); n.Leading() || n.Joined() && n.Led() && refusal.Reason != gate.NoLeader {
			return
		}
	}
	n.t.Fatal("the node has no leader after a minute")
}

// Must submits a command, and fails the test unless it is done.
func (n *Node) Must(cmd *journal.Command) journal.Result {
	result, err := n.Submit(cmd, time.Now().Add(cluster.WaitMax))
	if err != nil || result.Verdict != journal.Done {
		n.t.Helper() // only now: a testing.F forbids it while its target runs
		n.t.Fatalf("%T: verdict %v, error %v", cmd.Body, result.Verdict, err)
	}
	return result
}

// Skip advances the journal's time by d, without the cost of idling for so long. The last second passes as usual, so that the node
// expires what is due. For the rest, its machine is suspended: timers and time.Now do not see that part.
func (n *Node) Skip(d time.Duration) {
	awake := min(d, time.Second)
	n.skipped.Add(int64(d - awake))
	time.Sleep(awake)
}

// NewPaymentID returns a UUID of version 7 with the journal's time. Package uuid would not go back from real to virtual time.
func (n *Node) NewPaymentID() journal.PaymentID {
	var key journal.Key16
	rand.Read(key[:])
	return journal.NewPaymentID(n.Now(), key, uint16(n.payments.Add(1)))
}
