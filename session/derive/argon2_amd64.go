//go:build linux && !purego

package derive

import "golang.org/x/sys/cpu"

var hasAssembly = cpu.X86.HasAVX2

// beginBlock begins out ^= G(x, y), and leaves the permuted rows for endBlock. The first word of out, which chooses the
// next reference block, is then final.
//
//go:noescape
func beginBlock(out, rows, x, y *block)

// endBlock completes out, and meanwhile fetches next into the cache.
//
//go:noescape
func endBlock(out, rows, next *block)
