package agent

import (
	"context"
	"strings"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/frontend/edge"
	"netbank/frontend/ops"
	"netbank/frontend/report"
	"netbank/internal/agent/host"
	"netbank/internal/agent/keys"
	"netbank/internal/health"
	"netbank/session"
	"netbank/session/derive"
)

// openOperator replaces the operator port's first handler with the full one.
func (a *Agent) openOperator(ctx context.Context) error {
	c := &a.config
	params := c.Lab.Params
	if params == (session.Params{}) {
		params = session.Standard
	}
	var deriver session.Deriver
	if c.Deriving != nil {
		a.startHashing()
		deriver = a.hashing
	}
	hashes := derive.AtOnce(host.Processors(), params.MemoryKiB)
	var members ops.Cluster
	var peers ops.Peers
	if a.member != nil {
		members, peers = a.opsCluster(), a.member
	}
	scaleSettings, err := a.openScaleSettings(ctx)
	if err != nil {
		return err
	}
	if err := a.openMonitor(scaleSettings); err != nil {
		return err
	}
	archiveKeep, eventsKeep := time.Duration(0), c.EventsKept()
	if c.Archive != "" { // it keeps the newest snapshot that is older than ArchiveKeep
		archiveKeep, eventsKeep = c.ArchiveKeep+c.SnapshotIntervalMax(), max(eventsKeep, c.ArchiveEventsKeep)
	}
	handler, err := ops.New(ops.Config{
		Node: a.node, Cluster: members, Peers: peers, JoinByKey: c.JoinByKey, Levers: scaleSettings, Monitor: a.monitor, Reports: a.reports(), Webhooks: &a.hookHistory,
		ArchiveKeep: archiveKeep, EventsKeep: eventsKeep, ArchiveStatus: a.archive.Status, Events: a.eventPages(), OutboxLag: a.outboxLag,
		Expiring: a.expiries.Listed, FullDisks: a.fullDisks,
		Credentials: keys.NewCredentials(a.key, params, c.Lab.AllowCheapHash, deriver, hashes, a.signingIn), Gatherer: a.registry, Registerer: a.registry,
		Tokens: a.files.Tokens, ClientCertificates: c.OperatorCert != "", Why: a.why, Waits: a.waits,
		Version: c.Version, BankName: c.BankName, ChineseBankName: c.BankNameZH, Location: time.Local, Logger: a.logger, Drill: c.Drill,
		ResetCode: a.resetCode, ResetPage: strings.TrimSuffix(c.CustomerURL, "/") + "/reset", HasMessageGateway: c.MessageGateway != "",
		Checks: a.checks(), Checked: func() { a.arrivals.checks.Add(1) }, Started: func() bool { return a.pages.Load() != nil },
		Extra: c.Lab.Operator, Backup: a.backup, SafeguardsOff: c.SafeguardsOff(), HasIdentityProvider: c.HasProvider(),
		AdvicePhrases:       func() []*phrase.Phrase { return health.Phrases(a.conditions(), health.Node) },
		LeaderAdvicePhrases: func() []*phrase.Phrase { return health.Phrases(a.conditions(), health.Cluster) },
	})
	if err != nil {
		return err
	}
	a.port.Handle(handler)
	return nil
}

func (a *Agent) fullDisks() (nodes []journal.NodeID) {
	if a.member != nil {
		nodes = a.member.FullDisks()
	}
	if s := a.node.Status(); s.Replica.DiskNearlyFull() {
		nodes = append(nodes, s.Node)
	}
	return nodes
}

// resetCode makes the code of a recovery, once the sessions' keys are there.
func (a *Agent) resetCode(customer journal.CustomerID) (code string, digest []byte, err error) {
	sessions := a.signing.Load()
	if sessions == nil {
		return "", nil, cluster.ErrUnavailable
	}
	return sessions.NewResetCode(customer)
}

// why explains a reference from a customer or a partner, once the pages are open.
func (a *Agent) why(reference string) (ops.Explained, bool, error) {
	pages := a.pages.Load()
	if pages == nil {
		return ops.Explained{}, false, cluster.ErrUnavailable
	}
	if quoted, err := edge.ParseReference(reference); err == nil {
		reference = quoted.Text
	}
	if answer, ok := a.api.Why(reference); ok {
		return ops.Explained{Reference: reference, Code: answer.Code, Shown: answer.At, Partner: uint32(answer.Partner)}, true, nil
	}
	e, ok, err := pages.Why(reference)
	if !ok && err == nil && a.member != nil {
		err = a.opsCluster().nodeOfReference(reference)
	}
	return ops.Explained(e), ok, err
}

// waits compares the waiting times of this node's customers with the times that they were shown.
func (a *Agent) waits() ops.Waits {
	pages := a.pages.Load()
	if pages == nil {
		return ops.Waits{}
	}
	return ops.Waits(pages.Waits())
}

func (a *Agent) reports() *report.Source {
	return &report.Source{Statistics: a.node, Statements: a.node, BankName: a.config.BankName, ChineseBankName: a.config.BankNameZH, Location: time.Local}
}

// backup begins a backup of this node.
func (a *Agent) backup() (ops.Backup, error) {
	backup, err := a.node.Backup(a.config.Version, strings.Join(a.key.IDs(), ","))
	if err != nil {
		return nil, err // not a nil *replica.Backup, which would be an ops.Backup
	}
	return backup, nil
}
