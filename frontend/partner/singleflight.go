package partner

import (
	"sync"
	"time"

	"netbank/cluster/journal"
)

// singleflight joins the calls with one idempotency key while the first of them is under way. The journal alone would ensure
// that the key takes effect once. Joining spares it the work, and gives every repeat the first call's answer.
type singleflight struct {
	limits Limits

	mu    sync.Mutex
	byKey map[journal.Key16]*pendingCreate
	// doubtful holds the creates that were answered PDNG and whose outcome is being pursued. The payment may exist, may
	// still be created, or may never exist.
	doubtful   map[journal.PaymentID]journal.PartnerID
	closed     bool
	background sync.WaitGroup // goroutines of resolveInDoubt
}

func newSingleflight(limits Limits) *singleflight {
	return &singleflight{limits: limits, byKey: map[journal.Key16]*pendingCreate{}, doubtful: map[journal.PaymentID]journal.PartnerID{}}
}

// pendingCreate is a create under way. answer is written before done is closed, and does not change afterwards.
type pendingCreate struct {
	key    journal.Key16
	hash   requestHashes
	done   chan struct{}
	answer answer
}

// answer is the result of a create: a payment, a payment whose creation is in doubt, or a problem.
type answer struct {
	payment  journal.PaymentID
	existed  bool // the journal knew the key: an earlier call created the payment
	doubt    bool
	lost     bool // with doubt: a restore has lost the payment with this key
	mandate  bool // payment is the id of a mandate
	problem  *problemKind
	detail   string // of the problem; if empty, the default detail of its kind
	capacity bool   // the problem is a 503

	expires, bookBy journal.Millis // of the payment
}

// begin returns the pending create of a key. If first is true, the caller must perform the create and then call finish. The
// result is nil if CreatesInFlight creates are already under way.
func (f *singleflight) begin(key journal.Key16, hash requestHashes) (fl *pendingCreate, first bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if fl = f.byKey[key]; fl != nil {
		return fl, false
	}
	if len(f.byKey) >= f.limits.CreatesInFlight {
		return nil, false
	}
	fl = &pendingCreate{key: key, hash: hash, done: make(chan struct{})}
	f.byKey[key] = fl
	return fl, true
}

// finish gives the answer to all callers that wait for it. If keep is true, later callers get it too, until forget is
// called.
func (f *singleflight) finish(fl *pendingCreate, a answer, keep bool) {
	fl.answer = a
	close(fl.done)
	if !keep {
		f.forget(fl)
	}
}

func (f *singleflight) forget(fl *pendingCreate) {
	f.mu.Lock()
	delete(f.byKey, fl.key)
	f.mu.Unlock()
}

// wait waits for the first call's answer, for AttachTimeout at most.
func (f *singleflight) wait(fl *pendingCreate) (answer, bool) {
	timer := time.NewTimer(f.limits.AttachTimeout)
	defer timer.Stop()
	select {
	case <-fl.done:
		return fl.answer, true
	case <-timer.C:
		return answer{}, false
	}
}

// markInDoubt records that the creation of a payment is in doubt. It reports false if Limits.Uncertain such payments are
// being pursued already, or after close. If it reports true, the caller must call resolved in the end.
func (f *singleflight) markInDoubt(id journal.PaymentID, by journal.PartnerID) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed || len(f.doubtful) >= f.limits.Uncertain {
		return false
	}
	f.background.Add(1)
	f.doubtful[id] = by
	return true
}

func (f *singleflight) resolved(id journal.PaymentID) {
	f.mu.Lock()
	delete(f.doubtful, id)
	f.mu.Unlock()
	f.background.Done()
}

// close makes doubt refuse everything, and waits until every payment in doubt is resolved.
func (f *singleflight) close() {
	f.mu.Lock()
	f.closed = true
	f.mu.Unlock()
	f.background.Wait()
}

// inDoubtPartner returns the partner whose create of this payment is being pursued, or 0 if there is none.
func (f *singleflight) inDoubtPartner(id journal.PaymentID) journal.PartnerID {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.doubtful[id]
}

func (f *singleflight) counts() (underWay, doubtful int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.byKey), len(f.doubtful)
}
