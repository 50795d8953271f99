package cluster

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// remoteReader is the journalReader of a worker. It keeps a stream to any coordinator and reads there. The coordinator
// must have applied everything that this node has seen. Partners and keys are kept here, as last received.
type remoteReader struct {
	n            *Node // set before run
	coordinators func() []journal.NodeID
	index        atomic.Uint64 // highest applied index of any answer; a node that is asked must have applied it
	settings     atomic.Pointer[settings]
	marks        atomic.Pointer[marks]
	cache        paymentCache
	pushes       pushState
	leaderHint   atomic.Pointer[leaderHint]
	led          atomic.Bool   // the asked node has a leader
	ready        chan struct{} // closed when the settings have arrived for the first time
	readyOnce    sync.Once

	mu       sync.Mutex
	link     *stream.Link // nil while no node can be asked
	node     journal.NodeID
	since    time.Time // of link's last change
	lastID   uint64
	requests map[uint64]*readRequest // unanswered lookups; they are repeated over the next link

	// Owned by the goroutine that reads the stream.
	partialSettings *settings // settings received in part
	leaderlessThere int       // consecutive heartbeats without a leader, while this node has one
	leaderlessBoth  int       // the same, while this node has none either
}

// readRequest is a read in progress.
type readRequest struct {
	message *wire.Ask
	onReply func(*wire.Told) // called once with the answer, unless the request is cancelled
}

// leaderHint is the leader, as far as the asked node knows, or a guess.
type leaderHint struct {
	node journal.NodeID
	term uint64
}

// settings are all keys and partners, and whether this node is being drained.
type settings struct {
	keys          []journal.Key
	partners      []journal.Partner
	byID          map[journal.PartnerID]int
	byFingerprint map[[32]byte]int
	applied       uint64 // applied index of the node that sent them
	draining      draining
}

func newRemoteReader(coordinators func() []journal.NodeID) *remoteReader {
	r := &remoteReader{coordinators: coordinators, ready: make(chan struct{}), requests: make(map[uint64]*readRequest), since: time.Now()}
	r.settings.Store(&settings{})
	r.marks.Store(&marks{})
	r.leaderHint.Store(&leaderHint{})
	return r
}

// payment looks a payment up at another node. If that fails, it returns the payment as last seen, with ErrStale. A payment
// that this node has seen may still be unknown to the other one, or not be kept any more.
func (r *remoteReader) payment(id journal.PaymentID) (journal.Payment, bool, error) {
	if seen, ok := r.cache.get(id); ok && seen.Immutable() && !seen.Contradicted {
		return seen, true, nil
	}
	t, err := r.request(&wire.Ask{What: wire.What_WHAT_PAYMENT, Key: id[:]})
	seen, ok := r.cache.get(id) // the answer's payment, or a newer version if one was seen meanwhile
	switch {
	case ok && (err == nil && t.Found || seen.State.Final()):
		return seen, true, nil
	case err == nil:
		return journal.Payment{}, false, nil
	case ok:
		return seen, true, ErrStale
	}
	return journal.Payment{}, false, err
}

// paymentsOf lists a customer's payments as the asked node knows them, but in a newer version if this node has seen one
// (rule 8).
func (r *remoteReader) paymentsOf(customer journal.CustomerID, before journal.PaymentID) ([]journal.Payment, error) {
	ask := &wire.Ask{What: wire.What_WHAT_PAYMENTS, Customer: uint64(customer)}
	if before != (journal.PaymentID{}) {
		ask.Key = before[:]
	}
	t, err := r.request(ask)
	if err != nil {
		return nil, err
	}
	page := make([]journal.Payment, 0, min(len(t.Payments), HistoryMax))
	for _, w := range t.Payments[:min(len(t.Payments), HistoryMax)] {
		p, err := stream.TakePayment(w)
		if err != nil || p.Customer != customer {
			return nil, errors.Join(ErrUnavailable, err)
		}
		r.remember(p)
		if seen, ok := r.cache.get(p.ID); ok {
			p = seen
		}
		page = append(page, p)
	}
	return page, nil
}

