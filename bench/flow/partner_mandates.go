package flow

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"github.com/valyala/fasthttp"
)

const mandates = "/v1/mandates"

// Terms describe a mandate that is to be created. Amounts are decimal, such as 12.34, and dates YYYY-MM-DD.
type Terms struct {
	CreditorAccount string
	CreditorName    string
	DebtorAccount   string // may be empty
	ValidFrom       string // may be empty
	ValidTo         string
	Currency        string
	DebitMax        string
	Limits          []Limit // one must be for the day
	State           string  // returned to the partner in the query of the redirect; may be empty
	Activation      bool    // the mandate comes into force only by Activate
}

// Limit is a mandate's limit for one period.
type Limit struct {
	Period    string `json:"period"`    // day, week or month
	Alignment string `json:"alignment"` // consent or calendar; in Terms, empty means calendar
	Currency  string `json:"currency"`  // in Terms, empty means the mandate's
	Amount    string `json:"amount"`
	// Current is set by the bank, while the mandate is in force.
	Current Allowance `json:"current,omitzero"`
}

// Allowance is what a limit allows in the present period. Both dates are inclusive.
type Allowance struct {
	From      string `json:"from"`
	To        string `json:"to"`
	Limit     string `json:"limit"`
	Remaining string `json:"remaining"`
}

func (t *Terms) body() ([]byte, error) {
	j := struct {
		CreditorAccount *accountJSON `json:"creditorAccount"`
		CreditorName    string       `json:"creditorName"`
		DebtorAccount   *accountJSON `json:"debtorAccount,omitempty"`
		ValidFrom       string       `json:"validFrom,omitempty"`
		ValidTo         string       `json:"validTo"`
		DebitMax        amountJSON   `json:"maximumIndividualAmount"`
		Limits          []Limit      `json:"periodicLimits"`
		Activation      string       `json:"activation,omitempty"`
	}{accountOf(t.CreditorAccount), t.CreditorName, accountOf(t.DebtorAccount), t.ValidFrom, t.ValidTo, amountJSON{t.Currency, t.DebitMax}, nil, ""}
	if t.Activation {
		j.Activation = "code"
	}
	for _, l := range t.Limits {
		j.Limits = append(j.Limits, Limit{Period: l.Period, Alignment: cmp.Or(l.Alignment, "calendar"), Currency: cmp.Or(l.Currency, t.Currency), Amount: l.Amount})
	}
	return json.Marshal(&j)
}

// accountOf returns nil for an empty number.
func accountOf(number string) *accountJSON {
	if number == "" {
		return nil
	}
	a := new(accountJSON)
	a.Other.Identification = number
	return a
}

// MandateStatus is the state of a mandate, as the bank reported it.
type MandateStatus struct {
	MandateID string `json:"mandateId"`
	Status    string `json:"status"`  // AWAU AUTH RJCT CANC EXPD, or PDNG while it is in doubt whether it was created
	EndedBy   string `json:"endedBy"` // customer, partner or bank; not in webhooks
	Version   uint32 `json:"version"`
}

// Mandate is a mandate as the bank reported it. The answer to a create has no terms.
type Mandate struct {
	MandateStatus
	Link         string     `json:"-"` // where the customer consents; only while it is AWAU
	Replayed     bool       `json:"-"` // it was created by an earlier call with the same idempotency key
	Stale        bool       `json:"-"` // the bank could only return the last known state
	CreditorName string     `json:"creditorName"`
	ValidFrom    string     `json:"validFrom"`
	ValidTo      string     `json:"validTo"`
	DebitMax     amountJSON `json:"maximumIndividualAmount"`
	Limits       []Limit    `json:"periodicLimits"` // in the order day, week, month
}

// CreateMandate creates a mandate that awaits the customer's consent. It may be repeated as Create may.
func (p *Partner) CreateMandate(t *Terms, key string) (Mandate, error) {
	body, err := t.body()
	if err != nil {
		return Mandate{}, fmt.Errorf("flow: %w", err)
	}
	return p.mandateCall("POST", mandates, key, p.addresses(t.State), body)
}

// Mandate returns a mandate, with what is left in each period.
func (p *Partner) Mandate(id string) (Mandate, error) {
	return p.mandateCall("GET", mandates+"/"+id, "", nil, nil)
}

