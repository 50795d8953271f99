package partner

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/verdict"
	"netbank/frontend/edge"
)

var _ RefusalCounter = (*cluster.Node)(nil)

type countingBank struct {
	*fakeBank
	counted chan string
}

func (b countingBank) CountRefusal(partner journal.PartnerID, kind journal.Kind, refusal journal.Refusal, _ journal.PaymentID) {
	b.counted <- fmt.Sprint(partner != 0, kind, refusal)
}

func TestOnlyRefusedRequestsForPaymentsAreCounted(t *testing.T) {
	b := countingBank{newBank(t), make(chan string, 8)}
	h := newFixture(t, b.fakeBank, func(c *Config) { c.Bank = b }, edge.Limits{RequestsInFlight: -1})
	for _, path := range []string{pathPayments, pathMandates + "/1/debits", "/v1/payments/1/refunds", pathMandates} {
		h.call("POST", path, orderJSON)
	}
	h.call("GET", pathPayments+"/1/status", "")
	h.call("POST", pathPayments, orderJSON, "X-Test-Partner", "")
	var got, want []string
	for len(b.counted) > 0 {
		got = append(got, <-b.counted)
	}
	for _, kind := range []journal.Kind{journal.KindRedirect, journal.KindDebit, journal.KindRefund} {
		want = append(want, fmt.Sprint(true, kind, journal.RefusedBusy))
	}
	if !slices.Equal(got, want) {
		t.Errorf("%q; want %q", got, want)
	}
}

func TestDiscoveryFollowsTheVerdict(t *testing.T) {
	var now atomic.Pointer[verdict.Verdict]
	h := newFixture(t, newBank(t), func(c *Config) { c.Verdict = func() verdict.Verdict { return *now.Load() } }, edge.Limits{})
	f := func(level verdict.Level, cause verdict.Cause, redirect, express string) {
		t.Helper()
		now.Store(&verdict.Verdict{Finding: verdict.Finding{Level: level, Cause: cause, Name: "secret"}})
		for query, want := range map[string]string{"": redirect, "?channel=express": express} {
			r := h.call("GET", "/discovery/status"+query, "")
			if got := r.json(t); got["status"] != want || got["verdict"] != string(level) || got["cause"] != string(cause) || len(got) != 4 {
				t.Errorf("%s; want %s", r.body, want)
			}
		}
	}
	f(verdict.Good, verdict.None, "OK", "OK")
	f(verdict.Failing, verdict.CoreErrors, "UNAVAILABLE", "UNAVAILABLE")
	f(verdict.Failing, verdict.InDoubt, "UNAVAILABLE", "UNAVAILABLE")
	f(verdict.Failing, verdict.CoreDeclines, "UNAVAILABLE", "UNAVAILABLE")
	f(verdict.Degraded, verdict.CoreSlow, "PARTIAL_FAILURE", "PARTIAL_FAILURE")
	f(verdict.Degraded, verdict.SignInStorm, "BUSY", "OK")
	f(verdict.Degraded, verdict.PartnerFlood, "OK", "OK")
	f(verdict.Failing, verdict.TrafficStopped, "OK", "OK")
}

func TestPartnersAreNotToldWhatCompletesTheVerdictForOperators(t *testing.T) {
	f := func(found verdict.Finding, local verdict.Local) {
		t.Helper()
		v := verdict.Verdict{Finding: found}.Complete(local)
		if v.Cause == found.Cause {
			t.Errorf("operators are not told of %+v", local)
		}
		h := newFixture(t, newBank(t), func(c *Config) { c.Verdict = func() verdict.Verdict { return v } }, edge.Limits{})
		r := h.call("GET", "/discovery/status", "")
		if r.text(t, "status") != "OK" || r.text(t, "verdict") != string(found.Level) || r.text(t, "cause") != string(found.Cause) {
			t.Errorf("with %+v, partners are told %s", local, r.body)
		}
	}
	good := verdict.Finding{Level: verdict.Good, Cause: verdict.None}
	f(good, verdict.Local{Held: true})
	f(good, verdict.Local{Closed: []string{"inquiry", "confirm"}})
	f(verdict.Finding{Level: verdict.Failing, Cause: verdict.NoLeader}, verdict.Local{Missing: []uint32{2, 3}})
}
