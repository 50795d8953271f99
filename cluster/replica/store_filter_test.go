package replica

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"testing"
)

// awaitFilter waits for the filter that is being built, if there is one.
func (s *store) awaitFilter(t *testing.T) {
	t.Helper()
	if k := &s.requests; k.built != nil {
		if err := k.adopt(<-k.built); err != nil {
			t.Fatal(err)
		}
	}
}

// A stored key that the filter denied would let a repeated request be debited again.
func TestAtMostOneDebit_TheFilterKnowsEveryKeyThroughRebuildsAndRestarts(t *testing.T) {
	for name, filterBytes := range map[string]int64{"with room": storeFilterMin, "far too small": 64} {
		t.Run(name, func(t *testing.T) {
			size := Config{}.storeSize()
			size.filter = filterBytes
			s, err := openStore(t.TempDir(), size, testLogger(), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { s.close() }()
			rng := rand.New(rand.NewPCG(1, 2))
			draw := func() []byte { return binary.BigEndian.AppendUint64([]byte{"ik"[rng.IntN(2)]}, rng.Uint64()) }
			var stored [][]byte
			add := func() {
				s.begin()
				for range 100 {
					stored = append(stored, draw())
					err = errors.Join(err, s.Set(stored[len(stored)-1], nil))
				}
				if err := errors.Join(err, s.commit()); err != nil {
					t.Fatal(err)
				}
			}
			check := func(when string) {
				for i, key := range stored {
					if s.requests.excludes(key) {
						t.Fatalf("%s, key %d of %d is denied", when, i, len(stored))
					}
				}
			}
			for round := range 12 {
				s.awaitFilter(t)
				s.requests.current.room = 150
				for range 5 { // the second entry starts a build, and the others come during it or after it
					add()
					check("during a build")
				}
				s.awaitFilter(t)
				check("after a build")
				if round%4 == 3 {
					if err := errors.Join(s.db.Flush(), s.close()); err != nil {
						t.Fatal(err)
					}
					if s, err = openStore(s.path, size, testLogger(), nil); err != nil {
						t.Fatal(err)
					}
					check("before the first build")
					add()
				}
			}
			s.awaitFilter(t)
			check("after a restart")
			passed := 0
			for range 10_000 {
				if !s.requests.excludes(draw()) {
					passed++
				}
			}
			if (passed < 10) != (filterBytes == storeFilterMin) {
				t.Errorf("%d of 10,000 new keys pass the filter", passed)
			}
		})
	}
}

func TestFilter_WhenFullPassesFewNewKeys(t *testing.T) {
	f := bloomFilter{blocks: make([]filterBlock, filterKeysMin/filterKeysABlock), room: filterKeysMin}
	rng, passed := rand.New(rand.NewPCG(1, 2)), 0
	for f.room > 0 {
		f.add(rng.Uint64())
	}
	for range 100_000 {
		if f.mayHave(rng.Uint64()) {
			passed++
		}
	}
	if passed > 200 {
		t.Errorf("%d of 100,000 pass", passed)
	}
}

func TestStoreSize_FollowsTheMachineWithinBounds(t *testing.T) {
	f := func(memory int64, processors int, want storeSize) {
		t.Helper()
		if got := storeSizeFor(memory, processors); got != want {
			t.Errorf("%d bytes, %d processors: %+v, want %+v", memory, processors, got, want)
		}
	}
	f(0, 2, storeSize{cache: 64 << 20, memtable: 16 << 20, filter: 32 << 20, compactions: 1})
	f(64<<30, 16, storeSize{cache: 512 << 20, memtable: 32 << 20, filter: 1 << 30, compactions: 4})
	f(4<<40, 256, storeSize{cache: 4 << 30, memtable: 64 << 20, filter: 1 << 30, compactions: 8})
}
