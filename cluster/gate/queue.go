package gate

// flowOverRoom bounds the length of a flow queue, as a multiple of the room left in the queue.
const flowOverRoom = 8

// queue holds the calls that wait for a seat. Each entry is in three orders at once: in its flow queue by the deadline of
// its first try (which call is next), in its tier by latest deadline (which call gives way when the queue is full), and
// among all calls by deadline (which call is too late).
type queue struct {
	entries    []entry // the slab, shared with the seats
	flows      []flowQueue
	freeFlows  []int32
	flowOf     index // class, tier and partner -> flow queue
	rings      [Classes][Tiers]ring
	tiers      [Classes]uint8 // one bit for each tier that has a flow queue
	turns      [Classes]uint8 // position in the round of the tiers; it moves while several wait
	latest     [Classes][Tiers]heap
	byDeadline heap

	length   int
	lengthOf [Classes]int
	workOf   [Classes]work
	arrivals uint64
	places   [Classes]int    // places in the queue guaranteed to each class
	weights  map[uint32]work // the partners' quanta; workUnit if not listed
}

func newQueue(entries []entry, size int, shares [Classes]float64, weights map[uint32]float64) queue {
	q := queue{
		entries:    entries,
		flows:      make([]flowQueue, size),
		freeFlows:  make([]int32, size),
		flowOf:     newIndex(size),
		byDeadline: heap{nodes: make([]heapNode, 0, size), at: make([]int32, len(entries))},
		weights:    make(map[uint32]work, len(weights)),
	}
	for partner, weight := range weights {
		q.weights[partner] = work(weight * float64(workUnit))
	}
	for i := range q.freeFlows {
		q.freeFlows[i] = int32(size - 1 - i)
	}
	at := make([]int32, len(entries))
	for class := range q.latest {
		q.places[class] = int(shares[class] * float64(size))
		for tier := range q.rings[class] {
			q.rings[class][tier].current = none
			q.latest[class][tier] = heap{nodes: make([]heapNode, 0, size), at: at}
		}
	}
	return q
}

// add puts an entry into the queue, which must have room.
func (q *queue) add(slot int32, partner uint32) {
	e := &q.entries[slot]
	q.arrivals++
	e.place, e.arrival = queued, q.arrivals
	e.child, e.next, e.prev = none, none, none
	e.flow = q.flowFor(e.class, e.tier, partner)
	l := &q.flows[e.flow]
	l.root = q.meld(l.root, slot)
	l.work += e.cost
	l.length++
	q.rings[e.class][e.tier].work += e.cost
	q.latest[e.class][e.tier].push(-int64(e.deadline), ^e.arrival, slot)
	q.byDeadline.push(int64(e.deadline), e.arrival, slot)
	q.length++
	q.lengthOf[e.class]++
	q.workOf[e.class] += e.cost
}

// remove takes an entry out, wherever it stands.
func (q *queue) remove(slot int32) {
	e := &q.entries[slot]
	l := &q.flows[e.flow]
	l.root = q.cut(l.root, slot)
	l.work -= e.cost
	l.length--
	q.rings[e.class][e.tier].work -= e.cost
	if l.root == none {
		q.closeFlow(e.flow)
	}
	q.latest[e.class][e.tier].remove(slot)
	q.byDeadline.remove(slot)
	q.length--
	q.lengthOf[e.class]--
	q.workOf[e.class] -= e.cost
}

// first returns the call with the earliest deadline. The queue must not be empty.
func (q *queue) first() int32 { return q.byDeadline.nodes[0].slot }

func flowKey(class Class, tier uint8, partner uint32) uint64 {
	return uint64(class)<<40 | uint64(tier)<<32 | uint64(partner)
}

