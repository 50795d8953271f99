package system

import (
	"net/http"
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
	f := func(faults string, cause verdict.Cause, words string) {
		t.Helper()
		w.faults(faults)
		w.await(string(cause)+" and "+words, func() bool {
			var s ops.Status
			err := w.call(w.nodes[0], http.MethodGet, "/api/v1/status", nil, &s)
			return err == nil && s.Health.Level == verdict.Failing && s.Health.Cause == cause && strings.Contains(s.Health.Text.Cause, words)
		})
	}
	f(`{"decline":"05"}`, verdict.CoreDeclines, "code is 05")
}
