package system

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/frontend/ops"
	"netbank/internal/banktest"
	"netbank/internal/health"
)

// passedOverWithin is the bound of OneSickNodeClosesNothing.
const passedOverWithin = 15 * time.Second

// sickRig is a cluster in virtual time whose disks can be slowed, and whose links can be impaired.
type sickRig struct {
	*testCluster
	partners  map[*testNode]*flow.Partner
	first     *testNode // the leader at the beginning
	followers []*testNode
	term      uint64 // of first
	mandate   string
	debits    int

	slowElection bool // it may take so long that no node is ready for a moment
}

// withSickRig runs a subtest on three coordinators and a worker, and audits the bank afterwards.
func withSickRig(t *testing.T, name string, test func(r *sickRig)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		banktest.Simulate(t, func(m banktest.Machine) {
			r := &sickRig{testCluster: prepareCluster(m, 2), partners: make(map[*testNode]*flow.Partner)}
			r.OpenGateway()
			founders := r.addFounders()
			for _, n := range founders {
				n.args = append(n.args, "--sync-file", n.Dir+".sync")
			}
			r.open(founders...)
			r.works("worker")
			for _, n := range r.nodes {
				r.partners[n] = r.partnerAt(n)
			}
			r.mandate = (&expressRig{testCluster: r.testCluster}).link(100_000)
			r.first = r.leader()
			r.followers = slices.DeleteFunc(slices.Clone(founders), func(n *testNode) bool { return n == r.first })
			r.term = r.status().Term
			test(r)
			r.slowDisks(0, founders...)
			r.HTTP.CloseIdleConnections() // they lead to the first leader
			r.audit()
			for _, n := range r.nodes {
				if n.Ended() {
					t.Errorf("%s has ended: %s", n.Name, n.Tail())
				}
			}
		})
	})
}

func (r *sickRig) slowDisks(sync time.Duration, nodes ...*testNode) {
	for _, n := range nodes {
		must(r.T, os.WriteFile(n.Dir+".sync", []byte(sync.String()), 0o600))
	}
}

func closedPort(int) bool { return true }

func (r *sickRig) impairInbound(n *testNode, f banktest.Filter) {
	for _, other := range r.nodes {
		other.SetFilter(n.Peer, f)
	}
}

func (r *sickRig) impairOutbound(n *testNode, f banktest.Filter) {
	for _, other := range r.nodes {
		n.SetFilter(other.Peer, f)
	}
}

func (r *sickRig) status() (s ops.Status) {
	r.T.Helper()
	must(r.T, r.call(r.leader(), http.MethodGet, "/api/v1/status", nil, &s))
	return s
}

// debitFor sends four debits a second to the nodes that are ready. It returns how many were not settled in their answer.
func (r *sickRig) debitFor(d time.Duration) int64 {
	r.T.Helper()
	var unsettled atomic.Int64
	var running sync.WaitGroup
	for began := time.Now(); time.Since(began) < d; time.Sleep(250 * time.Millisecond) {
		ready := *r.front.Load()
		if len(ready) == 0 {
			r.T.Logf("after %v no node is ready", time.Since(began))
			if !r.slowElection {
				r.T.Fail()
			}
			unsettled.Add(1)
			continue
		}
		r.debits++
		n := ready[r.debits%len(ready)]
		x := transfer{parent: r.mandate, key: fmt.Sprint("debit-", r.debits), minor: 1}
		sent := time.Since(began)
		running.Go(func() {
			if a, err := r.request(r.partners[n], x); a.Status.Status != "ACSC" {
				r.T.Logf("the debit sent after %v to %s: %q, %v", sent, n.Name, a.Status.Status, err)
				unsettled.Add(1)
			}
		})
	}
	running.Wait()
	return unsettled.Load()
}

// passesOver checks that payments settle again in time, and that the status names the node with a condition.
func (r *sickRig) passesOver(n *testNode, code health.Code) {
	r.T.Helper()
	r.debitFor(passedOverWithin)
	if unsettled := r.debitFor(2 * time.Second); unsettled > 0 {
		r.T.Errorf("%d debits still do not settle", unsettled)
	}
	s := r.status()
	number := r.number(n)
	if !slices.ContainsFunc(s.Conditions, func(c ops.Condition) bool { return c.Code == code && c.Node == number }) {
		r.T.Errorf("the status lacks %s at node %d: %+v", code, number, s.Conditions)
	}
	r.blamesNoCore()
}

func (r *sickRig) blamesNoCore() {
	r.T.Helper()
	for _, n := range r.nodes {
		if blame := coreCause.FindString(read(r.T, n.Log)); blame != "" {
			r.T.Errorf("%s has given the verdict %s", n.Name, blame)
		}
	}
}

var coreCause = regexp.MustCompile(`"cause":"core-.*`)

func (r *sickRig) wantElections(want uint64) {
	r.T.Helper()
	if got := r.status().Term - r.term; got != want {
		r.T.Errorf("%d elections, want %d", got, want)
	}
}

func (r *sickRig) wantReady(want bool, nodes ...*testNode) {
	r.T.Helper()
	for _, n := range nodes {
		if r.Answers(n.ReadyURL()) != want {
			r.T.Errorf("%s is ready: %t", n.Name, !want)
		}
		page, err := r.HTTP.Get("http://" + n.Customer + "/")
		must(r.T, err)
		page.Body.Close()
		if page.Close == want {
			r.T.Errorf("%s closes its clients' connections: %t", n.Name, page.Close)
		}
	}
}
