package membership

import (
	"sync"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// livenessTimeout is how long after its last answer a coordinator still counts as up.
const livenessTimeout = 2 * time.Second

// How long a worker may be down before the leader removes it from the cluster. A new leader starts counting afresh.
const (
	// workerExpiresAfter applies to workers with a data directory. A removed worker can join again with a token and
	// an empty data directory.
	workerExpiresAfter = 72 * time.Hour
	// ephemeralWorkerExpiresAfter applies to workers without a data directory, whose numbers end with their processes.
	ephemeralWorkerExpiresAfter = 15 * time.Minute
)

// liveness records since when each node has answered or not, while this node leads.
type liveness struct {
	sync.Mutex
	term  uint64
	from  time.Time // when this leadership was first observed
	nodes map[journal.NodeID]nodeLiveness
}

// nodeLiveness is the liveness of one node.
type nodeLiveness struct {
	up        bool
	since     time.Time
	connected time.Time // when it last had a stream to this leader; at first, when it came up
	ephemeral bool      // its identity ends with its process
	stopping  bool      // it has said that it is being stopped
}

// observe updates the records: coordinators by Raft, workers by their connections.
func (s *liveness) observe(n *cluster.Node, m *journal.Membership) {
	term, leading := n.Replica().Leadership()
	s.Lock()
	defer s.Unlock()
	if !leading || term != s.term {
		s.term, s.from, s.nodes = term, time.Now(), make(map[journal.NodeID]nodeLiveness)
	}
	if !leading {
		return
	}
	now := time.Now()
	for _, r := range n.Replica().Members() {
		s.update(r.Node, now, r.Self || !r.Contact.IsZero() && now.Sub(r.Contact) < livenessTimeout, r.Contact)
	}
	streams := make(map[journal.NodeID]bool)
	for _, f := range n.Followers() {
		streams[f.Node] = f.Up
	}
	for node, h := range s.nodes {
		if streams[node] || !n.Leading() { // a leader takes no streams while it starts
			h.connected = now
			s.nodes[node] = h
		}
	}
	for i := range m.Nodes {
		if w := &m.Nodes[i]; w.Member() && w.Role == journal.RoleWorker {
			s.update(w.ID, now, streams[w.ID], time.Time{})
		}
	}
}

// update records the state of a node. contact is when it was last heard; zero: not known.
func (s *liveness) update(node journal.NodeID, now time.Time, up bool, contact time.Time) {
	old, known := s.nodes[node]
	if !up && now.Sub(s.from) < livenessTimeout || known && old.up == up {
		return // in the first case it has not had the time to answer to this leader
	}
	next := nodeLiveness{up: up, since: now, connected: now, ephemeral: old.ephemeral, stopping: old.stopping && !up}
	if !up && !contact.IsZero() {
		next.since = contact
	}
	s.nodes[node] = next
}

func (s *liveness) of(node journal.NodeID) (nodeLiveness, bool) {
	s.Lock()
	defer s.Unlock()
	h, ok := s.nodes[node]
	return h, ok
}

// applyReports records which nodes have their identity in memory only, because a node that is gone can no longer say so.
func (s *liveness) applyReports(all map[journal.NodeID]report) {
	s.Lock()
	defer s.Unlock()
	for node, a := range all {
		if h, ok := s.nodes[node]; ok {
			h.ephemeral, h.stopping = a.Memory, a.Stopping
			s.nodes[node] = h
		}
	}
}

// expired reports whether a worker has been down for too long. most is Config.WorkerExpiry.
func (h nodeLiveness) expired(now time.Time, most time.Duration) bool {
	limit := workerExpiresAfter
	switch {
	case h.ephemeral && h.stopping:
		limit = livenessTimeout // nothing is left of it
	case most > 0:
		limit = most
	case h.ephemeral:
		limit = ephemeralWorkerExpiresAfter
	}
	return !h.up && now.Sub(h.since) >= limit
}

// expireWorkers removes workers that will not come back. Otherwise their numbers would stay in the journal for ever.
func (mb *Member) expireWorkers(m *journal.Membership) error {
	mb.liveness.applyReports(mb.followerReports())
	for i := range m.Nodes {
		n := &m.Nodes[i]
		if !n.Member() || n.Role != journal.RoleWorker {
			continue
		}
		h, ok := mb.liveness.of(n.ID)
		h.ephemeral = h.ephemeral || joinedEphemeral(n)
		if !ok || !h.expired(time.Now(), mb.config.WorkerExpiry) {
			continue
		}
		remove := &command.RemoveNode{Node: uint32(n.ID)}
		if err := mb.mustCommit(&journal.Command{Body: &command.Command_RemoveNode{RemoveNode: remove}}); err != nil {
			return err
		}
		mb.port.Disconnect(n.ID)
		mb.logger.Info("a worker was away for too long and has been removed from the cluster", "node", n.ID, "since", h.since, "memory", h.ephemeral)
	}
	return nil
}
