//go:build !race

package orders

import (
	"fmt"
	"slices"
	"strings"
)

// Names of protections. A block or a partner's lock is named by its reason.
const (
	frozen         = "frozen by the customer"
	wrongPasswords = "lock after wrong passwords"
	wrongCodes     = "lock after wrong codes"
	ownBlock       = "court-order" // by the operator who also unblocks and recovers
	ownLock        = "stolen-key"  // likewise
)

func (s *sequence) block(reason string) bool {
	who := support
	if reason == ownBlock {
		who = operator
	}
	_, ok := s.command(who, "customers", "block", s.username(), "--reason="+reason, "--yes")
	if ok && !slices.Contains(s.blocks, reason) {
		s.addBlock(reason)
		for _, r := range slices.Concat(s.issued[resetCode], s.issued[supportCode]) {
			if waits := s.unapproved[r]; !waits || who != operator { // the requester may block while a recovery waits
				s.revoke(r)
			}
		}
	}
	return ok
}

func (s *sequence) addBlock(name string) {
	s.protect(&s.customerFile.record, &s.blocks, name, customerAccess)
	s.endSessions()
}

func (s *sequence) lockPartner(reason string) bool {
	who := approver
	if reason == ownLock {
		who = operator
	}
	_, ok := s.command(who, "partners", "lock", fmt.Sprint(s.id), "--reason="+reason, "--yes")
	if ok {
		s.protect(&s.partnerFile.record, &s.locks, reason, partnerAccess)
		s.distrust(certificate)
		s.revokeAll(confirmation)
		s.stopAccepted(ruleStopped, "lock", endLocked)
	}
	return ok
}

func (s *sequence) protect(of *record, list *[]string, name string, stops right) {
	if !slices.Contains(*list, name) {
		*list = append(*list, name)
		of.endApprovals()
	}
	s.protections[name] = protection{stops: []kind{stops.kind}}
}

func (s *sequence) end(name string) {
	if slices.Contains(s.blocks, name) {
		s.revokeAll(ticket)
	}
	named := func(n string) bool { return n == name }
	s.blocks, s.locks = slices.DeleteFunc(s.blocks, named), slices.DeleteFunc(s.locks, named)
	delete(s.protections, name)
}

// onlyOr returns the protection that a command without a number may end, or "".
func onlyOr(preferred string, names []string) string {
	switch {
	case len(names) == 1:
		return names[0]
	case slices.Contains(names, preferred):
		return preferred
	}
	return ""
}

func (s *sequence) unblock(way string) bool {
	return s.lift(way, s.blocks, ownBlock, "customers", s.username(), "block")
}

func (s *sequence) unlockPartner(way string) bool {
	return s.lift(way, s.locks, ownLock, "partners", fmt.Sprint(s.id), "lock")
}

// lift ends a customer's block or a partner's lock.
func (s *sequence) lift(way string, names []string, own, group, whose, noun string) bool {
	if len(names) == 0 {
		return false
	}
	if slices.Contains(names, recovered) && !slices.Contains(names, own) { // the same operator has placed it
		own = recovered
	}
	args, name := []string{group, "un" + noun, whose}, onlyOr(own, names)
	if way != "unnamed" {
		name = names[pick(way, len(names))]
		args = append(args, fmt.Sprintf("--%s=%d", noun, s.numberOf(name, group+"/"+whose)))
	}
	said, ok := s.command(operator, append(args, "--reason=test", "--yes")...)
	if ok && group == ofCustomers && len(names) == 1 {
		s.checkUnblockWarns(said)
	}
	if ok {
		s.end(name)
	}
	return ok
}

// numberOf looks up a block or a lock in the operator API.
func (s *sequence) numberOf(name, path string) int {
	var shown struct {
		Blocks, Locks []struct {
			Number int
			Reason string
		}
	}
	s.must(s.Client(s.Token).Get(s.T.Context(), s.Demo.Operator.URL+"/api/v1/"+path, &shown))
	for _, p := range slices.Concat(shown.Blocks, shown.Locks) {
		if strings.HasPrefix(p.Reason, name) {
			return p.Number
		}
	}
	s.report(&violation{ruleProtection, name, fmt.Sprintf("%q is no longer listed", name)})
	return 1
}

func (s *sequence) unlock(who string) bool {
	_, ok := s.command(who, "customers", "unlock", s.username(), "--reason=test")
	if ok && who == support {
		delete(s.protections, wrongPasswords)
	} else if ok {
		s.endLockOuts()
	}
	return ok
}

func (s *sequence) endLockOuts() {
	delete(s.protections, wrongPasswords)
	delete(s.protections, wrongCodes)
}

func (s *sequence) endProtections(string) bool {
	for range len(s.blocks) {
		s.unblock("oldest")
	}
	for range len(s.locks) {
		s.unlockPartner("oldest")
	}
	if len(s.protections) > 0 {
		s.unlock(operator)
	}
	return len(s.protections) == 0
}
