package partner

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/edge"
)

const someUUID = "019ab0c4-5b7e-7c3a-9d2f-0123456789ab"

// expect checks an answer's status and, for a problem, its code.
func expect(t *testing.T, r reply, status int, code string) {
	t.Helper()
	if r.StatusCode != status {
		t.Fatalf("status %d, want %d; body %s", r.StatusCode, status, r.body)
	}
	if code == "" {
		return
	}
	p := r.json(t)
	if got := r.Header.Get("Content-Type"); got != "application/problem+json" || p["code"] != code || int(p["status"].(float64)) != status {
		t.Fatalf("%s %s, want a problem with code %s", got, r.body, code)
	}
	if p["requestId"] != r.Header.Get("X-Request-ID") || p["requestId"] == "" || p["reference"] == "" || p["detail"] == "" {
		t.Fatalf("a problem without requestId, reference or detail: %s", r.body)
	}
}

func TestPaymentIsCreatedReadAndCancelled(t *testing.T) {
	h := newFixture(t, newBank(t), nil, edge.Limits{})
	created := h.call("POST", pathPayments, orderJSON, "X-Request-ID", someUUID)
	expect(t, created, 201, "")
	body := created.json(t)
	id, _ := body["paymentId"].(string)
	if created.Header.Get("X-Request-ID") != someUUID || created.Header.Get("ASPSP-SCA-Approach") != "REDIRECT" || created.Header.Get("Location") != pathPayments+"/"+id || body["transactionStatus"] != "RCVD" {
		t.Fatalf("%v %s", created.Header, created.body)
	}
	if !strings.Contains(string(created.body), `"scaRedirect":{"href":"https://pay.bank.example/pay/`+id+`?s=AbCdEfGh1234"}`) {
		t.Fatalf("no link for the customer: %s", created.body)
	}
	read := func(path, want string) {
		t.Helper()
		r := h.call("GET", pathPayments+"/"+id+path, "")
		expect(t, r, 200, "")
		if !strings.Contains(string(r.body), want) {
			t.Fatalf("%s, want %s", r.body, want)
		}
	}
	read("", `"instructedAmount":{"currency":"CNY","amount":"128.00"},"creditorAccount":{"iban":"DE89370400440532013000"},"creditorName":"Shop 店"`)
	read("/status", `{"transactionStatus":"RCVD","version":1}`)
	read("/authorisations/"+id, `{"scaStatus":"received"}`)

	expect(t, h.call("DELETE", pathPayments+"/"+id, "", "X-Test-Partner", "other"), 404, "RESOURCE_UNKNOWN")
	expect(t, h.call("DELETE", pathPayments+"/"+id, ""), 204, "")
	expect(t, h.call("DELETE", pathPayments+"/"+id, ""), 204, "")
	read("/status", `{"transactionStatus":"CANC","reason":"cancelled-by-partner","version":2}`)
	read("/authorisations/"+id, `{"scaStatus":"failed"}`)
}

func TestPaymentOfAnotherPartnerIsUnknown(t *testing.T) {
	h := newFixture(t, newBank(t), nil, edge.Limits{})
	id := h.create("k")
	for _, path := range []string{"", "/status", "/authorisations/" + id} {
		expect(t, h.call("GET", pathPayments+"/"+id+path, "", "X-Test-Partner", "other"), 404, "RESOURCE_UNKNOWN")
	}
	expect(t, h.call("GET", pathPayments+"/"+id+"/authorisations/"+someUUID, ""), 404, "RESOURCE_UNKNOWN")
}

// A status that no leader can confirm is marked as stale. A payment that cannot be looked up is answered 503, not 404.
func TestRule8_AStatusThatNoLeaderConfirmsIsMarked_AndNotFoundIsNotSaid(t *testing.T) {
	b := newBank(t)
	h := newFixture(t, b, nil, edge.Limits{})
	id := h.create("k")
	b.blind = cluster.ErrStale
	if r := h.call("GET", pathPayments+"/"+id+"/status", ""); r.StatusCode != 200 || r.Header.Get(headerWarning) != warningStale {
		t.Errorf("got %d, %q", r.StatusCode, r.Header.Get(headerWarning))
	}
	b.blind = cluster.ErrUnavailable
	expect(t, h.call("GET", pathPayments+"/"+id+"/status", ""), 503, "SERVICE_UNAVAILABLE")
}

func TestStrangersSeeNothingButDiscovery(t *testing.T) {
	h := newFixture(t, newBank(t), nil, edge.Limits{})
	expect(t, h.call("GET", pathPayments+"/"+someUUID, "", "X-Test-Partner", ""), 401, "CERTIFICATE_MISSING")
	expect(t, h.call("POST", pathPayments, orderJSON, "X-Test-Partner", "stranger"), 401, "CERTIFICATE_INVALID")
	expect(t, h.call("GET", "/v1/notification-keys", "", "X-Test-Partner", ""), 401, "CERTIFICATE_MISSING")
	expect(t, h.call("GET", "/discovery/status", "", "X-Test-Partner", ""), 200, "")
	if n := h.bank.open(); n != 0 {
		t.Fatalf("%d payments", n)
	}
}

