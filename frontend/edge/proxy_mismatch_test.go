package edge

import "testing"

func TestAListenerCountsConnectionsThatDoNotFitItsProxies(t *testing.T) {
	f := func(text string, untrusted, unannounced uint64, balancers ...string) {
		t.Helper()
		addr, ln := behind(t, quiet(), balancers...)
		say(t, addr, text)
		if m := ln.Mismatches(); m.Untrusted != untrusted || m.Unannounced != unannounced || m.From.IsLoopback() != (untrusted+unannounced > 0) {
			t.Errorf("trusting %v: %+v", balancers, m)
		}
	}
	announced := header(t, 2, "203.0.113.7:4711") + request
	f(announced, 0, 0, "127.0.0.1")
	f(request, 0, 0)
	f(announced, 1, 0)
	f(announced, 1, 0, "127.0.0.9")
	f(header(t, 1, "203.0.113.7:4711")+request, 1, 0)
	f(request, 0, 0, "127.0.0.1")
	f(requestWith(closing), 0, 1, "127.0.0.1")
}
