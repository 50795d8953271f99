package host

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"netbank/internal/ticks"
)

const (
	// inSystemCalls is how many threads of a busy node are in system calls at any time: the journal's syncs, the state's
	// writes, sockets. Go counts them among those that run, and gives their processors to others only after 20 µs to 10 ms.
	// Meanwhile customers wait although a processor is free (docs/internals/admission.md#tuning-notes).
	inSystemCalls = 4
	// processorsPollEvery is how often a node checks whether it may use more or fewer processors than before.
	processorsPollEvery = 5 * time.Second
)

// processors is the number of processors that this process may use. Hashing, handshakes and other pure computing are
// sized by it.
var processors = func() *atomic.Int64 {
	n := new(atomic.Int64)
	n.Store(int64(runtime.GOMAXPROCS(0)))
	return n
}()

// Processors returns the number of processors that this process may use.
func Processors() int { return int(processors.Load()) }

// threads is locked while GOMAXPROCS is changed: a process may have several nodes.
var threads sync.Mutex

// raiseGOMAXPROCS lets Go run inSystemCalls more threads than there are processors, and counts the processors again. It
// does nothing if GOMAXPROCS is set.
func raiseGOMAXPROCS() {
	if os.Getenv("GOMAXPROCS") != "" {
		return
	}
	threads.Lock()
	defer threads.Unlock()
	runtime.SetDefaultGOMAXPROCS() // Go stops tracking the processors once GOMAXPROCS was changed
	n := runtime.GOMAXPROCS(0)
	processors.Store(int64(n))
	runtime.GOMAXPROCS(n + inSystemCalls)
}

// WatchProcessors adapts the node to its processors until ctx is done. Their number changes when an operator gives a
// running container or virtual machine more of them, which is the fastest way to more capacity.
func WatchProcessors(ctx context.Context, logger *slog.Logger, resize ...func(processors int)) {
	onChange(ctx, shareOfProcessors(OwnCgroup()), func() {
		before := processors.Load()
		raiseGOMAXPROCS()
		n := int(processors.Load())
		for _, f := range resize {
			f(n)
		}
		if int64(n) != before {
			logger.Info("bank: the number of processors has changed", "processors", n, "before", before)
		}
	})
}

// onChange calls changed at once, and whenever share says something else than before, until ctx is done.
func onChange(ctx context.Context, share func() string, changed func()) {
	last := share()
	changed()
	for range ticks.Every(ctx.Done(), processorsPollEvery) {
		if now := share(); now != last {
			last = now
			changed()
		}
	}
}

// shareOfProcessors returns a function that reads everything on which the number of processors depends: those of the
// machine, those on which this process may run, and the limit of its control group. To ask Go for the number would stop
// all goroutines each time.
func shareOfProcessors(group string) func() string {
	return func() string {
		online, _ := os.ReadFile("/sys/devices/system/cpu/online")
		most, _ := os.ReadFile(filepath.Join(group, "cpu.max"))
		status, _ := os.ReadFile("/proc/self/status")
		_, allowed, _ := strings.Cut(string(status), "Cpus_allowed:")
		allowed, _, _ = strings.Cut(allowed, "\n")
		return string(online) + string(most) + allowed
	}
}
