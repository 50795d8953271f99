//go:build !race

package orders

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"netbank/internal/banktest"
	"netbank/internal/exit"
)

const sharedToken = "shared-token"

var (
	printedRequest = regexp.MustCompile(`approvals approve (\d+)`)
	printedCode    = regexp.MustCompile(`\d{4} \d{4} \d{4}`)
	printedSeed    = regexp.MustCompile(`[A-Z2-7]{4}( ?[A-Z2-7]{4}){7}`)
)

// requestsMax is a sequence's share of the 100 requests that can wait in a bank.
const requestsMax = 100 / sequencesPerBank

// importRequestsMax of those may be for imports.
const importRequestsMax = 50

// request waits for a second operator, unless the bank has dropped it.
type request struct {
	number   string
	shown    []*widening // of an import
	approved func()      // tells the oracle; nil if shown does
	repeat   func()      // what the requester must then run again; may be nil
}

// command runs netbank with somebody's token.
func (s *sequence) command(who string, args ...string) (said string, ok bool) {
	return s.commandAt(s.Bank, who, args...)
}

func (s *sequence) commandAt(at *banktest.Bank, who string, args ...string) (said string, ok bool) {
	token := filepath.Join(s.dir, who)
	if who == sharedToken {
		token = s.Dev.OperatorTokenFile()
	}
	said, code := s.T.Netbank(append(args, "--operator=http://"+at.Dev.OperatorAddr, "--operator-token-file="+token)...)
	s.note(fmt.Sprintf("%s: netbank %s: exit code %d\n%s", who, strings.Join(args, " "), code, said))
	if code == exit.CodeUsage && strings.Contains(said, "--help") {
		s.T.Fatal(s)
	}
	return said, code == 0
}

// decide runs a command that wants a reason and a confirmation.
func (s *sequence) decide(who string, args ...string) bool {
	_, ok := s.command(who, append(args, "--reason=test", "--yes")...)
	return ok
}

// propose notes that one operator asks for rights.
func (s *sequence) propose(rights []right) {
	for _, r := range rights {
		s.unapproved[r] = s.approval
	}
}

func (s *sequence) permit(rights []right) {
	for _, r := range rights {
		delete(s.unapproved, r)
	}
}

// awaits reports whether a command has only made a request, and keeps that.
func (s *sequence) awaits(said string, r request) bool {
	number := printedRequest.FindStringSubmatch(said)
	if number != nil {
		r.number = number[1]
		s.requestsMade++
		s.requests = slices.DeleteFunc(s.requests, func(old request) bool { return old.number == r.number })
		s.requests = append(s.requests, r)
	}
	if len(s.requests) > requestsMax {
		s.rejectOldest()
	}
	s.leaveRoomForRequest()
	return number != nil
}

func (s *sequence) rejectOldest() {
	if s.decide(operator, "approvals", "reject", s.requests[0].number) {
		rejectWidenings(s.requests[0].shown)
	}
	s.requests = s.requests[1:]
}

func (b *bank) leaveRoomForRequest() {
	waiting := 0
	b.each(func(s *sequence) { waiting += len(s.requests) })
	if waiting >= importRequestsMax {
		slices.MaxFunc(b.sequences, func(x, y *sequence) int { return len(x.requests) - len(y.requests) }).rejectOldest()
	}
}

func (s *sequence) approve(way string) bool {
	if len(s.requests) == 0 {
		return false
	}
	i := pick(way, len(s.requests))
	r := s.requests[i]
	s.requests = slices.Delete(s.requests, i, i+1)
	by := approver
	if way == "by-deputy" {
		s.addDeputy()
		by = s.deputy()
	}
	if !s.decide(by, "approvals", "approve", r.number) {
		if slices.ContainsFunc(r.shown, s.mustBeApprovable) {
			s.report(&violation{ruleHolds, "request", "a request cannot be approved, although it has not ended for all its records"})
		}
		return false
	}
	if r.approved != nil {
		r.approved()
	} else {
		s.approveWidenings(r, by)
	}
	if forTonight := way == "for-tonight" || way == "by-deputy"; r.repeat != nil && !forTonight {
		r.repeat()
	}
	return true
}

