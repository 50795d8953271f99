package cluster

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/replica"
)

// within waits, in virtual time, until a payment has reached a state.
func (r *testNode) within(limit time.Duration, x Confirmation, want journal.State) {
	r.t.Helper()
	for start := time.Now(); time.Since(start) <= limit; time.Sleep(50 * time.Millisecond) {
		if r.state(x) == want {
			return
		}
	}
	r.t.Fatalf("the payment is %v after %v, want %v", r.state(x), limit, want)
}

func TestUnknownIsNotFailed_LostAnswerIsInDoubtUntilTheCoreIsAsked(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{mute: true, work: time.Second} }
		r.boot()
		x := r.create()
		x.Budget = 20 * time.Second
		if got := r.confirm(x); got.Payment.State != journal.StateInDoubt {
			t.Fatalf("got %v", got.Payment.State)
		}
		r.within(20*time.Second, x, journal.StateSettled)
		r.is(x, journal.StateSettled, 1)
	})
}

// Code 25 in answer to an inquiry does not end a payment. The decision to reverse is committed, and only the reversal's
// acknowledgement rejects the payment (rule 6).
func TestRule6_ReversalIsCommittedBeforeItIsSent(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{lose: true} }
		refusals := 3
		r.core.reverse = func(d Debit, repeat bool) (Answer, bool) {
			if p, _, _ := r.node.Payment(d.Payment); p.State != journal.StateReversing {
				t.Errorf("a reversal was sent for a payment that is %v", p.State)
			}
			if refusals == 0 {
				return Answer{}, false
			}
			refusals--
			return Answer{Word: InDoubt, Err: errBroken}, true
		}
		r.boot()
		x := r.create()
		x.Budget = 20 * time.Second
		granted := time.Now()
		if got := r.confirm(x); got.Payment.State != journal.StateInDoubt {
			t.Fatalf("got %v", got.Payment.State)
		}
		r.within(30*time.Second, x, journal.StateReversing)
		if took := time.Since(granted); took < r.node.cfg.seatLifetime() {
			t.Errorf("the reversal was decided only %v after the grant, before the core limit had passed", took)
		}
		r.within(time.Minute, x, journal.StateRejected)
		r.is(x, journal.StateRejected, 0)
		if r.core.repeats != 3 {
			t.Errorf("%d of %d reversals were marked as repeats, want all but the first", r.core.repeats, r.core.advices)
		}
	})
}

// The acknowledgement of a reversal is lost, and the core calls every repeat a duplicate. Such a payment once stayed in
// doubt for ever, although the customer had long got the money back.
func TestRule6_ReversalCountsAlthoughTheCoreCallsItsRepeatsDuplicates(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{lose: true} }
		r.core.reverse = func(d Debit, _ bool) (Answer, bool) {
			if r.core.reversed[d.Payment] {
				return Answer{Word: InDoubt, ResponseCode: "94", Elapsed: time.Microsecond, Err: errBroken}, true
			}
			r.core.reversed[d.Payment] = true
			return Answer{Word: InDoubt, Err: errBroken}, true
		}
		r.boot()
		x := r.create()
		r.confirm(x)
		r.within(time.Minute, x, journal.StateRejected)
		r.is(x, journal.StateRejected, 0)
	})
}

// The core debited another amount, and said so only in its answer to the debit. Asked again, it said that all was done, and
// customers and partners were told that the payment was made in full.
func TestUnknownIsNotFailed_AnotherAmountIsNotForgotten(t *testing.T) {
	f := func(s script) {
		t.Helper()
		withNode(t, func(t *testing.T, r *testNode) {
			r.core.script = func(Debit) script { return s }
			r.boot()
			x := r.create()
			r.confirm(x)
			time.Sleep(time.Hour)
			r.is(x, journal.StateInDoubt, 1)
			if p, _, _ := r.node.Payment(x.Payment); p.Reason != journal.ReasonCoreDiffers || p.ResponseCode != "00" {
				t.Errorf("in doubt: %v %s", p.Reason, p.ResponseCode)
			}
			if why := r.node.Status().Obstacle; why != "to an inquiry: "+errOtherAmount.Error() {
				t.Errorf("%q", why)
			}
			r.core.set(func() { r.core.corrected = true })
			r.within(time.Minute, x, journal.StateSettled)
		})
	}
	f(script{other: true})
	f(script{other: true, work: 11 * time.Second, mute: true, late: true}) // after the core limit
}

