package lab

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"
)

// Settings for waiting until a process answers.
const (
	// ReadyLimit is how long one of the lab's programs may take to start.
	ReadyLimit = 60 * time.Second
	readyPoll  = 50 * time.Millisecond
)

// ErrSilent means that an address did not answer in time.
var ErrSilent = errors.New("no answer")

// Await requests an address until it answers 200, failed returns an error, or the limit has passed (ErrSilent).
func Await(ctx context.Context, url string, limit time.Duration, failed func() error) error {
	return awaitOver(ctx, http.DefaultTransport, url, limit, failed)
}

// firstOf returns a function that returns a failure if one has come.
func firstOf(failures chan error) func() error {
	return func() error {
		select {
		case err := <-failures:
			return err
		default:
			return nil
		}
	}
}

func awaitOver(ctx context.Context, transport http.RoundTripper, url string, limit time.Duration, failed func() error) error {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	client := &http.Client{Transport: transport, Timeout: 2 * time.Second}
	for {
		if resp, err := client.Get(url); err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				return nil
			}
		}
		if err := failed(); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-timer.C:
			return fmt.Errorf("%w: %s within %v", ErrSilent, url, limit)
		case <-time.After(readyPoll):
		}
	}
}

// LastLine returns the last line of a log, which says more than an exit code; empty: there is none.
func LastLine(path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		return ""
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return lines[len(lines)-1]
}
