package ops

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/ops/internal/api"
)

const reconciliationPath = "/api/v1/reconciliation"

func reconciling(t testing.TB, until time.Time, further uint32, differences ...Difference) string {
	text, err := json.Marshal(ReconciliationRequest{File: "core.csv", Lines: 7, Until: until, Differences: append([]Difference{}, differences...), Further: further})
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func stray(n int) Difference {
	return Difference{Reference: fmt.Sprintf("ZZ%010d", n), Said: journal.SaidDebited, DebitedMinor: 1234, Currency: "CNY"}
}

func restoring() *journal.Command {
	return &journal.Command{Body: &command.Command_BumpEpoch{BumpEpoch: &command.BumpEpoch{Restored: true}}}
}

func checkReconciliationContract(c *contract) {
	j := newJournalBank(c.t)
	j.must(restoring())
	h, good := j.port(nil), reconciling(c.t, time.Now(), 0, stray(1))
	c.check(h, "GET", "/api/v1/status", "", "", 200)
	c.check(h, "POST", reconciliationPath, "?dryRun=1", good, 200)
	c.check(h, "POST", reconciliationPath, "", `{}`, 400)
	for method, body := range map[string]string{"GET": "", "POST": good} {
		c.check(h, method, reconciliationPath, "", body, 200)
		c.check(h, method, reconciliationPath, "", body, 403, "Sec-Fetch-Site", "cross-site")
		for status, err := range map[int]error{404: cluster.ErrWorker, 503: cluster.ErrNoLeader} {
			j.behind = err
			c.check(h, method, reconciliationPath, "", body, status)
		}
		j.behind = nil
	}
	c.check(h, "GET", "/api/v1/disagreements", "", "", 200)
	j.upgrading = true
	c.check(h, "POST", reconciliationPath, "", good, 409)
	for status, err := range map[int]error{500: errors.New("broken"), 504: cluster.ErrUnknown} {
		j.err = err
		c.check(h, "POST", reconciliationPath, "", good, status)
	}
}

func TestReconcile_ListsEachDifferenceOnceAndReopensNone(t *testing.T) {
	j := newJournalBank(t)
	p := j.paymentIn(journal.StateAuthorised)
	j.must(&journal.Command{Body: &command.Command_Settle{Settle: &command.Settle{PaymentId: p.ID[:], Outcome: command.Outcome_OUTCOME_APPROVED}}})
	h, body := j.port(nil), reconciling(t, time.Now(), 0, stray(1), stray(2), Difference{Payment: p.ID.String(), Reference: p.Wire.RRN, Said: journal.SaidMissing})
	sendAs(t, h, "ann", "POST", reconciliationPath+"?dryRun=1", body, 200, `"dryRun":true,"new":3,"open":0`)
	if len(j.m.Acts(1)) != 0 || j.m.Counts().Contradictions != 0 {
		t.Fatal("the dry run has changed something")
	}
	sendAs(t, h, "ann", "POST", reconciliationPath, body, 200, `"new":3,"open":0,"closed":0,"unlisted":0`)
	sendAs(t, h, "ann", "GET", "/api/v1/disagreements", "", 200,
		`"payment":"ZZ0000000001","state":"none","said":"debited"`, `"debitedMinor":1234`, `"payment":"`+p.ID.String()+`","state":"settled","said":"missing"`)
	sendAs(t, h, "ann", "POST", "/api/v1/disagreements/zz0000000001/close", `{"reason":"refunded"}`, 200, "The journal had no such payment")
	sendAs(t, h, "ann", "POST", "/api/v1/disagreements/"+p.Wire.RRN+"/close", `{"reason":"booked"}`, 200, "The payment was settled")
	sendAs(t, h, "ann", "POST", "/api/v1/disagreements/ZZ0000000003/close", `{"reason":"x"}`, 404)
	sendAs(t, h, "ann", "POST", reconciliationPath, body, 200, `"new":0,"open":1,"closed":2`)
	if a := j.m.Acts(1)[0]; j.m.Counts().Contradictions != 1 || a.Verb != "reconcile" ||
		a.Reason != api.NoReason || !strings.HasSuffix(a.Detail, "lines 7, differences 3, new 0") {
		t.Errorf("%d are open; the audit has %+v", j.m.Counts().Contradictions, a)
	}
}

func TestReconcile_ANewerFileRefutesThatTheStateStands(t *testing.T) {
	j := newJournalBank(t)
	p := j.paymentIn(journal.StateAuthorised)
	j.must(&journal.Command{Body: &command.Command_Settle{Settle: &command.Settle{PaymentId: p.ID[:], Outcome: command.Outcome_OUTCOME_APPROVED}}})
	h, closing := j.port(nil), "/api/v1/disagreements/"+p.ID.String()+"/close"
	f := func(until, written time.Duration, want string) {
		t.Helper()
		now, reversed := j.m.Now().Time(), Difference{Payment: p.ID.String(), Reference: p.Wire.RRN, Said: journal.SaidReversed}
		body, _ := json.Marshal(ReconciliationRequest{Until: now.Add(until), Written: now.Add(written), Differences: []Difference{reversed}})
		sendAs(t, h, "ann", "POST", reconciliationPath, string(body), 200, want)
	}
	f(0, 0, `"new":1`)
	sendAs(t, h, "ann", "POST", closing, `{"reason":"booked again","stateStands":true}`, 200)
	f(-time.Hour, time.Hour, `"closed":1`) // a copy of yesterday's file
	f(time.Hour, -time.Hour, `"closed":1`) // the same file, with --date today
	f(time.Hour, time.Hour, `"new":1,"open":0,"closed":0,"unlisted":0`)
	if !j.m.Disputed(p.ID) {
		t.Error("the payment can be refunded")
	}
	sendAs(t, h, "ann", "POST", closing, `{"reason":"it stays reversed"}`, 200)
	f(time.Hour, time.Hour, `"closed":1`)
}

func TestReconcile_CountsWhatTheListHasNoRoomForOnce(t *testing.T) {
	j := newJournalBank(t)
	h := j.port(nil)
	sendAs(t, h, "ann", "POST", reconciliationPath, reconciling(t, time.Now(), 0, stray(DifferencesMax)), 200)
	var many []Difference
	for n := range DifferencesMax {
		many = append(many, stray(n))
	}
	body := reconciling(t, time.Now(), 5, many...)
	sendAs(t, h, "ann", "POST", reconciliationPath, body, 200, `"new":9999,"open":0,"closed":0,"unlisted":6`)
	sendAs(t, h, "ann", "POST", reconciliationPath, body, 200, `"new":0,"open":9999,"closed":0,"unlisted":6`)
	sendAs(t, h, "ann", "GET", "/api/v1/status", "", 200, `"disagreements":10006`)
	sendAs(t, h, "ann", "POST", reconciliationPath, reconciling(t, time.Now(), 0, append(many, stray(1))...), 400, "10001 differences")
}

func TestReconcile_ABadDifferenceChangesNothing(t *testing.T) {
	j := newJournalBank(t)
	for _, d := range []Difference{{Said: "missing"}, {Payment: "7", Said: "missing"}, {Reference: "1", Said: "missing"}, {Reference: "ZZ0000000001", Said: "debited"}, {Reference: "ZZ0000000001", Said: "gone"}} {
		sendAs(t, j.port(nil), "ann", "POST", reconciliationPath, reconciling(t, time.Now(), 0, stray(2), d), 400, "difference 2 ")
	}
	if n := j.m.Counts().Contradictions; n != 0 {
		t.Errorf("%d are listed", n)
	}
}
