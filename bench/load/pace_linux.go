package load

import (
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// newPace returns a pace that waits by nanosleep on a thread of its own. While a process is idle, the runtime's timers
// are accurate only to a millisecond, which is more than many of the measured latencies.
func newPace() pace {
	// A clock without a monotonic reading, as that of testing/synctest, is not the kernel's: nanosleep would not advance it.
	if now := time.Now(); now == now.Round(0) {
		return timers{}
	}
	return nanosleep{}
}

type nanosleep struct{}

// urgent is the nice value of the pacer's thread, if the process may set it. The thread needs little time, but at once,
// on processors that the server keeps busy.
const urgent = -10

// begin keeps the thread, and asks the kernel not to delay its wake-ups in order to join them with others (by default
// up to 50 µs; prctl(2)).
func (nanosleep) begin() {
	runtime.LockOSThread()
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, 1_000, 0, 0, 0)
	_ = unix.Setpriority(unix.PRIO_PROCESS, 0, urgent)
}

func (nanosleep) sleep(d time.Duration) {
	until := time.Now().Add(d)
	for d > 0 {
		t := syscall.NsecToTimespec(int64(d))
		if err := syscall.Nanosleep(&t, nil); err == nil {
			return
		}
		d = time.Until(until) // a signal has interrupted the sleep
	}
}

func (nanosleep) end() {
	_ = unix.Setpriority(unix.PRIO_PROCESS, 0, 0)
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, 0, 0, 0, 0) // back to the default
	runtime.UnlockOSThread()
}
