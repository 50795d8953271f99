package repository

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A test with a misspelt tag would never run.
func TestEveryBuildTagOfATestIsATier(t *testing.T) {
	find := func(pattern string, path ...string) []string {
		text, err := os.ReadFile(filepath.Join(path...))
		if err != nil {
			t.Fatal(err)
		}
		return regexp.MustCompile(pattern).FindStringSubmatch(string(text))
	}
	tiers := append(strings.Split(find(`\nTAGS = (.*)`, root, "Makefile")[1], ","), "race", "!race")
	for _, p := range list(t, "./...") {
		for _, name := range p.IgnoredGoFiles {
			line := find(`//go:build (.*)`, p.Dir, name)
			if line == nil || !strings.HasSuffix(name, "_test.go") {
				continue
			}
			for tag := range strings.SplitSeq(line[1], " && ") {
				if !slices.Contains(tiers, tag) {
					t.Errorf("%s/%s has the build tag %q, which no target runs; use one of %v", p.ImportPath, name, tag, tiers)
				}
			}
		}
	}
}

func TestTheHostedWorkflowRunsEveryStageOfTestAll(t *testing.T) {
	words := func(pattern, file string) (all []string) {
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(readPage(t, file), -1) {
			all = append(all, strings.Fields(m[1])...)
		}
		if len(all) == 0 {
			t.Fatalf("%s has nothing like %s", file, pattern)
		}
		return all
	}
	hosted := words(`targets: (.*)}`, ".github/workflows/ci.yml")
	withoutOwnTests := []string{"unit-build", "race-build", "system", "test-extra"}
	partOf := map[string]string{"unit": "test", "smoke": "test", "format": "check", "lint": "check"}
	for _, target := range words(`\t\$\(call stage,(.*)\)`, "Makefile") {
		if !slices.Contains(withoutOwnTests, target) && !slices.Contains(hosted, cmp.Or(partOf[target], target)) {
			t.Errorf("`make test-all` makes %s; add it to .github/workflows/ci.yml", target)
		}
	}
}
