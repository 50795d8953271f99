//go:build system

package system

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/bench/audit"
	"netbank/bench/flow"
	"netbank/cluster/journal"
	"netbank/frontend/ops"
)

// The races of debits and refunds share one cluster. The audit at the end covers all of them.
func TestAtMostOneDebit_BoundConsent_DebitsAndRefunds(t *testing.T) {
	t.Parallel()
	r := newExpressRig(t)
	r.oneKeyAtTwoNodesIsOneDebit()
	limited := r.aThousandDebitsWhileTheLeaderIsKilled()
	r.Node = r.leader().process
	lost := r.lostAnswersAreResolved()
	r.audit()
	listing := r.listing()
	r.neverMoreThanTen(listing, limited)
	r.onlyLateOutcomesHaveWebhooks(listing, lost)
}

func (r *expressRig) oneKeyAtTwoNodesIsOneDebit() {
	const keys = 30
	mandate := r.link(1000_00)
	for i := range keys {
		x := transfer{parent: mandate, key: fmt.Sprint("twice-", i), minor: 1_00}
		var both sync.WaitGroup
		var answers [2]flow.Express
		for j, n := range []*testNode{r.worker, r.nodes[i%3]} {
			both.Go(func() { answers[j], _ = r.request(r.partners[n], x) })
		}
		both.Wait()
		final := r.outcome(x)
		for _, a := range answers {
			if a.Version > 0 && a.PaymentID != final.PaymentID {
				r.T.Errorf("one key has two debits: %+v and %+v", a, final)
			}
		}
	}
	debits := slices.DeleteFunc(r.listing(), func(p ops.Payment) bool { return p.Mandate != mandate })
	if len(debits) != keys || !slices.ContainsFunc(debits, func(p ops.Payment) bool { return p.Status == "ACSC" }) {
		r.T.Errorf("%d keys have %d debits: %+v", keys, len(debits), debits)
	}
}

// lostAnswersAreResolved returns a debit and a refund that were answered with PDNG, and have ended since.
func (r *expressRig) lostAnswersAreResolved() (ids []string) {
	mandate := r.link(1000_00)
	paid := r.mustEnd(transfer{parent: mandate, key: "paid", minor: 100_00}, "")
	refund := transfer{parent: paid.PaymentID, key: "lost-refund", minor: 60_00, refund: true}
	lost := []transfer{{parent: mandate, key: "lost-debit", minor: 7_00}, refund}
	r.Faults(`{"dropAnswers":1}`)
	for i := range lost {
		r.Await(lost[i].key+" to be in doubt", func() bool {
			a, _ := r.request(r.partners[r.worker], lost[i])
			switch {
			case a.Reason == "not-sent": // the machine is busy
				lost[i].key += "."
			case a.Final():
				r.T.Fatalf("%s has ended without an answer from the core: %+v", lost[i].key, a)
			}
			return a.Status.Status == "PDNG" && a.Version > 0
		})
	}
	r.Faults(`{}`)
	for _, x := range lost {
		a := r.outcome(x)
		if a.Status.Status != "ACSC" && a.Reason != "reversed" {
			r.T.Errorf("%s ended as %+v", x.key, a)
		}
		ids = append(ids, a.PaymentID)
	}
	return ids
}

