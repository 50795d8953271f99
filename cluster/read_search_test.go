package cluster

import (
	"errors"
	"strconv"
	"sync"
	"testing"
	"time"

	"netbank/cluster/journal"
)

// expiring returns a debit that expires after a while by a node's clock, and the search for it.
func expiring(n *Node, mandate journal.MandateID, key string, after time.Duration) (ExpressRequest, journal.PartnerQuery) {
	x, now := debit(mandate, key), n.RealTime()
	x.Expires = journal.MillisOf(now.Add(after))
	id := journal.NewExpressID(0, 1, mandate, x.Key)
	return x, journal.PartnerQuery{Partner: 1, Parent: mandate, Request: id, From: journal.MillisOf(now), Expires: x.Expires}
}

// searched checks what all nodes say. An empty want means that they find a payment.
func (r *testCluster) searched(q journal.PartnerQuery, want journal.Absence) {
	r.t.Helper()
	for i, n := range r.nodes {
		if got, err := n.FindPayments(q); err != nil || got.Absence != want || (len(got.Payments) == 1) != (want == "") {
			r.t.Errorf("node %d: %+v, %v; want %q", i+1, got, err, want)
		}
	}
}

func TestRule8_EveryNodeFindsWhatWasJustPaid(t *testing.T) {
	withMandate(t, 5, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		for i := range r.members {
			r.members[i].lag.Store(int64(200 * time.Millisecond))
		}
		for i, n := range r.nodes {
			x, q := expiring(n, mandate, strconv.Itoa(i), time.Minute)
			expect(t, r.nodes[0], x, journal.Done, journal.StateSettled)
			list := journal.PartnerQuery{Partner: 1, Parent: mandate, To: n.Now() + 1000, Statuses: []string{"ACSC"}, EndToEndID: x.EndToEndID, Limit: 1}
			if got, err := n.FindPayments(list); err != nil || len(got.Payments) != 1 || got.Next != (journal.PaymentID{}) {
				t.Errorf("node %d lists %+v, %v", i+1, got, err)
			}
			r.searched(q, "")
		}
		list, seen := journal.PartnerQuery{Partner: 1, To: r.nodes[0].Now() + 1000, Limit: 2}, 0
		for _, n := range r.nodes[2:] {
			got, _ := n.FindPayments(list)
			list.After, seen = got.Next, seen+len(got.Payments)
		}
		if seen != 5 || list.After != (journal.PaymentID{}) {
			t.Errorf("three pages have %d payments, and lead to %v", seen, list.After)
		}
	})
}

func TestRefusedMeansNotCharged_ADebitThatExpiresWhileItWaitsForASeat(t *testing.T) {
	withMandate(t, 100, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		wait := r.fillGate(mandate, 300*time.Millisecond)
		x, q := expiring(r.nodes[3], mandate, "a", 100*time.Millisecond)
		var waiting sync.WaitGroup
		waiting.Go(func() { expect(t, r.nodes[3], x, journal.NotAllowed, journal.StateNone) })
		r.searched(q, journal.AbsenceNotExpired)
		time.Sleep(110 * time.Millisecond)
		r.searched(q, journal.AbsenceCertain)
		waiting.Wait()
		if wait(); r.core.movedInAll() != r.cfg.Gate.Limit {
			t.Errorf("%d debits were charged; %d were granted in time", r.core.movedInAll(), r.cfg.Gate.Limit)
		}
	})
}

func TestRule8_AGrantThatIsNotCommittedYetIsNotCertainlyAbsent(t *testing.T) {
	for fate, want := range map[fate]journal.Absence{survives: "", vanishes: journal.AbsenceCertain} {
		withMandate(t, 1, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
			x, q := expiring(r.nodes[0], mandate, "a", 100*time.Millisecond)
			r.members[0].hold(true)
			var waiting sync.WaitGroup
			waiting.Go(func() { _, _ = r.nodes[0].Express(x) })
			time.Sleep(200 * time.Millisecond)
			if got, err := r.nodes[firstWorker].FindPayments(q); !errors.Is(err, ErrUnavailable) {
				t.Errorf("while the grant is in flight: %+v, %v", got, err)
			}
			r.members[0].depose(fate)
			r.lead(1)
			r.searched(q, want)
			waiting.Wait()
			r.searched(q, want)
		})
	}
}

func TestRule8_ADeposedLeaderSaysNothingAboutAbsentPayments(t *testing.T) {
	withMandate(t, 1, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		_, q := expiring(r.nodes[0], mandate, "a", -time.Second)
		r.searched(q, journal.AbsenceCertain)
		r.partitioned[0].Store(true)
		r.cut(0)
		r.group.elect(r.members[1])
		for _, q := range []journal.PartnerQuery{q, {Partner: 1, To: q.From, Limit: 1}} {
			if got, err := r.nodes[0].FindPayments(q); !errors.Is(err, ErrUnavailable) {
				t.Errorf("%+v, %v", got, err)
			}
		}
	})
}

func TestRule7_DebitsExpireByTheAcceptedClock(t *testing.T) {
	for _, off := range []time.Duration{time.Hour, -time.Hour} {
		withMandate(t, 2, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
			for i := range r.nodes {
				r.walls[i].set(off)
			}
			acceptClock(r.nodes[0])
			time.Sleep(time.Second)
			timely, _ := expiring(r.nodes[3], mandate, "timely", time.Second)
			late, q := expiring(r.nodes[3], mandate, "late", time.Second)
			expect(t, r.nodes[3], timely, journal.Done, journal.StateSettled)
			r.searched(q, journal.AbsenceNotExpired)
			time.Sleep(1100 * time.Millisecond)
			r.searched(q, journal.AbsenceCertain)
			expect(t, r.nodes[3], late, journal.NotAllowed, journal.StateNone)
			expect(t, r.nodes[3], timely, journal.Exists, journal.StateSettled)
		})
	}
}
