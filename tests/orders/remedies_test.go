//go:build !race

package orders

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// listedMax is how many customers with a revoked phone number the status names.
const listedMax = 10

var (
	printedCommand    = regexp.MustCompile("netbank ((?:customers|partners) [^`\n]+)")
	printedWord       = regexp.MustCompile(`"[^"]*"|\S+`)
	printedProtection = regexp.MustCompile(`(?m)^b?locked .* by [^:]+: (.*) \((b?lock) (\d+)\)`)
)

// commandIn returns the arguments of the first printed command that has a part, with its placeholders filled in, or nil.
func (s *sequence) commandIn(said, part string) (args []string) {
	fill := strings.NewReplacer("NUMBER", s.values[s.ownPhone()], "TEXT", "called back", `"`, "")
	for _, found := range printedCommand.FindAllStringSubmatch(said, -1) {
		if strings.Contains(found[1], part) {
			for _, word := range printedWord.FindAllString(found[1], -1) {
				args = append(args, fill.Replace(word))
			}
			break
		}
	}
	return args
}

// ownPhone returns the phone that the person with the id really has, whatever a faulty file says.
func (s *sequence) ownPhone() right { return s.ownPhones[s.customerFile.applied.person] }

func (s *sequence) phoneCommandIn(said string) []string {
	return s.commandIn(said, fmt.Sprintf("--id %d --phone-only", s.id))
}

// checkWarning checks that an import lists the customer if its line changes the phone to a revoked one, and not without a change.
func (s *sequence) checkWarning(l customerLine, o *outcome) {
	number := l.credentials[phoneField]
	changed := number != s.customerFile.sent.credentials[phoneField]
	revoked := s.revoked[number] != "" && !s.withdrawn[number]
	named := s.phoneCommandIn(o.warnings) != nil
	if changed && revoked && !named {
		s.report(&violation{ruleWayBack, "warning", "a line changes the phone to a revoked one, and the import prints no command"})
	}
	if named && !changed && !s.phoneWaits && !s.listed {
		s.report(&violation{ruleWayBack, "false alarm", "a line that keeps its phone lists the customer"})
	}
	s.listed = s.listed || named
	s.phoneWaits = o.waits && strings.Contains(o.widens, "new phone")
}

// readStatus returns the command that the status prints for this customer, or nil.
func (s *sequence) readStatus() []string {
	said, _ := s.command(operator, "status")
	args := s.phoneCommandIn(said)
	named := args != nil
	crowdedOut := !named && strings.Count(said, "--phone-only") >= listedMax
	if named != s.listed && !crowdedOut {
		s.report(&violation{ruleWayBack, "status", fmt.Sprintf("the status lists the customer: %t; it should: %t", named, s.listed)})
	}
	return args
}

func (s *sequence) decidePhone(way string) bool {
	s.readStatus()
	args := []string{"customers", "recover", s.username(), "--phone-only", "--reason=test"}
	if way == "keep-phone" {
		return s.setPhone(args, right{})
	}
	return s.setPhone(append(args, "--phone="+s.values[s.ownPhone()]), s.ownPhone())
}

// setPhone runs a recovery with --phone-only. The zero right keeps the present number.
func (s *sequence) setPhone(args []string, number right) bool {
	said, ok := s.command(operator, append(args, "--yes")...)
	if !ok {
		if s.listed && number.n != 0 {
			s.report(&violation{ruleWayBack, "--phone-only", "--phone-only is refused for a listed customer"})
		}
		return false
	}
	set := func() {
		if !s.listed {
			s.report(&violation{ruleApproval, "--phone-only", "--phone-only works for a customer who is not listed"})
		}
		if number.n != 0 {
			s.endSessions()
			s.recoverPhone(number)
		}
		s.listed = false
		s.customerFile.endApprovals()
	}
	if s.awaits(said, request{approved: set}) {
		return true
	}
	if s.approval {
		s.report(&violation{ruleApproval, "--phone-only", "--phone-only needs no second operator"})
	}
	set()
	return true
}

// recoverPhone notes that operators have set a number, which may be a revoked one.
func (s *sequence) recoverPhone(number right) {
	s.replace(number)
	delete(s.revoked, number)
	delete(s.withdrawn, number)
	delete(s.unapproved, number)
	s.ownPhones[s.customerFile.applied.person] = number
	s.listed = false
}

