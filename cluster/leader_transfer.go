package cluster

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/stream"
)

// When a leader transfers the leadership to another coordinator, because its clock is wrong (rule 7) or because it
// cannot reach the core or the archive.
const (
	// ClockYieldAt is the clock offset that causes a leadership transfer: how far a leader's clock may differ from the
	// journal's time before it hands over to another coordinator.
	ClockYieldAt = 500 * time.Millisecond
	// ClockHeirMax is how far the clock of a leadership transfer's target may differ from the journal's time.
	ClockHeirMax = ClockYieldAt / 2
	// transferAfter is how long a leader's clock must have been off before it hands over, because heartbeats may have
	// been delayed.
	transferAfter = time.Second
	// transferPause is the time between two attempts to hand over.
	transferPause = 10 * time.Second
	// coreTransferAfter is how long a leader must have been unable to reach the core before it hands over to a
	// coordinator that can.
	coreTransferAfter = 10 * time.Second
)

// leadershipTransferrer is implemented by logs that can transfer the leadership. *replica.Replica does.
type leadershipTransferrer interface {
	TransferLeadership(ctx context.Context, to journal.NodeID) error
}

// transferIfNeeded transfers the leadership if another coordinator is better placed to lead.
func (l *leader) transferIfNeeded() {
	to, ok := l.n.log.(leadershipTransferrer)
	why, target := l.successor()
	if !ok || target == 0 {
		l.betterSince = 0
		return
	}
	if l.betterSince == 0 {
		l.betterSince = l.now
	}
	if l.now-l.betterSince < transferAfter || l.transferring || l.transferredAt != 0 && l.now-l.transferredAt < transferPause {
		return
	}
	l.transferring, l.transferredAt = true, l.now
	l.n.logger.Warn("this node leads and is handing over to another node", "why", why, "heir", target)
	l.n.start(func() {
		// The transfer ends by itself (replica.TransferTimeout). If it fails, this node continues to lead, and stops
		// granting if its clock deviates too far.
		if err := to.TransferLeadership(l.n.coreCtx, target); err != nil {
			l.n.logger.Warn("the other node has not taken over yet; trying again", "heir", target, "error", err)
		}
		l.n.inbox.do(func(l *leader) { l.transferring = false })
	})
}

// successor returns the coordinator that should lead instead of this node, and why, or 0.
//
// If this node's clock is off, it is one whose clock is not. The journal's time comes from earlier leaders, so it is a
// second witness besides the other clock. If all clocks are off alike, none is better, and the journal follows them if it may.
//
// If this node does not know the time, because all were down and its clock is behind the journal, each of the others has
// its turn, until one has a clock that is right.
//
// If this node has not been able to reach the core for a while, it is one that can. The others' payments do not need
// this, but only the leader asks the core about those in doubt. The same holds for the archive, which the backlog needs.
func (l *leader) successor() (why string, target journal.NodeID) {
	if !l.n.clock.known.Load() {
		return "this machine's clock is behind the journal; set it right", l.nextCoordinator()
	}
	if off := l.n.clock.off(); off.Abs() > ClockYieldAt {
		return fmt.Sprintf("this machine's clock is %v off; set it right", off), l.bestClock(func(*followerSession) bool { return true })
	}
	if l.breaker.open && l.now-l.breaker.since >= coreTransferAfter {
		return "this node cannot reach the core", l.bestClock(func(fs *followerSession) bool { return !fs.breaker.open })
	}
	if l.lacksArchive() {
		return "this node cannot use the archive", l.bestClock(func(fs *followerSession) bool { return fs.health.GetSeesArchive() && !fs.breaker.open })
	}
	return "", 0
}

// bestClock returns the coordinator whose clock is nearest to the journal's time, or 0 if none is near enough. Only the
// eligible ones count.
func (l *leader) bestClock(eligible func(*followerSession) bool) (best journal.NodeID) {
	nearest := ClockHeirMax + 1
	for _, fs := range l.sessions {
		if fs.link == nil || fs.peer.Role != stream.Coordinator || fs.clockOff == nil || !eligible(fs) {
			continue
		}
		if off := fs.clockOff.Abs(); off < nearest && !fs.health.GetUnfit() {
			nearest, best = off, fs.peer.Node
		}
	}
	return best
}

// nextCoordinator returns the coordinator whose number follows this node's, or the first one after the last; 0 if no
// other is here.
func (l *leader) nextCoordinator() (target journal.NodeID) {
	var first journal.NodeID
	for node, fs := range l.sessions {
		if fs.link == nil || fs.peer.Role != stream.Coordinator {
			continue
		}
		if first == 0 || node < first {
			first = node
		}
		if node > l.n.executor.Node && (target == 0 || node < target) {
			target = node
		}
	}
	return cmp.Or(target, first)
}

// transferState is what the leader remembers of its clock.
type transferState struct {
	clockRight    gate.Time     // when it was last right; at first, when the leadership began
	betterSince   gate.Time     // since when another coordinator is better placed to lead; 0 if none is
	storedOffset  time.Duration // as last passed to KeepExcused
	transferring  bool
	transferredAt gate.Time // time of the last attempt; 0 if none
}
