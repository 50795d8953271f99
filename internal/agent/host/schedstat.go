package host

import (
	"time"

	"github.com/prometheus/procfs"
)

// SchedStat says how the kernel has treated the threads of a process since they were started.
type SchedStat struct {
	Ran    time.Duration
	Waited time.Duration // for a processor
}

// SchedStatOf returns the schedule of a process, or the zero value if the kernel does not tell it.
func SchedStatOf(process int) (s SchedStat) {
	threads, _ := procfs.AllThreads(process) // none after an error
	for _, thread := range threads {
		if t, err := thread.Schedstat(); err == nil { // the thread may have ended
			s.Ran += time.Duration(t.RunningNanoseconds)
			s.Waited += time.Duration(t.WaitingNanoseconds)
		}
	}
	return s
}
