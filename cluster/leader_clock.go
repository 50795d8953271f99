package cluster

import (
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// startClock sets the time at which a leadership begins. last is the journal's last stamp.
func (l *leader) startClock(last journal.Millis, vote clockVote) {
	l.n.clock.start(last, l.n.cfg.AcceptClock, vote)
	l.uptime = journal.Span{}
	if l.n.clock.unconfirmed.Load() {
		l.n.logger.Warn("no majority of the coordinators' clocks has confirmed the journal's time; check all clocks", "journal time", l.n.clock.now().Time())
	}
}

// addTime adds the time to a heartbeat, if this node knows it. A leader sends the journal's time, and a follower the
// deviation of its own clock from that.
func (n *Node) addTime(h *wire.Heartbeat) {
	unconfirmed := n.clock.unconfirmed.Load() // before the stamp, which a confirmation may advance
	switch {
	case !n.clock.known.Load():
	case n.gateTerm.Load() == h.Term && h.Term != 0:
		h.StampMs, h.AcceptedOffMs = int64(n.clock.now()), n.clock.accepted.Load()
		h.TimeUnconfirmed = unconfirmed
	default:
		off := n.clock.off().Microseconds()
		h.ClockOffUs = &off
	}
}

// adoptLeaderTime adopts the leader's time. Leaders of earlier versions send none.
func (l *leader) adoptLeaderTime(h *wire.Heartbeat) {
	if h.StampMs <= 0 {
		return
	}
	l.n.clock.adopt(journal.Millis(h.StampMs), h.AcceptedOffMs, l.forwarder.timeTerm != l.forwarder.term)
	l.n.clock.unconfirmed.Store(h.TimeUnconfirmed)
	l.forwarder.timeTerm = l.forwarder.term
}

// noteClockOffset records what a follower reports about its clock.
func (fs *followerSession) noteClockOffset(h *wire.Heartbeat) {
	fs.clockOff = nil
	if h.ClockOffUs != nil {
		off := stream.Duration(*h.ClockOffUs)
		fs.clockOff = &off
	}
}

// clockRetryAfter returns when to retry while no seats are granted because of the clock.
func (l *leader) clockRetryAfter() time.Duration { return retryAfterFault(l.clockRight, l.now) }

// storeAcceptedOffset stores the deviation that an operator has accepted, here or at an earlier leader, if it has
// changed.
func (l *leader) storeAcceptedOffset() {
	accepted := time.Duration(l.n.clock.accepted.Load()) * time.Millisecond
	if l.n.clock.known.Load() && accepted != l.storedOffset {
		l.storedOffset = accepted
		l.n.start(func() { l.n.cfg.KeepExcused(accepted) })
	}
}