// A payment can stay in doubt for as long as the core gives no other answer. Only its operators can change that.
func TestResolver_StatusSaysWhatTheCoreAnswersAboutPaymentsInDoubt(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{mute: true} }
		var known atomic.Bool
		r.core.inquire = func(Reference) (Answer, bool) {
			return Answer{Word: InDoubt, ResponseCode: "68", Elapsed: 1, Err: errBroken}, !known.Load()
		}
		r.boot()
		x := r.create()
		r.confirm(x)
		time.Sleep(time.Minute)
		r.is(x, journal.StateInDoubt, 1)
		if why := r.node.Status().Obstacle; why != "to an inquiry: "+errBroken.Error() {
			t.Errorf("%q", why)
		}
		known.Store(true)
		r.within(time.Minute, x, journal.StateSettled)
		time.Sleep(2 * resolveScan)
		if why := r.node.Status().Obstacle; why != "" {
			t.Errorf("nothing is in doubt, but: %s", why)
		}
	})
}

func TestResolver_AsksAgainAboutARunningPayment(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{mute: true, work: time.Second} }
		running := 5
		r.core.inquire = func(Reference) (Answer, bool) {
			running--
			return Answer{Word: Running, ResponseCode: "09", Elapsed: 1}, running >= 0
		}
		r.boot()
		x := r.create()
		r.confirm(x)
		r.within(time.Minute, x, journal.StateSettled)
		if r.core.advices != 0 {
			t.Error("a running payment was reversed")
		}
	})
}

// The core approves the debit between an inquiry's look at the ledger and its answer. Whichever is committed first
// counts, and the money agrees with it.
func TestAtMostOneDebit_ReversalRacesALateApproval(t *testing.T) {
	f := func(t *testing.T, late bool, wantState journal.State, wantMoved int) {
		t.Helper()
		withNode(t, func(t *testing.T, r *testNode) {
			r.core.script = func(Debit) script { return script{lose: true} }
			r.boot()
			x := r.create()
			debit := func() {
				p, _, _ := r.node.Payment(x.Payment)
				r.core.mu.Lock()
				r.core.inside++
				r.core.mu.Unlock()
				a := r.core.book(debitOf(&p), script{})
				r.node.Late(LateAnswer{Reference: Reference{Payment: p.ID, Wire: p.Wire}, Answer: a})
			}
			if late { // the late answer arrives between the decision and the advice
				r.core.reverse = func(Debit, bool) (Answer, bool) {
					r.core.mu.Unlock()
					debit()
					r.core.mu.Lock()
					return Answer{}, false
				}
			} else {
				once := false
				r.core.meanwhile = func(Reference) {
					if !once {
						once = true
						debit()
						time.Sleep(100 * time.Millisecond)
					}
				}
			}
			r.confirm(x)
			r.within(2*time.Minute, x, wantState)
			time.Sleep(time.Minute)
			r.is(x, wantState, wantMoved)
		})
	}
	f(t, false, journal.StateSettled, 1)
	f(t, true, journal.StateRejected, 0)
}

func TestUnknownIsNotFailed_LateAnswerSettlesThePayment(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{mute: true, late: true, work: 11 * time.Second} }
		r.core.inquire = func(Reference) (Answer, bool) { return Answer{Word: InDoubt, Err: errBroken}, true }
		r.boot()
		x := r.create()
		x.Budget = 20 * time.Second
		if got := r.confirm(x); got.Payment.State != journal.StateInDoubt {
			t.Fatalf("got %v", got.Payment.State)
		}
		time.Sleep(2 * time.Second)
		r.is(x, journal.StateSettled, 1)
	})
}

