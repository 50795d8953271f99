package agent

import (
	"context"

	"netbank/cluster/phrase"
	"netbank/internal/health"
)

// standbyCheck is the line of /readyz that fails while a standby worker is idle.
const standbyCheck = "standby"

func (a *Agent) checkStandby() error {
	if a.drainState.idle.Load() {
		return onlyHere(phrase.New("check.standby"), phrase.New("check.do.scale-out"))
	}
	return nil
}

// followAssignment makes this standby worker active or idle, as the leader says. During an election it stays as it is.
func (a *Agent) followAssignment() {
	active, assigned := a.member.LeaderReport().Standbys[a.member.ID()]
	if !assigned || active != a.drainState.idle.Load() {
		return
	}
	a.activity.served.Store(false) // each scale-out must show anew that balancers send customers
	a.drainState.setIdle(!active)
	a.logger.Info("the leader has made this standby worker active or idle", "active", active)
}

// standbyConditions names the standby workers that could not serve. Otherwise nobody would notice before they are needed.
func (a *Agent) standbyConditions() []health.Condition {
	if a.standbys != nil {
		if s, _ := a.standbys.Status(context.Background()); s.ConditionPhrase != nil {
			return []health.Condition{health.Of(phrase.Sentence(s.ConditionPhrase))}
		}
	}
	return nil
}
