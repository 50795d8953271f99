package agent

import (
	"cmp"
	"context"
	"errors"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/ops"
	"netbank/internal/feed"
	"netbank/internal/ticks"
)

const (
	// FailuresWaitingMax is how many wrong passwords and codes may wait at a node to become events. Further ones get none.
	FailuresWaitingMax = 4096
	// FailuresEvery is the shortest time between two commits of a node's wrong passwords and codes.
	FailuresEvery = 100 * time.Millisecond

	// eventReadersShare spaces the pages of all readers of the operator port, so that together they take at most a quarter of
	// one processor.
	eventReadersShare = 4
)

// newFeed makes a coordinator's feed, which its replica opens and closes.
func (a *Agent) newFeed() *feed.Feed {
	c := feed.Config{Keep: a.config.EventsKept(), KeepBytes: cmp.Or(a.config.EventsBytes, 4<<30), Logger: a.logger}
	if a.member != nil {
		c.Peers = a.member
	}
	return feed.New(c)
}

// eventPages returns ops.Config.Events.
func (a *Agent) eventPages() func(context.Context, journal.Cursor) (ops.EventPage, error) {
	if a.feed == nil {
		return nil
	}
	if a.member != nil {
		a.member.ServeEvents(a.feed.Serve)
	}
	turn := make(chan struct{}, 1)
	return func(ctx context.Context, after journal.Cursor) (ops.EventPage, error) {
		if beyondJournal(a.node, after) {
			return ops.EventPage{Unknown: true}, nil
		}
		began, end := time.Now(), a.feed.End()
		page, err := a.feed.Read(ctx, after)
		if gap := (*feed.GapError)(nil); errors.As(err, &gap) {
			return ops.EventPage{Next: gap.Next, Gap: true, Restored: gap.Restored, Silent: gap.Silent}, nil
		}
		if a.feed.Lacks(ctx, after) {
			return ops.EventPage{Unknown: true}, nil
		}
		out := ops.EventPage{Lines: page.AppendJSON(nil), Next: page.Next, More: page.Next.Compare(end) < 0}
		if took := time.Since(began); len(out.Lines) > 0 {
			turn <- struct{}{}
			// A page that took longer has waited for a disk or another node, and used no processor meanwhile.
			time.AfterFunc(min(eventReadersShare*took, feed.WriteEvery), func() { <-turn })
		}
		return out, err
	}
}

// coordinator is what beyondJournal needs of a *cluster.Node.
type coordinator interface {
	LogPosition() cluster.LogPosition
	Led() bool
	Current() error
	Submit(*journal.Command, time.Time) (journal.Result, error)
}

// beyondJournal reports whether a cursor is certainly later than all that the cluster has committed.
func beyondJournal(n coordinator, cursor journal.Cursor) bool {
	ahead := func() bool {
		p := n.LogPosition()
		return cursor.Compare(journal.Cursor{Generation: p.Generation, Index: p.Applied + 1}) > 0
	}
	if !ahead() || !n.Led() || n.Current() != nil || !ahead() {
		return false
	}
	// The cursor may be from a follower that has applied more than the leader. A command without effect serves as a barrier.
	barrier := &journal.Command{Body: &command.Command_NoteFailures{NoteFailures: &command.NoteFailures{}}}
	result, err := n.Submit(barrier, time.Now().Add(commitTimeout))
	return err == nil && result.Verdict == journal.Done && n.Current() == nil && ahead()
}

// reportFailures returns session.Config.Failed. The failures are committed in the background, so that the time of an answer
// does not tell whether a customer has the user name.
func (a *Agent) reportFailures() func(*command.Attempt) {
	waiting := make(chan *command.Attempt, FailuresWaitingMax)
	a.background.Go(func() {
		for range ticks.Every(a.backgroundCtx.Done(), FailuresEvery) {
			failures := make([]*command.Attempt, min(len(waiting), journal.FailuresMax))
			for i := range failures {
				failures[i] = <-waiting
			}
			if len(failures) == 0 {
				continue
			}
			note := &journal.Command{Body: &command.Command_NoteFailures{NoteFailures: &command.NoteFailures{Failures: failures}}}
			if _, err := a.node.Submit(note, time.Now().Add(commitTimeout)); err != nil {
				a.logger.Warn("bank: wrong passwords or codes may be missing from the feed of events, which has only their attempts",
					"count", len(failures), "error", err)
			}
		}
	})
	return func(failure *command.Attempt) {
		select {
		case waiting <- failure:
		default:
		}
	}
}
