package replica

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"netbank/cluster/journal"
)

// Future is a proposal in progress.
type Future interface {
	// Done is closed when the outcome is known, or when it is certain that it will not become known.
	Done() <-chan struct{}
	// Wait waits for Done. After ErrNotLeader, ErrBusy, ErrEntry and ErrClosed, the entry was never appended. After
	// ErrUnknown, its fate is unknown.
	Wait() (Outcome, error)
}

// Outcome is the result of applying a proposed entry. Everybody who waits for the same Future gets the same slices.
type Outcome struct {
	Index   uint64
	Term    uint64           // term in which the entry was appended
	Results []journal.Result // one for each command of the batch
	Changes []journal.Change

	owner *response
}

// Release lets a later entry reuse the slices, which nobody may read afterwards. It need not be called.
func (o Outcome) Release() {
	if o.owner != nil {
		o.owner.release()
	}
}

// proposal implements Future.
type proposal struct {
	entry   []byte
	batch   *journal.Batch // the decoded entry, so that the state machine need not decode it again
	raft    raft.ApplyFuture
	once    sync.Once
	done    chan struct{}
	outcome Outcome
	err     error
}

// Done implements Future.
func (p *proposal) Done() <-chan struct{} { return p.done }

// Wait implements Future.
func (p *proposal) Wait() (Outcome, error) {
	<-p.done
	return p.outcome, p.err
}

func (p *proposal) resolve(outcome Outcome, err error) {
	p.once.Do(func() {
		p.outcome, p.err = outcome, err
		close(p.done)
	})
}

// proposer passes entries to Raft in the order of the Propose calls, and resolves them in the same order. Raft accepts
// no entries while it writes to the disk, so this happens in a goroutine of its own and not in the caller's.
type proposer struct {
	apply   func(entry []byte, timeout time.Duration) raft.ApplyFuture
	failed  func(error) // gets Raft's error for an entry
	waiting chan *proposal
	offered chan *proposal
	ended   chan struct{}

	mu     sync.Mutex
	closed bool
	held   bool          // the leadership is being transferred
	idle   chan struct{} // closed when open becomes empty, if somebody waits for that
	// open holds the unresolved proposals by the address of the entry's first byte. On this node, Raft passes the
	// proposed slice itself to the state machine.
	open map[*byte]*proposal
}

func newProposer(apply func([]byte, time.Duration) raft.ApplyFuture, failed func(error)) *proposer {
	p := &proposer{
		apply:   apply,
		failed:  failed,
		waiting: make(chan *proposal, ProposalsMax),
		offered: make(chan *proposal, ProposalsMax),
		ended:   make(chan struct{}),
		open:    make(map[*byte]*proposal, ProposalsMax),
	}
	go p.offer()
	go p.collect()
	return p
}

// propose starts a proposal. It never blocks.
func (p *proposer) propose(entry []byte) Future {
	f := &proposal{entry: entry, done: make(chan struct{})}
	if err := f.decode(); err != nil {
		f.resolve(Outcome{}, err)
		return f
	}
	if err := p.enqueue(f); err != nil {
		f.resolve(Outcome{}, err)
	}
	return f
}

// decode rejects entries that the state machine could not read. If one were committed, no node of the cluster could
// continue.
func (p *proposal) decode() error {
	if len(p.entry) == 0 || len(p.entry) > EntryBytesMax {
		return fmt.Errorf("%w: it has %d bytes, the limits are 1 and %d", ErrEntry, len(p.entry), EntryBytesMax)
	}
	p.batch = new(journal.Batch)
	if err := p.batch.UnmarshalVT(p.entry); err != nil {
		return fmt.Errorf("%w: %w", ErrEntry, err)
	}
	if v := p.batch.Version; v < journal.Version || v > journal.VersionNewest {
		return fmt.Errorf("%w: it has version %d, this program writes %d to %d", ErrEntry, v, journal.Version, journal.VersionNewest)
	}
	return nil
}

