package host

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"netbank/cluster/scaling/expansion"
)

// cgroupRoot is where Linux mounts control groups, version 2.
const cgroupRoot = "/sys/fs/cgroup"

// ReadCPU sets how much processor time this process has used and may use. The hashing process is not included: it
// uses only idle time, and the password pool reports how busy it is. If it uses up a container's share, the control
// group is throttled, which is included.
func ReadCPU(r *expansion.Reading, group string) {
	if used, ok := OwnCPUTime(); ok {
		r.Processor, r.Processors = used, float64(processors.Load())
	}
	if group == "" {
		return
	}
	if text, err := os.ReadFile(filepath.Join(group, "cpu.max")); err == nil {
		if share, ok := parseCPUMax(string(text)); ok {
			r.Processors = min(r.Processors, share)
		}
	}
	if text, err := os.ReadFile(filepath.Join(group, "cpu.stat")); err == nil {
		r.Periods, r.Throttled = parseCPUStat(string(text))
	}
}

// OwnCPUTime returns how much processor time this process has used.
func OwnCPUTime() (used time.Duration, ok bool) {
	var u syscall.Rusage
	err := syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()), err == nil
}

// cgroupOf returns the directory of this process's control group, given the text of /proc/self/cgroup; empty: there is
// none of version 2.
func cgroupOf(of, root string) string {
	for line := range strings.Lines(of) {
		path, ok := strings.CutPrefix(strings.TrimSpace(line), "0::")
		if !ok {
			continue
		}
		// In a container the path may be that of the host, and only the group itself is mounted.
		for _, dir := range []string{filepath.Join(root, filepath.Clean("/"+path)), root} {
			if _, err := os.Stat(filepath.Join(dir, "cpu.stat")); err == nil {
				return dir
			}
		}
	}
	return ""
}

// OwnCgroup returns the directory of this process's control group; empty: there is none.
func OwnCgroup() string {
	text, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return ""
	}
	return cgroupOf(string(text), cgroupRoot)
}

// parseCPUMax parses cpu.max: microseconds per period, or max. It returns false if there is no limit.
func parseCPUMax(text string) (processors float64, ok bool) {
	most, period, _ := strings.Cut(strings.TrimSpace(text), " ")
	a, err := strconv.ParseUint(most, 10, 63)
	b, errPeriod := strconv.ParseUint(period, 10, 63)
	if err != nil || errPeriod != nil || a == 0 || b == 0 {
		return 0, false
	}
	return float64(a) / float64(b), true
}

// parseCPUStat parses cpu.stat: the number of periods in which the group ran, and in which it was throttled.
func parseCPUStat(text string) (periods, throttled uint64) {
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		n, err := strconv.ParseUint(value, 10, 64)
		if err != nil {
			continue
		}
		switch name {
		case "nr_periods":
			periods = n
		case "nr_throttled":
			throttled = n
		}
	}
	return periods, throttled
}
