package audit

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Source is how a client learned something.
type Source uint8

// The sources.
const (
	ByAPI     Source = iota // partner API: create, get, status; in the order in which one client received them
	ByWebhook               // in any order
	ByPage                  // a customer page, which shows no version
)

// Told is one piece of information that a client received about a payment.
type Told struct {
	Payment string
	Source  Source
	Status  string // the partner API's code, such as ACSC, or Refused
	Version uint32 // 0 for a page, and for a create that was in doubt
}

// Refused is the Status of a customer who was last told "not charged, try again" and did not try again.
const Refused = "REFUSED"

// Input is what Check compares. It reads all readers to the end.
type Input struct {
	Payments   io.Reader // NDJSON from the operator's port, GET /api/v1/payments
	References io.Reader // NDJSON from the core's admin port, GET /ledger/references; nil, in one part only: the core is left out
	Ledger     io.Reader // JSON from the core's admin port, GET /ledger; nil: its sums are not checked
	Mandates   io.Reader // one JSON value for each mandate that has debits, from the operator's port; nil: there are none
	Told       []Told
	Express    Express
	// Webhooks means that every payment has a notification address at which somebody listened, so each final state must
	// have been reported by webhook.
	Webhooks bool
	// Parts divides the payments, so that only one part is in memory at a time and the others in temporary files. 0 means 1.
	Parts int
}

// Rules that a finding can violate.
const (
	DoubleDebit  = "AtMostOneDebit"
	Lost         = "NothingAcknowledgedIsLost"
	Unresolved   = "NothingAcknowledgedIsLost: in doubt"
	Charged      = "RefusedMeansNotCharged"
	WentBack     = "StatusNeverGoesBack"
	Untold       = "ToldOnceCommitted"
	Unbalanced   = "postings sum to zero"
	Unconsented  = "BoundConsent"
	Overrefunded = "RefundsWithinTheOriginal"
	Unkept       = "AcceptedEndsOnce"
	findingsKept = 100
)

// Finding is one contradiction.
type Finding struct {
	Rule    string `json:"rule"`
	Payment string `json:"payment,omitempty"`
	Detail  string `json:"detail"`
}

// Report is the result of an audit.
type Report struct {
	Payments       int            `json:"payments"` // in the journal
	Settled        int            `json:"settled"`
	NotCharged     int            `json:"notCharged"`          // rejected, expired, cancelled
	Received       int            `json:"received"`            // never confirmed
	Unresolved     int            `json:"unresolved"`          // accepted, authorised, in doubt or reversing
	Reversed       int            `json:"reversed"`            // part of NotCharged: reversed at the core, debited or not
	ByOperator     int            `json:"byOperator"`          // part of Settled and NotCharged: ended by an operator's decision
	References     int            `json:"references"`          // at the core
	Debited        int            `json:"debited"`             // references with a debit that was not reversed
	Mandates       int            `json:"mandates,omitempty"`  // that have debits
	ByMandate      int            `json:"byMandate,omitempty"` // part of Settled: debits under a mandate
	Refunds        int            `json:"refunds,omitempty"`   // part of Settled
	Credited       int            `json:"credited,omitempty"`  // references with a refund that was not reversed
	Told           int            `json:"told"`
	LongestMs      int64          `json:"longestMs"` // longest from the grant to a final state, by the journal's clock
	Findings       []Finding      `json:"findings"`  // the first hundred
	FindingsCount  int            `json:"findingsCount"`
	FindingsByRule map[string]int `json:"findingsByRule,omitempty"`

	// Accepted counts the payments that were accepted for a later booking, by their last status and reason, such as "RJCT declined".
	Accepted map[string]int `json:"accepted,omitempty"`
}

// OK reports whether there are no findings.
func (r *Report) OK() bool { return r.FindingsCount == 0 }

