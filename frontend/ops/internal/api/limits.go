package api

// BankLimits is the answer of GET /api/v1/limits.
type BankLimits struct {
	Tiers   []TierLimits `json:"tiers"`             // 0 to 3
	Partial bool         `json:"partial,omitempty"` // there are more customers than could be counted in time
}

// TierLimits has the bank's limits that apply to one tier.
type TierLimits struct {
	Tier      int         `json:"tier"`
	Customers int         `json:"customers"`
	Limits    []BankLimit `json:"limits"`
}

// BankLimit is one limit of a tier.
type BankLimit struct {
	Kind     string `json:"kind"` // payment, day or mandate-day
	Currency string `json:"currency"`
	Amount   string `json:"amount"`
	Own      bool   `json:"own,omitempty"` // it was set for this tier, and not for all
}

// BankLimitsRequest is the body of POST /api/v1/limits. The maps have an amount or "none" for each currency. What is missing
// stays as it is.
type BankLimitsRequest struct {
	Tier       *int              `json:"tier,omitempty"` // missing: all tiers that have no such limit of their own
	Payment    map[string]string `json:"payment,omitempty"`
	Day        map[string]string `json:"day,omitempty"`
	MandateDay map[string]string `json:"mandateDay,omitempty"`
	Reason     string            `json:"reason"`
}

// CustomerLimit is one of the bank's limits, with what it leaves a customer today.
type CustomerLimit struct {
	Kind string `json:"kind"`
	DailyLimit
}