func TestErrorsOutsideHandlersAreProblemDocuments(t *testing.T) {
	h := newFixture(t, newBank(t), nil, edge.Limits{})
	expect(t, h.call("GET", "/v1/accounts", ""), 404, "RESOURCE_UNKNOWN")
	expect(t, h.call("GET", "/", ""), 404, "RESOURCE_UNKNOWN")
	expect(t, h.call("GET", pathPayments+"/", ""), 404, "RESOURCE_UNKNOWN")
	r := h.call("PUT", pathPayments, "")
	expect(t, r, 405, "SERVICE_INVALID")
	if allow := r.Header.Get("Allow"); allow != "POST" {
		t.Fatalf("Allow: %q", allow)
	}
	r = h.call("OPTIONS", "/discovery/status", "")
	expect(t, r, 405, "SERVICE_INVALID")
	if allow := r.Header.Get("Allow"); allow != "GET, HEAD" {
		t.Fatalf("Allow: %q", allow)
	}
	expect(t, h.call("POST", pathPayments, strings.Repeat(" ", 17<<10)), 413, "FORMAT_ERROR")
	expect(t, h.call("GET", "/discovery/status", "", "X-Long", strings.Repeat("x", 9<<10)), 431, "FORMAT_ERROR")
	h.bank.trips = true
	expect(t, h.call("GET", pathPayments+"/"+someUUID, ""), 500, "INTERNAL_SERVER_ERROR")
	if logs := h.logs.String(); !strings.Contains(logs, "panicked") || strings.Contains(logs, "12345") {
		t.Fatalf("the log has no panic, or contains an account number: %s", logs)
	}
}

func TestRequestIDMustBeOneVisibleWord(t *testing.T) {
	h := newFixture(t, newBank(t), nil, edge.Limits{})
	for _, bad := range []string{"1", strings.Repeat("g", 129), someUUID + " 0", "订单订单订单"} {
		r := h.call("GET", "/discovery/status", "", "X-Request-ID", bad)
		expect(t, r, 400, "FORMAT_ERROR")
		if r.Header.Get("X-Request-ID") == bad {
			t.Fatalf("%q is echoed", bad)
		}
	}
	for _, several := range [][]string{{""}, {someUUID, someUUID}} {
		r := request(t, "GET", "/discovery/status", "")
		r.Header["X-Request-Id"] = several
		expect(t, h.do(r), 400, "FORMAT_ERROR")
	}
}

func TestChunkedBodyWithContentLengthIsRefused(t *testing.T) {
	h := newFixture(t, newBank(t), nil, edge.Limits{})
	c, err := h.dial()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	smuggled := "GET /discovery/outages HTTP/1.1\r\nHost: b\r\n\r\n"
	fmt.Fprintf(c, "POST %s HTTP/1.1\r\nHost: b\r\nContent-Length: %d\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n%s", pathPayments, 5+len(smuggled), smuggled)
	in := bufio.NewReader(c)
	first, err := http.ReadResponse(in, nil)
	if err != nil {
		t.Fatal(err)
	}
	io.Copy(io.Discard, first.Body)
	if first.StatusCode < 400 || !first.Close {
		t.Fatalf("status %d, close %v", first.StatusCode, first.Close)
	}
	if second, err := http.ReadResponse(in, nil); err == nil {
		t.Fatalf("a second answer: %d", second.StatusCode)
	}
}

func TestSlowRequestIsAnswered408(t *testing.T) {
	h := newFixture(t, newBank(t), nil, edge.Limits{ReadTimeout: 30 * time.Millisecond})
	c, err := h.dial()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	fmt.Fprintf(c, "POST %s HTTP/1.1\r\nHost: b\r\nContent-Length: 10\r\n\r\n{", pathPayments)
	answer, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	body, _ := io.ReadAll(answer.Body)
	expect(t, reply{answer, body}, 408, "FORMAT_ERROR")
}

func TestIdempotencyKeyTakesEffectOnce(t *testing.T) {
	h := newFixture(t, newBank(t), nil, edge.Limits{})
	first := h.call("POST", pathPayments, orderJSON)
	again := h.call("POST", pathPayments, orderJSON)
	expect(t, first, 201, "")
	expect(t, again, 201, "")
	if first.Header.Get("Idempotency-Replayed") != "" || again.Header.Get("Idempotency-Replayed") != "true" || string(first.body) != string(again.body) {
		t.Fatalf("%s\n%s %v", first.body, again.body, again.Header)
	}
	// The first answer is repeated, whatever has happened to the payment since.
	id, _ := first.json(t)["paymentId"].(string)
	expect(t, h.call("DELETE", pathPayments+"/"+id, ""), 204, "")
	if late := h.call("POST", pathPayments, orderJSON); string(late.body) != string(first.body) {
		t.Fatalf("%s", late.body)
	}
	expect(t, h.call("POST", pathPayments, strings.Replace(orderJSON, "128.00", "129.00", 1)), 422, "IDEMPOTENCY_CONFLICT")
	expect(t, h.call("POST", pathPayments, orderJSON, "TPP-Redirect-URI", "https://shop.example/back?state=s%202"), 422, "IDEMPOTENCY_CONFLICT")
	for _, key := range []string{"", strings.Repeat("k", 129), "key 1", "key\t1", "key-é"} {
		expect(t, h.call("POST", pathPayments, orderJSON, "Idempotency-Key", key), 400, "FORMAT_ERROR")
	}
	other := h.call("POST", pathPayments, orderJSON, "X-Test-Partner", "other")
	expect(t, other, 201, "")
	if other.Header.Get("Idempotency-Replayed") != "" || h.bank.open() != 2 {
		t.Fatal("a partner's key affects another partner")
	}
}

