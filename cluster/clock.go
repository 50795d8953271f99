package cluster

import (
	"sync/atomic"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// clock makes the journal's stamps. The first stamp is the journal's last one or the clocks' vote, whichever is later.
// From then on, stamps advance with monotonic time, also from one leader to the next, so setting one machine's clock
// affects no expiry and no lock. Only a majority of the coordinators' wall clocks corrects them, and only a little. If this
// machine's wall clock differs by more than ClockDeviationMax, no seats are granted. Monotonic time stands still while the
// machine is suspended, so that time is added.
//
// Only the leader loop changes the clock.
type clock struct {
	wall           func() time.Time
	suspended      func() time.Duration
	drift          func(time.Time) time.Duration // see Config.Drift
	origin         time.Time                     // never changes; holds the monotonic reading
	acceptedBefore time.Duration                 // deviation that an operator had accepted before this process began
	added          int64                         // suspended time that the setting contains, in ms
	settledAt      time.Duration                 // from then on, the leader has noticed the last suspension too
	// known says that the stamps continue those of a leader, either this node or one that it has followed. Then the
	// wall clock no longer determines them. A leader does not know the time if all nodes were down, the vote had no majority,
	// and its wall clock is behind the journal: no clock has told it for how long.
	known atomic.Bool
	// unconfirmed says that no majority of clocks has shown the journal's time since all nodes were down.
	unconfirmed atomic.Bool

	setting  atomic.Pointer[clockSetting]
	accepted atomic.Int64 // deviation that an operator has accepted, in ms
	stopped  atomic.Bool
}

// init sets the clock of a new process to the wall clock.
func (c *clock) init(cfg *Config) {
	c.wall = cfg.Wall
	c.suspended = cfg.Suspended
	c.drift = cfg.Drift
	c.origin = time.Now()
	c.acceptedBefore = cfg.Excused
	c.added = cfg.Suspended().Milliseconds()
	c.start(0, false, clockVote{})
}

// elapsed reads the monotonic clock. No correction affects it.
func (c *clock) elapsed() time.Duration {
	if c.drift == nil {
		return time.Since(c.origin)
	}
	return c.elapsedAt(time.Now())
}

func (c *clock) elapsedAt(t time.Time) time.Duration {
	if c.drift == nil {
		return t.Sub(c.origin)
	}
	return t.Sub(c.origin) + c.drift(t)
}

// deadline returns the time at which the monotonic clock will show elapsed.
func (c *clock) deadline(elapsed time.Duration) time.Time {
	now := time.Now()
	return now.Add(elapsed - c.elapsedAt(now))
}

func (c *clock) reading() int64 { return c.elapsed().Milliseconds() }

func (c *clock) get() clockSetting {
	if s := c.setting.Load(); s != nil {
		return *s
	}
	return clockSetting{}
}

func (c *clock) set(s clockSetting) { c.setting.Store(&s) }

// move changes the corrected time by some ms, without a limit.
func (c *clock) move(by int64) { c.set(c.get().moved(c.reading(), by)) }

// start begins a leadership. Stamps never start before last, the journal's last stamp.
func (c *clock) start(last journal.Millis, accept bool, vote clockVote) {
	c.addSuspended()
	if c.known.Load() {
		c.continueTime(last)
	} else {
		c.startCold(last, vote)
	}
	if accept {
		c.acceptWall()
	}
	if vote.quorum > 0 {
		c.unconfirmed.Store(!vote.agreed())
	}
	c.check()
}

// continueTime continues the stamps of the previous leader.
func (c *clock) continueTime(last journal.Millis) {
	s := c.get()
	reading := c.reading()
	told := int64(max(last, s.stamp(reading))) - s.ahead(reading)
	s.base = withoutLag(told, c.wall().UnixMilli()) - reading
	c.set(s)
}

// startCold starts after all nodes were down: from the time that a majority's clocks have reached, or without one from the
// wall clock.
//
// A journal's time that is ahead of the clocks stays ahead, whenever the nodes are restarted. So what an operator has
// accepted of that stays accepted. One that was behind catches up.
func (c *clock) startCold(last journal.Millis, vote clockVote) {
	wall := c.wall().UnixMilli()
	base, decided := vote.reached()
	if decided {
		wall = withoutLag(base+c.reading(), wall)
	}
	stamp := max(int64(last), wall)
	before := c.acceptedBefore.Milliseconds()
	if lastTimeOfDay := int64(last) + before; correctable(lastTimeOfDay - wall) { // it may have been running slower
		stamp = max(stamp, lastTimeOfDay)
	}
	c.set(clockSetting{base: stamp - c.reading()})
	c.accepted.Store(max(min(before, 0), wall-stamp))
	c.known.Store(decided)
}

// acceptWall takes this machine's clock for the time of day, on an operator's word. The time of day goes back only if the
// journal is too far ahead to run slower instead.
func (c *clock) acceptWall() {
	off := c.off().Milliseconds()
	if off < 0 && correctable(off) {
		c.move(off)
		return
	}
	c.accepted.Add(off)
}

// withoutLag returns wall if that is ahead of told by at most ClockYieldAt, and otherwise told. What other nodes tell lags
// by the time that it travels, and this would add up from leader to leader.
func withoutLag(told, wall int64) int64 {
	if wall < told || wall > told+ClockYieldAt.Milliseconds() {
		return told
	}
	return wall
}

// errorBy returns by how many ms the corrected time must move to lie among the clocks of a majority that agrees.
func (c *clock) errorBy(vote clockVote) (by int64, agreed bool) {
	c.addSuspended()
	earliest, latest, agreed := vote.majority()
	base := c.get().base + c.accepted.Load()
	return min(max(base, earliest), latest) - base, agreed
}

// confirm ends the doubt after a cold start by taking the time of a majority's clocks, which differ by some ms, unless they
// are too far behind the journal.
func (c *clock) confirm(by int64) bool {
	if by < 0 && !correctable(by) {
		return false
	}
	c.move(by)
	c.known.Store(true)
	c.unconfirmed.Store(false)
	return true
}

// correct follows a majority's clocks, which differ by some ms, unless that needs an operator.
func (c *clock) correct(by int64) bool {
	s, allowed := c.get().corrected(c.reading(), by)
	if allowed {
		c.set(s)
	}
	return allowed
}

// tell adds a leader's time to its heartbeat.
func (c *clock) tell(h *wire.Heartbeat) {
	h.TimeUnconfirmed = c.unconfirmed.Load() // before the stamp, which a confirmation may advance
	s := c.get()
	reading := c.reading()
	h.StampMs = int64(s.stamp(reading))
	h.AheadMs = s.ahead(reading)
	h.CorrectionsMs = s.recentCorrections(reading)
	h.AcceptedOffMs = c.accepted.Load()
}

// adopt adopts the time of the leader that this node follows. The leader took its stamp before now, and after the reading
// of this node's clock that it echoes. This node's time changes only if it lies outside these bounds, so a stamp that was
// held up does no harm. first says that this is the leader's first stamp.
func (c *clock) adopt(h *wire.Heartbeat, first bool) {
	c.addSuspended()
	reading := c.reading()
	corrected := h.StampMs - h.AheadMs
	base := c.get().base
	if echo := stream.Duration(h.EchoUs); echo > c.settledAt {
		base = min(base, corrected-echo.Milliseconds()+roundingMs)
	}
	if earliest := corrected - reading; first || base < earliest {
		base = earliest
	}
	c.set(clockSetting{base: base, slowUntil: reading + h.AheadMs*slowdownFactor, corrections: h.CorrectionsMs, correctedAt: reading})
	c.accepted.Store(h.AcceptedOffMs)
	c.unconfirmed.Store(h.TimeUnconfirmed)
	c.known.Store(true)
}

// roundingMs is more than stamps and readings lose by rounding, which would otherwise move a follower's time to and fro.
const roundingMs = 3

// addSuspended adds the time for which the machine was suspended since the last call.
func (c *clock) addSuspended() {
	slept := c.suspended().Milliseconds()
	if slept <= c.added {
		return
	}
	s := c.get()
	s.base += slept - c.added
	c.set(s)
	c.added = slept
	c.settledAt = c.elapsed() + time.Second
}

// now returns the stamp for this moment. It never goes back within a leadership.
func (c *clock) now() journal.Millis { return c.get().stamp(c.reading()) }

// ahead returns how much the journal's time has yet to lose by running slower.
func (c *clock) ahead() time.Duration {
	return time.Duration(c.get().ahead(c.reading())) * time.Millisecond
}

// timeOf returns the time of day of a stamp, by the leader's clock, which rule 7 watches.
func (c *clock) timeOf(at journal.Millis) time.Time {
	return time.UnixMilli(int64(at) + c.accepted.Load())
}

// deviation returns the wall clock minus the journal's time.
func (c *clock) deviation() time.Duration {
	return time.Duration(c.wall().UnixMilli()-int64(c.now())) * time.Millisecond
}

// off returns the deviation without the parts that an operator has accepted, or that running slower will end.
func (c *clock) off() time.Duration {
	timeOfDay := c.get().base + c.reading() + c.accepted.Load()
	return time.Duration(c.wall().UnixMilli()-timeOfDay) * time.Millisecond
}

// check compares the clocks, and stops grants while they are too far apart. A wall clock that was behind the journal
// when the leadership began, and has been set right, determines the time as if the leadership began now.
func (c *clock) check() {
	c.addSuspended()
	if off := c.off(); off > 0 && !c.known.Load() {
		c.move(off.Milliseconds())
	}
	c.stopped.Store(c.off().Abs() > ClockDeviationMax)
}

func (c *clock) status() ClockStatus {
	s := ClockStatus{Deviation: c.deviation(), Stopped: c.stopped.Load()}
	if !s.Stopped && (!c.known.Load() || c.off().Abs() <= ClockYieldAt) {
		return s
	}
	wrong := s.Deviation // all that an operator would accept
	if c.off() > 0 {
		wrong += c.ahead()
	}
	by := wrong.Abs().Round(100 * time.Millisecond)
	off := phrase.New("clock.ahead", "duration", by)
	if wrong < 0 {
		off = phrase.New("clock.behind", "duration", by)
	}
	s.Phrase = phrase.New("clock.off", "off", off, "limit", ClockDeviationMax)
	if s.Stopped {
		s.Phrase = phrase.New("clock.stopped", "off", off, "limit", ClockDeviationMax)
	}
	s.Remedy = s.Phrase.Text
	return s
}
