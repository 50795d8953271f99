package repository

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Requirements of OWASP ASVS 5.0.0 by level, as its release counts them.
const asvsFirst, asvsSecond = 70, 183

// docs/reference/asvs.md and docs/reference/security.md say what is met, and by which test. Every test and file that they and the
// developers' pages name must exist. The table of requirements must be complete, and must give a reason for whatever is not met or not applicable.
func TestSecurityTablesAreWholeAndNameWhatThereIs(t *testing.T) {
	tests := testNames(t)
	named := regexp.MustCompile("`((?:Test|Fuzz)[A-Z]\\w*)`")
	files := regexp.MustCompile("`((?:docs|frontend|cluster|session)/[\\w./-]+)`")
	number := regexp.MustCompile(`^\d+\.\d+\.\d+$`)
	levels, verdicts := map[string]int{}, map[string]int{}
	seen := map[string]bool{}
	for _, document := range []string{"reference/asvs.md", "reference/security.md", "internals/extending.md", "../cluster/DESIGN.md"} {
		text := readPage(t, "docs/"+document)
		for _, m := range named.FindAllStringSubmatch(text, -1) {
			if !tests[m[1]] {
				t.Errorf("docs/%s names %s, and there is no such test", document, m[1])
			}
		}
		for _, m := range files.FindAllStringSubmatch(text, -1) {
			if _, err := os.Stat(filepath.Join(root, m[1])); err != nil {
				t.Errorf("docs/%s names %s: %v", document, m[1], err)
			}
		}
		for line := range strings.Lines(text) {
			cells := strings.Split(line, "|")
			if len(cells) != 7 || !number.MatchString(strings.TrimSpace(cells[1])) {
				continue
			}
			id, verdict, by := strings.TrimSpace(cells[1]), strings.TrimSpace(cells[4]), strings.TrimSpace(cells[5])
			if seen[id] || by == "" || !slices.Contains([]string{"met", "n/a", "not met"}, verdict) {
				t.Errorf("docs/%s: %s stands twice, gives no reason, or is %q", document, id, verdict)
			}
			seen[id] = true
			level := strings.TrimSpace(cells[2])
			levels[level]++
			verdicts[level+" "+verdict]++
		}
	}
	if levels["1"] != asvsFirst || levels["2"] != asvsSecond || levels["3"] == 0 {
		t.Errorf("docs/reference/asvs.md has %v requirements by level, want %d of level 1 and %d of level 2", levels, asvsFirst, asvsSecond)
	}
	text := readPage(t, "docs/reference/asvs.md")
	for level, name := range map[string]string{"1": "1", "2": "2", "3": "3 (payments)"} {
		row := fmt.Sprintf("\n| %s | %d | %d | %d |\n", name, verdicts[level+" met"], verdicts[level+" n/a"], verdicts[level+" not met"])
		if !strings.Contains(text, row) {
			t.Errorf("docs/reference/asvs.md does not count its own verdicts as%s", row)
		}
	}
}

// testNames gives the names of all tests and fuzz targets of the house.
func testNames(t *testing.T) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	declared := regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w+)\(`)
	for _, p := range list(t, "./...") {
		for _, file := range slices.Concat(p.TestGoFiles, p.XTestGoFiles, p.IgnoredGoFiles) {
			text, err := os.ReadFile(filepath.Join(p.Dir, file))
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range declared.FindAllSubmatch(text, -1) {
				names[string(m[1])] = true
			}
		}
	}
	return names
}
