package replica

import (
	"context"
	"errors"
	"flag"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"netbank/cluster/journal"
)

// acknowledgement is an entry that a node has acknowledged.
type acknowledgement struct {
	node        journal.NodeID
	index, term uint64
	customer    uint64
}

// history records what happened to a cluster.
type history struct {
	mu    sync.Mutex
	acks  []acknowledgement
	never []uint64 // certainly never appended
	next  uint64
}

// load proposes entries at every node that claims to lead, and records the answers, until stop is closed.
func (h *history) load(c *cluster, stop <-chan struct{}) {
	for {
		for _, r := range c.running() {
			if _, leading := r.Leadership(); !leading {
				continue
			}
			h.mu.Lock()
			h.next++
			n := h.next
			h.mu.Unlock()
			outcome, err := r.Propose(encode(c.t, customer(n))).Wait()
			h.mu.Lock()
			switch {
			case err == nil:
				h.acks = append(h.acks, acknowledgement{r.cfg.Node, outcome.Index, outcome.Term, n})
			case !errors.Is(err, ErrUnknown):
				h.never = append(h.never, n)
			}
			h.mu.Unlock()
		}
		select {
		case <-stop:
			return
		case <-time.After(time.Millisecond):
		}
	}
}

// fault causes one random event, and gives it a moment to take effect.
func (c *cluster) fault(t *rapid.T) {
	node := journal.NodeID(rapid.IntRange(1, 3).Draw(t, "node"))
	other := node%3 + 1
	s := c.nodes[node]
	switch kind := rapid.SampledFrom([]string{"part", "one way", "heal", "crash", "restart", "snapshot", "transfer"}).Draw(t, "fault"); kind {
	case "part":
		c.part(node)
	case "one way":
		c.cut[[2]journal.NodeID{node, other}] = true
		c.connect()
	case "heal":
		c.heal()
	case "crash":
		c.stop(node)
	case "restart":
		c.stop(node)
		c.open(node)
	case "snapshot":
		if s.Replica != nil {
			if err := s.raft.ReloadConfig(withoutTrailingLogs(s.Replica)); err != nil {
				t.Fatal(err)
			}
			_ = s.Snapshot() // refused while the entry with the members is not applied yet
		}
	case "transfer":
		if s.Replica != nil {
			_ = s.TransferLeadership(short(c.t), 0)
		}
	}
	time.Sleep(time.Duration(rapid.IntRange(0, 300).Draw(t, "ms")) * time.Millisecond)
}

// check compares the final state of all nodes with the acknowledgements.
func (h *history) check(t *rapid.T, c *cluster) {
	leads := make(map[uint64]journal.NodeID)
	at := make(map[uint64]acknowledgement)
	for _, a := range h.acks {
		if other, ok := leads[a.term]; ok && other != a.node {
			t.Errorf("nodes %d and %d both acknowledged entries of term %d", other, a.node, a.term)
		}
		leads[a.term] = a.node
		if other, ok := at[a.index]; ok {
			t.Errorf("entry %d was acknowledged as customer %d and as customer %d", a.index, other.customer, a.customer)
		}
		at[a.index] = a
		for node, s := range c.nodes {
			if !has(s.Replica, a.customer) {
				t.Errorf("customer %d, entry %d of term %d, was acknowledged by node %d, but node %d has lost it", a.customer, a.index, a.term, a.node, node)
			}
		}
	}
	for _, n := range h.never {
		for node, s := range c.nodes {
			if has(s.Replica, n) {
				t.Errorf("customer %d was reported as never appended, but node %d has it", n, node)
			}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	terms := make(map[uint64]uint64)
	for node, entries := range c.applied {
		if !slices.IsSortedFunc(entries, func(a, b Applied) int { return int(a.Index) - int(b.Index) }) {
			t.Errorf("node %d applied entries out of order", node)
		}
		for _, e := range entries {
			if term, ok := terms[e.Index]; ok && term != e.Term {
				t.Errorf("entry %d is of term %d on node %d and of term %d on another", e.Index, e.Term, node, term)
			}
			terms[e.Index] = e.Term
		}
	}
}

// inBubble is a test whose context and cleanups belong to one history's virtual time.
type inBubble struct {
	testing.TB
	history *rapid.T
}

func (b inBubble) Context() context.Context { return b.history.Context() }
func (b inBubble) Cleanup(f func())         { b.history.Cleanup(f) }

// Random partitions, losses in one direction, crashes, restarts, snapshots and transfers, under load.
func TestNothingAcknowledgedIsLost_InRandomHistoriesOfThreeNodes(t *testing.T) {
	t.Parallel()
	fewChecks(t, 6)
	rapid.Check(t, func(rt *rapid.T) {
		rapid.SyncTest(rt, func(rt *rapid.T) {
			rt.Cleanup(func() { time.Sleep(time.Minute) }) // for messages that nobody waits for
			c := smallSegments(newCluster(inBubble{t, rt}, 3))
			for node := range c.nodes {
				c.open(node)
			}
			propose(t, c.leader().Replica, partner())
			h := &history{}
			stop := make(chan struct{})
			var load sync.WaitGroup
			for range 2 {
				load.Go(func() { h.load(c, stop) })
			}
			for range rapid.IntRange(3, 10).Draw(rt, "faults") {
				c.fault(rt)
			}
			c.heal()
			for node := range c.nodes {
				if c.nodes[node].Replica == nil {
					c.open(node)
				}
			}
			c.leader()
			close(stop)
			load.Wait()
			c.same()
			h.check(rt, c)
			rt.Logf("%d entries were acknowledged, %d certainly not appended, %d proposed", len(h.acks), len(h.never), h.next)
			for node := range c.nodes {
				c.stop(node)
			}
		})
	})
}

// fewChecks sets the number of histories, unless the command line does. A failing one is not shrunk, because
// its goroutines would hardly fail again in the same way.
func fewChecks(t *testing.T, checks int) {
	t.Helper()
	values := map[string]string{"rapid.checks": strconv.Itoa(checks), "rapid.shrinktime": "0s"}
	flag.Visit(func(f *flag.Flag) { delete(values, f.Name) })
	for name, value := range values {
		before := flag.Lookup(name).Value.String()
		if err := flag.Set(name, value); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { flag.Set(name, before) })
	}
}
