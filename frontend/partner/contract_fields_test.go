package partner

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
)

// closeAnswers forbids undocumented fields in answers and webhooks. The document must allow them, for the sake of generated clients.
func closeAnswers(t *testing.T, spec *openapi3.T) {
	t.Helper()
	seen := map[*openapi3.Schema]bool{}
	var closeSchema func(at string, ref *openapi3.SchemaRef)
	closeSchema = func(at string, ref *openapi3.SchemaRef) {
		if ref == nil || seen[ref.Value] {
			return
		}
		s := ref.Value
		seen[s] = true
		mergeAllOf(s)
		if len(s.Properties) > 0 {
			if open := s.AdditionalProperties.Has; open == nil || !*open {
				t.Errorf("%s lacks additionalProperties: true, so generated clients would refuse a new field", at)
			}
			s.WithoutAdditionalProperties()
		}
		for name, property := range s.Properties {
			closeSchema(at+"."+name, property)
		}
		for _, part := range slices.Concat(s.AnyOf, s.OneOf, openapi3.SchemaRefs{s.Items}) {
			closeSchema(at, part)
		}
	}
	for _, item := range spec.Paths.Map() {
		for _, operation := range item.Operations() {
			for _, response := range operation.Responses.Map() {
				for _, body := range response.Value.Content {
					closeSchema(operation.OperationID, body.Schema)
				}
			}
		}
	}
	for name, item := range spec.Webhooks {
		closeSchema(name, item.Post.RequestBody.Value.Content.Get("application/json").Schema)
	}
}

// mergeAllOf makes one object of several parts, each of which would refuse the fields of the others once it is closed.
func mergeAllOf(s *openapi3.Schema) {
	for _, part := range s.AllOf {
		if s.Properties == nil {
			s.Properties = openapi3.Schemas{}
		}
		s.Type = &openapi3.Types{openapi3.TypeObject}
		maps.Copy(s.Properties, part.Value.Properties)
		s.Required = slices.Concat(s.Required, part.Value.Required)
	}
	s.AllOf = nil
}

func TestContractNoticesAFieldPlantedInAnyObjectOfAnAnswer(t *testing.T) {
	spec := newContract(t).spec
	h := newMandateFixture(t)
	f := func(template, path string) {
		t.Helper()
		r := h.call("GET", path, "")
		validate := func(body string) error {
			route := &routers.Route{Spec: spec, Operation: spec.Paths.Value(template).Get}
			input := &openapi3filter.RequestValidationInput{Request: r.Request, Route: route}
			answer := &openapi3filter.ResponseValidationInput{RequestValidationInput: input, Status: http.StatusOK, Header: r.Header}
			return openapi3filter.ValidateResponse(t.Context(), answer.SetBodyBytes([]byte(body)))
		}
		body := string(r.body)
		if err := validate(body); err != nil {
			t.Fatal(err)
		}
		for i := range body {
			if strings.HasPrefix(body[i:], `{"`) && validate(body[:i]+with(body[i:], `"planted":1`)) == nil {
				t.Errorf("%s: a field after %s{ is not noticed", template, body[:i])
			}
		}
	}
	mandate := h.link(termsJSON)
	f(pathPayment, pathPayments+"/"+h.create("key"))
	f(pathMandate, pathMandates+"/"+mandate)
	f(pathDebit, debitsOf(mandate)+"/"+h.debit(mandate, "1", "ACSC"))
	f(pathSearch, pathSearch+"?idempotencyKey=key")
	f("/v1/notification-keys", "/v1/notification-keys")
}