// String summarises the report in a few lines.
func (r *Report) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "audit: %d payments: %d settled, %d not charged (%d reversed), %d never confirmed, %d unresolved; %d references at the core, %d debited",
		r.Payments, r.Settled, r.NotCharged, r.Reversed, r.Received, r.Unresolved, r.References, r.Debited)
	if r.Told > 0 { // an outside tool's answers are not seen
		fmt.Fprintf(&b, "; %d statements to clients", r.Told)
	}
	fmt.Fprintf(&b, "; longest from grant to end %d ms; %d findings", r.LongestMs, r.FindingsCount)
	if r.Mandates > 0 || r.Refunds > 0 {
		fmt.Fprintf(&b, "; settled were %d debits under %d mandates, and %d refunds", r.ByMandate, r.Mandates, r.Refunds)
	}
	if r.ByOperator > 0 {
		fmt.Fprintf(&b, "; %d ended by an operator", r.ByOperator)
	}
	if len(r.Accepted) > 0 {
		fmt.Fprintf(&b, "; %s", r.describeAccepted())
	}
	for i := range r.Findings {
		f := &r.Findings[i]
		fmt.Fprintf(&b, "\n  %s: %s %s", f.Rule, f.Payment, f.Detail)
	}
	return b.String()
}

func (r *Report) find(rule, payment, format string, args ...any) {
	if r.FindingsByRule == nil {
		r.FindingsByRule = make(map[string]int)
	}
	r.FindingsCount++
	r.FindingsByRule[rule]++
	if len(r.Findings) < findingsKept {
		r.Findings = append(r.Findings, Finding{rule, payment, fmt.Sprintf(format, args...)})
	}
}

// payment is one line of the journal, with what the core and the clients say about it.
type payment struct {
	ID       string `json:"paymentId"`
	Partner  uint32 `json:"partner"`
	State    string `json:"state"`
	Status   string `json:"transactionStatus"`
	Reason   string `json:"reason"`
	Version  uint32 `json:"version"`
	Minor    int64  `json:"minor"`
	Currency string `json:"currency"`
	Granted  int64  `json:"grantedMs"`
	Changed  int64  `json:"changedMs"`
	Accepted int64  `json:"acceptedMs"`
	BookBy   int64  `json:"bookByMs"`
	RRN      string `json:"rrn"`
	Kind     string `json:"kind"`
	Mandate  string `json:"mandateId"`  // of a debit
	Original string `json:"originalId"` // of a refund

	refunded int64  // sum of the refunds that were not rejected
	claimed  string // the idempotency key whose answer named it
	debits   int    // bookings that were not reversed; a refund's are credits
	moved    int    // including reversed ones
	hooked   bool
	promised bool   // a client was told that it is accepted
	versions []Told // one for each version
	last     uint32 // last version from the API
}

func (p *payment) final() bool {
	return p.Status == "ACSC" || p.Status == "RJCT" || p.Status == "CANC"
}

type reference struct {
	Reference string `json:"reference"`
	Payment   string `json:"paymentId"`
	Minor     int64  `json:"debitedMinor"`
	Currency  string `json:"currency"`
	Status    string `json:"status"`
	Reversed  bool   `json:"reversed"`
	Debits    int    `json:"debits"`
	Code      string `json:"code"`
	RefundOf  string `json:"refundOf"`
	Refunded  int64  `json:"refundedMinor"`
	Refunds   int    `json:"refunds"`
}

type sums struct {
	References      int  `json:"references"`
	Debited         int  `json:"debited"` // including those that were reversed
	Reversed        int  `json:"reversed"`
	Refunded        int  `json:"refunded"` // likewise
	RefundsReversed int  `json:"refundsReversed"`
	Balanced        bool `json:"balanced"`
	Currencies      map[string]struct {
		Clearing int64 `json:"clearingMinor"`
		Total    int64 `json:"totalMinor"`
	} `json:"currencies"`
}

// Check compares the inputs. It returns an error only if it cannot read an input. Contradictions are in the report.
func Check(in Input) (*Report, error) {
	r := &Report{Told: len(in.Told), Findings: []Finding{}}
	mandates, err := readMandates(in.Mandates)
	if err != nil {
		return nil, fmt.Errorf("audit: the journal's mandates: %w", err)
	}
	var s sums
	if in.Ledger != nil {
		if err := json.UnmarshalRead(in.Ledger, &s); err != nil {
			return nil, fmt.Errorf("audit: the core's ledger: %w", err)
		}
	}
	standing := make(map[string]int64) // by currency
	if err := inParts(in, func(part Input) error { return r.compare(part, mandates, standing) }); err != nil {
		return nil, err
	}
	if in.Ledger != nil {
		r.balance(&s, standing)
	}
	r.revocations(mandates, in.Express.Revocations)
	return r, nil
}

