package customer

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/risk"
	"netbank/session/passkeytest"
)

// fakeEngine gives one decision to all questions. Without one, it answers as OPA does if no rule applies.
type fakeEngine struct {
	decision string
	asked    []string // kind and factor
}

const secretRule = "mule-account"

// withRisk adds a risk check, which no amount passes in silence.
func (h *fixture) withRisk(decision string) *fakeEngine {
	e := &fakeEngine{decision: decision}
	var err error
	h.pages.Risk, err = risk.New(risk.Config{
		URL: "http://127.0.0.1/risk", Timeout: time.Second, Registerer: h.metrics, Logger: h.pages.Logger,
		Transport: transport(func(r *http.Request) (*http.Response, error) {
			var q struct{ Input struct{ Kind, Factor string } }
			err, body := json.NewDecoder(r.Body).Decode(&q), "{}"
			if e.asked = append(e.asked, q.Input.Kind+" "+q.Input.Factor); e.decision != "" {
				body = `{"result":{"decision":"` + e.decision + `","reason":"` + secretRule + `"}}`
			}
			return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(body))}, err
		}),
	})
	if err != nil {
		h.t.Fatal(err)
	}
	return e
}

// wantDenied wants a page that tells of a denial without its rule, and the journal to have it.
func (h *fixture) wantDenied(p page, status int, text, asked string, e *fakeEngine) {
	h.t.Helper()
	p.want(h.t, status, text)
	p.wantNot(h.t, secretRule, "risk")
	var all []journal.Denial
	_ = h.bank.View(func(m *journal.Machine) { all = m.LatestDenials(2) })
	if len(all) != 1 || all[0].Kind.String()+" "+all[0].Factor != asked || all[0].Rule != secretRule || e.asked[len(e.asked)-1] != asked {
		h.t.Fatalf("the denials are %+v, after the questions %q", all, e.asked)
	}
	if found := h.why(shownReference.FindStringSubmatch(p.body)[1]).Matches; len(found) != 1 || found[0] != all[0].ID.String() {
		h.t.Errorf("the page's reference leads to %v", found)
	}
	if len(h.bank.confirms) > 0 || h.codeFailures() > 0 {
		h.t.Errorf("%d confirmations, and %d attempts are counted", len(h.bank.confirms), h.codeFailures())
	}
}

func TestRisk_DeniesEveryWayToPay(t *testing.T) {
	byCode := func(_ *testing.T, h *fixture, v *browser) {
		e := h.withRisk("deny")
		_, link := h.pay()
		code := v.toCode(link)
		if v.submit(code, "code", "code", h.wrongCode()); len(e.asked) > 0 {
			h.t.Error("a password alone has reached the engine")
		}
		p := v.follow(v.submit(code, "code", "code", h.code(0)))
		h.wantDenied(p, 200, h.says("rejected-risk"), "payment authenticator", e)
		p.want(h.t, 200, "error=rejected")
		e.decision = "allow"
		v.follow(v.submit(code, "code", "code", h.code(0))).want(h.t, 200, h.says("rejected-risk"))
	}
	withBank(t, byCode)
	withQueue(t, func(t *testing.T, h *queue, v *browser) { byCode(t, h.fixture, v) })

	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		e := h.withRisk("deny")
		_, link := h.pay()
		h.wantDenied(o.touches(o.open(link)), 200, h.says("rejected-risk"), "payment passkey", e)
	})
}

func TestRisk_AConsentIsTriedAgainOrDenied(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, _ *browser) {
		e, v := h.withRisk(""), h.browser()
		id, link := h.mandate()
		p := v.confirmsByMessage(v.toCode(link))
		p.wantNoPaying(t).want(t, 503, h.says("mandate/unavailable-text"), CodeUnchecked)
		e.decision = "deny"
		_, code := h.phone.last(t)
		p = v.follow(v.submit(v.open(p.linkTo(t, h.says("try-again"))), "code", "code", code))
		if h.wantDenied(p.wantNoPaying(t), 200, h.says("mandate/rejected-risk"), "consent message", e); h.status(id) != journal.MandateDeclined {
			t.Errorf("the mandate is %v", h.status(id))
		}
	})
}

func TestRisk_ANewPasskeyIsTriedAgainSteppedUpOrDenied(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, _ *browser) {
		h.reimport(t, true, false)
		e, v := h.withRisk(""), h.browser()
		v.enters("anna", password)
		p := v.get("/factors/new")
		made := creates(t, passkeytest.New("https://pay.bank.example"), p)
		p = v.follow(v.submit(p, "new", "credential", made, "name", "My phone"))
		confirm := func(decision string) page {
			e.decision = decision
			return v.follow(v.submit(p, "code", "code", h.code(0)))
		}
		confirm("").want(t, 200, h.says("alert-unchecked"))
		confirm("step-up").want(t, 200, h.says("no-way-step-up"))
		confirm("deny")
		h.wantDenied(confirm("deny"), 403, h.says("passkey-denied-text"), "passkey authenticator", e)
		if c, _, _ := h.bank.CustomerByID(anna); len(c.Passkeys) > 0 {
			t.Error("the passkey was added")
		}
	})
}

func TestRisk_StepUpTakesAMessageInsteadOfTheAuthenticator(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		h.withRisk("step-up")
		id, link := h.pay(cheap)
		code := v.toCode(link)
		var p page
		for range journal.LockAfter + 1 {
			p = v.follow(v.submit(code, "code", "code", h.code(0)))
			p.want(t, 200, h.says("alert-step-up"))
		}
		if p.wantNot(t, "f=totp", secretRule); h.state(id) != journal.StateReceived {
			t.Fatalf("the payment is %v", h.state(id))
		}
		v.confirmsByMessage(p).want(t, 200, h.says("settled-title"))
	})
}

func TestRefusedMeansNotCharged_TheRiskCheckYieldsToSheddingAndToAnEarlierClick(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		e, v := h.withRisk(""), h.browser()
		id, link := h.pay()
		code := v.toCode(link)
		confirm := func() page { return v.follow(v.submit(code, "code", "code", h.code(0))) }

		h.bank.refusals[gate.Confirm] = cluster.Refusal{Reason: gate.QueueFull, RetryAfter: time.Second}
		if confirm().want(t, 503, h.says("busy-title")); len(e.asked) > 0 {
			t.Error("the engine was asked about a request that is shed")
		}
		h.bank.refusals[gate.Confirm] = cluster.Refusal{}
		if confirm().want(t, 503, h.says("unavailable-text")); h.refused(CodeUnchecked) != 1 || h.codeFailures() != 0 {
			t.Errorf("%v refusals and %d attempts are counted", h.refused(CodeUnchecked), h.codeFailures())
		}
		e.decision, h.bank.confirming = "deny", true
		confirm().want(t, 200, h.says("doubt-title"))
		h.bank.confirming, h.bank.verdict = false, only[*command.Command_Deny](journal.NotUpgraded)
		if confirm().want(t, 503); h.state(id) != journal.StateReceived {
			t.Fatalf("the payment is %v", h.state(id))
		}
		e.decision, h.bank.verdict = "allow", nil
		confirm().want(t, 200, h.says("settled-title"))
	})
}
