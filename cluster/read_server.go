package cluster

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

var (
	errBehind         = fmt.Errorf("cluster: this node is behind, and has not caught up within %v with what the asking node has seen", BehindMax)
	errNoLocalJournal = errors.New("cluster: this node has no journal, so it cannot answer lookups")
	errTooManyReaders = fmt.Errorf("cluster: %d nodes use this one for their lookups already, which is the limit", GuestsMax)
)

// settingsChunk is the number of partners in one message. Each can take about 70 kB.
const settingsChunk = 4

// readServer serves the workers that read at this coordinator.
type readServer struct {
	count   atomic.Int64
	version atomic.Uint64 // counts changes of keys, partners and drains

	mu      sync.Mutex
	all     map[*readSession]bool
	closed  bool
	serving sync.WaitGroup // the sessions in all
}

// readSession is the state for one of these workers.
type readSession struct {
	n    *Node
	node journal.NodeID // the asking node
	link *stream.Link
	wake chan struct{}

	subscription subscription

	mu    sync.Mutex
	waits map[uint64]*waiter // waiting lookups, by their id
	due   []uint64           // ids of those whose change has come
}

// applied handles an applied entry: it notices changes of the settings, and has touches pushed.
func (r *readServer) applied(b *journal.Batch) {
	if r.count.Load() == 0 || b == nil {
		return
	}
	for _, c := range b.Commands {
		switch body := c.GetBody().(type) {
		case *command.Command_Reseal:
			if body.Reseal.GetSecret() != command.Secret_SECRET_ROOT_KEY {
				continue
			}
		case *command.Command_PutKey, *command.Command_KeepKey, *command.Command_PutPartner, *command.Command_LockPartner, *command.Command_DrainNode:
		default:
			continue
		}
		r.version.Add(1)
		break
	}
	r.signalAll()
}

// settingsChanged sends the settings to all workers again.
func (r *readServer) settingsChanged() {
	r.version.Add(1)
	r.signalAll()
}

func (r *readServer) signalAll() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for one := range r.all {
		one.signal()
	}
}

func (r *readServer) add(one *readSession) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return ErrClosed
	}
	if len(r.all) >= GuestsMax {
		return errTooManyReaders
	}
	if r.all == nil {
		r.all = make(map[*readSession]bool)
	}
	r.all[one] = true
	r.count.Add(1)
	r.serving.Add(1)
	return nil
}

func (r *readServer) remove(one *readSession) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.all, one)
	r.count.Add(-1)
	r.serving.Done()
}

// close refuses new sessions and waits for the others, which end when the node begins to close. Their last lookups must
// not reach a store that is closed.
func (r *readServer) close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.serving.Wait()
}

func (r *readSession) signal() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// snapshotInstalled is called after another node's snapshot has replaced this node's state. Any change that somebody
// waits for may have come with it.
func (n *Node) snapshotInstalled() {
	n.readServer.settingsChanged()
	if n.watch.waiters.Load() == 0 {
		return
	}
	// In the background, so as not to hold up the state machine, and one payment at a time, so that entries can be
	// applied in between.
	n.start(func() {
		for _, id := range n.watch.ids() {
			if p, ok := n.payment(id); ok {
				n.watch.reached(&p)
			}
		}
	})
}

// serveReads answers a node's lookups until the stream ends.
func (n *Node) serveReads(link *stream.Link, peer stream.Identity) error {
	r := &readSession{n: n, node: peer.Node, link: link, wake: make(chan struct{}, 1), waits: make(map[uint64]*waiter)}
	err := errNoLocalJournal
	if !n.Worker() {
		err = n.readServer.add(r)
	}
	if err != nil {
		link.Turn(0, 0, err.Error())
		link.Wait()
		return err
	}
	defer n.readServer.remove(r)
	link.Beat(n.readHeartbeat)
	welcome := stream.Welcomed{Term: n.highestTerm.Load(), Journal: journal.VersionNewest, WallMillis: n.clock.wall().UnixMilli()}
	if err := link.Welcome(welcome); err == nil {
		n.metrics.readerStreams.Inc()
		r.serve()
	}
	link.Wait()
	r.mu.Lock()
	waits := r.waits
	r.waits = nil
	r.mu.Unlock()
	for _, w := range waits { // without the lock, which the state machine takes when it reports a change
		n.watch.remove(w)
	}
	return nil
}

// readHeartbeat returns the heartbeat for workers that read here. It says how far this copy of the journal is, and who
// leads as far as this node knows.
func (n *Node) readHeartbeat() *wire.Message {
	h := &wire.Heartbeat{Term: n.highestTerm.Load(), Applied: n.log.Stats().AppliedIndex}
	h.Led = n.Led() && !n.Health().PassedOver() // or workers go to another coordinator
	if n.gateTerm.Load() != 0 {
		h.Leader, h.LeaderTerm = uint32(n.executor.Node), n.gateTerm.Load()
	} else if n.cfg.Leader != nil {
		leader, term := n.cfg.Leader()
		h.Leader, h.LeaderTerm = uint32(leader), term
	}
	return &wire.Message{Body: &wire.Message_Heartbeat{Heartbeat: h}}
}

