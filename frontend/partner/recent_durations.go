package partner

import (
	"slices"
	"sync/atomic"
	"time"

	"netbank/cluster/journal"
)

// recentDurations keeps one duration for each of a partner's last payments. It is safe for concurrent use.
type recentDurations struct {
	added  atomic.Uint64
	millis [100]atomic.Int64 // a ring; 0: not written yet
}

func (r *recentDurations) add(d journal.Millis) {
	slot := r.added.Add(1) % uint64(len(r.millis))
	r.millis[slot].Store(int64(d))
}

// usual returns the duration that nine in ten reach, or 0 if there are none. The median would let half of the customers be
// turned away, and the minimum would let one payment speak for all.
func (r *recentDurations) usual() time.Duration {
	known := make([]int64, 0, len(r.millis))
	for i := range r.millis {
		if ms := r.millis[i].Load(); ms > 0 {
			known = append(known, ms)
		}
	}
	if len(known) == 0 {
		return 0
	}
	slices.Sort(known)
	return time.Duration(known[len(known)/10]) * time.Millisecond
}
