package commands

import (
	"fmt"
	"os"
	"syscall"
	"testing"
)

func TestAHangingArchiveHoldsUpNeitherStartNorCheckNorStop(t *testing.T) {
	t.Parallel() // it mostly waits
	n, _ := newNodeFiles(t)
	archive := t.TempDir()
	// Nobody reads the device, so every call waits until it is closed.
	device, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err == nil {
		defer device.Close()
		err = syscall.Mount("silent", archive, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", device.Fd()))
	}
	if err != nil {
		t.Skipf("FUSE has to be mounted, which only the superuser may: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(archive, syscall.MNT_DETACH) })
	if err := n.start("archive: "+archive, func() { n.check("archive: "+archive, "warning.*has not answered") }); err != nil {
		t.Error(err)
	}
}
