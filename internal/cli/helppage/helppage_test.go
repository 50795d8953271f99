package helppage

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSync_ReportsAStaleSectionAndReplacesOnlyThatOne(t *testing.T) {
	path := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(path, []byte("# Page\n\n## a\n\nold\n\n### sub\n\n## a-b\n\nother\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := Sync(path, "a", "\nnew\n", false); err == nil || !strings.Contains(err.Error(), "make reference") {
		t.Errorf("a stale section: %v", err)
	}
	if err := Sync(path, "c", "\nnew\n", true); err == nil {
		t.Error("a missing heading is not reported")
	}
	for _, write := range []bool{true, false} {
		if err := Sync(path, "a", "\nnew\n", write); err != nil {
			t.Fatal(err)
		}
	}
	if got, _ := os.ReadFile(path); string(got) != "# Page\n\n## a\n\nnew\n\n## a-b\n\nother\n" {
		t.Errorf("the page is %q", got)
	}
}

func TestHelpBecomesMarkdown(t *testing.T) {
	f := func(help, want string) {
		t.Helper()
		if got := paragraphs(help); got != want {
			t.Errorf("%q: got %q, want %q", help, got, want)
		}
	}
	f("", "")
	f(`Give --dry-run to 'netbank plan', or "netbank --help".`, "\nGive `--dry-run` to `netbank plan`, or `netbank --help`.\n")
	f("<id> or *, see docs/sale.md.", "\n\\<id> or \\*, see [sale.md](../sale.md).\n")
	f("Examples:\n  a --bc \\\n      d\n\nText.", "\nExamples:\n\n```\na --bc \\\n    d\n```\n\nText.\n")
}