// compare checks the payments of one part, and adds what the core has booked for them to standing.
func (r *Report) compare(in Input, mandates map[string]*mandate, standing map[string]int64) error {
	all := make(map[string]*payment)
	var listed []*payment           // in the journal's order, so that equal inputs give equal reports
	idOf := make(map[string]string) // by reference
	err := lines(in.Payments, func(p *payment) {
		if all[p.ID] != nil {
			r.find(WentBack, p.ID, "is in the journal twice")
			return
		}
		all[p.ID], idOf[p.RRN], listed = p, p.ID, append(listed, p)
	})
	if err != nil {
		return fmt.Errorf("audit: the journal's payments: %w", err)
	}
	err = lines(in.References, func(f *reference) {
		if f.Payment == "" { // most dialects do not carry the payment's ID
			f.Payment = idOf[f.Reference]
		}
		r.reference(all, standing, f)
	})
	if err != nil {
		return fmt.Errorf("audit: the core's references: %w", err)
	}
	for i := range in.Told {
		r.told(all, &in.Told[i])
	}
	for _, p := range listed {
		r.payment(p, &in)
		r.acceptance(p, &in)
	}
	r.debits(listed, mandates)
	r.refunds(listed, all)
	r.keys(listed)
	r.requests(listed, all, &in.Express)
	return nil
}

// lines decodes NDJSON, one value per line.
func lines[T any](from io.Reader, f func(*T)) error {
	if from == nil {
		return nil
	}
	decoder := jsontext.NewDecoder(from)
	for n := 1; ; n++ {
		v := new(T)
		if err := json.UnmarshalDecode(decoder, v); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}
		f(v)
	}
}

// reference processes one line of the core's references.
func (r *Report) reference(all map[string]*payment, standing map[string]int64, f *reference) {
	r.References++
	// A refund's postings and amount are in fields of their own.
	postings, minor, booked := f.Debits+f.Refunds, f.Minor+f.Refunded, "debited"
	stands := postings > 0 && !f.Reversed
	switch {
	case stands && f.Refunds > 0:
		r.Credited++
		standing[f.Currency] -= minor
		booked = "credited"
	case stands:
		r.Debited++
		standing[f.Currency] += minor
	}
	p := all[f.Payment]
	if p == nil {
		if stands {
			r.find(Charged, f.Payment, "the core %s %d %s with reference %s, but the payment is not in the journal", booked, minor, f.Currency, f.Reference)
		}
		return
	}
	p.moved += postings
	if postings > 1 {
		r.find(DoubleDebit, p.ID, "reference %s was %s %d times", f.Reference, booked, postings)
	}
	r.direction(p, all[p.Original], f)
	if f.Reference != p.RRN {
		r.find(DoubleDebit, p.ID, "the core has reference %s, the journal has %q", f.Reference, p.RRN)
	}
	if !stands {
		return
	}
	p.debits += postings
	if minor != p.Minor || f.Currency != p.Currency {
		r.find(DoubleDebit, p.ID, "%d %s were %s instead of %d %s", minor, f.Currency, booked, p.Minor, p.Currency)
	}
}

func (r *Report) balance(s *sums, standing map[string]int64) {
	if !s.Balanced {
		r.find(Unbalanced, "", "the core says that its books do not balance")
	}
	if s.References != r.References || s.Debited-s.Reversed != r.Debited {
		r.find(Unbalanced, "", "the ledger counts %d references and %d debits, but its list has %d and %d: was the core still working?", s.References, s.Debited-s.Reversed, r.References, r.Debited)
	}
	if s.Refunded-s.RefundsReversed != r.Credited {
		r.find(Unbalanced, "", "the ledger counts %d refunds, but its list has %d: was the core still working?", s.Refunded-s.RefundsReversed, r.Credited)
	}
	for currency, c := range s.Currencies {
		if c.Total != 0 {
			r.find(Unbalanced, "", "postings in %s add up to %d", currency, c.Total)
		}
		if c.Clearing != standing[currency] {
			r.find(Unbalanced, "", "the clearing account has %d %s, but the debits that stand, less the refunds, add up to %d", c.Clearing, currency, standing[currency])
		}
	}
}

