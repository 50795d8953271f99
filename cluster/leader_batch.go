package cluster

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/replica"
)

// entryHead is the largest size of version, term, stamp and clock offset in an entry.
const entryHead = 3*(1+binary.MaxVarintLen64) + 2 + binary.MaxVarintLen64

// commandBytesMax is the largest size of one command, including its tag and length.
const commandBytesMax = replica.EntryBytesMax - entryHead

// entry is a batch on its way through Raft.
type entry struct {
	future replica.Future
	calls  []*call
	term   uint64
	since  gate.Time
	err    error
}

// queue is a first-in, first-out list of calls that reuses its memory.
type queue struct {
	calls []*call
	head  int
}

func (q *queue) len() int { return len(q.calls) - q.head }

func (q *queue) push(c *call) {
	if q.head > 0 && len(q.calls) == cap(q.calls) {
		n := copy(q.calls, q.calls[q.head:])
		clear(q.calls[n:])
		q.calls, q.head = q.calls[:n], 0
	}
	q.calls = append(q.calls, c)
}

func (q *queue) peek() *call {
	if q.len() == 0 {
		return nil
	}
	return q.calls[q.head]
}

func (q *queue) pop() *call {
	if q.len() == 0 {
		return nil
	}
	c := q.calls[q.head]
	q.calls[q.head] = nil
	q.head++
	if q.head == len(q.calls) {
		q.calls, q.head = q.calls[:0], 0
	}
	return c
}

// queue adds a command to the next entries.
func (l *leader) queue(c *call) {
	if c.urgent {
		l.urgent.push(c)
		return
	}
	l.ordinary.push(c)
}

// proposeBatches proposes entries with the waiting commands while fewer than EntriesInFlight are in flight.
func (l *leader) proposeBatches() {
	if l.now < l.packAfter {
		return
	}
	for l.phase == ready && l.commits.inFlight() < EntriesInFlight && l.urgent.len()+l.ordinary.len() > 0 {
		calls, size := l.fillBatch()
		if len(calls) == 0 {
			continue
		}
		e := &entry{calls: calls, term: l.term, since: l.now}
		e.future = l.n.log.Propose(l.encode(calls, size))
		l.commits.start(l.now)
		l.n.metrics.batch(len(calls), size)
		l.n.committing <- e
	}
}

// fillBatch takes as many commands as fit into one entry, urgent ones first.
func (l *leader) fillBatch() (calls []*call, size int) {
	calls = make([]*call, 0, min(l.urgent.len()+l.ordinary.len(), EntryCommandsMax))
	size = entryHead
	for _, q := range [2]*queue{&l.urgent, &l.ordinary} {
		for q.len() > 0 && len(calls) < EntryCommandsMax && size+q.peek().size <= replica.EntryBytesMax {
			c := q.pop()
			if l.mayPack(c) {
				calls = append(calls, c)
				size += c.size
			}
		}
	}
	return calls, size
}

// mayPack marks a call as offered, or drops it if its caller has given up. It refuses a grant that has waited too long
// for its entry. The grant was never offered to Raft, so the refusal is certain.
func (l *leader) mayPack(c *call) bool {
	if c.kind == kindAuthorise {
		if l.now-c.granted < l.n.cfg.SendBy {
			return true
		}
		c.stage.Store(pending)
		l.release(c.ticket, 0, false)
		l.refuse(c, gate.TooLate, time.Second)
		return false
	}
	return c.stage.CompareAndSwap(pending, offered) || c.stage.Load() == offered
}

// encode encodes the batch without building an intermediate object. Raft owns the buffer afterwards.
func (l *leader) encode(calls []*call, size int) []byte {
	b := make([]byte, 0, size)
	b = binary.AppendUvarint(append(b, 1<<3), uint64(l.version))
	b = binary.AppendUvarint(append(b, 2<<3), l.term)
	b = binary.AppendUvarint(append(b, 3<<3), uint64(l.n.clock.now()))
	if offset := l.n.clock.accepted.Load(); offset != 0 {
		b = binary.AppendUvarint(binary.AppendUvarint(b, 70<<3), uint64(offset))
	}
	for _, c := range calls {
		if c.remote != nil { // as received; every node will decode it in the same way
			b = binary.AppendUvarint(append(b, 4<<3|2), uint64(len(c.remote.command)))
			b = append(b, c.remote.command...)
			continue
		}
		n := c.cmd.SizeVT()
		b = binary.AppendUvarint(append(b, 4<<3|2), uint64(n))
		at := len(b)
		b = slices.Grow(b, n)[:at+n]
		if _, err := c.cmd.MarshalToSizedBufferVT(b[at:]); err != nil {
			// This happens only if a caller changes its command after the call. Its command becomes an empty one, which
			// is answered with BadCommand, and the others in the entry are unaffected.
			b = append(b[:commandStart(at, n)], 4<<3|2, 0)
		}
	}
	return b
}

// commandStart returns where a command of n bytes at offset at begins, including its tag and length.
func commandStart(at, n int) int { return at - (sizeOf(n) - n) }

// sizeInEntry returns the size of a command in an entry, including its tag and length.
func sizeInEntry(cmd *journal.Command) int {
	return sizeOf(cmd.SizeVT())
}

func sizeOf(n int) int { return n + 1 + (bits.Len32(uint32(n)|1)+6)/7 }

// newReferencesCall makes the references of a new journal begin above those of every earlier one. The core may remember
// those of a trial, or of a bank that has lost its journal. It would answer a new payment with the outcome of an old
// one.
func newReferencesCall(stamp journal.Millis) *call {
	c := internalCall(&journal.Command{Body: &command.Command_BumpEpoch{BumpEpoch: &command.BumpEpoch{
		ReferencesAbove: uint64(stamp) * replica.ReferencesPerMilli,
	}}})
	c.urgent = true // before every grant
	return c
}

// raiseReferenceRange moves the journal to the configured range.
func (l *leader) raiseReferenceRange() {
	if l.n.cfg.ReferenceRange == 0 || l.rangedIn == l.term {
		return
	}
	l.rangedIn = l.term
	c := internalCall(&journal.Command{Body: &command.Command_RaiseReferenceRange{RaiseReferenceRange: &command.RaiseReferenceRange{
		Range: uint32(l.n.cfg.ReferenceRange), ReferencesAbove: uint64(l.n.clock.now()) * replica.ReferencesPerMilli,
	}}})
	c.urgent, c.onlyInTerm = true, l.term // before every grant
	l.queue(c)
}

// internalCall returns a call for a command that nobody waits for. It is repeated until its result is definite.
func internalCall(cmd *journal.Command) *call {
	cmd.Id = newCommandID()
	return &call{kind: kindCommand, internal: true, cmd: cmd, size: sizeInEntry(cmd), wake: make(chan struct{}, 1)}
}

// holdsCreate reports whether a command is a create that may repeat what a restore has lost. The journal need not check
// again, because no hold begins while a node runs.
func (l *leader) holdsCreate(c *journal.Command) (held bool) {
	if create := c.GetCreatePayment(); create != nil && !l.holdOver {
		l.n.log.View(func(m *journal.Machine) {
			_, holds := m.Hold()
			held, l.holdOver = m.MayRepeatLost(create), !holds
		})
	}
	return held
}
