//go:build !race

package orders

import (
	"bytes"
	"fmt"
	"strconv"
)

// housemate is a customer of the provider who uses the browsers of all sequences, and never asks for a freeze.
const housemate = 99

// secondPersons are further users of the provider, with the ids that it names for them. The bank does not know the visitor.
var secondPersons = map[string]uint64{"housemate": housemate, "visitor": 98}

func (b *bank) importHousemate() {
	line := fmt.Sprintf(`{"id":%d,"username":"housemate","name":"Bo","reservedMessage":"sun","phone":"+8613900000099","signIn":"provider"}`, housemate)
	b.Operate(0, []string{ofCustomers, "import", b.File("housemate.jsonl", line)})
}

// secondPerson has somebody else sign in at a form of the provider that the customer has left in a browser.
func (s *sequence) secondPerson(way string) bool {
	switch way {
	case "frozen":
		t := s.depart(toFreeze)
		return s.freezeByTrip(t) && s.returnAs("housemate", t)
	case "unfinished":
		return s.returnAs("housemate", s.depart(toFreeze))
	}
	first := s.depart("/provider")
	left := first
	if way == "other-tab" {
		left = s.departIn(first.browser, "/provider")
	}
	before := s.signedIn
	if !s.authenticateAt(first, s.current[providerPassword]) || !s.comeBackFrom(first) {
		return false
	}
	s.signedIn = before // this browser is about to lose the customer's session
	if way == "visitor" {
		return s.returnAs("visitor", left)
	}
	return s.returnAs("housemate", left)
}

// returnAs ends a trip as another user, who must neither see the customer's pages nor be frozen.
func (s *sequence) returnAs(username string, t *trip) bool {
	if !s.sendForm(t, username, "any") {
		return false
	}
	t.browser.open(t.back)
	t.browser.open("/payments")
	if bytes.Contains(t.browser.page.Body, []byte("Wang")) {
		s.report(&violation{ruleSecondPerson, "session", "the " + username + " sees the customer's payments"})
	}
	said, _ := s.command(operator, ofCustomers, "show", "--id", strconv.Itoa(housemate))
	if printedProtection.MatchString(said) {
		s.report(&violation{ruleSecondPerson, "freeze", "the housemate is frozen"})
	}
	return true
}
