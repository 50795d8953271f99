package cli

import (
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"netbank/internal/exit"
)

func TestExit_OnlyANodeGivesUpOnABlockedLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		began := time.Now()
		f := func(err error, want time.Duration) {
			t.Helper()
			if code := Exit("netbank", err, w); code != exit.CodeUsage || time.Since(began) != want {
				t.Errorf("code %d after %v", code, time.Since(began))
			}
		}
		f(fmt.Errorf("explained: %w", &nodeError{exit.Usage("wrong"), began.Add(time.Second)}), time.Second)
		r.Close()
		r, w = io.Pipe()
		time.AfterFunc(time.Hour, func() { r.Close() })
		f(exit.Usage("wrong"), time.Hour+time.Second)
	})
}
