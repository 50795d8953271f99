package verdict

import "slices"

// Local is what a node knows by itself, also while nobody tries to pay.
type Local struct {
	Held    bool     // debits and refunds are refused after a restore
	Closed  []string // the classes that its gate refuses because an operator or a plan has closed them
	Missing []uint32 // the coordinators that it cannot reach, if the others are no quorum
}

// Complete returns the verdict for operators, which never calls a bank good that is held or closed. It replaces what an
// earlier call has added.
func (v Verdict) Complete(l Local) Verdict {
	v = v.ForPartners()
	v.judged = new(v)
	if v.Cause == NoLeader && len(l.Missing) > 0 {
		v.Cause = NoQuorum
		v.Nodes = l.Missing
	}
	if v.Level != Good {
		return v
	}
	closed := slices.IndexFunc(l.Closed, func(class string) bool { return class == "confirm" || class == "sign-in" })
	switch {
	case closed >= 0: // the leader's next verdict tells whether payments still flow
		v.Finding = Finding{Level: Degraded, Cause: ClassClosed, Name: l.Closed[closed]}
		v.Since = v.At
	case l.Held:
		v.Finding = Finding{Level: Degraded, Cause: Held}
	}
	return v
}

// ForPartners returns the verdict without what Complete has added. A hold that refuses nobody must not keep partners away.
func (v Verdict) ForPartners() Verdict {
	if v.judged != nil {
		return *v.judged
	}
	return v
}
