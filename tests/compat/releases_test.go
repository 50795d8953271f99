//go:build compat

package compat

import (
	"archive/zip"
	"bytes"
	"flag"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"netbank/tests/programs"
)

const root = "../.."

var (
	record = flag.String("record", "", "write the fixtures of this `version` instead of testing; see testdata/README.md")
	source = flag.String("source", root, "with -record: `directory` in which that version is checked out")
)

func TestMain(m *testing.M) { os.Exit(programs.Test(m)) }

// forEachRelease runs a subtest with the absolute path of each release's fixtures. With -record, it has write create
// those of that version instead.
func forEachRelease(t *testing.T, write, test func(t *testing.T, fixtures string)) {
	t.Helper()
	forReleases(t, "[0-9]*", write, test)
}

// forPreviousRelease is forEachRelease for the interfaces, which are compared with one release only.
func forPreviousRelease(t *testing.T, write, test func(t *testing.T, fixtures string)) {
	t.Helper()
	forReleases(t, programs.PreviousRelease, write, test)
}

func forReleases(t *testing.T, pattern string, write, test func(t *testing.T, fixtures string)) {
	t.Helper()
	testdata, err := filepath.Abs("testdata")
	check(t, err)
	if *record != "" {
		dir := filepath.Join(testdata, *record)
		check(t, os.MkdirAll(dir, 0o755))
		write(t, dir)
		return
	}
	dirs, err := filepath.Glob(filepath.Join(testdata, pattern))
	if err != nil || len(dirs) == 0 {
		t.Fatalf("testdata has no release %s (%v)", pattern, err)
	}
	for _, dir := range dirs {
		t.Run(filepath.Base(dir), func(t *testing.T) { test(t, dir) })
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// output runs a program in a directory and returns its standard output.
func output(t *testing.T, dir, program string, args ...string) []byte {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, &stderr)
	}
	return out
}

// missing returns the lines of a release that are not among the current ones. Most fixtures are such lines, one for
// each thing that users may rely on, so that additions pass.
func missing(released, current []string) []string {
	have := make(map[string]bool, len(current))
	for _, line := range current {
		have[line] = true
	}
	return slices.DeleteFunc(slices.Clone(released), func(line string) bool { return have[line] })
}

func reportMissing(t *testing.T, released, current []string) {
	t.Helper()
	const shownMax = 30
	lost := missing(released, current)
	if len(lost) > 0 {
		t.Errorf("%d of the release's %d lines are gone or changed:\n%s", len(lost), len(released), strings.Join(lost[:min(len(lost), shownMax)], "\n"))
	}
}

func readLines(t *testing.T, dir, name string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, name))
	check(t, err)
	if len(text) == 0 {
		t.Fatalf("%s is empty", name)
	}
	return strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
}

func writeLines(t *testing.T, dir, name string, lines []string) {
	t.Helper()
	lines = slices.Compact(slices.Sorted(slices.Values(lines)))
	check(t, os.WriteFile(filepath.Join(dir, name), []byte(strings.Join(lines, "\n")+"\n"), 0o644))
}

func writeZip(t *testing.T, dir, name string, files fs.FS) {
	t.Helper()
	var packed bytes.Buffer
	w := zip.NewWriter(&packed)
	check(t, w.AddFS(files))
	check(t, w.Close())
	check(t, os.WriteFile(filepath.Join(dir, name), packed.Bytes(), 0o644))
}

// unzip unpacks a fixture into a temporary directory.
func unzip(t *testing.T, dir, name string) string {
	t.Helper()
	files, err := zip.OpenReader(filepath.Join(dir, name))
	check(t, err)
	defer files.Close()
	into := t.TempDir()
	check(t, os.CopyFS(into, files))
	return into
}