// told processes one piece of information that a client received.
func (r *Report) told(all map[string]*payment, t *Told) {
	p := all[t.Payment]
	if p == nil {
		if t.Status != "PDNG" || t.Version != 0 { // after a create in doubt, the payment may not exist
			r.find(Lost, t.Payment, "a client was told %s, but the payment is not in the journal", t.Status)
		}
		return
	}
	final := t.Status == "ACSC" || t.Status == "RJCT" || t.Status == "CANC"
	switch {
	case t.Status == statusAccepted:
		p.promised = true
	case t.Status == Refused:
		if p.Status == "ACSC" || p.debits > 0 {
			r.find(Charged, p.ID, "the customer was told that nothing was charged, but the payment was debited")
		}
	case final && t.Status != p.Status:
		r.find(WentBack, p.ID, "a client was told the final status %s, but the journal has %s (%s)", t.Status, p.Status, p.State)
	}
	if t.Version == 0 {
		return
	}
	if t.Version > p.Version {
		r.find(Lost, p.ID, "a client was told version %d, but the journal has version %d", t.Version, p.Version)
	} else if t.Version == p.Version && t.Status != p.Status {
		r.find(WentBack, p.ID, "a client was told that version %d is %s, but it is %s", t.Version, t.Status, p.Status)
	}
	if t.Source == ByAPI {
		if t.Version < p.last {
			r.find(WentBack, p.ID, "a client was told version %d after version %d", t.Version, p.last)
		}
		p.last = max(p.last, t.Version)
	}
	if t.Source == ByWebhook && t.Version == p.Version {
		p.hooked = true
	}
	for i := range p.versions {
		if v := &p.versions[i]; v.Version == t.Version {
			if v.Status != t.Status {
				r.find(WentBack, p.ID, "clients were told that version %d is %s and that it is %s", t.Version, v.Status, t.Status)
			}
			return
		}
	}
	p.versions = append(p.versions, *t)
}

// payment checks one payment after all inputs were read.
func (r *Report) payment(p *payment, in *Input) {
	r.Payments++
	if p.debits > 1 || p.moved > 1 {
		r.find(DoubleDebit, p.ID, "%d debits were not reversed, %d were made", p.debits, p.moved)
	}
	if p.final() && p.Granted > 0 {
		r.LongestMs = max(r.LongestMs, p.Changed-p.Granted)
	}
	state, booked := p.State, "debited"
	if p.Kind == kindRefund {
		booked = "credited"
	}
	if p.Reason == "resolved-by-operator" { // the core's book must bear the decision out like any other outcome
		r.ByOperator++
		state += " by an operator"
	}
	switch p.State {
	case "settled":
		r.Settled++
		if p.debits == 0 && in.References != nil {
			r.find(Lost, p.ID, "%s, but not %s at the core", state, booked)
		}
	case "received":
		if p.Status == statusAccepted {
			r.Unresolved++
		} else {
			r.Received++
		}
	case "rejected", "expired", "cancelled":
		if p.Reason == "restored" && p.debits > 0 {
			r.Unresolved++
			r.find(Unresolved, p.ID, "open at a restore and debited at the core, but not settled")
			break
		}
		r.NotCharged++
		if p.Reason == "reversed" {
			r.Reversed++
		}
	default:
		r.Unresolved++
		r.find(Unresolved, p.ID, "still %s", p.State)
	}
	if p.State != "settled" && p.debits > 0 && p.final() || p.State == "received" && p.debits > 0 {
		r.find(Charged, p.ID, "%s, but %s at the core", state, booked)
	}
	if in.Webhooks && p.final() && !p.hooked && !p.endedAtOnce() {
		r.find(Untold, p.ID, "no webhook was sent for version %d, %s", p.Version, p.Status)
	}
}
