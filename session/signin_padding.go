package session

import (
	"hash/maphash"
	"sync"
	"time"
)

// Bounds of the padding.
const (
	// paddingFor is how long a kind of hash counts after this node has last checked one.
	paddingFor = 7 * 24 * time.Hour
	// paddingMax bounds the time that is allowed for one hash.
	paddingMax = SignInObjective
	// paddingKinds is the number of kinds of hashes whose times are remembered.
	paddingKinds = 64
	// paddingOver is the number of hashes over which the time of a kind is smoothed.
	paddingOver = 8
)

// padding hides who is a customer while hashes of other systems are left. Checking one takes more or less time than
// the dummy does for an unknown name. So all failed sign-ins are answered equally late, by waiting, which costs no
// processor.
type padding struct {
	mu    sync.Mutex
	seed  maphash.Seed
	kinds map[uint64]hashTime // by function and cost
}

type hashTime struct {
	mean time.Duration
	last time.Time
	old  bool
}

func newPadding() *padding {
	return &padding{seed: maphash.MakeSeed(), kinds: make(map[uint64]hashTime)}
}

// record notes how long it took to compute one hash like h.
func (p *padding) record(h Hash, old bool, took time.Duration) {
	type kind struct {
		scheme
		Params
		size int
	}
	key := maphash.Comparable(p.seed, kind{h.scheme, h.Params, len(h.Digest)})
	p.mu.Lock()
	defer p.mu.Unlock()
	before, known := p.kinds[key]
	if known {
		took = before.mean + (min(took, paddingMax)-before.mean)/paddingOver
	} else if len(p.kinds) >= paddingKinds {
		evict(p.kinds, func(t hashTime) float64 { return float64(t.mean) })
	}
	p.kinds[key] = hashTime{min(took, paddingMax), time.Now(), old}
}

// each returns the time that a failed sign-in allows for each hash: half as much again as the slowest kind takes, or 0
// if no old hash was seen lately.
func (p *padding) each() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	slowest, old, since := time.Duration(0), false, time.Now().Add(-paddingFor)
	for _, t := range p.kinds {
		if t.last.After(since) {
			slowest, old = max(slowest, t.mean), old || t.old
		}
	}
	if !old {
		return 0
	}
	return min(slowest+slowest/2, paddingMax)
}