func (r *remoteReader) expressPayment(parent, id journal.PaymentID) (journal.Payment, bool, journal.Millis, error) {
	if seen, ok := r.cache.get(id); ok && seen.Immutable() && seen.Kind.Express() && seen.Parent == parent {
		return seen, true, 0, nil
	}
	t, err := r.request(&wire.Ask{What: wire.What_WHAT_EXPRESS, Key: id[:], Parent: parent[:]})
	if err != nil || !t.Found {
		return journal.Payment{}, false, journal.Millis(t.GetStampMs()), err
	}
	p, _ := stream.TakePayment(t.Payment) // handleReply has checked it
	if seen, ok := r.cache.get(p.ID); ok {
		p = seen
	}
	return p, true, journal.Millis(t.StampMs), nil
}

func (r *remoteReader) mandate(id journal.MandateID) (journal.Mandate, bool, error) {
	all, err := r.mandates(&wire.Ask{What: wire.What_WHAT_MANDATE, Key: id[:]})
	if len(all) == 0 {
		return journal.Mandate{}, false, err
	}
	return all[0], true, nil
}

func (r *remoteReader) mandatesOf(customer journal.CustomerID) ([]journal.Mandate, error) {
	return r.mandates(&wire.Ask{What: wire.What_WHAT_MANDATES, Customer: uint64(customer)})
}

func (r *remoteReader) mandates(ask *wire.Ask) (all []journal.Mandate, _ error) {
	t, err := r.request(ask)
	for _, w := range t.GetMandates() {
		m, err := stream.TakeMandate(w)
		if err != nil {
			return nil, errors.Join(ErrUnavailable, err)
		}
		all = append(all, m)
	}
	return all, err
}

func (r *remoteReader) cachedPayment(id journal.PaymentID) (journal.Payment, bool) {
	return r.cache.get(id)
}

func (r *remoteReader) standing(journal.PaymentID) (journal.Standing, bool) {
	return journal.Standing{}, false
}

func (r *remoteReader) place(id journal.PaymentID) (journal.Place, bool, error) {
	t, err := r.request(&wire.Ask{What: wire.What_WHAT_PLACE, Key: id[:]})
	return decodePlace(t.GetPlace()), t.GetFound(), err
}

// ahead returns the number of all who wait if no coordinator answers.
func (r *remoteReader) ahead(at journal.Millis) int {
	t, err := r.request(&wire.Ask{What: wire.What_WHAT_PLACE, Key: make([]byte, len(journal.PaymentID{})), AtMs: int64(at)})
	if err != nil || !t.GetFound() {
		return r.n.Line().Waiting
	}
	return int(t.GetPlace().GetAhead())
}

func (r *remoteReader) customer(username string) (journal.Customer, bool, error) {
	t, err := r.request(&wire.Ask{What: wire.What_WHAT_USERNAME, Key: []byte(username)})
	return stream.TakeCustomer(t.GetCustomer()), t.GetFound(), err
}

func (r *remoteReader) customerByID(id journal.CustomerID) (journal.Customer, bool, error) {
	t, err := r.request(&wire.Ask{What: wire.What_WHAT_CUSTOMER, Customer: uint64(id)})
	return stream.TakeCustomer(t.GetCustomer()), t.GetFound(), err
}

func (r *remoteReader) access(id journal.CustomerID) (journal.Access, bool, error) {
	t, err := r.request(&wire.Ask{What: wire.What_WHAT_ACCESS, Customer: uint64(id)})
	if err != nil {
		return journal.Access{}, false, err
	}
	a, err := stream.TakeAccess(t.Access)
	if err != nil {
		return journal.Access{}, false, errors.Join(ErrUnavailable, err)
	}
	return a, t.Found, nil
}

func (r *remoteReader) block(id journal.CustomerID) (journal.Block, error) {
	t, err := r.request(&wire.Ask{What: wire.What_WHAT_ACCESS, Customer: uint64(id)})
	return stream.TakeBlock(t.GetBlock()), err
}

func (r *remoteReader) partner(id journal.PartnerID) (p journal.Partner, ok bool) {
	s := r.settings.Load()
	at, ok := s.byID[id]
	if ok {
		p = s.partners[at]
	}
	return p, ok
}

func (r *remoteReader) partnerByFingerprint(fingerprint [32]byte) (p journal.Partner, ok bool) {
	s := r.settings.Load()
	at, ok := s.byFingerprint[fingerprint]
	if ok {
		p = s.partners[at]
	}
	return p, ok
}

func (r *remoteReader) lockedOut(id journal.PartnerID) bool {
	p, ok := r.partner(id)
	return ok && p.LockedOut()
}

