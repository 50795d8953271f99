package partner

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/edge"
)

func TestDebitAnswersWithItsOutcome_AndARepeatWithThePresentStatus(t *testing.T) {
	h := newMandateFixture(t)
	path := debitsOf(h.link(termsJSON))
	h.bank.core = 0
	first := h.call("POST", path, debitJSON("128.00"))
	id := h.stands(first, "ACSP")
	if first.Header.Get("Retry-After") == "" || first.Header.Get(headerReplayed) != "" || first.Header.Get("Location") != path+"/"+id {
		t.Fatalf("%v", first.Header)
	}
	h.bank.settle(h.id(id), command.Outcome_OUTCOME_APPROVED)
	h.bank.frozen += 1000
	again := h.call("POST", path, debitJSON("128"))
	link := `{"href":"` + path + "/" + id + `"}`
	if again.StatusCode != 201 || again.Header.Get(headerReplayed) != "true" || again.Header.Get("Retry-After") != "" ||
		string(again.body) != `{"paymentId":"`+id+`","transactionStatus":"ACSC","version":2,"_links":{"self":`+link+`,"status":`+link+`}}` {
		t.Fatalf("%d %v %s", again.StatusCode, again.Header, again.body)
	}
	expect(t, h.call("POST", path, debitJSON("128.01")), 422, "IDEMPOTENCY_CONFLICT")
	// The key counts within its mandate.
	h.stands(h.call("POST", debitsOf(h.link(termsJSON)), debitJSON("128.01")), "ACSP")
}

func TestRejectedDebitStaysRejectedAfterMidnight(t *testing.T) {
	h := newMandateFixture(t)
	id := h.link(termsJSON)
	h.debit(id, "400.01", "RJCT single-limit")
	h.debit(id, "400", "ACSC")
	first := h.stands(h.call("POST", debitsOf(id), debitJSON("200")), "RJCT period-limit")
	h.bank.frozen = bankTime(t, "2027-11-12 00:00:00")
	if again := h.stands(h.call("POST", debitsOf(id), debitJSON("200")), "RJCT period-limit"); again != first {
		t.Fatalf("the repeat is %s, the first %s", again, first)
	}
	h.debit(id, "200", "ACSC")
}

func TestRepeatOfAChargedDebitIsNotRefusedAtTheNode(t *testing.T) {
	b := newBankAt(t, bankTime(t, "2027-11-11 12:00:00"))
	mandate := newFixture(t, b, nil, edge.Limits{}).link(termsJSON)
	h := newFixture(t, b, func(c *Config) { c.Sheds = func() bool { return true } }, edge.Limits{})
	h.stands(h.call("POST", debitsOf(mandate), debitJSON("1")), "ACSC")
	for class := range b.refusals {
		b.refusals[class] = cluster.Refusal{Reason: gate.QueueFull}
	}
	h.stands(h.call("POST", debitsOf(mandate), debitJSON("1")), "ACSC")
}

