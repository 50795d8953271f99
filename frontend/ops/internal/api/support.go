package api

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
)

// Explained explains a customer's reference. It contains no account number.
type Explained struct {
	Reference    string              `json:"reference"`
	Code         string              `json:"code"`                // why it is as it is, in the one word that metrics, logs and pages have for it
	Shown        time.Time           `json:"shown,omitzero"`      // when the page or the answer with this reference was sent
	Told         map[string][]string `json:"told,omitempty"`      // by language: what that page said
	Payment      string              `json:"paymentId,omitempty"` // the payment's number
	Partner      uint32              `json:"partner,omitempty"`   // the payment platform's number
	Payee        string              `json:"payee,omitempty"`     //
	Amount       string              `json:"amount,omitempty"`    // with its currency
	State        string              `json:"state,omitempty"`     // of the payment now
	Status       string              `json:"transactionStatus,omitempty"`
	Uncertain    bool                `json:"uncertain,omitempty"`    // it is not known whether the customer was charged
	ResponseCode string              `json:"responseCode,omitempty"` // of the core's last word
	DebitCode    string              `json:"debitCode,omitempty"`    // as the core has sent it; all three are missing if ResponseCode says it all
	InquiryCode  string              `json:"inquiryCode,omitempty"`
	ReversalCode string              `json:"reversalCode,omitempty"`
	Created      time.Time           `json:"created,omitzero"`
	Granted      time.Time           `json:"granted,omitzero"`  // when it was let into the core
	Accepted     time.Time           `json:"accepted,omitzero"` // when its confirmation was accepted for a later booking
	Changed      time.Time           `json:"changed,omitzero"`
	Expires      time.Time           `json:"expires,omitzero"` // of a payment that is not granted
	Tell         map[string][]string `json:"tell,omitempty"`   // by language: what the customer is to be told of the payment as it stands now
	Stale        bool                `json:"stale,omitempty"`  // as last seen: no leader confirms it
	// Matches are the numbers of the payments and mandates that a page's reference leads to. A Case has them only if there are
	// several, and then explains none of them.
	Matches []string `json:"matches,omitempty"`
	// Cause says why a sign-in at the identity provider was refused; may be nil. It is sent as part of a Case's Meaning.
	Cause *phrase.Phrase `json:"-"`
}

// CoreSaid lists the core's own response codes, each with the request that it answered; empty: there was no answer.
func (e *Explained) CoreSaid() string { return e.coreSaid("the debit") }

// CoreSaid is Explained.CoreSaid for a payment of any kind.
func (c *Case) CoreSaid() string {
	if c.Original != "" {
		return c.coreSaid("the refund")
	}
	return c.Explained.CoreSaid()
}

func (e *Explained) coreSaid(request string) string {
	var all []string
	for _, a := range [...]struct{ code, to string }{{e.DebitCode, request}, {e.InquiryCode, "an inquiry"}, {e.ReversalCode, "the reversal"}} {
		if a.code != "" {
			all = append(all, a.code+" to "+a.to)
		}
	}
	return cmp.Or(strings.Join(all, ", "), e.ResponseCode)
}

// Case is the answer of GET /api/v1/support/{reference}.
type Case struct {
	Explained
	Meaning string `json:"meaning,omitempty"` // of the code, for who works at the bank
	Kind    string `json:"kind,omitempty"`    // redirect, debit or refund; or mandate, and then there is no payment
	// Mandate is the mandate that was looked up, or that of a debit while it is kept.
	Mandate   *Mandate `json:"mandate,omitempty"`
	MandateID string   `json:"mandateId,omitempty"`              // of a debit
	Original  string   `json:"originalId,omitempty"`             // of a refund
	Refunded  string   `json:"refunded,omitempty"`               // the sum of the payment's refunds that are settled or may still be, with its currency
	Receipt   bool     `json:"receipt,omitempty"`                // only the payment's receipt is left
	Order     string   `json:"endToEndIdentification,omitempty"` // the shop's order number
	RRN       string   `json:"rrn,omitempty"`                    // the core's reference
	Payments  []Match  `json:"payments,omitempty"`               // those among Matches
	// HostReference is field 37 of the core's answer, if that is not RRN.
	HostReference string  `json:"hostReference,omitempty"`
	Denial        *Denial `json:"denial,omitempty"` // by the risk check

	MeaningPhrase *phrase.Phrase `json:"meaningPhrase,omitempty"`
}

// Facts says what a payment has beyond Explained, or describes the mandate that was looked up.
func (c *Case) Facts() (all []Fact) {
	if d := c.Denial; d != nil {
		all = append(all, Fact{"Risk check", fmt.Sprintf("denied the %s of customer %d (factor: %s)", d.Kind, d.Customer, d.Factor)})
		all = append(all, Fact{"Rule", cmp.Or(d.Rule, "none was given")})
	}
	if c.Kind == journal.KindMandate.String() && c.Mandate != nil {
		return append(all, c.Mandate.Facts()...)
	}
	if c.Order != "" {
		all = append(all, Fact{"Order", c.Order})
	}
	if c.RRN != "" {
		all = append(all, Fact{"RRN", c.RRN})
	}
	if c.HostReference != "" {
		all = append(all, Fact{"Host's RRN", c.HostReference})
	}
	switch {
	case c.Original != "":
		all = append(all, Fact{"Refund of", c.Original})
	case c.Mandate != nil:
		all = append(all, Fact{"Debit under", fmt.Sprintf("mandate %s, which is %s", c.MandateID, c.Mandate.State)})
	case c.MandateID != "":
		all = append(all, Fact{"Debit under", "mandate " + c.MandateID})
	}
	if c.Refunded != "" {
		all = append(all, Fact{"Refunded", c.Refunded + ", including refunds that are under way"})
	}
	if c.Receipt {
		all = append(all, Fact{"Kept", "only the receipt"})
	}
	return all
}

// GrantedAs names the time of the grant. Nobody confirms a debit or a refund, and an accepted payment was confirmed earlier.
func (c *Case) GrantedAs() string {
	if c.MandateID != "" || c.Original != "" || !c.Accepted.IsZero() {
		return "Granted"
	}
	return "Confirmed"
}

// Found is the answer of GET /api/v1/support.
type Found struct {
	Payments []Match `json:"payments"`       // newest first
	Day      string  `json:"day,omitempty"`  // the only one that was searched
	Read     int     `json:"read,omitempty"` // finished payments that were looked at
	// The search has ended early if these are set. It has looked at what is newer than Reached; Next goes on from there.
	Reached time.Time `json:"reached,omitzero"`
	Next    string    `json:"next,omitempty"`
	Stale   bool      `json:"stale,omitempty"` // as last seen: no leader confirms it
}

// Match is a payment that a search has found. It contains no account number.
type Match struct {
	ID      string    `json:"paymentId"`
	Kind    string    `json:"kind"`
	Partner uint32    `json:"partner"`
	Payee   string    `json:"payee"`
	Amount  string    `json:"amount"` // with its currency
	State   string    `json:"state"`
	Status  string    `json:"transactionStatus"`
	Order   string    `json:"endToEndIdentification,omitempty"`
	RRN     string    `json:"rrn,omitempty"`
	Created time.Time `json:"created"`
	// Uncertain says that it is not known whether the customer is charged, as Explained.Uncertain does.
	Uncertain bool `json:"uncertain,omitempty"`
}

// SearchKeys are the parameters of which a search has one.
var SearchKeys = []string{"order", "rrn", "customer"}