func (r *remoteReader) partners() []journal.Partner { return slices.Clone(r.settings.Load().partners) }

func (r *remoteReader) keys() []journal.Key { return slices.Clone(r.settings.Load().keys) }

func (r *remoteReader) draining() (since journal.Millis, reason string) {
	d := &r.settings.Load().draining
	return d.since, d.reason
}

func (r *remoteReader) joined() bool {
	select {
	case <-r.ready:
		return true
	default:
		return false
	}
}

func (r *remoteReader) behind() bool { return false }

// catchUp need not wait: later reads go to coordinators that have applied the index.
func (r *remoteReader) catchUp(index uint64, _ gate.Time) bool {
	raise(&r.index, index)
	raise(&r.pushes.needed, index)
	return true
}

// subscribe registers the waiter here and at the coordinator.
func (r *remoteReader) subscribe(w *waiter) bool {
	if !r.n.watch.add(w) {
		return false
	}
	id := w.id
	w.requestID = r.begin(&wire.Ask{What: wire.What_WHAT_CHANGE, Key: id[:], Above: w.above, Outcome: w.outcome}, nil)
	if w.requestID == 0 {
		r.n.watch.remove(w)
		return false
	}
	return true
}

func (r *remoteReader) unsubscribe(w *waiter) {
	r.n.watch.remove(w)
	r.cancel(w.requestID)
}

// mayBeAuthorised is also true for a payment that has left the cache; trackOutcome finds out when that one ends.
func (r *remoteReader) mayBeAuthorised(id journal.PaymentID) bool {
	p, ok := r.cache.get(id)
	return !ok || p.State == journal.StateAuthorised
}

// remember caches a payment received from another node, and wakes those who waited for it to reach this state.
func (r *remoteReader) remember(p journal.Payment) {
	if p.State != journal.StateNone && !p.Lost() && r.cache.put(&p) {
		r.n.watch.reached(&p)
	}
}

// trackOutcome asks for the final outcome of a payment that this process has sent, but whose reported outcome the journal
// did not accept.
func (r *remoteReader) trackOutcome(id journal.PaymentID) {
	told := func(*wire.Told) {
		r.n.inbox.do(func(l *leader) {
			l.unaccepted = slices.DeleteFunc(l.unaccepted, func(other journal.PaymentID) bool { return other == id })
			delete(l.confirmations, id.Request())
		})
	}
	_ = r.begin(&wire.Ask{What: wire.What_WHAT_CHANGE, Key: id[:], Outcome: true}, told)
}

// paymentCache holds recently seen payments: at least KnownMax of them, and at most twice as many.
type paymentCache struct {
	mu         sync.Mutex
	young, old map[journal.PaymentID]journal.Payment
}

// put remembers a payment unless a newer version is known (rule 8). It reports whether it did.
func (k *paymentCache) put(p *journal.Payment) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if seen, ok := k.getLocked(p.ID); ok && seen.Version > p.Version {
		return false
	}
	if k.young == nil || len(k.young) >= KnownMax {
		k.young, k.old = make(map[journal.PaymentID]journal.Payment), k.young
	}
	k.young[p.ID] = *p
	return true
}

// distrust makes a finished payment Contradicted. Such a copy is used only while no coordinator can be asked.
func (k *paymentCache) distrust(id journal.PaymentID) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if p, ok := k.getLocked(id); ok && p.State.Final() {
		p.Contradicted = true
		k.young[id] = p
	}
}

func (k *paymentCache) get(id journal.PaymentID) (journal.Payment, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.getLocked(id)
}

func (k *paymentCache) getLocked(id journal.PaymentID) (journal.Payment, bool) {
	p, ok := k.young[id]
	if !ok {
		p, ok = k.old[id]
	}
	return p, ok
}

// ReadsStatus says which node a node without a journal uses for lookups.
type ReadsStatus struct {
	Node   journal.NodeID // 0 if no node can be asked
	Since  time.Time      // of the last change
	Leader journal.NodeID // as far as that node knows; 0: neither it nor this node has one
}

func (r *remoteReader) status() ReadsStatus {
	led := r.n.Led()
	r.mu.Lock()
	defer r.mu.Unlock()
	s := ReadsStatus{Node: r.node, Since: r.since}
	if led || r.led.Load() {
		s.Leader = r.leaderHint.Load().node
	}
	return s
}
