package gate

import "cmp"

// LimitReason names the rule that has moved an adaptive limit. Metrics, logs and the status use the same word for it.
type LimitReason uint8

const (
	limitStart             LimitReason = iota // the search has begun
	limitThroughput                           // the posterior expects the most work there
	limitCeiling                              // it would go higher, but for the ceiling
	limitUnused                               // no load has needed more seats
	limitDrop                                 // the core suddenly does much less
	limitSlowCalls                            // fewer seats are tried, because calls are very slow
	limitTimeouts                             // many calls got no answer
	limitCutUndone                            // fewer seats made calls no faster
	limitDelay                                // answers are delayed, so the same work takes more seats
	limitDelayEnded                           // they are no longer
	limitExpected                             // the stated capacity needs so many seats
	limitExpectationFailed                    // the core slowed down under the expected limit
	limitUnloaded                             // the core is as fast as without load, and uses nearly so many
	limitDistant                              // the same as limitDelay, for a core whose answers are always late

	// LimitReasons is the number of reasons.
	LimitReasons = iota
)

func (r LimitReason) String() string {
	names := [LimitReasons]string{
		"start", "throughput", "ceiling", "unused", "drop", "slow-calls", "timeouts", "cut-undone", "delay", "delay-ended",
		"expected", "expectation-failed", "unloaded", "distant",
	}
	if int(r) < len(names) {
		return names[r]
	}
	return "unknown"
}

// largeMove is the factor, up or down, from which a move is more than the search's usual unrest.
const largeMove = 1.4

// LimitMove is a change of Snapshot.Found.
type LimitMove struct {
	At       Time
	From, To int
	Reason   LimitReason
}

// LimitMoves tells why an adaptive limit has moved. The limits that are tried around the best one are no moves.
type LimitMoves struct {
	Last      LimitMove
	LastLarge LimitMove            // all moves since the one before, once they add up to a factor of 1.4; with the last one's reason
	Counts    [LimitReasons]uint64 // since the gate was made
}

// recordMove records what the rules have done together. A change that a later rule has overruled is no move.
func (s *limitSearch) recordMove() {
	m := &s.moves
	if s.best == m.Last.To {
		return
	}
	move := LimitMove{At: s.last, From: m.Last.To, To: s.best, Reason: s.reason}
	m.Last = move
	m.Counts[move.Reason]++
	move.From = cmp.Or(s.largeFrom, move.To)
	s.largeFrom = move.From
	smaller := float64(min(move.From, move.To))
	larger := float64(max(move.From, move.To))
	if larger >= largeMove*smaller {
		s.largeFrom = move.To
		m.LastLarge = move
	}
}
