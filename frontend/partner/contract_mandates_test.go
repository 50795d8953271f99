package partner

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/frontend/edge"
	"netbank/frontend/partner/webhook"
)

// mandates makes the calls that belong to the life of a mandate, with its debits and their refunds.
func (c *contract) mandates() {
	h := newMandateFixture(c.t)
	full := termsWith(`"validTo"`, `"validFrom":"2027-11-11","expiresAt":"2027-11-11T10:00:00Z","debtorAccount":{"other":"`+debtorAccount+`"},"validTo"`,
		dailyJSON, dailyJSON+`,{"period":"week","alignment":"consent","currency":"CNY","amount":"700"}`)
	id := c.check(h, "POST", pathMandates, pathMandates, full, 201).text(c.t, "mandateId")
	self := pathMandates + "/" + id
	c.check(h, "POST", pathMandates, pathMandates, termsJSON, 422)
	c.check(h, "POST", pathMandates, pathMandates, termsJSON, 403, "X-Test-Partner", "other")
	c.check(h, "GET", pathMandate, self, "", 200)
	h.consent(id)
	c.check(h, "GET", pathMandate, self, "", 200)
	debit := c.express(h, pathDebits, pathDebit, id, debitJSON)
	refund := c.express(h, pathRefunds, pathRefund, debit, refundJSON)
	c.check(h, "GET", pathDebit, debitsOf(id)+"/"+debit, "", 200)
	c.check(h, "GET", pathPayment, pathPayments+"/"+debit, "", 200)
	c.check(h, "GET", pathPayment, pathPayments+"/"+refund, "", 200)
	h.bank.answers(cluster.ExpressResult{}, cluster.ErrNoRefunds)
	if r := c.check(h, "POST", pathRefunds, refundsOf(debit), refundJSON("1"), 403); !strings.Contains(r.text(c.t, "detail"), "takes no refunds") {
		c.t.Errorf("%s", r.body)
	}
	c.check(h, "DELETE", pathMandate, self, "", 204)
	c.check(h, "GET", pathMandate, self, "", 200)
	c.check(h, "POST", pathMandates, pathMandates, full, 201)
	c.check(h, "GET", pathMandate, pathMandates+"/"+someUUID, "", 404)
	c.check(h, "DELETE", pathMandate, pathMandates+"/"+someUUID, "", 404)
}

// express gets the answers that debits and refunds have in common, and returns the id of one that is settled.
func (c *contract) express(h *fixture, create, read, parent string, body func(amount string) string) string {
	path := strings.Replace(create, "{id}", parent, 1)
	created := func(amount, key, want string) string {
		r := c.check(h, "POST", create, path, body(amount), 201, "Idempotency-Key", key)
		return h.stands(c.check(h, "GET", read, r.Header.Get("Location"), "", 200), want)
	}
	created("1", "settled", "ACSC")
	id := created("1", "settled", "ACSC")
	c.check(h, "POST", create, path, body("999"), 201)
	c.check(h, "POST", create, path, body("2"), 422)
	c.check(h, "POST", create, strings.Replace(create, "{id}", someUUID, 1), body("1"), 404)
	c.check(h, "GET", read, path+"/"+someUUID, "", 404)
	h.bank.answers(cluster.ExpressResult{}, cluster.ErrUnknown)
	created("1", "in-doubt", "PDNG")
	h.bank.answers(cluster.ExpressResult{Refusal: &cluster.Refusal{Reason: gate.Quota}}, nil)
	c.check(h, "POST", create, path, body("1"), 429)
	h.bank.answers(cluster.ExpressResult{Verdict: journal.Held}, nil)
	c.check(h, "POST", create, path, body("1"), 503)
	h.bank.express = nil
	return id
}

