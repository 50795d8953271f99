package derive

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// Nice is the priority of the hashing process: the lowest of the ordinary ones. A busy process with the normal priority
// gets 68 times as much processor time. But hashing does not starve, as it would with SCHED_IDLE.
const Nice = 19

// secondNicer is by how much the second process of a Pair is nicer than the bank. It gets 44 % of a processor that it
// shares with a busy process of the bank's priority.
const secondNicer = 1

// cpuTime returns the processor time that a process has used; 0 is this one.
func cpuTime(pid int) (time.Duration, bool) {
	var t unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|2), &t) // the id that clock_getcpuclockid(3) returns
	return time.Duration(t.Nano()), err == nil
}

// lowerPriority sets all threads of this process to the same priority, because on Linux each thread has its own priority. A new
// thread inherits the priority of the thread that creates it. So lowerPriority repeats until no thread has to be
// changed.
func lowerPriority() error {
	nice := Nice
	if os.Getenv(secondVariable) != "" {
		now, err := unix.Getpriority(unix.PRIO_PROCESS, 0)
		if err != nil {
			return fmt.Errorf("derive: %w", err)
		}
		nice = min(20-now+secondNicer, Nice)
	}
	for changed := true; changed; {
		changed = false
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return fmt.Errorf("derive: %w", err)
		}
		for _, t := range threads {
			id, err := strconv.Atoi(t.Name())
			if err != nil {
				return fmt.Errorf("derive: thread %q: %w", t.Name(), err)
			}
			now, err := unix.Getpriority(unix.PRIO_PROCESS, id)
			if errors.Is(err, unix.ESRCH) || err == nil && 20-now == nice { // the system call gives 20 - nice
				continue
			}
			if err == nil {
				err = unix.Setpriority(unix.PRIO_PROCESS, id, nice)
			}
			if err != nil && !errors.Is(err, unix.ESRCH) {
				return fmt.Errorf("derive: priority of thread %d: %w", id, err)
			}
			changed = true
		}
	}
	return nil
}
