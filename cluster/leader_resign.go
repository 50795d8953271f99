package cluster

import (
	"context"
	"slices"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/replica"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

const (
	// slowCommit is the time for a commit from which on grants begin to miss their send-by.
	slowCommit = SendByDefault / 2
	// stalledCommit is the time for a commit that neither a snapshot nor a single write explains.
	stalledCommit = 8 * time.Second
	// recursWithin is how soon a second stall must follow to be more than an accident.
	recursWithin = time.Minute
	// betterBy is how many times as fast as the leader other nodes must be to count as better.
	betterBy = 4
	// How long the journal may be idle before an empty entry measures a slow node again. While commits are slow, such an
	// entry would delay the next payment.
	measureEvery     = 500 * time.Millisecond
	measureSlowEvery = 10 * time.Second
)

// resigner is implemented by logs whose leader can resign. *replica.Replica does.
type resigner interface {
	memberLister
	SetUnfit(nodes []journal.NodeID)
	Resign(ctx context.Context) error
}

var _ resigner = (*replica.Replica)(nil)

// commitTimer times a leader's entries.
type commitTimer struct {
	proposed []gate.Time // of those in flight, oldest first
	last     time.Duration
	endedAt  gate.Time
	slowAt   gate.Time // when one last ended that took slowWrite or more
	// lateAt is when one last ended so late that its grants had expired, and lateAgainAt when that last recurred.
	lateAt, lateAgainAt gate.Time
}

func (t *commitTimer) start(now gate.Time) { t.proposed = append(t.proposed, now) }

func (t *commitTimer) stop(now gate.Time, committed bool) {
	began := t.proposed[0]
	took := now - began
	t.proposed = slices.Delete(t.proposed, 0, 1)
	if !committed {
		return
	}
	t.last = took
	t.endedAt = now
	if took >= slowWrite {
		t.slowAt = now
	}
	if took < SendByDefault {
		return
	}
	if separate := t.lateAt != 0 && began > t.lateAt; separate && began-t.lateAt < recursWithin {
		t.lateAgainAt = now
	}
	t.lateAt = now
}

func (t *commitTimer) inFlight() int { return len(t.proposed) }

// delay returns HealthStatus.CommitDelay.
func (t *commitTimer) delay(now gate.Time) time.Duration {
	if len(t.proposed) == 0 {
		return t.last
	}
	return max(t.last, now-t.proposed[0])
}

// resignation is what a leader remembers to decide whether it resigns.
type resignation struct {
	worse  symptom   // a quorum would do better without this leader
	wellAt gate.Time // when that last had no score
	doneIn uint64    // the term in which this node has resigned
}

// voterHealth sums up what a leader knows of the other voters.
type voterHealth struct {
	quorum       int
	disconnected int             // have no stream to this node
	writes       []time.Duration // of those that are not slow
	well         int
	anySlow      bool
	anyResigned  bool
}

// outpace reports whether a quorum without the leader writes much faster than a delay of the leader's.
func (v *voterHealth) outpace(delay time.Duration) bool {
	faster := 0
	for _, write := range v.writes {
		if betterBy*write <= delay {
			faster++
		}
	}
	return faster >= v.quorum
}

func (l *leader) voterHealth(members []replica.Member) (v voterHealth) {
	members = slices.DeleteFunc(members, func(m replica.Member) bool { return !m.Voter })
	v.quorum = len(members)/2 + 1
	for _, m := range members {
		h, connected := l.healthOf(m.Node)
		switch {
		case m.Self:
		case !connected:
			v.disconnected++
		case h != nil:
			write := stream.Duration(h.WriteUs)
			v.anySlow = v.anySlow || write >= slowWrite
			v.anyResigned = v.anyResigned || h.Resigned
			if !h.Sick {
				v.well++
			}
			if !h.Slow {
				v.writes = append(v.writes, write)
			}
		}
	}
	return v
}

// healthOf returns what a follower has last said of its health.
func (l *leader) healthOf(node journal.NodeID) (_ *wire.Health, connected bool) {
	fs := l.sessions[node]
	if fs == nil || fs.link == nil {
		return nil, false
	}
	return fs.health, true
}

// unfitFollowers returns the coordinators to which this leader should not hand over.
func (l *leader) unfitFollowers(log resigner) (nodes []journal.NodeID) {
	if l.phase != ready {
		return nil
	}
	for _, m := range log.Members() {
		h, connected := l.healthOf(m.Node)
		if fit := connected && !h.GetUnfit(); !fit && !m.Self {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// judgeLeadership resigns if a quorum of the others would do better without this leader, and that has lasted.
func (l *leader) judgeLeadership(log resigner, elapsed time.Duration) {
	others := l.voterHealth(log.Members())
	well := others.well
	if !l.health.diskSlow.lasting {
		well++
	}
	l.health.quorumWell = well >= others.quorum
	l.measureIfIdle(others.anySlow)

	r := &l.resignation
	why, proven := l.shortcoming(l.n.log.Stats(), &others)
	r.worse.observe(why != "", elapsed)
	if r.worse.score == 0 {
		r.wellAt = l.now
	}
	switch {
	case l.transferring:
	case proven && r.worse.lasting:
		l.resign(log, why)
	case l.keepsStalling(&others):
		l.resign(log, "its commits stall again and again")
	}
}

// keepsStalling reports whether grants have just expired once more, through this leader's fault. Storage that all nodes share
// may look the same, so only one leader tries the cure.
func (l *leader) keepsStalling(others *voterHealth) bool {
	recurred := l.commits.lateAgainAt > l.resignation.wellAt
	ownFault := l.resignation.worse.score >= slowCommit/2 && others.outpace(slowCommit)
	return recurred && ownFault && !others.anyResigned
}

// shortcoming returns how this leader does worse than the others would at this moment, if it does. Only what is proven
// makes it resign.
func (l *leader) shortcoming(own replica.Stats, others *voterHealth) (why string, proven bool) {
	commit := l.commits.delay(l.now)
	stalled := commit >= stalledCommit
	explained := own.WriteDelay >= slowWrite || own.Snapshotting
	switch {
	case others.disconnected >= others.quorum:
		return "the other coordinators cannot connect to it", true
	case own.WriteDelay >= slowWrite && others.outpace(own.WriteDelay):
		// Followers get an entry only after the leader has written it. Until then, their disks may be just as slow.
		return "its disk is slow", stalled || l.commits.slowAt >= l.resignation.wellAt
	case explained && !stalled:
		return "", false
	case commit >= slowCommit && others.outpace(commit/EntriesInFlight):
		// The cause may come with the role, as overload does. So only one leader tries this cure.
		return "its commits are slow", !others.anyResigned
	}
	return "", false
}

// measureIfIdle commits an empty entry if the last one was slow somewhere. Otherwise an idle bank would judge by it for ever.
func (l *leader) measureIfIdle(followerSlow bool) {
	every := measureEvery
	if !l.health.quorumWell {
		every = measureSlowEvery
	}
	idle := l.commits.inFlight() == 0 && l.now-l.commits.endedAt >= every
	slow := followerSlow || max(l.commits.last, l.n.log.Stats().WriteDelay) >= slowWrite
	if idle && slow && l.urgent.len()+l.ordinary.len() == 0 {
		c := expireCall(nil)
		c.onlyInTerm = l.term
		l.queue(c)
	}
}

func (l *leader) resign(log resigner, why string) {
	term := l.term
	l.transferring = true
	l.n.start(func() {
		err := log.Resign(l.n.coreCtx)
		l.n.inbox.do(func(l *leader) {
			l.transferring = false
			if err == nil { // otherwise no node is known to be better
				l.n.logger.Warn("this node has given up the leadership", "why", why)
				l.resigned(term)
			}
		})
	})
}

// resigned puts this node into quarantine. It counts as behind until it has shown that it keeps up with the next leader.
func (l *leader) resigned(term uint64) {
	l.resignation.doneIn = term
	l.health.resignedAt = l.now
	l.health.quarantineEnds = l.now + quarantine
	l.health.quorumWell = true
	l.health.behind.observe(true, symptomAfter)
	l.checkHealth()
}
