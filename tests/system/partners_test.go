package system

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/frontend/ops"
	"netbank/internal/banktest"
)

// partnerRig is an expressRig whose partner has a mandate, and a line in a nightly file.
type partnerRig struct {
	*expressRig
	record  ops.Partner
	mandate string
	keys    atomic.Int64
}

func TestPartners_LocksAndQuotasHold(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		r := &partnerRig{expressRig: newExpressRig(t)}
		var p ops.PartnerState
		must(t, r.call(r.worker, http.MethodGet, "/api/v1/partners/2", nil, &p))
		r.record = ops.Partner{
			ID: p.ID, Name: p.Name, Fingerprints: p.Fingerprints, RedirectURIs: p.RedirectURIs, NotificationURIs: p.NotificationURIs,
			CreatesPerSecond: p.CreatesPerSecond, DebitMax: p.DebitMax, DebitsPerSecond: p.DebitsPerSecond,
		}
		r.mandate = r.link(1000_00)
		r.Operate(0, []string{"policy", "set", "--core-capacity", "1000", "--reason", "load test", "--yes"})
		r.step("long and large campaigns wait for an operator", r.campaignsWait)
		r.step("a campaign does not lift the quota", r.quotaHolds)
		r.step("an empty list of fingerprints stops debits at once", r.withdrawalHolds)
		r.step("a lock outlasts the nightly file and the leader", r.lockHolds)
	})
}

func (r *partnerRig) imports(record ops.Partner, words ...string) {
	r.T.Helper()
	line, _ := json.Marshal(record)
	r.Import("partners", string(line), words...)
}

func (r *partnerRig) newKey() string { return fmt.Sprint("key-", r.keys.Add(1)) }

func (r *partnerRig) debitAt(n *testNode, key string) (flow.Express, error) {
	return r.partners[n].Debit(r.mandate, &flow.Debit{EndToEndID: "order", Amount: "0.01", Currency: "CNY"}, key)
}

func (r *partnerRig) createAt(n *testNode) (flow.Created, error) {
	order := flow.Order{EndToEndID: "order", Amount: "1.00", Currency: "CNY", CreditorAccount: payeeAccount, CreditorName: payeeName}
	return r.partners[n].Create(&order, r.newKey())
}

func (r *partnerRig) announces(in, length time.Duration, tps int, want string) string {
	r.T.Helper()
	start, key := time.Now().Add(in), r.newKey()
	notice := flow.Notice{Name: "sale", Start: start, End: start.Add(length), Expected: []flow.Step{{TPS: tps}}, MandateShare: 1}
	var c flow.Campaign
	r.Await("an answer to the notice", func() bool {
		c, _ = r.partners[r.worker].Announce(&notice, key)
		return c.Status != ""
	})
	if c.Status != want {
		r.T.Errorf("%d a second for %v: %s, want %s", tps, length, c.Status, want)
	}
	return c.CampaignID
}

func (r *partnerRig) campaignsWait() {
	const day = 24 * time.Hour
	all := r.announces(0, 31*day, 800, "PROPOSED")
	r.announces(day, 20*time.Hour, 300, "ACCEPTED")
	r.announces(day, time.Hour, 300, "PROPOSED")
	split := r.announces(2*day, 20*time.Hour, 300, "PROPOSED")
	r.Operate(0, []string{"status"}, "more than 50 % of the core", all)
	r.Operate(0, []string{"campaign", "grant", all, "--anew", "--reason", "just looking", "--dry-run"}, "the campaign is long")
	r.Operate(0, []string{"campaign", "grant", split, "--anew", "--reason", "agreed", "--yes"}, "is ACCEPTED instead of PROPOSED")
}

