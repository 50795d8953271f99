package derive

import (
	"errors"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestPolled_ReadsAnInheritedPipeWithoutBlockingAThread(t *testing.T) {
	var ends [2]int
	if err := unix.Pipe2(ends[:], unix.O_CLOEXEC); err != nil {
		t.Fatal(err)
	}
	inherited, out := os.NewFile(uintptr(ends[0]), "in"), os.NewFile(uintptr(ends[1]), "out")
	defer inherited.Close()
	defer out.Close()
	in := polled(inherited).(*os.File)
	defer in.Close()
	got := make([]byte, 1)
	if _, err := out.WriteString("a"); err != nil {
		t.Fatal(err)
	}
	if _, err := in.Read(got); err != nil || got[0] != 'a' {
		t.Fatalf("read %q, %v", got, err)
	}
	// Only a file in the poller has deadlines.
	if err := in.SetReadDeadline(time.Now()); err != nil {
		t.Fatal(err)
	}
	if _, err := in.Read(got); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("reading an empty pipe: %v", err)
	}
}
