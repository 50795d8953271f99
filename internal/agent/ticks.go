package agent

import (
	"context"
	"iter"
	"time"
)

// ticks yields after every period, until ctx is done.
func ticks(ctx context.Context, period time.Duration) iter.Seq[time.Time] {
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

// nowAndTicks is like ticks, but first yields at once.
func nowAndTicks(ctx context.Context, period time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		if yield(time.Now()) {
			ticks(ctx, period)(yield)
		}
	}
}
