//go:build external

package chaos

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// The script planted must still be able to apply its patches. Even an edited comment can prevent that.
func TestPlantedBugsFitTheCode(t *testing.T) {
	patches, err := filepath.Glob("testdata/planted/*.patch")
	if err != nil || len(patches) == 0 {
		t.Fatalf("no patches in testdata/planted: %v", err)
	}
	for _, patch := range patches {
		check := exec.Command("git", "apply", "--check", "-C1", "--recount", "internal/lab/chaos/"+patch)
		check.Dir = "../../.."
		if said, err := check.CombinedOutput(); err != nil {
			t.Errorf("%s does not fit the code any more; write it anew: %v\n%s", patch, err, said)
		}
	}
}