// aThousandDebitsWhileTheLeaderIsKilled returns their mandate, whose limit is for ten.
func (r *expressRig) aThousandDebitsWhileTheLeaderIsKilled() string {
	mandate, leader := r.link(10_00), r.leader()
	r.Faults(`{"extraLatencyMillis":500}`) // so that the first rejection comes while the ten are at the core
	answered, deadline := make(chan struct{}), time.Now().Add(upWait)
	first := sync.OnceFunc(func() { close(answered) })
	var all sync.WaitGroup
	var failed sync.Once
	for i := range 1000 {
		all.Go(func() {
			defer first()
			x := transfer{parent: mandate, key: fmt.Sprint("rush-", i), minor: 1_00}
			for try := i; ; try++ {
				a, err := r.request(r.partners[r.nodes[try%len(r.nodes)]], x)
				if a.Version > 0 {
					return
				}
				if time.Now().After(deadline) {
					failed.Do(func() { r.T.Errorf("%s has no answer within %v: %+v, %v", x.key, upWait, a, err) })
					return
				}
				<-time.After(time.Duration(200+i) * time.Millisecond) // as Retry-After spreads the repeats
			}
		})
	}
	<-answered
	leader.Kill()
	r.Faults(`{}`)
	all.Wait()
	// What was not sent or was reversed can be used again, and no more than that.
	n := 0
	r.Await("ten settled debits", func() bool {
		n++
		r.outcome(transfer{parent: mandate, key: fmt.Sprint("after-", n), minor: 1_00})
		return len(slices.DeleteFunc(r.listing(), func(p ops.Payment) bool { return p.Mandate != mandate || p.Status != "ACSC" })) >= 10
	})
	r.mustEnd(transfer{parent: mandate, key: "eleventh", minor: 1}, "period-limit")
	return mandate
}

// neverMoreThanTen counts, at each grant, the debits that were charged or in doubt.
func (r *expressRig) neverMoreThanTen(listing []ops.Payment, mandate string) {
	granted := slices.DeleteFunc(slices.Clone(listing), func(p ops.Payment) bool { return p.Mandate != mandate || p.Granted == 0 })
	var ends []string
	for _, p := range granted {
		n := 0
		for _, other := range granted {
			if other.Granted <= p.Granted && (other.Status != "RJCT" || other.Changed > p.Granted) {
				n++
			}
		}
		if n > 10 {
			r.T.Errorf("%d debits were charged or in doubt when %s was granted", n, p.ID)
		}
		ends = append(ends, strings.TrimSpace(fmt.Sprint(p.Status, "/", p.Version, " ", p.Reason)))
	}
	r.T.Logf("the debits that were granted under the limit for ten: %q", ends)
}

// onlyLateOutcomesHaveWebhooks wants one for each payment that was in doubt, and none for those that ended in time.
func (r *expressRig) onlyLateOutcomesHaveWebhooks(listing []ops.Payment, inDoubt []string) {
	hooked := make(map[string]uint32)
	for _, one := range r.told.all() {
		if one.Source == audit.ByWebhook {
			hooked[one.Payment] = max(hooked[one.Payment], one.Version)
		}
	}
	inTime := 0
	for _, p := range listing {
		id, err := journal.ParsePaymentID(p.ID)
		switch {
		case err != nil:
			r.T.Fatal(err)
		case slices.Contains(inDoubt, p.ID) && hooked[p.ID] != p.Version:
			r.T.Errorf("no webhook has reported the end of %+v", p)
		case p.Version <= 2 && journal.Millis(p.Changed) < id.Made()+journal.AnsweredWithin:
			if inTime++; hooked[p.ID] != 0 {
				r.T.Errorf("a webhook has repeated the final answer %+v", p)
			}
		}
	}
	if inTime == 0 {
		r.T.Error("no debit has ended in time")
	}
}

// refundsWork refunds one settled payment in two parts and another in full, and audits.
func (r *rig) refundsWork() {
	r.T.Helper()
	paid := slices.DeleteFunc(r.listing(), func(p ops.Payment) bool { return p.Status != "ACSC" || p.Minor < 2 })
	if len(paid) < 2 {
		r.T.Fatalf("%d payments are settled, want two to refund", len(paid))
	}
	refund := func(p ops.Payment, key string, minor int64, reason string) {
		r.T.Helper()
		r.mustEnd(transfer{parent: p.ID, key: key, minor: minor, refund: true}, reason)
	}
	part := paid[0].Minor / 2
	refund(paid[0], "part", part, "")
	refund(paid[0], "too-much", paid[0].Minor-part+1, "refund-limit")
	refund(paid[0], "rest", paid[0].Minor-part, "")
	refund(paid[1], "all", paid[1].Minor, "")
	if report := r.audit(); report.Refunds != 3 || report.Credited != 3 {
		r.T.Errorf("%d refunds are settled and %d credited, want 3", report.Refunds, report.Credited)
	}
}
