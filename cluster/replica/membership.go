package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
)

// Time limits for changes of the members. Every call ends earlier if its context does.
const (
	// ChangeTimeout is the time limit for one change of the members, from its proposal until a quorum has it on disk.
	ChangeTimeout = 10 * time.Second
	// CatchUpTimeout is how long Promote waits for a node to catch up. It is enough for a snapshot of 8 GiB at 20 MB/s
	// and the log after it.
	CatchUpTimeout = 10 * time.Minute
	// TransferTimeout is how long TransferLeadership may take, including the wait for entries in flight and for the new
	// leader.
	TransferTimeout = 5 * time.Second
	// changeTriesMax is how often a change is attempted if other changes come first.
	changeTriesMax = 3
)

// Member is a node of the cluster according to this node's log. A change shows here before it is committed.
type Member struct {
	Node    journal.NodeID
	Address string // as Config.Transport knows it
	Disk    string // number of its data directory; empty for a node that was founded without a cluster id
	Voter   bool
	Leader  bool // as far as this node knows
	Self    bool
	// Matched is the last entry up to which the member's log is known to equal the leader's, and Contact is when the
	// member last answered. Only the leader knows them, and only since the start of its term. Zero means unknown.
	Matched uint64
	Contact time.Time
	// Campaigned is when the member last asked this node for a vote, which shows that its own connections get out.
	Campaigned time.Time
	Unfit      bool // see SetUnfit
}

// Members returns the members, ordered by number. It is empty while the node is in no cluster.
func (r *Replica) Members() []Member {
	term, leading := r.Leadership()
	return r.describe(r.raft.GetConfiguration().Configuration().Servers, term, leading)
}

func (r *Replica) describe(servers []raft.Server, term uint64, leading bool) []Member {
	_, leader := r.raft.LeaderWithID()
	members := make([]Member, 0, len(servers))
	for _, s := range servers {
		node, err := nodeOf(s.ID)
		if err != nil {
			r.cfg.Logger.Error("a member has an id that this program does not know", "error", err)
			continue
		}
		plain, disk := cutDisk(s.Address)
		m := Member{Node: node, Address: string(plain), Disk: disk, Voter: s.Suffrage == raft.Voter, Leader: s.ID == leader, Self: node == r.cfg.Node}
		switch {
		case leading && m.Self:
			m.Matched, m.Contact = r.raft.LastIndex(), time.Now()
		case leading && r.fenced != nil:
			m.Matched, m.Contact = r.fenced.progress(s.ID, term)
			m.Campaigned = r.fenced.campaigned(s.ID)
		}
		m.Unfit = r.isUnfit(node)
		members = append(members, m)
	}
	slices.SortFunc(members, func(a, b Member) int { return cmp.Compare(a.Node, b.Node) })
	return members
}

// Leader returns which node leads, as far as this node knows, and the term that this node is in. node is 0 if no leader
// is known.
func (r *Replica) Leader() (node journal.NodeID, term uint64) {
	for {
		term = r.raft.CurrentTerm()
		_, id := r.raft.LeaderWithID()
		if r.raft.CurrentTerm() != term {
			continue
		}
		node, err := nodeOf(id)
		if err != nil {
			return 0, term
		}
		return node, term
	}
}

// Verify returns the term in which this node leads, after a quorum of the voters has confirmed that it knows no later
// term. Only answers to messages that were sent during the call count. It writes nothing and costs a heartbeat. The error
// is ErrNotLeader or ErrClosed. The call may take as long as two elections.
//
// Leadership says only what this node believes. A process that was suspended believes that it leads until it hears from
// its successor. Raft's own VerifyLeader also accepts answers to earlier messages, which may have been waiting while
// the process was suspended. Here it is only used to trigger heartbeats.
func (r *Replica) Verify() (term uint64, err error) {
	began := time.Now()
	term, leading := r.Leadership()
	if !leading {
		return 0, ErrNotLeader
	}
	limit := time.NewTimer(2 * r.timing.election)
	defer limit.Stop()
	for asked := false; ; asked = true {
		var moved <-chan struct{}
		done := func() {}
		if r.fenced != nil {
			moved, done = r.fenced.nextAnswer()
		}
		voters, yes := 0, 0
		for _, s := range r.raft.GetConfiguration().Configuration().Servers {
			if s.Suffrage != raft.Voter {
				continue
			}
			voters++
			if s.ID == serverID(r.cfg.Node) || r.fenced != nil && r.fenced.answeredSince(s.ID, term, began) {
				yes++
			}
		}
		if now, leading := r.Leadership(); !leading || now != term {
			done()
			return 0, fmt.Errorf("%w (it led in term %d, the term is %d now)", ErrNotLeader, term, now)
		}
		if yes > voters/2 {
			done()
			return term, nil
		}
		if !asked {
			r.raft.VerifyLeader()
		}
		select {
		case <-moved:
		case <-limit.C:
			err = fmt.Errorf("%w (no majority has answered within %v)", ErrNotLeader, 2*r.timing.election)
		case <-r.stop:
			err = ErrClosed
		}
		done()
		if err != nil {
			return 0, err
		}
	}
}

