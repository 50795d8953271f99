//go:build !linux

package derive

import "time"

// cpuTime is not needed where no priority is lowered.
func cpuTime(int) (time.Duration, bool) { return 0, false }

// lowerPriority does nothing: on systems other than Linux, a separate process has to suffice.
func lowerPriority() error { return nil }
