package phrase

import "testing"

func TestANounAfterAnArgumentOfOneIsSingular(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if got := Fill(text, Arguments("n", 1, "all", 11, "reason", "{n} seats"), (*Phrase).String); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
	f("at most {n} seats", "at most 1 seat")
	f("{n} days instead of {all} days", "1 day instead of 11 days")
	f("node {n} leads", "node 1 leads")
	f("because: {reason}", "because: {n} seats")
}
