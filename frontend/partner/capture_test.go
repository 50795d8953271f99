package partner

import (
	"strings"
	"testing"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

func (h *fixture) countPayments() (n int) {
	h.bank.mu.RLock()
	defer h.bank.mu.RUnlock()
	h.bank.machine.Payments(func(journal.Payment) bool {
		n++
		return true
	})
	return n
}

// expectRefused expects 400 for a field, and that no payment is stored.
func (h *fixture) expectRefused(path, body, field string) {
	h.t.Helper()
	before := h.countPayments()
	if r := h.expectPost(path, body, 400, field+": "); !strings.Contains(string(r.body), "PARAMETER_NOT_SUPPORTED") {
		h.t.Errorf("%s %s: %s", path, body, r.body)
	}
	if h.countPayments() != before {
		h.t.Errorf("%s %s has made a payment", path, body)
	}
}

func TestARequestNotToChargeIsRefused(t *testing.T) {
	h := newPatientFixture(t)
	for path, body := range h.paymentRoutes() {
		for _, member := range []string{
			`"capture":false`, `"capture" : "false"`, `"capture_method":"manual"`, `"captureMode":"on_shipment"`, `"AutoCapture":"N"`, `"payment_capture":0`,
			`"capture":{"mode":"manual"}`, `"authorizeOnly":true`, `"pre_auth":1`, `"dryRun":true`, `"intent":"AUTHORIZE"`, `"transactionType":"authOnlyTransaction"`,
			`"capture":false,"capture":true`, `"capture_delay":"manual"`, `"captureDelayHours":48`,
		} {
			h.expectRefused(path, with(body, member), strings.Split(member, `"`)[1])
		}
		h.expectRefused(path, with(body, `"options":{"submitForSettlement":false}`), "options.submitForSettlement")
		h.expectRefused(path, with(body, `"additionalData":{"manualCapture":"true"}`), "additionalData.manualCapture")
		h.expectRefused(path, with(body, `"payment_method_options":{"card":{"capture_method":"manual"}}`), "payment_method_options.card.capture_method")
		h.expectRefused(path, with(body, `"intent":{"frequency":"Daily"}`), "intent.frequency")
	}
}

func TestARequestToChargeAtOnceIsTaken(t *testing.T) {
	h := newPatientFixture(t)
	for path, body := range h.paymentRoutes() {
		for _, members := range []string{
			`"capture":true`, `"capture":"true","payment_capture":1`, `"capture_method":"automatic"`, `"captureMethod":"AUTOMATIC_ASYNC"`,
			`"capture":null,"captureMode":"","autoCapture":{ }`, `"authorizeOnly":false,"dryRun":null,"preAuthorization":"A1B2C3","preAuthorized":true`,
			`"intent":"CAPTURE","transactionType":"authCaptureTransaction"`, `"intent":{"id":"pi_1"},"captureId":"7","captured":false`,
			`"captureDelayHours":0,"capture_delay":"immediate"`, `"originalPayment":{"capture_method":"manual","intent":"authorize"}`,
			`"riskData":{"device":{"captureMethod":"sdk"}},"form":{"autocomplete":"off"},"kyc":{"captureType":"selfie"}`,
		} {
			h.expectPost(path, with(body, members), 201, "")
		}
	}
	h.expectPost(pathMandates, with(termsJSON, `"capture":false`), 201, "") // it pays nothing
}

func TestASecondAmountMustBeTheInstructedOne(t *testing.T) {
	h := newPatientFixture(t)
	mandate := h.link(termsJSON)
	refund := refundsOf(h.debit(mandate, "100", "ACSC"))
	for _, member := range []string{
		`"refundAmount":30`, `"refundAmount":"30.00"`, `"refund_amount":{"currency":"CNY","amount":"30"}`, `"amountToRefund":{"value":3000}`, `"refund_fee":3000`,
		`"refundAmount":{"currency":"EUR","amount":"100"}`, `"refundAmount":"10000.00"`, `"refundAmount":"half"`, `"refundAmount":[30]`,
		`"amount":30`, `"amount":{"refund":3000,"total":10000,"currency":"CNY"}`,
	} {
		h.expectRefused(refund, with(refundJSON("100"), member), strings.Split(member, `"`)[1])
	}
	h.expectRefused(refund, with(refundJSON("100"), `"details":{"refundAmt":30}`), "details.refundAmt")
	h.expectRefused(debitsOf(mandate), with(debitJSON("100"), `"amount_to_capture":30`), "amount_to_capture")
	h.expectRefused(debitsOf(mandate), with(debitJSON("1"), `"amount":"0.30"`), "amount")

	for _, members := range []string{
		`"refundAmount":12.5`, `"refundAmount":"12.500"`, `"refundAmount":{"currency":"cny","amount":"12.50"}`, `"refund_fee":1250,"refundAmount":{"value":1250}`,
		`"refundAmount":null,"refundedAmount":30,"captureAmount":100`, `"items":[{"refundAmount":10},{"refundAmount":2.5}]`,
		`"amount":1250,"refundFee":"0.00"`, `"amount":"CNY 12.50"`, `"originalPayment":{"amount":100,"refundAmount":30},"details":{"amount":100}`,
	} {
		h.expectPost(refund, with(refundJSON("12.50"), members), 201, "")
	}
	h.expectPost(debitsOf(mandate), with(debitJSON("1"), `"captureAmount":"1.00","refundAmount":0`), 201, "")
}

// withoutFieldRules makes a call as a release does that has ignored all unknown fields.
func withoutFieldRules(call func()) {
	for _, rules := range []*fieldRules{&orderFields, &debits.fields, &refunds.fields} {
		present := *rules
		defer func() { *rules = present }()
		*rules = nil
	}
	call()
}

func TestARepeatOfWhatAnEarlierReleaseHasTakenGetsItsOutcome(t *testing.T) {
	for _, member := range []string{`"capture":false`, `"refundAmount":30,"amountToCapture":30`, `"frequency":"Daily"`} {
		h := newPatientFixture(t)
		for path, body := range h.paymentRoutes() {
			body = with(body, member)
			var first reply
			withoutFieldRules(func() { first = h.call("POST", path, body) })
			expect(t, first, 201, "")
			h.expectReplay(path, body, first)
			h.expectPost(path, body, 400, "")
		}
	}
}

func TestADebitIsNotRefusedForAFieldUnlessItsKeyWasLookedUp(t *testing.T) {
	h := newPatientFixture(t)
	path := debitsOf(h.link(termsJSON))
	body := with(debitJSON("1"), `"capture":false`)
	h.bank.answers(cluster.ExpressResult{}, cluster.ErrNoLeader)
	h.expectPost(path, body, 503, "")
	h.bank.answers(cluster.ExpressResult{Verdict: journal.Held}, nil)
	h.expectPost(path, body, 503, "")
	h.bank.answers(cluster.ExpressResult{Refusal: &cluster.Refusal{Reason: gate.Quota}}, nil)
	h.expectPost(path, body, 400, "capture: ")
}

func TestADebitRepeatedAfterItsNotificationAddressWasRemovedGetsItsOutcome(t *testing.T) {
	h := newPatientFixture(t)
	path := debitsOf(h.link(termsJSON))
	first := h.call("POST", path, debitJSON("1"), headerNotificationURI, "https://shop.example/hook")
	const removed = "https://old.example/hook" // the journal does not compare the address
	has(t, h.call("POST", path, debitJSON("1"), headerNotificationURI, removed), 201, h.stands(first, "ACSC"))
	h.expectPost(path, debitJSON("1"), 400, headerNotificationURI+": ", headerNotificationURI, removed)
}

func TestACreateRepeatedAfterItsAddressesWereRemovedGetsItsOutcome(t *testing.T) {
	f := func(path, body, header, redirect, notification string) {
		t.Helper()
		h := newPatientFixture(t)
		hook := []string{headerNotificationURI, "https://shop.example/hook"}
		first := h.call("POST", path, body, hook...)
		expect(t, first, 201, "")
		fingerprint := fingerprintOf("shop")
		h.must(&journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{
			Id: 1, Name: "Shop", Fingerprints: [][]byte{fingerprint[:]}, RedirectUris: []string{redirect}, NotificationUris: []string{notification},
			DebitMax: []*command.Money{{Minor: 100_000, Currency: "CNY"}},
		}}})
		if again := h.call("POST", path, body, hook...); string(again.body) != string(first.body) {
			t.Errorf("%s without %s: %s, want %s", path, header, again.body, first.body)
		}
		before := h.countPayments()
		h.expectPost(path, body, 400, header+": ", hook...)
		if h.countPayments() != before {
			t.Errorf("%s has stored a request with an unregistered %s", path, header)
		}
	}
	for path, body := range map[string]string{pathPayments: orderJSON, pathMandates: termsJSON} {
		f(path, body, headerNotificationURI, "https://shop.example/back", "https://new.example/hook")
		f(path, body, headerRedirectURI, "https://new.example/back", "https://shop.example/hook")
	}
}

func TestARefusedFieldLeavesTheKeyFree(t *testing.T) {
	h := newPatientFixture(t)
	for path, body := range h.paymentRoutes() {
		h.expectPost(path, with(body, `"capture":false`), 400, "capture: ", "Idempotency-Key", "one")
		if r := h.expectPost(path, body, 201, "", "Idempotency-Key", "one"); r.Header.Get(headerReplayed) != "" {
			t.Errorf("%s: the corrected request counts as a repeat", path)
		}
	}
}
