package partner

import (
	"strings"
	"testing"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

const rightCode = `{"code":"right"}`

var termsToActivate = termsWith(`"validTo"`, `"activation":"code","validTo"`)

func activationOf(mandate string) string { return pathMandates + "/" + mandate + "/activation" }

// activations gets the answers to activations.
func (c *contract) activations() {
	h := newMandateFixture(c.t)
	id := c.check(h, "POST", pathMandates, pathMandates, termsToActivate, 201).text(c.t, "mandateId")
	f := func(id, body string, status int) reply {
		c.t.Helper()
		return c.check(h, "POST", pathActivation, activationOf(id), body, status)
	}
	h.consent(id)
	f(id, `{"code":"wrong"}`, 400)
	f(id, rightCode, 200)
	c.check(h, "GET", pathMandate, pathMandates+"/"+id, "", 200)
	f(h.link(termsJSON), rightCode, 409)
	f(someUUID, rightCode, 404)
	h.bank.fails(journal.PartnerLocked, nil)
	f(id, rightCode, 403)
	h.bank.fails(journal.NotUpgraded, nil)
	f(id, rightCode, 503)
	h.bank.fails(0, cluster.ErrUnknown)
	if r := f(id, `{"code":"wrong"}`, 202); r.text(c.t, "status") != "PDNG" {
		c.t.Errorf("an unchecked code gets %s", r.body)
	}
}

func TestActivation_ThePartnerLearnsNothingBeforeItAndTheSameFromARepeat(t *testing.T) {
	h := newMandateFixture(t)
	id := h.post(pathMandates, termsToActivate).text(t, "mandateId")
	self := pathMandates + "/" + id
	before := h.call("GET", self, "")
	expect(t, h.call("POST", activationOf(id), rightCode), 400, "CODE_INVALID")
	h.consent(id)
	if after := h.call("GET", self, ""); string(after.body) != string(before.body) || after.text(t, "activation") != "code" {
		t.Errorf("before the consent: %s\nafter it: %s", before.body, after.body)
	}
	h.debit(id, "1.00", "RJCT mandate-not-in-force")
	expect(t, h.call("POST", activationOf(id), rightCode, "X-Test-Partner", "other"), 404, "RESOURCE_UNKNOWN")
	for _, body := range []string{`{}`, `{"code":""}`, `{"code":7}`, `{"code":"right","code":"right"}`, `{"code":"` + strings.Repeat("x", codeMax+1) + `"}`} {
		expect(t, h.call("POST", activationOf(id), body), 400, "FORMAT_ERROR")
	}
	want := `{"mandateId":"` + id + `","status":"AUTH","version":2,"_links":{"debits":{"href":"` + self + `/debits"},"self":{"href":"` + self + `"}}}`
	for range 2 {
		if r := h.call("POST", activationOf(id), rightCode); r.StatusCode != 200 || string(r.body) != want {
			t.Fatalf("%d %s", r.StatusCode, r.body)
		}
		h.bank.frozen += journal.ActivateWithin
	}
	expect(t, h.call("POST", activationOf(id), `{"code":"wrong"}`), 400, "CODE_INVALID")
	h.debit(id, "1.00", "ACSC")
	h.call("DELETE", self, "")
	if r := h.call("POST", activationOf(id), rightCode); r.StatusCode != 200 || r.text(t, "status") != "CANC" {
		t.Errorf("a repeat after the revocation gets %d %s", r.StatusCode, r.body)
	}
}

func TestActivation_AfterTenMinutesTheMandateHasExpired(t *testing.T) {
	h := newMandateFixture(t)
	id := h.link(termsToActivate)
	h.bank.frozen += journal.ActivateWithin
	expect(t, h.call("POST", activationOf(id), rightCode), 409, "STATUS_INVALID")
	h.must(&journal.Command{Body: &command.Command_ExpireMandates{ExpireMandates: &command.ExpireMandates{}}})
	if r := h.call("GET", pathMandates+"/"+id, ""); r.text(t, "status") != "EXPD" || r.text(t, "authorisedAt") != "" {
		t.Errorf("%s", r.body)
	}
}

func TestActivation_IsNeverDroppedForItsSpelling(t *testing.T) {
	h := newMandateFixture(t)
	for field, code := range map[string]string{
		`"activation":"Code"`: "FORMAT_ERROR", `"activation":true`: "FORMAT_ERROR", `"Activation":"code"`: "PARAMETER_NOT_SUPPORTED",
		`"requireActivation":true`: "PARAMETER_NOT_SUPPORTED",
	} {
		expect(t, h.call("POST", pathMandates, termsWith(`"validTo"`, field+`,"validTo"`)), 400, code)
	}
}
