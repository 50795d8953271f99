//go:build !race

package system

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/cluster/gate"
	"netbank/frontend/ops"
	"netbank/internal/banktest"
	"netbank/session/passkeytest"
)

// theft is a cluster whose customers use a worker, and whose operators ask a node that does not lead.
type theft struct {
	*testCluster
	worker *testNode
	taken  int // customers
	keys   int // idempotency keys
}

// victim is a customer, and the customer's line in the bank's nightly file.
type victim struct {
	demo.Identity
	line ops.Customer
}

func (v *victim) id() string { return fmt.Sprint(v.line.ID) }

func TestRecoveryAndImports(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		c := &theft{testCluster: prepareCluster(t, 20), taken: 2}
		c.OpenGateway()
		c.SetSeats(1) // so that confirmations queue
		c.Dev.CoreFixed = true
		c.AllowPasskeys()
		c.open(c.addFounders()...)
		c.worker = c.works("worker")
		c.step("one step ends all that the thief has, and the nightly file brings nothing back", c.recoversInOneStep)
		c.step("a reset password outlasts the nightly file, and unblock lists what remains", c.resetsByImport)
		c.step("fields that were left in the nightly file undo no recovery, also after a correction", c.leftInTheFile)
		c.step("another person under the same user name must be declared, and the loss is counted", c.anotherPerson)
		c.step("a confirmation in the queue outlasts the nightly file, but no recovery and no new seed", c.inTheQueue)
		c.step("with approval on, nothing happens before the second operator agrees", c.withApproval)
		c.audit()
	})
}

func (c *theft) netbank(code int, command string, words ...string) string {
	c.T.Helper()
	return c.operatesAt(c.worker, code, strings.Fields(command), words...)
}

func (c *theft) imports(code int, line ops.Customer, flags string, words ...string) string {
	c.T.Helper()
	text, _ := json.Marshal(line)
	return c.netbank(code, "customers import "+c.saved(string(text))+" "+flags, words...)
}

// next returns a customer whose line has been imported.
func (c *theft) next() *victim {
	who := c.Demo.Customers[c.taken]
	c.taken++
	v := &victim{who, ops.Customer{
		ID: uint64(c.taken), Username: who.Username, Password: who.Password, TOTP: who.TOTP, Phone: who.Phone, Name: "Lin Hai", Locale: "en", Tier: 1,
		Accounts: []ops.Account{{Number: who.Accounts[0], Currency: "CNY"}},
	}}
	c.posts("", v.line)
	return v
}

// posts is quicker than a command.
func (c *theft) posts(path string, body any) {
	c.T.Helper()
	must(c.T, c.call(c.worker, http.MethodPost, "/api/v1/customers"+path, body, nil))
}

func (c *theft) browser(who demo.Identity) *flow.Customer {
	browser, err := c.siteAt(c.worker).NewCustomer(who)
	must(c.T, err)
	browser.Inbox, browser.Language = c.Gateway.Texts, "en"
	return browser
}

func (c *theft) key() string {
	c.keys++
	return fmt.Sprint("theft-", c.keys)
}

// steals signs in with the customer's password, and adds a passkey and a mandate.
func (c *theft) steals(v *victim) (thief *flow.Customer, mandate string) {
	c.T.Helper()
	thief = c.browser(v.Identity)
	must(c.T, thief.AddPasskey(passkeytest.New(c.Demo.Customer.URL)))
	return thief, c.Link(thief, c.key())
}

func (c *theft) pays(browser *flow.Customer, want bool) {
	c.T.Helper()
	key := c.key()
	order := flow.Order{EndToEndID: key, Amount: "1.00", Currency: "CNY", CreditorAccount: "6228480000000000017", CreditorName: "Shop"}
	created, err := c.Partner.Create(&order, key)
	must(c.T, err)
	if told, err := browser.Pay(created.Link, false); (told == flow.ToldSettled) != want {
		c.T.Errorf("the payment ended with %q at %s (%v); want it paid: %v", told, browser.Last, err, want)
	}
}

func (c *theft) signsIn(v *victim, password string, want bool) {
	c.T.Helper()
	who := v.Identity
	who.Password = password
	if err := c.browser(who).SignIn(); (err == nil) != want {
		c.T.Errorf("signing in with %q: %v; want success: %v", password, err, want)
	}
}

// setsPassword reports whether the bank's page takes the code.
func (c *theft) setsPassword(v *victim, code, password string) bool {
	c.T.Helper()
	q := &queuer{t: c.T, name: v.Username, browser: c.browser(v.Identity)}
	q.shows(q.browser.Open(c.Demo.Customer.URL + "/reset"))
	q.page.Forms = slices.DeleteFunc(q.page.Forms, func(f flow.Form) bool { return f.Fields[0].Name != "username" })
	if q.submit("/reset", map[string]string{"username": v.Username, "code": code}); !strings.Contains(q.page.URL, "/new-password") {
		return false
	}
	q.submit("/new-password", map[string]string{"chosen": password, "again": password})
	return strings.Contains(q.page.URL, "/password-set")
}

