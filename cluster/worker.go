package cluster

import (
	"errors"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/replica"
	"netbank/cluster/stream"
)

// NewWorker starts a node without a journal. It serves customers and partners, sends its payments to the core itself,
// and looks everything else up at Config.Coordinators. It uses only Node and Limits of Config.Replica. Joined tells
// when it may serve.
func NewWorker(cfg Config) (*Node, error) {
	if cfg.Coordinators == nil || cfg.Dial == nil {
		return nil, errors.New("cluster: a worker needs Config.Coordinators and Config.Dial; say where the journal is and how to connect")
	}
	cfg.Role = stream.Worker
	cfg = cfg.withDefaults()
	r := newRemoteReader(cfg.Coordinators)
	if cfg.Leader == nil {
		cfg.Leader = r.leader
	}
	return open(cfg, func(replica.Config) (Log, error) { return &workerLog{r}, nil })
}

// Joined reports whether this node has what it needs to serve, besides a leader. A node without a journal must have
// received the keys and partners.
func (n *Node) Joined() bool { return n.reader.joined() }

// Worker reports whether this node has no journal. Its Status.Counts are empty.
func (n *Node) Worker() bool {
	_, worker := n.log.(*workerLog)
	return worker
}

// workerLog is the Log of a worker: it never leads, and has no state.
type workerLog struct{ reader *remoteReader }

// Propose accepts nothing.
func (w *workerLog) Propose([]byte) replica.Future { return notTaken{} }

// View is for code that only coordinators run. An empty state would pass for a bank without limits, holds or payments.
func (w *workerLog) View(func(*journal.Machine)) {
	panic("cluster: a worker has no journal; read through Node.View")
}

// Leadership is never this node's.
func (w *workerLog) Leadership() (uint64, bool) { return 0, false }

// LeadershipChanged never gives a signal.
func (w *workerLog) LeadershipChanged() <-chan bool { return nil }

// Barrier fails.
func (w *workerLog) Barrier(time.Duration) (uint64, error) { return 0, replica.ErrNotLeader }

// Verify fails.
func (w *workerLog) Verify() (uint64, error) { return 0, replica.ErrNotLeader }

// Stats reports the highest applied index that this node has heard of.
func (w *workerLog) Stats() replica.Stats { return replica.Stats{AppliedIndex: w.reader.index.Load()} }

// Close has nothing to close: the reader's stream ends with the node.
func (w *workerLog) Close() error { return nil }

// notTaken is the future of an entry that was not appended.
type notTaken struct{}

func (notTaken) Done() <-chan struct{} {
	done := make(chan struct{})
	close(done)
	return done
}
func (notTaken) Wait() (replica.Outcome, error) { return replica.Outcome{}, replica.ErrNotLeader }
