package agent

import (
	"slices"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/peer"
	"netbank/cluster/phrase"
	"netbank/frontend/ops"
	"netbank/internal/agent/config"
	"netbank/internal/agent/keys"
	"netbank/internal/health"
)

// conditions asks each part what needs an operator's attention. Status, console, metrics and the leader all get this list.
func (a *Agent) conditions() []health.Condition {
	return slices.Concat(
		a.files.Conditions(), a.messages.Conditions(), a.rotation.Conditions(a.oldKeysNeeded), a.archive.Conditions(),
		a.config.Log.Conditions(), a.refusedSecretConditions(), a.nameServerConditions(), a.identity.Load().Conditions(),
		coreConditions(a.link), riskConditions(a.risk.Load()), a.sheddingConditions(), a.contentionConditions(), a.selfTestConditions(), proxyConditions(a.arrivals.listeners),
		a.standbyConditions(), a.joinTokenConditions(), a.approvalConditions(), a.referenceRangeConditions(), a.driftConditions(),
		a.journalConditions(), a.clockConditions(), a.missingProviderConditions(), a.bookLaterConditions(),
	)
}

// reportedWarnings returns what a node tells the others: the warnings about itself, of its parts and of its journal.
func reportedWarnings(parts []health.Condition, s *cluster.Status) []*phrase.Phrase {
	all := slices.Concat(parts, health.All(ops.DiskStatusOf(&s.Replica).Phrases()))
	if s.Clock.Remedy != "" && !s.Clock.Stopped { // or it is among the reasons why the node is not ready
		all = append(all, health.Of(s.Clock.Phrase.Or(s.Clock.Remedy)))
	}
	warnings := health.Phrases(health.With(all, health.Warning), health.Node)
	if s.Role == "leader" { // so that every node shows it, also an old one
		warnings = append(warnings, ops.UpgradeOf(s.Upgrade).Phrases()...)
	}
	return warnings
}

// journalConditions says that this coordinator does not keep up with the journal.
func (a *Agent) journalConditions() (all []health.Condition) {
	h := a.node.Health()
	if h.DiskSlow {
		all = append(all, health.New("node.disk-slow"))
	}
	if h.Behind && a.checkLeader() == nil { // or a check says it
		all = append(all, health.New("node.behind"))
	}
	if h.Quarantined {
		all = append(all, health.New("node.resigned"))
	}
	return all
}

// driftConditions names the settings in which this node differs from its leader.
func (a *Agent) driftConditions() []health.Condition {
	if a.member == nil || a.node.Leading() {
		return nil
	}
	return config.Drift(a.config.SettingChecksums(), a.member.LeaderReport().Checksums)
}

// clockConditions says that the journal's time may come from a wrong clock, or is being corrected.
func (a *Agent) clockConditions() (all []health.Condition) {
	if a.node.TimeUnconfirmed() {
		all = append(all, health.New("clock.unconfirmed"))
	}
	if ahead := a.node.TimeAhead().Round(time.Second); ahead > 0 {
		all = append(all, health.New("clock.slowed", "duration", ahead))
	}
	return all
}

// referenceRangeConditions says that --reference-range is not in force, which its operator would not expect.
func (a *Agent) referenceRangeConditions() []health.Condition {
	want := a.config.ReferenceRange
	if want == 0 || a.node.Worker() {
		return nil
	}
	switch now := int(a.node.Epoch()) / journal.EpochsPerRange; {
	case now < want:
		return []health.Condition{health.New("node.reference-range-waits", "want", want, "now", now)}
	case now > want:
		return []health.Condition{health.New("node.reference-range-lower", "want", want, "now", now)}
	}
	return nil
}

// bookLaterConditions says that --book-later is not in force. Workers do not read it, and a drill never has an archive.
func (a *Agent) bookLaterConditions() []health.Condition {
	c := &a.config
	if c.BookLater == c.BookLaterInForce() || c.Role == peer.Worker.String() || c.Drill {
		return nil
	}
	return []health.Condition{health.New("node.book-later-ignored")}
}

// missingProviderConditions says that some customers cannot sign in at this node. A worker has no journal to tell it, but its
// settings differ from the leader's.
func (a *Agent) missingProviderConditions() (all []health.Condition) {
	if a.config.HasProvider() {
		return nil
	}
	_ = a.node.View(func(m *journal.Machine) {
		if n := m.ProviderCustomers(); n > 0 {
			all = append(all, health.New("node.provider-not-configured", "n", n))
		}
	})
	return all
}

// oldKeysNeeded returns why old key-encryption keys must stay although no secret needs them; nil: they need not.
func (a *Agent) oldKeysNeeded() *phrase.Phrase {
	// A notice from before the last two passes may have its phone under the old key.
	if a.messages.NoticesLag() >= keys.RekeyEvery {
		return phrase.New("node.rekey.notices")
	}
	return a.archive.KeepsKeys()
}
