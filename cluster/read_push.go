package cluster

import (
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// subscription is a coordinator's state for pushing touches to one worker.
type subscription struct {
	mu      sync.Mutex // held until a push is queued, so that values are sent in the order in which they were read
	sentUs  int64      // of the worker's last heartbeat; 0: it has not subscribed
	mark    journal.TouchMark
	applied uint64 // as last sent
}

// answerHeartbeat renews the worker's trust in its cache.
func (r *readSession) answerHeartbeat(sentUs int64) {
	if sentUs == 0 {
		return
	}
	r.subscription.mu.Lock()
	r.subscription.sentUs = sentUs
	r.subscription.mu.Unlock()
	r.pushTouches(math.MaxUint64)
}

// pushTouches sends a subscriber what has changed since the last push. If nothing has, it sends a message only if the last
// one was for an entry before index.
func (r *readSession) pushTouches(index uint64) {
	s := &r.subscription
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sentUs == 0 {
		return
	}
	w := &wire.Touched{Applied: r.n.log.Stats().AppliedIndex, SentUs: s.sentUs}
	r.n.log.View(func(m *journal.Machine) {
		var last journal.Touch
		var known bool
		s.mark, known = m.Touched(s.mark, func(t journal.Touch) {
			if t != last && t.Part != journal.PartFinished {
				w.Touches = append(w.Touches, encodeTouch(m, t))
			}
			last = t
		})
		w.All = !known
	})
	if w.All || len(w.Touches) > 0 || s.applied < index {
		s.applied, w.Latest = w.Applied, r.n.log.Stats().AppliedIndex
		_ = r.link.Send(&wire.Message{Body: &wire.Message_Touched{Touched: w}}) // on an error, the link ends
	}
}

// encodeTouch adds the new value to a touch of a sign-in state, which changes with every payment and is needed by the page
// after it.
func encodeTouch(m *journal.Machine, t journal.Touch) *wire.Touch {
	w := &wire.Touch{Part: uint32(t.Part), Customer: uint64(t.Customer)}
	switch t.Part {
	case journal.PartReceived:
		w.Payment = append(w.Payment, t.Payment[:]...)
	case journal.PartAccess:
		a, _ := m.Access(t.Customer)
		w.Access = stream.PutAccess(&a)
	}
	return w
}

func decodeTouch(w *wire.Touch) journal.Touch {
	t := journal.Touch{Part: journal.Part(w.GetPart()), Customer: journal.CustomerID(w.GetCustomer())}
	copy(t.Payment[:], w.GetPayment())
	return t
}

// pushState says whether the touches that a worker has received are recent enough for it to use its cache.
type pushState struct {
	trustedUntil atomic.Int64  // by this node's monotonic clock
	applied      atomic.Uint64 // no touch up to this entry is missing
	needed       atomic.Uint64 // what this node has caught up with, or has seen at another coordinator
}

// heartbeat returns the heartbeats for the node that is asked.
func (r *remoteReader) heartbeat() func() *wire.Message {
	beat := r.n.heartbeat(0)
	if r.n.cache == nil {
		return beat
	}
	return func() *wire.Message {
		m := beat()
		m.GetHeartbeat().SentUs = max(stream.Micros(r.n.clock.elapsed()), 1)
		return m
	}
}

func (r *remoteReader) cacheCurrent() bool {
	p := &r.pushes
	return r.n.clock.elapsed() < time.Duration(p.trustedUntil.Load()) && p.applied.Load() >= p.needed.Load()
}

// handleTouched voids revisions, and only then extends the trust. That counts from the sending of a heartbeat, not from
// this message's arrival, which may be late on a slow connection or in a process that was suspended.
func (r *remoteReader) handleTouched(w *wire.Touched) error {
	c := r.n.cache
	if c == nil {
		return fmt.Errorf("%w: touches for a node that has not asked for them", stream.ErrFrame)
	}
	raise(&r.index, w.Latest)
	if w.All {
		c.revisions.voidAll()
	}
	for _, t := range w.Touches {
		part := decodeTouch(t)
		if !c.revisions.void(part) || part.Part != journal.PartAccess {
			continue
		}
		a, err := stream.TakeAccess(t.GetAccess())
		if err != nil {
			return err
		}
		c.access.set(part, c.revisions.of(part), &a, cachedFor)
	}
	r.pushes.applied.Store(w.Applied)
	r.pushes.trustedUntil.Store(int64(min(stream.Duration(w.SentUs), r.n.clock.elapsed()) + CacheTrustedFor))
	return nil
}
