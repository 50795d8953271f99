package gate

const (
	// Probes is how many calls may be inside a core that has stopped answering, to find out whether it is back.
	Probes = 8
	// Two probes are at most this part of the core timeout apart.
	probeParts = 4
)

// limit is the concurrency limit, in seats: configured, or found by limitSearch, and capped by the operator's ceiling.
type limit struct {
	requested int
	ceiling   int // the upper bound in force: see ceilings
	allowed   int // the result of both, stored because every event needs it
}

func (l *limit) request(seats int) { *l = l.of(seats, l.ceiling) }

func (l *limit) cap(ceiling int) { *l = l.of(l.requested, ceiling) }

func (limit) of(wished, ceiling int) limit {
	return limit{requested: wished, ceiling: ceiling, allowed: max(1, min(wished, ceiling))}
}

// seats returns the number of seats while the core answers.
func (l *limit) seats() int { return l.allowed }

// probing returns how many calls may be tried while the core is silent: enough to notice that it is back, too few to
// bury it when it comes back. The limit itself is unchanged, because a core that loses capacity keeps its knee.
func (l *limit) probing() int { return min(Probes, l.allowed) }