func TestRefusedMeansNotCharged_OnlyTheGateSaysSoOfADebit(t *testing.T) {
	h := newMandateFixture(t)
	f := func(res cluster.ExpressResult, err error, status int, reason string) {
		t.Helper()
		h.bank.answers(res, err)
		for path, body := range map[string]string{debitsOf(someUUID): debitJSON("1"), refundsOf(someUUID): refundJSON("1")} {
			r := h.call("POST", path, body)
			told, _ := h.api.Why(r.text(t, "reference"))
			if r.StatusCode != status || r.text(t, "reason") != reason || told.Code != reason || r.Header.Get("Retry-After") == "" ||
				strings.Contains(r.text(t, "detail"), "charged") != (res.Refusal != nil) {
				t.Errorf("%+v %v: %d %v %s", res, err, r.StatusCode, r.Header, r.body)
			}
			if policy := r.Header.Get(headerRateLimitPolicy); reason == "quota" && policy != `"debits";q=1000;w=1` {
				t.Errorf("the policy is %s", policy)
			}
		}
	}
	for reason := gate.QueueFull; reason < gate.Reasons; reason++ {
		status := 503
		if reason == gate.Quota {
			status = 429
		}
		f(cluster.ExpressResult{Refusal: &cluster.Refusal{Reason: reason, RetryAfter: time.Second}}, nil, status, reason.String())
	}
	f(cluster.ExpressResult{Refusal: &cluster.Refusal{Reason: gate.Reasons}}, nil, 503, CodeCapacity)
	f(cluster.ExpressResult{Verdict: journal.TooMany}, nil, 429, CodeOpenPayments)
	f(cluster.ExpressResult{Verdict: journal.Full}, nil, 503, CodeBankFull)
	f(cluster.ExpressResult{Verdict: journal.Held}, nil, 503, CodeHeld)
	f(cluster.ExpressResult{Verdict: journal.NotUpgraded}, nil, 503, CodeUpgrading)
	f(cluster.ExpressResult{Verdict: journal.NotAllowed}, nil, 503, CodeCapacity)
	f(cluster.ExpressResult{}, cluster.ErrOverloaded, 503, CodeCapacity)
	h.bank.refusals[gate.Confirm].Reason = gate.NoLeader
	f(cluster.ExpressResult{}, cluster.ErrNoLeader, 503, "no-leader")

	full := newFixture(t, h.bank, nil, edge.Limits{RequestsInFlight: -1})
	if r := full.call("POST", debitsOf(someUUID), debitJSON("1")); r.StatusCode != 503 || !strings.HasSuffix(r.text(t, "detail"), repeatWithKey) {
		t.Errorf("%d %s", r.StatusCode, r.body)
	}
}

func TestDebitInDoubtIsPendingUntilItCanNoLongerBeCreated(t *testing.T) {
	h := newMandateFixture(t)
	path := debitsOf(h.link(termsJSON))
	h.bank.answers(cluster.ExpressResult{}, cluster.ErrUnknown)
	lost, raced := h.call("POST", path, debitJSON("1"), "Idempotency-Key", "lost"), h.call("POST", path, debitJSON("1"))
	provisional := h.stands(raced, "PDNG")
	if raced.StatusCode != 201 || raced.json(t)["version"] != 0.0 || raced.Header.Get("Retry-After") == "" || testutil.ToFloat64(h.api.metrics.expressUncertain) != 2 {
		t.Fatalf("%d %v %s", raced.StatusCode, raced.Header, raced.body)
	}
	h.bank.express = nil
	h.bank.frozen += journal.ExpressDeadline - 1
	h.stands(h.call("GET", lost.Header.Get("Location"), ""), "PDNG")
	id := h.stands(h.call("POST", path, debitJSON("1")), "ACSC")
	h.bank.frozen++
	expect(t, h.call("GET", lost.Header.Get("Location"), ""), 404, "RESOURCE_UNKNOWN")
	if got := h.stands(h.call("GET", raced.Header.Get("Location"), ""), "ACSC"); got != id || id == provisional {
		t.Fatalf("the provisional id %s leads to %s, and the debit is %s", provisional, got, id)
	}
	h.bank.blind = cluster.ErrUnavailable
	if r := h.call("GET", lost.Header.Get("Location"), ""); r.StatusCode != 503 || strings.Contains(r.text(t, "detail"), "charged") {
		t.Fatalf("%d %s", r.StatusCode, r.body)
	}
}

