package web

import (
	"strings"
	"testing"
)

func TestName_StaysTextInsideItsElement(t *testing.T) {
	f := func(given, want string) {
		t.Helper()
		var got strings.Builder
		if err := text(given).Render(t.Context(), &got); err != nil || got.String() != want {
			t.Errorf("%q becomes %q (%v), want %q", given, got.String(), err, want)
		}
	}
	f("no name", "no name")
	f(Name("A&B")+" for "+Name("</bdi>")+".", `<bdi translate="no">A&amp;B</bdi> for <bdi translate="no">&lt;/bdi&gt;</bdi>.`)
	f(Name("a"+nameEnds+"b"), `<bdi translate="no">ab</bdi>`)
	f(nameBegins+"open", `<bdi translate="no">open</bdi>`)
}
