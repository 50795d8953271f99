package repository

import (
	"encoding/csv"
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

// Every test and file that the pages on security and for developers name must exist. The requirements of ASVS must be complete, each
// with its evidence or reason. TestLinksAndNamedPagesExist checks the pages that the CSV file names.
func TestSecurityTablesAreWholeAndNameWhatThereIs(t *testing.T) {
	tests := testNames(t)
	named := regexp.MustCompile("`((?:Test|Fuzz)[A-Z]\\w*)`")
	files := regexp.MustCompile("`((?:docs|frontend|cluster|session)/[\\w./-]+)`")
	for _, document := range []string{"reference/asvs.md", "reference/asvs.csv", "reference/security.md", "internals/extending.md", "../cluster/DESIGN.md"} {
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
	}
	levels, verdicts := map[string]int{}, map[string]int{}
	seen := map[string]bool{}
	for _, r := range asvsRequirements(t) {
		if seen[r.id] || r.reason == "" {
			t.Errorf("requirement %s of ASVS stands twice, or gives no reason", r.id)
		}
		seen[r.id] = true
		levels[r.level]++
		verdicts[r.level+" "+r.verdict]++
	}
	if levels["1"] != asvsFirst || levels["2"] != asvsSecond || levels["3"] == 0 {
		t.Errorf("docs/reference/asvs.md and asvs.csv have %v requirements by level, want %d of level 1 and %d of level 2", levels, asvsFirst, asvsSecond)
	}
	text := readPage(t, "docs/reference/asvs.md")
	for level, name := range map[string]string{"1": "1", "2": "2", "3": "3 (payments)"} {
		row := fmt.Sprintf("\n| %s | %d | %d | %d |\n", name, verdicts[level+" met"], verdicts[level+" n/a"], verdicts[level+" not met"])
		if !strings.Contains(text, row) {
			t.Errorf("docs/reference/asvs.md does not count the verdicts as%s", row)
		}
	}
}

type asvsRequirement struct{ id, level, verdict, reason string }

// asvsRequirements reads the requirements that are not met from the page, and the others from the CSV file.
func asvsRequirements(t *testing.T) (all []asvsRequirement) {
	t.Helper()
	number := regexp.MustCompile(`^\d+\.\d+\.\d+$`)
	for line := range strings.Lines(readPage(t, "docs/reference/asvs.md")) {
		if cells := strings.Split(line, "|"); len(cells) == 6 && number.MatchString(strings.TrimSpace(cells[1])) {
			all = append(all, asvsRequirement{strings.TrimSpace(cells[1]), strings.TrimSpace(cells[2]), "not met", strings.TrimSpace(cells[4])})
		}
	}
	reader := csv.NewReader(strings.NewReader(readPage(t, "docs/reference/asvs.csv")))
	reader.FieldsPerRecord = 5
	rows, err := reader.ReadAll()
	if err != nil || len(rows) == 0 {
		t.Fatalf("docs/reference/asvs.csv: %d rows, %v", len(rows), err)
	}
	for _, row := range rows[1:] {
		if !number.MatchString(row[0]) || !slices.Contains([]string{"met", "n/a"}, row[3]) {
			t.Errorf("docs/reference/asvs.csv: %q needs a number, and the verdict met or n/a", row)
		}
		all = append(all, asvsRequirement{row[0], row[1], row[3], strings.TrimSpace(row[4])})
	}
	return all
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
