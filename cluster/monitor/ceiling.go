package monitor

import (
	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/verdict"
)

// atCeiling reports whether netbank's own ceiling limits the calls: most of its seats are taken, the search wants no fewer,
// and the core is not much slower than without load.
func atCeiling(g *gate.Snapshot, s *cluster.SeatsStatus) bool {
	wanted := g.Found == 0 || 10*g.Found >= 9*g.Ceiling
	return g.Taken > 0 && 4*g.Taken >= 3*g.Ceiling && wanted && (s.Latency == 0 || g.Stretch <= 2*s.Latency)
}

// raiseBy returns the easiest change that raises the ceiling in force, or nothing if there is none.
func raiseBy(ceiling int, s *cluster.SeatsStatus) string {
	switch {
	case s.Derived && s.Stated == 0:
		return verdict.ByCapacity
	case s.Ceilings[journal.LevelReserve] > ceiling:
		return verdict.ByReserve
	case s.Ceilings[journal.LevelEmergency] > ceiling:
		return verdict.ByEmergency
	case s.Max > ceiling && s.Derived:
		return verdict.ByCapacity
	case s.Max > ceiling:
		return verdict.ByPolicy
	case gate.CeilingMax > ceiling:
		return verdict.ByRestart
	}
	return ""
}
