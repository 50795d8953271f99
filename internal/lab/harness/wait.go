package harness

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

const pollEvery = 20 * time.Millisecond

// Poll calls try until it reports that it is done or fails, or until ctx is done.
func Poll(ctx context.Context, try func() (done bool, err error)) error {
	for {
		if done, err := try(); done || err != nil {
			return err
		}
		if !Sleep(ctx, pollEvery) {
			return ctx.Err()
		}
	}
}

// Sleep waits for d or until ctx is done, and reports whether ctx is still active.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// Interruptible returns a context that ends with Ctrl-C, SIGTERM or SIGHUP. Once it is cancelled, these signals end the process again.
func Interruptible() (context.Context, context.CancelFunc) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // a terminal that is closed must leave nothing behind either, but nohup holds
		signals = append(signals, syscall.SIGHUP)
	}
	return signal.NotifyContext(context.Background(), signals...)
}