func TestDebitsAndRefundsAreReadAsPayments_AlsoAsReceipts(t *testing.T) {
	h := newMandateFixture(t)
	mandate := h.link(termsJSON)
	debit := h.stands(h.post(debitsOf(mandate), strings.Replace(debitJSON("100"), "{", `{"remittanceInformationUnstructured":"shoes",`, 1)), "ACSC")
	refund := h.refund(debit, "60", "ACSC")
	expect(t, h.call("POST", refundsOf(refund), refundJSON("1")), 404, "RESOURCE_UNKNOWN")
	expect(t, h.call("DELETE", pathPayments+"/"+debit, ""), 409, "STATUS_INVALID")
	f := func(remittance string) {
		t.Helper()
		for _, path := range []string{pathPayments, debitsOf(mandate)} {
			r := h.call("GET", path+"/"+debit, "")
			if r.text(t, "mandateId") != mandate || r.text(t, "remittanceInformationUnstructured") != remittance || strings.Contains(string(r.body), debtorAccount) ||
				!strings.Contains(string(r.body), `"refundedAmount":{"currency":"CNY","amount":"60.00"}`) {
				t.Errorf("%s", r.body)
			}
		}
		for _, path := range []string{pathPayments, refundsOf(debit)} {
			if r := h.call("GET", path+"/"+refund, ""); r.text(t, "originalPaymentId") != debit || r.text(t, "endToEndIdentification") != "order-1" {
				t.Errorf("%s", r.body)
			}
		}
		h.stands(h.call("GET", pathPayments+"/"+debit+"/status", ""), "ACSC")
	}
	f("shoes")
	h.bank.frozen = bankTime(t, "2027-11-21 12:00:00")
	h.must(&journal.Command{Body: &command.Command_Prune{Prune: &command.Prune{ByRetention: true, UpToMs: int64(h.bank.frozen)}}})
	f("")
	h.refund(debit, "40", "ACSC")
}

func TestBadDebitOrRefundNamesTheFieldAndStoresNothing(t *testing.T) {
	h := newMandateFixture(t)
	mandate := h.link(termsJSON)
	debit, refund := debitsOf(mandate), refundsOf(h.debit(mandate, "1", "ACSC"))
	f := func(path, body, detail string, header ...string) {
		t.Helper()
		if r := h.call("POST", path, body, header...); r.StatusCode != 400 || !strings.HasPrefix(r.text(t, "detail"), detail) {
			t.Errorf("%s: %d %s", body, r.StatusCode, r.body)
		}
	}
	f(refund, debitJSON("1"), "endToEndIdentification: is taken from the original payment")
	for path, body := range map[string]string{debit: debitJSON("1"), refund: refundJSON("1")} {
		changed := func(from, to string) string { return strings.Replace(body, from, to, 1) }
		f(path, changed(`"instructedAmount"`, `"x"`), "instructedAmount: is required")
		f(path, changed(`"1"`, `"-1"`), "instructedAmount.amount: ")
		f(path, changed(`"1"`, `"1","amount":"2"`), "instructedAmount.amount: is given twice")
		f(path, changed("CNY", "EUR"), "instructedAmount.currency: EUR is not the currency of the ")
		f(path, changed("{", `{"creditorAccount":{"other":"1"},`), "creditorAccount: is taken from the ")
		f(path, changed("{", `{"requestedExecutionDate":"2027-12-01",`), "requestedExecutionDate: ")
		f(path, changed("{", `{"expiresAt":"2027-11-12T04:00:01Z",`), "expiresAt: is more than 24 hours away")
		f(path, changed("{", `{"expiresAt":"2027-11-11",`), "expiresAt: is not an RFC 3339 time")
		f(path, changed("{", `{"expires_at":"2027-11-11T10:00:00Z",`), "expires_at: would be ignored")
		for _, past := range []string{"2027-11-11T12:00:00+08:00", "1970-01-01T00:00:00Z", "0001-01-01T00:00:00Z"} {
			f(path, changed("{", `{"expiresAt":"`+past+`",`), "expiresAt: has passed")
		}
		f(path, changed("{", `{"remittanceInformationUnstructured":"`+strings.Repeat("鞋", 141)+`",`), "remittanceInformationUnstructured: has 141 characters; 1 to 140")
		f(path, body, "Idempotency-Key: ", "Idempotency-Key", "")
		f(path, body, "TPP-Notification-URI: ", "TPP-Notification-URI", "https://elsewhere.example/hook")
		if r := h.call("POST", path, body); r.StatusCode != 201 || r.Header.Get(headerReplayed) != "" {
			t.Errorf("the key is not free: %d %v %s", r.StatusCode, r.Header, r.body)
		}
	}
}

