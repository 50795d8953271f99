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

	"netbank/internal/ticks"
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
	// memoryHeadroomMin is the same when the node's Memory is nearly used up: a busy collector is better than being killed.
	memoryHeadroomMin = 32 << 20
	// memoryLive is the size up to which live data counts as little. A larger heap grows by memoryGrowth.
	memoryLive = 288 << 20
	// memoryGrowth is half of Go's default, in percent. Most of a large heap is tables without pointers, which cost the
	// collector little.
	memoryGrowth = 50
	memoryAdjust = 500 * time.Millisecond
)

// heapTarget returns MemoryLimit, or half of the node's Memory if that is less.
func heapTarget(memory int64) int64 {
	if memory == 0 {
		return MemoryLimit
	}
	return min(MemoryLimit, memory/2)
}

// HashMemory returns how many bytes of a node's Memory the password hashes may use at once: a sixth of what the heap's
// target leaves. Garbage can double that, and a second hashing process can double it again. It returns 0 for 0.
func HashMemory(memory int64) int64 { return max(memory-heapTarget(memory), 0) / 6 }

// memoryLimit returns Go's soft memory limit in bytes, and how much the heap may grow between two collections, in
// percent (-1: without end), for so many bytes of liveMemory and of the node's Memory.
func memoryLimit(live uint64, memory int64) (limit int64, growth int) {
	ceiling := int64(math.MaxInt64)
	if memory > 0 { // a tenth is left for what Go does not count, such as sockets' buffers
		ceiling = max(memory-memory/10-HashMemory(memory), int64(live)+memoryHeadroomMin)
	}
	if live <= memoryLive {
		return min(max(heapTarget(memory), int64(live)+memoryHeadroom), ceiling), -1
	}
	return ceiling, memoryGrowth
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
	memory := Memory()
	for range ticks.NowAndEvery(ctx.Done(), memoryAdjust) {
		limit, growth := memoryLimit(liveMemory(), memory)
		debug.SetMemoryLimit(limit)
		if os.Getenv("GOGC") == "" {
			debug.SetGCPercent(growth)
		}
	}
}

// Memory returns the bytes of memory that this process may use; 0: not known.
func Memory() int64 {
	groups, _ := os.ReadFile("/proc/self/cgroup")
	return machineMemory("/proc/meminfo", memoryCgroupOf(string(groups), cgroupRoot))
}

// memoryCgroupOf is like cgroupOf, but prefers a memory controller of version 1. In a container that directory may not
// exist; the limit is then in one above it.
func memoryCgroupOf(of, root string) string {
	for line := range strings.Lines(of) {
		if _, path, ok := strings.Cut(strings.TrimSpace(line), ":memory:"); ok {
			return filepath.Join(root, "memory", filepath.Clean("/"+path))
		}
	}
	return cgroupOf(of, root)
}

// machineMemory returns the bytes of memory of the machine, or the lowest limit of the control group or of one above it if that is
// less. It returns 0 if it cannot tell.
func machineMemory(meminfo, group string) (bytes int64) {
	text, _ := os.ReadFile(meminfo)
	if _, err := fmt.Sscanf(string(text), "MemTotal: %d kB", &bytes); err != nil {
		return 0
	}
	bytes <<= 10
	for ; len(group) > 1; group = filepath.Dir(group) {
		for _, name := range []string{"memory.max", "memory.high", "memory.limit_in_bytes"} { // the last is of version 1
			text, _ := os.ReadFile(filepath.Join(group, name))
			if most, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil {
				bytes = min(bytes, most)
			}
		}
	}
	return bytes
}
