package cluster

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/stream"
)

// refusedWorkerShown is how long after its last attempt a refused worker is listed. It tries far more often.
const refusedWorkerShown = 15 * time.Second

// UpgradeStatus names the nodes whose version is too old. Both lists are ordered by number.
type UpgradeStatus struct {
	// Old are the nodes for which mandates, debits, refunds and receipts wait. A follower knows only whether its leader is
	// one.
	Old []journal.NodeID
	// Refused are the workers that this node has turned away lately.
	Refused []journal.NodeID
}

// oldNodes is what a node knows of nodes with an older version.
type oldNodes struct {
	mu      sync.Mutex
	awaited []journal.NodeID             // see UpgradeStatus.Old; never modified
	refused map[journal.NodeID]gate.Time // when each tried last; at most GuestsMax
}

// Upgrade returns which nodes are still to be upgraded, as far as this node knows.
func (n *Node) Upgrade() UpgradeStatus {
	o := &n.oldNodes
	o.mu.Lock()
	defer o.mu.Unlock()
	o.expire(n.clock.elapsed())
	return UpgradeStatus{Old: o.awaited, Refused: slices.Sorted(maps.Keys(o.refused))}
}

func (o *oldNodes) await(nodes ...journal.NodeID) {
	slices.Sort(nodes)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.awaited = slices.Compact(nodes)
}

func (o *oldNodes) expire(now gate.Time) {
	maps.DeleteFunc(o.refused, func(_ journal.NodeID, last gate.Time) bool { return now-last > refusedWorkerShown })
}

// refuse records an attempt of a worker, and reports whether the worker is new on the list.
func (o *oldNodes) refuse(node journal.NodeID, now gate.Time) (added bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.expire(now)
	_, listed := o.refused[node]
	if !listed && len(o.refused) >= GuestsMax {
		return false
	}
	if o.refused == nil {
		o.refused = make(map[journal.NodeID]gate.Time)
	}
	o.refused[node] = now
	return !listed
}

func (o *oldNodes) admit(node journal.NodeID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.refused, node)
}

// refusesWorker returns why a worker is too old for this journal, or nil.
func (n *Node) refusesWorker(peer stream.Identity) error {
	unknown := n.unknownToWorker(peer)
	if unknown == "" {
		n.oldNodes.admit(peer.Node)
		return nil
	}
	err := fmt.Errorf("cluster: worker %d knows journal version %d, but this cluster uses version %d, with %s; upgrade the worker", peer.Node, peer.Journal, n.versionInUse(), unknown)
	if n.oldNodes.refuse(peer.Node, n.clock.elapsed()) {
		n.logger.Warn("a worker is refused", "error", err)
	}
	return err
}

// unknownToWorker names what the journal has and a worker cannot serve, or returns "". One that does not know mandates would
// answer a repeated debit with 404, and show a request for consent as a payment. One that does not know the identity provider
// could sign in none of its customers. One that does not know the backlog would offer to pay an accepted payment again.
func (n *Node) unknownToWorker(peer stream.Identity) string {
	switch {
	case peer.Role != stream.Worker:
		return ""
	case peer.Journal < journal.VersionMandates && n.versionInUse() >= journal.VersionMandates:
		return "mandates"
	case peer.Journal < journal.VersionProvider && n.hasProviderCustomers():
		return "customers of an identity provider"
	case peer.Journal < journal.VersionBacklog && n.versionStored() >= journal.VersionBacklog:
		return "payments that can be booked later"
	}
	return ""
}

func (n *Node) hasProviderCustomers() (has bool) {
	n.log.View(func(m *journal.Machine) { has = m.ProviderCustomers() > 0 })
	return has
}
