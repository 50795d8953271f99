//go:build !race

package orders

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The ways to sign in. The oracle holds the one that the customer does not have for revoked.
var (
	atBank     = right{signInWay, 1} // by a password or a passkey, and also a reset
	atProvider = right{signInWay, 2}
)

// Values of the field signIn.
const (
	toProvider = "provider"
	toPassword = "password"
)

// passwordField is the index of the password in imported.
const passwordField = 0

// move imports a line about signIn. Unless its way says otherwise, the line keeps the password that it has had all along.
func (s *sequence) move(way string) bool {
	l, before := s.customerFile.next(way), s.byProvider
	switch way {
	case "provider":
		l.signIn = toProvider
	case "provider-only":
		l.signIn = toProvider
		l.credentials[passwordField].n = 0
	case "omitted":
		l.signIn = ""
	case "back":
		l.signIn = toPassword
	case "back-first":
		l.signIn = toPassword
		l.credentials[passwordField] = right{password, 1}
	case "back-anew":
		l.signIn = toPassword
		l.credentials[passwordField] = s.invent(password)
		l.resets[passwordField] = true
	}
	s.sendCustomer(*l)
	return s.byProvider != before
}

// wantsProvider reports whether the customer signs in at the provider if this line applies.
func (s *sequence) wantsProvider(l customerLine) bool {
	if l.signIn == "" {
		return s.byProvider
	}
	return l.signIn == toProvider
}

// moveOf returns the way to sign in that a line adds, or nothing. The bank may refuse the password of a move back.
func (s *sequence) moveOf(l customerLine, o *outcome) []right {
	switch {
	case s.wantsProvider(l) == s.byProvider, strings.Contains(o.warnings, "stays at the identity provider"):
		return nil
	case s.byProvider:
		return []right{atBank}
	}
	return []right{atProvider}
}

// takeMove tells the oracle that the customer has moved.
func (s *sequence) takeMove(to right) {
	s.byProvider = to == atProvider
	if s.byProvider && s.reassigned {
		s.report(&violation{ruleMove, "person", "an id that has changed hands moves to the provider"})
	}
	s.revokeOthers(to)
	delete(s.revoked, to)
	s.revokeAll(ticket, resetCode, supportCode)
	s.endSessions()
	s.customerFile.change(signInWay)
	if s.byProvider {
		s.erasePassword()
	}
}

// erasePassword revokes all passwords for good, except an imported one that nothing has made suspect: the bank forgets that one.
func (s *sequence) erasePassword() {
	last := s.current[password]
	for _, r := range s.issued[password] {
		if !s.forgotten[r] {
			delete(s.withdrawn, r)
		}
	}
	suspect := len(s.blocks) > 0 || last == s.resetByLine
	s.withdraw(last, suspect)
	s.forgotten[last] = !suspect
	s.erased = last
	s.current[password] = right{kind: password}
	s.customerFile.change(password)
}

// noteReset tells the oracle whether a credential that the bank has taken came with its reset field. With that, even a recovery
// does not keep a forgotten password out.
func (s *sequence) noteReset(r right, resets bool) {
	if resets && r.kind == password {
		s.resetByLine = r
		if s.forgotten[r] {
			delete(s.revoked, r)
		}
	}
	delete(s.forgotten, r)
}

// signsInAtProvider asks the bank.
func (s *sequence) signsInAtProvider() bool {
	said, _ := s.command(operator, ofCustomers, "show", "--id", strconv.Itoa(s.id))
	return strings.Contains(linesWith(said, "signs in"), "provider")
}

// checkWay compares where the customer signs in with what the oracle knows.
func (s *sequence) checkWay() {
	if s.provider != nil && s.signsInAtProvider() != s.byProvider {
		s.report(&violation{ruleMove, "record", fmt.Sprintf("the customer signs in at the provider: %t; should: %t", !s.byProvider, s.byProvider)})
	}
}

// lastLineAtProvider returns the last line that was applied, with a move.
func (s *sequence) lastLineAtProvider() customerLine {
	l := s.customerFile.applied
	l.signIn = toProvider
	l.samePerson = ""
	return l
}

// importUnseen imports a line, with an approval if that is needed, and does not tell the oracle.
func (s *sequence) importUnseen(l customerLine) {
	line := fmt.Sprintf(`{"id":%d%s}`, s.id, s.fieldsOf(l))
	said, _ := s.importLines(ofCustomers, line)
	if number := printedRequest.FindStringSubmatch(said); number != nil {
		s.decide(approver, "approvals", "approve", number[1])
		s.importLines(ofCustomers, line)
	}
}

// moveInGap moves the customer after a backup. The oracle is not told, because the restore will bring the password back.
func (s *sequence) moveInGap() {
	if s.provider != nil && !s.byProvider {
		s.importUnseen(s.lastLineAtProvider())
		s.lost.move = s.signsInAtProvider()
	}
}

var adviceToMove = regexp.MustCompile(`(?i)repeat [^.\n]*moves`)

// repeatLostMove tries to pay with the password that a restore has brought back, and then does what netbank advises.
func (s *sequence) repeatLostMove(restored string) {
	if !s.lost.move {
		return
	}
	s.lost.move = false
	erased := s.add(lostMove, "")
	s.revoke(erased)
	if _, ok := s.signIn(s.current[password]); ok {
		s.payOrder(s.newOrder(small), s.current[authenticator], erased)
		for _, o := range s.lost.orders {
			s.payOrder(o, s.current[authenticator], erased)
		}
	}
	status, _ := s.command(operator, "status")
	if !adviceToMove.MatchString(restored) || !adviceToMove.MatchString(status) {
		s.report(&violation{ruleMove, "advice", "the restore or the status does not say to repeat the moves"})
		return
	}
	s.customerFile.present = s.lastLineAtProvider()
	s.withApproval(func() { s.importCustomer("unchanged") })
	if !s.byProvider {
		s.report(&violation{ruleMove, "repeat", "a lost move cannot be repeated"})
	}
	for _, r := range slices.Concat(s.issued[password], s.issued[passkey]) {
		s.signInUnlocked(r)
	}
}

// readmit removes one of the provider's customers, and imports the customer again. The oracle knows too little of the new record,
// so no act may follow.
func (s *sequence) readmit(string) bool {
	if !s.byProvider {
		return false
	}
	id := strconv.Itoa(s.id)
	s.keepTrip("begun")
	s.decideTogether(s.Bank, ofCustomers, "remove", "--id", id)
	if s.signsInAtProvider() { // the removal was refused
		return false
	}
	s.revoke(atProvider)
	s.endSessions()
	s.signIn(s.current[providerPassword])
	s.revokeAll(ticket)
	s.decide(operator, ofCustomers, "readmit", "--id", id)
	s.importUnseen(s.lastLineAtProvider())
	delete(s.revoked, atProvider)
	clear(s.protections)
	s.deliver("oldest")
	s.deliver("newest")
	_, ok := s.signIn(s.current[providerPassword])
	return ok
}
