package phrase

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"
)

func TestTheEnglishTextHasTheArguments(t *testing.T) {
	f := func(p *Phrase, want string) {
		t.Helper()
		if p.String() != want {
			t.Errorf("got %q, want %q", p, want)
		}
	}
	two := New("node", "n", 2)
	f(New("workers", "n", 1), "1 worker")
	f(New("workers", "n", 11), "11 workers")
	f(New("node", "n", "{n} {N}"), "node {n} {N}")
	f(New("node", "n", time.Date(2026, 11, 11, 0, 0, 0, 0, time.FixedZone("", 8*3600))), "node 2026-11-10T16:00:00Z")
	f(Warning(Sentence(Join("join.items", two, nil, two))), "Warning: Node 2, node 2.")
	f(Join("join.items", nil), "")
	f(Word("join", "other"), "other")
}

func TestJSONHasKeysAndValuesAsStrings(t *testing.T) {
	sent := Warning(New("node", "n", 2))
	text, _ := json.Marshal(sent)
	if want := `{"key":"warning","args":{"text":{"key":"node","args":{"n":"2"},"text":"node 2"}},"text":"Warning: node 2"}`; string(text) != want {
		t.Errorf("got %s", text)
	}
	var read *Phrase
	if err := json.Unmarshal(text, &read); err != nil || !reflect.DeepEqual(read, sent) {
		t.Errorf("got %#v, %v", read, err)
	}
}

func TestAnErrorKeepsItsKeyUnlessItsWrappingSaysMore(t *testing.T) {
	f := func(err error, key, text string) {
		t.Helper()
		if got := Of(err); !got.Is(key) || got.Text != text {
			t.Errorf("%v became %#v", err, got)
		}
	}
	own := Error("node", "n", 2)
	f(own, "node", "node 2")
	f(fmt.Errorf("ops: bank: %w", own), "node", "node 2")
	f(fmt.Errorf("cannot reach: %w", own), KeyUntranslated, "cannot reach: node 2")
	f(fmt.Errorf("%w is down", own), KeyUntranslated, "node 2 is down")
	f(errors.New("refused"), KeyUntranslated, "refused")
	f(fmt.Errorf("%w: %w", fmt.Errorf("ops: %w", own), fmt.Errorf("bank: %w", own)), "join.causes", "node 2: node 2")
	f(errors.Join(own, nil, errors.New("refused")), "join.clauses", "node 2; refused")
	f(errors.Join(nil, own), "node", "node 2")
	if got := Quote(fmt.Errorf("ops: %w", own)); !got.Is("node") || got.Text != "ops: node 2" || own.Error() != "node 2" {
		t.Errorf("quoted as %#v", got)
	}
	if !errors.Is(Error("sentence", "text", own), own) {
		t.Error("an argument is not wrapped")
	}
}

func TestTextsStandInForMissingPhrases(t *testing.T) {
	two := New("node", "n", 2)
	if got := Or([]*Phrase{two, nil}, []string{"node 2", "new"}); got[0] != two || !got[1].Is(KeyUntranslated) || got[1].Text != "new" {
		t.Errorf("got %q", got)
	}
	if got := Or(nil, []string{"old"}); len(got) != 1 || got[0].Text != "old" {
		t.Errorf("got %q", got)
	}
}
