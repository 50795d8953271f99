//go:build system

package system

import (
	"errors"
	"html"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/cluster/journal"
	"netbank/session/passkeytest"
)

// selfHelp is three coordinators and a worker whose customers help themselves, each step at another node.
type selfHelp struct {
	*testCluster
	inbox  flow.Inbox
	worker string // its address for customers
}

const chosenPassword = "four plums in a row"

func TestCustomersHelpThemselves(t *testing.T) {
	t.Parallel()
	c := &selfHelp{testCluster: prepareCluster(t, 6)}
	c.inbox = c.openGateway()
	_, port, _ := net.SplitHostPort(c.dev.CustomerAddr)
	c.dev.CustomerAddr = "localhost:" + port // passkeys need a host name
	c.demo.Customer.URL = "http://" + c.dev.CustomerAddr
	c.open(c.addFounders()...)
	c.worker = c.works("worker").Customer
	part := func(name string, story func(who demo.Identity), n int) {
		t.Run(name, func(sub *testing.T) {
			c.t = sub
			defer func() { c.t = t }()
			story(c.demo.Customers[n])
		})
	}
	part("FreezeStopsDebitsUntilAnOperatorEndsIt", c.freezeStopsDebits, 0)
	part("FreezeTakesAPasskeyOrAnAuthenticator", c.freezeByOtherFactors, 1)
	part("PasskeyResetsThePassword", c.resetByPasskey, 2)
	part("HotlinesCodeResetsThePasswordOnce", c.resetByCode, 3)
	part("GuessesAtAllNodesAreCountedTogether", c.guessResetCode, 4)
}

// posts sends a form, and wants it to lead to an address.
func (h *hand) posts(to, leads string, fields ...string) {
	h.t.Helper()
	form := url.Values{}
	for i := 0; i < len(fields); i += 2 {
		form.Set(fields[i], fields[i+1])
	}
	if p := h.goOn(http.MethodPost, to, form); !strings.Contains(p.URL, leads) {
		h.t.Fatalf("%s leads to %s, want %s:\n%s", to, p.URL, leads, p.Body)
	}
}

// touches answers the form for a passkey on a page, and wants it to lead to an address.
func (h *hand) touches(key flow.PasskeyDevice, page, leads string) {
	h.t.Helper()
	p := h.open(page)
	f, err := p.SignedBy(key.Get)
	if err != nil {
		h.t.Fatal(err)
	}
	if p = h.goOn(http.MethodPost, address(p, f), filled(f, nil)); !strings.Contains(p.URL, leads) {
		h.t.Fatalf("%s leads to %s, want %s:\n%s", page, p.URL, leads, html.UnescapeString(string(p.Body)))
	}
}

func (c *selfHelp) enrol(who demo.Identity) flow.PasskeyDevice {
	c.t.Helper()
	customer, err := c.site.NewCustomer(who)
	if err == nil {
		customer.Inbox = c.inbox
		err = customer.AddPasskey(passkeytest.New(c.demo.Customer.URL))
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return customer.Passkey
}

// signedIn returns a browser in which somebody has signed in with the password.
func (c *selfHelp) signedIn(who demo.Identity) *hand {
	c.t.Helper()
	h := c.hand(c.nodes[0].Customer)
	h.posts("/sign-in", "/payments", "username", who.Username, "password", who.Password)
	return h
}

func (c *selfHelp) awaitMessage(who demo.Identity, english, chinese string) {
	c.t.Helper()
	c.await("the message: "+english, func() bool {
		texts, _ := c.inbox(who.Phone)
		return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, english) || strings.Contains(text, chinese) })
	})
}

// importsAgain is the bank's nightly import of the unchanged records.
func (c *selfHelp) importsAgain() {
	c.t.Helper()
	if err := errors.Join(os.Remove(filepath.Join(c.dev.DataDir, "seeded.json")), c.dev.Seed(c.t.Context())); err != nil {
		c.t.Fatal(err)
	}
}

