package partner

import (
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/frontend/risk"
)

// riskCheck returns the check of a request, or nil. A refund has none: it returns money to where it came from.
func (a *API) riskCheck(x *cluster.ExpressRequest) cluster.RiskCheck {
	if a.risk == nil || x.Refund {
		return nil
	}
	amount := x.Amount
	return func(id journal.PaymentID, m *journal.Mandate, tier uint32) cluster.RiskDecision {
		outcome, rule := a.risk.Check(&risk.Question{
			Kind: journal.CheckedDebit, ID: id, Customer: m.Customer, Tier: tier, Partner: m.Partner,
			PayeeName: m.CreditorName, PayeeAccount: m.CreditorAccount,
			Amount: amount, Mandate: m.ID, MandateAge: time.Duration(a.bank.Now()-m.Consented) * time.Millisecond,
		})
		return cluster.RiskDecision{Denied: outcome == risk.Deny, Rule: rule, Unchecked: outcome == risk.TryAgain}
	}
}
