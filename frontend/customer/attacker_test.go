package customer

import (
	"fmt"
	"maps"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// multiNode is a bank whose journal is used by four nodes, each with its own pages, sessions and memory.
type multiNode struct {
	*fixture
	nodes []*fixture
}

func withNodes(t *testing.T, test func(*testing.T, *multiNode)) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		test(t, &multiNode{h, []*fixture{h, h.another(), h.another(), h.another()}})
	})
}

// at returns the same browser at another node.
func (v *browser) at(node *fixture) *browser {
	return &browser{h: node, cookies: maps.Clone(v.cookies), header: v.header}
}

// paid checks how often the core has been told to debit in all.
func (a *multiNode) paid(what string, want int) {
	a.t.Helper()
	debits, sent := a.bank.Core.Debits(), map[journal.PaymentID]int{}
	for _, d := range debits {
		if sent[d.Payment]++; sent[d.Payment] > 1 {
			a.t.Errorf("%s: payment %s was sent %d times", what, d.Payment, sent[d.Payment])
		}
	}
	if total := len(debits); total != want {
		a.t.Errorf("%s: the core was told to debit %d times, want %d", what, total, want)
	}
}

// everywhere calls do at all nodes at once, several times.
func (a *multiNode) everywhere(times int, do func(node *fixture, n int)) {
	var all sync.WaitGroup
	for i, node := range a.nodes {
		for n := range times {
			all.Go(func() { do(node, i*times+n) })
		}
	}
	all.Wait()
}

func TestAttacker_GuessingPasswordsAtManyNodesAtOnceGetsNothing(t *testing.T) {
	withNodes(t, func(t *testing.T, a *multiNode) {
		_, link := a.pay()
		owner := a.browser()
		owner.toPaid(link)
		_, next := a.pay()
		var in sync.Map
		a.everywhere(6, func(node *fixture, n int) {
			v := node.browser()
			v.send("POST", stepOf(next, "sign-in"), form("username", "anna", "password", fmt.Sprintf("guess number %d", n)))
			if v.cookies["__Host-netbank"] != "" {
				in.Store(n, true)
			}
		})
		// The limit of attempts is reached: no node checks even the right password.
		for _, node := range a.nodes {
			v := node.browser()
			v.send("POST", stepOf(next, "sign-in"), form("username", "anna", "password", password))
			if v.cookies["__Host-netbank"] != "" {
				t.Error("a stranger signed in with a lane that is locked")
			}
		}
		in.Range(func(n, _ any) bool { t.Errorf("guess %d signed in", n); return true })
		access, _, _ := a.bank.Access(anna)
		if n := access.Lanes[journal.LaneUnknownDevice].Failures; n != journal.LockAfter {
			t.Errorf("%d guesses were looked at, want %d", n, journal.LockAfter)
		}
		a.bank.Skip(time.Minute)
		owner.toPaid(next) // unauthenticated clients cannot lock the owner's device out
		a.paid("guessing passwords", 2)
	})
}

func TestAttacker_GuessingCodesAtManyNodesAtOnceGetsNothing(t *testing.T) {
	withNodes(t, func(t *testing.T, a *multiNode) {
		id, link := a.pay()
		thief := a.browser() // the thief knows the password
		code := thief.toCode(link)
		address, fields := code.form(t, "code")
		guesses := a.wrongCodes(11)
		a.everywhere(3, func(node *fixture, n int) {
			v := thief.at(node)
			if n < len(guesses) {
				v.send("POST", address, and(fields, "code", guesses[n]))
			}
		})
		for _, node := range a.nodes { // and then the right code
			thief.at(node).send("POST", address, and(fields, "code", a.code(0)))
		}
		a.wantState(id, journal.StateReceived)
		for _, node := range a.nodes {
			thief.at(node).open(link).want(t, 200, `name="password"`) // the session has ended at every node
		}
		a.paid("guessing codes", 0)
	})
}

func TestAttacker_ReplayingACookieAfterSignOutGetsNothingAtAnyNode(t *testing.T) {
	withNodes(t, func(t *testing.T, a *multiNode) {
		id, link := a.pay()
		owner := a.browser()
		code := owner.toCode(link)
		address, fields := code.form(t, "code")
		stolen := owner.at(a.nodes[1])
		owner.send("POST", "/sign-out", and(fields, "code", ""))
		for _, node := range a.nodes {
			v := stolen.at(node)
			v.open("/payments").want(t, 200, `name="password"`)
			v.open("/security").want(t, 200, `name="password"`)
			v.send("POST", address, and(fields, "code", a.code(0)))
			v.send("POST", passwordAction, and(fields, "present", password, "chosen", chosen, "again", chosen))
		}
		a.wantState(id, journal.StateReceived)
		if c, _, _ := a.bank.CustomerByID(anna); c.PasswordChanged != 0 {
			t.Error("the password was changed")
		}
		a.paid("replaying a cookie", 0)
	})
}

