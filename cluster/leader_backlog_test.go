package cluster

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/internal/waiting"
)

// backlogRig is a cluster with workers that books later. Its archive is simulated, and its core takes a second for a payment.
type backlogRig struct {
	*testCluster
	archiveAway atomic.Bool
	answer      atomic.Pointer[func(Debit) script]
	sentMu      sync.Mutex
	sent        []Debit
}

func withBacklog(t *testing.T, f func(t *testing.T, r *backlogRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &backlogRig{testCluster: newTestCluster(t, func(n *testNode) {
			n.cfg.Line = true
			n.cfg.BookLater = time.Hour
			n.cfg.Gate.Limit = 2
			n.cfg.Gate.Ceiling = 2
			n.bookBy = time.Hour
			n.put(&journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{Id: 2, Name: "Other shop"}}})
		})}
		defer r.close()
		r.answerWith(script{work: time.Second})
		r.core.script = func(d Debit) script {
			r.sentMu.Lock()
			defer r.sentMu.Unlock()
			r.sent = append(r.sent, d)
			return (*r.answer.Load())(d)
		}
		r.addWorkers()
		r.lead(0)
		var checking sync.WaitGroup
		defer checking.Wait()
		stop := make(chan struct{})
		defer close(stop)
		for _, n := range r.nodes[:3] {
			checking.Go(func() { r.checkArchive(n, stop) })
		}
		time.Sleep(2 * time.Second)
		f(t, r)
	})
}

func (r *backlogRig) checkArchive(n *Node, stop <-chan struct{}) {
	for {
		n.CheckArchive(func() (journal.Millis, error) {
			if r.archiveAway.Load() {
				return 0, errors.New("away")
			}
			return n.Now(), nil
		})
		select {
		case <-stop:
			return
		case <-time.After(time.Second):
		}
	}
}

func (r *backlogRig) answerWith(s script) { r.answer.Store(new(func(Debit) script { return s })) }

func (r *backlogRig) debits() []Debit {
	r.sentMu.Lock()
	defer r.sentMu.Unlock()
	return slices.Clone(r.sent)
}

// attempt creates a partner's payment, and counts an attempt at its factor at a node.
func (r *backlogRig) attempt(node int, partner journal.PartnerID) Confirmation {
	r.t.Helper()
	x := r.createFor(partner)
	x.Partner = partner
	a := &command.Attempt{Customer: uint64(x.Customer), Factor: command.Factor_FACTOR_TOTP, Subject: x.Payment[:]}
	if _, err := r.nodes[node].Submit(&journal.Command{Body: &command.Command_Attempt{Attempt: a}}, time.Now().Add(time.Second)); err != nil {
		r.t.Fatal(err)
	}
	return x
}

// accept has n payments of a partner accepted, at all nodes in turn.
func (r *backlogRig) accept(partner journal.PartnerID, n int) (all []Confirmation) {
	r.t.Helper()
	for i := range n {
		node := i % len(r.nodes)
		x := r.attempt(node, partner)
		if got, err := r.nodes[node].Accept(x); err != nil || got.Verdict != journal.Done || !got.Payment.InBacklog() {
			r.t.Fatalf("payment %d at node %d: %v, %v", i, node+1, got.Verdict, err)
		}
		all = append(all, x)
	}
	return all
}

// count returns how many of the payments are in a state.
func (r *backlogRig) count(all []Confirmation, state journal.State) (n int) {
	for _, x := range all {
		if r.state(x) == state {
			n++
		}
	}
	return n
}

func TestBacklog_IsBookedOldestFirst_WithTheCustomersFactor(t *testing.T) {
	withBacklog(t, func(t *testing.T, r *backlogRig) {
		all := r.accept(1, 20)
		time.Sleep(15 * time.Second)
		var last string
		for _, x := range all {
			r.is(x, journal.StateSettled, 1)
			p, _, _ := r.nodes[0].Payment(x.Payment)
			if p.Wire.RRN <= last {
				t.Errorf("reference %s follows %s", p.Wire.RRN, last)
			}
			last = p.Wire.RRN
		}
		if factor := r.debits()[0].Factor; factor != "authenticator" {
			t.Errorf("the core is told of the factor %q", factor)
		}
	})
}

