package api

import "time"

// Denial is something that the bank's risk check has denied.
type Denial struct {
	ID       string    `json:"id"` // of the payment, the debit or the mandate; a passkey's denial has its own
	At       time.Time `json:"at"`
	Kind     string    `json:"kind"` // payment, debit, consent or passkey
	Customer uint64    `json:"customer"`
	Partner  uint32    `json:"partner,omitempty"`
	Amount   string    `json:"amount,omitempty"` // with its currency
	Factor   string    `json:"factor"`
	Rule     string    `json:"rule,omitempty"` // the engine's reason, which the customer must not be told
}

// Denials is the answer of GET /api/v1/denials.
type Denials struct {
	Denials []Denial `json:"denials"` // the latest first
}
