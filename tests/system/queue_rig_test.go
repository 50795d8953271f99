package system

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/internal/banktest"
)

// queuer is a customer who confirms a payment at one node, and sees all other pages at another.
type queuer struct {
	t       testing.TB
	name    string
	browser *flow.Customer
	site    *flow.Site // the browser's; a test changes it to reach another node
	page    *flow.Page
	code    string
	payment string
}

// toCode leads customer number i to the page that asks for the code of a new payment.
func (c *testCluster) toCode(i int, at *testNode) *queuer { return reachCode(c.Bank, i, c.siteAt(at)) }

func reachCode(b *banktest.Bank, i int, site *flow.Site) *queuer {
	t, who := b.T, b.Demo.Customers[i]
	order := flow.Order{EndToEndID: fmt.Sprint("order-", i), Amount: "1.00", Currency: "CNY", CreditorAccount: "6228480000000000017", CreditorName: "Shop"}
	created, err := b.Partner.Create(&order, order.EndToEndID)
	must(t, err)
	q := &queuer{t: t, name: who.Username, site: site, payment: created.PaymentID}
	codes, err := flow.NewAuthenticator(who.TOTP)
	if err == nil {
		q.code, _, _ = codes.Next(time.Now())
		q.browser, err = q.site.NewCustomer(who)
	}
	must(t, err)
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
