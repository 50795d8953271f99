package api

import (
	"slices"
	"time"

	"netbank/cluster/phrase"
)

// Change is the answer of a request that changes the cluster.
type Change struct {
	Verb   string   `json:"verb"`
	DryRun bool     `json:"dryRun"` // nothing was changed
	Effect []string `json:"effect"` // what it does, in sentences, as foreseen by the node that was asked
	// EffectPhrases is parallel to Effect. A warning has the key phrase.KeyWarning.
	EffectPhrases []*phrase.Phrase `json:"effectPhrases,omitempty"`
	// Recovery has the secrets for a customer who was recovered, or was issued a reset code.
	Recovery *Recovery `json:"recovery,omitempty"`
	// Token is the join token or the personal token: one line, a secret. Expires is when a join token becomes invalid.
	Token   string     `json:"token,omitempty"`
	Expires *time.Time `json:"expires,omitempty"`
	// Waits says that the effect comes only when a second operator approves. Request is the number to approve; 0 in a dry run.
	Waits   bool   `json:"waits,omitempty"`
	Request uint64 `json:"request,omitempty"`
	// NoEffect says that the act changes nothing, or nothing that customers would notice at present. Effect says why.
	NoEffect bool `json:"noEffect,omitempty"`
}

// Say adds a sentence to the effect.
func (c *Change) Say(sentence *phrase.Phrase) {
	c.Effect, c.EffectPhrases = append(c.Effect, sentence.Text), append(slices.Clip(c.EffectPhrases), sentence)
}

// ReasonRequest is the body of a request that needs nothing but a reason.
type ReasonRequest struct {
	Reason string `json:"reason"`
}

// Warning begins the sentences of a Change's effect that an operator must not miss.
const Warning = "Warning: "

// Audit is the answer of GET /api/v1/audit.
type Audit struct {
	Acts []Act `json:"acts"` // oldest first
}

// Act is an audit event.
type Act struct {
	Number   uint64     `json:"number"`
	At       time.Time  `json:"at"`
	Verb     string     `json:"verb"`
	Operator string     `json:"operator,omitempty"`
	Approver string     `json:"approver,omitempty"`
	Reason   string     `json:"reason,omitempty"`
	Detail   string     `json:"detail,omitempty"`
	Node     uint32     `json:"node,omitempty"`
	From     uint32     `json:"from"`
	To       uint32     `json:"to"`
	Until    *time.Time `json:"until,omitempty"`
}
