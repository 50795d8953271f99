// Package periodic has the loop of work that is repeated until it is told to stop.
package periodic

import (
	"iter"
	"time"
)

// Ticks yields after each period, until stop is closed. Like a time.Ticker, it drops the ticks that a slow loop misses.
func Ticks(stop <-chan struct{}, period time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		ticker := time.NewTicker(period)
		defer ticker.Stop()
		for {
			select {
			case <-stop:
				return
			case now := <-ticker.C:
				if !yield(now) {
					return
				}
			}
		}
	}
}

// Run calls f at once, and then at each tick.
func Run(stop <-chan struct{}, period time.Duration, f func()) {
	f()
	for range Ticks(stop, period) {
		f()
	}
}
