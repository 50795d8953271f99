// Package risk asks the bank's risk engine before a payment, a debit, a consent and a new passkey. It speaks the data API of
// Open Policy Agent, scores nothing itself, and never waits longer than its time limit. docs/risk.md has the contract.
package risk
