package api

import "time"

// Partner is one line of an import of partners.
type Partner struct {
	ID               uint32   `json:"id"`
	Name             string   `json:"name"`
	Fingerprints     []string `json:"fingerprints"` // SHA-256 of the client certificates, hexadecimal
	RedirectURIs     []string `json:"redirectURIs"`
	NotificationURIs []string `json:"notificationURIs"`
	OpenPaymentsMax  uint32   `json:"openPaymentsMax"`
	CreatesPerSecond uint32   `json:"createsPerSecond"`
	PollsPerSecond   uint32   `json:"pollsPerSecond"`
	DebitMax         []Amount `json:"debitMax,omitempty"`        // the largest debit under a mandate, by currency; none: no mandates
	DebitsPerSecond  uint32   `json:"debitsPerSecond,omitempty"` // debits and refunds, for the whole cluster
	WebhookSecret    string   `json:"webhookSecret,omitempty"`   // for signatures v1: whsec_ and base64
	// RequireActivation makes each new mandate await the partner's activation, whatever the request says. nil keeps the setting.
	RequireActivation *bool `json:"requireActivation,omitempty"`
	// WebhookEvents is "all" or "final". Empty keeps the setting.
	WebhookEvents string `json:"webhookEvents,omitempty"`
	// WebhookSignatures is "both" (v1a, and v1 if there is a secret) or "symmetric" (only v1; it needs WebhookSecret). Empty means "both".
	WebhookSignatures string `json:"webhookSignatures,omitempty"`
}

// Amount is a sum of money, written as in the partner API.
type Amount struct {
	Currency string `json:"currency"`
	Amount   string `json:"amount"` // decimal, such as 1000.00
}

// PartnerList is the answer of GET /api/v1/partners.
type PartnerList struct {
	Partners []PartnerState `json:"partners"` // by id
}

// PartnerState is a partner's settings and how it is doing: the answer of GET /api/v1/partners/{partner}.
type PartnerState struct {
	ID           uint32   `json:"id"`
	Name         string   `json:"name"`
	Fingerprints []string `json:"fingerprints"` // none: the partner is locked out
	// The addresses lack their queries, which may be secret.
	RedirectURIs     []string `json:"redirectURIs"`
	NotificationURIs []string `json:"notificationURIs"`
	OpenPaymentsMax  uint32   `json:"openPaymentsMax"`  // the default, if none is set
	CreatesPerSecond uint32   `json:"createsPerSecond"` // 0: the node's default
	PollsPerSecond   uint32   `json:"pollsPerSecond"`   // 0: the node's default
	DebitsPerSecond  uint32   `json:"debitsPerSecond"`  // the default, if none is set
	DebitMax         []Amount `json:"debitMax,omitempty"`
	// RequireActivation says that each new mandate awaits the partner's activation.
	RequireActivation bool `json:"requireActivation,omitempty"`
	// WebhookEvents is "final" if the partner is told of final states only; otherwise empty.
	WebhookEvents string `json:"webhookEvents,omitempty"`
	// WebhookSignatures is "symmetric" if its webhooks have only the signature v1; otherwise empty.
	WebhookSignatures string `json:"webhookSignatures,omitempty"`

	Lock         *PartnerLock  `json:"lock,omitempty"`  // the newest; missing: not locked
	Locks        []PartnerLock `json:"locks,omitempty"` // oldest first
	OpenPayments int           `json:"openPayments"`
	Webhooks     WebhookState  `json:"webhooks"`
	LastDay      Outcomes      `json:"lastDay"`
}

// EachLock returns Locks, or the one Lock in the answer of a node that keeps no list.
func (p *PartnerState) EachLock() []PartnerLock {
	if p.Locks == nil && p.Lock != nil {
		return []PartnerLock{*p.Lock}
	}
	return p.Locks
}

// PartnerLock says who has locked a partner, when and why.
type PartnerLock struct {
	Since    time.Time `json:"since"`
	Operator string    `json:"operator"`
	Reason   string    `json:"reason"`
	Number   uint64    `json:"number,omitempty"` // in Locks
}

// WebhookState says whether a partner's webhooks get through.
type WebhookState struct {
	Waiting    int       `json:"waiting"`
	Oldest     time.Time `json:"oldest,omitzero"`      // since when one waits
	Disabled   bool      `json:"disabled,omitempty"`   // none is sent until an operator resumes them
	Suppressed int       `json:"suppressed,omitempty"` // addresses that get none for an hour, after a 410
	HasSecret  bool      `json:"hasSecret,omitempty"`  // they have the signature v1
}

// Outcomes counts a partner's payments, debits and refunds since a moment.
type Outcomes struct {
	Since     time.Time `json:"since,omitzero"` // missing: nothing is counted yet
	Created   uint64    `json:"created"`
	Settled   uint64    `json:"settled"`
	Technical uint64    `json:"technical"`
	HeldUp    uint64    `json:"heldUp"`
	Business  uint64    `json:"business"`
	Abandoned uint64    `json:"abandoned"`
	Refusals  uint64    `json:"refusals"`
	// BankSuccess is the share of the settled among settled, technical and held up; missing: there are none.
	BankSuccess *float64 `json:"bankSuccess,omitempty"`
}

// WebhookLog is the answer of GET /api/v1/partners/{partner}/webhooks. It has the attempts of the node that answers.
type WebhookLog struct {
	Since    time.Time        `json:"since"`    // when that node was started
	Attempts []WebhookAttempt `json:"attempts"` // newest first
}

// WebhookAttempt is one attempt to deliver a webhook.
type WebhookAttempt struct {
	At         time.Time `json:"at"`
	Kind       string    `json:"kind"` // payment or mandate
	ID         string    `json:"id"`
	Version    uint32    `json:"version"`
	Status     string    `json:"status"` // that the webhook tells of
	Server     string    `json:"server,omitempty"`
	Result     string    `json:"result"`           // a webhook.Result
	Answer     int       `json:"answer,omitempty"` // the HTTP status
	Error      string    `json:"error,omitempty"`  // why there was no answer
	DurationMs int64     `json:"durationMs"`
}

// ResendRequest is the body of POST /api/v1/partners/{partner}/webhooks/resend.
type ResendRequest struct {
	ID     string `json:"id"` // of a payment or a mandate
	Reason string `json:"reason"`
}

// ResumeRequest is the body of POST /api/v1/partners/{partner}/webhooks/resume.
type ResumeRequest struct {
	Reason string `json:"reason"`
}