// The core says first that it has done nothing, and then that the money has moved. What was told stands, and a person
// has to look. The alert ends when that person has closed it.
func TestStatusNeverGoesBack_ApprovalAfterARefusalIsADisagreement(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		registry := prometheus.NewRegistry()
		r.cfg.Registerer = registry
		r.core.script = func(Debit) script { return script{decline: "91"} }
		r.boot()
		counted := func(want float64) {
			t.Helper()
			if got := gauge(t, registry, "netbank_journal_contradictions"); got != want {
				t.Errorf("the metric counts %v, want %v", got, want)
			}
		}
		x := r.create()
		p := r.confirm(x).Payment
		r.node.Late(LateAnswer{Reference: Reference{Payment: p.ID, Wire: p.Wire}, Answer: Answer{Word: Approved, ResponseCode: "00", Elapsed: time.Second}})
		time.Sleep(time.Second)
		r.is(x, journal.StateRejected, 0)
		r.node.log.View(func(m *journal.Machine) {
			if all := m.Contradictions(2); len(all) != 1 || all[0].Payment != x.Payment || all[0].Said != "approved" {
				t.Errorf("disagreements: %+v", all)
			}
		})
		counted(1)
		closing := &command.CloseContradictions{PaymentId: x.Payment[:], Reason: "refunded", Operator: "ann"}
		got, err := r.node.Submit(&journal.Command{Body: &command.Command_CloseContradictions{CloseContradictions: closing}}, time.Now().Add(time.Second))
		if err != nil || got.Verdict != journal.Done {
			t.Fatal(got, err)
		}
		counted(0)
		r.is(x, journal.StateRejected, 0)
	})
}

// Late answers were dropped while too many calls waited for the leader, and while the node closed. The resolver asks
// again about payments in doubt. But nobody asked about a payment that the core had refused, so nobody learnt that the
// core had moved the money after all.
func TestStatusNeverGoesBack_ApprovalAfterARefusalIsAlwaysHeard(t *testing.T) {
	f := func(what string, meanwhile func(r *testNode, late func())) {
		t.Helper()
		withNode(t, func(t *testing.T, r *testNode) {
			x := r.create()
			r.core.script = func(d Debit) script {
				if d.Payment == x.Payment {
					return script{decline: "91"}
				}
				return script{work: 3 * time.Second}
			}
			r.boot()
			p := r.confirm(x).Payment
			meanwhile(r, func() {
				r.node.Late(LateAnswer{Reference: Reference{Payment: p.ID, Wire: p.Wire}, Answer: Answer{Word: Approved, ResponseCode: "00", Elapsed: time.Second}})
			})
			r.disk.mu.RLock()
			defer r.disk.mu.RUnlock()
			if all := r.disk.machine.Contradictions(2); len(all) != 1 || all[0].Payment != x.Payment {
				t.Errorf("%s: the disagreements are %+v", what, all)
			}
		})
	}
	f("many calls wait", func(r *testNode, late func()) {
		r.node.inbox.callers.Add(CommandsMax)
		late()
		r.node.inbox.callers.Add(-CommandsMax)
		time.Sleep(time.Second)
	})
	f("the node closes", func(r *testNode, late func()) {
		y := r.create()
		go r.node.Confirm(y)
		time.Sleep(time.Second)
		time.AfterFunc(time.Second, late)
		r.close()
	})
}

// Each new leader once waited anew for send-by and core limit, so a payment stayed in doubt until leaders stopped changing.
func TestResolver_APaymentInDoubtDoesNotWaitForLeadersToLast(t *testing.T) {
	withCluster(t, func(t *testing.T, r *testCluster) {
		r.core.script = func(Debit) script { return script{lose: true} }
		x := r.order()
		var caller sync.WaitGroup
		caller.Go(func() { r.nodes[1].Confirm(x) })
		time.Sleep(100 * time.Millisecond)
		granted := time.Now()
		r.kill(1)
		silence := r.nodes[0].cfg.seatLifetime()
		for next := 2; r.state(x) != journal.StateRejected; next = 2 - next {
			if waited := time.Since(granted); waited > silence+6*time.Second {
				t.Fatalf("the payment is %v after %v", r.state(x), waited)
			}
			r.lead(next)
			time.Sleep(3 * time.Second)
		}
		if waited := time.Since(granted); waited < silence-time.Second {
			t.Errorf("the payment was reversed after %v, when its debit might still have arrived (rule 2)", waited)
		}
		r.is(x, journal.StateRejected, 0)
		caller.Wait()
	})
}