// The customer's browser and the notifications go only where the partner has registered that they may.
// A library that adds a key of its own to each attempt made a new payment of each, because the bank took the first key.
func TestHeaderThatIsGivenTwiceIsRefused(t *testing.T) {
	h := newFixture(t, newBank(t), nil, edge.Limits{})
	for name, value := range map[string]string{
		headerIdempotencyKey: "key-2", headerRedirectURI: "https://shop.example/back",
		headerNokRedirectURI: "https://shop.example/back", headerNotificationURI: "https://shop.example/hook",
	} {
		r := request(t, "POST", pathPayments, orderJSON, headerNokRedirectURI, "https://shop.example/back", headerNotificationURI, "https://shop.example/hook")
		r.Header.Add(name, value)
		answer := h.do(r)
		expect(t, answer, 400, "FORMAT_ERROR")
		if detail, _ := answer.json(t)["detail"].(string); !strings.HasPrefix(detail, name+": is given twice") {
			t.Errorf("the detail is %q", detail)
		}
	}
}

func TestAddresses_MustBeRegistered(t *testing.T) {
	h := newFixture(t, newBank(t), nil, edge.Limits{})
	for _, header := range []string{headerRedirectURI, headerNokRedirectURI, headerNotificationURI} {
		r := h.call("POST", pathPayments, orderJSON, header, "https://evil.example/back")
		expect(t, r, 400, "FORMAT_ERROR")
		if detail := r.json(t)["detail"].(string); !strings.HasPrefix(detail, header+": ") {
			t.Errorf("%s: %s", header, detail)
		}
	}
	expect(t, h.call("POST", pathPayments, orderJSON, headerRedirectURI, ""), 400, "FORMAT_ERROR")
	f := func(redirect, nok, notification, wantNok string) {
		t.Helper()
		made := h.call("POST", pathPayments, orderJSON, "Idempotency-Key", "to"+nok, headerRedirectURI, redirect, headerNokRedirectURI, nok, headerNotificationURI, notification)
		expect(t, made, 201, "")
		id, err := journal.ParsePaymentID(made.json(t)["paymentId"].(string))
		if err != nil {
			t.Fatal(err)
		}
		if p, _, _ := h.bank.Payment(id); p.RedirectURI != redirect || p.NokRedirectURI != wantNok || p.NotificationURI != notification {
			t.Errorf("the payment leads to %q, %q and %q", p.RedirectURI, p.NokRedirectURI, p.NotificationURI)
		}
	}
	f("https://shop.example/back", "https://shop.example/back/nok", "https://shop.example/hook", "https://shop.example/back/nok")
	f("https://shop.example/back", "", "", "https://shop.example/back")
}

func TestRepeatedCreatesGetTheFirstOnesAnswer(t *testing.T) {
	b := newBank(t)
	release, entered := make(chan struct{}), make(chan struct{}, 99)
	b.intercept(func(_ *journal.Command, apply func() (journal.Result, error)) (journal.Result, error) {
		entered <- struct{}{}
		<-release
		return apply()
	})
	h := newFixture(t, b, nil, edge.Limits{})
	var all sync.WaitGroup
	replies := make([]reply, 8)
	for i := range replies {
		all.Go(func() { replies[i] = h.call("POST", pathPayments, orderJSON) })
	}
	<-entered
	expect(t, h.call("POST", pathPayments, strings.Replace(orderJSON, "128.00", "129.00", 1)), 422, "IDEMPOTENCY_CONFLICT")
	close(release)
	all.Wait()
	firsts := 0
	for _, r := range replies {
		expect(t, r, 201, "")
		if r.Header.Get("Idempotency-Replayed") == "" {
			firsts++
		}
		if string(r.body) != string(replies[0].body) {
			t.Fatalf("%s\n%s", r.body, replies[0].body)
		}
	}
	if firsts != 1 || b.open() != 1 {
		t.Fatalf("%d answers are not marked as replayed and there are %d payments, want 1 and 1", firsts, b.open())
	}
}

func TestRepeatIsAnswered409IfTheFirstCallTakesTooLong(t *testing.T) {
	b := newBank(t)
	release, entered := make(chan struct{}), make(chan struct{}, 9)
	b.intercept(func(_ *journal.Command, apply func() (journal.Result, error)) (journal.Result, error) {
		entered <- struct{}{}
		<-release
		return apply()
	})
	h := newFixture(t, b, func(c *Config) { c.Limits.AttachTimeout = 10 * time.Millisecond }, edge.Limits{})
	first := make(chan reply)
	go func() { first <- h.call("POST", pathPayments, orderJSON) }()
	<-entered
	early := h.call("POST", pathPayments, orderJSON)
	expect(t, early, 409, "IDEMPOTENCY_CONFLICT")
	if early.Header.Get("Retry-After") != "1" {
		t.Errorf("Retry-After: %q", early.Header.Get("Retry-After"))
	}
	close(release)
	expect(t, <-first, 201, "")
}

// refusedAs checks a refusal for RefusedMeansNotCharged: it has the documented headers, and the call has left no trace
// in the journal.
func refusedAs(t *testing.T, h *fixture, r reply, status int, code string, payments int) {
	t.Helper()
	expect(t, r, status, code)
	for _, name := range []string{"Retry-After", "RateLimit", "RateLimit-Policy"} {
		if r.Header.Get(name) == "" {
			t.Fatalf("no %s: %v", name, r.Header)
		}
	}
	kind := map[int]string{429: typeQuota, 503: typeCapacity}[status]
	if p := r.json(t); p["type"] != kind || !strings.Contains(p["detail"].(string), "nothing was done or charged") {
		t.Fatalf("%s", r.body)
	}
	p := r.json(t)
	reason := p["reason"].(string)
	if told, ok := h.api.Why(p["reference"].(string)); !ok || told.Code != reason || told.At.IsZero() || !slices.Contains(RefusalCodes(), reason) {
		t.Fatalf("the answer gives the reason %s, and `netbank why` says %+v", reason, told)
	}
	if counted := `"msg":"partner: refused","code":"` + reason + `"`; !strings.Contains(h.logs.String(), counted) {
		t.Fatalf("the log lacks %s:\n%s", counted, h.logs.String())
	}
	if n := h.bank.open(); n != payments {
		t.Fatalf("%d payments are in the journal, want %d", n, payments)
	}
}

