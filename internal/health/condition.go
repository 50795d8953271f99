package health

import (
	"slices"
	"strconv"

	"netbank/cluster/phrase"
)

// Code names a row of the table. Alerts and scripts use it, so a released code stays.
type Code string

// Severity says whether somebody must act.
type Severity string

// The severities.
const (
	Note    Severity = "note"    // good to know, or an operator's own choice
	Warning Severity = "warning" // an alert fires if it lasts
)

// Scope says what a condition is about.
type Scope string

// The scopes.
const (
	Node    Scope = "node"    // one node, which reports its warnings to the leader
	Cluster Scope = "cluster" // the whole bank; other nodes repeat what the leader finds
)

// Condition is a row of the table that applies now.
type Condition struct {
	Code     Code           `json:"code"`
	Severity Severity       `json:"severity"`
	Scope    Scope          `json:"scope"`
	Node     uint32         `json:"node,omitempty"`    // that has reported it, if that is not the one that was asked
	Text     string         `json:"text"`              // what is wrong, and the remedy
	Command  string         `json:"command,omitempty"` // that may help
	Phrase   *phrase.Phrase `json:"phrase,omitempty"`  // of Text
}

// New returns the condition of a new phrase; see phrase.New.
func New(key string, args ...any) Condition { return Of(phrase.New(key, args...)) }

// Of returns the condition that a phrase tells of. If no row has the phrase, as with one of another version, its code is Other.
func Of(p *phrase.Phrase) Condition {
	switch {
	case p.Is(KeyNodeWarns):
		return reported(p, Other)
	case p.Is(KeyNodeNotReady):
		return reported(p, CheckFailed)
	}
	return As(codeOf(p, Other), p)
}

// OfCheck is Of for what a check of readiness has found.
func OfCheck(p *phrase.Phrase) Condition { return As(codeOf(p, CheckFailed), p) }

// All applies Of to each phrase.
func All(phrases []*phrase.Phrase) (all []Condition) {
	for _, p := range phrases {
		all = append(all, Of(p))
	}
	return all
}

// As returns the condition with a code of the table, whatever its phrase is.
func As(code Code, p *phrase.Phrase) Condition {
	row := table[slices.IndexFunc(table, func(r Row) bool { return r.Code == code })]
	return Condition{Code: code, Severity: row.Severity, Scope: row.Scope, Text: p.String(), Phrase: p}
}

// Keys of the phrases that repeat what another node has reported: "n" is the node, and "text" its phrase.
const (
	KeyNodeWarns    = "advice.node-warns"
	KeyNodeNotReady = "advice.node-not-ready"
)

func reported(p *phrase.Phrase, fallback Code) Condition {
	c := As(codeOf(p, fallback), p)
	node, _ := strconv.ParseUint(p.Args["n"].String(), 10, 32)
	c.Node = uint32(node)
	return c
}

// codeOf looks a phrase up. A list counts as its first part, and a phrase around the argument "text" as that.
func codeOf(p *phrase.Phrase, fallback Code) Code {
	if p == nil {
		return fallback
	}
	for _, row := range table {
		if slices.Contains(row.Phrases, p.Key) {
			return row.Code
		}
	}
	if len(p.Parts) > 0 {
		return codeOf(p.Parts[0], fallback)
	}
	return codeOf(p.Args["text"], fallback)
}

// Phrases returns the phrases of the conditions with a scope.
func Phrases(all []Condition, scope Scope) (phrases []*phrase.Phrase) {
	for _, c := range all {
		if c.Scope == scope {
			phrases = append(phrases, c.Phrase)
		}
	}
	return phrases
}

// With returns the conditions of a severity.
func With(all []Condition, severity Severity) []Condition {
	return slices.DeleteFunc(slices.Clone(all), func(c Condition) bool { return c.Severity != severity })
}
