//go:build external

package postgres

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"sync"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/corehttp"
)

// contract checks requests and answers against docs/reference/core-api.yaml, and records which documented answers have occurred.
type contract struct {
	t    *testing.T
	spec *openapi3.T
	mu   sync.Mutex
	seen map[string]bool
}

func newContract(t *testing.T) *contract {
	t.Helper()
	spec, err := openapi3.NewLoader().LoadFromFile("../../docs/reference/core-api.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if err := spec.Validate(t.Context()); err != nil {
		t.Fatal(err)
	}
	return &contract{t: t, spec: spec, seen: map[string]bool{}}
}

// check validates a request and its answer, and returns what is wrong with each.
func (c *contract) check(method, path string, request []byte, status int, header http.Header, answer []byte) (badRequest, badAnswer error) {
	item := c.spec.Paths.Value(path)
	if item == nil || item.GetOperation(method) == nil {
		return errors.New("not documented"), nil
	}
	input := &openapi3filter.RequestValidationInput{
		Request: httptest.NewRequest(method, path, bytes.NewReader(request)),
		Route:   &routers.Route{Spec: c.spec, Path: path, PathItem: item, Method: method, Operation: item.GetOperation(method)},
		Options: &openapi3filter.Options{AuthenticationFunc: openapi3filter.NoopAuthenticationFunc, IncludeResponseStatus: true},
	}
	input.Request.Header.Set("Content-Type", "application/json")
	output := &openapi3filter.ResponseValidationInput{RequestValidationInput: input, Status: status, Header: header, Options: input.Options}
	return openapi3filter.ValidateRequest(input.Request.Context(), input), openapi3filter.ValidateResponse(input.Request.Context(), output.SetBodyBytes(answer))
}

// wrap holds all that passes to the document. Exactly the requests that it forbids must be answered 400.
func (c *contract) wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(request))
		answer := httptest.NewRecorder()
		next.ServeHTTP(answer, r)
		c.mu.Lock()
		defer c.mu.Unlock()
		badRequest, badAnswer := c.check(r.Method, r.URL.Path, request, answer.Code, answer.Header(), answer.Body.Bytes())
		if badAnswer != nil || (badRequest != nil) != (answer.Code == http.StatusBadRequest) || r.Method == http.MethodPost && r.Header.Get("Content-Type") != "application/json" {
			c.t.Errorf("%s %s\n%v\n%d %s\n%v", r.URL.Path, request, badRequest, answer.Code, answer.Body, badAnswer)
		}
		c.seen[fmt.Sprint(r.URL.Path, " ", answer.Code)] = true
		maps.Copy(w.Header(), answer.Header())
		w.WriteHeader(answer.Code)
		w.Write(answer.Body.Bytes())
	})
}

func TestConnectorAndServerKeepTheDocumentedContract(t *testing.T) {
	contract := newContract(t)
	c := newCore(t, contract.wrap)
	paid, tooMuch := debitOf(1, 1234), debitOf(2, opening)
	c.want(c.inquire(paid), "unknown 25")
	c.want(c.debit(paid), "approved 00")
	c.want(c.inquire(paid), "approved 00")
	c.want(c.debit(tooMuch), "declined 51")
	c.want(c.inquire(tooMuch), "declined 51")
	refund := refundOf(3, 34, paid)
	c.want(c.refund(refund), "approved 00")
	c.want(c.reverse(refund), "approved 00")
	c.want(c.reverse(paid), "approved 00")
	c.want(c.debit(paid), "reversed 21")
	c.wantBalance(opening)
	if _, err := c.client.Balance(t.Context(), "1", "CNY"); !errors.Is(err, coreadapter.ErrNoBalance) {
		t.Errorf("the balance of an unknown account: %v", err)
	}
	for _, path := range []string{corehttp.PathDebit, corehttp.PathRefund, corehttp.PathInquire, corehttp.PathReverse, corehttp.PathBalance} {
		call(t, "POST", c.apiURL+path, `{"reference":"short"}`)
		call(t, "POST", c.apiURL+path, `<html>`)
	}

	call(t, "POST", c.apiURL+corehttp.PathRefund, `{"reference":"A00000000009","paymentId":"`+paid.PaymentID+`","sentAt":"2026-11-11T02:00:00Z",
		"account":"1","amountMinor":1,"currency":"CNY","creditor":{}}`) // no original

	c.ledger.pool.Close()
	c.want(c.refund(refund), "in-doubt 96")
	c.want(c.debit(paid), "in-doubt 96")
	c.want(c.inquire(paid), "in-doubt 96")
	c.want(c.reverse(paid), "in-doubt 96")
	if _, err := c.client.Balance(t.Context(), customer, "CNY"); !errors.Is(err, coreadapter.ErrNoBalance) {
		t.Errorf("a balance without a database: %v", err)
	}
	c.ledger.health.Close()
	c.awaitTurn()

	contract.mu.Lock()
	defer contract.mu.Unlock()
	for path, item := range contract.spec.Paths.Map() {
		for _, operation := range item.Operations() {
			for status := range operation.Responses.Map() {
				if !contract.seen[path+" "+status] {
					t.Errorf("%s %s is documented, but has not occurred", path, status)
				}
			}
		}
	}
}

func TestTheGuidesExamplesKeepTheContract(t *testing.T) {
	guide, err := os.ReadFile("../../docs/core-http.md")
	if err != nil {
		t.Fatal(err)
	}
	examples := regexp.MustCompile("(?s)```\n(GET|POST) (\\S+)\n(.*?)\n200\n(.*?)```").FindAllSubmatch(guide, -1)
	c, header := newContract(t), http.Header{"Content-Type": {"application/json"}}
	if len(examples) != c.spec.Paths.Len() {
		t.Fatalf("%d examples for %d operations", len(examples), c.spec.Paths.Len())
	}
	for _, e := range examples {
		if err := errors.Join(c.check(string(e[1]), string(e[2]), e[3], http.StatusOK, header, e[4])); err != nil {
			t.Errorf("%s: %v", e[2], err)
		}
		if badRequest, badAnswer := c.check(string(e[1]), string(e[2]), []byte("{}"), http.StatusOK, header, []byte(`{"status":"ok"}`)); badAnswer == nil || badRequest == nil && len(e[3]) > 0 {
			t.Errorf("%s: the document allows an empty request or a bare answer", e[2])
		}
	}
}
