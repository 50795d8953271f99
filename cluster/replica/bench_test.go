package replica

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// BenchmarkPropose commits batches to a log that is synced to disk, two in flight, as package cluster does. Compare
// ns/op with commands/op: a batch of 64 commands costs little more than one of a single command.
func BenchmarkPropose(b *testing.B) {
	for _, size := range []int{1, 64} {
		b.Run(fmt.Sprintf("batch=%d", size), func(b *testing.B) {
			r := benchReplica(b)
			var n uint64
			entry := func() []byte {
				commands := make([]*command.Command, size)
				for i := range commands {
					n++
					commands[i] = customer(n)
				}
				return encode(b, commands...)
			}
			b.ReportAllocs()
			var before Future
			for b.Loop() {
				b.StopTimer()
				next := entry()
				b.StartTimer()
				f := r.Propose(next)
				if before != nil {
					if _, err := before.Wait(); err != nil {
						b.Fatal(err)
					}
				}
				before = f
			}
			if _, err := before.Wait(); err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(float64(size), "commands/op")
		})
	}
}

func benchReplica(b *testing.B) *Replica {
	b.Helper()
	cfg := Config{Dir: b.TempDir(), Node: 1, Limits: journal.DefaultLimits(), Logger: slog.New(slog.DiscardHandler)}
	return start(b, cfg)
}

// BenchmarkView reads from the state machine without any other load.
func BenchmarkView(b *testing.B) {
	r := benchReplica(b)
	propose(b, r, customer(1))
	b.ReportAllocs()
	for b.Loop() {
		r.View(func(m *journal.Machine) {
			if _, ok := m.Access(1); !ok {
				b.Fatal("no customer")
			}
		})
	}
}

// BenchmarkSnapshot takes snapshots of 10,000 customers, with one new entry before each.
func BenchmarkSnapshot(b *testing.B) {
	r := benchReplica(b)
	var n uint64
	for range 100 {
		commands := make([]*command.Command, 100)
		for i := range commands {
			n++
			commands[i] = customer(n)
		}
		propose(b, r, commands...)
	}
	b.ReportAllocs()
	for b.Loop() {
		n++
		propose(b, r, customer(n))
		if err := r.Snapshot(); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(r.Stats().SnapshotPause.Microseconds()), "pause-us")
}

// BenchmarkOpen starts with 100,000 customers, either replayed from the log or in a snapshot, and waits until the node
// leads and has applied everything.
func BenchmarkOpen(b *testing.B) {
	for _, snapshot := range []bool{false, true} {
		b.Run(fmt.Sprintf("snapshot=%t", snapshot), func(b *testing.B) {
			cfg := Config{Dir: b.TempDir(), Node: 1, Limits: journal.DefaultLimits(), Logger: slog.New(slog.DiscardHandler)}
			r := openLeading(b, cfg)
			var n uint64
			for range 1000 {
				commands := make([]*command.Command, 100)
				for i := range commands {
					n++
					commands[i] = customer(n)
				}
				propose(b, r, commands...)
			}
			if snapshot {
				if err := r.Snapshot(); err != nil {
					b.Fatal(err)
				}
			}
			if err := r.Close(); err != nil {
				b.Fatal(err)
			}
			for b.Loop() {
				r := openLeading(b, cfg)
				b.StopTimer()
				if err := r.Close(); err != nil {
					b.Fatal(err)
				}
				b.StartTimer()
			}
		})
	}
}

func openLeading(b *testing.B, cfg Config) *Replica {
	b.Helper()
	r, err := Open(cfg)
	if err != nil {
		b.Fatal(err)
	}
	lead(b, r)
	return r
}

// BenchmarkStoreGet looks up keys in the way of idempotency keys: random ones, most of which do not exist.
func BenchmarkStoreGet(b *testing.B) {
	s, err := openStore(b.TempDir(), Config{}.storeSize(), slog.New(slog.DiscardHandler), nil)
	if err != nil {
		b.Fatal(err)
	}
	defer s.close()
	const stored, asked = 200_000, 10_000
	rng := rand.New(rand.NewPCG(1, 2))
	draw := func() []byte {
		key := make([]byte, 17)
		key[0] = 'i'
		for i := range key[1:] {
			key[1+i] = byte(rng.Uint32())
		}
		return key
	}
	var here, missing [][]byte
	value := make([]byte, 100)
	for i := range stored {
		key := draw()
		if err := s.Set(key, value); err != nil {
			b.Fatal(err)
		}
		if i < asked {
			here, missing = append(here, key), append(missing, draw())
		}
	}
	if err := s.db.Compact(b.Context(), []byte{0}, []byte{255}, false); err != nil {
		b.Fatal(err)
	}
	for name, keys := range map[string][][]byte{"here": here, "missing": missing} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if found, err := s.Get(keys[i%asked], func([]byte) {}); err != nil || found != (name == "here") {
					b.Fatal(found, err)
				}
			}
		})
	}
}
