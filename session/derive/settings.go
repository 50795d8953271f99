package derive

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"sync/atomic"

	"golang.org/x/sync/semaphore"
)

// noAssemblyVariable passes Settings.NoAssembly to a hashing process.
const noAssemblyVariable = "NETBANK_DERIVE_NO_ASSEMBLY"

// Settings hold for a whole process, since all its keys share the machine.
type Settings struct {
	// NoAssembly leaves all argon2id keys to x/crypto.
	NoAssembly bool
	// MemoryBytes bounds the memory of the keys that Request.Key and Pair.Key compute at once; 0: no bound. Keys wait for
	// it in order, and a larger one is computed alone. A hashing process may hold as much again in garbage.
	MemoryBytes int64
}

type configuration struct {
	Settings
	memory *semaphore.Weighted
}

var current atomic.Pointer[configuration]

// Configure applies settings to this process, and to the hashing processes that it starts from now on.
func Configure(s Settings) { current.Store(&configuration{s, semaphore.NewWeighted(s.MemoryBytes)}) }

func configured() configuration { return *cmp.Or(current.Load(), &configuration{}) }

// AtOnce returns how many of the wanted keys Settings.MemoryBytes allows at once, if each needs so much memory.
func AtOnce(wanted int, memoryKiB uint32) int {
	limit := configured().MemoryBytes
	if limit <= 0 || memoryKiB == 0 {
		return wanted
	}
	return min(wanted, max(int(limit>>10/int64(memoryKiB)), 1))
}

// reserveMemory waits until there is memory for the key.
func (r *Request) reserveMemory() (release func()) {
	c := configured()
	if c.MemoryBytes <= 0 {
		return func() {}
	}
	var kib uint32
	switch r.Function {
	case Argon2id, Argon2i:
		kib = r.MemoryKiB
	case Scrypt:
		kib = r.Rounds * r.BlockSize / 8
	}
	size := min(int64(kib)<<10, c.MemoryBytes)
	_ = c.memory.Acquire(context.Background(), size) // fails only if the context ends
	return func() { c.memory.Release(size) }
}

// passTo adds the settings to the environment of a hashing process.
func (s Settings) passTo(cmd *exec.Cmd) {
	cmd.Env = append(cmd.Environ(), fmt.Sprint(noAssemblyVariable, "=", s.NoAssembly))
	if s.MemoryBytes > 0 { // an inherited limit is meant for the bank's own heap
		cmd.Env = append(cmd.Env, fmt.Sprint("GOMEMLIMIT=", 2*s.MemoryBytes))
	}
}
