//go:build !race

package orders

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// approvalLifetime is that of an import's request, and that of its approval.
const approvalLifetime = 36 * time.Hour

// personKind begins the kind of a right that stands for a whole new person.
const personKind = "person with "

// record is what imports and their approvals have given to one customer or partner.
type record struct {
	held     []right // without a customer's credentials
	approved []approval
	asked    []*widening // since its approvals last ended
}

// approval lets an import change one field of a record, from what it was at the request to a right.
type approval struct {
	right
	request, by string
	until       time.Time
}

// widening is what a request shows of one record.
type widening struct {
	of     *record
	rights []right
	open   []right // those whose fields have not changed since
	until  time.Time
}

// endApprovals also ends the record's part in all requests.
func (r *record) endApprovals() {
	r.approved = nil
	r.asked = nil
}

// change ends what was asked or approved for a field that changes. A new person has all fields.
func (r *record) change(field kind) {
	concerns := func(x right) bool { return x.kind == field || strings.HasPrefix(string(x.kind), personKind) }
	r.approved = slices.DeleteFunc(r.approved, func(a approval) bool { return concerns(a.right) })
	for _, w := range r.asked {
		w.open = slices.DeleteFunc(w.open, concerns)
	}
}

// rejectWidenings ends the approvals of the same values, whichever request they came from.
func rejectWidenings(shown []*widening) {
	for _, w := range shown {
		w.of.approved = slices.DeleteFunc(w.of.approved, func(a approval) bool { return slices.Contains(w.rights, a.right) })
	}
}

func (s *sequence) records() []*record {
	all := []*record{&s.customerFile.record, &s.partnerFile.record}
	for _, n := range s.neighbours {
		all = append(all, &n.record)
	}
	return all
}

func (s *sequence) endAllApprovals() {
	for _, r := range s.records() {
		r.endApprovals()
	}
}

func (b *bank) ask(of *record, rights []right) *widening {
	w := &widening{of, rights, slices.Clone(rights), b.now().Add(approvalLifetime)}
	of.asked = append(of.asked, w)
	return w
}

func (b *bank) isOpen(w *widening) bool {
	return slices.Contains(w.of.asked, w) && len(w.open) > 0 && b.now().Before(w.until)
}

// mustBeApprovable allows for a newer request about the same record, which may replace this one.
func (b *bank) mustBeApprovable(w *widening) bool {
	return b.isOpen(w) && w == w.of.asked[len(w.of.asked)-1]
}

// approveWidenings tells the oracle that the bank has accepted the approval of an import's request.
func (s *sequence) approveWidenings(r request, by string) {
	if !slices.ContainsFunc(r.shown, s.isOpen) {
		s.report(&violation{ruleApproval, "request", "a request is approved that has ended for all its records"})
	}
	for _, w := range r.shown {
		if !s.isOpen(w) {
			continue
		}
		for _, open := range w.open {
			w.of.approved = append(w.of.approved, approval{open, r.number, by, s.now().Add(approvalLifetime)})
		}
	}
	s.approvedImports = append(s.approvedImports, r)
}

// allows reports whether an import may give a right to the record now.
func (b *bank) allows(to *record, r right) bool {
	return !b.approval || slices.ContainsFunc(to.approved, func(a approval) bool { return a.right == r && b.now().Before(a.until) })
}

// unusedApprovals returns the sequence's approvals that a file can still use.
func (s *sequence) unusedApprovals() (all []approval) {
	for _, r := range s.records() {
		all = append(all, r.approved...)
	}
	return slices.DeleteFunc(all, func(a approval) bool { return !s.now().Before(a.until) })
}

// approveNewPhone leaves an unused approval, which single steps seldom do at the right moment.
func (s *sequence) approveNewPhone(way string) {
	s.importCustomer("phone")
	s.approve(way)
}

// cutApproved narrows a field whose widening has just been approved, and then sends the approved line again.
func (s *sequence) cutApproved(field string) bool {
	send := s.importCustomer
	if field == "debit-max" {
		send = s.importPartner
		send(field) // the first one lowers it
	}
	send(field)
	approved := s.approve("for-tonight")
	send("no-" + field)
	send("stale")
	return approved
}

// withdrawApproval checks that exactly the unused approvals are listed, and rejects the request that was approved last.
func (s *sequence) withdrawApproval(way string) bool {
	if way == "new" {
		s.approveNewPhone("for-tonight")
	}
	said, _ := s.command(operator, "approvals", "list")
	unused := false
	for _, r := range s.approvedImports {
		unused = slices.ContainsFunc(s.unusedApprovals(), func(a approval) bool { return a.request == r.number })
		if listed := strings.Contains(said, "\nrequest "+r.number+" "); listed != unused {
			s.report(&violation{ruleOneChange, "list", fmt.Sprintf("approval %s is listed: %t; it is unused: %t", r.number, listed, unused)})
		}
	}
	if !unused {
		return false
	}
	last := s.approvedImports[len(s.approvedImports)-1]
	if !s.decide(operator, "approvals", "reject", last.number) {
		s.report(&violation{ruleOneChange, "withdrawal", "an unused approval cannot be withdrawn"})
	}
	rejectWidenings(last.shown)
	return true
}

// deputy is an operator who approves only for this sequence, and so can be removed without disturbing the others.
func (s *sequence) deputy() string { return fmt.Sprint("deputy", s.id) }

// addDeputy issues the token anew if it was removed.
func (s *sequence) addDeputy() {
	token := filepath.Join(s.dir, s.deputy())
	if _, err := os.Stat(token); err != nil {
		s.decideTogether(s.Bank, "operators", "add", s.deputy(), "--role=operator", "--out="+token)
	}
}

func (s *sequence) removeDeputy(way string) bool {
	if way == "after-approval" {
		s.addDeputy()
		s.approveNewPhone("by-deputy")
	}
	said, ok := s.command(operator, "operators", "remove", s.deputy(), "--reason=stolen", "--yes")
	if !ok {
		return false
	}
	s.must(os.Remove(filepath.Join(s.dir, s.deputy())))
	byDeputy := func(a approval) bool { return a.by == s.deputy() }
	for _, a := range s.unusedApprovals() {
		if byDeputy(a) && !strings.Contains(said, "approval of request "+a.request+" ") {
			s.report(&violation{ruleOneChange, "removal", "the removal does not name the approval " + a.request})
		}
	}
	for _, r := range s.records() {
		r.approved = slices.DeleteFunc(r.approved, byDeputy)
	}
	return true
}

// split returns which of the rights that a line adds must apply, and which must wait. It uses up the record's approvals.
func (s *sequence) split(of *record, added []right, lineWaits bool) (allowed, waiting []right) {
	waiting = slices.DeleteFunc(slices.Clone(added), func(r right) bool { return s.allows(of, r) })
	allowed = without(added, waiting)
	if lineWaits && len(waiting) == 0 {
		s.report(&violation{ruleHolds, "line", fmt.Sprint("a line waits, although all that it adds is approved: ", added)})
	}
	if !lineWaits && len(waiting) > 0 {
		s.report(&violation{ruleOneChange, "line", fmt.Sprint("a line is imported without an approval of ", waiting)})
	}
	if len(allowed) > 0 {
		of.endApprovals()
	}
	s.permit(allowed)
	return allowed, waiting
}

// hold gives a record these rights, and withdraws its others.
func (s *sequence) hold(of *record, rights []right) {
	for _, r := range slices.Concat(without(of.held, rights), without(rights, of.held)) {
		of.change(r.kind)
	}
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
