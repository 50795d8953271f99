package replica

import (
	"runtime"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
)

// Bounds of the store of finished payments. It uses memory for the cache, the filter of idempotency keys and at most four
// memtables.
const (
	StoreCacheBytes     = 64 << 20 // the store's cache, at least; otherwise 1/128 of the machine's memory
	storeCacheMax       = 4 << 30  // the store's cache, at most
	StoreMemtableBytes  = 16 << 20 // one memtable of the store, at least; otherwise 1/2048 of the machine's memory
	storeMemtableMax    = 64 << 20 // one memtable of the store, at most
	storeFilterMin      = 32 << 20 // what the filter of idempotency keys may grow to, at least; otherwise 1/32 of the machine's memory
	storeFilterMax      = 1 << 30  // what the filter of idempotency keys may grow to, at most
	storeMemtablesMax   = 4
	StoreOpenFilesMax   = 512
	storeBloomBits      = 10 // 1 % of the lookups of missing keys read a block
	storeCompactionsMax = 8  // concurrent compactions, at most; otherwise one for every four processors
)

// storeFlushesMerged is how many flushes are compacted at once. Idempotency keys and customers' histories are spread over all
// tables of their kind, so each compaction rewrites the whole next level, however little it brings. Pebble's default is two.
const storeFlushesMerged = 12

// storeFormat is fixed, so that a newer Pebble does not upgrade a directory that an older version may have to read.
const storeFormat = pebble.FormatTableFormatV6

// storeSize is what the store may use of the machine.
type storeSize struct {
	cache, memtable, filter int64
	compactions             int
}

func storeSizeFor(memory int64, processors int) storeSize {
	return storeSize{
		cache:       min(max(memory/128, StoreCacheBytes), storeCacheMax),
		memtable:    min(max(memory/2048, StoreMemtableBytes), storeMemtableMax),
		filter:      min(max(memory/32, storeFilterMin), storeFilterMax),
		compactions: min(max(processors/4, 1), storeCompactionsMax),
	}
}

func (c Config) storeSize() storeSize { return storeSizeFor(c.Memory, runtime.GOMAXPROCS(0)) }

func (size storeSize) options() *pebble.Options {
	options := &pebble.Options{
		CacheSize:                   size.cache,
		DisableWAL:                  true,
		FormatMajorVersion:          storeFormat,
		MaxOpenFiles:                StoreOpenFilesMax,
		MemTableSize:                uint64(size.memtable),
		MemTableStopWritesThreshold: storeMemtablesMax,
		L0CompactionThreshold:       2 * storeFlushesMerged,
		L0StopWritesThreshold:       6 * storeFlushesMerged,
		CompactionConcurrencyRange:  func() (int, int) { return 1, size.compactions },
	}
	options.Experimental.SpanPolicyFunc = oneKindATable
	for i := range options.Levels {
		options.Levels[i].FilterPolicy = bloom.FilterPolicy(storeBloomBits)
		options.Levels[i].FilterType = pebble.TableFilter
	}
	return options
}

// oneKindATable ends each table where the keys' first byte changes. Payments arrive in the order of their keys, so their
// tables then overlap few others, and move down the levels without being written again. A table that began with random
// keys and ended with new payments would overlap all old payments.
func oneKindATable(first []byte) (_ pebble.SpanPolicy, end []byte, _ error) {
	if len(first) > 0 && first[0] < 0xff {
		end = []byte{first[0] + 1}
	}
	return pebble.SpanPolicy{}, end, nil
}
