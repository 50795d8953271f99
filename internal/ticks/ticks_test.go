package ticks

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestNowAndEvery_YieldsAtOnceAndAtEachTickUntilItIsStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
		defer cancel()
		began := time.Now()
		var calls []time.Duration
		for range NowAndEvery(ctx.Done(), time.Second) {
			calls = append(calls, time.Since(began))
		}
		if !slices.Equal(calls, []time.Duration{0, time.Second, 2 * time.Second}) {
			t.Errorf("called after %v", calls)
		}
	})
}
