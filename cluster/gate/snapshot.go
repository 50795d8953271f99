package gate

import "time"

// Tally counts events since the gate was made, over all classes.
type Tally struct {
	Answers   uint64 // answers from the core, late ones included
	Late      uint64 // those that came after the caller's deadline
	Expired   uint64 // seats that ended at the core timeout
	Withdrawn uint64 // offers that were withdrawn
	Stalls    uint64 // times that the core was found to have stopped answering
}

// Snapshot is the state of the gate for metrics and for the operator's console. It shares no memory with the gate.
type Snapshot struct {
	Limit    int // seats while the core answers, without Resolve's own
	Found    int // the limit that the search expects to be best, around which it tries others; 0 if the limit is not adaptive
	Probes   int // calls inside that were tried during the present stall
	Ceiling  int
	Taken    int // over all classes, including Resolve's own seats
	TakenBy  [Classes]int
	Queued   int
	QueuedBy [Classes]int
	Wait     [Classes]time.Duration // expected wait of an offer made now, behind all waiting calls of its class
	Stretch  time.Duration          // mean time of a call per unit of weight, from the answers
	SeatTime time.Duration          // the same, also considering the ages of the calls inside
	Median   float64                // median of elapsed/(stretch*weight)
	Tail     float64                // 85th percentile of the same
	Stalled  bool
	Silent   time.Duration // if Stalled: how long the core has answered nothing
	Breaker  bool
	Closed   [Classes]bool
	// Counts holds the number of decisions by class and reason; those under Admitted are starts.
	Counts [Classes][Reasons]uint64
	Tally  Tally
	Moves  LimitMoves // of Found
}

// Snapshot returns the state as of the last event.
func (g *Gate) Snapshot() Snapshot {
	s := Snapshot{
		Limit:    g.limit.seats(),
		Ceiling:  g.limit.ceiling,
		Taken:    g.taken,
		TakenBy:  g.takenOf,
		Queued:   g.queue.length,
		QueuedBy: g.queue.lengthOf,
		Stretch:  time.Duration(g.estimate.stretch),
		SeatTime: time.Duration(g.seatTime()),
		Median:   g.estimate.median,
		Tail:     g.estimate.tail,
		Stalled:  g.stalled,
		Breaker:  g.breaker,
		Closed:   g.closed,
		Counts:   g.counts,
		Tally:    g.tally,
	}
	if g.search.enabled {
		s.Found = g.search.best
		s.Moves = g.search.moves
	}
	s.Tally.Stalls = uint64(g.stall)
	if g.stalled {
		s.Probes, s.Silent = g.probes, g.now-g.quietSince
	}
	for class := range s.Wait {
		s.Wait[class] = g.wait(Class(class), g.queue.workOf[class], g.seatTime())
	}
	if g.takenOf[Express] > 0 {
		behindDebits, _ := g.QueueWait(s.QueuedBy[Confirm])
		s.Wait[Confirm] = max(s.Wait[Confirm], behindDebits)
	}
	return s
}
