package partner

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/frontend/edge"
	"netbank/frontend/partner/webhook"
)

// contract checks requests and answers against docs/reference/openapi.yaml, and records which documented answers have occurred.
type contract struct {
	t    *testing.T
	spec *openapi3.T
	seen map[string]bool
}

func newContract(t *testing.T) *contract {
	t.Helper()
	spec, err := openapi3.NewLoader().LoadFromFile("../../docs/reference/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if err := spec.Validate(t.Context()); err != nil {
		t.Fatal(err)
	}
	if !spec.IsOpenAPI31OrLater() {
		t.Fatal("the document is not OpenAPI 3.1")
	}
	closeAnswers(t, spec)
	return &contract{t: t, spec: spec, seen: map[string]bool{}}
}

// check makes a call and checks the answer against the document. Unless the answer is a problem, it checks the request
// too.
func (c *contract) check(h *fixture, method, template, path, body string, status int, header ...string) reply {
	c.t.Helper()
	item := c.spec.Paths.Value(template)
	if item == nil || item.GetOperation(method) == nil {
		c.t.Fatalf("%s %s is not documented", method, template)
	}
	input := &openapi3filter.RequestValidationInput{
		Request: request(c.t, method, path, body, header...),
		Route:   &routers.Route{Spec: c.spec, Path: template, PathItem: item, Method: method, Operation: item.GetOperation(method)},
		Options: &openapi3filter.Options{AuthenticationFunc: openapi3filter.NoopAuthenticationFunc, IncludeResponseStatus: true},
	}
	input.PathParams = map[string]string{}
	for i, part := range strings.Split(template, "/") {
		if strings.HasPrefix(part, "{") {
			input.PathParams[strings.Trim(part, "{}")] = strings.Split(input.Request.URL.Path, "/")[i]
		}
	}
	invalid := openapi3filter.ValidateRequest(c.t.Context(), input)
	r := h.do(request(c.t, method, path, body, header...))
	if r.StatusCode != status {
		c.t.Fatalf("%s %s: %d, want %d: %s", method, path, r.StatusCode, status, r.body)
	}
	if status < 400 && invalid != nil {
		c.t.Fatalf("%s %s: the server accepts what the document does not allow: %v", method, path, invalid)
	}
	answer := &openapi3filter.ResponseValidationInput{RequestValidationInput: input, Status: r.StatusCode, Header: r.Header, Options: input.Options}
	if err := openapi3filter.ValidateResponse(c.t.Context(), answer.SetBodyBytes(r.body)); err != nil {
		c.t.Fatalf("%s %s: %d: %v\n%v\n%s", method, path, status, err, r.Header, r.body)
	}
	// The validation ignores headers that are not documented. Without this one, a client does not know when to come back.
	if documented := input.Route.Operation.Responses.Status(status).Value.Headers; r.Header.Get("Retry-After") != "" && documented["Retry-After"] == nil {
		c.t.Errorf("%s %s: %d has a Retry-After that is not documented", method, path, status)
	}
	c.seen[fmt.Sprintf("%s %s %d", method, template, status)] = true
	return r
}

// unseen returns the documented answers that have not occurred.
func (c *contract) unseen() (missing []string) {
	for path, item := range c.spec.Paths.Map() {
		if len(item.Servers) > 0 { // it belongs to the customers' pages, whose tests hold it
			continue
		}
		for method, operation := range item.Operations() {
			for status := range operation.Responses.Map() {
				if name := method + " " + path + " " + status; !c.seen[name] {
					missing = append(missing, name)
				}
			}
		}
	}
	slices.Sort(missing)
	return missing
}

// A running server gives every documented answer at least once, and each is as documented.
func TestServerKeepsTheDocumentedContract(t *testing.T) {
	c := newContract(t)
	b := newBank(t)
	h := newFixture(t, b, nil, edge.Limits{})
	c.payments(h)
	c.uncertain(newBank(t))
	c.mandates()
	c.searches()
	c.uncertainMandates()
	c.activations()
	c.campaigns()
	c.reports()
	c.statements()
	for _, o := range []struct{ method, template string }{
		{"POST", pathPayments},
		{"GET", pathPayment},
		{"DELETE", pathPayment},
		{"GET", pathPayment + "/status"},
		{"GET", pathPayment + "/authorisations/{authId}"},
		{"GET", pathSearch},
		{"POST", pathMandates},
		{"GET", pathMandate},
		{"DELETE", pathMandate},
		{"POST", pathActivation},
		{"POST", pathDebits},
		{"GET", pathDebit},
		{"POST", pathRefunds},
		{"GET", pathRefund},
		{"GET", "/v1/notification-keys"},
		{"GET", "/discovery/status"},
		{"GET", "/discovery/outages"},
	} {
		c.everywhere(o.method, o.template)
	}
	if missing := c.unseen(); len(missing) > 0 {
		t.Fatalf("documented, but never answered: %v", missing)
	}
}

