// Package ticks paces the loops of a node's parts.
package ticks

import (
	"iter"
	"time"
)

// Every yields after every period, until stop is closed. Like a time.Ticker, it drops the ticks that a slow loop misses.
func Every(stop <-chan struct{}, period time.Duration) iter.Seq[time.Time] {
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

// NowAndEvery is like Every, but first yields at once.
func NowAndEvery(stop <-chan struct{}, period time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		if yield(time.Now()) {
			Every(stop, period)(yield)
		}
	}
}