func TestDiscoveryTellsTheChannelsApart(t *testing.T) {
	h := newMandateFixture(t)
	f := func(query, want string) {
		t.Helper()
		if r := h.call("GET", "/discovery/status"+query, ""); strings.TrimSpace(r.text(t, "status")+" "+r.text(t, "reason")) != want {
			t.Errorf("%s: want %s: %s", query, want, r.body)
		}
	}
	h.bank.lineClosed = true
	f("?channel=redirect", "BUSY")
	f("?channel=express", "OK")
	h.bank.lineClosed, h.bank.refusals[gate.Express].Reason = false, gate.Plan
	f("", "OK")
	f("?channel=express", "PARTIAL_FAILURE plan")
	expect(t, h.call("GET", "/discovery/status?channel=debit", ""), 400, "FORMAT_ERROR")
}

// What readExpress accepts is JSON, and within the journal's limits: else the partner would get a 500.
func FuzzReadExpress(f *testing.F) {
	f.Add([]byte(debitJSON("128.00")), false)
	f.Add([]byte(refundJSON("0.01")), true)
	f.Add([]byte(`{"remittanceInformationUnstructured":"\u978b \ud83d\ude00","instructedAmount":{"currency":"JPY","amount":"1","x":[]}}`), true)
	f.Fuzz(func(t *testing.T, body []byte, refund bool) {
		o, err := readExpress(body, map[bool]*expressRoute{false: debits, true: refunds}[refund], testNow, 0)
		if err != nil {
			return
		}
		res, err := newBank(t).Express(cluster.ExpressRequest{
			Partner: 1, Refund: refund, Amount: journal.Money{Minor: o.minor, Currency: o.currency}, EndToEndID: o.endToEndID, Remittance: o.remittance,
		})
		if !json.Valid(body) || err != nil || res.Verdict != journal.NotFound {
			t.Fatalf("%q: %v %v", body, res.Verdict, err)
		}
	})
}

func TestADebitOrRefundRepeatedWithItsFieldsInAnotherOrderGetsTheFirstAnswer(t *testing.T) {
	const (
		lines      = `"remittanceInformationUnstructuredArray":["a","b"]`
		reference  = `"remittanceInformationStructured":"c"`
		references = `"remittanceInformationStructuredArray":[{"reference":"d"}]`
		amount     = `{ "instructedAmount": {"amount": "1", "currency": "\u0043NY"} }`
	)
	h := newPatientFixture(t)
	mandate := h.link(termsJSON)
	for _, path := range []string{debitsOf(mandate), refundsOf(h.debit(mandate, "100", "ACSC"))} {
		id := h.stands(h.call("POST", path, with(refundJSON("1"), lines+","+reference+","+references)), "ACSC")
		f := func(members string, status int, want string) {
			t.Helper()
			has(t, h.call("POST", path, with(amount, members)), status, want)
		}
		f(lines+","+reference+","+references, 201, id)
		f(reference+","+references+","+lines, 201, id)
		f(references+","+reference+","+lines, 201, id)
		f(reference+","+lines, 422, "IDEMPOTENCY_CONFLICT")
		f(reference+","+references+`,"remittanceInformationUnstructuredArray":["b","a"]`, 422, "IDEMPOTENCY_CONFLICT")
		expect(t, h.call("POST", path, with(refundJSON("2"), reference+","+references+","+lines)), 422, "IDEMPOTENCY_CONFLICT")
	}
}