func TestRefusedMeansNotCharged_NoLeaderAndOverload(t *testing.T) {
	b := newBank(t)
	h := newFixture(t, b, nil, edge.Limits{})
	for _, certainly := range []error{cluster.ErrNoLeader, cluster.ErrOverloaded, cluster.ErrClosed, fmt.Errorf("wrapped: %w", cluster.ErrNoLeader)} {
		b.intercept(func(*journal.Command, func() (journal.Result, error)) (journal.Result, error) {
			return journal.Result{}, certainly
		})
		refusedAs(t, h, h.call("POST", pathPayments, orderJSON), 503, "SERVICE_UNAVAILABLE", 0)
	}
	b.intercept(func(*journal.Command, func() (journal.Result, error)) (journal.Result, error) {
		return journal.Result{}, cluster.ErrTooLarge // it never fits, so nobody is told to come back
	})
	expect(t, h.call("POST", pathPayments, orderJSON), 500, "INTERNAL_SERVER_ERROR")
	b.intercept(func(*journal.Command, func() (journal.Result, error)) (journal.Result, error) {
		return journal.Result{}, cluster.ErrNoLeader
	})
	b.refusals[gate.Confirm].Reason = gate.NoLeader
	r := h.call("POST", pathPayments, orderJSON)
	refusedAs(t, h, r, 503, "SERVICE_UNAVAILABLE", 0)
	if reason := r.json(t)["reason"]; reason != gate.NoLeader.String() {
		t.Fatalf("the reason is %v", reason)
	}
	b.refusals = [gate.Classes]cluster.Refusal{}
	b.intercept(nil)
	// Refusals are not stored under the key.
	r = h.call("POST", pathPayments, orderJSON)
	expect(t, r, 201, "")
	if r.Header.Get("Idempotency-Replayed") != "" {
		t.Fatal("a refusal was stored")
	}
}

func TestRefusedMeansNotCharged_QuotaAndOpenPayments(t *testing.T) {
	b := newBank(t)
	b.put(t, 2, fingerprintOf("other"), 1)
	now := time.Now()
	h := newFixture(t, b, func(c *Config) { c.Clock = func() time.Time { return now } }, edge.Limits{})
	one := h.call("POST", pathPayments, orderJSON, "X-Test-Partner", "other", "Idempotency-Key", "1")
	expect(t, one, 201, "")
	refusedAs(t, h, h.call("POST", pathPayments, orderJSON, "X-Test-Partner", "other", "Idempotency-Key", "2"), 429, "ACCESS_EXCEEDED", 1)
	// The first payment is still known, and when it ends there is room for another.
	id, _ := one.json(t)["paymentId"].(string)
	expect(t, h.call("DELETE", pathPayments+"/"+id, "", "X-Test-Partner", "other"), 204, "")
	expect(t, h.call("POST", pathPayments, orderJSON, "X-Test-Partner", "other", "Idempotency-Key", "2"), 201, "")
}

// Every partner was told 429 with "open-payments", and looked for the fault at its own side.
func TestRefusedMeansNotCharged_WhoMeetsTheLimitOfAllPartnersHearsThatItIsTheBanks(t *testing.T) {
	b, limits := newBank(t), journal.DefaultLimits()
	limits.OpenPayments = 1
	b.machine = journal.New(journal.NewMemoryStore(), limits)
	b.put(t, 1, fingerprintOf("shop"), 0)
	b.put(t, 2, fingerprintOf("other"), 0)
	h := newFixture(t, b, nil, edge.Limits{})
	one := h.call("POST", pathPayments, orderJSON, "X-Test-Partner", "other")
	expect(t, one, 201, "")
	r := h.call("POST", pathPayments, orderJSON)
	refusedAs(t, h, r, 503, "SERVICE_UNAVAILABLE", 1)
	if reason := r.json(t)["reason"]; reason != CodeBankFull {
		t.Errorf("the reason is %v", reason)
	}
	id, _ := one.json(t)["paymentId"].(string)
	expect(t, h.call("DELETE", pathPayments+"/"+id, "", "X-Test-Partner", "other"), 204, "")
	expect(t, h.call("POST", pathPayments, orderJSON), 201, "")
}

// While the bank is upgraded, a newer leader may refuse for a reason that this node does not know. The answer was 500,
// which leaves open whether there is a payment, or 409 for a payment that can still be cancelled.
func TestRefusedMeansNotCharged_ForAReasonThatOnlyANewLeaderKnows(t *testing.T) {
	b := newBank(t)
	h := newFixture(t, b, nil, edge.Limits{})
	id := h.create("1")
	b.intercept(func(*journal.Command, func() (journal.Result, error)) (journal.Result, error) {
		return journal.Result{Verdict: 200}, nil
	})
	refusedAs(t, h, h.call("POST", pathPayments, orderJSON, "Idempotency-Key", "2"), 503, "SERVICE_UNAVAILABLE", 1)
	refusedAs(t, h, h.call("DELETE", pathPayments+"/"+id, ""), 503, "SERVICE_UNAVAILABLE", 1)
	b.intercept(nil)
	expect(t, h.call("POST", pathPayments, orderJSON, "Idempotency-Key", "2"), 201, "")
	expect(t, h.call("DELETE", pathPayments+"/"+id, ""), 204, "")
}

