package replica

import (
	"context"
	"errors"
	"hash/maphash"

	"github.com/cockroachdb/pebble/v2"

	"netbank/cluster/journal"
)

// Sizes of the filter of idempotency keys.
const (
	filterKeysMin    = 1 << 16
	filterKeysABlock = 32 // 16 bits for each key: about 0.1 % of new keys are looked up in Pebble when the filter is full
)

// filterBlock is one cache line of a split block Bloom filter. A key sets one bit in each word.
type filterBlock [8]uint64

// bloomFilter never denies a hash that was added.
type bloomFilter struct {
	blocks []filterBlock
	room   int // how many more keys it is sized for
}

func (f *bloomFilter) probe(hash uint64) (block *filterBlock, bits uint64) {
	return &f.blocks[hash>>32*uint64(len(f.blocks))>>32], hash * 0x9e3779b97f4a7c15 >> 16
}

func (f *bloomFilter) add(hash uint64) {
	block, bits := f.probe(hash)
	for i := range block {
		block[i] |= 1 << (bits >> (6 * i) & 63)
	}
	f.room--
}

func (f *bloomFilter) mayHave(hash uint64) bool {
	block, bits := f.probe(hash)
	for i := range block {
		if block[i]>>(bits>>(6*i)&63)&1 == 0 {
			return false
		}
	}
	return true
}

// keyFilter knows, without asking Pebble, that a new idempotency key is not stored. Every payment asks, and in Pebble the
// answer would cost more with each level. When the filter is full, the next one is built from the store in the background,
// for twice as many keys as there are then; so it also forgets pruned keys.
//
// It follows the store's rule: add and maintain exclude all other calls.
type keyFilter struct {
	seed     maphash.Seed
	bytesMax int
	current  *bloomFilter // nil until the first one is built

	built  chan builtFilter // not nil while the next one is being built
	cancel context.CancelFunc
	missed []uint64 // hashes of the keys added since then
}

type builtFilter struct {
	filter *bloomFilter
	err    error
}

// excludes reports whether the key is certainly not in the store.
func (k *keyFilter) excludes(key []byte) bool {
	return k.current != nil && journal.IsRequestKey(key) && !k.current.mayHave(maphash.Bytes(k.seed, key))
}

func (k *keyFilter) add(key []byte) {
	if !journal.IsRequestKey(key) {
		return
	}
	hash := maphash.Bytes(k.seed, key)
	if k.current != nil {
		k.current.add(hash)
	}
	if k.built != nil {
		k.missed = append(k.missed, hash)
	}
}

// maintain takes over a filter that is ready, or begins to build one that is due. db must have all keys added so far.
func (k *keyFilter) maintain(db *pebble.DB) error {
	if k.built != nil {
		select {
		case b := <-k.built:
			return k.adopt(b)
		default:
			return nil
		}
	}
	if k.current != nil && k.current.room > 0 {
		return nil
	}
	it, err := db.NewIter(nil) // keeps seeing the store as it is now
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	built := make(chan builtFilter, 1)
	k.built, k.cancel = built, cancel
	go func() {
		f, err := k.build(ctx, it)
		built <- builtFilter{f, errors.Join(err, it.Close())}
	}()
	return nil
}

func (k *keyFilter) adopt(b builtFilter) error {
	missed := k.missed
	k.cancel()
	k.built, k.missed = nil, nil
	if b.err != nil {
		return b.err
	}
	for _, hash := range missed {
		b.filter.add(hash)
	}
	k.current = b.filter
	return nil
}

// build reads the keys twice: to count them, and to add them. Beyond bytesMax the filter only excludes fewer keys.
func (k *keyFilter) build(ctx context.Context, it *pebble.Iterator) (*bloomFilter, error) {
	stored := 0
	if err := scanRequestKeys(ctx, it, func([]byte) { stored++ }); err != nil {
		return nil, err
	}
	f := &bloomFilter{room: max(2*stored, filterKeysMin)}
	f.blocks = make([]filterBlock, min(f.room/filterKeysABlock, k.bytesMax/64))
	return f, scanRequestKeys(ctx, it, func(key []byte) { f.add(maphash.Bytes(k.seed, key)) })
}

func scanRequestKeys(ctx context.Context, it *pebble.Iterator, f func(key []byte)) error {
	for first := range 255 {
		from := []byte{byte(first)}
		if !journal.IsRequestKey(from) {
			continue
		}
		it.SetBounds(from, []byte{byte(first + 1)})
		for ok := it.First(); ok && ctx.Err() == nil; ok = it.Next() {
			f(it.Key())
		}
		if err := errors.Join(it.Error(), ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// close ends a build, whose iterator must be closed before the store.
func (k *keyFilter) close() {
	if k.built != nil {
		k.cancel()
		<-k.built
		k.built = nil
	}
}
