package host

import (
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"testing"
	"testing/synctest"
)

func TestEverythingIsBounded_MemoryWhileLittleIsLive(t *testing.T) {
	f := func(live uint64, limit int64, growth int) {
		t.Helper()
		if gotLimit, gotGrowth := memoryLimit(live, 0); gotLimit != limit || gotGrowth != growth {
			t.Errorf("with %d MiB live the limit is %d MiB and the growth %d %%, want %d and %d", live>>20, gotLimit>>20, gotGrowth, limit>>20, growth)
		}
	}
	f(0, MemoryLimit, -1)
	f(254<<20, 350<<20, -1)           // 15,000 strangers
	f(memoryLive, 384<<20, -1)        // a limit close to what is live would be as bad as one below it
	f(4<<30, math.MaxInt64, 50)       // a large journal is not collected without end
	f(MemoryLimit, math.MaxInt64, 50) // a limit below what is live would do that
}

func TestEverythingIsBounded_TheLimitIsInForceAndTheEnvironmentIsNotOverruled(t *testing.T) {
	before, growth := debug.SetMemoryLimit(-1), debug.SetGCPercent(100)
	defer debug.SetMemoryLimit(before)
	defer debug.SetGCPercent(growth)
	f := func(limitSet, growthSet string, limit int64, growth int) {
		t.Helper()
		t.Setenv("GOMEMLIMIT", limitSet)
		t.Setenv("GOGC", growthSet)
		debug.SetMemoryLimit(math.MaxInt64)
		debug.SetGCPercent(50)
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			go BoundMemory(ctx)
			synctest.Wait()
			cancel()
		})
		if gotLimit, gotGrowth := debug.SetMemoryLimit(-1), debug.SetGCPercent(100); gotLimit != limit || gotGrowth != growth {
			t.Errorf("with GOMEMLIMIT=%q and GOGC=%q the limit is %d and the growth %d, want %d and %d", limitSet, growthSet, gotLimit, gotGrowth, limit, growth)
		}
	}
	f("", "", MemoryLimit, -1)
	f("", "50", MemoryLimit, 50)
	f("1GiB", "", math.MaxInt64, 50)
}

func TestHeapAndHashes_FitIntoTheContainer(t *testing.T) {
	f := func(memoryMiB, heapMiB, hashMiB int64) {
		t.Helper()
		heap, _ := memoryLimit(0, memoryMiB<<20)
		if hashes := HashMemory(memoryMiB << 20); heap>>20 != heapMiB || hashes>>20 != hashMiB {
			t.Errorf("of %d MiB the heap gets %d and hashes %d, want %d and %d", memoryMiB, heap>>20, hashes>>20, heapMiB, hashMiB)
		}
	}
	f(0, 320, 0) // not known
	f(256, 128, 21)
	f(512, 256, 42)
	f(2048, 320, 288)
}

func TestEverythingIsBounded_ALargeHeapByTheNodesMemory(t *testing.T) {
	f := func(memoryMiB, liveMiB, limitMiB int64) {
		t.Helper()
		if limit, _ := memoryLimit(uint64(liveMiB)<<20, memoryMiB<<20); limit>>20 != limitMiB {
			t.Errorf("with %d of %d MiB live the limit is %d MiB, want %d", liveMiB, memoryMiB, limit>>20, limitMiB)
		}
	}
	f(1024, 700, 804) // growth by half would exceed the memory
	f(256, 170, 209)  // and so would the usual headroom
	f(1024, 900, 932) // never below what is live
	f(1024, 254, 350) // there is room
}

func TestMemory_IsTheLowerOfAGroupsTwoLimits(t *testing.T) {
	f := func(high, most string, want int64) {
		t.Helper()
		group := t.TempDir()
		for name, text := range map[string]string{"meminfo": "MemTotal: 8 kB", "memory.high": high, "memory.max": most} {
			if err := os.WriteFile(filepath.Join(group, name), []byte(text+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got := machineMemory(filepath.Join(group, "meminfo"), group); got != want {
			t.Errorf("memory.high %s, memory.max %s: %d bytes, want %d", high, most, got, want)
		}
	}
	f("1024", "2048", 1024)
	f("4096", "2048", 2048)
	f("max", "max", 8192)
}

// If stacks did not count, they would use up the headroom, and the node would do nothing but collect garbage.
func TestLiveMemory_CountsTheStacksOfWaitingRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for range 2000 {
			go func() {
				var frame [48 << 10]byte
				<-t.Context().Done()
				runtime.KeepAlive(&frame)
			}()
		}
		synctest.Wait()
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		if got := liveMemory(); m.StackInuse < memoryHeadroom || got < m.HeapAlloc+m.StackInuse {
			t.Errorf("%d MiB count as live, of %d MiB of objects and %d MiB of stacks", got>>20, m.HeapAlloc>>20, m.StackInuse>>20)
		}
	})
}

func TestMachineMemory_IsTheLeastOfTheMachineAndItsControlGroups(t *testing.T) {
	root := t.TempDir()
	for name, text := range map[string]string{
		"meminfo": "MemTotal:        8388608 kB\nMemFree: 1 kB\n", "open/memory.max": "max\n", "large/memory.max": "99999999999\n",
		"slice/memory.max": "1073741824\n", "slice/unit/memory.max": "max\n", "slice/unit/cpu.stat": "",
		"memory/memory.limit_in_bytes": "2147483648\n", "memory/unit/memory.limit_in_bytes": "536870912\n",
		"memory/open/memory.limit_in_bytes": "9223372036854771712\n",
	} {
		path := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	for group, want := range map[string]int64{"open": 8 << 30, "large": 8 << 30, "slice/unit": 1 << 30} {
		if got := machineMemory(filepath.Join(root, "meminfo"), filepath.Join(root, group)); got != want {
			t.Errorf("%s: %d bytes, want %d", group, got, want)
		}
	}
	for groups, want := range map[string]int64{
		"":                                 8 << 30,
		"0::/slice/unit\n":                 1 << 30,
		"4:memory:/unit\n0::/slice/unit\n": 512 << 20,
		"4:memory:/open\n":                 2 << 30,
		"5:cpu:/unit\n4:memory:/path/on/the/host\n": 2 << 30,
	} {
		if got := machineMemory(filepath.Join(root, "meminfo"), memoryCgroupOf(groups, root)); got != want {
			t.Errorf("%q: %d bytes, want %d", groups, got, want)
		}
	}
	if got := machineMemory(filepath.Join(root, "missing"), ""); got != 0 {
		t.Errorf("%d bytes without a file", got)
	}
}
