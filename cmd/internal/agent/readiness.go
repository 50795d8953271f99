package agent

import (
	"errors"
	"fmt"
	"time"

	"netbank/cluster"
	"netbank/cluster/peer"
	"netbank/frontend/ops"
)

// checks returns the lines of /readyz.
func (a *Agent) checks() []ops.Check {
	checks := []ops.Check{
		{Name: "serving", Ask: func() error {
			if err := a.drainState.check(a.config.DrainNotice); err != nil {
				return err
			}
			if !a.open.Load() {
				return &ops.Fault{What: "the ports for customers and partners are not open yet", Remedy: "wait; they open once the cluster has a leader"}
			}
			return nil
		}},
		{Name: "leader", Ask: func() error {
			// During an election the node stays ready, because calls wait for the next leader. Otherwise balancers
			// would have no node left.
			return a.checkLeader()
		}},
		{Name: "core", Ask: func() error {
			s := a.node.Status()
			if a.link.Suspended() {
				elsewhere := a.coreElsewhere(&s)
				return &ops.Fault{
					What:   fmt.Sprintf("the answers of the core at %s cannot be read, so no debit is sent: %v", a.config.CoreAddress(), a.link.Unreadable()),
					Remedy: unreadableRemedy, Here: elsewhere, Serves: !elsewhere,
				}
			}
			if s.Core.Reachable && a.coreSilent(&s) {
				return &ops.Fault{What: "the core has stopped answering, so payments are refused or in doubt", Remedy: "ask the core's operators; netbank tries a few calls until it answers again", Serves: true}
			}
			if s.Core.Reachable {
				return nil
			}
			elsewhere := a.coreElsewhere(&s)
			return &ops.Fault{
				What:   fmt.Sprintf("the core at %s has not been reachable since %s: %s", a.config.CoreAddress(), s.Core.Since.UTC().Format(time.RFC3339), s.Core.LastError),
				Remedy: "ask the core's operators, and check the network; netbank keeps trying",
				Here:   elsewhere, Serves: !elsewhere,
			}
		}},
		{Name: "clock", Ask: func() error {
			if s := a.node.Status(); s.Clock.Stopped {
				return errors.New(s.Clock.Remedy)
			}
			return nil
		}},
	}
	if a.member != nil {
		checks = append(checks, ops.Check{Name: "member", Ask: a.member.CheckJoined})
	}
	return checks
}

// answerReadiness lets balancers check the ports to which they send customers and partners.
func (a *Agent) answerReadiness(d *listeners) {
	passes := ops.Ready(a.checks())
	ready := func() bool {
		a.arrivals.checks.Add(1)
		return passes()
	}
	d.customer.AnswerReadiness(ready)
	d.partner.AnswerReadiness(ready)
}

// left returns membership.LocalStatus.Left.
func (a *Agent) left() *int64 {
	n, known := a.drainState.remaining(a.config.DrainNotice)
	if !known {
		return nil
	}
	n += a.node.Executing()
	return &n
}

var errLeaderless = &ops.Fault{What: "this node knows no leader, so it refuses payments", Remedy: "check its disk, clock, log and network, and that a majority of the coordinators run"}

// checkLeader returns why this node follows no leader; nil: it does, or may in a moment.
func (a *Agent) checkLeader() error {
	if a.node.Led() || a.node.BetweenLeaders() {
		return nil
	}
	if a.member == nil {
		return errLeaderless
	}
	leader := a.member.Leader()
	if leader == 0 {
		return errLeaderless
	}
	return &ops.Fault{What: fmt.Sprintf("%s leads, but this node is not connected to it", peer.Name(leader)), Remedy: "if this lasts, check the network between them", Here: true}
}

// silentAfter is how long the core must have answered nothing before operators are told. The gate acts much earlier, and a
// pause of the core's is no outage.
const silentAfter = 3 * time.Second

// silent reports whether the core answers nothing although it is being asked, as seen by a leader.
func silent(s *cluster.Status) bool {
	return s.Gate.Stalled && s.Gate.Taken > 0 && s.Gate.Silent >= silentAfter
}

// coreSilent reports what silent says at the leader.
func (a *Agent) coreSilent(own *cluster.Status) bool {
	if a.member == nil || own.Role == "leader" {
		return silent(own)
	}
	return a.member.LeaderReport().CoreSilent
}

// coreElsewhere reports whether customers should be sent to another node because this one cannot reach the core. If no
// node can reach it, any node's pages are better than none.
func (a *Agent) coreElsewhere(own *cluster.Status) bool {
	if a.member == nil {
		return false
	}
	if own.Role == "leader" { // it gets no leader's report
		return !own.CoreShut
	}
	return !a.member.LeaderReport().CoreShut
}
