package membership

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/peer"
	"netbank/cluster/replica"
	"netbank/internal/dialer"
	"netbank/internal/ticks"
)

// Intervals and timeouts of the loops.
const (
	// pollEvery is the time between two reads of the members in the journal.
	pollEvery = 100 * time.Millisecond
	// removalCheckEvery is how often a coordinator without a leader asks whether it is still a member.
	removalCheckEvery = time.Second
	// reconcileEvery is the time between two rounds in which the leader makes Raft's voters match the members in the
	// journal.
	reconcileEvery = time.Second
	// reconcileTimeout bounds each of these changes; the next round continues.
	reconcileTimeout = 30 * time.Second
)

// Run keeps the membership up to date until ctx is done: it exchanges status reports, follows the journal, renews this
// node's certificate and, while the node leads, reconciles the voters. It calls local several times a second.
func (mb *Member) Run(ctx context.Context, local func(*cluster.Status) LocalStatus) {
	var all sync.WaitGroup
	all.Go(func() { mb.publishReports(ctx, local) })
	if mb.config.Network == nil {
		all.Go(func() {
			for range ticks.NowAndEvery(ctx.Done(), dialer.RefreshEvery) {
				mb.refreshNames()
			}
		})
	}
	if mb.Worker() {
		all.Go(func() { mb.watchLeader(ctx) })
	} else {
		all.Go(func() { mb.watchJournal(ctx) })
		all.Go(func() { mb.watchRemoval(ctx) })
		all.Go(func() { mb.runLeaderTasks(ctx) })
	}
	if own := mb.members.Load().find(mb.ID()); own != nil && own.Addr != mb.config.PeerAdvertise {
		mb.logger.Info("this node's address has changed; telling the other nodes", "from", own.Addr, "to", mb.config.PeerAdvertise)
		mb.port.RenewNow()
	}
	all.Go(func() {
		mb.port.KeepRenewed(ctx, func() []journal.NodeID {
			var nodes []journal.NodeID
			for _, m := range mb.members.Load().coordinators(mb.Leader()) {
				if m.Node != mb.ID() || m.Addr == mb.config.PeerAdvertise { // it cannot be dialled at its old address
					nodes = append(nodes, m.Node)
				}
			}
			return nodes
		}, mb.store)
	})
	all.Wait()
}

// refreshNames looks up all coordinators, so that the next leader is found although the name servers are silent by then.
func (mb *Member) refreshNames() {
	for _, m := range mb.members.Load().coordinators(0) {
		dialer.Default.Refresh(dialer.Host(m.Addr))
	}
}

// publishReports keeps this node's status report up to date.
func (mb *Member) publishReports(ctx context.Context, local func(*cluster.Status) LocalStatus) {
	for range ticks.NowAndEvery(ctx.Done(), reportEvery) {
		mb.updateReport(local)
	}
}

// watchLeader applies the leader's reports at a worker.
func (mb *Member) watchLeader(ctx context.Context) {
	lastLogged := ""
	for range ticks.Every(ctx.Done(), pollEvery) {
		leader, ok := mb.leaderReport()
		if !ok || leader.Led == nil {
			continue
		}
		if err := mb.applyLeaderState(leader.Led); err == nil {
			lastLogged = ""
		} else if text := err.Error(); text != lastLogged {
			lastLogged = text
			mb.logger.Warn("the leader's status report cannot be stored yet; trying again", "error", err)
		}
	}
}

// watchJournal applies changes of the members in the journal.
func (mb *Member) watchJournal(ctx context.Context) {
	var last *journal.Membership
	lastLogged := ""
	for range ticks.Every(ctx.Done(), pollEvery) {
		n := mb.node.Load()
		m := n.Membership()
		mb.liveness.observe(n, m)
		if m == last && mb.certified(m) || m.Version < mb.members.Load().Version {
			continue // a node that has just started may know more than its journal has replayed
		}
		if mb.id.Beginning == "alone" && mb.members.Load().Version == 0 && !n.Leading() {
			continue // after a restore, the journal still has to remove the nodes of the old cluster
		}
		err := mb.applyMembers(m)
		if err == nil {
			last, lastLogged = m, ""
		} else if text := err.Error(); text != lastLogged {
			lastLogged = text
			mb.logger.Warn("the cluster's list of members cannot be stored yet; trying again", "version", m.Version, "error", err)
		}
	}
}

// watchRemoval asks the other coordinators while this one has no leader, because a removal never reaches the journal of a node
// that was down. One refusal is enough: a coordinator that admits this node may have missed the removal too.
func (mb *Member) watchRemoval(ctx context.Context) {
	for range ticks.NowAndEvery(ctx.Done(), removalCheckEvery) {
		mb.checkRemoval(ctx)
	}
}

func (mb *Member) checkRemoval(ctx context.Context) {
	if mb.node.Load().Led() {
		mb.removed.Store(false)
		return
	}
	admitted := false
	for _, m := range mb.members.Load().coordinators(0) {
		if m.Node == mb.ID() {
			continue
		}
		switch _, err := probe(ctx, mb.port, m.Node); {
		case errors.Is(err, peer.ErrRemoved):
			mb.removed.Store(true)
			return
		case err == nil:
			admitted = true
		}
	}
	if admitted {
		mb.removed.Store(false)
	}
}

// applyMembers stores the members of the journal as this node's own list.
func (mb *Member) applyMembers(m *journal.Membership) error {
	was := mb.members.Load()
	next := was.updatedBy(m)
	mb.members.Store(next)
	for _, old := range was.Members {
		if next.find(old.Node) == nil {
			mb.logger.Info("a node is no longer a member of the cluster", "node", old.Node)
			mb.port.Disconnect(old.Node)
		}
	}
	return errors.Join(mb.trust(m), mb.store(nil))
}

// runLeaderTasks does the leader's tasks while this node leads.
func (mb *Member) runLeaderTasks(ctx context.Context) {
	lastLogged := ""
	for range ticks.Every(ctx.Done(), reconcileEvery) {
		if !mb.node.Load().Leading() {
			lastLogged = ""
			continue
		}
		err := mb.reconcile(ctx)
		if err == nil || errors.Is(err, replica.ErrNotLeader) || ctx.Err() != nil {
			lastLogged = ""
		} else if text := fmt.Sprint(err); text != lastLogged {
			lastLogged = text
			mb.logger.Warn("the cluster could not be brought into its intended state; trying again", "error", err)
		}
	}
}
