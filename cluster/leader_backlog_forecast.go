package cluster

import (
	"cmp"

	"netbank/cluster/journal"
	"netbank/internal/waiting"
	"netbank/internal/waiting/pacing"
)

// backlogForRoom returns what the waiting room needs to leave the backlog its share, and to forecast its wait.
func (l *leader) backlogForRoom() pacing.Backlog {
	b := &l.backlog
	state := pacing.Backlog{Length: b.length, Offered: l.waitingOffers()}
	if b.stop != BacklogMoves {
		state.Stopped = l.now - b.movedAt
		return state
	}
	for _, p := range b.partners {
		if !p.pace.Probing() {
			state.Ready += p.length
		}
	}
	return state
}

// pausedPartners leaves out all of them while the backlog stands, because an outage of the core is no partner's fault.
func (l *leader) pausedPartners() (paused pausedPartners) {
	if status := l.n.backlog.Load(); status.Stop == BacklogMoves {
		copy(paused[:], status.Paused)
	}
	return paused
}

// findLate marks the partners whose payments may miss their bookBy at the guaranteed rate.
func (l *leader) findLate() {
	b, room := &l.backlog, l.line.room
	if room == nil || b.length == 0 {
		return
	}
	weights := l.n.PolicyInForce().Weights
	weightOf := func(id journal.PartnerID) float64 { return cmp.Or(weights[uint32(id)], 1) }
	allWeights := 0.0
	for id := range b.partners {
		allWeights += weightOf(id)
	}
	now, forecast := l.n.clock.now().Time(), room.Forecast()
	l.n.log.View(func(m *journal.Machine) {
		for id, p := range b.partners {
			oldest, newest := m.BookByOfEnds(id)
			part := waiting.PartnerBacklog{Length: p.length, Share: weightOf(id) / allWeights, Oldest: oldest.Time().Sub(now), Newest: newest.Time().Sub(now)}
			p.late = oldest != 0 && part.MayMiss(room, &forecast)
		}
	})
}

// hasUrgent reports whether a late partner has enough payments to keep the core busy. The others then stand back: they were
// accepted later or can wait longer, and would take the seats that the forecast has promised.
func (b *backlogController) hasUrgent() bool {
	for _, p := range b.partners {
		if p.late && !p.pace.Probing() && p.length > p.offers() {
			return true
		}
	}
	return false
}
