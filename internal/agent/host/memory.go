package host

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"strings"
	"time"

	"netbank/internal/agent/ticks"
)

// Limits of the heap. By default Go lets the heap grow to twice the live size. Then 15,000 unauthenticated clients who hold
// connections open (about 17 KiB each) would cost twice their memory, and as much again for what their time-outs leave
// behind. And a small heap would be collected every few seconds, which is when customers wait longest.
const (
	// MemoryLimit applies while there is little live data. Nothing is collected until it is reached.
	MemoryLimit = 320 << 20
	// memoryHeadroom is how much the limit exceeds live data at least. With less, the collector runs all the time, and
	// every request has to help it.
	memoryHeadroom = 96 << 20
	// memoryLive is the size up to which live data counts as little. A larger heap grows by memoryGrowth.
	memoryLive = 288 << 20
	// memoryGrowth is half of Go's default, in percent. Most of a large heap is tables without pointers, which cost the
	// collector little.
	memoryGrowth = 50
	memoryAdjust = 500 * time.Millisecond
)

// memoryLimit returns Go's soft memory limit in bytes, and how much the heap may grow between two collections, in
// percent (-1: without end), for so many bytes of liveMemory.
func memoryLimit(live uint64) (limit int64, growth int) {
	if live <= memoryLive {
		return max(MemoryLimit, int64(live)+memoryHeadroom), -1
	}
	return math.MaxInt64, memoryGrowth
}

// liveMemory returns all that counts against Go's limit and that a collection would not free. In a rush, the stacks of waiting
// requests and the gaps between live objects are more than these objects.
func liveMemory() uint64 {
	s := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(s)
	total, released, free, objects, live := s[0].Value.Uint64(), s[1].Value.Uint64(), s[2].Value.Uint64(), s[3].Value.Uint64(), s[4].Value.Uint64()
	return total - released - free - objects + live
}

// BoundMemory updates Go's soft memory limit and how often it collects until ctx is done. It changes nothing if
// GOMEMLIMIT is set, and only the limit if GOGC is.
func BoundMemory(ctx context.Context) {
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	for range ticks.NowAndEvery(ctx, memoryAdjust) {
		limit, growth := memoryLimit(liveMemory())
		debug.SetMemoryLimit(limit)
		if os.Getenv("GOGC") == "" {
			debug.SetGCPercent(growth)
		}
	}
}

// Memory returns the bytes of memory that this process may use; 0: not known.
func Memory() int64 { return machineMemory("/proc/meminfo", OwnCgroup()) }

// machineMemory returns the bytes of memory of the machine, or the limit of the control group or of one above it if that is
// less. It returns 0 if it cannot tell.
func machineMemory(meminfo, group string) (bytes int64) {
	text, _ := os.ReadFile(meminfo)
	if _, err := fmt.Sscanf(string(text), "MemTotal: %d kB", &bytes); err != nil {
		return 0
	}
	bytes <<= 10
	for ; len(group) > 1; group = filepath.Dir(group) {
		text, _ := os.ReadFile(filepath.Join(group, "memory.max"))
		if most, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil {
			bytes = min(bytes, most)
		}
	}
	return bytes
}
