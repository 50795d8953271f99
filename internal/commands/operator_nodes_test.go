package commands

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"netbank/frontend/ops"
)

// tryAt runs a command with a list of nodes.
func tryAt(t *testing.T, urls []string, args ...string) (code int, out, said string) {
	t.Helper()
	list := &node{Server: &httptest.Server{URL: strings.Join(urls, ", ")}}
	return list.try(t, "", false, args...)
}

func serving(t *testing.T, h http.HandlerFunc) string {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

func hangUp(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func TestSeveralNodes_TheFirstThatAnswersIsUsed(t *testing.T) {
	broken, starting := serving(t, hangUp), serving(t, ops.Starting().ServeHTTP)
	first, second := newNode(t, 200, threeNodes()), newNode(t, 200, threeNodes())
	_, out, said := tryAt(t, []string{broken, starting, first.URL, second.URL}, "cluster", "status")
	first.Close()
	second.Close()
	const read = "GET /api/v1/cluster"
	if !strings.Contains(out, "3 of 3") || !slices.Contains(first.asked, read) || slices.Contains(second.asked, read) {
		t.Errorf("%q, %q\n%s%s", first.asked, second.asked, out, said)
	}

	f := func(urls []string, want int, words ...string) {
		t.Helper()
		code, _, said := tryAt(t, urls, "status")
		if code != want || slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(said, word) }) {
			t.Errorf("exit code %d, want %d and %q:\n%s", code, want, words, said)
		}
	}
	f([]string{broken, broken}, exitUnreachable, "none of the nodes", broken+": the node does not answer")
	f([]string{broken, starting}, exitNotNow, starting+": the node is starting")
	f([]string{broken, ""}, 64, `--operator is ""`)
	f(slices.Repeat([]string{broken}, operatorNodesMax+1), 64, "lists 17 nodes; list at most 16")
}

func TestSeveralNodes_AChangeWhoseFateIsUnknownIsNotRepeated(t *testing.T) {
	var changes atomic.Int32
	failing := func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && !r.URL.Query().Has("dryRun") {
			changes.Add(1)
			hangUp(w, r)
		}
		_, _ = w.Write([]byte("{}"))
	}
	code, _, said := tryAt(t, []string{serving(t, failing), serving(t, failing)}, "cluster", "lead", "--reason=r", "--yes")
	if code != exitNotNow || changes.Load() != 1 || !strings.Contains(said, "may have made the change") {
		t.Errorf("exit code %d after %d changes:\n%s", code, changes.Load(), said)
	}
}

func TestAStaleAnswerIsMarkedOnStandardError(t *testing.T) {
	stale := serving(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(ops.HeaderStale, "there is no quorum")
		_, _ = w.Write([]byte(`{"acts":[]}`))
	})
	if code, out, said := tryAt(t, []string{stale}, "audit", "--json"); code != 0 || strings.Contains(out, "quorum") || said != "netbank: this answer may be out of date: there is no quorum\n" {
		t.Errorf("exit code %d\n%s\n%s", code, out, said)
	}
}
