package staging

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"netbank/bench/demo"
)

// writing returns a function that writes files, each with its own name as the content.
func writing(names ...string) func(dir string) error {
	return func(dir string) (err error) {
		for _, name := range names {
			err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(name), 0o600))
		}
		return err
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func claim(t *testing.T, dir string) *outFolder {
	t.Helper()
	out, err := claimOutFolder(dir)
	must(t, err)
	return out
}

func wantFiles(t *testing.T, dir string, want ...string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	must(t, err)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	if !slices.Equal(names, want) {
		t.Errorf("the folder has %q; want %q", names, want)
	}
}

func TestOutFolder_RefusesWhatIsSomebodyElses(t *testing.T) {
	f := func(dir, want string) {
		t.Helper()
		if _, err := claimOutFolder(dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %q", err, want)
		}
	}
	bank := t.TempDir()
	must(t, writing(demo.Name)(bank))
	f(bank, `such as "demo.json"`)
	f(filepath.Join(bank, demo.Name), "not a directory")
	wantFiles(t, bank, demo.Name)

	busy := t.TempDir()
	out := claim(t, busy)
	defer out.release()
	must(t, out.fill(writing("key")))
	f(busy, "another run")
	wantFiles(t, busy, manifestName, "key")
}

func TestOutFolder_IsPrivate_AndGoesOnlyIfTheRunMadeIt(t *testing.T) {
	parent := t.TempDir()
	must(t, os.Mkdir(filepath.Join(parent, "given"), 0o755))
	for _, name := range []string{"given", "new"} {
		out := claim(t, filepath.Join(parent, name))
		must(t, out.fill(writing("key")))
		if info, err := os.Stat(out.dir); err != nil || info.Mode().Perm() != 0o700 {
			t.Errorf("the %s folder: %v, %v", name, info, err)
		}
		must(t, out.release())
	}
	wantFiles(t, parent, "given")
	wantFiles(t, filepath.Join(parent, "given"))
}

func TestOutFolder_ResultsOutliveRuns_AndAKilledRunsSecretsDoNot(t *testing.T) {
	dir := t.TempDir()
	killed := claim(t, dir)
	must(t, killed.fill(writing("key", "old")))
	must(t, errors.Join(writing("results.csv")(dir), os.Mkdir(killed.path(draftName), 0o700), killed.manifest.Close()))

	next := claim(t, dir)
	must(t, next.fill(writing("key")))
	wantFiles(t, dir, manifestName, "key", "results.csv")
	must(t, next.release())
	wantFiles(t, dir, manifestName, "results.csv")

	must(t, writing("key")(dir)) // the tester's own
	last := claim(t, dir)
	if err := last.fill(writing("key")); err == nil || !strings.Contains(err.Error(), "would overwrite") {
		t.Errorf("a namesake: %v", err)
	}
	must(t, last.release())
	wantFiles(t, dir, manifestName, "key", "results.csv")
}

func TestOutFolder_ManifestReachesNothingOutside(t *testing.T) {
	parent := t.TempDir()
	dir := filepath.Join(parent, "load")
	must(t, errors.Join(os.Mkdir(dir, 0o700), writing("notes", "load/results.csv")(parent)))
	must(t, os.WriteFile(filepath.Join(dir, manifestName), []byte("../notes\n.\n"), 0o600))
	must(t, claim(t, dir).release())
	wantFiles(t, parent, "load", "notes")
	wantFiles(t, dir, manifestName, "results.csv")
}

func TestOutFolder_AForgottenRunEndsByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := claim(t, t.TempDir())
		defer out.release()
		began := time.Now()
		if err := out.keep(t.Context(), writing("key")); err != nil || time.Since(began) != keepMax {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}
