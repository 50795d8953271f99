package health

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"netbank/cluster/phrase"
)

func TestEachCodeAndPhraseHasOneRow(t *testing.T) {
	seen := map[string]bool{}
	for _, row := range Table() {
		for _, name := range append([]string{string(row.Code)}, row.Phrases...) {
			if seen[name] {
				t.Errorf("two rows have %s", name)
			}
			seen[name] = true
		}
		for _, key := range row.Phrases {
			if _, known := phrase.Catalog()[key]; !known {
				t.Errorf("%s: the catalog has no phrase %s", row.Code, key)
			}
		}
	}
}

func TestAPhraseKeepsItsCodeInsideAnother(t *testing.T) {
	f := func(p *phrase.Phrase, code Code, node uint32) {
		t.Helper()
		if got := Of(p); got.Code != code || got.Node != node || got.Text != p.String() {
			t.Errorf("got %+v, want %s of node %d", got, code, node)
		}
	}
	disk := phrase.New("advice.disk")
	newer := &phrase.Phrase{Key: "node.of-a-newer-version", Text: "Look."}
	f(disk, "disk-nearly-full", 0)
	f(phrase.Join("join.sentences", phrase.Sentence(disk), newer), "disk-nearly-full", 0)
	f(phrase.New(KeyNodeWarns, "n", 3, "text", disk), "disk-nearly-full", 3)
	f(phrase.New(KeyNodeWarns, "n", 3, "text", newer), Other, 3)
	f(phrase.New(KeyNodeNotReady, "n", 2, "text", phrase.New("check.stopping")), "out-of-service", 2)
	f(phrase.New(KeyNodeNotReady, "n", 2, "text", newer), CheckFailed, 2)
	f(phrase.Untranslated("of an older version"), Other, 0)
	f(&phrase.Phrase{Key: KeyNodeWarns}, Other, 0)
	f(nil, Other, 0)
}

// A condition for which an alert fires must not be called a note.
func TestTheCodesWithAlertsOfTheirOwnAreWarnings(t *testing.T) {
	alerts, err := os.ReadFile("../../deploy/prometheus/alerts.yaml")
	lists := regexp.MustCompile(`code!~"(.*?)"`).FindAllStringSubmatch(string(alerts), -1)
	if len(lists) == 0 {
		t.Fatalf("no codes were found: %v", err)
	}
	for _, list := range lists {
		for code := range strings.SplitSeq(list[1], "|") {
			if !slices.ContainsFunc(Table(), func(r Row) bool { return r.Code == Code(code) && r.Severity == Warning }) {
				t.Errorf("alerts.yaml names %s, which is no warning", code)
			}
		}
	}
}