// AddNonvoter adds a node as a member that receives every entry but has no vote. The node must be running at the
// address with an empty data directory and Beginning Joining; AddNonvoter checks this first. Repeating the call changes
// nothing. Only the leader can add members. The errors are ErrNotLeader, ErrUnreachable, ErrOtherCluster, ErrOtherNode,
// ErrOtherDisk, ErrMember, ErrTooMany, ErrBusy, ErrClosed, or ErrUnknown, after which the caller should repeat the
// call.
func (r *Replica) AddNonvoter(ctx context.Context, node journal.NodeID, address string) error {
	if err := checkAddress(address); err != nil {
		return fmt.Errorf("replica: add node %d: %w", node, err)
	}
	if err := r.setOwnAddress(ctx); err != nil {
		return err
	}
	return r.change(ctx, func(ctx context.Context, c configured) (raft.IndexFuture, error) {
		present := findMember(r.describe(c.servers, 0, false), node)
		answer, err := r.ask(ctx, node, address)
		if present != nil {
			return nil, confirm(*present, address, answer, err)
		}
		switch {
		case err != nil:
			return nil, err
		case answer.state == stateMember:
			return nil, fmt.Errorf("%w: node %d at %s has a journal of its own; stop it, give it an empty data directory, and start it to join", ErrMember, node, address)
		case answer.state == stateFounding:
			return nil, fmt.Errorf("%w: node %d at %s waits to found a cluster; start it to join this one", ErrMember, node, address)
		case len(c.servers) >= MembersMax:
			return nil, fmt.Errorf("%w: it has %d members, the limit is %d; remove one first", ErrTooMany, len(c.servers), MembersMax)
		}
		return r.raft.AddNonvoter(serverID(node), withDisk(address, answer.disk), c.index, enqueueTimeout), nil
	})
}

// confirm checks that an existing member is what AddNonvoter was asked to add.
func confirm(present Member, address string, answer hello, err error) error {
	switch {
	case present.Address != address:
		return fmt.Errorf("%w: node %d is a member at %s; use that address, or give the node at %s another number", ErrMember, present.Node, present.Address, address)
	case err == nil && answer.disk != present.Disk:
		return fmt.Errorf("%w: node %d at %s has disk %s, the member has %s; remove the node, and add it with a new number", ErrOtherDisk, present.Node, address, answer.disk, present.Disk)
	}
	return nil
}

// setOwnAddress gives a node that was founded alone the address and the disk under which others can reach it.
func (r *Replica) setOwnAddress(ctx context.Context) error {
	if r.fenced == nil {
		return fmt.Errorf("replica: this node has no cluster id, so that no other can join it; set Config.Cluster")
	}
	return r.change(ctx, func(_ context.Context, c configured) (raft.IndexFuture, error) {
		for _, s := range c.servers {
			if s.ID == serverID(r.cfg.Node) && s.Address != r.fenced.LocalAddr() {
				return r.raft.AddVoter(s.ID, r.fenced.LocalAddr(), c.index, enqueueTimeout), nil
			}
		}
		return nil, nil
	})
}

