package api

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/goccy/go-yaml"

	"netbank/cluster/phrase"
)

// Plan is a contingency plan, as its file and the API have it. What it leaves out is inherited.
type Plan struct {
	Name          string             `json:"name"`
	Description   string             `json:"description,omitempty"`
	Shares        map[string]float64 `json:"shares,omitempty"`
	RedirectShare *float64           `json:"redirectShare,omitempty"`
	Weights       map[string]float64 `json:"weights,omitempty"`
	Closed        []string           `json:"closed,omitempty"`
	Level         string             `json:"level,omitempty"`   // the least
	Workers       uint32             `json:"workers,omitempty"` // the least
	Advice        string             `json:"advice,omitempty"`  // for the capacity feed

	LineWaitMaxSeconds uint32 `json:"lineWaitMaxSeconds,omitempty"`
	// NoticeEn and NoticeZh are shown to waiting customers. A plan has both or neither.
	NoticeEn string `json:"noticeEn,omitempty"`
	NoticeZh string `json:"noticeZh,omitempty"`
}

// YAML returns the plan as a file that ReadPlan reads.
func (p *Plan) YAML() []byte {
	text, _ := json.Marshal(p) // it has no field that can fail
	text, _ = yaml.JSONToYAML(text)
	return text
}

// Plans is the answer of GET /api/v1/plans.
type Plans struct {
	Fence     uint64       `json:"fence"` // must be sent with an activation
	Plans     []ListedPlan `json:"plans"`
	Active    *Activation  `json:"active,omitempty"`
	Scheduled []Activation `json:"scheduled"`
	Pending   *Activation  `json:"pending,omitempty"` // waits for a second operator
	Approval  bool         `json:"approval"`          // every activation needs one
	Base      Settings     `json:"base"`              // what is in force without a plan
}

// ListedPlan is a plan that can be activated.
type ListedPlan struct {
	Plan    Plan     `json:"plan"`
	Shipped bool     `json:"shipped"` // it comes with netbank; storing one under its name replaces it
	After   Settings `json:"after"`   // what would be in force under it
	Effect  []string `json:"effect"`  // the differences from Plans.Base, and their consequences, in sentences

	EffectPhrases []*phrase.Phrase `json:"effectPhrases,omitempty"` // as in Change
}

// Activation is a plan in force for a time.
type Activation struct {
	Number   uint64    `json:"number"`
	Plan     Plan      `json:"plan"`
	Start    time.Time `json:"start"`
	End      time.Time `json:"end"`
	Outage   bool      `json:"outage"` // it stops payments in both channels
	Reason   string    `json:"reason"`
	Operator string    `json:"operator"`
	Approver string    `json:"approver,omitempty"`
	After    Settings  `json:"after"`             // what is in force under it
	Request  uint64    `json:"request,omitempty"` // its number in Approvals, while it waits
}

// Settings are all that a plan can change.
type Settings struct {
	Policy  Policy `json:"policy"`
	Level   string `json:"level"`
	Seats   int    `json:"seats"` // the most calls inside the core at that level
	Workers uint32 `json:"workers"`
	Advice  string `json:"advice,omitempty"` // missing: it follows from the load
}

// Named returns the plan with a name, or nil.
func (all *Plans) Named(name string) *ListedPlan {
	if i := slices.IndexFunc(all.Plans, func(p ListedPlan) bool { return p.Plan.Name == name }); i >= 0 {
		return &all.Plans[i]
	}
	return nil
}

// Activations returns the active, the scheduled and the proposed activations, in this order.
func (all *Plans) Activations() (list []Activation) {
	if all.Active != nil {
		list = append(list, *all.Active)
	}
	if list = append(list, all.Scheduled...); all.Pending != nil {
		list = append(list, *all.Pending)
	}
	return list
}

// StateOf says whether an activation is active, scheduled or proposed.
func (all *Plans) StateOf(a *Activation) string {
	switch {
	case all.Active != nil && all.Active.Number == a.Number:
		return "active"
	case all.Pending != nil && all.Pending.Number == a.Number:
		return "proposed"
	}
	return "scheduled"
}

// PlanRequest is the body of POST /api/v1/plans.
type PlanRequest struct {
	Plan   Plan   `json:"plan"`
	Reason string `json:"reason"`
}

// ActivateRequest is the body of POST /api/v1/plans/{plan}/activate.
type ActivateRequest struct {
	Fence      uint64     `json:"fence"`           // Plans.Fence, as last read
	Start      *time.Time `json:"start,omitempty"` // missing: at once
	ForSeconds int64      `json:"forSeconds"`
	Reason     string     `json:"reason"`
	Approval   bool       `json:"approval,omitempty"` // wait for a second operator even if that is not required
}
