package replica

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// TestPrunedPaymentsAreNotInTheWayOfTheNextPrune counts what a scan steps over. Pruning runs while payments are under
// way, and begins each time where it began before.
func TestPrunedPaymentsAreNotInTheWayOfTheNextPrune(t *testing.T) {
	s, err := openStore(t.TempDir(), Config{}.storeSize(), testLogger(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	limits := journal.DefaultLimits()
	m := journal.New(s, limits)
	apply := func(at journal.Millis, want journal.Verdict, commands ...*command.Command) {
		t.Helper()
		results, _, err := m.Apply(1, &journal.Batch{Version: journal.Version, Term: 1, StampMs: int64(at), Commands: commands}, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		for i := range results {
			if results[i].Verdict != want {
				t.Fatalf("command %d was answered with %v, want %v", i, results[i].Verdict, want)
			}
		}
	}
	apply(epoch, journal.Done, partner())
	for n := range uint64(2 * limits.PruneRecords) {
		apply(epoch, journal.Done, create(n), cancel(n))
	}
	if err := s.db.Flush(); err != nil { // payments are days old when they are pruned
		t.Fatal(err)
	}
	later := epoch + 2*journal.PruneAfter
	prune := &command.Command_Prune{Prune: &command.Prune{FinishedBeforeMs: int64(later)}}
	apply(later, journal.TooMany, &command.Command{Id: commandID('d', 1), Body: prune})
	apply(later, journal.Done, &command.Command{Id: commandID('d', 2), Body: prune})

	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: []byte("p"), UpperBound: []byte("q")})
	if err != nil {
		t.Fatal(err)
	}
	defer it.Close()
	if it.First() {
		t.Errorf("a payment is left: %x", it.Key())
	}
	if steps := it.Stats().ForwardStepCount[pebble.InternalIterCall]; steps > 10 {
		t.Errorf("the next scan steps over %d keys of pruned payments", steps)
	}
}

// The cache has no room for the filters of millions of customers beside those of payments.
func TestLookingUpACustomerUsesNoFilterOfTheLowestLevel(t *testing.T) {
	s, err := openStore(t.TempDir(), Config{}.storeSize(), testLogger(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	keys := []string{"c12345678", "i0123456789abcdef", "p0123456789abcdef", "uli"}
	for _, key := range keys {
		if err := s.Set([]byte(key), []byte("value")); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.db.Compact(t.Context(), []byte{0}, []byte{255}, false); err != nil {
		t.Fatal(err)
	}
	asked := func() int64 {
		f := s.db.Metrics().Filter
		return f.Hits + f.Misses
	}
	for _, key := range keys {
		before := asked()
		if found, err := s.Get([]byte(key), func([]byte) {}); !found || err != nil {
			t.Fatal(key, found, err)
		}
		if got, want := asked() > before, key[0] != 'c'; got != want {
			t.Errorf("the look-up of %q has used a filter: %v, want %v", key, got, want)
		}
	}
}

// Random operations are compared with a map, within entries and between them, in memtables and in tables, and after the store
// was opened again.
func TestReadsWithinAnEntrySeeItsWrites(t *testing.T) {
	s, err := openStore(t.TempDir(), Config{}.storeSize(), testLogger(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { s.close() }()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	rng, want := rand.New(rand.NewPCG(1, 2)), make(map[string]string)
	draw := func() string { return fmt.Sprintf("%c%02d", "ckp"[rng.IntN(3)], rng.IntN(20)) }
	var get func(key string, nested bool)
	get = func(key string, nested bool) {
		var got string
		found, err := s.Get([]byte(key), func(value []byte) {
			if nested {
				get(draw(), false)
			}
			got = string(value)
		})
		if value, ok := want[key]; err != nil || found != ok || got != value {
			t.Fatalf("%s is %q, %v, %v; want %q, %v", key, got, found, err, value, ok)
		}
	}
	for entry := range 300 {
		s.begin()
		for n := range rng.IntN(60) {
			key, other := draw(), draw()
			from, to := min(key, other), max(key, other)+"."
			switch op := rng.IntN(40); {
			case op < 15:
				want[key] = fmt.Sprint(entry, n)
				must(s.Set([]byte(key), []byte(want[key])))
			case op < 18:
				delete(want, key)
				must(s.Delete([]byte(key)))
			case op < 19:
				maps.DeleteFunc(want, func(k, _ string) bool { return from <= k && k < to })
				must(s.DeleteRange([]byte(from), []byte(to)))
			case op < 21:
				var got []string
				must(s.Scan([]byte(from), []byte(to), func(k, _ []byte) bool { got = append(got, string(k)); return true }))
				keys := slices.DeleteFunc(slices.Sorted(maps.Keys(want)), func(k string) bool { return k < from || k >= to })
				if !slices.Equal(got, keys) {
					t.Fatalf("the keys from %s to %s are %v, want %v", from, to, got, keys)
				}
			default:
				get(key, op%4 == 0)
			}
		}
		must(s.commit())
		get(draw(), true)
		if entry%50 == 25 {
			must(s.db.Flush())
			must(s.close())
			s, err = openStore(s.path, Config{}.storeSize(), testLogger(), nil)
			must(err)
			for key := range want {
				get(key, false)
			}
		}
	}
}

func TestScanNeitherHoldsUpEntriesNorReadsAClosedStore(t *testing.T) {
	s, err := openStore(t.TempDir(), Config{}.storeSize(), testLogger(), nil)
	if err != nil {
		t.Fatal(err)
	}
	r := &Replica{machine: &stateMachine{store: s}}
	if err := s.Set([]byte("p1"), nil); err != nil {
		t.Fatal(err)
	}
	free := false
	visit := func(_, _ []byte) bool {
		if free = r.machine.mu.TryLock(); free {
			r.machine.mu.Unlock()
		}
		return true
	}
	if err := errors.Join(r.Scan([]byte("p"), []byte("q"), visit), s.close()); err != nil || !free {
		t.Errorf("entries can be applied: %v; %v", free, err)
	}
	if err := r.Scan([]byte("p"), []byte("q"), visit); !errors.Is(err, ErrClosed) {
		t.Errorf("after the store was closed: %v", err)
	}
}
