package repository

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// makeVariable returns the words that the Makefile assigns and appends to a variable.
func makeVariable(t *testing.T, name string) (words []string) {
	t.Helper()
	for _, m := range regexp.MustCompile(`(?m)^`+name+` \+?= (.*)`).FindAllStringSubmatch(readPage(t, "Makefile"), -1) {
		words = append(words, strings.Fields(m[1])...)
	}
	if len(words) == 0 {
		t.Fatalf("the Makefile has no variable %s", name)
	}
	return words
}

// matchesAny reports whether a package fits one of make's patterns, which may end with %.
func matchesAny(patterns []string, pkg string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		prefix, open := strings.CutSuffix(pattern, "%")
		return pkg == pattern || open && strings.HasPrefix(pkg, prefix)
	})
}

func packageOf(path string) string { return strings.TrimPrefix(filepath.Dir(path), root+"/") }

// testFiles returns the texts of the test files of all tiers, by their paths.
func testFiles(t *testing.T) map[string]string {
	t.Helper()
	texts := map[string]string{}
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && slices.Contains([]string{".git", "bank", "bin", "data", "dist", "results"}, path) {
			return fs.SkipDir
		}
		if strings.HasSuffix(path, "_test.go") {
			texts[path] = readPage(t, path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return texts
}

// longOnly is the call that leaves a test to `make test-long`. It is split, so that this file does not count as a caller.
const longOnly = "long." + "Only("

// Anywhere else, the call would skip a test that neither .ci/long-tests nor the check of rules and invariants knows.
func TestATestLeavesCIOnlyByItsFirstStatement(t *testing.T) {
	first := regexp.MustCompile(`(?m)^func Test\w+\(t \*testing\.T\) {\n\t` + regexp.QuoteMeta(longOnly) + `t\)$`)
	sampled := regexp.MustCompile(`^//go:build (.* )?(system|browser|strict|benchmarks|simulator|codegen|install)\n`)
	for path, text := range testFiles(t) {
		if strings.Count(text, longOnly) != len(first.FindAllString(text, -1)) {
			t.Errorf("%s calls %st) elsewhere than as the first statement of a test", path, longOnly)
		}
		if strings.Contains(text, longOnly) && !sampled.MatchString(text) {
			t.Errorf("%s calls %st), but its tier runs without -short; the tiers with processes and the simulator have it", path, longOnly)
		}
	}
	if strings.Contains(readPage(t, "Makefile"), "-skip") {
		t.Errorf("the Makefile skips tests by name; begin them with %st) instead", longOnly)
	}
}

// After a package has moved, its old name would quietly put its tests back into `make test`.
func TestTheLabsPackagesInTheMakefileExist(t *testing.T) {
	for _, pattern := range makeVariable(t, "LAB") {
		if _, err := os.Stat(filepath.Join(root, strings.TrimSuffix(pattern, "%"))); err != nil {
			t.Errorf("the Makefile's LAB names %s: %v", pattern, err)
		}
	}
}

// A test with a misspelt tag would never run.
func TestEveryBuildTagOfATestIsATier(t *testing.T) {
	find := func(pattern string, path ...string) []string {
		text, err := os.ReadFile(filepath.Join(path...))
		if err != nil {
			t.Fatal(err)
		}
		return regexp.MustCompile(pattern).FindStringSubmatch(string(text))
	}
	tiers := append(strings.Split(makeVariable(t, "TAGS")[0], ","), "race", "!race")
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
	withoutOwnTests := []string{"unit-build", "race-build", "system", "processes", "calculations", "chaos-samples"}
	partOf := map[string]string{"unit": "test", "smoke": "test", "format": "check", "lint": "check"}
	for _, target := range words(`\t\$\(call stage,(.*)\)`, "Makefile") {
		if !slices.Contains(withoutOwnTests, target) && !slices.Contains(hosted, cmp.Or(partOf[target], target)) {
			t.Errorf("`make test-all` makes %s; add it to .github/workflows/ci.yml", target)
		}
	}
}
