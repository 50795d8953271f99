package agent

import (
	"strconv"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/risk"
	"netbank/internal/health"
)

// openRisk creates the client of the risk engine, if there is one.
func (a *Agent) openRisk() error {
	c := &a.config
	if c.RiskURL == "" {
		return nil
	}
	engine, err := risk.New(risk.Config{
		URL: c.RiskURL, CurrentToken: a.files.RiskToken, Timeout: c.RiskTimeout, SilentMax: c.RiskSilentLimits(), Registerer: a.registry, Logger: a.logger,
		Transport: c.Lab.Transport(),
		OnCheck: func(id journal.PaymentID, customer journal.CustomerID, failed bool) {
			a.riskCalls.Record(id, strconv.FormatUint(uint64(customer), 10), failed)
		},
		OnCall: func(failed bool) { a.outliers.risk.RecordWork(time.Now(), failed) },
	})
	a.risk.Store(engine)
	return err
}

// riskConditions says that the risk engine is silent at this node. The verdict names that only once several customers have met it.
func riskConditions(e *risk.Engine) []health.Condition {
	if e == nil || !e.Silent() {
		return nil
	}
	return []health.Condition{health.New("node.risk-silent")}
}