// uncertainMandates gets the answers of a bank whose journal is slow, silent or too old.
func (c *contract) uncertainMandates() {
	h := newMandateFixture(c.t)
	self := pathMandates + "/" + h.link(termsJSON)
	h.bank.fails(journal.NotUpgraded, nil)
	if r := c.check(h, "POST", pathMandates, pathMandates, termsJSON, 503); r.text(c.t, "reason") != CodeUpgrading {
		c.t.Errorf("%s", r.body)
	}
	h.bank.fails(0, cluster.ErrUnknown)
	c.check(h, "DELETE", pathMandate, self, "", 202)
	doubtful := c.check(h, "POST", pathMandates, pathMandates, termsJSON, 201)
	read := c.check(h, "GET", pathMandate, doubtful.Header.Get("Location"), "", 200)
	if doubtful.text(c.t, "status") != "PDNG" || string(read.body) != string(doubtful.body) || strings.Contains(string(read.body), "scaRedirect") {
		c.t.Errorf("%s\n%s", doubtful.body, read.body)
	}
	c.check(h, "DELETE", pathMandate, doubtful.Header.Get("Location"), "", 409)

	b := newBankAt(c.t, h.bank.frozen)
	h = newFixture(c.t, b, func(cfg *Config) { cfg.Limits.AttachTimeout = time.Millisecond }, edge.Limits{})
	b.intercept(func(_ *journal.Command, apply func() (journal.Result, error)) (journal.Result, error) {
		repeat := h.call("POST", pathMandates, termsJSON) // while the first call is under way
		if repeat.StatusCode != 409 || repeat.Header.Get("Retry-After") == "" {
			c.t.Errorf("%d %v %s", repeat.StatusCode, repeat.Header, repeat.body)
		}
		return apply()
	})
	c.check(h, "POST", pathMandates, pathMandates, termsJSON, 201)
	c.seen["POST "+pathMandates+" 409"] = true // the same document as a payment's, which uncertain checks
}

func TestWebhooksOfMandatesDebitsAndRefundsAreAsDocumented(t *testing.T) {
	schemas, guide := newContract(t).spec.Components.Schemas, mandatesGuide(t)
	parent := journal.PaymentID{2}
	f := func(schema string, n journal.Notice, kind journal.Kind, want string) map[string]any {
		t.Helper()
		n.Payment, n.Version, n.At = journal.PaymentID{1}, 2, testNow
		body, err := webhook.Body(n, journal.Payment{Kind: kind, Parent: parent, EndToEndID: "order", Amount: journal.Money{Minor: 1, Currency: "CNY"}})
		var v map[string]any
		if err != nil || json.Unmarshal(body, &v) != nil || !strings.Contains(string(body), want) {
			t.Fatalf("%s: %v", body, err)
		}
		if err := schemas[schema].Value.VisitJSON(v, openapi3.EnableJSONSchema2020(), openapi3.EnableFormatValidation()); err != nil {
			t.Fatalf("%s: %v", body, err)
		}
		return v
	}
	f("Notification", journal.Notice{State: journal.StateSettled}, journal.KindDebit, `"mandateId":"`+parent.String())
	f("Notification", journal.Notice{State: journal.StateSettled}, journal.KindRefund, `"originalPaymentId":"`+parent.String())
	for s := journal.MandateInForce; s <= journal.MandateExpired; s++ {
		event := f("MandateNotification", journal.Notice{Mandate: s}, 0, `"status":"`+s.Code())["type"].(string)
		_, row, _ := strings.Cut(guide, "\n| `"+s.Code()+"` |")
		if row, _, _ = strings.Cut(row, "\n"); !strings.Contains(row, "`"+event+"`") {
			t.Errorf("docs/mandates.md does not name %s for %s", event, s.Code())
		}
	}
}

func TestEveryRejectionAndRefusalOfADebitIsDocumented(t *testing.T) {
	schemas, guide := newContract(t).spec.Components.Schemas, mandatesGuide(t)
	for r := journal.ReasonNoMandate; r <= journal.ReasonBankMandateLimit; r++ {
		if !strings.Contains(guide, "| `"+r.String()+"` |") || !slices.Contains(schemas["Reason"].Value.Examples, any(r.String())) {
			t.Errorf("%s is not explained in docs/mandates.md, or not in docs/reference/openapi.yaml", r)
		}
	}
	for _, code := range RefusalCodes() {
		if !slices.Contains(schemas["Problem"].Value.Properties["reason"].Value.Enum, any(code)) {
			t.Errorf("docs/reference/openapi.yaml lacks the refusal %s", code)
		}
	}
}
