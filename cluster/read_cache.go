package cluster

import (
	"hash/maphash"
	"sync"
	"time"

	"github.com/dgraph-io/ristretto/v2"
	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/journal"
)

const (
	// cachedFor is how long a worker keeps a customer's sign-in state or a payment that awaits confirmation.
	cachedFor = time.Minute
	// finishedCachedFor is how long a coordinator keeps a finished payment, whose page is opened at once and seldom again.
	finishedCachedFor = 10 * time.Second
)

// pageCache holds what customers' pages need and the node does not have in memory anyway. On a coordinator that is
// finished payments. On a worker it is sign-in states and payments that await confirmation; finished ones are in its
// paymentCache. Package session caches customers' records, by the same revisions.
type pageCache struct {
	worker    bool
	revisions *revisions
	payments  *copies[journal.Payment]
	access    *copies[journal.Access] // nil on a coordinator

	mu   sync.Mutex
	mark journal.TouchMark // up to which a coordinator's revisions follow its journal

	following func(*journal.Machine) // follow; made once, because a method value for each read would allocate
}

func newPageCache(entries int, worker bool) *pageCache {
	const parts = 4 // three of a customer, and a payment
	c := &pageCache{worker: worker, revisions: newRevisions(parts * entries), payments: newCopies[journal.Payment](entries)}
	c.following = c.follow
	if worker {
		c.access = newCopies[journal.Access](entries)
	}
	return c
}

func (c *pageCache) close() {
	c.payments.close()
	if c.worker {
		c.access.close()
	}
}

// follow voids the revisions of what a coordinator's journal has changed since the last call. The machine of an installed
// snapshot does not know the mark, so all are void then.
func (c *pageCache) follow(m *journal.Machine) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var known bool
	if c.mark, known = m.Touched(c.mark, func(t journal.Touch) { c.revisions.void(t) }); !known {
		c.revisions.voidAll()
	}
}

// paymentPart returns the part of a payment that this node caches.
func (c *pageCache) paymentPart(id journal.PaymentID) journal.Touch {
	if c.worker {
		return journal.Touch{Part: journal.PartReceived, Payment: id}
	}
	return journal.Touch{Part: journal.PartFinished, Payment: id}
}

// usesCache reports whether there is a cache that may be used at this moment.
func (n *Node) usesCache() bool { return n.cache != nil && n.reader.cacheCurrent() }

// CustomerRevisions returns the revisions of journal.PartRecord and journal.PartFactors of a customer. What CustomerByID
// returns afterwards may be used again for as long as the revision of its part stays the same. They are 0 while nothing may
// be cached: if the cache is off, or on a worker to which no coordinator pushes changes.
func (n *Node) CustomerRevisions(id journal.CustomerID) (record, factors uint64) {
	if !n.usesCache() {
		return 0, 0
	}
	r := n.cache.revisions
	return r.of(journal.Touch{Part: journal.PartRecord, Customer: id}), r.of(journal.Touch{Part: journal.PartFactors, Customer: id})
}

// CachedAccess is Access for pages. On a worker it may lack what its coordinator has applied within CacheTrustedFor,
// though never anything that the worker has looked up or caught up with.
func (n *Node) CachedAccess(id journal.CustomerID) (journal.Access, bool, error) {
	if !n.Worker() {
		return n.Access(id)
	}
	part, revision := journal.Touch{Part: journal.PartAccess, Customer: id}, uint64(0)
	if n.usesCache() {
		revision = n.cache.revisions.of(part)
		if a := n.cache.access.get(part, revision); a != nil {
			n.metrics.cachedAccess.hits.Inc()
			return *a, true, nil
		}
	}
	n.metrics.cachedAccess.misses.Inc()
	a, ok, err := n.Access(id)
	if ok && err == nil && revision != 0 && revision == n.cache.revisions.of(part) { // else a push has brought a newer one
		n.cache.access.set(part, revision, &a, cachedFor)
	}
	return a, ok, err
}

// CachedPayment is Payment for pages, and as current as CachedAccess. A payment that awaits confirmation may still have an
// Executor that the journal has cleared.
func (n *Node) CachedPayment(id journal.PaymentID) (journal.Payment, bool, error) {
	worker := n.Worker()
	var seen journal.Payment
	if worker {
		if seen, _ = n.payment(id); seen.Immutable() && !seen.Contradicted {
			n.metrics.cachedPayments.hits.Inc()
			return seen, true, nil
		}
	}
	revision := n.paymentRevision(id)
	if revision != 0 {
		// The leader's answers reach a worker over another stream, and may be ahead of the touches (rule 8).
		if p := n.cache.payments.get(n.cache.paymentPart(id), revision); p != nil && p.Version >= seen.Version {
			n.metrics.cachedPayments.hits.Inc()
			return *p, true, n.staleness(p.State)
		}
	}
	p, ok, err := n.Payment(id)
	if worker || !ok || p.State.Final() { // a coordinator has open payments in memory
		n.metrics.cachedPayments.misses.Inc()
	}
	if ok && err == nil {
		n.cachePayment(&p, revision)
	}
	return p, ok, err
}

// paymentRevision returns 0 while nothing may be cached.
func (n *Node) paymentRevision(id journal.PaymentID) uint64 {
	if !n.usesCache() {
		return 0
	}
	return n.cache.revisions.of(n.cache.paymentPart(id))
}

// cachePayment keeps a payment if it is of the kind that this node caches. Its revision was taken before it was read.
func (n *Node) cachePayment(p *journal.Payment, revision uint64) {
	switch c := n.cache; {
	case revision == 0:
	case c.worker && p.State == journal.StateReceived:
		c.payments.set(c.paymentPart(p.ID), revision, p, cachedFor)
	case !c.worker && p.State.Final() && n.Now()-p.Changed < journal.Millis(cachedFor.Milliseconds()): // older ones may be pruned
		c.payments.set(c.paymentPart(p.ID), revision, p, finishedCachedFor)
	}
}

type hitCounters struct{ hits, misses prometheus.Counter }

// copies keeps copies of parts in ristretto, which may drop one, or store it late and over a newer one.
type copies[V journal.Access | journal.Payment] struct {
	seed  maphash.Seed
	mu    sync.RWMutex // ristretto must not be used while it closes
	cache *ristretto.Cache[uint64, *copyOf[V]]
}

type copyOf[V journal.Access | journal.Payment] struct {
	part     journal.Touch
	revision uint64
	value    V
}

func newCopies[V journal.Access | journal.Payment](entries int) *copies[V] {
	cache, err := ristretto.NewCache(&ristretto.Config[uint64, *copyOf[V]]{
		NumCounters: 10 * int64(entries), MaxCost: int64(entries), BufferItems: 64, IgnoreInternalCost: true,
	})
	if err != nil {
		panic(err) // only for sizes below 1
	}
	return &copies[V]{seed: maphash.MakeSeed(), cache: cache}
}

// get returns the copy of a part that has this revision, or nil. The caller must not change it.
func (c *copies[V]) get(part journal.Touch, revision uint64) *V {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if found, ok := c.cache.Get(maphash.Comparable(c.seed, part)); ok && found.part == part && found.revision == revision {
		return &found.value
	}
	return nil
}

func (c *copies[V]) set(part journal.Touch, revision uint64, value *V, lifetime time.Duration) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	c.cache.SetWithTTL(maphash.Comparable(c.seed, part), &copyOf[V]{part, revision, *value}, 1, lifetime)
}

func (c *copies[V]) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cache.Close()
}
