package repository

import (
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
