package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
)

// TransferLeadership hands the leadership over to the given voter, or to the one with the most complete log if to is 0.
// It returns when another node leads. Once the target keeps up, new proposals are refused with ErrNotLeader, and it
// first waits for those in progress, so that the transfer makes none of them end with ErrUnknown. If it fails, this
// node continues to lead, or another one does; Leader tells. The errors are ErrNotLeader, ErrNotMember, ErrUnreachable,
// ErrBehind, ErrBusy and ErrClosed.
func (r *Replica) TransferLeadership(ctx context.Context, to journal.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, TransferTimeout)
	defer cancel()
	select {
	case r.changing <- struct{}{}:
		defer func() { <-r.changing }()
	case <-ctx.Done():
		return fmt.Errorf("%w: a change of the members is under way", ErrBusy)
	case <-r.stop:
		return ErrClosed
	}
	term, leading := r.Leadership()
	if !leading {
		return ErrNotLeader
	}
	target, err := r.transferTarget(term, to)
	if err != nil {
		return err
	}
	// Payments go on during this wait, so a target that is far behind holds none up.
	committed := r.raft.CommitIndex()
	if err := r.awaitMatch(ctx, target.Node, term, func() uint64 { return committed }); err != nil {
		return err
	}
	defer r.proposer.resume()
	if err := r.proposer.hold(ctx); err != nil {
		return fmt.Errorf("%w: %d entries are still under way: %w; the leadership stays here", ErrBusy, r.proposer.pending(), err)
	}
	// Raft's own wait for the target can hang for good (hashicorp/raft#696).
	if err := r.awaitMatch(ctx, target.Node, term, r.raft.LastIndex); err != nil {
		return err
	}
	err = r.transfer(target)
	if errors.Is(err, ErrClosed) {
		return err
	}
	if now, leading := r.Leadership(); err != nil && leading && now == term {
		return fmt.Errorf("%w: node %d did not take the leadership: %w; it stays here", ErrBehind, target.Node, err)
	}
	return r.awaitNewLeader(ctx, term)
}

// awaitMatch waits briefly until a member has the log up to the entry that last returns.
func (r *Replica) awaitMatch(ctx context.Context, node journal.NodeID, term uint64, last func() uint64) error {
	// A member whose disk is as slow as this node's may have to finish other writes first.
	ctx, cancel := context.WithTimeout(ctx, 2*r.timing.election+EntriesInFlight*r.failStop.appends.delay())
	defer cancel()
	for {
		moved, done := r.fenced.nextAnswer()
		matched, _ := r.fenced.progress(serverID(node), term)
		if matched >= last() {
			done()
			return nil
		}
		select {
		case <-moved:
			done()
		case <-ctx.Done():
			done()
			return fmt.Errorf("%w: node %d has the log up to entry %d, and the leader up to %d; the leadership stays here; try again when it has caught up",
				ErrBehind, node, matched, r.raft.LastIndex())
		}
	}
}

// transfer has Raft hand the leadership over.
func (r *Replica) transfer(target Member) error {
	before := r.transferEnded.at.Swap(nil)
	err := r.await(r.raft.LeadershipTransferToServer(serverID(target.Node), withDisk(target.Address, target.Disk)))
	if errors.Is(err, raft.ErrLeadershipTransferInProgress) {
		r.transferEnded.at.Store(before) // no new one has begun
	} else {
		r.transferEnded.note()
	}
	return err
}

// endIfStuck ends the process if Raft has refused an entry because of a transfer that is long over. Raft would do so in every
// later leadership too, and only a restart clears that (hashicorp/raft#696).
func (r *Replica) endIfStuck(refusal error) {
	if !errors.Is(refusal, raft.ErrLeadershipTransferInProgress) {
		return
	}
	if ended := r.transferEnded.at.Load(); ended != nil && time.Since(*ended) > TransferTimeout {
		r.fatal.report(fmt.Errorf("replica: Raft takes no entries because of a leadership transfer that ended %v ago; start this node again: nothing is lost",
			time.Since(*ended).Round(time.Second)))
	}
}

// transferTarget chooses the next leader.
func (r *Replica) transferTarget(term uint64, to journal.NodeID) (Member, error) {
	var best *Member
	members := r.describe(r.raft.GetConfiguration().Configuration().Servers, term, true)
	for i, m := range members {
		switch {
		case to != 0 && m.Node == to && m.Self:
			return m, fmt.Errorf("%w: node %d already leads", ErrMember, to)
		case to != 0 && m.Node != to, m.Self, !m.Voter, time.Since(m.Contact) >= r.timing.heartbeat:
		case best == nil || m.betterTargetThan(best):
			best = &members[i]
		}
	}
	switch m := findMember(members, to); {
	case best != nil:
		return *best, nil
	case to == 0:
		return Member{}, fmt.Errorf("%w: no other voter has answered within %v; bring one back first", ErrUnreachable, r.timing.heartbeat)
	case m == nil || !m.Voter:
		return Member{}, fmt.Errorf("%w: node %d has no vote; promote it first, or name another node", ErrNotMember, to)
	}
	return Member{}, fmt.Errorf("%w: node %d has not answered within %v; name another node", ErrUnreachable, to, r.timing.heartbeat)
}

func (m *Member) betterTargetThan(other *Member) bool {
	if m.Unfit != other.Unfit {
		return other.Unfit
	}
	return m.Matched > other.Matched
}

// awaitNewLeader waits until there is a leader in a later term.
func (r *Replica) awaitNewLeader(ctx context.Context, term uint64) error {
	ticker := time.NewTicker(r.timing.heartbeat / 20)
	defer ticker.Stop()
	for {
		if node, now := r.Leader(); node != 0 && now > term {
			return nil
		}
		select {
		case <-ticker.C:
		case <-r.stop:
			return ErrClosed
		case <-ctx.Done():
			return fmt.Errorf("%w: the leadership was given up, and no other leader is known yet", ErrUnreachable)
		}
	}
}