func TestRefusedMeansNotCharged_EverythingIsBounded_CreatesUnderWay(t *testing.T) {
	b := newBank(t)
	release, entered := make(chan struct{}), make(chan struct{})
	b.intercept(func(_ *journal.Command, apply func() (journal.Result, error)) (journal.Result, error) {
		close(entered)
		<-release
		return apply()
	})
	h := newFixture(t, b, func(c *Config) { c.Limits.CreatesInFlight = 1 }, edge.Limits{})
	first := make(chan reply)
	go func() { first <- h.call("POST", pathPayments, orderJSON) }()
	<-entered
	refusedAs(t, h, h.call("POST", pathPayments, orderJSON, "Idempotency-Key", "2"), 503, "SERVICE_UNAVAILABLE", 0)
	close(release)
	expect(t, <-first, 201, "")
}

// Before the first root key there is no link that a customer could follow.
func TestRefusedMeansNotCharged_WithoutAKeyForLinks(t *testing.T) {
	h := newFixture(t, newBank(t), func(c *Config) { c.Links = noLinks{} }, edge.Limits{})
	refusedAs(t, h, h.call("POST", pathPayments, orderJSON), 503, "SERVICE_UNAVAILABLE", 0)
}

type noLinks struct{}

func (noLinks) LinkMAC(journal.PaymentID) string { return "" }

func TestRefusedMeansNotCharged_WhileProcessorsAreNeededForOthers(t *testing.T) {
	crowded := false
	h := newFixture(t, newBank(t), func(c *Config) { c.Sheds = func() bool { return crowded } }, edge.Limits{})
	first := h.call("POST", pathPayments, orderJSON)
	expect(t, first, 201, "")
	id, _ := first.json(t)["paymentId"].(string)
	crowded = true
	refusedAs(t, h, h.call("POST", pathPayments, orderJSON, "Idempotency-Key", "2"), 503, "SERVICE_UNAVAILABLE", 1)
	expect(t, h.call("GET", pathPayments+"/"+id+"/status", ""), 200, "")
	expect(t, h.call("DELETE", pathPayments+"/"+id, ""), 204, "")
	crowded = false
	expect(t, h.call("POST", pathPayments, orderJSON, "Idempotency-Key", "2"), 201, "")
}

func TestRefusedMeansNotCharged_AlsoWhenTheEdgeSheds(t *testing.T) {
	h := newFixture(t, newBank(t), nil, edge.Limits{RequestsInFlight: -1})
	refusedAs(t, h, h.call("POST", pathPayments, orderJSON), 503, "SERVICE_UNAVAILABLE", 0)
	refusedAs(t, h, h.call("GET", "/discovery/status", ""), 503, "SERVICE_UNAVAILABLE", 0)
	families, err := h.gather.Gather()
	if err != nil {
		t.Fatal(err)
	}
	counted := 0.0
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if family.GetName() == "netbank_http_requests_total" && strings.Contains(fmt.Sprint(m.GetLabel()), "refused") {
				counted += m.GetCounter().GetValue()
			}
		}
	}
	if counted != 2 {
		t.Fatalf("%v refusals counted, want 2", counted)
	}
}

// If the outcome of the first attempt to submit a command is not known, a later refusal says nothing about that
// attempt, however certain the refusal is.
func TestRefusedMeansNotCharged_NotAfterAnAttemptOfUnknownOutcome(t *testing.T) {
	b := newBank(t)
	offers := 0
	b.intercept(func(_ *journal.Command, apply func() (journal.Result, error)) (journal.Result, error) {
		if offers++; offers == 1 {
			apply() // it was committed, but the answer is lost
			return journal.Result{}, cluster.ErrUnknown
		}
		return journal.Result{}, cluster.ErrNoLeader
	})
	h := newFixture(t, b, func(c *Config) { c.Limits.SubmitTimeout = 50 * time.Millisecond }, edge.Limits{})
	r := h.call("POST", pathPayments, orderJSON)
	expect(t, r, 201, "")
	body := r.json(t)
	if body["transactionStatus"] != "PDNG" || strings.Contains(string(r.body), "scaRedirect") {
		t.Fatalf("%s", r.body)
	}
	if b.open() != 1 {
		t.Fatal("the test is wrong: nothing was committed")
	}
}

func TestRefusedMeansNotCharged_AnUnknownErrorIsNotCertain(t *testing.T) {
	b := newBank(t)
	b.intercept(func(*journal.Command, func() (journal.Result, error)) (journal.Result, error) {
		return journal.Result{}, errors.New("something new")
	})
	h := newFixture(t, b, func(c *Config) { c.Limits.SubmitTimeout = time.Millisecond }, edge.Limits{})
	expect(t, h.call("POST", pathPayments, orderJSON), 201, "")
}

func TestCommandIsRepeatedIfItsAnswerIsLost(t *testing.T) {
	b := newBank(t)
	offers := 0
	b.intercept(func(_ *journal.Command, apply func() (journal.Result, error)) (journal.Result, error) {
		if offers++; offers == 1 {
			apply()
			return journal.Result{}, cluster.ErrUnknown
		}
		return apply()
	})
	h := newFixture(t, b, nil, edge.Limits{})
	r := h.call("POST", pathPayments, orderJSON)
	expect(t, r, 201, "")
	if r.json(t)["transactionStatus"] != "RCVD" || r.Header.Get("Idempotency-Replayed") != "" || b.open() != 1 {
		t.Fatalf("%s, %d payments", r.body, b.open())
	}
	// The same if the key belongs to an earlier call: the repeated command yields no payment, a new command does.
	offers = 0
	again := h.call("POST", pathPayments, orderJSON)
	expect(t, again, 201, "")
	if string(again.body) != string(r.body) || again.Header.Get("Idempotency-Replayed") != "true" || b.open() != 1 {
		t.Fatalf("%s, %d payments", again.body, b.open())
	}
}

