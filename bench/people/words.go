package people

import (
	"slices"
	"sync"

	"netbank/bench/audit"
)

// Words records what clients were told, for the audit. Each client writes to its own list.
type Words [][]audit.Told

// NewWords returns empty lists.
func NewWords(clients int) Words { return make(Words, clients) }

// Add records what the client with this Index was told.
func (w Words) Add(client int, t audit.Told) { w[client] = append(w[client], t) }

// All returns what all clients were told.
func (w Words) All() []audit.Told { return slices.Concat(w...) }

// merged combines what two clients were told. For payments that both know, lower versions come first, but each client's
// own order stays. So if one client saw a version go back, the result shows it too.
func merged(a, b []audit.Told) []audit.Told {
	both := make(map[string][2][]audit.Told)
	for i := range b {
		both[b[i].Payment] = [2][]audit.Told{}
	}
	var all []audit.Told
	for i, list := range [2][]audit.Told{a, b} {
		for _, t := range list {
			if words, ok := both[t.Payment]; ok {
				words[i] = append(words[i], t)
				both[t.Payment] = words
			} else {
				all = append(all, t)
			}
		}
	}
	for _, t := range b {
		words, ok := both[t.Payment]
		if !ok {
			continue // already added
		}
		delete(both, t.Payment)
		for x, y := words[0], words[1]; len(x)+len(y) > 0; {
			if len(y) == 0 || len(x) > 0 && x[0].Version <= y[0].Version {
				all, x = append(all, x[0]), x[1:]
			} else {
				all, y = append(all, y[0]), y[1:]
			}
		}
	}
	return all
}

// notes are lists for concurrent writers. The notes of one flow stay in order.
type notes[T any] struct {
	shard [16]struct {
		sync.Mutex
		all []T
		_   [32]byte // keeps shards on different cache lines
	}
}

// add records a note of the flow with this number.
func (n *notes[T]) add(number int64, note T) {
	s := &n.shard[uint64(number)%uint64(len(n.shard))]
	s.Lock()
	s.all = append(s.all, note)
	s.Unlock()
}

// take returns all notes and removes them.
func (n *notes[T]) take() []T {
	var all []T
	for i := range n.shard {
		s := &n.shard[i]
		s.Lock()
		all = slices.Concat(all, s.all)
		s.all = nil
		s.Unlock()
	}
	return all
}