// Promote gives a member a vote after its log has caught up: see catchUp. Repeating the call changes nothing. Only the
// leader can promote members. The errors are ErrNotLeader, ErrNotMember, ErrBehind, ErrTooMany, ErrBusy, ErrClosed, or
// ErrUnknown, after which the caller should repeat the call.
func (r *Replica) Promote(ctx context.Context, node journal.NodeID) error {
	var promoted bool
	existing := func(c configured) (*Member, error) {
		members := r.describe(c.servers, 0, false)
		m := findMember(members, node)
		if m == nil {
			return nil, fmt.Errorf("%w: node %d; add it first", ErrNotMember, node)
		}
		promoted = m.Voter
		if n := voters(members); !m.Voter && n >= VotersMax {
			return nil, fmt.Errorf("%w: it has %d voters, the limit is %d; remove one first", ErrTooMany, n, VotersMax)
		}
		return m, nil
	}
	// Check before the wait, which can be long, and again together with the change.
	if err := r.change(ctx, func(_ context.Context, c configured) (raft.IndexFuture, error) {
		_, err := existing(c)
		return nil, err
	}); err != nil || promoted {
		return err
	}
	if err := r.catchUp(ctx, node); err != nil {
		return err
	}
	return r.change(ctx, func(_ context.Context, c configured) (raft.IndexFuture, error) {
		m, err := existing(c)
		if err != nil || promoted {
			return nil, err
		}
		return r.raft.AddVoter(serverID(node), withDisk(m.Address, m.Disk), c.index, enqueueTimeout), nil
	})
}

// Remove removes a node from the cluster. If fewer of the remaining voters answer than a quorum needs, it returns
// ErrMajority, unless force is set. With force, Raft accepts the change, but can commit it only if that quorum answers
// after all. The leader cannot remove itself; it must hand over first. Repeating the call changes nothing. Only the
// leader can remove members. Raft informs the removed node only once; if that message is lost, the node does not know why
// it no longer hears from a leader. The other errors are ErrNotLeader, ErrBusy, ErrClosed, or ErrUnknown, after which the
// caller should repeat the call.
func (r *Replica) Remove(ctx context.Context, node journal.NodeID, force bool) error {
	return r.change(ctx, func(ctx context.Context, c configured) (raft.IndexFuture, error) {
		term, leading := r.Leadership()
		if !leading {
			return nil, ErrNotLeader
		}
		members := r.describe(c.servers, term, true)
		m := findMember(members, node)
		if m == nil {
			return nil, nil
		}
		if m.Self {
			return nil, fmt.Errorf("replica: node %d leads the cluster and cannot remove itself; transfer the leadership, and remove it from there", node)
		}
		if m.Voter && !force {
			if err := r.keepsQuorum(ctx, c, term, node); err != nil {
				return nil, err
			}
		}
		return r.raft.RemoveServer(serverID(node), c.index, enqueueTimeout), nil
	})
}

// keepsQuorum checks that a quorum of the voters other than one node answers. Voters that have not been heard from get
// one heartbeat timeout to answer.
func (r *Replica) keepsQuorum(ctx context.Context, c configured, term uint64, without journal.NodeID) error {
	deadline := time.NewTimer(r.timing.heartbeat)
	defer deadline.Stop()
	for {
		moved, done := r.fenced.nextAnswer()
		var live, silent []journal.NodeID
		for _, m := range r.describe(c.servers, term, true) {
			switch {
			case !m.Voter || m.Node == without:
			case m.Self || time.Since(m.Contact) < r.timing.heartbeat:
				live = append(live, m.Node)
			default:
				silent = append(silent, m.Node)
			}
		}
		needed := (len(live)+len(silent))/2 + 1
		if len(live) >= needed {
			done()
			return nil
		}
		var over bool
		select {
		case <-moved:
		case <-deadline.C:
			over = true
		case <-ctx.Done():
			over = true
		case <-r.stop:
			over = true
		}
		done()
		if over {
			return fmt.Errorf("%w: without node %d, the voters %v answer and %v do not, but %d must answer; nothing could be committed any more, not even this change; bring one back first, or remove one that does not answer",
				ErrMajority, without, live, silent, needed)
		}
	}
}