// The process dies between the commit of the grant and the write. Nobody else may send; the core has never heard of
// it, and the reversal makes that certain.
func TestRule1_NobodyElseSendsThePaymentOfADeadExecutor(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		x := r.create()
		out, err := r.disk.apply(0, &journal.Batch{Version: 1, StampMs: time.Now().UnixMilli(), Commands: []*journal.Command{grantOf(x, 2, 77)}}, nil)
		if err != nil || out.Results[0].Verdict != journal.Done {
			t.Fatal(out, err)
		}
		r.boot()
		x.Budget = 5 * time.Second
		if got := r.confirm(x); got.Verdict != journal.Attached || got.Payment.State != journal.StateAuthorised {
			t.Fatalf("got %+v", got)
		}
		r.within(time.Minute, x, journal.StateRejected)
		if r.core.wasSent(x.Payment) != 0 {
			t.Error("the payment was sent")
		}
		r.is(x, journal.StateRejected, 0)
	})
}

func grantOf(x Confirmation, node uint32, incarnation uint64) *journal.Command {
	return &journal.Command{Id: newCommandID(), Body: &command.Command_Authorise{Authorise: &command.Authorise{
		PaymentId: x.Payment[:], Node: node, Incarnation: incarnation, Customer: uint64(x.Customer), SessionEpoch: uint64(x.SessionEpoch),
		SessionExpiresMs: int64(x.SessionExpires), AmountMinor: x.Amount.Minor, Currency: x.Amount.Currency,
		CreditorAccount: x.CreditorAccount, CreditorName: x.CreditorName, DebtorAccount: x.DebtorAccount,
		Factor: x.Proof.Factor, FactorStep: x.Proof.Step, Credential: x.Proof.Credential, SignCount: x.Proof.SignCount,
	}}}
}

// A payment without an answer is resolved after send-by and core limit have passed, not before (rule 2).
func TestRule2_UnansweredPaymentIsNotResolvedBeforeTheCoreLimit(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		x := r.create()
		r.disk.apply(0, &journal.Batch{Version: 1, StampMs: time.Now().UnixMilli(), Commands: []*journal.Command{grantOf(x, 2, 77)}}, nil)
		r.boot()
		time.Sleep(r.node.cfg.seatLifetime() - time.Second)
		if got := r.state(x); got != journal.StateAuthorised || r.core.asked() != 0 {
			t.Errorf("the payment is %v after %d inquiries", got, r.core.asked())
		}
		r.within(10*time.Second, x, journal.StateInDoubt)
	})
}

// After a restart, the node need not wait for the outcome of its earlier process's debits, because that process can
// send nothing more. Treating it like another node would leave its seats taken for 12 s after each restart, and a node
// that was killed more often than that would resolve nothing.
func TestResolver_AsksAtOnceAboutDebitsOfItsEarlierProcess(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{work: time.Second} }
		r.boot()
		x := r.create()
		past := r.node
		var caller sync.WaitGroup
		caller.Go(func() { past.Confirm(x) })
		time.Sleep(500 * time.Millisecond)
		r.kill()
		r.boot()
		r.within(4*time.Second, x, journal.StateSettled)
		r.is(x, journal.StateSettled, 1)
		time.Sleep(time.Second)
		if taken := r.node.Status().Gate.Taken; taken != 0 {
			t.Errorf("%d seats are still taken after the payment has ended", taken)
		}
		caller.Wait()
	})
}

// But "unknown" ends nothing while a debit may still be on its way to the core (rule 2): the payment stays as it is and
// keeps its seat.
func TestRule2_DebitOfAnEarlierProcessIsNotReversedEarly(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		x := r.create()
		r.disk.apply(0, &journal.Batch{Version: 1, StampMs: time.Now().UnixMilli(), Commands: []*journal.Command{grantOf(x, 1, 77)}}, nil)
		r.boot()
		time.Sleep(r.node.cfg.seatLifetime() - time.Second)
		if got := r.state(x); got != journal.StateAuthorised || r.core.advices != 0 || r.core.asked() == 0 || r.node.Status().Gate.Taken != 1 {
			t.Errorf("the payment is %v after %d inquiries and %d reversals, with %d seats taken", got, r.core.asked(), r.core.advices, r.node.Status().Gate.Taken)
		}
		r.within(5*time.Second, x, journal.StateRejected)
	})
}

