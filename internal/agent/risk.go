package agent

import (
	"cmp"
	"strconv"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/cluster/verdict"
	"netbank/frontend/risk"
)

// RiskFlags are the flags of the risk check. They must be the same on every node.
type RiskFlags struct {
	RiskURL       string        `name:"risk-url" help:"URL of the risk engine's decision, which netbank asks for before a payment, a debit, a consent and a new passkey: https://HOST/PATH, or http on loopback. See docs/risk.md. Default: no risk check." group:"Risk check:"`
	RiskTokenFile string        `help:"File with the bearer token for the risk engine." type:"path" group:"Risk check:"`
	RiskTimeout   time.Duration `help:"How long to wait for a decision, 10ms to 2s." default:"300ms" group:"Risk check:"`
	RiskSilentMax []string      `help:"The largest payment or debit that passes while the risk engine gives no decision, by currency; 0 in all other currencies." default:"CNY=200.00,EUR=30.00,USD=30.00" group:"Risk check:"`
}

// checkRisk refuses invalid flags.
func (f *RiskFlags) checkRisk() error {
	_, amounts := amountsOf("--risk-silent-max", f.RiskSilentMax)
	switch {
	case f.RiskURL == "" && f.RiskTokenFile != "":
		return Usage("--risk-token-file needs --risk-url; give both or none")
	case f.RiskURL == "":
		return amounts
	case f.RiskTimeout < risk.TimeoutMin || f.RiskTimeout > risk.TimeoutMax:
		return Usage("--risk-timeout is %v; it must be %v to %v", f.RiskTimeout, risk.TimeoutMin, risk.TimeoutMax)
	}
	return cmp.Or(flagError("--risk-url", risk.CheckURL(f.RiskURL)), amounts)
}

func (f *RiskFlags) riskToken() (string, error) {
	if f.RiskTokenFile == "" {
		return "", nil
	}
	token, err := readSecret(f.RiskTokenFile)
	return token, flagError("--risk-token-file", err)
}

func (f *RiskFlags) riskSilentMax() map[string]int64 {
	most, _ := amountsOf("--risk-silent-max", f.RiskSilentMax) // checked at the start
	return most
}

// openRisk creates the client of the risk engine, if there is one.
func (a *Agent) openRisk() error {
	c := &a.config
	token, err := c.riskToken()
	if err != nil || c.RiskURL == "" {
		return err
	}
	engine, err := risk.New(risk.Config{
		URL: c.RiskURL, Token: token, Timeout: c.RiskTimeout, SilentMax: c.riskSilentMax(), Registerer: a.registry, Logger: a.logger,
		Transport: c.Lab.transport(),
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
