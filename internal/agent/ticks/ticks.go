// Package ticks paces the loops of a node's parts.
package ticks

import (
	"context"
	"iter"
	"time"
)

// Every yields after every period, until ctx is done.
func Every(ctx context.Context, period time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		ticker := time.NewTicker(period)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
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
func NowAndEvery(ctx context.Context, period time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		if yield(time.Now()) {
			Every(ctx, period)(yield)
		}
	}
}