// payments makes the calls that belong to the life of a payment.
func (c *contract) payments(h *fixture) {
	full := strings.Replace(orderJSON, "{", `{"expiresAt":"`+time.Now().Add(time.Hour).UTC().Format(time.RFC3339)+`","debtorAccount":{"other":"6222000011112222"},"x":1,`, 1)
	r := c.check(h, "POST", pathPayments, pathPayments, full, 201, "TPP-Notification-URI", "https://shop.example/hook", "TPP-Nok-Redirect-URI", "https://shop.example/back/nok")
	c.check(h, "POST", pathPayments, pathPayments, full, 201, "TPP-Notification-URI", "https://shop.example/hook", "TPP-Nok-Redirect-URI", "https://shop.example/back/nok")
	c.check(h, "POST", pathPayments, pathPayments, orderJSON, 422)
	c.check(h, "POST", pathPayments, pathPayments, "{}", 400)
	other := c.check(h, "POST", pathPayments, pathPayments, strings.Replace(orderJSON, `"iban":"DE89370400440532013000"`, `"other":{"identification":"6222-1"}`, 1), 201, "Idempotency-Key", "other")
	for _, r := range []reply{other, r} {
		id, _ := r.json(c.t)["paymentId"].(string)
		path := pathPayments + "/" + id
		read := func() {
			c.check(h, "GET", pathPayment, path, "", 200)
			c.check(h, "GET", pathPayment+"/status", path+"/status", "", 200)
			c.check(h, "GET", pathPayment+"/authorisations/{authId}", path+"/authorisations/"+id, "", 200)
		}
		read()
		c.check(h, "DELETE", pathPayment, path, "", 204)
		read()
	}
	for _, suffix := range []string{"", "/status", "/authorisations/{authId}"} {
		c.check(h, "GET", pathPayment+suffix, pathPayments+"/"+someUUID+strings.Replace(suffix, "{authId}", someUUID, 1), "", 404)
	}
	c.check(h, "DELETE", pathPayment, pathPayments+"/"+someUUID, "", 404)
	c.check(h, "GET", "/v1/notification-keys", "/v1/notification-keys", "", 200)
	c.check(h, "GET", "/discovery/status", "/discovery/status", "", 200)
	c.check(h, "GET", "/discovery/outages", "/discovery/outages", "", 200)

	slow := newFixture(c.t, newBank(c.t), func(cfg *Config) {
		cfg.Outages = func() []Outage { return []Outage{{time.Now(), time.Now().Add(time.Hour), "works"}} }
	}, edge.Limits{})
	c.check(slow, "GET", "/discovery/status", "/discovery/status", "", 200)
	c.check(slow, "GET", "/discovery/outages", "/discovery/outages", "", 200)
	c.check(h, "GET", "/discovery/status", "/discovery/status?channel=express", "", 200)
}

// unreadable gets the answers to a POST whose body is not read.
func (c *contract) unreadable(h *fixture, template, path string) {
	c.check(h, "POST", template, path, orderJSON, 415, "Content-Type", "text/plain")
	c.check(h, "POST", template, path, strings.Repeat(" ", 17<<10), 413)
	for timeout := 30 * time.Millisecond; ; timeout *= 4 {
		slow := newFixture(c.t, h.bank, nil, edge.Limits{ReadTimeout: timeout})
		late := request(c.t, "POST", path, "")
		late.Body, late.ContentLength = &neverRead{done: c.t.Context().Done()}, 10
		answer, err := slow.client.Do(late)
		if err != nil && timeout < time.Second {
			continue // on a busy machine, the time ran out before the client had sent its headers
		}
		if err != nil || answer.StatusCode != 408 {
			c.t.Fatalf("%v %v", answer, err)
		}
		answer.Body.Close()
		// The same document as every other problem. TestSlowRequestIsAnswered408 checks it.
		c.seen["POST "+template+" 408"] = true
		return
	}
}