func (c *selfHelp) freezeStopsDebits(who demo.Identity) {
	mandate, _ := c.link("self-help", c.inbox) // of the first customer
	thief := c.hand(c.nodes[1].Customer)
	created := c.order("frozen", nil)
	to, form := thief.toCode(created.Link, who)
	c.hand(c.worker).posts("/freeze", "/frozen", "username", who.Username, "password", who.Password)

	thief.tries(http.MethodPost, to, typed(form, codeOf(c.t, who, 1)))
	c.stays(created, "a freeze")
	c.mustEnd(transfer{parent: mandate, key: "frozen", minor: 100}, "customer-blocked")
	c.operates(0, []string{"customers", "blocked"}, who.Username, "frozen by the customer, with the password")
	c.operates(0, []string{"audit"}, journal.VerbFreeze)
	c.awaitMessage(who, "was frozen", "冻结")
	c.importsAgain()
	c.hand(c.worker).posts("/sign-in", "/blocked", "username", who.Username, "password", who.Password)
	c.operates(0, []string{"customers", "unblock", who.Username, "--reason", "the phone was found", "--yes"})
	c.mustEnd(transfer{parent: mandate, key: "thawed", minor: 100}, "")
}

func (c *selfHelp) freezeByOtherFactors(who demo.Identity) {
	c.hand(c.worker).touches(c.enrol(who), "/freeze", "/frozen")
	c.operates(0, []string{"customers", "unblock", who.Username, "--reason", "the phone was found", "--yes"})
	c.hand(c.worker).posts("/freeze", "/frozen", "username", who.Username, "code", codeOf(c.t, who, 0))
	c.operates(0, []string{"audit"}, "with a passkey", "with the authenticator")
}

func (c *selfHelp) resetByPasskey(who demo.Identity) {
	key := c.enrol(who)
	thief := c.signedIn(who)
	owner := c.hand(c.nodes[0].Customer) // whose clock is not behind the thief's sign-in
	owner.touches(key, "/reset", "/new-password")
	owner.at(c.worker).posts("/new-password", "/password-set", "chosen", chosenPassword, "again", chosenPassword)
	for _, node := range c.nodes {
		c.out(thief.at(node.Customer), "/payments")
	}
	c.awaitMessage(who, "was reset", "已重置")
	c.onlyTheChosenOneSignsIn(who)
}

func (c *selfHelp) onlyTheChosenOneSignsIn(who demo.Identity) {
	c.t.Helper()
	c.importsAgain()
	c.hand(c.worker).posts("/sign-in", "why=wrong", "username", who.Username, "password", who.Password)
	c.hand(c.worker).posts("/sign-in", "/payments", "username", who.Username, "password", chosenPassword)
}

func (c *selfHelp) callsHotline(who demo.Identity) (code string) {
	c.t.Helper()
	said := c.operates(0, []string{"customers", "recover", who.Username, "--reason", "forgot the password", "--yes"})
	if code = regexp.MustCompile(`\d{4} \d{4} \d{4}`).FindString(said); code == "" {
		c.t.Fatalf("there is no code in:\n%s", said)
	}
	return code
}

// mistyped returns the code with another digit in one place.
func mistyped(code string, at int) string {
	return code[:at] + string('0'+(code[at]-'0'+1)%10) + code[at+1:]
}

func (c *selfHelp) resetByCode(who demo.Identity) {
	code := c.callsHotline(who)
	for _, node := range c.nodes { // a stranger's guesses do not end it
		for _, name := range []string{who.Username, who.Username, "nobody"} {
			c.hand(node.Customer).posts("/reset", "why=reset-wrong", "username", name, "code", mistyped(code, 0))
		}
	}
	owner := c.hand(c.worker)
	owner.posts("/reset", "/new-password", "username", who.Username, "code", code)
	owner.at(c.nodes[1].Customer).posts("/new-password", "why=password-breached", "chosen", "password123", "again", "password123")
	owner.at(c.nodes[2].Customer).posts("/new-password", "/password-set", "chosen", chosenPassword, "again", chosenPassword)
	c.hand(c.worker).posts("/reset", "why=reset-wrong", "username", who.Username, "code", code)
	c.onlyTheChosenOneSignsIn(who)
	for _, node := range c.nodes {
		if log := read(c.t, node.Node.Log); strings.Contains(log, code) || strings.Contains(log, strings.ReplaceAll(code, " ", "")) {
			c.t.Errorf("the code is in the log of %s", node.Name)
		}
	}
}

func (c *selfHelp) guessResetCode(who demo.Identity) {
	code := c.callsHotline(who)
	for n := range journal.LockAfter {
		c.hand(c.nodes[n%len(c.nodes)].Customer).posts("/reset", "why=reset-wrong", "username", who.Username, "code", mistyped(code, len(code)-1))
	}
	c.hand(c.worker).posts("/reset", "why=reset-wrong", "username", who.Username, "code", code)
	c.hand(c.worker).posts("/reset", "/new-password", "username", who.Username, "code", c.callsHotline(who))
}