func (c *theft) wasTold(phone, words string) bool {
	texts, _ := c.Gateway.Texts(phone)
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, words) })
}

func (c *theft) isTold(phone, words string) {
	c.T.Helper()
	c.Await("the message "+words, func() bool { return c.wasTold(phone, words) })
}

func (c *theft) printed(said, pattern string) string {
	c.T.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(said)
	if found == nil {
		c.T.Fatalf("nothing matches %s:\n%s", pattern, said)
	}
	return found[1]
}

const (
	printedCode = `code +(\d{4} \d{4} \d{4})`
	newPassword = "seven-cranes-over-the-bay"
	newPhone    = "+8613900005678"
	anotherSeed = "JBSWY3DPEHPK3PXPJBSWY3DPEHPK3PXP"
)

func (c *theft) recoversInOneStep() {
	v := c.next()
	thief, own := c.steals(v)
	stolen := c.Link(thief, c.key())
	terms := banktest.Terms()
	terms.Activation = true
	awaiting, err := c.Partner.CreateMandate(terms, c.key())
	if err == nil {
		_, err = thief.Consent(awaiting.Link)
	}
	must(c.T, err)
	c.netbank(0, "customers show --id "+v.id(), "passkey", "2 in force, 1 awaiting activation", awaiting.MandateID)
	command := "customers recover --id " + v.id() + " --phone " + newPhone + " --authenticator new --unblock --reason theft --keep-mandate "
	c.netbank(64, command+own[:len(own)-12]+"000000000000 --yes", "is not a mandate of customer "+v.id())
	c.netbank(0, command+own+" --dry-run", "Removed: passkey", "Stays: mandate "+own, "Revoked: mandate "+stolen, "Revoked: mandate "+awaiting.MandateID)
	late := c.Link(thief, c.key())
	c.netbank(0, "customers block --reason theft --yes --id "+v.id())

	said := c.netbank(0, command+own+" --yes", "This block ends", c.Demo.Customer.URL+"/reset")
	c.isTold(v.Phone, "has signed you out everywhere")
	c.isTold(v.Phone, "no longer sends your codes")
	c.imports(0, v.line, "", "the phone is not replaced", "the authenticator is not replaced")
	c.pays(thief, false)
	c.signsIn(v, v.Password, false)
	for mandate, status := range map[string]string{own: "ACSC", stolen: "RJCT", late: "RJCT"} {
		c.ends(status, debitOf(c.Partner, mandate, "1.00", c.key()))
	}
	c.netbank(0, "mandates show "+awaiting.MandateID, "revoked (CANC), by the bank")

	code := c.printed(said, printedCode)
	if !c.setsPassword(v, code, newPassword) || c.setsPassword(v, code, "the-thief-has-overheard") {
		c.T.Fatal("the code does not work exactly once")
	}
	c.posts("", v.line)
	c.signsIn(v, v.Password, false)
	customer := c.browser(demo.Identity{Username: v.Username, Password: newPassword, TOTP: c.printed(said, `authenticator (\w{32})`), Phone: newPhone})
	c.pays(customer, true)
	c.Link(customer, c.key()) // with a code to the new phone
	c.netbank(0, "audit", "customer "+v.id()+", replaced password authenticator phone, removed-passkeys 1, revoked-mandates 3, kept-mandates 1")

	v.line.Phone, v.line.ResetPhone = "+8613900009999", true
	c.imports(0, v.line, "", "phones replaced: 1")
	c.isTold(newPhone, "no longer sends your codes")
	for _, n := range c.nodes {
		if log := read(c.T, n.Log); strings.Contains(log, code) || strings.Contains(log, newPhone[3:]) {
			c.T.Errorf("the log of %s has the code or the phone number", n.Name)
		}
	}
}

func (c *theft) resetsByImport() {
	v := c.next()
	_, mandate := c.steals(v)
	c.netbank(0, "customers block --reason theft --yes "+v.Username)
	reset := v.line
	reset.Password, reset.ResetPassword = newPassword, true
	c.imports(0, reset, "", "passwords replaced: 1")
	c.isTold(v.Phone, "has replaced your password")
	c.netbank(0, "audit", "customer "+v.id()+", replaced password")
	c.netbank(0, "customers unblock --reason over --yes --id "+v.id(), "Stays: passkey", "Stays: mandate "+mandate, "customers recover")
	c.imports(0, v.line, "", "the password is not replaced")
	c.signsIn(v, v.Password, false)
	c.signsIn(v, newPassword, true)
	for _, command := range []string{"customers unlock", "customers reset-factors --reason lost --yes", "mandates list"} {
		c.netbank(0, command+" --id "+v.id())
	}
	c.netbank(1, "customers show --id 999", "no customer with the id")
}

