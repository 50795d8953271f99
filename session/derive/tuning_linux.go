package derive

import (
	"io"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

const (
	hugeForEach = 80 << 20 // heap with huge pages for each processor: two standard hashes, and as much garbage
	hugeMax     = 1 << 30  // heap with huge pages, at most
)

// polled returns a reader of the same pipe that waits in Go's poller. A thread that blocks in a read keeps its processor
// from the hashes until the runtime notices, which takes up to 10 ms.
func polled(in io.Reader) io.Reader {
	f, ok := in.(*os.File)
	if !ok {
		return in
	}
	if info, err := f.Stat(); err != nil || info.Mode()&os.ModeNamedPipe == 0 {
		return in
	}
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return in
	}
	_ = unix.SetNonblock(fd, true) // without it, the copy blocks like the original
	return os.NewFile(uintptr(fd), f.Name())
}

// useHugePages asks for huge pages for the start of the heap, since argon2 reads its memory at random. The block is never
// touched, and its addresses are the first that Go uses again.
func useHugePages() {
	adviseHugePages(make([]byte, min(runtime.GOMAXPROCS(0), hugeMax/hugeForEach)*hugeForEach))
	runtime.GC()
}

func adviseHugePages(memory []byte) { _ = unix.Madvise(memory, unix.MADV_HUGEPAGE) } // the kernel may have none
