package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
)

const (
	// resignTimeout is how long a resigning leader tries an orderly transfer. An election would take as long.
	resignTimeout = time.Second
	// abstainFor is how long after the loss of a leader an unfit node asks for no votes. Then it does, because it may be the
	// only one that can win.
	abstainFor = 3 * time.Second
	// abstainResignedFor is the same after a resignation. The others are known to be a quorum, but entries that are still on
	// their way over a slow link delay their election.
	abstainResignedFor = 10 * time.Second
)

var errResigned = errors.New("replica: this node has given up the leadership")

// SetUnfit names the members that should not lead, which may include this node. A transfer without a given target prefers
// the others. If this node is unfit, it lets the others try first in an election, and takes over from no leader that resigns.
// The replica keeps the slice.
func (r *Replica) SetUnfit(nodes []journal.NodeID) { r.unfit.Store(&nodes) }

func (r *Replica) isUnfit(node journal.NodeID) bool {
	nodes := r.unfit.Load()
	return nodes != nil && slices.Contains(*nodes, node)
}

// Resign gives up the leadership of a node that cannot do its work, if another voter confirms that it is fit and reaches a
// quorum without this node. Otherwise it changes nothing, and returns ErrUnreachable or ErrNotLeader.
//
// An orderly transfer needs this node's disk and links. If it fails, this node stops sending entries and heartbeats, so that the
// others elect a leader. Proposals in progress may then end with ErrUnknown.
func (r *Replica) Resign(ctx context.Context) error {
	term, leading := r.Leadership()
	if !leading {
		return ErrNotLeader
	}
	willing := r.poll(r.Members(), 1, 4*r.timing.election, func(m Member) bool { return r.fenced.askToLead(m.Node, m.Address) })
	if len(willing) == 0 {
		return fmt.Errorf("%w: no other voter can lead without this node", ErrUnreachable)
	}
	r.resigned.note()
	ctx, cancel := context.WithTimeout(ctx, resignTimeout)
	defer cancel()
	// Heartbeats stop when the transfer ends or its time is up. It can take longer, while Raft waits for the disk.
	context.AfterFunc(ctx, func() { r.fenced.resignedIn.Store(term) })
	if err := r.TransferLeadership(ctx, willing[0]); err != nil {
		r.cfg.Logger.Info("the leadership was not handed over in order; the other nodes elect a leader", "error", err)
	}
	return nil
}

// canLeadWithout reports whether this node is fit, and reaches a quorum that does not include the present leader.
func (r *Replica) canLeadWithout(leader journal.NodeID) bool {
	started := r.started.Load()
	if started == nil || r.isUnfit(r.cfg.Node) {
		return false
	}
	members := r.describe(started.GetConfiguration().Configuration().Servers, 0, false)
	needed := voters(members) / 2
	members = slices.DeleteFunc(members, func(m Member) bool { return m.Node == leader })
	reached := r.poll(members, needed, 3*r.timing.election, func(m Member) bool {
		answer, err := r.fenced.ask(m.Node, m.Address)
		return err == nil && answer.disk == m.Disk
	})
	return len(reached) == needed
}

// poll asks the other voters among the members at once. It returns the first ones that agree, up to the number needed.
func (r *Replica) poll(members []Member, needed int, limit time.Duration, agrees func(Member) bool) (agreed []journal.NodeID) {
	answers := make(chan journal.NodeID, len(members))
	for _, m := range members {
		if !m.Voter || m.Self {
			continue
		}
		go func() {
			if agrees(m) {
				answers <- m.Node
			}
		}()
	}
	deadline := time.After(limit)
	for len(agreed) < needed {
		select {
		case node := <-answers:
			agreed = append(agreed, node)
		case <-deadline:
			return agreed
		case <-r.stop:
			return agreed
		}
	}
	return agreed
}

// abstains reports whether this node leaves the present election to the others.
func (r *Replica) abstains() bool {
	if r.resigned.within(abstainResignedFor) {
		return true
	}
	return r.isUnfit(r.cfg.Node) && r.elections.led.within(abstainFor)
}

// follows reports whether this node is a follower in a term.
func (r *Replica) follows(term uint64) bool {
	started := r.started.Load()
	return started != nil && started.State() == raft.Follower && started.CurrentTerm() == term
}

func (r *Replica) isCandidate() bool { return r.elections.isCandidate() }