func (p *proposer) enqueue(f *proposal) error {
	key := &f.entry[0]
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return ErrClosed
	}
	if p.held {
		return fmt.Errorf("%w (it is handing the leadership over)", ErrNotLeader)
	}
	if len(p.open) >= ProposalsMax {
		return ErrBusy
	}
	if p.open[key] != nil {
		return fmt.Errorf("%w: the same slice was proposed before and is not finished", ErrEntry)
	}
	p.open[key] = f
	p.waiting <- f // never blocks: it has room for all open proposals
	return nil
}

// decoded returns the batch of an entry that was proposed on this node and is unresolved.
func (p *proposer) decoded(entry []byte) (*journal.Batch, bool) {
	if len(entry) == 0 {
		return nil, false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.open[&entry[0]]
	if f == nil {
		return nil, false
	}
	return f.batch, true
}

func (p *proposer) pending() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.open)
}

func (p *proposer) offer() {
	defer close(p.offered)
	for f := range p.waiting {
		f.raft = p.apply(f.entry, enqueueTimeout)
		p.offered <- f
	}
}

func (p *proposer) collect() {
	defer close(p.ended)
	for f := range p.offered {
		outcome, err := outcomeOf(f.raft)
		if err != nil {
			p.failed(f.raft.Error())
		}
		p.mu.Lock()
		delete(p.open, &f.entry[0])
		if p.idle != nil && len(p.open) == 0 {
			close(p.idle)
			p.idle = nil
		}
		p.mu.Unlock()
		f.resolve(outcome, err)
	}
}

// outcomeOf waits for Raft's answer and translates it.
func outcomeOf(f raft.ApplyFuture) (Outcome, error) {
	err := f.Error()
	if err == nil {
		r, ok := f.Response().(*response)
		if !ok {
			return Outcome{}, fmt.Errorf("%w: this node stopped while it was applied", ErrUnknown)
		}
		return Outcome{Index: f.Index(), Term: r.term, Results: r.results, Changes: r.changes, owner: r}, nil
	}
	// Raft assigns the index when it appends an entry. Without an index, these errors mean that the entry never will be
	// appended.
	if f.Index() == 0 {
		switch {
		case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress):
			return Outcome{}, fmt.Errorf("%w (%v)", ErrNotLeader, err)
		case errors.Is(err, raft.ErrEnqueueTimeout):
			return Outcome{}, fmt.Errorf("%w (Raft accepted none for %v, because it is writing the log)", ErrBusy, enqueueTimeout)
		case errors.Is(err, raft.ErrRaftShutdown):
			return Outcome{}, ErrClosed
		}
	}
	return Outcome{}, fmt.Errorf("%w: %v", ErrUnknown, err)
}

// hold refuses new entries until resume is called, and waits for those in progress.
func (p *proposer) hold(ctx context.Context) error {
	p.mu.Lock()
	p.held = true
	var idle chan struct{}
	if len(p.open) > 0 {
		idle = make(chan struct{})
		p.idle = idle
	}
	p.mu.Unlock()
	if idle == nil {
		return nil
	}
	select {
	case <-idle:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p *proposer) resume() {
	p.mu.Lock()
	p.held = false
	p.mu.Unlock()
}

// drain refuses new entries for good, and waits up to limit for those in progress.
func (p *proposer) drain(limit time.Duration) {
	p.mu.Lock()
	if !p.closed {
		p.closed = true
		close(p.waiting)
	}
	p.mu.Unlock()
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-p.ended:
	case <-timer.C:
	}
}

// abandon resolves the remaining proposals after Raft has stopped. Raft never answers for entries that were committed
// but not passed to the state machine.
func (p *proposer) abandon() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, f := range p.open {
		f.resolve(Outcome{}, fmt.Errorf("%w: this node stopped before it was applied", ErrUnknown))
	}
}
