package agent

import (
	"strconv"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/cluster/verdict"
	"netbank/frontend/risk"
)

// openRisk creates the client of the risk engine, if there is one.
func (a *Agent) openRisk() error {
	c := &a.config
	token, err := c.RiskToken()
	if err != nil || c.RiskURL == "" {
		return err
	}
	engine, err := risk.New(risk.Config{
		URL: c.RiskURL, Token: token, Timeout: c.RiskTimeout, SilentMax: c.RiskSilentLimits(), Registerer: a.registry, Logger: a.logger,
		Transport: c.Lab.Transport(),
		OnCheck: func(id journal.PaymentID, customer journal.CustomerID, failed bool) {
			a.riskCalls.record(id, strconv.FormatUint(uint64(customer), 10), failed)
		},
	})
	a.risk.Store(engine)
	return err
}

// riskAdvice says that the risk engine is silent at this node, if too few customers have met that for the verdict.
func (a *Agent) riskAdvice() []*phrase.Phrase {
	if e := a.risk.Load(); e == nil || !e.Silent() || a.verdictNames(verdict.RiskFailing) {
		return nil
	}
	return []*phrase.Phrase{phrase.New("node.risk-silent")}
}