// quotaHolds judges counts against the time that has passed, so a slow machine cannot fail it.
func (r *partnerRig) quotaHolds() {
	const quota = 2
	small := r.record
	small.CreatesPerSecond, small.DebitsPerSecond = quota, quota
	r.imports(small)
	r.announces(0, time.Hour, 1, "ACCEPTED")
	r.feedShows(r.partners[r.worker], "the grant", func(f flow.Capacity) bool { return f.GrantedTPS == 1 })
	for what, call := range map[string]func() error{
		"debits":   func() error { _, err := r.debitAt(r.worker, r.newKey()); return err },
		"payments": func() error { _, err := r.createAt(r.worker); return err },
	} {
		r.Await("a refusal of "+what, func() bool { return problemOf(call()).HTTP == http.StatusTooManyRequests })
		taken, since := 0, time.Now()
		for range 40 {
			if call() == nil {
				taken++
			}
		}
		if took := time.Since(since); float64(taken) > quota*(1+took.Seconds()) {
			r.T.Errorf("%d %s were taken in %v, under a quota of %d and a grant of 1", taken, what, took, quota)
		}
	}
	r.imports(r.record)
}

func problemOf(err error) *flow.Problem {
	problem := new(flow.Problem)
	errors.As(err, &problem)
	return problem
}

// stops runs a command while debits come at every node. Each that was sent after its return must be refused.
func (r *partnerRig) stops(command func()) {
	r.T.Helper()
	var returned atomic.Bool
	var clients sync.WaitGroup
	for _, n := range r.nodes {
		r.Await("a debit", func() bool { a, _ := r.debitAt(n, r.newKey()); return a.Version > 0 })
	}
	for _, n := range r.nodes {
		clients.Go(func() {
			for late := 0; late < 5; {
				after := returned.Load()
				a, err := r.debitAt(n, r.newKey())
				if !after {
					continue
				}
				if late++; a.Version > 0 {
					r.T.Errorf("%s took a debit after the command had returned: %+v, %v", n.Name, a, err)
				}
			}
		})
	}
	defer clients.Wait()
	defer returned.Store(true)
	command()
}

func (r *partnerRig) withdrawalHolds() {
	out := r.record
	out.Fingerprints = nil
	r.stops(func() { r.imports(out, "so it is locked out") })
	r.imports(r.record, "this line ends its lock-out")
	r.Operate(0, []string{"audit"}, "lock-out-ended")
}

func (r *partnerRig) lockHolds() {
	t := r.T
	var open flow.Created
	r.Await("a payment", func() bool { open, _ = r.createAt(r.worker); return open.Link != "" })
	before := transfer{parent: r.mandate, key: "before", minor: 1}
	first := r.outcome(before)
	r.stops(func() {
		r.Operate(0, []string{"partners", "lock", "2", "--reason", "fraud", "--yes"}, "is cancelled for good")
	})
	r.imports(r.record, "partner 2 stays locked")
	r.Operate(0, []string{"partners", "list"}, "Demo partner (locked)")
	r.Operate(0, []string{"partners", "show", "2"}, "fraud")
	r.Operate(0, []string{"status"}, "have locked these partners: 2.")
	r.Operate(0, []string{"why", open.PaymentID}, "have locked partner 2")
	customer := r.Customer(0)
	r.Await("the worker's page", func() bool {
		page, _ := customer.Open("http://" + r.worker.Customer + strings.TrimPrefix(open.Link, r.Demo.Customer.URL))
		return page != nil && page.Status == http.StatusForbidden
	})

	r.leader().Kill()
	leader := r.leader()
	r.Node = leader.process
	for _, n := range []*testNode{leader, r.worker} {
		r.Await("a refusal for the lock", func() bool {
			a, err := r.debitAt(n, r.newKey())
			if a.Version > 0 {
				t.Fatalf("under a new leader: %+v", a)
			}
			return problemOf(err).Code == "SERVICE_BLOCKED"
		})
	}
	if again := r.outcome(before); again.PaymentID != first.PaymentID || again.Status.Status != first.Status.Status {
		t.Errorf("a repeat gets %+v", again)
	}
	all, err := r.partners[leader].Campaigns()
	if err != nil || len(all) != 5 || slices.ContainsFunc(all, func(c flow.Campaign) bool { return c.Status != "CANCELLED" }) {
		t.Errorf("%+v, %v", all, err)
	}
	r.change(r.worker, "/api/v1/partners/2/unlock", ops.ReasonRequest{Reason: "cleared"})
	r.mustEnd(transfer{parent: r.mandate, key: "after", minor: 1}, "")
}
