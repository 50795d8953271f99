package cluster

import (
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// fakeEngine counts its checks, each of which takes some time.
type fakeEngine struct {
	asked atomic.Int64
	takes time.Duration
}

func (e *fakeEngine) decides(x ExpressRequest, d RiskDecision) ExpressRequest {
	x.Check = func(journal.PaymentID, *journal.Mandate, uint32) RiskDecision {
		e.asked.Add(1)
		time.Sleep(e.takes)
		return d
	}
	return x
}

var (
	riskAllows = RiskDecision{}
	riskDenies = RiskDecision{Denied: true, Rule: "velocity"}
	riskSilent = RiskDecision{Unchecked: true}
)

func TestAtMostOneDebit_TheRiskCheckChangesNoRepeat(t *testing.T) {
	withMandate(t, 100, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		var e fakeEngine
		r.put(&journal.Command{Body: &command.Command_StartStatistics{StartStatistics: &command.StartStatistics{}}})
		if got, err := r.nodes[3].Express(e.decides(debit(mandate, "paid"), riskSilent)); err != nil || !got.Unchecked {
			t.Errorf("an unchecked debit got %+v, %v", got, err)
		}
		expect(t, r.nodes[3], e.decides(debit(mandate, "paid"), riskAllows), journal.Done, journal.StateSettled)
		denied := expect(t, r.nodes[4], e.decides(debit(mandate, "denied"), riskDenies), journal.Done, journal.StateRejected)
		time.Sleep(time.Second)
		for _, n := range r.nodes {
			for _, d := range []RiskDecision{riskAllows, riskDenies, riskSilent} {
				expect(t, n, e.decides(debit(mandate, "paid"), d), journal.Exists, journal.StateSettled)
				expect(t, n, e.decides(debit(mandate, "denied"), d), journal.Exists, journal.StateRejected)
			}
		}
		expect(t, r.nodes[3], e.decides(debit(journal.MandateID{1}, "nowhere"), riskSilent), journal.NotFound, journal.StateNone)
		if d, _, _ := r.nodes[1].Denial(denied.ID); d.Rule != "velocity" || e.asked.Load() != 3 || r.core.movedInAll() != 1 {
			t.Errorf("the denial is %+v, after %d checks and %d debits", d, e.asked.Load(), r.core.movedInAll())
		}
		day := journal.DayOf(denied.Created, 0)
		if x, err := r.nodes[3].PartnerExtract(1, day, day+1); x.Denied[journal.CheckedDebit] != 1 {
			t.Errorf("a worker counts %v, %v", x.Denied, err)
		}
	})
}

func TestRefusedMeansNotCharged_ARepeatFollowsADebitThatWaitsForItsSeat(t *testing.T) {
	for _, d := range []RiskDecision{riskDenies, riskSilent} {
		withMandate(t, 100, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
			var e fakeEngine
			defer r.fillGate(mandate, 300*time.Millisecond)()
			var first sync.WaitGroup
			first.Go(func() {
				expect(t, r.nodes[3], e.decides(debit(mandate, "a"), riskAllows), journal.Done, journal.StateSettled)
			})
			time.Sleep(50 * time.Millisecond)
			expect(t, r.nodes[4], e.decides(debit(mandate, "a"), d), journal.Exists, journal.StateSettled)
			first.Wait()
		})
	}
}

func TestSeatsAreExact_TheRiskCheckHoldsNone(t *testing.T) {
	withMandate(t, 1000, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		slow := fakeEngine{takes: 2 * time.Second}
		var all sync.WaitGroup
		for i := range 2 * r.cfg.Gate.Limit {
			all.Go(func() { _, _ = r.nodes[0].Express(slow.decides(debit(mandate, strconv.Itoa(i)), riskAllows)) })
		}
		time.Sleep(100 * time.Millisecond)
		began := time.Now()
		if expect(t, r.nodes[1], debit(mandate, "quick"), journal.Done, journal.StateSettled); time.Since(began) > time.Second {
			t.Errorf("a debit has waited %v for the checks of others", time.Since(began))
		}
		all.Wait()
	})
}

func TestRiskCheck_IsNotAskedAboutDebitsThatAreShed(t *testing.T) {
	withMandate(t, 1000, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		var e fakeEngine
		n := r.nodes[3]
		expect(t, n, debit(mandate, "paid"), journal.Done, journal.StateSettled)
		r.allowMandates(1)
		time.Sleep(2 * time.Second)
		expect(t, n, e.decides(debit(mandate, "first"), riskAllows), journal.Done, journal.StateSettled)
		f := func(want gate.Reason, checks int64) {
			t.Helper()
			for i := range 10 {
				if got, err := n.Express(e.decides(debit(mandate, strconv.Itoa(i)), riskAllows)); got.Refusal == nil || got.Refusal.Reason != want {
					t.Fatalf("debit %d got %+v, %v", i, got, err)
				}
			}
			if expect(t, n, e.decides(debit(mandate, "paid"), riskDenies), journal.Exists, journal.StateSettled); e.asked.Load() != checks {
				t.Errorf("%d checks, want %d", e.asked.Load(), checks)
			}
		}
		f(gate.Quota, 2)
		time.Sleep(2 * time.Second)
		n.shedding[gate.Express].Store(packRefusal(gate.Plan, time.Second))
		f(gate.Plan, 2)
	})
}

func TestCore_IsToldPartnerChannelAndFactor(t *testing.T) {
	withMandate(t, 1, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		told := make(chan Debit, 1)
		r.core.script = func(d Debit) script { told <- d; return script{} }
		expect(t, r.nodes[3], debit(mandate, "a"), journal.Done, journal.StateSettled)
		if d := <-told; d.Partner != 1 || d.Kind != journal.KindDebit || d.Factor != "mandate" {
			t.Errorf("of a debit, the core is told %+v", d)
		}
		x := r.create()
		time.Sleep(time.Second)
		if _, err := r.nodes[3].Confirm(x); err != nil {
			t.Fatal(err)
		}
		if d := <-told; d.Partner != 1 || d.Kind != journal.KindRedirect || d.Factor != "authenticator" {
			t.Errorf("of a payment, the core is told %+v", d)
		}
	})
}

func TestAtMostOneDebit_ARepeatAtAWorkerSettlesALostDebitWithoutARiskCheck(t *testing.T) {
	withMandate(t, 100, func(t *testing.T, r *testCluster, mandate journal.MandateID) {
		var e fakeEngine
		x := debit(mandate, "lost")
		id := journal.NewExpressID(r.nodes[0].Now(), x.Partner, mandate, x.Key)
		line := &command.Difference{PaymentId: id[:], Said: journal.SaidDebited, DebitedMinor: x.Amount.Minor, Currency: x.Amount.Currency}
		file := &command.ListDifferences{Differences: []*command.Difference{line}, Conclusive: true}
		r.submit(0, &journal.Command{Body: &command.Command_BumpEpoch{BumpEpoch: &command.BumpEpoch{Restored: true}}})
		r.submit(0, &journal.Command{Body: &command.Command_ListDifferences{ListDifferences: file}})
		time.Sleep(time.Second)
		for _, i := range []int{3, 4, 1, 0} {
			expect(t, r.nodes[i], e.decides(x, riskSilent), journal.Exists, journal.StateSettled)
			time.Sleep(time.Second)
		}
		if e.asked.Load() != 0 || r.core.movedInAll() != 0 {
			t.Errorf("%d checks and %d debits", e.asked.Load(), r.core.movedInAll())
		}
	})
}
