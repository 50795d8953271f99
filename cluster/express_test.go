package cluster

import (
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

const debitMinor = 10_00

// allowMandates gives partner 1 mandates, and a quota of debits.
func (r *testNode) allowMandates(perSecond uint32) {
	r.put(&journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{
		Id: 1, Name: "Shop", DebitMax: []*command.Money{{Minor: 1000_00, Currency: "CNY"}}, DebitsPerSecond: perSecond,
	}}})
}

func mandateRequest(id journal.MandateID, debits int64) *journal.Command {
	now := journal.MillisOf(time.Now())
	return &journal.Command{Body: &command.Command_CreateMandate{CreateMandate: &command.CreateMandate{
		Request: &command.CreatePayment{
			PaymentId: id[:], Partner: 1, IdempotencyKey: id[:], RequestHash: id[:], AmountMinor: debitMinor, Currency: "CNY",
			CreditorAccount: "6222999999990001", CreditorName: "Shop", NotificationUri: "https://shop.example/told", ExpiresMs: int64(now) + 900_000,
		},
		ValidTo: int32(journal.DayOf(now, 0)) + 1, Limits: []*command.PeriodicLimit{{Minor: debits * debitMinor}},
	}}}
}

// link puts a mandate into force that allows so many debits today, and lasts until tomorrow.
func (r *testNode) link(debits int64) journal.MandateID {
	r.t.Helper()
	r.made++
	id := journal.NewExpressID(journal.MillisOf(time.Now()), 1, journal.PaymentID{}, []byte{byte(r.made)})
	id[6] = 0x70
	r.put(mandateRequest(id, debits))
	m, _ := r.disk.machine.Mandate(id)
	hash, customer := m.TermsHash(), uint64(r.made)%riggedCustomers+1
	r.put(&journal.Command{Body: &command.Command_SendCode{SendCode: &command.SendCode{Customer: customer, SessionEpoch: 1, Subject: id[:], Number: 1}}})
	r.put(&journal.Command{Body: &command.Command_ConsentMandate{ConsentMandate: &command.ConsentMandate{
		MandateId: id[:], Customer: customer, SessionEpoch: 1, SessionExpiresMs: time.Now().Add(time.Minute).UnixMilli(), TermsHash: hash[:],
		DebtorAccount: accountOf(customer), Proof: &command.Proof{Factor: command.Factor_FACTOR_MESSAGE, Step: 1},
	}}})
	return id
}

func debit(mandate journal.MandateID, key string) ExpressRequest {
	return ExpressRequest{Partner: 1, Parent: mandate, Key: []byte(key), Amount: journal.Money{Minor: debitMinor, Currency: "CNY"}, EndToEndID: key}
}

func refund(original journal.PaymentID, key string) ExpressRequest {
	return ExpressRequest{Partner: 1, Parent: original, Refund: true, Key: []byte(key), Amount: journal.Money{Minor: debitMinor / 2, Currency: "CNY"}, Remittance: key}
}

func revocation(mandate journal.MandateID) *journal.Command {
	return &journal.Command{Body: &command.Command_RevokeMandate{RevokeMandate: &command.RevokeMandate{MandateId: mandate[:], Partner: 1}}}
}

// expect makes a request, and checks its verdict and its payment's state.
func expect(t *testing.T, n *Node, x ExpressRequest, verdict journal.Verdict, state journal.State) journal.Payment {
	t.Helper()
	got, err := n.Express(x)
	if err != nil || got.Refusal != nil || got.Verdict != verdict || got.Payment.State != state {
		t.Errorf("key %s: %v, %+v, %v, %v (%v); want %v and %v", x.Key, err, got.Refusal, got.Verdict, got.Payment.State, got.Payment.Reason, verdict, state)
	}
	return got.Payment
}

// withMandate is withWorkers with a mandate for so many debits.
func withMandate(t *testing.T, debits int64, f func(t *testing.T, r *testCluster, mandate journal.MandateID)) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		r.allowMandates(1_000_000)
		mandate := r.link(debits)
		time.Sleep(time.Second)
		f(t, r, mandate)
	})
}

func (c *fakeCore) movedInAll() (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, moves := range c.moves {
		n += moves
	}
	return n
}

// fillGate takes all seats and lets the core hang, so that further debits wait or are refused.
func (r *testCluster) fillGate(mandate journal.MandateID, d time.Duration) (done func()) {
	r.core.script = func(x Debit) script {
		if strings.HasPrefix(x.EndToEndID, "slow") {
			return script{work: d}
		}
		return script{}
	}
	var all sync.WaitGroup
	for i := range r.cfg.Gate.Limit {
		all.Go(func() { _, _ = r.nodes[0].Express(debit(mandate, "slow"+strconv.Itoa(i))) })
	}
	time.Sleep(20 * time.Millisecond)
	return all.Wait
}

