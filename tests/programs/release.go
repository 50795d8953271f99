package programs

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// PreviousRelease is the only release from which a running cluster is upgraded.
const PreviousRelease = "0.7.0"

// Previous returns the path of netbank of PreviousRelease. Unless `make system` has built it, it is built now.
func Previous(t testing.TB) string {
	t.Helper()
	name := "netbank-" + PreviousRelease
	if dir := os.Getenv(built); dir != "" {
		if path, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
			return path
		}
	}
	module, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		t.Fatalf("go env GOMOD: %v", err)
	}
	script, path := filepath.Join(filepath.Dir(strings.TrimSpace(string(module))), ".ci", "build-release"), filepath.Join(t.TempDir(), name)
	if out, err := exec.Command(script, PreviousRelease, path).CombinedOutput(); err != nil {
		t.Fatalf("building netbank %s: %v\n%s", PreviousRelease, err, out)
	}
	return path
}
