package replica

import (
	"os"
	"path/filepath"
	"syscall"
	"time"

	"netbank/internal/ticks"
)

const (
	// diskReserve is how much more than the next snapshot and log file need should be free under the data directory:
	// room for a million finished payments of 1 KB, so that somebody has time to act.
	diskReserve = 1 << 30
	// logBehindMax is how many bytes the log may grow to for members that are behind, besides twice the size of a snapshot.
	logBehindMax = 1 << 30
	// diskInterval is the time between two measurements of the free space.
	diskInterval = 10 * time.Second
)

// watchDisk measures the free space for Stats until Close. It has a goroutine of its own because a disk that hangs may
// never answer, while status and metrics must.
func (r *Replica) watchDisk() {
	for range ticks.NowAndEvery(r.stop, diskInterval) {
		r.measureDisk()
	}
}

// measureDisk updates what Stats says about the disk, and whether the log may grow for members that are behind.
func (r *Replica) measureDisk() {
	disk, err := r.diskSpace()
	if err != nil {
		return
	}
	low := r.snapshotNeeds() + diskReserve
	r.inodesFree.Store(disk.inodesFree)
	r.inodesWarn.Store(disk.inodes / 10)
	r.free.Store(disk.free)
	r.warn.Store(disk.size / 10)
	r.low.Store(low)
	r.logFull.Store(disk.free < 2*low || r.logBytes() > logBehindMax+2*r.snapshots.bytes())
}

// logBytes returns the size of the log on disk.
func (r *Replica) logBytes() (size int64) {
	files, _ := os.ReadDir(filepath.Join(r.directory.path, logName))
	for _, f := range files {
		if info, err := f.Info(); err == nil { // if not, it has just been deleted
			size += info.Size()
		}
	}
	return size
}

// DiskNearlyFull reports whether the remaining space must be kept for payments. A small disk is always below DiskLow.
func (s Stats) DiskNearlyFull() bool { return s.DiskFree < min(s.DiskLow, s.DiskWarn) }

// diskUsage is a measurement of a file system.
type diskUsage struct {
	free       int64  // bytes that this process may still write
	size       int64  // as in the percentage of df, reserved blocks are no part of it
	inodes     uint64 // 0: there is no limit, as with Btrfs
	inodesFree uint64
}

// diskSpace measures the file system of the data directory.
func (r *Replica) diskSpace() (diskUsage, error) {
	if r.cfg.DiskSpace != nil {
		free, size, err := r.cfg.DiskSpace()
		return diskUsage{free: free, size: size}, err
	}
	var disk syscall.Statfs_t
	err := syscall.Statfs(r.directory.path, &disk)
	free := int64(disk.Bavail) * int64(disk.Bsize)
	used := int64(disk.Blocks-disk.Bfree) * int64(disk.Bsize)
	return diskUsage{free: free, size: free + used, inodes: disk.Files, inodesFree: min(uint64(disk.Ffree), disk.Files)}, err
}

// snapshotNeeds returns how many bytes the next snapshot may take, together with the next file of the log. A snapshot
// writes at most the live set, which has grown by no more than the log since the last snapshot, and what the store
// holds in memory.
func (r *Replica) snapshotNeeds() int64 {
	need := SegmentBytes + r.machine.bytes.Load()
	r.machine.mu.RLock()
	need += int64(r.machine.store.db.Metrics().MemTable.Size)
	r.machine.mu.RUnlock()
	return need + r.snapshots.liveBytes()
}
