package membership

import (
	"context"
	"errors"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/replica"
)

// transferTimeout is how long a stopping leader waits for another node to take over. A transfer takes milliseconds, or
// fails because all nodes stop at once.
const transferTimeout = time.Second

// TransferLeadership hands the leadership to a coordinator; 0 chooses the coordinator whose journal is most up to date. Only the
// leader can.
func (mb *Member) TransferLeadership(ctx context.Context, to journal.NodeID) error {
	if to != 0 && mb.Leader() == to {
		return nil
	}
	if err := mb.requireLeader(); err != nil {
		return err
	}
	return mb.classifyReplicaError(mb.node.Load().Replica().TransferLeadership(ctx, to))
}

// PrepareStop reports to the other nodes that this one is being stopped, and transfers the leadership if it leads.
func (mb *Member) PrepareStop() {
	mb.stopping.Store(true)
	mb.transferLeadership(0)
}

// StepDown tries to transfer the leadership of a drained coordinator to one that is not drained. It reports whether
// there is such a coordinator.
func (mb *Member) StepDown() bool {
	n := mb.node.Load()
	to := transferTarget(n.Replica().Members(), n.Membership(), time.Now())
	if to != 0 {
		mb.transferLeadership(to)
	}
	return to != 0
}

// transferLeadership transfers the leadership, so that payments wait for milliseconds instead of an election. With 0 it goes to the
// coordinator whose journal is most up to date.
func (mb *Member) transferLeadership(to journal.NodeID) {
	if mb.Worker() {
		return
	}
	r := mb.node.Load().Replica()
	voters := 0
	for _, m := range r.Members() {
		if m.Voter {
			voters++
		}
	}
	if _, leading := r.Leadership(); !leading || voters < 2 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), transferTimeout)
	defer cancel()
	if err := r.TransferLeadership(ctx, to); err != nil && !errors.Is(err, replica.ErrNotLeader) {
		mb.logger.Warn("no other node has taken over the leadership; if this node stops, payments wait for an election", "error", err)
		return
	}
	leader, _ := r.Leader()
	mb.logger.Info("another node has taken over the leadership", "leader", leader)
}

// transferTarget returns the coordinator to which a drained leader hands over; 0: there is none. Drained or unfit ones would pass the
// leadership on for ever, and payments would wait each time.
func transferTarget(all []replica.Member, m *journal.Membership, now time.Time) (to journal.NodeID) {
	matched := uint64(0)
	for _, one := range all {
		n := m.Node(one.Node)
		drained := n != nil && n.Draining > 0
		down := now.Sub(one.Contact) >= livenessTimeout
		noBetter := to != 0 && one.Matched <= matched
		if one.Self || !one.Voter || one.Unfit || drained || down || noBetter {
			continue
		}
		to, matched = one.Node, one.Matched
	}
	return to
}