func (r *readSession) serve() {
	pushed := make(chan struct{})
	go func() {
		defer close(pushed)
		r.push()
	}()
	defer func() { <-pushed }()
	for {
		all, err := r.link.Read()
		if err != nil {
			return
		}
		for _, m := range all {
			switch body := m.GetBody().(type) {
			case *wire.Message_Ask:
				err = r.handleRequest(body.Ask)
			case *wire.Message_Forget:
				r.forget(body.Forget.GetId())
			case *wire.Message_Heartbeat:
				r.answerHeartbeat(body.Heartbeat.GetSentUs())
			case nil:
			default:
				err = fmt.Errorf("%w: unexpected message %T from a node that looks things up", stream.ErrFrame, body)
			}
			if err != nil {
				r.link.Close(err)
				return
			}
		}
	}
}

// handleRequest answers one lookup. After an error the stream must end.
func (r *readSession) handleRequest(a *wire.Ask) error {
	if !r.caughtUp(a.AtLeast) {
		return errBehind
	}
	var id journal.PaymentID
	switch n := len(a.Key); a.What {
	case wire.What_WHAT_PAYMENT, wire.What_WHAT_CHANGE, wire.What_WHAT_PLACE, wire.What_WHAT_PAYMENTS, wire.What_WHAT_MANDATE, wire.What_WHAT_EXPRESS:
		if n != len(id) && !(n == 0 && a.What == wire.What_WHAT_PAYMENTS) {
			return fmt.Errorf("%w: a payment id of %d bytes", stream.ErrFrame, n)
		}
		copy(id[:], a.Key)
	}
	t := &wire.Told{Id: a.Id}
	switch a.What {
	case wire.What_WHAT_CHANGE:
		return r.await(a)
	case wire.What_WHAT_SEARCH:
		r.n.start(func() { r.reply(r.search(a)) }) // the worker's other reads must not wait for it
		return nil
	case wire.What_WHAT_PAYMENT:
		r.fill(t, id)
	case wire.What_WHAT_PLACE:
		p, ok, _ := r.n.reader.place(id)
		if at := journal.Millis(a.AtMs); at != 0 {
			p, ok = journal.Place{At: at, Ahead: r.n.Ahead(at)}, true
		}
		t.Found, t.Place = ok, encodePlace(&p)
	case wire.What_WHAT_PAYMENTS:
		page, _ := r.n.reader.paymentsOf(journal.CustomerID(a.Customer), id)
		for _, p := range page {
			t.Payments = append(t.Payments, stream.PutPayment(&p))
		}
		t.Found = true
	case wire.What_WHAT_EXPRESS:
		var parent journal.PaymentID
		copy(parent[:], a.Parent)
		p, ok, at, _ := r.n.reader.expressPayment(parent, id)
		t.Found, t.Payment, t.StampMs = ok, stream.PutPayment(&p), int64(at)
	case wire.What_WHAT_MANDATE:
		if m, ok, _ := r.n.reader.mandate(id); ok {
			t.Mandates = append(t.Mandates, stream.PutMandate(&m))
		}
	case wire.What_WHAT_MANDATES:
		all, _ := r.n.reader.mandatesOf(journal.CustomerID(a.Customer))
		for i := range all {
			t.Mandates = append(t.Mandates, stream.PutMandate(&all[i]))
		}
	case wire.What_WHAT_STATISTICS:
		r.statistics(a.Days, t)
	case wire.What_WHAT_STATEMENT, wire.What_WHAT_STATEMENT_PAGE:
		t.Statement = r.statement(a)
	case wire.What_WHAT_CAMPAIGNS:
		t.Campaigns, t.Found = r.campaigns(a.Campaigns)
	case wire.What_WHAT_USERNAME, wire.What_WHAT_CUSTOMER:
		var c journal.Customer
		if a.What == wire.What_WHAT_USERNAME {
			c, t.Found, _ = r.n.Customer(string(a.Key))
		} else {
			c, t.Found, _ = r.n.CustomerByID(journal.CustomerID(a.Customer))
		}
		if t.Found {
			t.Customer = stream.PutCustomer(&c)
		}
	case wire.What_WHAT_ACCESS:
		access, ok, _ := r.n.Access(journal.CustomerID(a.Customer))
		t.Found, t.Access = ok, stream.PutAccess(&access)
		if access.Blocked {
			block, _ := r.n.Block(journal.CustomerID(a.Customer))
			t.Block = stream.PutBlock(block)
		}
	default:
		return fmt.Errorf("%w: unknown kind of lookup %d", stream.ErrFrame, a.What)
	}
	r.reply(t)
	return nil
}

