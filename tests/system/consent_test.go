package system

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"netbank/bench/flow"
	"netbank/frontend/ops"
	"netbank/internal/banktest"
)

// The rig's partner, as the lab registers it.
const (
	rigPartnerID   = 2
	rigPartnerName = "Demo partner"
)

func TestConsent_ALinkThatWasPassedOnDebitsNobody(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		r := newExpressRig(t)
		r.step("no other browser is led back as a success", r.passedOnWithoutActivation)
		r.step("pages and messages name the partner", r.partnerIsNamed)
		r.step("the bank requires activation, and an older file does not end that", r.bankRequiresActivation)
		r.step("only the code activates, at any node and under a new leader", r.onlyTheCodeActivates)
		r.audit()
	})
}

// passOn has one browser open a new mandate's link, and the next customer consent in another. The first then reloads.
func (r *expressRig) passOn(activation bool) (m flow.Mandate, consenting *flow.Customer) {
	t := r.T
	t.Helper()
	terms := banktest.Terms()
	terms.CreditorName, terms.Activation = "City Water Works", activation
	r.linked++
	m, err := r.Partner.CreateMandate(terms, fmt.Sprint("mandate-", r.linked))
	must(t, err)
	r.pageAt(r.worker, m.Link, "") // which that node now caches
	consenting = r.Customer(r.linked)
	if told, err := consenting.Consent(m.Link); told != flow.ToldSettled {
		t.Fatalf("the consent ended with %q at %s: %v", told, consenting.Last, err)
	}
	for _, n := range r.nodes {
		var page string
		r.Await("the result at "+n.Name, func() bool {
			page = r.pageAt(n, m.Link, "")
			return !strings.Contains(page, `name="password"`)
		})
		if strings.Contains(page, "Your account is linked") || strings.Contains(page, "code=") || !strings.Contains(page, "error=not-completed") {
			t.Errorf("at %s, the other browser reads:\n%s", n.Name, page)
		}
	}
	return m, consenting
}

// pageAt opens a link at one node, with the cookie of a session or without one.
func (r *expressRig) pageAt(n *testNode, link, session string) string {
	r.T.Helper()
	address, err := url.Parse(link)
	must(r.T, err)
	address.Host = n.Customer
	resp, err := r.HTTP.Do(&http.Request{URL: address, Header: http.Header{"Cookie": {"netbank=" + session}}})
	must(r.T, err)
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	must(r.T, err)
	return string(page)
}

// debitEnds makes a debit that the audit knows of.
func (r *expressRig) debitEnds(mandate, key, status string) {
	r.T.Helper()
	if x := r.outcome(transfer{parent: mandate, key: key, minor: 1_00}); x.Status.Status != status {
		r.T.Fatalf("the debit %s ended as %+v, want %s", key, x, status)
	}
}

// activates repeats an activation at a node until the bank has decided, and returns the status or the problem's code.
func (r *expressRig) activates(n *testNode, mandate, code string) (answer string) {
	r.T.Helper()
	r.Await("the answer to an activation", func() bool {
		m, err := r.partners[n].Activate(mandate, code)
		if problem, ok := errors.AsType[*flow.Problem](err); ok && !problem.Refused() {
			answer = problem.Code
		} else if m.Version > 0 {
			answer = m.Status
		}
		return answer != ""
	})
	return answer
}

func (r *expressRig) passedOnWithoutActivation() {
	m, consenting := r.passOn(false)
	if r.debitEnds(m.MandateID, "as-before", "ACSC"); consenting.ActivationCode != "" {
		r.T.Error("a partner that has asked for no code gets one")
	}
}

func (r *expressRig) partnerIsNamed() {
	m, consenting := r.passOn(false)
	r.debitEnds(m.MandateID, "named", "ACSC")
	for _, address := range []string{m.Link, r.Demo.Customer.URL + "/mandates", r.Demo.Customer.URL + "/payments"} {
		page := r.pageAt(r.worker, address, consenting.Cookie("netbank"))
		if !strings.Contains(page, rigPartnerName) || !strings.Contains(page, "City Water Works") {
			r.T.Errorf("the page does not name both:\n%s", page)
		}
	}
	var texts []string
	r.Await("the code, and the notices of consent and debit", func() bool {
		texts, _ = r.Gateway.Texts(r.Demo.Customers[r.linked].Phone)
		return len(texts) == 3
	})
	if slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(text, rigPartnerName) }) {
		r.T.Errorf("not every message names the partner: %q", texts)
	}
}

func (r *expressRig) bankRequiresActivation() {
	var p ops.PartnerState
	must(r.T, r.call(r.leader(), http.MethodGet, fmt.Sprint("/api/v1/partners/", rigPartnerID), nil, &p))
	imports := func(require *bool, warned bool, words ...string) {
		r.T.Helper()
		line, _ := json.Marshal(ops.Partner{
			ID: p.ID, Name: p.Name, Fingerprints: p.Fingerprints, RedirectURIs: p.RedirectURIs, NotificationURIs: p.NotificationURIs, DebitMax: p.DebitMax,
			RequireActivation: require,
		})
		r.Import("partners", string(line), words...)
		if said := r.Operate(0, []string{"partners", "list"}); strings.Contains(said, "without activation: 1, 2.") != warned {
			r.T.Errorf("after %s, the list says:\n%s", line, said)
		}
	}
	imports(nil, true)
	imports(new(true), false)
	imports(nil, false)
	m, consenting := r.passOn(false)
	r.debitEnds(m.MandateID, "required", "RJCT")
	r.Operate(0, []string{"mandates", "list", consenting.Username()}, m.MandateID, "awaits activation")
	r.Operate(0, []string{"why", m.MandateID}, "awaiting-activation (AWAU)", "ten minutes")
	must(r.T, consenting.Revoke(m.MandateID))
	if got := r.activates(r.worker, m.MandateID, consenting.ActivationCode); got != "STATUS_INVALID" {
		r.T.Errorf("the activation of a revoked mandate gets %s", got)
	}
	imports(new(false), true, "loses requireActivation")
	r.Operate(0, []string{"audit"}, "activation-optional")
}

func (r *expressRig) onlyTheCodeActivates() {
	m, consenting := r.passOn(true)
	code := consenting.ActivationCode
	for _, n := range r.nodes {
		page := r.pageAt(n, m.Link, consenting.Cookie("netbank"))
		read, err := r.partners[n].Mandate(m.MandateID)
		if wrong := r.activates(n, m.MandateID, "wrong"); !strings.Contains(page, ";code="+code+`"`) || read.Status != "AWAU" || wrong != "CODE_INVALID" {
			r.T.Fatalf("at %s the mandate is %s (%v), a wrong code gets %s, and the customer reads:\n%s", n.Name, read.Status, err, wrong, page)
		}
	}
	r.debitEnds(m.MandateID, "early", "RJCT")
	old := r.leader()
	old.Kill()
	for _, n := range slices.Backward(r.nodes) {
		if n != old && r.activates(n, m.MandateID, code) != "AUTH" {
			r.T.Errorf("the code is refused at %s", n.Name)
		}
	}
	r.Node = r.leader().process
	r.debitEnds(m.MandateID, "activated", "ACSC")
	for _, n := range r.nodes {
		if strings.Contains(read(r.T, n.Node.Log), code) {
			r.T.Errorf("the code is in the log of %s", n.Name)
		}
	}
}