// getBack has a customer who cannot pay call the bank. Its staff know the customer's own phone number, and correct their
// files. Beyond that, they do only what netbank prints.
func (s *sequence) getBack(string) bool {
	if !s.listed && s.payWithOwnPhone() {
		return true
	}
	s.helpPartner()
	s.helpCustomer()
	if s.payWithOwnPhone() {
		return true
	}
	subject := "payment"
	if said, _ := s.command(operator, "hold", "show"); strings.Contains(said, "held after a restore") {
		subject = "hold" // or shrinking would keep a restore and drop its reconciliation
	}
	s.report(&violation{ruleWayBack, subject, "the customer cannot pay with the own phone"})
	return false
}

func (s *sequence) payWithOwnPhone() bool {
	if s.current[phone] != s.ownPhone() { // spares one of the hour's ten codes
		return false
	}
	if s.isForbidden(noDailyLimit) {
		s.setDailyLimit("none")
	}
	before := s.codesAt(s.ownPhone())
	_, ok := s.signIn(s.firstFactor())
	return ok && s.payOrder(s.newOrder(small), s.ownPhone()) && s.codesAt(s.ownPhone()) > before
}

func (s *sequence) codesAt(number right) (codes int) {
	texts, _ := s.Gateway.Texts(s.values[number])
	for _, text := range texts {
		if sentCode.MatchString(text) {
			codes++
		}
	}
	return codes
}

// withApproval does something, and if that prints a request, has it approved and repeats what must be repeated.
func (s *sequence) withApproval(do func()) {
	before := s.requestsMade
	do()
	if s.requestsMade > before {
		s.approve("newest")
	}
}

// endShown ends the blocks or locks that a record shows, by their printed numbers, and returns what was shown.
func (s *sequence) endShown(group, whose string) string {
	said, _ := s.command(operator, group, "show", whose)
	for _, found := range printedProtection.FindAllStringSubmatch(said, -1) {
		reason, noun, number := found[1], found[2], found[3]
		if strings.HasPrefix(reason, frozen) {
			reason = frozen
		}
		if strings.Contains(reason, "reset the password at the identity provider") {
			reason = recovered
			s.resetAtProvider("")
		}
		if s.decide(operator, group, "un"+noun, whose, "--"+noun, number) {
			s.end(reason)
		}
	}
	return said
}

func (s *sequence) helpPartner() {
	if strings.Contains(s.endShown(ofPartners, fmt.Sprint(s.id)), "it is locked out") {
		s.withApproval(func() { s.importPartner("replaced") })
	}
}

func (s *sequence) helpCustomer() {
	if args := s.commandIn(s.endShown(ofCustomers, s.username()), "unlock"); args != nil {
		if _, ok := s.command(operator, args...); ok {
			s.endLockOuts()
		}
	}
	warnings := s.correctFile()
	args := s.phoneCommandIn(warnings)
	if s.listed {
		if printed := s.readStatus(); printed != nil {
			args = printed
		}
	}
	if args != nil {
		s.withApproval(func() { s.setPhone(args, s.ownPhone()) })
	} else if args = s.commandIn(linesWith(warnings, "the phone"), "recover"); args != nil {
		s.recoverAndReset(append(args, s.username(), "--phone="+s.values[s.ownPhone()], "--reason=test"), s.ownPhone())
	}
	if s.firstFactor().n == 0 {
		s.helpWithPassword()
	}
}

// correctFile imports the present line with the customer's own phone, or if that is rejected, the last one that was taken.
func (s *sequence) correctFile() (warnings string) {
	f := &s.customerFile
	s.withApproval(func() { s.importCustomer("own-phone") })
	if f.outcome.rejected {
		f.present = f.applied
		f.present.samePerson = ""
		s.withApproval(func() { s.importCustomer("own-phone") })
	}
	return f.outcome.warnings
}

func (s *sequence) helpWithPassword() {
	said, ok := s.askForSupportCode()
	if ok {
		s.resetWithSupportCode(string(phone))
	} else if args := s.commandIn(said, "recover"); args != nil {
		s.recoverAndReset(args)
	}
}

func (s *sequence) recoverAndReset(args []string, factors ...right) {
	s.withApproval(func() { s.runRecovery(slices.Concat(args, []string{"--yes"}), factors, right{kind: mandate}, "") })
	if s.byProvider {
		s.endShown(ofCustomers, s.username())
		return
	}
	s.resetPassword("code")
}
