//go:build system

package system

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"netbank/cluster/verdict"
	"netbank/frontend/ops"
)

// The verdict gets what it needs from a real journal: who was declined with which code, and how many are in doubt.
func TestTheVerdictFollowsWhatBecomesOfPayments(t *testing.T) {
	t.Parallel()
	w := &watched{testCluster: newCluster(t, 300)}
	w.arrive(15, w.pay)
	f := func(faults, words string, causes ...verdict.Cause) {
		t.Helper()
		w.faults(faults)
		w.await("a failing verdict with "+words, func() bool {
			var s ops.Status
			err := w.call(w.nodes[0], http.MethodGet, "/api/v1/status", nil, &s)
			return err == nil && s.Health.Level == verdict.Failing && slices.Contains(causes, s.Health.Cause) &&
				strings.Contains(s.Health.Text.Cause, words)
		})
	}
	f(`{"decline":"05"}`, "code is 05", verdict.CoreDeclines)
	f(`{"decline":"96"}`, "code 96", verdict.InDoubt, verdict.CoreStopped)
}
