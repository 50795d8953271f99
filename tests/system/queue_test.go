//go:build system

package system

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"netbank/bench/flow"
)

// queuer is a customer who confirms a payment at one node, and sees all other pages at another.
type queuer struct {
	t       *testing.T
	name    string
	browser *flow.Customer
	site    *flow.Site // the browser's; a test changes it to reach another node
	page    *flow.Page
	code    string
	payment string
}

func (c *testCluster) siteAt(n *testNode) *flow.Site {
	site, err := flow.NewSite(c.demo, flow.Options{Timeout: callWait, ConnectTo: n.Customer})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(site.Close)
	return site
}

// toCode leads customer number i to the page that asks for the code of a new payment.
func (c *testCluster) toCode(i int, at *testNode) *queuer {
	t, who := c.t, c.demo.Customers[i]
	order := flow.Order{EndToEndID: fmt.Sprint("order-", i), Amount: "1.00", Currency: "CNY", CreditorAccount: "6228480000000000017", CreditorName: "Shop"}
	created, err := c.partner.Create(&order, order.EndToEndID)
	if err != nil {
		t.Fatal(err)
	}
	q := &queuer{t: t, name: who.Username, site: c.siteAt(at), payment: created.PaymentID}
	codes, err := flow.NewAuthenticator(who.TOTP)
	if err == nil {
		q.code, _, _ = codes.Next(time.Now())
		q.browser, err = q.site.NewCustomer(who)
	}
	if err != nil {
		t.Fatal(err)
	}
	q.browser.Language = "en"
	q.shows(q.browser.Open(created.Link))
	q.submit("/sign-in?", map[string]string{"username": who.Username, "password": who.Password})
	q.submit("/confirm?", nil)
	return q
}

func (q *queuer) shows(page *flow.Page, err error) {
	if err != nil {
		q.t.Errorf("%s: %v", q.name, err)
		return
	}
	q.page = page
}

// submit sends the page's form for a step, with the first of its choices.
func (q *queuer) submit(step string, values map[string]string) {
	at := slices.IndexFunc(q.page.Forms, func(f flow.Form) bool { return strings.Contains(f.Action, step) })
	if at < 0 {
		q.t.Errorf("%s: %s has no form for %s", q.name, q.page.URL, step)
		return
	}
	form, chosen := &q.page.Forms[at], false
	for i := range form.Fields {
		switch field := &form.Fields[i]; {
		case field.Type == "radio":
			field.Checked, chosen = !chosen, true
		case values[field.Name] != "":
			field.Value = values[field.Name]
		}
	}
	q.shows(q.browser.Submit(q.page, form))
}

func (q *queuer) says(text string) bool { return bytes.Contains(q.page.Body, []byte(text)) }

func (q *queuer) reads(text string) {
	q.t.Helper()
	if !q.says(text) {
		q.t.Errorf("%s: %s does not say %q:\n%s", q.name, q.page.URL, text, q.page.Body)
	}
}

// follows lets the page load itself until it stops, and wants it to say a text then.
func (q *queuer) follows(text string) {
	q.t.Helper()
	for limit := time.Now().Add(upWait); strings.Contains(q.page.Again, "/result?") && time.Now().Before(limit) && !q.t.Failed(); {
		time.Sleep(q.page.In)
		q.shows(q.browser.Open(q.page.URL[:strings.Index(q.page.URL, "/pay/")] + q.page.Again))
	}
	q.reads(text)
}

// One queue stands for about ten seconds, in which everything happens to it.
func TestQueue_SurvivesItsNodesAndChargesOnlyWhoStays(t *testing.T) {
	t.Parallel()
	const ahead = 14
	c := prepareCluster(t, ahead+8)
	c.dev.CoreModel, c.dev.CoreSeats, c.dev.CoreFixed = "fixed:700ms", 1, true
	c.open(c.addFounders()...)
	leader := c.leader()
	followers := slices.DeleteFunc(slices.Clone(c.nodes), func(n *testNode) bool { return n == leader })
	killed, stopped := c.works("killed"), c.works("stopped")
	var all []*queuer
	for i := range ahead {
		all = append(all, c.toCode(i, followers[0]))
	}
	for _, n := range []*testNode{followers[0], followers[0], followers[0], followers[0], stopped, killed, leader} {
		all = append(all, c.toCode(len(all), n))
	}
	last := all[ahead:]
	cancels, signsOut, blocked, served, atStopped, atKilled, atLeader := last[0], last[1], last[2], last[3], last[4], last[5], last[6]
	var clicks sync.WaitGroup
	answered := make(chan struct{}, len(all))
	for i, q := range all {
		if i == ahead {
			<-answered // the first has had its turn, so the others wait
		}
		clicks.Go(func() {
			q.submit("/code?", map[string]string{"code": q.code})
			answered <- struct{}{}
		})
	}
	clicks.Wait()
	for _, q := range last {
		q.reads("Your payment is in the queue")
		q.reads("Expected wait: about")
		*q.site = *c.siteAt(followers[1])
	}

	cancels.submit("/cancel?", nil)
	cancels.reads("Payment cancelled")
	signsOut.submit("/sign-out?", nil)
	if err := c.call(leader, http.MethodPost, "/api/v1/customers/"+blocked.name+"/block", map[string]string{"reason": "stolen"}, nil); err != nil {
		t.Fatal(err)
	}
	applied := c.status(leader).Applied
	c.await("the block has reached the node that shows the pages", func() bool { return c.status(followers[1]).Applied >= applied })
	stopped.Signal(syscall.SIGTERM)
	killed.Kill()
	leader.Kill()
	c.bank = followers[0].process
	const again = "Please confirm this payment again"
	for q, text := range map[*queuer]string{blocked: "access is blocked", served: ">Paid<", atStopped: ">Paid<", atKilled: again, atLeader: again} {
		clicks.Go(func() {
			began := time.Now()
			q.follows(text)
			t.Logf("%s read %q after %v", q.name, text, time.Since(began).Round(100*time.Millisecond))
		})
	}
	clicks.Wait()
	if code := stopped.exit(t, endWait); code != 0 || served.browser.Cookie("netbank-device") == "" {
		t.Errorf("the worker's exit code is %d; the device cookie is %q", code, served.browser.Cookie("netbank-device"))
	}
	states := map[*queuer]string{cancels: "CANC", signsOut: "RCVD", blocked: "RCVD", served: "ACSC", atStopped: "ACSC", atKilled: "RCVD", atLeader: "RCVD"}
	for q, want := range states {
		if got, err := c.partner.Status(q.payment); err != nil || got.Status != want {
			t.Errorf("%s: the payment is %s, want %s (%v)", q.name, got.Status, want, err)
		}
	}
	c.audit()
}