func TestExpress_AnyNodeDebitsAndRefunds(t *testing.T) {
	withMandate(t, 5, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		for i, n := range r.nodes {
			key := strconv.Itoa(i)
			paid := expect(t, n, debit(mandate, key), journal.Done, journal.StateSettled)
			back := expect(t, n, refund(paid.ID, key), journal.Done, journal.StateSettled)
			if r.sentBy[paid.ID] != i || r.core.refunded[back.ID] != (Reference{paid.ID, paid.Wire}) || r.core.refunded[paid.ID] != (Reference{}) {
				t.Errorf("node %d: sent by node %d; the core has the refunds %v", i+1, r.sentBy[paid.ID]+1, r.core.refunded)
			}
			m, _, err := r.nodes[4-i].CurrentMandate(mandate)
			all, _ := r.nodes[4-i].MandatesOf(m.Customer)
			if a, _ := m.Allowance(journal.PeriodDay, n.Now()); err != nil || a.Left != int64(4-i)*debitMinor || len(all) != 1 || all[0] != m {
				t.Errorf("node %d shows %+v and %+v, %v", 5-i, m, all, err)
			}
		}
		for i, n := range r.nodes {
			if p := expect(t, n, debit(mandate, "more"+strconv.Itoa(i)), journal.Done, journal.StateRejected); p.Reason != journal.ReasonPeriodLimit {
				t.Errorf("node %d: the reason is %v", i+1, p.Reason)
			}
			expect(t, n, debit(journal.MandateID{1}, "a"), journal.NotFound, journal.StateNone)
		}
		if notices := r.nodes[0].Notices(1, 1, 10); len(notices) != 0 || r.core.movedInAll() != 10 {
			t.Errorf("%d bookings, and the notices %+v", r.core.movedInAll(), notices)
		}
	})
}

func TestExpress_OnlyTheGateGrants(t *testing.T) {
	withMandate(t, 1, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		id := journal.NewExpressID(r.nodes[1].Now(), 1, mandate, []byte("a"))
		cmd := &journal.Command{Body: &command.Command_Express{Express: &command.Express{
			PaymentId: id[:], Node: 2, Incarnation: r.nodes[1].executor.Incarnation, Partner: 1, Parent: mandate[:], AmountMinor: 1, Currency: "CNY",
		}}}
		if _, err := r.nodes[1].Submit(cmd, time.Now().Add(time.Second)); err == nil {
			t.Error("Submit has taken a debit")
		}
		if got, err := r.nodes[1].submit(cmd, time.Second, false); err != nil || got.Verdict != journal.BadCommand {
			t.Errorf("forwarded as a command, a debit got %v, %v", got.Verdict, err)
		}
	})
}

func TestExpress_ACoreWithoutRefundsGetsNone(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		x := r.boot().create()
		r.confirm(x)
		if _, err := r.node.Express(refund(x.Payment, "a")); !errors.Is(err, ErrNoRefunds) || !NothingDone(err) {
			t.Errorf("got %v", err)
		}
	})
}

func TestBoundConsent_AThousandDebitsOnALimitForTen_WithTheLeaderKilled(t *testing.T) {
	withMandate(t, 10, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		r.core.script = func(Debit) script { return script{work: 20 * time.Millisecond} }
		var all sync.WaitGroup
		for i := range 1000 {
			n := r.nodes[i%5]
			all.Go(func() { _, _ = n.Express(debit(mandate, strconv.Itoa(i))) })
		}
		time.Sleep(10 * time.Millisecond)
		r.kill(0)
		r.lead(1)
		all.Wait()
		time.Sleep(time.Minute)
		if moved := r.core.movedInAll(); moved < 1 || moved > 10 {
			t.Errorf("%d debits were charged", moved)
		}
	})
}

func TestBoundConsent_ARevocationOvertakesADebitThatWaitsForASeat(t *testing.T) {
	withMandate(t, 100, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		wait := r.fillGate(mandate, 300*time.Millisecond)
		var waiting sync.WaitGroup
		waiting.Go(func() { expect(t, r.nodes[3], debit(mandate, "a"), journal.Done, journal.StateRejected) })
		time.Sleep(20 * time.Millisecond)
		if got, err := r.nodes[4].Submit(revocation(mandate), time.Now().Add(100*time.Millisecond)); err != nil || got.Verdict != journal.Done {
			t.Errorf("the revocation got %v, %v", got.Verdict, err)
		}
		waiting.Wait()
		if wait(); r.core.movedInAll() != r.cfg.Gate.Limit {
			t.Errorf("%d debits were charged; %d were granted before the revocation", r.core.movedInAll(), r.cfg.Gate.Limit)
		}
	})
}