func TestAttacker_ForgedLinksShowAndDoNothing(t *testing.T) {
	withNodes(t, func(t *testing.T, a *multiNode) {
		id, link := a.pay()
		other, otherLink := a.pay(func(c *command.CreatePayment) { c.CreditorName = "Somebody else" })
		_, mac, _ := strings.Cut(link, "?s=")
		_, otherMAC, _ := strings.Cut(otherLink, "?s=")
		unknown := a.bank.NewPaymentID()
		for i, forged := range []string{
			"/pay/" + other.String() + "?s=" + mac, "/pay/" + id.String() + "?s=" + otherMAC, "/pay/" + id.String() + "?", "/pay/" + id.String() + "?s=",
			"/pay/" + id.String() + "?s=" + mac[1:], "/pay/" + id.String() + "?s=" + mac + "A",
			"/pay/" + strings.ToUpper(id.String()) + "?s=" + otherMAC, "/pay/" + unknown.String() + "?s=" + mac,
		} {
			v := a.nodes[i%len(a.nodes)].browser()
			p := v.get(forged)
			p.want(t, 404, a.says("not-found-title"))
			p.wantNot(t, "Shop 店", "Somebody else", "128.00", "shop.example")
			v.send("POST", stepOf(forged, "cancel"), form()).want(t, 404)
			v.send("POST", stepOf(forged, "sign-in"), form("username", "anna", "password", password)).want(t, 404)
			if len(v.cookies) > 0 {
				t.Errorf("%s signs in", forged)
			}
		}
		for _, p := range []journal.PaymentID{id, other} {
			if a.state(p) != journal.StateReceived {
				t.Errorf("a forged link made the payment %v", a.state(p))
			}
		}
	})
}

// Somebody who controls the browser shows one payment and sends the confirmation of another. Or the journal has
// something other than what was shown.
func TestAttacker_SwappingThePayeeBetweenViewAndConfirmGetsNothing(t *testing.T) {
	withNodes(t, func(t *testing.T, a *multiNode) {
		_, shown := a.pay()
		swapped, otherLink := a.pay(func(c *command.CreatePayment) { c.CreditorName, c.CreditorAccount = "Thief", "6225880000000666" })
		v := a.browser()
		code := v.toCode(shown)
		address, fields := code.form(t, "code")
		_, query, _ := strings.Cut(address, "?")
		_, consent, _ := strings.Cut(query, "&c=")
		for _, node := range a.nodes {
			p := v.at(node).send("POST", stepOf(otherLink, "code")+"&c="+consent, and(fields, "code", a.code(0)))
			if strings.Contains(p.location, "/result") {
				t.Errorf("%s leads to %s", p.address, p.location)
			}
		}
		if a.state(swapped) != journal.StateReceived {
			t.Errorf("the payment to the thief is %v", a.state(swapped))
		}
		a.paid("swapping the payment", 0)
		// The page shows a payee that is not in the journal. The journal compares with what was shown.
		id, link := a.pay()
		a.bank.lies = func(p *journal.Payment) { p.CreditorName = "Shop that is trusted" }
		code = v.choose(v.open(link))
		address, fields = code.form(t, "code")
		a.bank.lies = nil
		v.follow(v.send("POST", address, and(fields, "code", a.code(0)))).want(t, 200, a.says("alert-consent-old"))
		a.wantState(id, journal.StateReceived)
		a.paid("showing another payee", 0)
	})
}

func TestAttacker_RacingConfirmationsPayOnce(t *testing.T) {
	withNodes(t, func(t *testing.T, a *multiNode) {
		id, link := a.pay()
		_, other := a.pay()
		v := a.browser()
		first := v.toCode(link)
		second := v.choose(v.open(other))
		address, fields := first.form(t, "code")
		otherAddress, otherFields := second.form(t, "code")
		code := a.code(0) // one code for two payments at four nodes: more attempts could lock the code, and the lock would stop the rest
		a.everywhere(1, func(node *fixture, n int) {
			if n%2 == 0 {
				v.at(node).send("POST", address, and(fields, "code", code))
			} else {
				v.at(node).send("POST", otherAddress, and(otherFields, "code", code))
			}
		})
		a.paid("racing", 1)
		if p, _, _ := a.bank.Payment(id); p.State == journal.StateSettled && p.Customer != anna {
			t.Error("paid by nobody")
		}
	})
}

// toPaid pays a link, in the present session or as anna.
func (v *browser) toPaid(link string) {
	v.h.t.Helper()
	p := v.open(link)
	if strings.Contains(p.body, `name="password"`) {
		p = v.follow(v.submit(p, "sign-in", "username", "anna", "password", password))
	}
	v.follow(v.submit(v.choose(p), "code", "code", v.h.code(0))).want(v.h.t, 200, v.h.says("settled-title"))
}

// wrongCodes returns different codes, all of them wrong.
func (h *fixture) wrongCodes(n int) (all []string) {
	for i := 0; len(all) < n; i++ {
		if code := fmt.Sprintf("%06d", i); code != h.code(-1) && code != h.code(0) && code != h.code(1) {
			all = append(all, code)
		}
	}
	return all
}

// form returns the fields of a form from names and values alternately.
func form(with ...string) url.Values {
	fields := url.Values{}
	for i := 0; i+1 < len(with); i += 2 {
		fields.Set(with[i], with[i+1])
	}
	return fields
}

// and returns a copy of a form with some values changed, so that each goroutine has its own.
func and(fields url.Values, change ...string) url.Values {
	out := maps.Clone(fields)
	for i := 0; i+1 < len(change); i += 2 {
		out[change[i]] = []string{change[i+1]}
	}
	return out
}