// A grant that was not used by its send-by time is not used at all (rule 2).
func TestRule2_LateGrantIsNotSent(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { t.Error("the core was called"); return script{} }
		r.boot()
		x := r.create()
		x.Budget = 20 * time.Second
		r.log.hold()
		done := make(chan Confirmed)
		go func() { done <- r.confirm(x) }()
		time.Sleep(r.node.cfg.SendBy + time.Second)
		r.log.release()
		got := <-done
		if got.Payment.State != journal.StateRejected || got.Payment.Reason != journal.ReasonNotSent {
			t.Errorf("got %v, %v", got.Payment.State, got.Payment.Reason)
		}
		if r.core.wasSent(x.Payment) != 0 {
			t.Error("the payment was sent")
		}
	})
}

func TestResolver_ResolvesEverythingWithinAMinuteAfterTheCoreIsBack(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.cfg.Gate.Limit = 32
		r.core.script = func(Debit) script { return script{mute: true, work: time.Second} }
		r.boot()
		all := make([]Confirmation, 32)
		for i := range all {
			all[i] = r.create()
			all[i].Budget = 5 * time.Second
			go r.node.Confirm(all[i])
		}
		time.Sleep(2 * time.Second)
		r.core.set(func() { r.core.gone = true })
		time.Sleep(10 * time.Minute)
		for _, x := range all {
			r.is(x, journal.StateInDoubt, 1)
		}
		r.core.set(func() { r.core.gone = false })
		time.Sleep(time.Minute)
		for _, x := range all {
			r.is(x, journal.StateSettled, 1)
		}
	})
}

// An executor that does not learn the fate of its grant reports that it will not send the payment, and the customer is
// told.
func TestRule1_GrantLostWithItsLeaderIsNotSent(t *testing.T) {
	f := func(t *testing.T, of fate, wantSent int, want journal.State) {
		t.Helper()
		withNode(t, func(t *testing.T, r *testNode) {
			r.boot()
			x := r.create()
			r.log.hold()
			done := make(chan Confirmed)
			go func() { done <- r.confirm(x) }()
			time.Sleep(50 * time.Millisecond)
			r.log.depose(of)
			time.Sleep(500 * time.Millisecond)
			r.log.elect()
			if got := <-done; got.Payment.State != want {
				t.Errorf("got %v, want %v", got.Payment.State, want)
			}
			if got := r.core.wasSent(x.Payment); got != wantSent {
				t.Errorf("sent %d times, want %d", got, wantSent)
			}
		})
	}
	f(t, survives, 0, journal.StateRejected)
	f(t, vanishes, 1, journal.StateSettled) // the grant never took effect, so the payment may be tried again
}

// The core answers while there is no leader. The node keeps the answer, and the next leader commits it.
func TestNothingAcknowledgedIsLost_AnswerWithoutALeaderIsCommittedLater(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{work: time.Second} }
		r.boot()
		x := r.create()
		done := make(chan Confirmed)
		go func() { done <- r.confirm(x) }()
		time.Sleep(500 * time.Millisecond)
		r.log.depose(vanishes)
		time.Sleep(2 * time.Second)
		r.log.elect()
		if got := <-done; got.Payment.State != journal.StateSettled {
			t.Errorf("got %v", got.Payment.State)
		}
		r.is(x, journal.StateSettled, 1)
	})
}

