package repository

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// invariants returns the table of invariants in docs/internals/architecture.md: for each name, the packages that hold its tests.
func invariants(t *testing.T) map[string][]string {
	t.Helper()
	text := readPage(t, "docs/internals/architecture.md")
	_, table, ok := strings.Cut(text, "## Invariants")
	if !ok {
		t.Fatal("docs/internals/architecture.md has no section Invariants")
	}
	table, _, _ = strings.Cut(table, "\n## ")
	folders := regexp.MustCompile("`([^`]+)`")
	all := map[string][]string{}
	for line := range strings.Lines(table) {
		cells := strings.Split(line, "|")
		if len(cells) < 5 || strings.Contains(cells[1], "---") || strings.TrimSpace(cells[1]) == "name" {
			continue
		}
		name := strings.TrimSpace(cells[1])
		for _, m := range folders.FindAllStringSubmatch(cells[3], -1) {
			all[name] = append(all[name], m[1])
		}
	}
	if len(all) != 14 {
		t.Errorf("the table has %d invariants, there are 14", len(all))
	}
	return all
}

func TestEveryPromiseHasTestsThatBearItsName(t *testing.T) {
	for name, folders := range invariants(t) {
		for _, folder := range folders {
			if !bears(t, folder, "func Test"+name) {
				t.Errorf("docs/internals/architecture.md says that %s is held by tests in %s; no test of `make test` there bears the name", name, folder)
			}
		}
	}
}

// Each of the rules that keep money safe ends with the packages that hold its tests.
func TestEveryRuleHasTestsThatBearItsNumber(t *testing.T) {
	text := readPage(t, "docs/internals/architecture.md")
	_, rules, _ := strings.Cut(text, "## The rules that keep money safe")
	rules, _, _ = strings.Cut(rules, "\n## ")
	folders := regexp.MustCompile("`([^`]+)`")
	all := regexp.MustCompile(`(?ms)^(\d+)\. .*?\((`+"`[^)]*`"+`)\)$`).FindAllStringSubmatch(rules, -1)
	if len(all) != 10 {
		t.Errorf("%d rules name the packages that hold their tests, there are 10", len(all))
	}
	for _, rule := range all {
		for _, m := range folders.FindAllStringSubmatch(rule[2], -1) {
			if !bears(t, m[1], "func TestRule"+rule[1]+"_") {
				t.Errorf("docs/internals/architecture.md says that tests of rule %s are in %s; no test of `make test` there bears its number", rule[1], m[1])
			}
		}
	}
}

func TestCIRunsEveryTestOfARuleOrAnInvariant(t *testing.T) {
	names := slices.Collect(maps.Keys(invariants(t)))
	promise := regexp.MustCompile(`Rule\d+_|Invariants|BreakNoRule|` + strings.Join(names, "|"))
	outsideCI := regexp.MustCompile(`^//go:build .*\b(systemd|kubernetes)\n`)
	testFunction := regexp.MustCompile(`(?ms)^func (Test\w+)\(t \*testing\.T\) {([^\n]*}$|$.*?^})`)
	seen := 0
	for path, text := range testFiles(t) {
		for _, m := range testFunction.FindAllStringSubmatch(text, -1) {
			name, body := m[1], m[2]
			if !promise.MatchString(name) {
				continue
			}
			seen++
			if outsideCI.MatchString(text) || strings.Contains(body, longOnly) || strings.Contains(body, "testing.Short(") {
				t.Errorf("%s: %s is a test of a rule or an invariant, and CI leaves it out; make it cheaper, or move it to the tier slow", path, name)
			}
		}
	}
	if seen < len(names) {
		t.Errorf("only %d tests bear the name of a rule or an invariant", seen)
	}
}

var otherTier = regexp.MustCompile(`^//go:build (.* )?\w+\n`)

// bears reports whether a test file of `make test` below a folder holds a text. A folder is named by its path, or by its last part.
func bears(t *testing.T, folder, text string) bool {
	t.Helper()
	places := map[string]string{
		"journal": "cluster/journal", "gate": "cluster/gate", "replica": "cluster/replica", "corelink": "core-adapter/corelink", "partner": "frontend/partner",
	}
	if full, ok := places[folder]; ok {
		folder = full
	}
	lab := makeVariable(t, "LAB")
	found := false
	err := filepath.WalkDir(filepath.Join(root, folder), func(path string, d os.DirEntry, err error) error {
		if err != nil || found || d.IsDir() || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		if matchesAny(lab, packageOf(path)) {
			return nil
		}
		body, err := os.ReadFile(path)
		found = strings.Contains(string(body), text) && !otherTier.Match(body)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}
