package cluster

import (
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// applyTargets carries out those targets that the leader can reach by itself: it ends targets whose time is over, starts
// and ends plans and campaigns, and applies the policy to the gate.
func (l *leader) applyTargets() {
	w := l.n.Wishes()
	due := func(at journal.Millis) bool { return at > 0 && at <= l.n.clock.now() }
	// Any entry advances the schedule.
	if (due(w.Due(l.n.cfg.Replica.Limits)) || due(l.n.Schedule().Due)) && !l.expiringTargets {
		c := internalCall(&journal.Command{Body: &command.Command_LapseWishes{LapseWishes: &command.LapseWishes{}}})
		l.expiringTargets = true
		c.done = func(l *leader) { l.expiringTargets = false }
		l.queue(c)
	}
	l.applyPolicy()
}
