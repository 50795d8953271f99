// Package long marks the tests for which CI has no time. `make test-long` runs them, and .ci/long-tests lists them.
package long

import "testing"

// Only skips a test under -short. It must be the test's first statement. A test of a money rule or an invariant never calls it.
func Only(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("`make test-long` runs this test")
	}
}
