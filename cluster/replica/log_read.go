package replica

import (
	"errors"

	"github.com/hashicorp/raft"
)

// ErrCompacted means that the log does not reach back to an entry any more.
var ErrCompacted = errors.New("replica: the entry has left the log")

// Committed returns the entries after an index that the leader has applied, without a gap. It stops once it has bytesMax.
// Their Data must not be changed. The errors are ErrNotLeader and ErrCompacted.
func (r *Replica) Committed(after uint64, bytesMax int) (entries []LogEntry, err error) {
	term, leading := r.Leadership()
	for index, last := after+1, r.machine.applied.Load(); leading && index <= last && bytesMax > 0; index++ {
		var stored raft.Log
		if err := r.cache.GetLog(index, &stored); errors.Is(err, raft.ErrLogNotFound) {
			return nil, ErrCompacted
		} else if err != nil {
			return nil, err
		}
		entry := LogEntry{Index: index, Term: stored.Term}
		if stored.Type == raft.LogCommand {
			entry.Data = stored.Data
		}
		entries, bytesMax = append(entries, entry), bytesMax-len(entry.Data)-entryOverhead
	}
	// While a follower installs a snapshot, its log may have entries below the applied index that were never committed.
	if now, still := r.Leadership(); !leading || !still || now != term {
		return nil, ErrNotLeader
	}
	return entries, nil
}
