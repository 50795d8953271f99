package feed

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"netbank/cluster/journal"
)

// replay returns the events of a journal that the package journal has recorded.
func replay(t *testing.T, path string) (all []journal.Event) {
	log, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	m := journal.New(journal.NewMemoryStore(), journal.DefaultLimits())
	for len(log) > 0 {
		end, batch := 12+binary.BigEndian.Uint32(log[8:]), new(journal.Batch)
		if err := batch.UnmarshalVT(log[12:end]); err != nil {
			t.Fatal(err)
		}
		if _, _, err := m.Apply(binary.BigEndian.Uint64(log), batch, nil, nil); err != nil {
			t.Fatal(err)
		}
		events, err := new(Buffer).parse(appendRecord(nil, m.Generation(), 1, m.Now(), m.Events()), Cursor{})
		if err != nil {
			t.Fatal(err)
		}
		all, log = append(all, events...), log[end:]
	}
	return all
}

func TestAppendJSON_FollowsTheSchemaAndHoldsNothingPersonal(t *testing.T) {
	compiler := jsonschema.NewCompiler()
	compiler.AssertFormat()
	schema, err := compiler.Compile("../../docs/reference/events.schema.json")
	if err != nil {
		t.Fatal(err)
	}
	personal := regexp.MustCompile(`6222|6225|alice|dora|sealed|parasol|stolen|Shop|https:`)
	journals, _ := filepath.Glob("../../cluster/journal/testdata/journal-v[12][0-9]-*.bin")
	lines, subjects := map[string]bool{}, map[string]bool{}
	for _, path := range journals {
		for line := range bytes.Lines((&Page{Events: replay(t, path)}).AppendJSON(nil)) {
			lines[string(line)] = true
		}
	}
	for line := range lines {
		value, err := jsonschema.UnmarshalJSON(strings.NewReader(line))
		if err == nil {
			err = schema.Validate(value)
		}
		if err != nil || personal.MatchString(line) {
			t.Fatalf("%s%v", line, err)
		}
		// The schema leaves room for later versions, but must name all that this one writes.
		event := value.(map[string]any)
		for name, value := range event {
			if field := schema.Properties[name]; field == nil || field.Examples != nil && !slices.Contains(field.Examples, value) {
				t.Errorf("the schema lacks %s %v", name, value)
			}
		}
		subject, _, _ := strings.Cut(event["type"].(string), ".")
		subjects[subject] = true
	}
	if len(subjects) < 9 {
		t.Errorf("the recorded journals have only events of %v", subjects)
	}
}
