package console

import (
	"testing"

	"netbank/cluster/journal"
	"netbank/frontend/ops/internal/api"
)

// Invariant UnknownIsNotFailed, for those who support customers.
func TestUnknownIsNotFailed_SupportIsToldThatItIsNotKnown(t *testing.T) {
	f := func(state journal.State, want string) {
		t.Helper()
		if got := effectOnAccount(&api.Case{Explained: api.Explained{State: state.String()}}); got != want {
			t.Errorf("%s is told as %q, want %q", state, got, want)
		}
	}
	f(journal.StateReceived, "not-charged")
	f(journal.StateAuthorised, "not-yet-known")
	f(journal.StateInDoubt, "not-yet-known")
	f(journal.StateReversing, "not-yet-known")
	f(journal.StateSettled, "charged-once")
	f(journal.StateRejected, "not-charged")
	f(journal.StateExpired, "not-charged")
	f(journal.StateCancelled, "not-charged")
	if got := effectOnAccount(&api.Case{Explained: api.Explained{State: journal.StateCancelled.String(), Uncertain: true}}); got != "not-yet-known" {
		t.Errorf("a payment that was cancelled in a restore is told as %q", got)
	}
}
