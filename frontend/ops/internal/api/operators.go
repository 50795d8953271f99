package api

import "time"

// Operators is the answer of GET /api/v1/operators.
type Operators struct {
	Operators []Operator `json:"operators"` // by name
}

// Operator is the holder of a personal token.
type Operator struct {
	Name    string    `json:"name"`
	Role    string    `json:"role"` // operator or support
	Added   time.Time `json:"added"`
	AddedBy string    `json:"addedBy"`
}

// OperatorRequest is the body of POST /api/v1/operators.
type OperatorRequest struct {
	Name   string `json:"name"`
	Role   string `json:"role"`
	Reason string `json:"reason"`
}

// Approvals is the answer of GET /api/v1/approvals.
type Approvals struct {
	Approval bool              `json:"approval"`          // the rule is on
	Guarded  bool              `json:"guarded"`           // adding an operator and ending the rule need approval too
	Imports  bool              `json:"imports,omitempty"` // so do lines of imports that widen access
	Requests []ApprovalRequest `json:"requests"`          // oldest first
	// NewRecords says that new customers and partners need approval too.
	NewRecords bool `json:"newRecords,omitempty"`
	// Unused are the approved requests of imports that a file can still use, oldest first.
	Unused []UnusedApproval `json:"unused,omitempty"`
}

// UnusedApproval is an approved request of an import. Rejecting the request withdraws it.
type UnusedApproval struct {
	Number   uint64    `json:"number"`
	Detail   string    `json:"detail"`
	Operator string    `json:"operator,omitempty"` // missing, like Reason, if an earlier version has stored the approval
	Reason   string    `json:"reason,omitempty"`
	Approver string    `json:"approver"`
	Expires  time.Time `json:"expires"`
}

// ApprovalRuleRequest is the body of POST /api/v1/approvals/on.
type ApprovalRuleRequest struct {
	Reason  string `json:"reason"`
	Imports bool   `json:"imports,omitempty"` // false keeps the setting
	// NewRecords is Imports, also for new customers and partners. False keeps the setting.
	NewRecords bool `json:"newRecords,omitempty"`
}

// ApprovalRequest is a change that waits for a second operator.
type ApprovalRequest struct {
	Number     uint64    `json:"number"`
	Verb       string    `json:"verb"`
	Detail     string    `json:"detail,omitempty"`
	Operator   string    `json:"operator"`
	Reason     string    `json:"reason"`
	Expires    time.Time `json:"expires"`
	MayApprove bool      `json:"mayApprove"` // the caller
}
