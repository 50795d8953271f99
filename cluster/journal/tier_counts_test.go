package journal

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestTierCounts_FollowChangesDuringAndAfterTheFirstCount(t *testing.T) {
	b, random := newMandateBank(t, DefaultLimits()), rand.New(rand.NewPCG(1, 1))
	put := func(id uint64) {
		c := customer(id, fmt.Sprint("user", id))
		c.Tier = random.Uint32N(Tiers)
		b.must(Done, c)
	}
	for id := range uint64(30) {
		put(10 + 2*id)
	}
	b.m, b.store = restored(t, b.m, b.store, DefaultLimits())
	for whole := false; !whole; _, whole = b.m.TierCounts(1) {
		put(10 + random.Uint64N(60))
	}
	put(1000)
	b.must(Done, leaving(1))
	var want [Tiers]int
	b.m.CountTiers(&want, 1, 1000)
	b.m.store = nil // nothing is read any more
	if got, whole := b.m.TierCounts(1); got != want || !whole {
		t.Errorf("the counts are %v (%v), want %v", got, whole, want)
	}
}
