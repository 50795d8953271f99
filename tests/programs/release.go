package programs

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Released returns the path of netbank of a release, such as 0.1.0. Unless `make system` has built it, it is built now.
func Released(t testing.TB, version string) string {
	t.Helper()
	name := "netbank-" + version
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
	if out, err := exec.Command(script, version, path).CombinedOutput(); err != nil {
		t.Fatalf("building netbank %s: %v\n%s", version, err, out)
	}
	return path
}