func TestBacklog_CustomersWhoArePresentGoFirst_AndOffersAreNoCustomers(t *testing.T) {
	withBacklog(t, func(t *testing.T, r *backlogRig) {
		all := r.accept(1, 40)
		time.Sleep(time.Second)
		if s := r.nodes[0].Status(); s.Gate.Queued != 0 || s.Gate.QueuedBy[gate.Confirm] != 0 || s.Gate.Wait[gate.Confirm] != 0 || s.Backlog.Length < 30 {
			t.Errorf("%d customers wait for %v, beside a backlog of %d", s.Gate.Queued, s.Gate.Wait[gate.Confirm], s.Backlog.Length)
		}
		last := all[len(all)-1]
		queued, err := r.nodes[3].QueuedOf(last.Customer)
		if err != nil || len(queued) != 1 || !r.nodes[3].Queued(last.Payment) || r.nodes[3].Unconfirmed(last.Payment, 0) {
			t.Errorf("a worker does not know that the payment waits: %v, %v", queued, err)
		}
		if got := r.confirmAt(1, last); got.Verdict != journal.NotAllowed {
			t.Errorf("a second confirmation is %v", got.Verdict)
		}
		present, began := r.attempt(3, 1), time.Now()
		present.Wait = time.Minute
		if got := r.confirmAt(3, present); got.Payment.State != journal.StateSettled || time.Since(began) > 2100*time.Millisecond {
			t.Errorf("%v after %v", got.Payment.State, time.Since(began))
		}
	})
}

func TestAcceptedEndsOnce_TheLeaderDies(t *testing.T) {
	withBacklog(t, func(t *testing.T, r *backlogRig) {
		all := r.accept(1, 20)
		r.kill(0)
		r.lead(1)
		time.Sleep(100 * time.Millisecond)
		if guard := r.nodes[1].Backlog().Guard; guard.Active() {
			t.Errorf("a new leader guards the backlog: %+v", guard)
		}
		time.Sleep(time.Minute)
		for _, x := range all {
			r.is(x, journal.StateSettled, 1)
		}
	})
}

func TestRule10_WithoutACurrentArchiveNothingIsBookedOrAccepted(t *testing.T) {
	withBacklog(t, func(t *testing.T, r *backlogRig) {
		all := r.accept(1, 60)
		r.archiveAway.Store(true)
		time.Sleep(ArchiveAgeMax)
		sent := len(r.debits())
		time.Sleep(time.Minute)
		x := r.attempt(3, 1)
		got, err := r.nodes[3].Accept(x)
		if stop := r.nodes[0].Backlog().Stop; len(r.debits()) != sent || got.Verdict != journal.Held || err != nil || stop != BacklogArchive {
			t.Errorf("%d more were sent; a new one is %v (%v); the backlog stands for %q", len(r.debits())-sent, got.Verdict, err, stop)
		}
		if got := r.confirmAt(3, x); got.Payment.State != journal.StateSettled {
			t.Errorf("with a seat, the same confirmation is %v", got.Payment.State)
		}
		r.archiveAway.Store(false)
		time.Sleep(time.Minute)
		if n := r.count(all, journal.StateSettled); n != len(all) {
			t.Errorf("%d of %d are settled", n, len(all))
		}
	})
}

func TestRule10_ANewLeaderAcceptsOnTheLastOnesCheck_ButBooksNothing(t *testing.T) {
	withBacklog(t, func(t *testing.T, r *backlogRig) {
		x := r.attempt(3, 1)
		r.archiveAway.Store(true)
		r.kill(0)
		var got Confirmed
		var confirming sync.WaitGroup
		confirming.Go(func() { got, _ = r.nodes[3].Accept(x) })
		time.Sleep(time.Second)
		r.lead(1)
		confirming.Wait()
		if !got.Payment.InBacklog() {
			t.Errorf("a confirmation during the election is %v", got.Verdict)
		}
		time.Sleep(ArchiveAgeMax + time.Second)
		if r.nodes[3].Line().Accepts || len(r.debits()) > 0 {
			t.Errorf("without an archive, %d were sent; %+v", len(r.debits()), r.nodes[3].Line())
		}
		r.lead(2)
		if r.nodes[2].Line().Accepts {
			t.Error("the next leader accepts, although the last one did not")
		}
	})
}

