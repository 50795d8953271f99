//go:build !race

package orders

import (
	"fmt"
	"slices"
	"time"
)

// approvalLifetime is that of an import's request, and that of its approval.
const approvalLifetime = 36 * time.Hour

// record is what imports and their approvals have given to one customer or partner.
type record struct {
	held     []right             // without a customer's credentials
	approved map[right]time.Time // until when
	asked    []*widening         // since its approvals last ended
}

// widening is what a request shows of one record.
type widening struct {
	of     *record
	rights []right
	until  time.Time
}

// endApprovals also ends the record's part in all requests.
func (r *record) endApprovals() {
	r.approved = nil
	r.asked = nil
}

func (s *sequence) endAllApprovals() {
	s.customerFile.endApprovals()
	s.partnerFile.endApprovals()
	for _, n := range s.neighbours {
		n.endApprovals()
	}
}

func (b *bank) ask(of *record, rights []right) *widening {
	w := &widening{of, rights, b.now().Add(approvalLifetime)}
	of.asked = append(of.asked, w)
	return w
}

func (b *bank) isOpen(w *widening) bool {
	return slices.Contains(w.of.asked, w) && b.now().Before(w.until)
}

// mustBeApprovable allows for a newer request about the same record, which may replace this one.
func (b *bank) mustBeApprovable(w *widening) bool {
	return b.isOpen(w) && w == w.of.asked[len(w.of.asked)-1]
}

// approveWidenings tells the oracle that the bank has accepted the approval of an import's request.
func (s *sequence) approveWidenings(shown []*widening) {
	if !slices.ContainsFunc(shown, s.isOpen) {
		s.report(&violation{ruleApproval, "request", "a request is approved that has ended for all its records"})
	}
	for _, w := range shown {
		if !s.isOpen(w) {
			continue
		}
		if w.of.approved == nil {
			w.of.approved = map[right]time.Time{}
		}
		for _, r := range w.rights {
			w.of.approved[r] = s.now().Add(approvalLifetime)
		}
	}
}

// allows reports whether an import may give a right to the record now.
func (b *bank) allows(to *record, r right) bool {
	return !b.approval || b.now().Before(to.approved[r])
}

// split returns which of the rights that a line adds must apply, and which must wait. It uses up the record's approvals.
func (s *sequence) split(of *record, added []right, lineWaits bool) (allowed, waiting []right) {
	waiting = slices.DeleteFunc(slices.Clone(added), func(r right) bool { return s.allows(of, r) })
	allowed = without(added, waiting)
	if lineWaits && len(waiting) == 0 {
		s.report(&violation{ruleHolds, "line", fmt.Sprint("a line waits, although all that it adds is approved: ", added)})
	}
	if !lineWaits && len(waiting) > 0 {
		s.report(&violation{ruleApproval, "line", fmt.Sprint("a line is imported without an approval of ", waiting)})
	}
	if len(allowed) > 0 {
		of.endApprovals()
	}
	s.permit(allowed)
	return allowed, waiting
}

// hold gives a record these rights, and withdraws its others.
func (s *sequence) hold(of *record, rights []right) {
	for _, r := range without(of.held, rights) {
		s.withdraw(r, r.kind == certificate && len(s.locks) > 0)
	}
	for _, r := range rights {
		s.reinstate(r)
	}
	of.held = rights
}

// heldOf returns the record's first right of a kind, or the zero right.
func (r *record) heldOf(k kind) right {
	for _, held := range r.held {
		if held.kind == k {
			return held
		}
	}
	return right{}
}

func without(rights, others []right) []right {
	return slices.DeleteFunc(slices.Clone(rights), func(r right) bool { return slices.Contains(others, r) })
}
