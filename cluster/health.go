package cluster

import (
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// How a coordinator judges whether it keeps up with the journal (OneSickNodeClosesNothing).
const (
	// slowWrite is the time for an append from which on a disk is slow. A grant waits for up to four appends.
	slowWrite = 200 * time.Millisecond
	// backlogMax is how many committed entries wait at most at a node that applies them in time: one message of Raft's.
	backlogMax = 32
	// symptomAfter is how long a symptom must last before it counts.
	symptomAfter = 2 * time.Second
	// symptomMemory bounds a symptom's score, so that it ends at most twice this time after it was last seen.
	symptomMemory = 3 * time.Second
	// quarantine is how long a node that has resigned must be well before it is chosen as the leader again.
	quarantine = 30 * time.Second
	// resignedFor is how long a node reports that it has resigned.
	resignedFor = 10 * time.Minute
)

// HealthStatus says whether a coordinator keeps up with the journal.
type HealthStatus struct {
	// CommitDelay is how long this leader's last entry took from its proposal to its result, or the one in progress if that is longer.
	CommitDelay time.Duration
	DiskSlow    bool
	Behind      bool // it does not apply the leader's entries in time
	QuorumWell  bool // a quorum of the coordinators is neither slow nor behind, as the leader has last said
	Quarantined bool // it has resigned as the leader, and has not been well for long enough since

	resigned bool // within resignedFor
}

// PassedOver reports whether other nodes should serve instead of this one.
func (h HealthStatus) PassedOver() bool { return h.Behind && h.QuorumWell }

func (h HealthStatus) sick() bool { return h.DiskSlow || h.Behind }

// unfit reports whether another node should rather lead.
func (h HealthStatus) unfit() bool {
	worseThanOthers := h.sick() && h.QuorumWell
	return worseThanOthers || h.Quarantined
}

// Health returns Status.Health, which is at most 250 ms old.
func (n *Node) Health() HealthStatus {
	if h := n.health.Load(); h != nil {
		return *h
	}
	return HealthStatus{}
}

// addHealth adds a coordinator's health to a heartbeat.
func (n *Node) addHealth(beat *wire.Heartbeat) {
	h := n.health.Load()
	if h == nil {
		return
	}
	stats := n.log.Stats()
	beat.Health = &wire.Health{
		WriteUs: stream.Micros(stats.WriteDelay), Sick: h.sick(), Unfit: h.unfit(), Resigned: h.resigned, QuorumWell: h.QuorumWell,
		Slow: h.DiskSlow || stats.CommitIndex > stats.AppliedIndex+backlogMax, SeesArchive: n.archiveWorks.Load(),
	}
}

// symptom tells a lasting fault from a passing one, as a leaky bucket. It drains half as fast as it fills, so a fault that
// comes and goes counts if it is there for more than a third of the time.
type symptom struct {
	score   time.Duration
	lasting bool
}

func (s *symptom) observe(present bool, elapsed time.Duration) {
	if present {
		s.score = min(s.score+elapsed, symptomMemory)
	} else {
		s.score = max(s.score-elapsed/2, 0)
	}
	switch {
	case s.score >= symptomAfter:
		s.lasting = true
	case s.score == 0:
		s.lasting = false
	}
}

// healthState is what a coordinator remembers of its own health. It belongs to the leader's goroutine.
type healthState struct {
	checkedAt      gate.Time
	diskSlow       symptom
	behind         symptom
	quorumWell     bool
	resignedAt     gate.Time // 0: never
	quarantineEnds gate.Time
}

// checkHealth judges this coordinator, and as the leader acts on the result.
func (l *leader) checkHealth() {
	log, ok := l.n.log.(resigner)
	if !ok {
		return
	}
	h := &l.health
	elapsed := min(l.now-h.checkedAt, symptomAfter/2) // one pause of the process is no lasting fault
	h.checkedAt = l.now
	h.diskSlow.observe(l.n.log.Stats().WriteDelay >= slowWrite, elapsed)
	switch {
	case l.phase == ready && l.resignation.doneIn != l.term:
		h.behind = symptom{}
		l.judgeLeadership(log, elapsed)
	case l.forwarder.link != nil:
		// Without Raft's heartbeats no entry will come, which an idle bank would notice only at a customer's cost.
		leader, _ := l.n.cfg.Leader()
		h.behind.observe(leader == 0 || l.n.reader.behind(), elapsed)
	}
	status := HealthStatus{
		CommitDelay: l.commits.delay(l.now), DiskSlow: h.diskSlow.lasting, Behind: h.behind.lasting, QuorumWell: h.quorumWell,
		Quarantined: l.now < h.quarantineEnds, resigned: h.resignedAt != 0 && l.now-h.resignedAt < resignedFor,
	}
	if well := !status.sick() && l.n.Led(); status.Quarantined && !well {
		h.quarantineEnds = l.now + quarantine
	}
	l.n.health.Store(&status)
	unfit := l.unfitFollowers(log)
	if status.unfit() {
		unfit = append(unfit, l.n.executor.Node)
	}
	log.SetUnfit(unfit)
}
