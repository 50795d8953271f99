package benchmark

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const (
	cgroupRoot = "/sys/fs/cgroup"
	// quotaPeriodMicros is short, so that a node with a small share is slow rather than paused for long.
	quotaPeriodMicros = 20_000
)

// cgroup is a control group, of version 1 or 2, whose processes share a quota of processor time.
type cgroup struct {
	dir string
}

// cgroupParent is a control group in which new ones can have a quota.
type cgroupParent struct {
	dir      string
	version1 bool
}

// findCgroupParent returns the nearest such group at or above this process's. own is the text of /proc/self/cgroup.
func findCgroupParent(own, root string) (cgroupParent, error) {
	for line := range strings.Lines(own) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) != 3 {
			continue
		}
		controllers, group := fields[1], path.Clean("/"+fields[2])
		version1 := slices.Contains(strings.Split(controllers, ","), "cpu")
		if !version1 && controllers != "" {
			continue
		}
		// In a container the path may be that of the host, and only the group itself is mounted.
		for ; ; group = path.Dir(group) {
			parent := cgroupParent{dir: filepath.Join(root, controllers, group), version1: version1}
			if parent.hasQuotas() {
				return parent, nil
			}
			if group == "/" {
				break
			}
		}
	}
	return cgroupParent{}, fmt.Errorf("no control group in %s offers the controller cpu", root)
}

func (p cgroupParent) hasQuotas() bool {
	if p.version1 {
		_, err := os.Stat(filepath.Join(p.dir, "cpu.cfs_quota_us"))
		return err == nil
	}
	enabled, _ := os.ReadFile(filepath.Join(p.dir, "cgroup.subtree_control"))
	return slices.Contains(strings.Fields(string(enabled)), "cpu")
}

// newCgroup creates a control group with a percentage of one processor.
func newCgroup(percent int) (*cgroup, error) {
	own, _ := os.ReadFile("/proc/self/cgroup") // other systems have none
	parent, err := findCgroupParent(string(own), cgroupRoot)
	var group *cgroup
	if err == nil {
		group, err = parent.create(percent)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot give each node a share of a processor: %w; this needs Linux with writable control groups of version 1 or 2, "+
			"so run it as root, and not in an unprivileged container", err)
	}
	return group, nil
}

func (p cgroupParent) create(percent int) (*cgroup, error) {
	dir, err := os.MkdirTemp(p.dir, "netbank-bench-")
	if err != nil {
		return nil, err
	}
	group := &cgroup{dir: dir}
	period := strconv.Itoa(quotaPeriodMicros)
	quota := strconv.Itoa(quotaPeriodMicros * percent / 100)
	if p.version1 {
		err = errors.Join(group.write("cpu.cfs_period_us", period), group.write("cpu.cfs_quota_us", quota))
	} else {
		err = group.write("cpu.max", quota+" "+period)
	}
	if err != nil {
		group.remove()
		return nil, err
	}
	return group, nil
}

func (g *cgroup) write(name, text string) error {
	return os.WriteFile(filepath.Join(g.dir, name), []byte(text), 0o600)
}

// processes returns the ids of the processes in the group.
func (g *cgroup) processes() (pids []int) {
	text, _ := os.ReadFile(filepath.Join(g.dir, "cgroup.procs")) // an unreadable group has none, and callers notice that
	for field := range strings.FieldsSeq(string(text)) {
		pid, _ := strconv.Atoi(field)
		pids = append(pids, pid)
	}
	return pids
}

// remove fails while the group has a process. An empty group that stays does no harm.
func (g *cgroup) remove() { _ = os.Remove(g.dir) }
