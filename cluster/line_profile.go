package cluster

import (
	"math"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/internal/waiting/pacing"
)

const (
	// profileChangeMin is the relative change after which the capacity or the typing time is written to the journal again.
	profileChangeMin = 0.1
	// profileStoreEvery is the shortest time between two entries that record it.
	profileStoreEvery = 5 * time.Second
)

// storedProfile is what the journal has of the core's capacity and of the customers' typing time.
type storedProfile struct {
	stored    pacing.CoreProfile
	checkedAt gate.Time // When the stored profile was last compared with the room's.
}

// loadProfile tells a new room what earlier leaders have learned.
func (l *leader) loadProfile() {
	var p journal.CoreProfile
	l.n.log.View(func(m *journal.Machine) { p = m.CoreProfile() })
	stored := pacing.CoreProfile{PerSecond: float64(p.Rate) / 1000, Typing: time.Duration(p.Typing) * time.Millisecond}
	l.line.profile = storedProfile{stored: stored, checkedAt: l.now}
	l.line.room.SetCoreProfile(stored)
}

// storeProfile writes what the room has learned to the journal, once it has changed enough.
func (l *leader) storeProfile() {
	profile := &l.line.profile
	if l.now-profile.checkedAt < profileStoreEvery {
		return
	}
	profile.checkedAt = l.now
	p := l.line.room.CoreProfile()
	near := func(is, was float64) bool { return math.Abs(is-was) <= profileChangeMin*was }
	unchanged := near(p.PerSecond, profile.stored.PerSecond) && near(p.Typing.Seconds(), profile.stored.Typing.Seconds())
	if p.Calls == 0 || unchanged {
		return
	}
	thousandths := func(rate float64) uint32 { return uint32(min(max(1000*rate, 1), 1000*journal.CapacityMax)) }
	record := &command.RecordCoreProfile{
		Alone: thousandths(p.Alone), Calls: uint32(min(p.Calls, journal.LimitMax)), Rate: thousandths(p.PerSecond), TypingMs: uint32(p.Typing.Milliseconds()),
	}
	c := internalCall(&journal.Command{Body: &command.Command_RecordCoreProfile{RecordCoreProfile: record}})
	c.onlyInTerm = l.term
	c.done = func(l *leader) {
		if c.result.Verdict == journal.Done {
			l.line.profile.stored = p
		}
	}
	l.queue(c)
}
