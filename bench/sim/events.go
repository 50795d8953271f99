package sim

import (
	"time"

	"netbank/cluster/gate"
)

type eventKind uint8

const (
	comes        eventKind = iota // a customer of stream at32 arrives
	offered                       // call at32 reaches the leader
	told                          // the leader hears that the customer of call at32 has left
	settles                       // the leader hears of the answer to call at32
	granted                       // the node of call at32 may send it
	refused                       // customer at32 hears of the refusal
	answered                      // the node of call at32 has the core's answer
	patienceOver                  // the customer's, with call at32
	nextStep                      // customer at32 does the next step
	again                         // customer at32 tries again
	weatherTurns                  // the change number at32 of the weather
	leaderGone
	leaderCame
	sampleDue
	lineDue     // the room looks at the gate's load
	comesIn     // customer at32, called from the line, comes in
	polls       // the page of customer at32 looks at its place
	reachesStep // customer at32 has sent the password, or asked for a code
	bookingLost // the leader stops waiting for the answer to call at32, a grant of the backlog
)

type event struct {
	at     time.Duration
	order  uint64 // breaks ties: of simultaneous events, the one planned first comes first
	ticket gate.Ticket
	retry  time.Duration
	at32   int32
	kind   eventKind
}

// events is a binary heap. container/heap would allocate for every event.
type events struct {
	heap  []event
	order uint64
}

func (q *events) add(at time.Duration, kind eventKind, slot int32, ticket gate.Ticket) {
	q.push(event{at: at, kind: kind, at32: slot, ticket: ticket})
}

func (q *events) before(i, k int) bool {
	a, b := &q.heap[i], &q.heap[k]
	return a.at < b.at || a.at == b.at && a.order < b.order
}

func (q *events) push(e event) {
	q.order++
	e.order = q.order
	q.heap = append(q.heap, e)
	for i := len(q.heap) - 1; i > 0; {
		parent := (i - 1) / 2
		if !q.before(i, parent) {
			return
		}
		q.heap[i], q.heap[parent] = q.heap[parent], q.heap[i]
		i = parent
	}
}

func (q *events) next() (time.Duration, bool) {
	if len(q.heap) == 0 {
		return 0, false
	}
	return q.heap[0].at, true
}

func (q *events) take() event {
	top := q.heap[0]
	last := len(q.heap) - 1
	q.heap[0] = q.heap[last]
	q.heap = q.heap[:last]
	for i := 0; ; {
		child := 2*i + 1
		if child >= last {
			return top
		}
		if child+1 < last && q.before(child+1, child) {
			child++
		}
		if !q.before(child, i) {
			return top
		}
		q.heap[i], q.heap[child] = q.heap[child], q.heap[i]
		i = child
	}
}