func TestRule4_CreateInDoubtIsAnsweredConsistently(t *testing.T) {
	b := newBank(t)
	var down sync.Mutex
	down.Lock()
	decided := make(chan struct{}, 9)
	b.intercept(func(_ *journal.Command, apply func() (journal.Result, error)) (journal.Result, error) {
		if !down.TryLock() {
			return journal.Result{}, cluster.ErrUnknown
		}
		defer down.Unlock()
		defer func() { decided <- struct{}{} }()
		return apply()
	})
	h := newFixture(t, b, func(c *Config) { c.Limits.SubmitTimeout = 20 * time.Millisecond }, edge.Limits{})
	first := h.call("POST", pathPayments, orderJSON)
	again := h.call("POST", pathPayments, orderJSON)
	expect(t, first, 201, "")
	expect(t, again, 201, "")
	if string(first.body) != string(again.body) || again.Header.Get("Idempotency-Replayed") != "true" {
		t.Fatalf("%s\n%s", first.body, again.body)
	}
	id, _ := first.json(t)["paymentId"].(string)
	status := h.call("GET", pathPayments+"/"+id+"/status", "")
	expect(t, status, 200, "")
	if string(status.body) != `{"transactionStatus":"PDNG","version":0}` {
		t.Fatalf("%s", status.body)
	}
	expect(t, h.call("GET", pathPayments+"/"+id, ""), 200, "")
	expect(t, h.call("GET", pathPayments+"/"+id, "", "X-Test-Partner", "other"), 404, "RESOURCE_UNKNOWN")
	down.Unlock()
	<-decided
	status = h.call("GET", pathPayments+"/"+id+"/status", "")
	if string(status.body) != `{"transactionStatus":"RCVD","version":1}` {
		t.Fatalf("%s", status.body)
	}
	// Whoever repeats the create now gets the customer's link.
	h.api.creates.background.Wait()
	late := h.call("POST", pathPayments, orderJSON)
	expect(t, late, 201, "")
	if !strings.Contains(string(late.body), `"paymentId":"`+id+`","transactionStatus":"RCVD"`) || !strings.Contains(string(late.body), "scaRedirect") {
		t.Fatalf("%s", late.body)
	}
}

// The node that answered PDNG has usually lost its connection to the leader, and the balancer sends the partner to
// another one. That one knew nothing of the create and said 404, which means that nothing was created. Seconds later
// the payment was there.
func TestRule4_CreateInDoubtIsInDoubtAtEveryNode(t *testing.T) {
	b := newBank(t)
	there := newFixture(t, b, func(c *Config) { c.Limits.SubmitTimeout = time.Millisecond }, edge.Limits{})
	here := newFixture(t, b, nil, edge.Limits{})
	b.intercept(func(*journal.Command, func() (journal.Result, error)) (journal.Result, error) {
		return journal.Result{}, cluster.ErrUnknown
	})
	created := there.call("POST", pathPayments, orderJSON)
	expect(t, created, 201, "")
	id, _ := created.json(t)["paymentId"].(string)
	f := func(want string) {
		t.Helper()
		status := here.call("GET", pathPayments+"/"+id+"/status", "")
		if expect(t, status, 200, ""); string(status.body) != want {
			t.Fatalf("%s, want %s", status.body, want)
		}
	}
	f(`{"transactionStatus":"PDNG","version":0}`)
	expect(t, here.call("GET", pathPayments+"/"+id, ""), 200, "")
	expect(t, here.call("DELETE", pathPayments+"/"+id, ""), 409, "STATUS_INVALID")
	b.intercept(nil)
	there.api.creates.background.Wait()
	f(`{"transactionStatus":"RCVD","version":1}`)
}

// When many creates are in doubt, a node often has no room for their repetition at first.
func TestRule4_CreateInDoubtIsPursuedAfterARefusal(t *testing.T) {
	b := newBank(t)
	offers := 0
	b.intercept(func(_ *journal.Command, apply func() (journal.Result, error)) (journal.Result, error) {
		switch offers++; offers {
		case 1:
			return journal.Result{}, cluster.ErrUnknown
		case 2:
			return journal.Result{}, cluster.ErrOverloaded
		}
		return apply()
	})
	h := newFixture(t, b, func(c *Config) { c.Limits.SubmitTimeout = time.Millisecond }, edge.Limits{})
	doubtful := h.call("POST", pathPayments, orderJSON)
	expect(t, doubtful, 201, "")
	h.api.creates.background.Wait()
	id, _ := doubtful.json(t)["paymentId"].(string)
	if status := h.call("GET", pathPayments+"/"+id+"/status", ""); string(status.body) != `{"transactionStatus":"RCVD","version":1}` {
		t.Fatalf("%s", status.body)
	}
}

// docs/partner-guide.md says so, because a shop that takes the 404 for "no payment" lets its customer pay twice.
func TestRepeatInDoubtIsUnknownLater_AndTheKeyStillGivesTheFirstPayment(t *testing.T) {
	b := newBank(t)
	h := newFixture(t, b, func(c *Config) { c.Limits.SubmitTimeout = time.Millisecond }, edge.Limits{})
	first := h.call("POST", pathPayments, orderJSON)
	b.intercept(func(*journal.Command, func() (journal.Result, error)) (journal.Result, error) {
		return journal.Result{}, cluster.ErrUnknown
	})
	doubtful := h.call("POST", pathPayments, orderJSON)
	expect(t, doubtful, 201, "")
	b.intercept(nil)
	h.api.creates.background.Wait()
	id, _ := doubtful.json(t)["paymentId"].(string)
	b.ahead = time.Minute
	expect(t, h.call("GET", pathPayments+"/"+id+"/status", ""), 200, "")
	b.ahead = 2*time.Minute + time.Second
	expect(t, h.call("GET", pathPayments+"/"+id+"/status", ""), 404, "RESOURCE_UNKNOWN")
	b.ahead = 0
	if again := h.call("POST", pathPayments, orderJSON); string(again.body) != string(first.body) {
		t.Fatalf("%s\n%s", first.body, again.body)
	}
}

