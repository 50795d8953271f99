package ops

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"netbank/cluster"
	"netbank/cluster/journal"
)

const (
	paid       = `{"outcome":"paid","reason":"ticket 1"}`
	notCharged = `{"outcome":"not-charged","reason":"ticket 1"}`
	proposed   = `{"outcome":"paid","reason":"ticket 1","approval":true}`
)

func pathOf(p journal.Payment, verb string) string {
	return "/api/v1/payments/" + p.ID.String() + "/" + verb
}

func checkResolutionContract(c *contract) {
	for _, path := range []string{"/api/v1/payments/{payment}/resolve", "/api/v1/payments/{payment}/approve"} {
		j := newJournalBank(c.t)
		p, port := j.paymentIn(journal.StateInDoubt), j.port(nil)
		sendAs(c.t, port, "ann", "POST", pathOf(p, "resolve"), proposed, 200)
		c.check(port, "GET", "/api/v1/status", "", "", 200)
		c.check(port, "POST", path, "", paid, 404)
		h := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.URL.Path = strings.Replace(r.URL.Path, disputed, p.ID.String(), 1)
			port.ServeHTTP(w, r)
		})
		c.check(h, "POST", path, "", `{"outcome":"lost","reason":"x"}`, 400)
		c.check(h, "POST", path, "", `{"outcome":"paid"}`, 400)
		c.check(h, "POST", path, "", paid, 403, "Sec-Fetch-Site", "cross-site")
		for status, err := range map[int]error{500: errors.New("broken"), 503: cluster.ErrNoLeader, 504: cluster.ErrUnknown} {
			j.err = err
			c.check(h, "POST", path, "", paid, status)
		}
		j.err = nil
		c.check(h, "POST", path, "?dryRun=1", paid, 200)
		c.check(h, "POST", path, "", paid, 200)
		c.check(h, "POST", path, "", paid, 409)
	}
}

func TestResolve_EndsOnlyAPaymentInDoubtOrBeingReversed(t *testing.T) {
	f := func(from journal.State, body string, status int, want journal.State, words string) {
		t.Helper()
		j := newJournalBank(t)
		p := j.paymentIn(from)
		foreseen := sendAs(t, j.port(nil), "ann", "POST", pathOf(p, "resolve?dryRun=1"), body, status, words)
		if now, _ := j.m.Payment(p.ID); now != p || strings.Contains(foreseen, Warning) != strings.HasPrefix(words, Warning) {
			t.Errorf("after the dry run it is %v: %s", now.State, foreseen)
		}
		sendAs(t, j.port(nil), "ann", "POST", pathOf(p, "resolve"), body, status, words)
		if now, _ := j.m.Payment(p.ID); now.State != want || (len(j.m.Acts(9)) == 1) != (status == 200) {
			t.Errorf("it is %v, want %v; the audit has %+v", now.State, want, j.m.Acts(9))
		}
	}
	f(journal.StateInDoubt, paid, 200, journal.StateSettled, "CNY 12.34")
	f(journal.StateInDoubt, notCharged, 200, journal.StateRejected, "may pay again")
	f(journal.StateReversing, paid, 200, journal.StateSettled, Warning+"a reversal of this payment may already have been sent")
	f(journal.StateReversing, notCharged, 200, journal.StateRejected, Warning+"the core has not acknowledged the reversal")
	f(journal.StateAuthorised, notCharged, 409, journal.StateAuthorised, "on its way to the core")
	f(journal.StateReceived, paid, 409, journal.StateReceived, "nothing was sent")
}

func TestResolve_WaitsForAnotherOperatorIfTheNodeRequiresApproval(t *testing.T) {
	j, levers := newJournalBank(t), newFakeSettings()
	levers.approval = true
	p, h := j.paymentIn(journal.StateInDoubt), j.port(levers)
	sendAs(t, h, "bob", "POST", pathOf(p, "approve"), paid, 409, "no request")
	sendAs(t, h, "ann", "POST", pathOf(p, "resolve"), paid, 200, "netbank approvals list")
	sendAs(t, j.port(levers), "bob", "GET", "/api/v1/status", "", 200, "waits for a second operator", "netbank payments resolve ID")
	sendAs(t, h, "ann", "POST", pathOf(p, "approve"), paid, 409, "your own request")
	sendAs(t, h, "bob", "POST", pathOf(p, "approve"), notCharged, 409, "wants to call it paid")
	if now, _ := j.m.Payment(p.ID); now != p {
		t.Fatalf("without approval it is %v", now.State)
	}
	sendAs(t, h, "bob", "POST", pathOf(p, "approve"), paid, 200, "takes effect")
	now, _ := j.m.Payment(p.ID)
	if a := j.m.Acts(1)[0]; now.State != journal.StateSettled || a.Operator != `certificate "ann"` || a.Approver != `certificate "bob"` {
		t.Errorf("it is %v; the audit has %+v", now.State, a)
	}
}
