package cluster

import (
	"context"
	"math"
	"slices"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/replica"
)

const (
	// clockVoteTimeout is how long a leader waits for the other coordinators' clocks, unless a majority agrees earlier.
	clockVoteTimeout = 3 * time.Second
	// clockVoteEvery is the pause after a vote that has changed nothing.
	clockVoteEvery = 2 * time.Second
	// correctFrom is the difference from the clocks at which the journal's time is corrected, before anybody is warned of it.
	correctFrom = ClockYieldAt / 2
	// anyClock lets every clock vote.
	anyClock = math.MinInt64
)

// clockVote is what the coordinators' wall clocks say (rule 7). The zero value means that no vote was needed.
type clockVote struct {
	quorum  int
	aborted bool // the node is closing, and must stamp nothing
	// bases has what each clock with a vote showed at reading 0 of the monotonic clock, in ms, in ascending order.
	// An answer's travel time only makes it earlier.
	bases []int64
}

// reached returns the latest base that a majority has reached, or false if there are too few votes.
func (v clockVote) reached() (base int64, ok bool) {
	if v.quorum == 0 || len(v.bases) < v.quorum {
		return 0, false
	}
	return v.bases[len(v.bases)-v.quorum], true
}

// agreed reports whether a majority shows the same time. Further votes then cannot move the result beyond their spread.
func (v clockVote) agreed() bool {
	_, _, agreed := v.majority()
	return agreed
}

// majority returns the first and the last base of a majority that shows the same time.
func (v clockVote) majority() (earliest, latest int64, agreed bool) {
	for i := 0; v.quorum > 0 && i+v.quorum <= len(v.bases); i++ {
		earliest = v.bases[i]
		latest = v.bases[i+v.quorum-1]
		if latest-earliest <= ClockYieldAt.Milliseconds() {
			return earliest, latest, true
		}
	}
	return 0, 0, false
}

// memberLister is implemented by logs that have several members. *replica.Replica does.
type memberLister interface {
	Members() []replica.Member
}

// otherVoters returns the coordinators that count for a majority, except this node.
func (n *Node) otherVoters() (others []journal.NodeID) {
	log, ok := n.log.(memberLister)
	if !ok || n.cfg.Dial == nil {
		return nil
	}
	for _, m := range log.Members() {
		if m.Voter && m.Node != n.executor.Node {
			others = append(others, m.Node)
		}
	}
	return others
}

// quorumWith returns the size of a majority of this node and the others.
func quorumWith(others []journal.NodeID) int { return (len(others)+1)/2 + 1 }

// voteAfterColdStart holds a vote if this node is about to lead others and has no earlier leader's time to continue.
// The whole journal must be applied. A clock that is further behind it than an operator has accepted has no vote.
func (n *Node) voteAfterColdStart() clockVote {
	if n.clock.known.Load() || len(n.otherVoters()) == 0 {
		return clockVote{}
	}
	if n.cfg.AcceptClock {
		return n.collectClocks(anyClock)
	}
	var last journal.Millis
	n.log.View(func(m *journal.Machine) { last = m.Now() })
	return n.collectClocks(int64(last) + min(n.clock.acceptedBefore.Milliseconds(), 0))
}

// collectClocks asks all voters until a majority agrees, all have answered, or the time is up. Clocks that show less than
// earliest, in ms, have no vote. The leader dials, as Raft does, so it reaches the majority that has elected it.
func (n *Node) collectClocks(earliest int64) clockVote {
	ctx, cancel := context.WithTimeout(n.coreCtx, clockVoteTimeout)
	defer cancel()
	others := n.otherVoters()
	voters := len(others) + 1
	answers := make(chan int64, voters)
	answers <- n.clock.wall().UnixMilli()
	for _, node := range others {
		n.start(func() { n.askClock(ctx, node, answers) })
	}
	vote := clockVote{quorum: quorumWith(others)}
	for left := voters; left > 0 && !vote.agreed(); left-- {
		select {
		case wall := <-answers:
			if wall >= earliest {
				vote.bases = append(vote.bases, wall-n.clock.reading())
				slices.Sort(vote.bases)
			}
		case <-ctx.Done():
			return vote
		case <-n.closing:
			vote.aborted = true
			return vote
		}
	}
	return vote
}

// askClock tries until a coordinator tells its wall clock, in ms.
func (n *Node) askClock(ctx context.Context, node journal.NodeID, answers chan<- int64) {
	for pause := leaderPollEvery; ctx.Err() == nil; pause = min(2*pause, dialBackoffMax) {
		if wall, err := n.readClock(ctx, node); err == nil {
			answers <- wall
			return
		}
		if !n.sleep(pause) {
			return
		}
	}
}

// readClock uses the handshake for lookups, which coordinators answer without a leader.
func (n *Node) readClock(ctx context.Context, node journal.NodeID) (int64, error) {
	conn, err := n.cfg.Dial(ctx, node)
	if err != nil {
		return 0, err
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	who := n.identity()
	who.Reads = true
	link, welcomed, err := n.knock(conn, node, who)
	if err != nil {
		return 0, err
	}
	link.Close(ErrClosed)
	link.Wait()
	return welcomed.WallMillis, nil
}
