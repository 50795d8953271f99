package replica

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"time"

	"netbank/internal/ticks"
)

const (
	// EntriesInFlight is how many entries with commands a leader may be committing at once. ReplayDirectory concludes from
	// it what was committed, also in the logs of earlier versions: it can never be lowered, nor raised without a new Format.
	EntriesInFlight = 2

	// committedName is a file with the index of an entry that this node has applied (8 bytes), and its CRC-32C.
	// An old index is true as well, so the file is never synced, and failures do not matter.
	committedName     = "committed"
	committedInterval = 100 * time.Millisecond
)

// noteCommitted keeps that file up to date until Raft has stopped.
func (r *Replica) noteCommitted() {
	noted := r.machine.appliedBefore
	note := func() {
		// After a snapshot from another node, the log may still have other entries with these numbers.
		index := r.machine.applied.Load()
		if index <= noted || index <= r.snapshots.newest() {
			return
		}
		f, err := os.OpenFile(filepath.Join(r.directory.path, committedName), os.O_WRONLY|os.O_CREATE, 0o600)
		if err != nil {
			return
		}
		defer f.Close()
		text := binary.BigEndian.AppendUint64(nil, index)
		if _, err := f.Write(append(text, checksum(text)...)); err == nil {
			noted = index
		}
	}
	for range ticks.NowAndEvery(r.unwatch, committedInterval) {
		note()
	}
	note()
}

// readCommitted returns the index in that file, or 0 if it is missing or damaged.
func readCommitted(dir string) uint64 {
	text, _ := readSmall(filepath.Join(dir, committedName), 8+4)
	if len(text) != 8+4 || !bytes.Equal(text[8:], checksum(text[:8])) {
		return 0
	}
	return binary.BigEndian.Uint64(text)
}

// appliedBefore returns that index at the start, as far as the log reaches. Later entries are new, whatever the file says.
func (r *Replica) appliedBefore() uint64 {
	last, _ := r.disk.LastIndex() // openSnapshots has reported its error
	return min(readCommitted(r.directory.path), last)
}
