package cluster

import (
	"hash/maphash"
	"math/bits"
	"sync/atomic"

	"netbank/cluster/journal"
)

// revisions tells which cached copies are still right. A reader takes a part's revision before it looks the part up, and
// keeps it with the copy. The copy is right for as long as the part has the same revision. A touch voids the revision, and
// none is given out twice. So it does not matter when, how often or in which order copies reach the cache.
//
// It is a set-associative table without locks or pointers. A full bucket gives up its oldest revision, and parts with the
// same bucket and tag share one. Either only costs a miss.
type revisions struct {
	seed    maphash.Seed
	buckets []revisionBucket
	last    atomic.Uint64 // serial number of the newest revision
	floor   atomic.Uint64 // revisions with serial numbers up to this one are void
}

// revisionBucket fills a cache line. A revision is a serial number followed by a tag of the part; 0 is none.
type revisionBucket [8]atomic.Uint64

const (
	revisionTagBits = 16
	revisionTagMask = 1<<revisionTagBits - 1
)

// newRevisions returns a table with room for at least this many parts.
func newRevisions(parts int) *revisions {
	buckets := 1 << bits.Len(uint((parts-1)/len(revisionBucket{})))
	return &revisions{seed: maphash.MakeSeed(), buckets: make([]revisionBucket, buckets)}
}

func (r *revisions) bucket(part journal.Touch) (b *revisionBucket, tag uint64) {
	hash := maphash.Comparable(r.seed, part)
	return &r.buckets[hash>>revisionTagBits&uint64(len(r.buckets)-1)], hash & revisionTagMask
}

// of returns a part's revision, which is never 0. It assigns one if there is none.
func (r *revisions) of(part journal.Touch) uint64 {
	b, tag := r.bucket(part)
	floor := r.floor.Load()
	oldest, lowest := 0, ^uint64(0)
	for i := range b {
		revision := b[i].Load()
		if revision&revisionTagMask == tag && revision>>revisionTagBits > floor {
			return revision
		}
		if revision < lowest {
			oldest, lowest = i, revision
		}
	}
	revision := r.last.Add(1)<<revisionTagBits | tag
	b[oldest].Store(revision)
	return revision
}

// void ends a part's revision, and reports whether it had one.
func (r *revisions) void(part journal.Touch) (had bool) {
	b, tag := r.bucket(part)
	for i := range b { // simultaneous readers may have assigned several
		if revision := b[i].Load(); revision != 0 && revision&revisionTagMask == tag {
			b[i].CompareAndSwap(revision, 0)
			had = true
		}
	}
	return had
}

// voidAll ends all revisions.
func (r *revisions) voidAll() { raise(&r.floor, r.last.Load()) }