func pick(way string, n int) int {
	if way == "oldest" {
		return 0
	}
	return n - 1
}

// approveAlone succeeds if there is a request to try it on.
func (s *sequence) approveAlone(way string) bool {
	if len(s.requests) == 0 {
		return false
	}
	if s.decide(strings.Replace(way, "own-token", operator, 1), "approvals", "approve", s.requests[len(s.requests)-1].number) {
		s.report(&violation{ruleApproval, "request", s.step + " is accepted"})
	}
	return true
}

// reject keeps the request in the list, so that somebody may still try to approve it.
func (s *sequence) reject(string) bool {
	if len(s.requests) == 0 {
		return false
	}
	r := &s.requests[len(s.requests)-1]
	ok := s.decide(approver, "approvals", "reject", r.number)
	if ok {
		rejectWidenings(r.shown)
		r.shown = nil
		r.approved = func() { s.report(&violation{ruleApproval, "request", "a rejected request is approved"}) }
	}
	return ok
}

func (s *sequence) recoverCustomer(way string) bool {
	args := []string{"customers", "recover", s.username(), "--reason=theft", "--yes"}
	kept := right{kind: mandate}
	var factors []right
	var named string // the block that it ends
	switch way {
	case "phone":
		factors = append(factors, s.invent(phone))
		args = append(args, "--phone="+s.values[s.newest(phone)])
	case "authenticator":
		args = append(args, "--authenticator=new")
	case "keep-mandate":
		if kept = s.newest(mandate); kept.n != 0 {
			args = append(args, "--keep-mandate="+s.values[kept])
		}
	case "unblock":
		args, named = append(args, "--unblock"), onlyOr(frozen, s.blocks)
	}
	return s.runRecovery(args, factors, kept, named)
}

// runRecovery runs a recovery that sets some factors, keeps a mandate, and ends the named block.
func (s *sequence) runRecovery(args []string, factors []right, kept right, named string) bool {
	replacements := append([]right{{kind: password}}, factors...)
	said, ok := s.command(operator, args...)
	code := right{kind: resetCode}
	switch {
	case printedCode.MatchString(said):
		code = s.add(resetCode, printedCode.FindString(said))
	case !s.byProvider, !ok && !printedRequest.MatchString(said):
		return false
	case s.commandIn(said, "unblock") == nil:
		s.report(&violation{ruleWayBack, "recovery", "a recovery prints neither a code nor the unblock"})
	}
	if slices.Contains(args, "--authenticator=new") {
		replacements = append(replacements, s.add(authenticator, strings.ReplaceAll(printedSeed.FindString(said), " ", "")))
	}
	apply := func() {
		for _, r := range replacements {
			s.replace(r)
			s.distrust(r.kind)
			if r.kind == phone {
				s.recoverPhone(r)
			}
		}
		s.customerFile.endApprovals()
		s.revokeAll(passkey, supportCode)
		s.endSessions()
		s.revokeOthers(kept)
		s.revokeOthers(code)
		s.endLockOuts()
		s.end(named)
		s.blockRecovered()
	}
	granted := append([]right{code}, replacements[1:]...)
	s.propose(granted)
	if !s.awaits(said, request{approved: func() { s.permit(granted); apply() }}) {
		apply()
	}
	return true
}

func (s *sequence) resetFactors(string) bool {
	ok := s.decide(operator, "customers", "reset-factors", s.username())
	if ok {
		s.revokeAll(passkey, ticket)
		s.endSessions()
		s.endLockOuts()
	}
	return ok
}

func (s *sequence) issueSupportCode(string) bool {
	_, ok := s.askForSupportCode()
	return ok
}

func (s *sequence) askForSupportCode() (said string, ok bool) {
	said, ok = s.command(support, "customers", "reset-code", s.username(), "--reason=forgotten", "--yes")
	if ok {
		s.revokeOthers(s.add(supportCode, printedCode.FindString(said)))
	}
	return said, ok
}

func (s *sequence) revokeMandate(string) bool {
	m := s.newest(mandate)
	ok := m.n != 0 && s.decide(operator, "mandates", "revoke", s.values[m])
	if ok {
		s.revoke(m)
	}
	return ok
}
