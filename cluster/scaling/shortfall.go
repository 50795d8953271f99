package scaling

import (
	"netbank/cluster/journal"
	"netbank/cluster/scaling/expansion"
)

// shortfall returns how many workers of the target are missing, given how many workers report to be ready. Neither count
// suffices alone: a provider may count workers that cannot join, and some of the ready ones may not be the provider's.
func shortfall(s *expansion.Sample, ready int) int {
	if s.Runner.Name == "" {
		return 0
	}
	target := int(s.Wish.Effective().Now.Value)
	if s.Wish.Now.Number == 0 { // no target was ever set, so the provider keeps its own
		target = s.Runner.Wanted
	}
	if s.Runner.Known && s.Runner.Running >= 0 {
		ready = min(ready, s.Runner.Running)
	}
	return max(target-ready, 0)
}

func (as *Autoscaler) readyWorkers() (n int) {
	members, reports := as.config.Node.Membership(), as.config.Followers()
	for _, f := range as.config.Node.Followers() {
		if of := members.Node(f.Node); of != nil && of.Role == journal.RoleWorker && f.Up && reports[f.Node].Ready {
			n++
		}
	}
	return n
}
