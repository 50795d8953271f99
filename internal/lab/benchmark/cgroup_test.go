package benchmark

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// cgroupTree returns a directory with these files, as the kernel would show them.
func cgroupTree(t *testing.T, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	for name, text := range files {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestCgroup_GetsItsQuotaInTheNearestGroupThatOffersOne(t *testing.T) {
	f := func(own string, files map[string]string, wantParent string, want map[string]string) {
		t.Helper()
		root := cgroupTree(t, files)
		parent, err := findCgroupParent(own, root)
		if err != nil || parent.dir != filepath.Join(root, wantParent) {
			t.Fatalf("%q: %+v, %v", own, parent, err)
		}
		group, err := parent.create(40)
		if err != nil {
			t.Fatal(err)
		}
		for name, text := range want {
			if got, err := os.ReadFile(filepath.Join(group.dir, name)); string(got) != text {
				t.Errorf("%q: %s is %q, want %q: %v", own, name, got, text, err)
			}
		}
	}
	version1 := map[string]string{"cpu.cfs_quota_us": "8000", "cpu.cfs_period_us": "20000"}
	version2 := map[string]string{"cpu.max": "8000 20000"}
	f("3:cpuset:/\n2:cpu,cpuacct:/user.slice\n0::/\n", map[string]string{"cpu,cpuacct/user.slice/cpu.cfs_quota_us": "-1"}, "cpu,cpuacct/user.slice", version1)
	f("1:cpu:/docker/1f\n", map[string]string{"cpu/cpu.cfs_quota_us": "-1"}, "cpu", version1) // a container sees only its own group
	f("0::/\n", map[string]string{"cgroup.subtree_control": "cpu memory\n"}, "", version2)
	f("0::/user.slice/session-1.scope\n", map[string]string{
		"cgroup.subtree_control":                            "cpu\n",
		"user.slice/cgroup.subtree_control":                 "cpuset cpu io\n",
		"user.slice/session-1.scope/cgroup.subtree_control": "\n",
	}, "user.slice", version2)
}

func TestCgroup_IsRefusedWithoutTheControllerCPU(t *testing.T) {
	f := func(own string, files map[string]string) {
		t.Helper()
		if parent, err := findCgroupParent(own, cgroupTree(t, files)); err == nil || !strings.Contains(err.Error(), "controller cpu") {
			t.Errorf("%q: %+v, %v", own, parent, err)
		}
	}
	f("", nil)
	f("0::/\n", map[string]string{"cgroup.subtree_control": "cpuset memory\n"})
	f("2:cpuacct:/\n1:cpuset:/\n", map[string]string{"cpu/cpu.cfs_quota_us": "-1"})
}