// A node does not pursue any number of creates whose outcome is not known. The journal still knows the others' keys.
func TestRule4_EverythingIsBounded_CreatesInDoubt(t *testing.T) {
	b := newBank(t)
	b.intercept(func(_ *journal.Command, apply func() (journal.Result, error)) (journal.Result, error) {
		apply()
		return journal.Result{}, cluster.ErrUnknown
	})
	h := newFixture(t, b, func(c *Config) { c.Limits.SubmitTimeout, c.Limits.Uncertain = time.Millisecond, 1 }, edge.Limits{})
	var doubtful reply
	for _, key := range []string{"1", "2"} {
		doubtful = h.call("POST", pathPayments, orderJSON, "Idempotency-Key", key)
		expect(t, doubtful, 201, "")
		if _, n := h.api.creates.counts(); n != 1 || doubtful.Header.Get("Retry-After") != retryInDoubt {
			t.Fatalf("%d creates are being pursued; Retry-After: %q", n, doubtful.Header.Get("Retry-After"))
		}
	}
	b.intercept(nil)
	again := h.call("POST", pathPayments, orderJSON, "Idempotency-Key", "2")
	expect(t, again, 201, "")
	if again.json(t)["paymentId"] != doubtful.json(t)["paymentId"] || again.json(t)["transactionStatus"] != "RCVD" {
		t.Fatalf("%s\n%s", doubtful.body, again.body)
	}
}

func TestCancelOfUnknownOutcomeIsAnswered202(t *testing.T) {
	b := newBank(t)
	h := newFixture(t, b, func(c *Config) { c.Limits.SubmitTimeout = time.Millisecond }, edge.Limits{})
	id := h.create("k")
	b.intercept(func(*journal.Command, func() (journal.Result, error)) (journal.Result, error) {
		return journal.Result{}, cluster.ErrUnknown
	})
	expect(t, h.call("DELETE", pathPayments+"/"+id, ""), 202, "")
	b.intercept(func(*journal.Command, func() (journal.Result, error)) (journal.Result, error) {
		return journal.Result{}, cluster.ErrNoLeader
	})
	refusedAs(t, h, h.call("DELETE", pathPayments+"/"+id, ""), 503, "SERVICE_UNAVAILABLE", 1)
}

// A node that does not lead applies a change a moment after the leader. A shop that asked right after its cancel read RCVD, and
// that the answer was stale came with the 204 itself.
func TestCancelThatWasAnsweredIsSeenAtOnce(t *testing.T) {
	b := newBank(t)
	h := newFixture(t, b, nil, edge.Limits{})
	path := pathPayments + "/" + h.create("k")
	id, err := journal.ParsePaymentID(path[len(pathPayments)+1:])
	if err != nil {
		t.Fatal(err)
	}
	b.fallBehind(id)
	b.blind = cluster.ErrStale
	cancelled := h.call("DELETE", path, "")
	expect(t, cancelled, 204, "")
	if warning := cancelled.Header.Get(headerWarning); warning != "" {
		t.Errorf("a cancel that the leader has confirmed warns: %s", warning)
	}
	if status := h.call("GET", path+"/status", ""); status.json(t)["transactionStatus"] != "CANC" {
		t.Errorf("after the cancel, the status is %s", status.body)
	}
}

// A payment that was cancelled in a restore may have been paid after the backup. A shop that hears 204 lets its
// customer pay again.
func TestCancelOfAPaymentThatMayHaveBeenPaidBeforeARestoreIsNotConfirmed(t *testing.T) {
	b := newBank(t)
	h := newFixture(t, b, nil, edge.Limits{})
	id, err := journal.ParsePaymentID(h.create("k"))
	if err != nil {
		t.Fatal(err)
	}
	cancel := &command.CancelPayment{PaymentId: id[:], Restored: true}
	b.mu.Lock()
	results, _, err := b.machine.Apply(1, &journal.Batch{
		Version: journal.VersionRestored, Term: 1, StampMs: time.Now().UnixMilli(),
		Commands: []*journal.Command{{Id: newID(), Body: &command.Command_CancelPayment{CancelPayment: cancel}}},
	}, nil, nil)
	b.mu.Unlock()
	if err != nil || results[0].Verdict != journal.Done {
		t.Fatalf("%v %v", results, err)
	}
	status := h.call("GET", pathPayments+"/"+id.String()+"/status", "")
	if string(status.body) != `{"transactionStatus":"PDNG","reason":"restored","version":2}` {
		t.Fatalf("%s", status.body)
	}
	expect(t, h.call("DELETE", pathPayments+"/"+id.String(), ""), 409, "STATUS_INVALID")
}