type neverRead struct{ done <-chan struct{} }

func (n *neverRead) Read([]byte) (int, error) { <-n.done; return 0, http.ErrBodyReadAfterClose }
func (n *neverRead) Close() error             { return nil }

// uncertain gets the answers of a bank whose journal is slow, silent or gone.
func (c *contract) uncertain(b *fakeBank) {
	h := newFixture(c.t, b, func(cfg *Config) {
		cfg.Limits = Limits{SubmitTimeout: time.Millisecond, AttachTimeout: time.Millisecond}
	}, edge.Limits{})
	id := h.create("uncertain-1")
	path := pathPayments + "/" + id
	b.intercept(func(*journal.Command, func() (journal.Result, error)) (journal.Result, error) {
		return journal.Result{}, cluster.ErrUnknown
	})
	c.check(h, "POST", pathPayments, pathPayments, orderJSON, 201, "Idempotency-Key", "uncertain-2")
	c.check(h, "DELETE", pathPayment, path, "", 202)
	b.intercept(func(*journal.Command, func() (journal.Result, error)) (journal.Result, error) {
		return journal.Result{}, cluster.ErrNoLeader
	})
	c.check(h, "POST", pathPayments, pathPayments, orderJSON, 503, "Idempotency-Key", "uncertain-3")
	c.check(h, "DELETE", pathPayment, path, "", 503)
	// The payment has left RCVD in the meantime.
	b.intercept(func(*journal.Command, func() (journal.Result, error)) (journal.Result, error) {
		return journal.Result{Verdict: journal.NotAllowed, Payment: journal.Payment{State: journal.StateSettled}}, nil
	})
	c.check(h, "DELETE", pathPayment, path, "", 409)
	// A new bank, because the first one is still submitting a create in doubt.
	b = newBank(c.t)
	h = newFixture(c.t, b, func(cfg *Config) { cfg.Limits.AttachTimeout = time.Millisecond }, edge.Limits{})
	release, entered := make(chan struct{}), make(chan struct{})
	b.intercept(func(_ *journal.Command, apply func() (journal.Result, error)) (journal.Result, error) {
		close(entered)
		<-release
		return apply()
	})
	first := make(chan reply)
	go func() { first <- h.call("POST", pathPayments, orderJSON, "Idempotency-Key", "uncertain-4") }()
	<-entered
	c.check(h, "POST", pathPayments, pathPayments, orderJSON, 409, "Idempotency-Key", "uncertain-4")
	close(release)
	<-first
	b.intercept(nil)
}

// everywhere gets the answers that every route can give.
func (c *contract) everywhere(method, template string) {
	path := strings.NewReplacer("{id}", someUUID, "{authId}", someUUID, "{paymentId}", someUUID, "{refundId}", someUUID, "{month}", "2026-11").Replace(template)
	path = strings.Replace(path, "{date}", "2026-11-11", 1)
	public := strings.HasPrefix(template, "/discovery")
	b := newBank(c.t)
	h := newFixture(c.t, b, nil, edge.Limits{})
	c.check(h, method, template, path, orderJSON, 400, "X-Request-ID", "7")
	c.check(h, method, template, path, orderJSON, 431, "X-Long", strings.Repeat("x", 9<<10))
	if method == "POST" {
		c.unreadable(h, template, path)
	}
	if !public {
		c.check(h, method, template, path, orderJSON, 401, "X-Test-Partner", "")
		c.check(h, method, template, path, orderJSON, 401, "X-Test-Partner", "stranger")
	}
	if !public && template != pathDebits && template != pathRefunds { // the leader counts those
		spent := newFixture(c.t, newBank(c.t), func(cfg *Config) {
			now := time.Now()
			cfg.Clock = func() time.Time { return now }
			cfg.Bank = modest{newBank(c.t)}
		}, edge.Limits{})
		for range ReportsPerSecond { // no other quota is larger here
			spent.call(method, path, orderJSON)
		}
		c.check(spent, method, template, path, orderJSON, 429)
	}
	shedding := newFixture(c.t, b, nil, edge.Limits{RequestsInFlight: -1})
	c.check(shedding, method, template, path, orderJSON, 503)
	var dead atomic.Bool
	broken := newFixture(c.t, b, func(cfg *Config) {
		cfg.Bank = timeless{b, &dead}
		cfg.Clock = func() time.Time {
			if dead.Load() {
				panic("no time")
			}
			return time.Now()
		}
	}, edge.Limits{})
	dead.Store(true)
	c.check(broken, method, template, path, orderJSON, 500)
}