func TestBacklog_NothingIsTriedWhileTheCoreCannotBeReached(t *testing.T) {
	withBacklog(t, func(t *testing.T, r *backlogRig) {
		all := r.accept(1, 30)
		r.coreUp(false)
		time.Sleep(time.Minute)
		r.coreUp(true)
		time.Sleep(time.Minute)
		if n := r.count(all, journal.StateSettled); n != len(all) {
			t.Errorf("%d of %d are settled", n, len(all))
		}
	})
}

func TestBacklog_DeclinesPauseOnlyTheirPartner(t *testing.T) {
	withBacklog(t, func(t *testing.T, r *backlogRig) {
		declined, others := r.accept(1, 60), r.accept(2, 60)
		r.answer.Store(new(func(d Debit) script {
			if d.Partner == 1 {
				return script{work: time.Millisecond, decline: "14"}
			}
			return script{work: 100 * time.Millisecond}
		}))
		time.Sleep(10 * time.Second)
		s := r.nodes[0].Backlog()
		if r.count(others, journal.StateSettled) != len(others) || s.Stop != BacklogMoves || !slices.Equal(s.Paused, []journal.PartnerID{1}) {
			t.Errorf("%d of the other partner's payments are settled; status %+v", r.count(others, journal.StateSettled), s)
		}
		if n := r.count(declined, journal.StateRejected); n < waiting.FailuresMax || n > waiting.FailuresMax+6 {
			t.Errorf("%d are rejected", n)
		}
		promises := func(partner journal.PartnerID) bool {
			p := r.bookedIn(time.Hour)
			p.Partner = partner
			return r.nodes[3].Accepts(p) || r.nodes[3].Deferrable(p)
		}
		if promises(1) || !promises(2) {
			t.Errorf("want promises only to the other partner: %+v", r.nodes[3].Line())
		}
		r.answerWith(script{work: time.Second})
		time.Sleep(10 * time.Second)
		if !promises(1) {
			t.Error("the pause outlasts an approval")
		}
	})
}

func TestBacklog_SomeDeclinesPauseNobody(t *testing.T) {
	withBacklog(t, func(t *testing.T, r *backlogRig) {
		all := r.accept(1, 100)
		sent := 0
		r.answer.Store(new(func(Debit) script {
			if sent++; sent%10 != 0 {
				return script{work: 10 * time.Millisecond, decline: "51"}
			}
			return script{work: 10 * time.Millisecond}
		}))
		time.Sleep(3 * time.Second)
		if n := r.count(all, journal.StateReceived); n != 0 {
			t.Errorf("%d still wait", n)
		}
	})
}

func TestBacklog_NeedsAMinute(t *testing.T) {
	withBacklog(t, func(t *testing.T, r *backlogRig) {
		f := func(bookBy time.Duration, want journal.Verdict) {
			t.Helper()
			r.bookBy = bookBy
			if got, err := r.nodes[3].Accept(r.attempt(3, 1)); got.Verdict != want || err != nil {
				t.Errorf("with %v left: %v (%v), want %v", bookBy, got.Verdict, err, want)
			}
		}
		f(0, journal.Held)
		f(waiting.AcceptMargin-time.Second, journal.Held)
		f(waiting.AcceptMargin+time.Second, journal.Done)
	})
}

func TestRefusedMeansNotCharged_AnAcceptMayBeUnderWayUntilItsAttemptIsClosed(t *testing.T) {
	withBacklog(t, func(t *testing.T, r *backlogRig) {
		x := r.attempt(1, 1)
		if r.nodes[1].Unconfirmed(x.Payment, 0) {
			t.Error("the node is certain while the attempt is open")
		}
		passed := &command.FactorPassed{Customer: uint64(x.Customer), SessionEpoch: 1, Factor: command.Factor_FACTOR_TOTP, Subject: x.Payment[:]}
		if _, err := r.nodes[1].Submit(&journal.Command{Body: &command.Command_FactorPassed{FactorPassed: passed}}, time.Now().Add(time.Second)); err != nil {
			t.Fatal(err)
		}
		if !r.nodes[1].Unconfirmed(x.Payment, 0) {
			t.Error("the node is not certain after the attempt was closed")
		}
		if got, _ := r.nodes[1].Accept(x); got.Verdict != journal.Held {
			t.Errorf("a late Accept is %v", got.Verdict)
		}
	})
}