func TestAtMostOneDebit_OneKeyAtAllNodes(t *testing.T) {
	for _, apart := range []time.Duration{0, time.Millisecond, 30 * time.Millisecond} {
		withMandate(t, 100, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
			r.core.script = func(Debit) script { return script{work: 100 * time.Millisecond} }
			var all sync.WaitGroup
			got := make([]ExpressResult, 10)
			for i := range got {
				all.Go(func() { got[i], _ = r.nodes[i%5].Express(debit(mandate, "a")) })
				time.Sleep(apart)
			}
			other := debit(mandate, "a")
			other.Amount.Minor--
			time.Sleep(5 * time.Millisecond)
			expect(t, r.nodes[3], other, journal.KeyConflict, journal.StateNone)
			all.Wait()
			for i, g := range got {
				found, _, _ := r.nodes[4-i%5].ExpressPayment(mandate, g.ID)
				if g.Payment.State != journal.StateSettled || g.Payment.ID != got[0].Payment.ID || found.ID != g.Payment.ID {
					t.Errorf("%v apart, call %d got %+v, and its id leads to %v", apart, i, g, found.ID)
				}
			}
			if r.core.movedInAll() != 1 {
				t.Errorf("%v apart, %d debits were charged", apart, r.core.movedInAll())
			}
		})
	}
}

func TestRefusedMeansNotCharged_ARepeatIsAnsweredWhileTheGateRefuses(t *testing.T) {
	withMandate(t, 100, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		paid := expect(t, r.nodes[1], debit(mandate, "a"), journal.Done, journal.StateSettled)
		defer r.fillGate(mandate, 9*time.Second)()
		if got, err := r.nodes[3].Express(debit(mandate, "new")); err != nil || got.Refusal == nil {
			t.Errorf("a new debit got %+v, %v", got, err)
		}
		if got := expect(t, r.nodes[3], debit(mandate, "a"), journal.Exists, journal.StateSettled); got.ID != paid.ID {
			t.Errorf("the repeat got %v, want %v", got.ID, paid.ID)
		}
	})
}

func TestRule8_ADelayedDebitIsNotFoundOnlyAfterItsDeadline(t *testing.T) {
	withMandate(t, 1, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		id := journal.NewExpressID(r.nodes[0].Now(), 1, mandate, []byte("a"))
		f := func(want error) {
			t.Helper()
			for i, n := range r.nodes {
				if _, ok, err := n.ExpressPayment(mandate, id); ok || !errors.Is(err, want) {
					t.Errorf("node %d: found: %v, %v; want %v", i+1, ok, err, want)
				}
			}
		}
		time.Sleep(14 * time.Second)
		f(ErrUnknown)
		time.Sleep(time.Second)
		r.members[0].hold(true) // an entry with an earlier stamp may still be on its way
		f(ErrUnavailable)
		r.members[0].hold(false)
		f(nil)
	})
}

func TestExpress_TheQuotaHoldsForTheWholeCluster(t *testing.T) {
	withMandate(t, 100, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		r.allowMandates(5)
		for round := range 2 {
			for i := range 10 {
				got, err := r.nodes[i%5].Express(debit(mandate, strconv.Itoa(10*round+i)))
				if refused := got.Refusal != nil && got.Refusal.Reason == gate.Quota; err != nil || refused != (i >= 5) {
					t.Errorf("debit %d: %+v, %v", i, got.Refusal, err)
				}
			}
			expect(t, r.nodes[3], debit(mandate, "0"), journal.Exists, journal.StateSettled)
			time.Sleep(time.Minute)
		}
	})
}

func TestUnknownIsNotFailed_ADebitWithoutAnAnswerIsResolvedAndAnnounced(t *testing.T) {
	withMandate(t, 1, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		r.core.script = func(Debit) script { return script{mute: true} }
		p := expect(t, r.nodes[3], debit(mandate, "a"), journal.Done, journal.StateAuthorised)
		time.Sleep(time.Minute)
		notices := r.nodes[0].Notices(1, 1, 10)
		if len(notices) != 2 || notices[1].Payment != p.ID || notices[1].State != journal.StateSettled || r.core.wasSent(p.ID) != 1 {
			t.Errorf("sent %d times; the notices are %+v", r.core.wasSent(p.ID), notices)
		}
	})
}

func TestMandate_TheLeaderRecordsItsExpiry(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.allowMandates(0)
		mandate := r.link(1)
		r.boot()
		for _, want := range []journal.MandateStatus{journal.MandateInForce, journal.MandateExpired} {
			r.restartAfter(24*time.Hour - time.Minute)
			time.Sleep(time.Minute + time.Second)
			if m, _, _ := r.node.Mandate(mandate); m.Status != want {
				t.Errorf("the mandate is %v, want %v", m.Status, want)
			}
		}
	})
}