func TestRepeatAfterExpiresAtGetsTheFirstAnswer(t *testing.T) {
	b := newBank(t)
	h := newFixture(t, b, nil, edge.Limits{})
	soon := time.Now().Add(100 * time.Millisecond).UTC()
	body := strings.Replace(orderJSON, "{", `{"expiresAt":"`+soon.Format(time.RFC3339Nano)+`",`, 1)
	first := h.call("POST", pathPayments, body)
	expect(t, first, 201, "")
	for time.Now().Before(soon) {
		time.Sleep(time.Until(soon))
	}
	again := h.call("POST", pathPayments, body)
	expect(t, again, 201, "")
	if string(first.body) != string(again.body) {
		t.Fatalf("%s", again.body)
	}
	late := h.call("POST", pathPayments, body, "Idempotency-Key", "new")
	expect(t, late, 400, "FORMAT_ERROR")
	if detail := late.json(t)["detail"].(string); !strings.HasPrefix(detail, "expiresAt: ") || !strings.Contains(detail, "clock it is 20") {
		t.Fatalf("%s", detail)
	}
}

// An operator has accepted that the journal's time is ahead, and partners know nothing of that. All payments with an
// expiresAt were refused.
func TestPartnersKnowOnlyTheTimeOfDay(t *testing.T) {
	b := newBank(t)
	b.ahead, b.excused = 8*time.Hour, -8*time.Hour
	h := newFixture(t, b, nil, edge.Limits{})
	expires := time.Now().Add(30 * time.Minute).UTC().Format("2006-01-02T15:04:05.000Z")
	made := h.call("POST", pathPayments, strings.Replace(orderJSON, "{", `{"expiresAt":"`+expires+`",`, 1))
	expect(t, made, 201, "")
	got := h.call("GET", pathPayments+"/"+made.json(t)["paymentId"].(string), "").json(t)
	created, err := time.Parse(time.RFC3339, got["createdAt"].(string))
	if got["expiresAt"] != expires || err != nil || time.Since(created).Abs() > time.Minute {
		t.Errorf("created at %v and expiring at %v, want %s", got["createdAt"], got["expiresAt"], expires)
	}
}

func TestDiscoveryStatusFollowsTheGate(t *testing.T) {
	b := newBank(t)
	now := time.Now()
	h := newFixture(t, b, func(c *Config) {
		planned := []Outage{
			{now.Add(-2 * time.Hour), now.Add(-time.Hour), "past"},
			{now.Add(time.Hour), now.Add(2 * time.Hour), `moving "house"`},
			{now.Add(3 * time.Hour), now.Add(4 * time.Hour), "works"},
		}
		c.Outages = func() []Outage { return planned }
	}, edge.Limits{})
	f := func(class gate.Class, reason gate.Reason, want string) {
		t.Helper()
		b.refusals = [gate.Classes]cluster.Refusal{}
		b.refusals[class].Reason = reason
		r := h.call("GET", "/discovery/status", "")
		expect(t, r, 200, "")
		if told := r.json(t)["reason"]; reason == gate.Admitted && told != nil || reason != gate.Admitted && told != reason.String() {
			t.Fatalf("%s, want the reason %s", r.body, reason)
		}
		if r.json(t)["status"] != want || !strings.Contains(r.Header.Get("Cache-Control"), "public") {
			t.Fatalf("%s, want %s", r.body, want)
		}
	}
	f(gate.Confirm, gate.Admitted, "OK")
	b.lineClosed = true
	f(gate.Confirm, gate.Admitted, "BUSY")
	b.lineClosed = false
	f(gate.SignIn, gate.QueueFull, "BUSY")
	f(gate.SignIn, gate.Plan, "PARTIAL_FAILURE") // an operator has closed it, however few come
	f(gate.Confirm, gate.TooLate, "BUSY")
	f(gate.Confirm, gate.Stalled, "PARTIAL_FAILURE")
	f(gate.Confirm, gate.Breaker, "UNAVAILABLE")
	f(gate.Confirm, gate.NoLeader, "UNAVAILABLE")
	r := h.call("GET", "/discovery/outages", "")
	if outages := r.json(t)["outages"].([]any); len(outages) != 2 || !strings.Contains(string(r.body), `moving \"house\"`) || strings.Contains(string(r.body), "past") {
		t.Fatalf("%s", r.body)
	}
	b.ahead = 90 * time.Minute // also on a machine whose clock is wrong
	f(gate.Confirm, gate.Admitted, "SCHEDULED_OUTAGE")
	if head := h.call("HEAD", "/discovery/status", ""); head.StatusCode != 200 || len(head.body) != 0 {
		t.Fatalf("HEAD: %d %q", head.StatusCode, head.body)
	}
}

func TestQuotaIsAPartnersOwn(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	b := newBucket("polls", 3)
	take := func(wantLeft int64, wantWait time.Duration) {
		t.Helper()
		if left, wait := b.take(now.UnixNano()); left != wantLeft || wait != wantWait {
			t.Fatalf("left %d, wait %s; want %d, %s", left, wait, wantLeft, wantWait)
		}
	}
	take(2, 0)
	take(1, 0)
	take(0, 0)
	take(0, time.Second/3)
	now = now.Add(time.Second / 3)
	take(0, 0)
	take(0, time.Second/3)
	now = now.Add(time.Hour)
	take(2, 0)
}

func TestMetricsPassLintAndContainNoPath(t *testing.T) {
	h := newFixture(t, newBank(t), nil, edge.Limits{})
	id := h.create("k")
	h.call("GET", pathPayments+"/"+id+"/status", "")
	h.call("GET", "/secret/"+id, "")
	problems, err := testutil.GatherAndLint(h.gather)
	if err != nil || len(problems) > 0 {
		t.Fatalf("%v %v", err, []promlint.Problem(problems))
	}
	families, err := h.gather.Gather()
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprint(families)
	if strings.Contains(text, id) || strings.Contains(text, "secret") || !strings.Contains(text, "GET /v1/payments/domestic-transfers/{id}/status") {
		t.Fatalf("%s", text)
	}
}
