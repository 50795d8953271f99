package config

import (
	"cmp"
	"time"

	"netbank/frontend/risk"
	"netbank/internal/exit"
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
		return exit.Usage("--risk-token-file needs --risk-url; give both or none")
	case f.RiskURL == "":
		return amounts
	case f.RiskTimeout < risk.TimeoutMin || f.RiskTimeout > risk.TimeoutMax:
		return exit.Usage("--risk-timeout is %v; it must be %v to %v", f.RiskTimeout, risk.TimeoutMin, risk.TimeoutMax)
	}
	return cmp.Or(FlagError("--risk-url", risk.CheckURL(f.RiskURL)), amounts)
}

// RiskToken reads --risk-token-file; empty: there is none.
func (f *RiskFlags) RiskToken() (string, error) {
	return readLine("--risk-token-file", f.RiskTokenFile)
}

// RiskSilentLimits returns --risk-silent-max in minor units.
func (f *RiskFlags) RiskSilentLimits() map[string]int64 {
	most, _ := amountsOf("--risk-silent-max", f.RiskSilentMax) // checked at the start
	return most
}
