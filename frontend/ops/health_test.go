package ops

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestReady_FollowsTheChecksAndDoesNotRunThemForEveryCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var runs atomic.Int64
		var now error
		ready := Ready([]Check{{Name: "core", Ask: func() error { runs.Add(1); return now }}})
		f := func(err error, want bool) {
			t.Helper()
			now = err
			runs.Store(0)
			time.Sleep(readyFresh)
			for range 10 {
				if ready() != want || runs.Load() != 1 {
					t.Fatalf("%v: want %v after one run; there were %d", err, want, runs.Load())
				}
			}
		}
		f(nil, true)
		f(errors.New("no leader"), false)
		f(&Fault{Serves: true}, true)
	})
}
