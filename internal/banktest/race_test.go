//go:build race

package banktest

import (
	"runtime"
	"testing"
)

// The race detector can crash when two threads fire virtual timers at once (golang/go#78156).
func TestMain(m *testing.M) {
	runtime.GOMAXPROCS(1)
	m.Run()
}