// catchUp waits until a member's log has caught up, as defined in section 4.2.1 of Ongaro's dissertation on Raft. The
// log is copied in rounds, each up to the entry that was the last one when the round began. The member has caught up
// when a round takes less than an election timeout. A node that receives entries more slowly than new ones arrive never
// completes such a round.
func (r *Replica) catchUp(ctx context.Context, node journal.NodeID) error {
	term, leading := r.Leadership()
	if !leading {
		return ErrNotLeader
	}
	limit := time.NewTimer(CatchUpTimeout)
	defer limit.Stop()
	poll := time.NewTicker(r.timing.heartbeat) // leadership may be lost without any answer from the members
	defer poll.Stop()
	began, target := time.Now(), r.raft.LastIndex()
	for {
		if now, leading := r.Leadership(); !leading || now != term {
			return fmt.Errorf("%w (it was lost while node %d caught up)", ErrNotLeader, node)
		}
		moved, done := r.fenced.nextAnswer()
		matched, _ := r.fenced.progress(serverID(node), term)
		if matched >= target {
			if time.Since(began) < r.timing.election {
				done()
				return nil
			}
			began, target = time.Now(), r.raft.LastIndex()
		}
		var err error
		select {
		case <-moved:
		case <-poll.C:
		case <-ctx.Done():
			err = ctx.Err()
		case <-limit.C:
			err = fmt.Errorf("the limit is %v", CatchUpTimeout)
		case <-r.stop:
			err = ErrClosed
		}
		done()
		if err != nil {
			return fmt.Errorf("%w: node %d has the log up to entry %d, and the leader up to %d: %w; see whether it is running and reachable, then do it again", ErrBehind, node, matched, r.raft.LastIndex(), err)
		}
	}
}

// change makes one change to the members. plan inspects the committed members and starts the change, or returns nil if
// there is nothing to do.
func (r *Replica) change(ctx context.Context, plan func(context.Context, configured) (raft.IndexFuture, error)) error {
	if r.fenced == nil {
		return fmt.Errorf("replica: this node has no cluster id, so that its cluster has no other members; set Config.Cluster")
	}
	ctx, cancel := context.WithTimeout(ctx, ChangeTimeout)
	defer cancel()
	select {
	case r.changing <- struct{}{}:
		defer func() { <-r.changing }()
	case <-ctx.Done():
		return fmt.Errorf("%w: another change of the members is under way", ErrBusy)
	case <-r.stop:
		return ErrClosed
	}
	for try := 1; ; try++ {
		// After a barrier of this term, the applied list of members is the newest committed one.
		if _, err := r.Barrier(enqueueTimeout); err != nil {
			return err
		}
		members := r.machine.members.Load()
		if members == nil {
			return ErrNotLeader
		}
		f, err := plan(ctx, *members)
		if err != nil || f == nil {
			return err
		}
		err = r.changed(ctx, f)
		if now := r.machine.members.Load(); errors.Is(err, errStale) && now.index != members.index && try < changeTriesMax {
			continue
		}
		return err
	}
}

// errStale means that Raft did not accept a change, most likely because of another one.
var errStale = errors.New("replica: the members were not changed")

// changed waits for a change and returns its outcome.
func (r *Replica) changed(ctx context.Context, f raft.IndexFuture) error {
	done := make(chan error, 1)
	go func() { done <- r.await(f) }()
	var err error
	select {
	case err = <-done:
	case <-ctx.Done():
		return fmt.Errorf("%w: the change of the members was not committed within %v; do it again", ErrUnknown, ChangeTimeout)
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrClosed):
		return fmt.Errorf("%w: this node stopped before the change of the members was committed", ErrUnknown)
	case f.Index() > 0:
		return fmt.Errorf("%w: %v; do it again", ErrUnknown, err)
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return fmt.Errorf("%w (%v)", ErrNotLeader, err)
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return fmt.Errorf("%w (Raft accepted no change of the members for %v, because an earlier one is not committed yet)", ErrBusy, enqueueTimeout)
	case errors.Is(err, raft.ErrRaftShutdown):
		return ErrClosed
	}
	return fmt.Errorf("%w: %w", errStale, err)
}

func findMember(members []Member, node journal.NodeID) *Member {
	for i := range members {
		if members[i].Node == node {
			return &members[i]
		}
	}
	return nil
}

func voters(members []Member) (n int) {
	for _, m := range members {
		if m.Voter {
			n++
		}
	}
	return n
}
