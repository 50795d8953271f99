package cluster

import (
	"time"

	"netbank/cluster/gate"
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
	switch {
	case !n.clock.known.Load():
	case n.gateTerm.Load() == h.Term && h.Term != 0:
		n.clock.tell(h)
	default:
		off := n.clock.off().Microseconds()
		h.ClockOffUs = &off
	}
}

// withReading adds this node's monotonic clock to the heartbeats to its leader, for echoes and permits.
func (n *Node) withReading(beat func() *wire.Message) func() *wire.Message {
	return func() *wire.Message {
		m := beat()
		m.GetHeartbeat().SentUs = max(stream.Micros(n.clock.elapsed()), 1)
		return m
	}
}

// transit is a message's way from a follower to the leader, by their monotonic clocks.
type transit struct {
	sent    int64     // by the follower's clock, in microseconds
	arrived gate.Time // when it was read. Unlike the time of the turn that handles it, this is never before it was sent
}

// withEcho adds to a leader's heartbeats what the follower's clock showed at least, just before the stamp was taken.
func (fs *followerSession) withEcho(beat func() *wire.Message) func() *wire.Message {
	return func() *wire.Message {
		var echo int64
		if last := fs.lastBeat.Load(); last != nil {
			echo = last.sent + stream.Micros(fs.n.clock.elapsed()-last.arrived)
		}
		m := beat()
		m.GetHeartbeat().EchoUs = echo
		return m
	}
}

// adoptLeaderTime adopts the leader's time. A heartbeat may have none.
func (l *leader) adoptLeaderTime(h *wire.Heartbeat) {
	if h.StampMs <= 0 {
		return
	}
	l.n.clock.adopt(h, l.forwarder.timeTerm != l.forwarder.term)
	l.forwarder.timeTerm = l.forwarder.term
}

// noteClocks records what a follower reports about its clocks.
func (fs *followerSession) noteClocks(h *wire.Heartbeat, arrived gate.Time) {
	if h.SentUs > 0 {
		fs.lastBeat.Store(&transit{h.SentUs, arrived})
	}
	fs.clockOff = nil
	if h.ClockOffUs != nil {
		off := stream.Duration(*h.ClockOffUs)
		fs.clockOff = &off
	}
}

// checkClock stops or resumes grants, as this machine's clock demands.
func (l *leader) checkClock() {
	l.n.clock.check()
	if !l.n.clock.stopped.Load() {
		l.clockRight = l.now
		l.n.clock.known.Store(true)
	}
}

// suspectedError returns 1 if a majority's clocks may be ahead of the journal's time, -1 if they may be behind, or else 0. A
// majority either contains this node, or consists of followers.
func (l *leader) suspectedError() int64 {
	direction := func(off time.Duration) int64 { return min(max(int64(off/correctFrom), -1), 1) }
	followers := make(map[int64]int, 3)
	for _, fs := range l.sessions {
		if fs.link != nil && fs.peer.Role == stream.Coordinator && fs.clockOff != nil {
			followers[direction(*fs.clockOff)]++
		}
	}
	for _, sign := range []int64{1, -1} {
		if followers[sign] > 0 && followers[sign] >= quorumWith(l.n.otherVoters()) {
			return sign
		}
	}
	return direction(l.n.clock.off())
}

// startClockVote asks the coordinators' clocks if the journal's time seems wrong, and reports whether it has done so now.
//
// It also goes on asking while that time is unconfirmed. At a cold start, the earlier of two clocks that disagree wins, and it
// may be the wrong one. That shows once it is corrected or a missing coordinator is back.
func (l *leader) startClockVote() bool {
	if l.voting || l.now < l.nextVote {
		return false
	}
	suspected := l.suspectedError()
	if suspected == 0 && !l.n.clock.unconfirmed.Load() {
		return false
	}
	term := l.term
	l.voting = l.n.start(func() {
		vote := l.n.collectClocks(anyClock)
		l.n.inbox.do(func(l *leader) {
			l.voting = false
			if l.phase == ready && l.term == term && !l.followClocks(vote, suspected) {
				l.nextVote = l.now + clockVoteEvery
			}
		})
	})
	return l.voting
}

// followClocks moves the journal's time to that of a majority's clocks, if they agree and rule 7 allows it, and reports whether it has.
//
// Delays make clocks seem ahead in heartbeats, and behind in a vote. So a correction needs both to point the same way.
func (l *leader) followClocks(vote clockVote, suspected int64) bool {
	clock := &l.n.clock
	by, agreed := clock.errorBy(vote)
	if !agreed {
		return false
	}
	l.extendUptime()
	witnessed := by*suspected >= correctFrom.Milliseconds()
	inDoubt := clock.unconfirmed.Load() || !clock.known.Load()
	switch {
	case inDoubt && clock.confirm(by):
		l.n.logger.Info("a majority of the coordinators' clocks has confirmed the journal's time", "by", time.Duration(by)*time.Millisecond)
	case witnessed && clock.correct(by):
		l.n.logger.Warn("the journal's time follows most coordinators' clocks", "by", time.Duration(by)*time.Millisecond)
	default:
		return false
	}
	if by > 0 {
		l.restartUptime()
	}
	l.checkClock()
	return true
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