// Activate sends the code with which the consenting browser has come back, and returns the mandate's status. After PDNG, and
// after any failure, it may be called again.
func (p *Partner) Activate(id, code string) (Mandate, error) {
	body, err := json.Marshal(map[string]string{"code": code})
	if err != nil {
		return Mandate{}, fmt.Errorf("flow: %w", err)
	}
	return p.mandateCall("POST", mandates+"/"+id+"/activation", "", nil, body)
}

func (p *Partner) mandateCall(method, path, key string, headers [][2]string, body []byte) (Mandate, error) {
	resp := fasthttp.AcquireResponse()
	defer fasthttp.ReleaseResponse(resp)
	if err := p.call(method, path, key, headers, body, resp); err != nil {
		return Mandate{}, err
	}
	var j struct {
		Mandate
		Links linksJSON `json:"_links"`
	}
	if err := json.Unmarshal(resp.Body(), &j); err != nil {
		return Mandate{}, fmt.Errorf("flow: the answer to %s %s: %w", method, path, err)
	}
	j.Link, j.Replayed, j.Stale = j.Links.Redirect.Href, replayed(resp), stale(resp)
	return j.Mandate, nil
}

// Revoke revokes a mandate. If certain is false, the bank does not know yet whether it was revoked.
func (p *Partner) Revoke(id string) (certain bool, err error) { return p.delete(mandates + "/" + id) }

// Debit describes a debit under a mandate.
type Debit struct {
	EndToEndID string // at most 35 characters
	Amount     string // decimal, such as 12.34
	Currency   string
	Remittance string // may be empty
	ExpiresAt  string // RFC 3339; may be empty
}

// Refund describes a refund.
type Refund struct {
	Amount     string // decimal, such as 12.34
	Currency   string
	Remittance string // may be empty
}

// Express is a debit or refund as the bank reported it. With version 0 it is in doubt whether it was created, and a later
// answer may have another PaymentID.
type Express struct {
	Status
	PaymentID  string        `json:"paymentId"`
	Replayed   bool          `json:"-"` // it was created by an earlier call with the same idempotency key
	RetryAfter time.Duration `json:"-"` // when to ask again, unless the status is final
}

// Debit debits the account of a mandate. A rejection is a status, not an error. After any failure, it may be called again
// with the same key and debit; the account is debited only once.
func (p *Partner) Debit(mandateID string, d *Debit, key string) (Express, error) {
	return p.express(mandates+"/"+mandateID+"/debits", d, key)
}

// DebitStatus returns the state of a debit.
func (p *Partner) DebitStatus(mandateID, paymentID string) (Express, error) {
	return p.expressCall("GET", mandates+"/"+mandateID+"/debits/"+paymentID, "", nil)
}

// Refund returns all or part of a settled payment or debit. It answers, and may be repeated, as Debit.
func (p *Partner) Refund(paymentID string, r *Refund, key string) (Express, error) {
	return p.express("/v1/payments/"+paymentID+"/refunds", &Debit{Amount: r.Amount, Currency: r.Currency, Remittance: r.Remittance}, key)
}

// RefundStatus returns the state of a refund.
func (p *Partner) RefundStatus(paymentID, refundID string) (Express, error) {
	return p.expressCall("GET", "/v1/payments/"+paymentID+"/refunds/"+refundID, "", nil)
}

func (p *Partner) express(path string, d *Debit, key string) (Express, error) {
	body, err := json.Marshal(struct {
		EndToEndID string     `json:"endToEndIdentification,omitempty"`
		Amount     amountJSON `json:"instructedAmount"`
		Remittance string     `json:"remittanceInformationUnstructured,omitempty"`
		ExpiresAt  string     `json:"expiresAt,omitempty"`
	}{d.EndToEndID, amountJSON{d.Currency, d.Amount}, d.Remittance, d.ExpiresAt})
	if err != nil {
		return Express{}, fmt.Errorf("flow: %w", err)
	}
	return p.expressCall("POST", path, key, body)
}

func (p *Partner) expressCall(method, path, key string, body []byte) (Express, error) {
	resp := fasthttp.AcquireResponse()
	defer fasthttp.ReleaseResponse(resp)
	if err := p.call(method, path, key, nil, body, resp); err != nil {
		return Express{}, err
	}
	var x Express
	if err := json.Unmarshal(resp.Body(), &x); err != nil {
		return Express{}, fmt.Errorf("flow: the answer to %s %s: %w", method, path, err)
	}
	x.Replayed, x.Stale, x.RetryAfter = replayed(resp), stale(resp), retryAfter(resp)
	return x, nil
}
