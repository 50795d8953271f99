package console

import (
	"crypto/rand"
	"testing"
)

func TestActions_OnlyTheNewestResultsAreKept(t *testing.T) {
	var s submissions
	var ids []string
	for range ActionResultsMax + 1 {
		id := rand.Text()
		s.claim(id)
		s.finish(id, &actionResult{})
		ids = append(ids, id)
	}
	if s.result(ids[0]) != nil || s.result(ids[1]) == nil || len(s.results) != ActionResultsMax || len(s.running) > 0 {
		t.Errorf("%d results are kept, and %d claims", len(s.results), len(s.running))
	}
}
