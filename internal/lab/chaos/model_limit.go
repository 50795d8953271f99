package chaos

import (
	"fmt"
	"maps"
	"slices"

	"github.com/anishathalye/porcupine"
)

// Reasons for which the journal rejects a debit or a refund without asking the core, as partners are told them.
const (
	notInForce    = "mandate-not-in-force"
	singleLimit   = "single-limit"
	periodLimit   = "period-limit"
	notRefundable = "not-refundable"
	refundLimit   = "refund-limit"
)

// granted reports whether the answer shows a payment that was counted against its limit. A grant and a rejection by the
// journal both have version 1, and only a grant leads to a later one.
func (o Operation) granted() bool { return o.Version > 1 || o.Version == 1 && o.Status != rejected }

// allowance is the state of the second model: what may be taken under one mandate, or refunded of one payment. The load
// gives its mandates a weekly limit from the consent, so that no period ends during a run.
type allowance struct {
	consented, revoked bool
	inactive           bool   // the mandate needs activation, and has not had it
	used               int64  // certainly counted
	unknown            int64  // may be counted
	held               uint64 // a bit for each payment that was granted and is yet to be released
}

// effect is what one or several operations did to an allowance, at some moment of its interval.
type effect struct {
	Operation
	bit     uint64 // in allowance.held; 0 unless the payment was rejected after its grant
	release bool   // this is that rejection
}

func limitModel() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return allowance{} },
		Step: func(state, input, _ any) (bool, any) {
			next, ok := state.(allowance).step(input.(effect))
			return ok, next
		},
		DescribeState: func(state any) string { return fmt.Sprintf("%+v", state.(allowance)) },
	}
}

func (a allowance) step(e effect) (allowance, bool) {
	switch {
	case e.Kind == Consent:
		a.consented = true
	case e.Kind == AskActivation:
		a.inactive = true
	case e.Kind == Activate:
		a.inactive = false
		return a, e.Return == Never || a.consented && !a.revoked
	case e.Kind == Revoke:
		a.revoked = true
	case e.Kind == ReadMandate && e.Status == cancelled:
		return a, a.revoked
	case e.Kind == ReadMandate:
		return a, !a.revoked && a.inForce() == (e.Status == inForce)
	case e.release:
		held := a.held&e.bit != 0
		a.used, a.held = a.used-e.Minor, a.held&^e.bit
		return a, held
	case e.Version == 0:
		a.unknown += e.Minor
	default:
		a.held |= e.bit
		return a.decide(e.Operation)
	}
	return a, true
}

func (a allowance) inForce() bool { return a.consented && !a.inactive && !a.revoked }

// decide is the journal's decision on a debit or a refund (BoundConsent).
func (a allowance) decide(o Operation) (allowance, bool) {
	open, closed, over := a.inForce(), notInForce, periodLimit
	if o.Kind == Refund {
		open, closed, over = o.Limit > 0, notRefundable, refundLimit
	}
	switch {
	case !open:
		return a, !o.granted() && o.Reason == closed
	case o.Kind == Debit && o.Minor > o.Max:
		return a, !o.granted() && o.Reason == singleLimit
	case o.Kind == Debit && o.Reason == bankLimit: // that sum is over several mandates; see overBankLimit
		return a, !o.granted() && a.used+o.Minor <= o.Limit
	case !o.granted():
		return a, o.Reason == over && a.used+a.unknown+o.Minor > o.Limit
	case o.Status == settled || o.Status == rejected:
		a.used += o.Minor
		return a, a.used <= o.Limit
	}
	a.unknown += o.Minor // nobody has seen its end, so it may have been released
	return a, a.used+o.Minor <= o.Limit
}

// byParent groups the operations by mandate or original.
func byParent(all []Operation) [][]Operation {
	groups := make(map[string][]Operation)
	for _, o := range all {
		if o.Parent != "" {
			groups[o.Parent] = append(groups[o.Parent], o)
		}
	}
	parts := make([][]Operation, 0, len(groups))
	for _, parent := range slices.Sorted(maps.Keys(groups)) {
		parts = append(parts, groups[parent])
	}
	return parts
}

// effects converts the operations of one parent for porcupine. All calls with one key are one decision, between the
// first call and the first answer; so are all consents, activations and revocations. That keeps the search short.
func effects(part []Operation) []porcupine.Operation {
	var converted []porcupine.Operation
	add := func(e effect, call, ret int64) {
		converted = append(converted, porcupine.Operation{ClientId: e.Client, Input: e, Call: call, Return: ret})
	}
	type subject struct {
		kind Kind
		key  string
	}
	var order []subject
	merged, released := make(map[subject]*Operation), make(map[string]int64)
	for _, o := range part {
		if o.Kind == ReadMandate {
			add(effect{Operation: o}, o.Call, o.Return)
			continue
		}
		if o.Status == NotFound { // a matter for the model of the payment
			continue
		}
		s := subject{o.Kind, ""}
		if o.Key != "" {
			s = subject{"", o.Key}
		}
		m := merged[s]
		if m == nil {
			m = new(o)
			merged[s], order = m, append(order, s)
		}
		if o.Kind != Read {
			m.Kind, m.Minor, m.Limit, m.Max = o.Kind, o.Minor, o.Limit, o.Max
		}
		m.Call, m.Return = min(m.Call, o.Call), min(m.Return, o.Return)
		if o.Version > m.Version {
			m.Status, m.Version, m.Reason = o.Status, o.Version, o.Reason
		}
		if at, known := released[o.Key]; o.Status == rejected && o.granted() && (!known || o.Return < at) {
			released[o.Key] = o.Return
		}
	}
	bit := uint64(1)
	for _, s := range order {
		m := *merged[s]
		if s.key != "" && m.Version == 0 {
			m.Return = m.Call // it may count at any later time, so it counts as unknown at once
		}
		switch at, ok := released[s.key]; {
		case ok && bit != 0:
			add(effect{Operation: m, bit: bit}, m.Call, m.Return)
			add(effect{Operation: m, bit: bit, release: true}, m.Call, at)
			bit <<= 1
		case ok: // there is no bit left, so its end counts as unseen
			m.Status = inDoubt
			fallthrough
		default:
			add(effect{Operation: m}, m.Call, m.Return)
		}
	}
	return converted
}
