package corehttp

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"netbank/core-adapter/iso8583"
)

// The paths of the operations, below Config.URL. Health is a GET, the others are POSTs.
const (
	PathDebit   = "/v1/debits"
	PathRefund  = "/v1/refunds"
	PathInquire = "/v1/inquiries"
	PathReverse = "/v1/reversals"
	PathBalance = "/v1/balances"
	PathHealth  = "/v1/health"
)

// Envelope is the part that all requests have.
type Envelope struct {
	Reference string    `json:"reference"` // the payment's RRN; of a balance request, one that no payment has
	SentAt    time.Time `json:"sentAt"`
	Acquirer  string    `json:"acquirer,omitempty"`
	Terminal  string    `json:"terminal,omitempty"`
	Acceptor  string    `json:"acceptor,omitempty"`
}

// InquiryRequest asks what became of a payment.
type InquiryRequest struct {
	Envelope
	PaymentID string `json:"paymentId"`
}

// DebitRequest is the body of a debit or a refund, and of its reversal.
type DebitRequest struct {
	InquiryRequest
	Account     string   `json:"account"`
	AmountMinor int64    `json:"amountMinor"`
	Currency    string   `json:"currency"`
	Creditor    Creditor `json:"creditor"`
	EndToEndID  string   `json:"endToEndId,omitempty"`
	Remittance  string   `json:"remittance,omitempty"`
	// Partner, Channel and Factor are for the core's own limits and monitoring; see coreadapter.Debit.
	Partner uint32 `json:"partner,omitempty"`
	Channel string `json:"channel,omitempty"`
	Factor  string `json:"factor,omitempty"`
	// Transmission and STAN are ISO 8583's fields 7 and 11, for adapters in front of a host that needs them in a reversal.
	Transmission string `json:"transmission,omitempty"`
	STAN         uint32 `json:"stan,omitempty"`
	Repeat       bool   `json:"repeat,omitempty"` // a reversal that may have been sent before

	Original Original `json:"original,omitzero"` // only of a refund and its reversal
}

// Original names the debit whose money a refund returns.
type Original struct {
	Reference    string `json:"reference"`
	PaymentID    string `json:"paymentId"`
	Transmission string `json:"transmission,omitempty"`
	STAN         uint32 `json:"stan,omitempty"`
}

// Validate returns an error unless the original is named as documented.
func (o Original) Validate() error {
	if err := (InquiryRequest{Envelope: Envelope{Reference: o.Reference}, PaymentID: o.PaymentID}).Validate(); err != nil {
		return fmt.Errorf("original.%w", err)
	}
	return nil
}

// Creditor is who gets the money.
type Creditor struct {
	Account string `json:"account,omitempty"`
	Name    string `json:"name,omitempty"`
}

// BalanceRequest asks for an account's available balance.
type BalanceRequest struct {
	Envelope
	Account  string `json:"account"`
	Currency string `json:"currency"`
}

// Request is the body of any POST.
type Request interface {
	InquiryRequest | DebitRequest | BalanceRequest
	// Validate returns an error, which holds no account number, if a field that decides the outcome is not as documented.
	Validate() error
}

// Sizes of a request's fields.
const (
	referenceLength = 12
	paymentIDLength = 36
	accountMax      = 19 // digits of an account number
)

const (
	digits       = "0123456789"
	alphanumeric = digits + "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
)

func consistsOf(s, characters string) bool { return strings.Trim(s, characters) == "" }

func (e Envelope) validate() error {
	if len(e.Reference) != referenceLength || !consistsOf(e.Reference, alphanumeric) {
		return fmt.Errorf("reference must be %d letters or digits", referenceLength)
	}
	return nil
}

// Validate implements Request.
func (r InquiryRequest) Validate() error {
	if len(r.PaymentID) != paymentIDLength || !consistsOf(r.PaymentID, alphanumeric+"-") {
		return fmt.Errorf("paymentId must be a UUID of %d characters", paymentIDLength)
	}
	return r.validate()
}

