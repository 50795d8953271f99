package agent

import (
	"context"
	"strings"

	"netbank/cluster/phrase"
	"netbank/internal/agent/config"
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

// checkStandbySettings keeps a standby worker idle that would decide about payments by other rules than the leader. An active one
// stays, or one coordinator with a new setting could take all workers out of a rush.
func (a *Agent) checkStandbySettings(leaders map[string]uint32) error {
	if !a.drainState.idle.Load() {
		return nil
	}
	if flags := config.DifferingRules(a.config.SettingChecksums(), leaders); len(flags) > 0 {
		return onlyHere(phrase.New("check.standby-settings", "flags", strings.Join(flags, ", ")), phrase.New("check.do.same-settings"))
	}
	return nil
}

// followAssignment makes this standby worker active or idle, as the leader says. During an election it stays as it is.
func (a *Agent) followAssignment() {
	leader := a.member.LeaderReport()
	active, assigned := leader.Standbys[a.member.ID()]
	// The leader may have chosen this worker before it has heard of its settings.
	if !assigned || active != a.drainState.idle.Load() || a.checkStandbySettings(leader.Checksums) != nil {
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
