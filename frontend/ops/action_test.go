package ops

import (
	"net/http"
	"strings"
	"testing"

	"netbank/cluster/journal"
)

// A command that the journal has refused is neither reported as done nor written to the audit log.
func TestCustomerActions_ReportTheJournalsVerdict(t *testing.T) {
	f := func(action string, verdict journal.Verdict, status int, want string) {
		t.Helper()
		b := &fakeBank{verdict: verdict}
		w := send(newPort(t, b), "POST", "/api/v1/customers/wang/"+action, token, `{"reason":"x"}`)
		if w.Code != status || !strings.Contains(w.Body.String(), want) || len(b.notes) > 0 {
			t.Errorf("%s, %v: %d %s, audit events %v; want %d %q", action, verdict, w.Code, w.Body, b.notes, status, want)
		}
	}
	for _, action := range []string{"unlock", "reset-factors", "block", "unblock"} {
		f(action, journal.NotFound, http.StatusNotFound, "there is no customer")
		f(action, journal.Exists, http.StatusServiceUnavailable, "the journal refused the change: exists")
	}
	f("unblock", journal.NotAllowed, http.StatusConflict, "has just added or ended a block")
	f("block", journal.TooMany, http.StatusConflict, "this one was not recorded")
	f("block", journal.NotUpgraded, http.StatusConflict, "not all nodes know this command")
}