// The entry with the outcome fails with an error that leaves its fate open. The outcome is repeated with the same id
// until its fate is definite.
func TestNothingAcknowledgedIsLost_OutcomeIsRepeatedUntilItIsCommitted(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{work: time.Second} }
		r.boot()
		x := r.create()
		done := make(chan Confirmed)
		go func() { done <- r.confirm(x) }()
		time.Sleep(500 * time.Millisecond)
		r.log.hold()
		time.Sleep(time.Second)
		r.log.depose(vanishes)
		r.log.elect()
		if got := <-done; got.Payment.State != journal.StateSettled {
			t.Errorf("got %v", got.Payment.State)
		}
		r.log.setRefuse(replica.ErrBusy)
		y := r.create()
		go func() { done <- r.confirm(y) }()
		time.Sleep(time.Second)
		r.log.setRefuse(nil)
		if got := <-done; got.Payment.State != journal.StateSettled {
			t.Errorf("got %v", got.Payment.State)
		}
	})
}

// A second tab confirms a payment while the fate of a lost grant is being determined. Its own grant must not be hit by
// the NotSent for the first one: in a random history, a payment was rejected as not sent while the core was moving its
// money.
func TestAtMostOneDebit_NoSecondGrantUntilTheFateOfTheFirstIsKnown(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{work: time.Second} }
		r.boot()
		x := r.create()
		r.log.hold()
		done := make(chan Confirmed, 2)
		go func() { done <- r.confirm(x) }()
		time.Sleep(50 * time.Millisecond)
		r.log.depose(vanishes)
		time.Sleep(50 * time.Millisecond)
		go func() { done <- r.confirm(x) }()
		time.Sleep(50 * time.Millisecond)
		r.log.elect()
		for range 2 {
			if got := <-done; got.Payment.State != journal.StateSettled {
				t.Errorf("got %v, %v", got.Payment.State, got.Payment.Reason)
			}
		}
		time.Sleep(time.Minute)
		r.is(x, journal.StateSettled, 1)
		if sent := r.core.wasSent(x.Payment); sent != 1 {
			t.Errorf("sent %d times", sent)
		}
	})
}

// inDoubt creates payments whose executors have died. The core does not answer inquiries about them.
func (r *testNode) inDoubt(n int) {
	r.t.Helper()
	timedOut := make(map[journal.PaymentID]bool)
	for range n {
		timedOut[r.orphan().Payment] = true
	}
	r.core.inquire = func(ref Reference) (Answer, bool) {
		if !timedOut[ref.Payment] {
			return Answer{Word: Approved, ResponseCode: "00", Elapsed: time.Millisecond}, true
		}
		time.Sleep(CoreLimitDefault)
		return Answer{Word: InDoubt, Err: errBroken}, true
	}
}

// orphan creates a payment that was granted to a process that no longer exists.
func (r *testNode) orphan() Confirmation {
	r.t.Helper()
	x := r.create()
	out, err := r.disk.apply(0, &journal.Batch{Version: 1, StampMs: time.Now().UnixMilli(), Commands: []*journal.Command{grantOf(x, 2, 77)}}, nil)
	if err != nil || out.Results[0].Verdict != journal.Done {
		r.t.Fatal(out, err)
	}
	return x
}

// The core makes debits as usual, but answers no inquiry. The resolver's inquiries once used up all calls that a silent
// core may be tested with, so the core counted as stalled for ever, and nobody could pay.
func TestResolver_UnansweredInquiriesDoNotStopPayments(t *testing.T) {
	for _, limit := range []int{1, 4, 64} {
		withNode(t, func(t *testing.T, r *testNode) {
			r.cfg.Gate.Limit = limit
			r.core.script = func(Debit) script { return script{work: 20 * time.Millisecond} }
			r.inDoubt(24)
			r.boot()
			time.Sleep(time.Minute)
			for range 100 {
				x := r.create()
				x.Within = 2 * time.Second
				if got := r.confirm(x); got.Payment.State != journal.StateSettled {
					t.Fatalf("with %d seats: %v, refused: %+v", limit, got.Payment.State, got.Refusal)
				}
				time.Sleep(time.Second)
			}
		})
	}
}

// The core answers nothing about some old payments. These once kept newer payments in doubt, although the core could
// have answered for those.
func TestResolver_UnansweredInquiriesDoNotDelayOtherPayments(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.inDoubt(100)
		x := r.orphan()
		r.boot()
		// One scan each finds it, marks it as in doubt and asks. Waiting for the others would take the core limit.
		r.within(resolveAfterDefault+3*resolveScan+firstSeatFor, x, journal.StateSettled)
	})
}
