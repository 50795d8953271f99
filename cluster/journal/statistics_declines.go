package journal

// DeclinesKept is how many of the core's latest declines a Machine remembers.
const DeclinesKept = 1024

// Decline is a payment that the core has declined.
type Decline struct {
	At       Millis
	Partner  PartnerID
	Customer CustomerID
	Code     string // field 39
}

// declineLog is a ring of the latest declines. It is no part of the state: no command reads it, and no snapshot has it.
type declineLog struct {
	entries [DeclinesKept]struct {
		at       Millis
		partner  PartnerID
		customer CustomerID
		code     short[[2]byte]
	}
	added uint64
}

func (l *declineLog) add(r *paymentRecord) {
	e := &l.entries[l.added%DeclinesKept]
	e.at, e.partner, e.customer, e.code = r.changed, r.partner, r.customer, r.response
	l.added++
}

// Declines returns those of the last DeclinesKept declines that came after a time, newest first.
func (s Statistics) Declines(after Millis) (all []Decline) {
	l := &s.m.declines
	for back := range min(l.added, DeclinesKept) {
		e := &l.entries[(l.added-1-back)%DeclinesKept]
		if e.at <= after {
			break
		}
		all = append(all, Decline{e.at, e.partner, e.customer, string(e.code.chars[:e.code.length])})
	}
	return all
}

// InDoubt returns how many payments are in doubt or being reversed.
func (s Statistics) InDoubt() int {
	return int(s.m.open.byState[StateInDoubt] + s.m.open.byState[StateReversing])
}