func (q *queue) flowFor(class Class, tier uint8, partner uint32) int32 {
	key := flowKey(class, tier, partner)
	if l := q.flowOf.get(key); l != none {
		return l
	}
	l := q.freeFlows[len(q.freeFlows)-1]
	q.freeFlows = q.freeFlows[:len(q.freeFlows)-1]
	q.flows[l] = flowQueue{partner: partner, class: class, tier: tier, root: none, quantum: q.quantum(partner)}
	q.flowOf.put(key, l)
	q.insert(&q.rings[class][tier], l)
	q.tiers[class] |= 1 << tier
	return l
}

func (q *queue) quantum(partner uint32) work {
	if quantum, listed := q.weights[partner]; listed {
		return quantum
	}
	return workUnit
}

// full reports whether the queue has no room for a call of this flow queue: because the queue is full, or because the
// flow queue is eight times as long as the room that is left (dynamic thresholds: Choudhury and Hahne, IEEE/ACM Trans.
// Networking 1998). So one partner's flood leaves a ninth of the queue to the others.
func (q *queue) full(class Class, tier uint8, partner uint32) bool {
	room := len(q.flows) - q.length
	if room <= 0 {
		return true
	}
	if q.length < flowOverRoom*room {
		return false // even a single flow queue would not be too long
	}
	l := q.flowOf.get(flowKey(class, tier, partner))
	return l != none && q.flows[l].length >= flowOverRoom*room
}

// aheadInTier estimates how much work of the same tier starts before a call that would join this flow queue now: what all
// flow queues of the tier start in the turns that this flow queue needs. A partner's flood is ahead of that partner's own
// calls, but only one turn of it is ahead of another partner's.
func (q *queue) aheadInTier(class Class, tier uint8, partner uint32, cost work) work {
	r := &q.rings[class][tier]
	if r.flows == 0 || r.flows == 1 && q.flows[r.current].partner == partner {
		return r.work
	}
	own, quanta := work(0), r.quanta
	quantum := q.quantum(partner)
	if l := q.flowOf.get(flowKey(class, tier, partner)); l != none {
		own = q.flows[l].work
	} else {
		quanta += quantum
	}
	turns := float64(own+cost) / float64(quantum)
	return work(min(float64(r.work), turns*float64(quanta)-float64(cost)))
}

func (q *queue) closeFlow(l int32) {
	ln := &q.flows[l]
	r := &q.rings[ln.class][ln.tier]
	q.take(r, l)
	if r.flows == 0 {
		q.tiers[ln.class] &^= 1 << ln.tier
		r.passed = 0
	}
	q.flowOf.remove(l)
	q.freeFlows = append(q.freeFlows, l)
}

// next returns the call of a class that starts next: the tier and then the partner whose turn it is, then earliest
// deadline. The class must have calls waiting.
func (q *queue) next(class Class) (slot, flow int32) {
	flow = q.turn(&q.rings[class][q.nextTier(class)])
	return q.flows[flow].root, flow
}

// givesWay returns the call that leaves a full queue to make room for work of this class and tier, or none: the one with
// the latest deadline in a class that yields or, if the tier has fewer than its guaranteed places, in the same class.
// Tiers that have no more than their guaranteed places are the last to lose one.
func (q *queue) givesWay(class Class, tier uint8) int32 {
	from, found := q.yields(class)
	if !found {
		if q.shortTiers(class)&(1<<tier) == 0 {
			return none
		}
		from = class
	}
	if slot := q.latestOf(from, q.tierPlaces(from)); slot != none {
		return slot
	}
	return q.latestOf(from, 0)
}

// yields returns the class that gives a place in a full queue to work of this class: the lowest one below it. Guaranteed
// shares apply to the queue as well, because a share of the seats is worthless to work that cannot wait for one. So within
// its guaranteed places a class gives way to nobody, and can take them back even from better classes.
func (q *queue) yields(class Class) (_ Class, found bool) {
	owed := q.lengthOf[class] < q.places[class]
	for c := Class(Classes); c > 0; c-- {
		if worse := c - 1; (worse > class || owed && worse != class) && q.lengthOf[worse] > q.places[worse] {
			return worse, true
		}
	}
	return 0, false
}
