// Package programs gives tests the real programs: netbank, netbank-lab beside it, and the test host.
package programs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"netbank/internal/lab/harness"
)

// built names an environment variable with the directory of programs that are up to date, as `make system` sets it.
const built = "NETBANK_PROGRAMS"

// Bank and Lab are the paths of netbank and netbank-lab while Test runs.
var Bank, Lab string

// Test runs the tests of a package with programs built from the code as it is, and returns the exit code.
func Test(m *testing.M) int {
	scratch, err := os.MkdirTemp("", "netbank-programs")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(scratch)
	dir := os.Getenv(built)
	if dir == "" {
		if err := build(scratch, "netbank/cmd/netbank", "netbank/cmd/netbank-lab"); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		dir = scratch
	}
	Bank, Lab = filepath.Join(dir, "netbank"), filepath.Join(dir, "netbank-lab")
	// A bank hashes passwords at the lowest priority. Its sign-ins would wait for every other test on the machine.
	if err := os.Setenv("NETBANK_LAB_SAME_PRIORITY", "true"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	sharedHost = lazyHost(dir, scratch)
	return m.Run()
}

// Start starts a program, which is killed when the test ends. If it has no log, a failed test shows the end of its output.
func Start(t testing.TB, c harness.Command) *harness.Process {
	t.Helper()
	if c.Log == "" {
		c.Log = filepath.Join(t.TempDir(), filepath.Base(c.Program)+".log")
		t.Cleanup(func() {
			if text, _ := os.ReadFile(c.Log); t.Failed() {
				t.Logf("the output of %s %s ends with:\n%s", c.Name(), c.Args[0], text[max(0, len(text)-4000):])
			}
		})
	}
	p, err := harness.Start(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	return p
}

func build(dir string, packages ...string) error {
	cmd := exec.Command("go", append([]string{"build", "-o", dir + string(filepath.Separator)}, packages...)...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building %v: %w\n%s", packages, err, out)
	}
	return nil
}
