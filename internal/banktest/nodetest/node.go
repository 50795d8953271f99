// Package nodetest opens a real node for a test: Raft, the log on disk, the store, the journal and the gate, in front of a
// scripted core. Inside synctest.Test it runs in virtual time, and outside, as in fuzz targets and benchmarks, in real time.
//
// It imports neither session nor frontend, so that their own tests can use it. Package banktest has the whole bank.
package nodetest

import (
	"crypto/rand"
	"encoding/binary"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/replica"
)

// Node is a cluster of one node, which leads.
type Node struct {
	*cluster.Node
	Core *Core

	t        testing.TB
	skipped  atomic.Int64  // nanoseconds by which Skip has put the node's clocks forward
	payments atomic.Uint64 // counts the IDs, to keep those of one millisecond in order
}

// Open opens a node with an empty journal and 8 seats, and closes it when the test ends. The options may change its configuration.
func Open(t testing.TB, options ...func(*cluster.Config)) *Node {
	t.Helper()
	n := &Node{Core: new(Core), t: t}
	skipped := func() time.Duration { return time.Duration(n.skipped.Load()) }
	config := cluster.Config{
		Replica: replica.Config{Dir: t.TempDir(), Node: 1, OnFatal: func(err error) { panic(err) }},
		Core:    n.Core, Gate: gate.Config{Limit: 8}, Logger: slog.New(slog.DiscardHandler),
		Suspended: skipped, Wall: func() time.Time { return time.Now().Add(skipped()) },
	}
	for _, option := range options {
		option(&config)
	}
	var err error
	if n.Node, err = cluster.Open(config); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	for began := time.Now(); !n.Leading(); time.Sleep(time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatal("the node does not lead after a minute")
		}
	}
	return n
}

// Must submits a command, and fails the test unless it is done.
func (n *Node) Must(cmd *journal.Command) journal.Result {
	n.t.Helper()
	result, err := n.Submit(cmd, time.Now().Add(cluster.WaitMax))
	if err != nil || result.Verdict != journal.Done {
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
func (n *Node) NewPaymentID() (id journal.PaymentID) {
	binary.BigEndian.PutUint64(id[:8], uint64(n.Now())<<16|0x7000|n.payments.Add(1)&0xfff)
	rand.Read(id[8:])
	id[8] = 0x80 | id[8]&0x3f
	return id
}