func (c *theft) leftInTheFile() {
	v := c.next()
	nightly := v.line
	nightly.ResetPassword, nightly.ResetPhone, nightly.SamePerson = true, true, new(false)
	c.posts("", nightly)
	c.netbank(0, "customers recover --reason theft --yes --id "+v.id()+" --phone "+newPhone)
	c.posts("", v.line)
	c.imports(0, nightly, "", "the password is not replaced", "the phone is not replaced")
	nightly.Name = "Lin Hài"
	c.imports(1, nightly, "", "would undo a reset or a recovery")
	c.signsIn(v, v.Password, false)
}

func (c *theft) anotherPerson() {
	v := c.next()
	first, mandate := c.steals(v)
	other := v.line
	other.Name, other.Phone, other.Password = "Zhao Min", "+8613900001111", newPassword
	other.Accounts = []ops.Account{{Number: c.Demo.Customers[0].Accounts[0], Currency: "CNY"}}
	for _, flags := range []string{"--dry-run", ""} {
		c.imports(1, other, flags, "samePerson")
	}
	corrected := v.line
	corrected.Name, corrected.SamePerson = "Lin Hài", new(false)
	c.imports(0, corrected, "--dry-run", "would end with mandates revoked: 1, passkeys removed: 1", "nothing was changed")
	c.ends("ACSC", debitOf(c.Partner, mandate, "1.00", c.key()))
	other.SamePerson = new(false)
	c.imports(0, other, "", "mandates revoked: 1, passkeys removed: 1", "customer "+v.id()+`: "samePerson":false`)
	c.netbank(0, "audit", "customer "+v.id()+", revoked-mandates 1, removed-passkeys 1")
	c.isTold(v.Phone, "no longer sends your codes")
	c.pays(first, false)
	if said := c.imports(0, other, ""); strings.TrimSpace(strings.Replace(said, `names as read: "`+other.Name+`"`, "", 1)) != "imported 1" {
		c.T.Errorf("the same line again: %s", said)
	}
}

func (c *theft) inTheQueue() {
	const ahead = 5
	unchanged, recovered, reseeded := c.next(), c.next(), c.next()
	var all []*queuer
	for range ahead {
		all = append(all, c.toCode(c.taken, c.worker))
		c.taken++
	}
	for _, v := range []*victim{recovered, reseeded, unchanged} {
		all = append(all, c.toCode(int(v.line.ID)-1, c.worker))
	}
	model := func(latency time.Duration) {
		c.Send(http.MethodPut, c.Demo.Core.Admin+"/model", fmt.Sprintf(`{"kind":"fixed","latencyMillis":%d}`, latency.Milliseconds()))
	}
	model(1500 * time.Millisecond)
	var clicks sync.WaitGroup
	leader := c.leader()
	confirm := func(some []*queuer, queued int) {
		for _, q := range some {
			clicks.Go(func() { q.submit("/code?", map[string]string{"code": q.code}) })
		}
		c.Await("the queue", func() bool {
			var status ops.Status
			return c.call(leader, http.MethodGet, "/api/v1/status", nil, &status) == nil && status.Classes[gate.Confirm].Queued >= queued
		})
	}
	confirm(all[:ahead], ahead-2)
	confirm(all[ahead:], ahead)
	c.posts("/"+recovered.Username+"/recover", ops.RecoverRequest{Reason: "theft"})
	reseeded.line.TOTP = anotherSeed
	c.posts("", reseeded.line)
	c.posts("", unchanged.line)
	model(0)
	clicks.Wait()
	all[ahead+2].follows(">Paid<")
	for _, q := range all[ahead : ahead+2] {
		q.follows("")
		if got, err := c.Partner.Status(q.payment); err != nil || got.Status != "RCVD" {
			c.T.Errorf("%s: the payment is %s (%v)", q.name, got.Status, err)
		}
	}
}

func (c *theft) withApproval() {
	v := c.next()
	thief, _ := c.steals(v)
	files := c.addOperators(c.worker, "ann", "bob")
	as := func(name string, code int, command string) string {
		c.T.Helper()
		return c.OperateAt(c.worker.Operator, files[name], code, strings.Fields(command+" --reason theft --yes"))
	}
	as("ann", 0, "approvals on")
	said := as("ann", 0, "customers recover --phone +8613900002222 "+v.Username)
	code, request := c.printed(said, printedCode), c.printed(said, `approvals approve (\d+)`)
	late := c.Link(thief, c.key())
	if c.setsPassword(v, code, newPassword) || c.wasTold(v.Phone, "has signed you out") {
		c.T.Error("the recovery has not waited")
	}
	as("ann", 1, "approvals approve "+request)
	if said := as("bob", 0, "approvals approve "+request); !strings.Contains(said, "phone ending in 2222") {
		c.T.Errorf("the second operator is not shown the new phone:\n%s", said)
	}
	c.isTold(v.Phone, "has signed you out everywhere")
	c.ends("RJCT", debitOf(c.Partner, late, "1.00", c.key()))
	c.pays(thief, false)
	if !c.setsPassword(v, code, newPassword) {
		c.T.Error("the code does not work after the approval")
	}
}
