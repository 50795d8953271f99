package host

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// SchedStat says how the kernel has treated the threads of a process since they were started.
type SchedStat struct {
	Ran    time.Duration
	Waited time.Duration // for a processor
}

// SchedStatOf returns the schedule of a process, or the zero value if the kernel does not tell it.
func SchedStatOf(process int) (s SchedStat) {
	threads, _ := filepath.Glob("/proc/" + strconv.Itoa(process) + "/task/*/schedstat")
	for _, thread := range threads {
		if text, err := os.ReadFile(thread); err == nil {
			t := parseSchedStat(string(text))
			s.Ran, s.Waited = s.Ran+t.Ran, s.Waited+t.Waited
		}
	}
	return s
}

// parseSchedStat parses a thread's schedstat, whose first two numbers are nanoseconds (Documentation/scheduler/sched-stats.rst
// in the kernel's source).
func parseSchedStat(text string) SchedStat {
	fields := strings.Fields(text)
	if len(fields) < 2 {
		return SchedStat{}
	}
	ran, errRan := strconv.ParseInt(fields[0], 10, 64)
	waited, errWaited := strconv.ParseInt(fields[1], 10, 64)
	if errRan != nil || errWaited != nil {
		return SchedStat{}
	}
	return SchedStat{time.Duration(ran), time.Duration(waited)}
}