// timeless breaks whatever needs the time of day.
type timeless struct {
	*fakeBank
	dead *atomic.Bool
}

func (b timeless) TimeOf(at journal.Millis) time.Time {
	if b.dead.Load() {
		panic("no time")
	}
	return b.fakeBank.TimeOf(at)
}

// modest allows one call of each kind per second.
type modest struct{ *fakeBank }

func (m modest) PartnerByFingerprint(f [32]byte) (journal.Partner, bool) {
	p, ok := m.fakeBank.PartnerByFingerprint(f)
	p.CreatesPerSecond, p.PollsPerSecond = 1, 1
	return p, ok
}

// The bodies of webhooks match the document too.
func TestWebhooksAreAsDocumented(t *testing.T) {
	c := newContract(t)
	schema := c.spec.Components.Schemas["Notification"].Value
	for s := journal.StateAuthorised; s <= journal.StateReversing; s++ {
		body, err := webhook.Body(
			journal.Notice{Payment: journal.PaymentID{1}, Version: 2, State: s, Reason: journal.ReasonNoAnswer, At: testNow},
			journal.Payment{EndToEndID: "order", Amount: journal.Money{Minor: 1, Currency: "CNY"}})
		if err != nil {
			t.Fatal(err)
		}
		var v any
		if err := json.Unmarshal(body, &v); err != nil {
			t.Fatal(err)
		}
		if err := schema.VisitJSON(v, openapi3.EnableJSONSchema2020(), openapi3.EnableFormatValidation()); err != nil {
			t.Fatalf("%s: %v", body, err)
		}
	}
}

// The guide names them all, so that a developer need not guess whether the customer may pay again.
func TestEveryReasonIsExplainedInThePartnersGuide(t *testing.T) {
	guide, err := os.ReadFile("../../docs/partner-guide.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(guide), "### What `reason` means")
	table, _, _ = strings.Cut(table, "\n#")
	schema := newContract(t).spec.Components.Schemas["Reason"].Value
	documented := schema.Examples
	if err := schema.VisitJSON("a-new-reason", openapi3.EnableJSONSchema2020()); err != nil {
		t.Errorf("a client that was generated from the document would not read a payment with a new reason: %v", err)
	}
	for r := journal.ReasonDeclined; r <= journal.ReasonRestored; r++ {
		if !strings.Contains(table, "`"+r.String()+"`") || !slices.Contains(documented, any(r.String())) {
			t.Errorf("%s is not explained in docs/partner-guide.md, or not in docs/reference/openapi.yaml", r)
		}
	}
}

// The contract test must fail if an answer is not as documented.
func TestContractTestSeesWhatIsNotDocumented(t *testing.T) {
	c := newContract(t)
	item := c.spec.Paths.Value(pathPayment + "/status")
	f := func(status int, body string) {
		t.Helper()
		input := &openapi3filter.RequestValidationInput{
			Request: httptest.NewRequest("GET", pathPayments+"/"+someUUID+"/status", nil),
			Route:   &routers.Route{Spec: c.spec, PathItem: item, Method: "GET", Operation: item.Get},
			Options: &openapi3filter.Options{IncludeResponseStatus: true},
		}
		header := http.Header{"Content-Type": {"application/json"}, "X-Request-Id": {someUUID}, "Ratelimit": {`"polls";r=1;t=1`}, "Ratelimit-Policy": {`"polls";q=1;w=1`}}
		answer := &openapi3filter.ResponseValidationInput{RequestValidationInput: input, Status: status, Header: header, Options: input.Options}
		answer.SetBodyBytes([]byte(body))
		err := openapi3filter.ValidateResponse(t.Context(), answer)
		if good := bytes.Contains([]byte(body), []byte("RCVD")) && status == 200; (err == nil) != good {
			t.Errorf("%d %s: %v", status, body, err)
		}
	}
	f(200, `{"transactionStatus":"RCVD","version":1}`)
	f(200, `{"transactionStatus":"DONE","version":1}`)
	f(200, `{"transactionStatus":"ACSC"}`)
	f(200, `{"transactionStatus":"ACSC","version":1,"more":1}`)
	f(418, `{"transactionStatus":"RCVD","version":1}`)
}
