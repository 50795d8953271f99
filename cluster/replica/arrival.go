package replica

import (
	"bytes"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// moment is when something last happened, with the monotonic clock's reading.
type moment struct{ at atomic.Pointer[time.Time] }

func (m *moment) note() {
	now := time.Now()
	m.at.Store(&now)
}

func (m *moment) within(d time.Duration) bool {
	at := m.at.Load()
	return at != nil && time.Since(*at) < d
}

// hasCommands reports whether an entry may change the journal.
func hasCommands(e *raft.Log) bool {
	return e.Type == raft.LogCommand && !bytes.Equal(e.Data, barrier())
}

// LastArrival returns when this replica last got commands: in an entry, in a snapshot, or from its disk at the start. Every
// command that was applied before the call existed by then. Raft's own entries and barriers do not count.
func (r *Replica) LastArrival() time.Time {
	last := *r.failStop.stored.at.Load()
	if installed := r.machine.installed.at.Load(); installed != nil && installed.After(last) {
		return *installed
	}
	return last
}
