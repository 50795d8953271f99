package cluster

import (
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// Rule 10: a backlog pays by itself, so an old copy of the journal would pay again what the bank has booked. The archive tells the
// two apart, unless it is as old as the copy. Only the time since its last head tells that.
const (
	// ArchiveAgeMax is how far the archive may be behind while the backlog moves.
	ArchiveAgeMax = 10 * time.Second
	// DowntimeMax is how long all coordinators may be down before a backlog waits for an operator's release.
	DowntimeMax = 2 * time.Minute
)

// archiveCheck is what a leader has found in the archive during its own term.
type archiveCheck struct {
	began    journal.Millis // the leadership
	answered bool
	reach    journal.Millis // see CheckArchive
	stepping bool           // a CheckBacklog is being committed
	// wasCurrent says that the last leader accepted payments, as far as this node has heard.
	wasCurrent bool
}

// CheckArchive calls read if this node leads and its backlog depends on the archive. read returns the Reach of the archive's newest
// head if this node's log has that head's entry, and otherwise 0. After an error, nothing is known. Call it about once a second.
func (n *Node) CheckArchive(read func() (reach journal.Millis, err error)) {
	term := n.gateTerm.Load()
	if term == 0 || !n.needsArchive() {
		return
	}
	reach, err := read()
	if err != nil {
		return
	}
	n.inbox.do(func(l *leader) {
		if l.phase == ready && l.term == term {
			l.backlog.archive.answered = true
			l.backlog.archive.reach = reach
		}
	})
}

// SetArchiveWorks says whether this coordinator can read and write the archive. A leader that alone cannot hands over.
func (n *Node) SetArchiveWorks(works bool) { n.archiveWorks.Store(works) }

func (n *Node) needsArchive() bool { return n.cfg.BookLater > 0 || n.Backlog().Length > 0 }

func (l *leader) archiveCurrent() bool {
	reach := l.backlog.archive.reach
	return reach != 0 && int64(l.n.clock.now()-reach) < ArchiveAgeMax.Milliseconds()
}

// archivePresumed reports whether a new leader still goes by the last one's check. That suffices to accept a payment, which moves no
// money. Otherwise those who confirm during an election would have to wait for a core that may be away.
func (l *leader) archivePresumed() bool {
	return l.backlog.archive.wasCurrent && l.now-l.started < ArchiveAgeMax
}

// lacksArchive reports whether the backlog stands because this node cannot use the archive.
func (l *leader) lacksArchive() bool {
	hadTime := l.now-l.started >= ArchiveAgeMax
	return hadTime && !l.archiveCurrent() && !l.n.archiveWorks.Load() && l.n.needsArchive()
}

// guardBacklog commits that all coordinators were down, if that is so and there is a backlog, and reports whether this node may
// begin to lead. It runs before any command is taken, and before other nodes hear the time, which would hide the restart from them.
func (n *Node) guardBacklog(term uint64) bool {
	if n.clock.known.Load() || n.Backlog().Length == 0 {
		return true
	}
	restarted := checkBacklogCall(command.BacklogCheck_BACKLOG_CHECK_RESTARTED).cmd
	entry, _ := (&journal.Batch{Version: n.versionInUse(), Term: term, Commands: []*journal.Command{restarted}}).MarshalVT() // it cannot fail
	out, err := n.log.Propose(entry).Wait()
	if err != nil {
		return false
	}
	defer out.Release()
	return len(out.Results) == 1 && out.Results[0].Verdict == journal.Done
}

// advanceGuard commits the next thing that is known after such a restart.
func (l *leader) advanceGuard() {
	b := &l.backlog
	var step command.BacklogCheck
	switch {
	case b.archive.stepping:
		return
	case b.guard.Restarted && b.archive.answered && l.downtime() <= DowntimeMax:
		step = command.BacklogCheck_BACKLOG_CHECK_BRIEFLY_DOWN
	case b.guard.Restarted && (b.archive.answered || l.now-l.started > DowntimeMax):
		step = command.BacklogCheck_BACKLOG_CHECK_LONG_DOWN
	case b.guard.Unchecked && !b.guard.Restarted && l.archiveCurrent():
		step = command.BacklogCheck_BACKLOG_CHECK_ARCHIVE_CURRENT
	default:
		return
	}
	c := checkBacklogCall(step)
	c.onlyInTerm = l.term
	c.done = func(l *leader) { l.backlog.archive.stepping = false }
	b.archive.stepping = true
	l.queue(c)
}

// downtime returns the time from the archive's Reach to the beginning of this leadership. A journal that is ahead of the clocks
// stands still while the bank is down, so the times of day are compared too.
func (l *leader) downtime() gate.Time {
	a := &l.backlog.archive
	byJournal := a.began.Time().Sub(a.reach.Time())
	byClock := l.n.TimeOf(a.began).Sub(a.reach.Time().Add(l.n.cfg.Excused))
	return max(byJournal, byClock)
}

func checkBacklogCall(step command.BacklogCheck) *call {
	c := internalCall(&journal.Command{Body: &command.Command_CheckBacklog{CheckBacklog: &command.CheckBacklog{Step: step}}})
	c.urgent = true
	return c
}
