package cluster

import (
	"sync/atomic"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
)

// clock makes the journal's stamps. The first stamp is the journal's last one or the clocks' vote, whichever is later.
// From then on, stamps advance with monotonic time only, also from one leader to the next, so setting a machine's clock
// affects no expiry and no lock. The wall clock is only compared: if the two differ by more than ClockDeviationMax, an
// operator must look. Monotonic time stands still while the machine is suspended, so that time is added.
type clock struct {
	wall           func() time.Time
	suspended      func() time.Duration
	acceptedBefore time.Duration // deviation that an operator had accepted before this process began
	added          int64         // suspended time that base contains, in ms; only the leader loop uses it
	// known says that the stamps continue those of a leader, either this node or one that it has followed. Then the
	// wall clock no longer determines them. A leader does not know the time if all nodes were down, the vote had no majority,
	// and its wall clock is behind the journal: no clock has told it for how long.
	known atomic.Bool
	// unconfirmed says that no majority of clocks has shown the journal's time since all nodes were down.
	unconfirmed atomic.Bool

	base     atomic.Int64 // stamp at origin, in ms
	origin   time.Time    // never changes; holds the monotonic reading
	accepted atomic.Int64 // deviation that an operator has accepted, in ms
	stopped  atomic.Bool
}

func (c *clock) elapsed() time.Duration { return time.Since(c.origin) }

// start begins a leadership. Stamps continue those of the previous leader. If this process has followed none (because
// all nodes were down), they start from the time that a majority's clocks have reached, or without one from the wall
// clock. They never start before last, the journal's last stamp.
//
// A journal's time that is ahead of the clocks stays ahead, whenever the nodes are restarted. So what an operator has
// accepted of that stays accepted.
func (c *clock) start(last journal.Millis, accept bool, vote clockVote) {
	c.addSuspended()
	own := c.wall().UnixMilli()
	wall := own
	base, decided := vote.reached()
	if decided {
		wall = withoutLag(base+c.elapsed().Milliseconds(), own)
	}
	stamp := max(int64(last), wall)
	if c.known.Load() {
		stamp = withoutLag(max(int64(last), int64(c.now())), own)
	}
	c.base.Store(stamp - c.elapsed().Milliseconds())
	switch {
	case accept:
		c.accepted.Store(own - stamp)
	case !c.known.Load():
		c.accepted.Store(max(min(c.acceptedBefore.Milliseconds(), 0), wall-stamp))
	}
	if decided {
		c.known.Store(true)
	}
	if vote.quorum > 0 {
		c.unconfirmed.Store(!vote.agreed())
	}
	c.check()
}

// withoutLag returns wall if that is ahead of told by at most ClockYieldAt, and otherwise told. What other nodes tell lags
// by the time that it travels, and this would add up from leader to leader.
func withoutLag(told, wall int64) int64 {
	if wall < told || wall > told+ClockYieldAt.Milliseconds() {
		return told
	}
	return wall
}

// confirm reports whether a majority's clocks agree and are not behind the journal. If they are ahead, it takes their time.
func (c *clock) confirm(vote clockVote) bool {
	c.addSuspended()
	base, _ := vote.reached()
	ahead := base - c.accepted.Load() - c.base.Load()
	if !vote.agreed() || ahead < -ClockYieldAt.Milliseconds() {
		return false
	}
	c.base.Add(max(ahead, 0))
	c.known.Store(true)
	c.unconfirmed.Store(false)
	return true
}

// adopt adopts the time of the leader that this node follows. Stamps arrive late by the time that they travelled. So
// among the stamps of one leader, the one that gives the latest time is the most accurate. first says that this is the
// leader's first one. accepted is the clock offset that an operator has accepted at the leader; it holds under the next
// leader, too.
func (c *clock) adopt(stamp journal.Millis, accepted int64, first bool) {
	c.addSuspended()
	c.accepted.Store(accepted)
	base := int64(stamp) - c.elapsed().Milliseconds()
	if first || base > c.base.Load() {
		c.base.Store(base)
	}
	c.known.Store(true)
}

// addSuspended adds the time for which the machine was suspended since the last call.
func (c *clock) addSuspended() {
	slept := c.suspended().Milliseconds()
	if slept > c.added {
		c.base.Add(slept - c.added)
		c.added = slept
	}
}

// now returns the stamp for this moment. It never goes back within a leadership.
func (c *clock) now() journal.Millis {
	return journal.Millis(c.base.Load() + c.elapsed().Milliseconds())
}

// timeOf returns the time of day of a stamp, by the leader's clock, which rule 7 watches.
func (c *clock) timeOf(at journal.Millis) time.Time {
	return time.UnixMilli(int64(at) + c.accepted.Load())
}

// deviation returns the wall clock minus the journal's time.
func (c *clock) deviation() time.Duration {
	return time.Duration(c.wall().UnixMilli()-int64(c.now())) * time.Millisecond
}

// off returns the deviation minus the part that an operator has accepted.
func (c *clock) off() time.Duration {
	return c.deviation() - time.Duration(c.accepted.Load())*time.Millisecond
}

// check compares the clocks, and stops grants while they are too far apart. A wall clock that was behind the journal
// when the leadership began, and has been set right, determines the time as if the leadership began now.
func (c *clock) check() {
	c.addSuspended()
	if off := c.off(); off > 0 && !c.known.Load() {
		c.base.Add(off.Milliseconds())
	}
	c.stopped.Store(c.off().Abs() > ClockDeviationMax)
}

func (c *clock) status() ClockStatus {
	s := ClockStatus{Deviation: c.deviation(), Stopped: c.stopped.Load()}
	if !s.Stopped && (!c.known.Load() || c.off().Abs() <= ClockYieldAt) {
		return s
	}
	by := s.Deviation.Abs().Round(100 * time.Millisecond)
	off := phrase.New("clock.ahead", "duration", by)
	if s.Deviation < 0 {
		off = phrase.New("clock.behind", "duration", by)
	}
	s.Phrase = phrase.New("clock.off", "off", off, "limit", ClockDeviationMax)
	if s.Stopped {
		s.Phrase = phrase.New("clock.stopped", "off", off, "limit", ClockDeviationMax)
	}
	s.Remedy = s.Phrase.Text
	return s
}
