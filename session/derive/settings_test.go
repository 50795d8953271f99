package derive

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func configure(t *testing.T, s Settings) {
	Configure(s)
	t.Cleanup(func() { Configure(Settings{}) })
}

// stderrOf has a hashing process compute one key, and returns what it has logged.
func stderrOf(t *testing.T, kind string) string {
	t.Helper()
	var said strings.Builder
	p := New(func() *exec.Cmd {
		cmd := command(t, kind)
		cmd.Stderr = &said
		return cmd
	}, slog.New(slog.DiscardHandler))
	r := request("password")
	if key, err := p.Key(r); err != nil || !bytes.Equal(key, libraryKey(r)) {
		t.Errorf("key %x, %v", key, err)
	}
	p.Close()
	return said.String()
}

func TestSettings_HoldHereAndInTheHashingProcess(t *testing.T) {
	for _, off := range []bool{false, true} {
		configure(t, Settings{NoAssembly: off, MemoryBytes: 100 << 20})
		want := hasAssembly && !off
		if got := byAssembly(t, request("password")); got != want {
			t.Errorf("NoAssembly %t: by assembly: %t", off, got)
		}
		if got := stderrOf(t, "settings"); got != fmt.Sprint(want, 200<<20) {
			t.Errorf("NoAssembly %t: the hashing process has assembly and memory limit %q", off, got)
		}
	}
}

func TestMemory_BoundsKeysAtOnce(t *testing.T) {
	f := func(limitMiB int64, r Request, want int64) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			configure(t, Settings{MemoryBytes: limitMiB << 20})
			var running atomic.Int64
			for range 64 {
				go func() {
					defer r.reserveMemory()()
					running.Add(1)
					<-t.Context().Done()
				}()
			}
			synctest.Wait()
			if got := running.Load(); got != want {
				t.Errorf("%d of %+v at once in %d MiB, want %d", got, r, limitMiB, want)
			}
		})
	}
	f(0, Request{MemoryKiB: 19 << 10}, 64)
	f(288, Request{MemoryKiB: 19 << 10}, 15)
	f(288, Request{Function: Argon2i, MemoryKiB: 64 << 10}, 4)
	f(288, Request{Function: Scrypt, Rounds: 1 << 17, BlockSize: 8}, 2)
	f(42, Request{MemoryKiB: anyMemoryMaxKiB}, 1)
	f(42, Request{Function: Bcrypt, Rounds: 10}, 64)
}

func TestMemory_KeysWaitForItHereAndInAPair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		configure(t, Settings{MemoryBytes: 1})
		r := request("password")
		for i, key := range []func(){func() { r.Key() }, func() { _, _ = (&Pair{closed: true}).Key(r) }} {
			began := time.Now()
			time.AfterFunc(time.Second, r.reserveMemory())
			key()
			if waited := time.Since(began); waited != time.Second {
				t.Errorf("key %d has waited %v", i, waited)
			}
		}
	})
}

func TestMemory_IsGivenBackOnlyWhenIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, requests := io.Pipe()
		defer requests.Close()
		go func() { _ = answer(in, io.Discard) }()
		r := request("password")
		r.MemoryKiB = 19 << 10
		var before, busy, idle runtime.MemStats
		runtime.ReadMemStats(&before)
		for range 2 {
			_, _ = requests.Write(appendRequest(nil, 1, r))
			time.Sleep(releaseAfter - time.Second)
		}
		runtime.ReadMemStats(&busy)
		if busy.NumForcedGC != before.NumForcedGC {
			t.Error("memory was given back between two keys")
		}
		time.Sleep(2 * time.Second)
		runtime.ReadMemStats(&idle)
		if keptKiB := (idle.HeapSys - idle.HeapReleased) >> 10; keptKiB >= uint64(r.MemoryKiB) {
			t.Errorf("an idle process keeps %d KiB", keptKiB)
		}
	})
}
