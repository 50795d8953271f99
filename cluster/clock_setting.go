package cluster

import (
	"time"

	"netbank/cluster/journal"
)

const (
	// correctionMax is how far the journal's time follows the clocks without an operator: at once, and in correctionPeriod.
	correctionMax    = 30 * time.Second
	correctionPeriod = time.Hour
	// slowdownFactor says how long a journal that is ahead runs slower: ten seconds for each one. It thus loses more than
	// a slewed clock gains.
	slowdownFactor = 10
)

// clockSetting derives the journal's time from a reading of the monotonic clock. The journal's time is the corrected time,
// plus what it is still ahead of that because it cannot go back. Readings and all fields are in ms.
type clockSetting struct {
	base        int64 // the corrected time at reading 0
	slowUntil   int64 // the reading at which the journal is no longer ahead
	corrections int64 // their sum, with signs, at the reading correctedAt
	correctedAt int64
}

func (s clockSetting) stamp(reading int64) journal.Millis {
	return journal.Millis(s.base + reading + s.ahead(reading))
}

func (s clockSetting) ahead(reading int64) int64 {
	return max(s.slowUntil-reading, 0) / slowdownFactor
}

// moved returns the setting with another corrected time. The journal jumps to it if it is later, and otherwise slows down.
func (s clockSetting) moved(reading, by int64) clockSetting {
	s.slowUntil = max(s.slowUntil, reading) - by*slowdownFactor
	s.base += by
	return s
}

// recentCorrections returns the sum of the corrections, which shrinks by correctionMax in each correctionPeriod.
func (s clockSetting) recentCorrections(reading int64) int64 {
	forgotten := (reading - s.correctedAt) / int64(correctionPeriod/correctionMax)
	return max(s.corrections-forgotten, 0) + min(s.corrections+forgotten, 0)
}

// corrected is like moved, but reports false if that needs an operator. Opposite corrections cancel out, so that clocks
// that were set wrong can be set right again.
func (s clockSetting) corrected(reading, by int64) (clockSetting, bool) {
	s.corrections = s.recentCorrections(reading) + by
	s.correctedAt = reading
	return s.moved(reading, by), correctable(s.corrections) && correctable(by-s.ahead(reading))
}

// correctable reports whether a difference in ms is at most correctionMax, give or take the error of reading clocks.
func correctable(ms int64) bool {
	return max(ms, -ms) <= (correctionMax + ClockYieldAt).Milliseconds()
}