// Validate implements Request.
func (r DebitRequest) Validate() error {
	if r.AmountMinor < 1 || r.AmountMinor > iso8583.MaxMinor {
		return fmt.Errorf("amountMinor must be 1 to %d", int64(iso8583.MaxMinor))
	}
	var original error
	if r.Original != (Original{}) {
		original = r.Original.Validate()
	}
	return errors.Join(r.InquiryRequest.Validate(), ValidateAccount(r.Account, r.Currency), original)
}

// Validate implements Request.
func (r BalanceRequest) Validate() error {
	return errors.Join(r.validate(), ValidateAccount(r.Account, r.Currency))
}

// ValidateAccount checks an account's number and currency. Its error does not hold the number.
func ValidateAccount(number, currency string) error {
	if number == "" || len(number) > accountMax || !consistsOf(number, digits) {
		return fmt.Errorf("an account number must be 1 to %d digits", accountMax)
	}
	if _, ok := iso8583.CurrencyByAlpha(currency); !ok {
		return fmt.Errorf("the currency %.8q is not in the list of ISO 4217, such as CNY", currency)
	}
	return nil
}

// Result is the body of every answer. Which fields it needs depends on the operation.
type Result struct {
	Reference    string `json:"reference,omitempty"`
	PaymentID    string `json:"paymentId,omitempty"`
	Status       Status `json:"status"`
	Reason       Reason `json:"reason,omitempty"`
	Code         string `json:"code,omitempty"` // the core's own
	ApprovalCode string `json:"approvalCode,omitempty"`
	// Account, AmountMinor and Currency say what the core has booked.
	Account        string `json:"account,omitempty"`
	AmountMinor    *int64 `json:"amountMinor,omitempty"`
	Currency       string `json:"currency,omitempty"`
	AvailableMinor *int64 `json:"availableMinor,omitempty"`
}

// Status is what the core says of a payment, a balance request or itself.
type Status string

// The statuses. Any other leaves a payment in doubt.
const (
	StatusApproved    Status = "approved"    // the money has moved
	StatusPartial     Status = "partial"     // only a part of it has moved
	StatusDeclined    Status = "declined"    // it has not moved, and never will
	StatusUnavailable Status = "unavailable" // this request was not carried out, and never will be
	StatusReversed    Status = "reversed"    // reversed, before or after its debit
	StatusUnknown     Status = "unknown"     // the core has never seen the reference
	StatusRunning     Status = "running"     // the debit is being worked on
	StatusError       Status = "error"       // the core cannot tell what happened
	StatusUp          Status = "up"          // health: the core takes requests
)

// Reason is why a debit was declined.
type Reason string

// The reasons. Any other, or none, counts as ReasonRefused.
const (
	ReasonRefused           Reason = "refused"
	ReasonInvalidAmount     Reason = "invalid-amount"
	ReasonNoAccount         Reason = "no-account"
	ReasonInsufficientFunds Reason = "insufficient-funds"
	ReasonExpired           Reason = "expired"
	ReasonNotPermitted      Reason = "not-permitted"
	ReasonAmountLimit       Reason = "amount-limit"
	ReasonRestricted        Reason = "restricted"
	ReasonFrequencyLimit    Reason = "frequency-limit"
)

// ResponseCode returns the code of ISO 8583:1987 with the same meaning.
func (r Reason) ResponseCode() string {
	switch r {
	case ReasonInvalidAmount:
		return "13"
	case ReasonNoAccount:
		return "14"
	case ReasonInsufficientFunds:
		return "51"
	case ReasonExpired:
		return "54"
	case ReasonNotPermitted:
		return "57"
	case ReasonAmountLimit:
		return "61"
	case ReasonRestricted:
		return "62"
	case ReasonFrequencyLimit:
		return "65"
	}
	return "05"
}
