package cluster

import (
	"cmp"
	"slices"

	"netbank/cluster/journal"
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

// latePartners returns the partners whose oldest or newest accepted payment would miss its bookBy at the guaranteed rate. Those
// between are not looked at, so that the work does not grow with the backlog.
func (l *leader) latePartners() (late []journal.PartnerID) {
	b, room := &l.backlog, l.line.room
	if room == nil || b.length == 0 {
		return nil
	}
	weights := l.n.PolicyInForce().Weights
	weightOf := func(id journal.PartnerID) float64 { return cmp.Or(weights[uint32(id)], 1) }
	allWeights := 0.0
	for id := range b.partners {
		allWeights += weightOf(id)
	}
	now, stopped := l.n.clock.now().Time(), room.Forecast().Stopped
	l.n.log.View(func(m *journal.Machine) {
		for id, length := range m.Backlogs {
			ahead := min(float64(length)*allWeights/weightOf(id), float64(b.length))
			oldest, newest := m.BookByOfEnds(id)
			if oldest.Time().Sub(now) < stopped || newest.Time().Sub(now) < stopped+room.TimeToBook(ahead) {
				late = append(late, id)
			}
		}
	})
	slices.Sort(late)
	return late
}