// reply sends an answer. The applied index is read after the lookup, so it is never lower than the index at which the
// answer was seen. Touches go first, so that the worker's cache never shows less than an answer has shown.
func (r *readSession) reply(t *wire.Told) {
	t.Applied = r.n.log.Stats().AppliedIndex
	r.pushTouches(t.Applied)
	_ = r.link.Send(&wire.Message{Body: &wire.Message_Told{Told: t}}) // on an error, the link ends
}

// fill looks a payment up.
func (r *readSession) fill(t *wire.Told, id journal.PaymentID) {
	p, ok := r.n.payment(id)
	t.Found, t.Payment = ok, stream.PutPayment(&p)
}

// caughtUp waits until this node has applied everything that the asking node has seen. The worker's other reads wait
// meanwhile, because they need the same.
func (r *readSession) caughtUp(index uint64) bool {
	for waited, wait := time.Duration(0), time.Millisecond; r.n.log.Stats().AppliedIndex < index; waited += wait {
		if waited >= BehindMax || !r.n.sleep(wait) {
			return false
		}
	}
	return true
}

// await answers as soon as a payment has reached the version or outcome that was asked for, which may be at once.
func (r *readSession) await(a *wire.Ask) error {
	id := a.Id
	w := &waiter{id: journal.PaymentID(a.Key), above: a.Above, outcome: a.Outcome}
	w.notify = func() {
		r.mu.Lock()
		r.due = append(r.due, id)
		r.mu.Unlock()
		r.signal()
	}
	r.mu.Lock()
	sound := len(r.waits) < AsksMax && r.waits[id] == nil
	if sound {
		r.waits[id] = w
	}
	r.mu.Unlock()
	if !sound {
		return fmt.Errorf("%w: more than %d waiting lookups, or the same number twice", stream.ErrFrame, AsksMax)
	}
	if !r.n.watch.add(w) {
		r.mu.Lock()
		delete(r.waits, id)
		r.mu.Unlock()
		return ErrOverloaded
	}
	// Register first, then look the payment up: so a change between the two cannot be missed.
	if p, ok := r.n.payment(w.id); ok && p.Version > w.above && (!w.outcome || isOutcome(p.State)) {
		w.notify()
	}
	return nil
}

// forget ends a waiting lookup and returns its waiter, or nil if there was none.
func (r *readSession) forget(id uint64) *waiter {
	r.mu.Lock()
	w := r.waits[id]
	delete(r.waits, id)
	r.mu.Unlock()
	if w != nil {
		r.n.watch.remove(w)
	}
	return w
}

// push sends touches, answers to waiting lookups, and the marks and settings at the beginning and whenever they have changed.
func (r *readSession) push() {
	version, marks := uint64(0), r.sendMarks(nil)
	tick := time.NewTicker(marksEvery)
	defer tick.Stop()
	for first := true; ; first = false {
		if now := r.n.readServer.version.Load(); first || now != version {
			version = now
			r.sendSettings()
		}
		r.pushTouches(0)
		r.mu.Lock()
		due := r.due
		r.due = nil
		r.mu.Unlock()
		for _, id := range due {
			if w := r.forget(id); w != nil {
				t := &wire.Told{Id: id}
				r.fill(t, w.id)
				r.reply(t)
			}
		}
		select {
		case <-r.wake:
		case <-tick.C:
			marks = r.sendMarks(marks)
		case <-r.n.closing:
			r.link.Close(ErrClosed)
			return
		case <-r.link.Ended():
			return
		}
	}
}

// sendSettings sends all keys and partners, and whether the worker is being drained.
func (r *readSession) sendSettings() {
	var keys []journal.Key
	var partners []journal.Partner
	r.n.log.View(func(m *journal.Machine) { keys, partners = m.Keys(), m.Partners() })
	w := &wire.Settings{First: true, Applied: r.n.log.Stats().AppliedIndex}
	for i := range keys {
		w.Keys = append(w.Keys, stream.PutKey(&keys[i]))
	}
	for i := range partners {
		w.Partners = append(w.Partners, stream.PutPartner(&partners[i]))
		if len(w.Partners) == settingsChunk {
			_ = r.link.Send(&wire.Message{Body: &wire.Message_Settings{Settings: w}})
			w = &wire.Settings{Applied: w.Applied}
		}
	}
	w.Last = true
	if since, reason := r.n.drainingOf(r.node); since > 0 {
		w.Draining = &wire.Draining{SinceMs: int64(since), Reason: reason}
	}
	_ = r.link.Send(&wire.Message{Body: &wire.Message_Settings{Settings: w}})
}
