//go:build compat

package compat

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/getkin/kin-openapi/openapi3"
)

// The contract tests of frontend/partner, frontend/ops and core-adapter/postgres hold the code to the current OpenAPI
// documents. This test holds those documents to the released ones.
func TestRoutesAndJSONFieldsOnlyGrow(t *testing.T) {
	t.Parallel()
	forPreviousRelease(t, recordOpenAPI, func(t *testing.T, fixtures string) {
		released, current := documents(t, unzip(t, fixtures, "openapi.zip")), documents(t, filepath.Join(root, "docs"))
		for name, text := range released {
			t.Run(name, func(t *testing.T) {
				if current[name] == nil {
					t.Fatal("the document is gone")
				}
				before := contractOf(t, text.Data)
				reportMissing(t, withoutBreaks(t, name, before), contractOf(t, current[name].Data).keeping(before))
			})
		}
	})
}

func recordOpenAPI(t *testing.T, fixtures string) {
	writeZip(t, fixtures, "openapi.zip", documents(t, filepath.Join(*source, "docs")))
}

// documents returns the OpenAPI documents in a directory and in its folder "reference".
func documents(t *testing.T, dir string) fstest.MapFS {
	t.Helper()
	found := make(fstest.MapFS)
	for _, folder := range []string{".", "reference"} {
		paths, err := filepath.Glob(filepath.Join(dir, folder, "*api.yaml"))
		check(t, err)
		for _, path := range paths {
			text, err := os.ReadFile(path)
			check(t, err)
			found[filepath.Base(path)] = &fstest.MapFile{Data: text, Mode: 0o644}
		}
	}
	if len(found) == 0 {
		t.Fatalf("%s has no OpenAPI document", dir)
	}
	return found
}

// contract has a line for each route, parameter, status, header, field, type and enum value of a document.
type contract []string

func contractOf(t *testing.T, text []byte) contract {
	t.Helper()
	doc, err := openapi3.NewLoader().LoadFromData(text)
	check(t, err)
	var c contract
	for _, items := range []map[string]*openapi3.PathItem{doc.Paths.Map(), doc.Webhooks} {
		for path, item := range items {
			for method, op := range item.Operations() {
				c.operation(method+" "+path, op, slices.Concat(item.Parameters, op.Parameters), !strings.HasPrefix(path, "/"))
			}
		}
	}
	slices.Sort(c)
	return slices.Compact(c)
}

// keeping adds the released demands on input of which the contract now makes only a part.
func (c contract) keeping(released contract) contract {
	demands := func(line string) (at string, names []string, ok bool) {
		at, list, ok := strings.Cut(line, " requires only ")
		return at, strings.Fields(strings.Trim(list, "[]")), ok
	}
	now := map[string][]string{}
	for _, line := range c {
		if at, names, ok := demands(line); ok {
			now[at] = append(now[at], names...)
		}
	}
	for _, line := range released {
		at, before, ok := demands(line)
		if names, known := now[at]; ok && known && len(missing(names, before)) == 0 {
			c = append(c, line)
		}
	}
	return c
}

func (c *contract) add(format string, args ...any) { *c = append(*c, fmt.Sprintf(format, args...)) }

// operation adds a route. The request of a webhook is written by the bank, like a response.
func (c *contract) operation(route string, op *openapi3.Operation, parameters openapi3.Parameters, webhook bool) {
	var required []string
	for _, p := range parameters {
		c.schema(fmt.Sprintf("%s %s parameter %s", route, p.Value.In, p.Value.Name), p.Value.Schema, !webhook, nil)
		if p.Value.Required {
			required = append(required, p.Value.Name)
		}
	}
	c.required(route, required, !webhook)
	if op.RequestBody != nil {
		c.content(route+" request", op.RequestBody.Value.Content, !webhook)
	}
	for status, response := range op.Responses.Map() {
		at := route + " response " + status
		c.add("%s", at)
		for name, header := range response.Value.Headers {
			c.schema(at+" header "+name, header.Value.Schema, webhook, nil)
		}
		c.content(at, response.Value.Content, webhook)
	}
}

func (c *contract) content(at string, content openapi3.Content, input bool) {
	for mediaType, body := range content {
		c.schema(at+" "+mediaType+" $", body.Schema, input, nil)
	}
}

// required adds what must be present. The bank may not demand more of its input, nor promise less of its output.
func (c *contract) required(at string, names []string, input bool) {
	if input {
		c.add("%s requires only %v", at, slices.Sorted(slices.Values(names)))
		return
	}
	for _, name := range names {
		c.add("%s always has %s", at, name)
	}
}

func (c *contract) schema(at string, ref *openapi3.SchemaRef, input bool, parents []*openapi3.Schema) {
	c.add("%s", at)
	if ref == nil || slices.Contains(parents, ref.Value) {
		return
	}
	s := ref.Value
	parents = append(parents, s)
	for _, name := range s.Type.Slice() {
		c.add("%s has type %s", at, name)
	}
	for _, value := range s.Enum {
		c.add("%s can be %v", at, value)
	}
	if s.Const != nil {
		c.add("%s can be %v", at, s.Const)
	}
	if len(s.Properties) > 0 {
		c.required(at, s.Required, input)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		c.schema(at+"."+name, s.Properties[name], input, parents)
	}
	if s.Items != nil {
		c.schema(at+"[]", s.Items, input, parents)
	}
	if s.AdditionalProperties.Schema != nil {
		c.schema(at+".*", s.AdditionalProperties.Schema, input, parents)
	}
	for _, part := range slices.Concat(s.AllOf, s.AnyOf, s.OneOf) {
		c.schema(at, part, input, parents)
	}
}

func TestOpenAPICheckFindsBreaks(t *testing.T) {
	const released = `{openapi: 3.1.0, paths: {/a: {post: {
  requestBody: {content: {json: {schema: {required: [old], properties: {in: {type: string}}}}}},
  responses: {"200": {content: {json: {schema: {required: [out], properties: {out: {type: integer, enum: [1, 2]}}}}}}}}}}}`
	f := func(from, to, want string) {
		t.Helper()
		before := contractOf(t, []byte(released))
		lost := missing(before, contractOf(t, []byte(strings.ReplaceAll(released, from, to))).keeping(before))
		if want == "" && len(lost) > 0 || want != "" && !slices.Contains(lost, want) {
			t.Errorf("%s to %s: got %q, want %q", from, to, lost, want)
		}
	}
	f("{out:", "{added: {type: string}, out:", "")
	f("/a", "/b", "POST /a response 200")
	f("{in:", "{renamed:", "POST /a request json $.in")
	f("[old]", "[]", "")
	f("[old]", "[old, in]", "POST /a request json $ requires only [old]")
	f("[old]", "[in]", "POST /a request json $ requires only [old]")
	f("required: [out]", "required: []", "POST /a response 200 json $ always has out")
	f("integer", "number", "POST /a response 200 json $.out has type integer")
	f("[1, 2]", "[1]", "POST /a response 200 json $.out can be 2")
}
