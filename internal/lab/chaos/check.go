package chaos

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// checkTimeout bounds the search for one payment. A payment has about ten operations, so the search normally takes
// microseconds.
const checkTimeout = 10 * time.Second

// violationsKept is how many violations are reported in full.
const violationsKept = 20

// Violation is a payment whose history is impossible if the bank keeps its promises.
type Violation struct {
	Key    string
	Parent string // instead of Key: the mandate or original whose limit was not kept
	What   string
	// Operations are those of the payment, without those that the violation does not need.
	Operations []Operation
}

// String describes the violation in a few lines.
func (v Violation) String() string {
	var b strings.Builder
	switch {
	case v.Parent != "":
		fmt.Fprintf(&b, "payments under %s: %s", v.Parent, v.What)
	case v.Key != "":
		fmt.Fprintf(&b, "payment %s: %s", v.Key, v.What)
	default:
		b.WriteString(v.What)
	}
	for _, o := range v.Operations {
		fmt.Fprintf(&b, "\n    %s", o)
	}
	return b.String()
}

// Verdict is the result of a check.
type Verdict struct {
	Operations   int
	Payments     int
	Limits       int // mandates, and payments with refunds
	Unknown      int // operations without a certain answer
	Inconclusive int // payments for which the search took too long
	Count        int // of violations
	Violations   []Violation
}

// OK reports whether there are no violations.
func (v *Verdict) OK() bool { return v.Count == 0 && v.Inconclusive == 0 }

// String describes the verdict in a few lines.
func (v *Verdict) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "history: %d operations on %d payments and %d limits, %d without a certain answer; %d violations, %d payments inconclusive", v.Operations, v.Payments, v.Limits, v.Unknown, v.Count, v.Inconclusive)
	for _, one := range v.Violations {
		fmt.Fprintf(&b, "\n  %s", one)
	}
	return b.String()
}

// Check compares a history with the sequential model of a payment, payment by payment: there must be one order in which
// each operation took effect between its call and its answer, or at any time after its call if it had no answer. Then
// it does the same with the model of a limit, for each mandate and each payment with refunds.
func Check(all []Operation, rules Rules) *Verdict {
	v := &Verdict{Operations: len(all)}
	for _, o := range all {
		if o.Return == Never {
			v.Unknown++
		}
	}
	m := model(rules)
	for _, part := range partition(all) {
		v.Payments++
		switch porcupine.CheckOperationsTimeout(m, operations(part), checkTimeout) {
		case porcupine.Unknown:
			v.Inconclusive++
		case porcupine.Illegal:
			v.add(Violation{What: "no order of these operations explains the answers", Operations: shrink(m, slices.Clone(part))})
		}
	}
	for _, part := range byParent(all) {
		v.Limits++
		switch checkLimit(part) {
		case porcupine.Unknown:
			v.Inconclusive++
		case porcupine.Illegal:
			v.add(Violation{Parent: part[0].Parent, What: "no order of these operations explains what was granted", Operations: shrinkLimit(part)})
		}
	}
	for _, one := range slices.Concat(backwards(all), despiteLocks(all), overBankLimit(all)) {
		v.add(one)
	}
	return v
}

func (v *Verdict) add(one Violation) {
	v.Count++
	if len(v.Violations) >= violationsKept {
		return
	}
	for _, o := range one.Operations {
		if o.Key != "" && one.Parent == "" {
			one.Key = o.Key
		}
	}
	slices.SortStableFunc(one.Operations, func(a, b Operation) int { return cmp.Compare(a.Call, b.Call) })
	v.Violations = append(v.Violations, one)
}

// shrink removes operations that the violation does not need. It removes only reads, refusals and ends of sessions,
// which can rule out an order but never permit one. The least informative are removed first.
func shrink(m porcupine.Model, all []Operation) []Operation {
	removable := func(o Operation) bool {
		return o.Kind == Read || o.Kind == SignOut || o.Kind == SignInAgain || o.Kind == Confirm && o.Status == Refused
	}
	for again := true; again; {
		again = false
		for i := len(all) - 1; i >= 0; i-- {
			if !removable(all[i]) {
				continue
			}
			without := slices.Delete(slices.Clone(all), i, i+1)
			if porcupine.CheckOperationsTimeout(m, operations(without), checkTimeout) == porcupine.Illegal {
				all, again = without, true
			}
		}
	}
	return all
}

func checkLimit(part []Operation) porcupine.CheckResult {
	return porcupine.CheckOperationsTimeout(limitModel(), effects(part), checkTimeout)
}

// shrinkLimit removes the keys that a violation of a limit does not need: first the rejected ones. A key that may have
// been counted stays for as long as a rejection is left that it could explain.
func shrinkLimit(part []Operation) []Operation {
	turnedDown := func(o Operation) bool { return o.Version > 0 && !o.granted() }
	try := func(remove func(Operation) bool) {
		if without := slices.DeleteFunc(slices.Clone(part), remove); checkLimit(without) == porcupine.Illegal {
			part = without
		}
	}
	try(func(o Operation) bool { return o.Kind == ReadMandate })
	for _, rejections := range []bool{true, false} {
		if !rejections && slices.ContainsFunc(part, turnedDown) {
			break
		}
		for _, one := range slices.Backward(slices.Clone(part)) {
			if one.Key != "" && one.Kind != Read && turnedDown(one) == rejections {
				try(func(o Operation) bool { return o.Key == one.Key })
			}
		}
	}
	return part
}

// backwards finds reads at one process of a node that show an earlier version than a read that had been answered there
// before they were sent. A node may be behind others, but never behind itself.
func backwards(all []Operation) []Violation {
	type place struct {
		key        string
		node, life int
	}
	reads := make(map[place][]Operation)
	for _, o := range all {
		if o.Kind == Read && o.Version > 0 && o.Return != Never {
			at := place{o.Key, o.Node, o.Life}
			reads[at] = append(reads[at], o)
		}
	}
	var found []Violation
	for _, list := range reads {
		byCall, byReturn := slices.Clone(list), slices.Clone(list)
		slices.SortFunc(byCall, func(a, b Operation) int { return cmp.Compare(a.Call, b.Call) })
		slices.SortFunc(byReturn, func(a, b Operation) int { return cmp.Compare(a.Return, b.Return) })
		var newest Operation
		next := 0
		for _, o := range byCall {
			for ; next < len(byReturn) && byReturn[next].Return < o.Call; next++ {
				if byReturn[next].Version > newest.Version {
					newest = byReturn[next]
				}
			}
			if o.Version < newest.Version {
				found = append(found, Violation{What: "one node went back", Operations: []Operation{newest, o}})
				break
			}
		}
	}
	slices.SortFunc(found, func(a, b Violation) int { return cmp.Compare(a.Operations[0].Key, b.Operations[0].Key) })
	return found
}
