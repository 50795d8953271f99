//go:build !race

package orders

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"netbank/bench/flow"
)

// The rules.
const (
	ruleRevoked    = "a revoked credential never pays"
	ruleProtection = "a protection ends only by the act that names it"
	ruleApproval   = "no single operator gains access"
	ruleOnce       = "no key is charged twice"
	ruleAsAsked    = "a request that asks for something else moves no money"
	ruleFinal      = "a final status agrees with the core"
	ruleHolds      = "an approval holds for the record and value that were shown"
	ruleOneChange  = "an approval covers one change, and is listed until it is used or ended"
	ruleWayBack    = "an honest customer can always get back to paying by the steps that netbank prints"
	ruleCodeBound  = "a code pays only what it was sent for, and only while it is valid"
	ruleCodeWorks  = "a code that was sent can be entered"
	ruleMessages   = "a code is sent if and only if the limits allow it"
	ruleFreeze     = "an account is frozen if and only if one proof is right"
	ruleMove       = "only a move that applies changes where a customer signs in"
	ruleReturn     = "a return signs in only the browser that has departed"

	ruleSecondPerson = "a second person at a browser gets nobody's session, and is not frozen unasked"

	ruleStopped  = "an accepted payment that was stopped is never booked"
	ruleBooked   = "an accepted payment that nothing has stopped is booked"
	ruleStands   = "a backlog stands while it is closed or held, or the archive is away"
	ruleOutcome  = "the partner reads how an accepted payment has ended, and no personal cause"
	ruleHotline  = "the hotline sees every payment that waits to be booked, and does not call it unpaid"
	ruleRestored = "a restore leaves an accepted payment in doubt"
)

// right is something that a sign-in or a payment relies on, such as password 2, account 1 or tier 0.
type right struct {
	kind kind
	n    int
}

// violation is a broken rule, and the kind of right or the protection that it concerns.
type violation struct{ rule, subject, detail string }

// protection stops all rights of some kinds.
type protection struct {
	stops []kind
	until time.Time // zero: it does not expire
}

// oracle knows what must not succeed for one customer and one partner.
type oracle struct {
	revoked     map[right]string      // by which act
	protections map[string]protection // by name
	unapproved  map[right]bool        // what one operator has asked for while approval was on
	attempts    map[key][]*violation  // what each attempt would break if it were charged; nil: nothing
	final       map[key]string        // the first final status
	violation   *violation            // the first
}

// forbids returns what it would break if the bank accepted these rights now, or nil.
func (o *oracle) forbids(rights ...right) *violation {
	for _, r := range rights {
		if by, ok := o.revoked[r]; ok {
			return &violation{ruleRevoked, string(r.kind), fmt.Sprintf("%s %d works after %s", r.kind, r.n, by)}
		}
		if o.unapproved[r] {
			return &violation{ruleApproval, string(r.kind), fmt.Sprintf("%s %d works without a second operator", r.kind, r.n)}
		}
		for _, name := range slices.Sorted(maps.Keys(o.protections)) {
			if p := o.protections[name]; slices.Contains(p.stops, r.kind) && (p.until.IsZero() || time.Now().Before(p.until)) {
				return &violation{ruleProtection, name, fmt.Sprintf("nobody has ended %q", name)}
			}
		}
	}
	return nil
}

// accepted notes that the bank has accepted these rights.
func (o *oracle) accepted(rights ...right) { o.report(o.forbids(rights...)) }

// attempt notes that a key is about to be paid with these rights. Whether it is charged, only the core's ledger says.
func (o *oracle) attempt(k key, rights ...right) {
	o.attempts[k] = append(o.attempts[k], o.forbids(rights...))
}

// answered notes the status that a partner is told.
func (o *oracle) answered(k key, status flow.Status) {
	if status.Final() && o.final[k] == "" {
		o.final[k] = status.Status
	}
}

// audit checks how often the core has charged each key.
func (o *oracle) audit(charges map[key]int, reversed map[key]bool) {
	for _, k := range slices.Sorted(maps.Keys(o.attempts)) {
		if charges[k] > 1 {
			o.report(&violation{ruleOnce, "key", fmt.Sprintf("CNY %s was charged %d times", k.amount(), charges[k])})
		} else if charges[k] == 1 && !slices.Contains(o.attempts[k], nil) {
			o.report(o.attempts[k][0])
		} else if status := o.final[k]; status != "" && (status == "ACSC") != (charges[k] == 1 && !reversed[k]) {
			o.report(&violation{ruleFinal, "status", fmt.Sprintf("CNY %s is %s, and was charged %d times", k.amount(), status, charges[k])})
		}
	}
}

func (o *oracle) report(v *violation) {
	if o.violation == nil {
		o.violation = v
	}
}
