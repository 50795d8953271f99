package cluster

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

const silenceDefault = SendByDefault + CoreLimitDefault

// resolveAfterDefault is silenceDefault with rule 2's margins.
const resolveAfterDefault = silenceDefault*slewFast/slewSlow + resolveMargin

func answering(a Answer) func(Reference) (Answer, bool) {
	return func(Reference) (Answer, bool) { return a, true }
}

// listed returns what the core has said about a payment on the reconciliation list.
func (r *testNode) listed(x Confirmation) (said []string) {
	all, _, _ := r.node.Contradictions()
	for _, c := range all {
		if c.Payment == x.Payment {
			said = append(said, c.Said+" "+c.ResponseCode)
		}
	}
	return said
}

func TestResolver_ARepeatGetsItsTurnAmongIgnoredOnes(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.inDoubt(40)
		x := r.orphan()
		r.core.script = func(d Debit) script {
			if d.Payment == x.Payment {
				return script{vague: 1}
			}
			return script{}
		}
		r.boot()
		r.within(10*time.Minute, x, journal.StateSettled)
	})
}

func TestRule6_ACoreWithoutInquiriesIsRecoveredByReversal(t *testing.T) {
	f := func(s script) {
		t.Helper()
		withNode(t, func(t *testing.T, r *testNode) {
			r.core.script = func(Debit) script { return s }
			r.core.inquire = answering(Answer{Word: Inconclusive})
			r.boot()
			x := r.create()
			x.Budget = time.Second
			r.confirm(x)
			time.Sleep(resolveAfterDefault - resolveMargin - 2*time.Second)
			if state := r.state(x); state != journal.StateInDoubt {
				t.Errorf("%+v: while the debit may still arrive, the payment is %v", s, state)
			}
			r.within(3*time.Second, x, journal.StateRejected)
			r.is(x, journal.StateRejected, 0)
		})
	}
	f(script{mute: true})
	f(script{lose: true})
	f(script{doubt: "96"})
}

func TestUnknownIsNotFailed_AnotherAmountIsNotReversedForWantOfInquiries(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{other: true} }
		r.core.inquire = answering(Answer{Word: Inconclusive})
		r.boot()
		x := r.create()
		r.confirm(x)
		time.Sleep(time.Hour)
		r.is(x, journal.StateInDoubt, 1)
	})
}

func TestRule6_AnApprovalInPartIsReversed(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{other: true, doubt: codePartial} }
		r.boot()
		x := r.create()
		r.confirm(x)
		r.within(time.Second, x, journal.StateRejected)
		r.is(x, journal.StateRejected, 0)
		if p, _ := r.node.payment(x.Payment); p.Answers != (journal.Answers{Debit: "10", Reversal: "00"}) {
			t.Errorf("the core's answers are kept as %+v", p.Answers)
		}
	})
}

func TestUnknownIsNotFailed_NoSuchDebitEndsNothingAfterAnApproval(t *testing.T) {
	f := func(s script, want journal.State, moved int) {
		t.Helper()
		withNode(t, func(t *testing.T, r *testNode) {
			r.core.script = func(Debit) script { return s }
			r.core.inquire = answering(Answer{Word: Inconclusive})
			r.core.reverse = func(Debit, bool) (Answer, bool) {
				return Answer{Word: Approved, ResponseCode: codeNotFound, Elapsed: 1}, true
			}
			r.boot()
			x := r.create()
			r.confirm(x)
			time.Sleep(time.Minute)
			r.is(x, want, moved)
		})
	}
	f(script{lose: true}, journal.StateRejected, 0)
	f(script{doubt: "00"}, journal.StateReversing, 1) // approved, in an answer that did not fit
	f(script{other: true, doubt: codePartial}, journal.StateReversing, 1)
}

func TestRule6_ADebitBookedAfterAForgottenReversalIsFound(t *testing.T) {
	for _, drift := range []time.Duration{20 * time.Second, 10 * time.Minute} {
		withNode(t, func(t *testing.T, r *testNode) {
			r.core.script = func(Debit) script { return script{drift: drift} }
			r.core.reverse = func(Debit, bool) (Answer, bool) { return Answer{Word: Approved, ResponseCode: "00", Elapsed: 1}, true }
			r.boot()
			x := r.create()
			r.confirm(x)
			r.within(5*time.Second, x, journal.StateRejected)
			r.kill() // the schedule is in the journal
			r.boot()
			time.Sleep(RecheckLastAfter + time.Minute)
			r.is(x, journal.StateRejected, 1)
			if said := r.listed(x); len(said) != 1 || said[0] != "approved 00" {
				t.Errorf("booked after %v, the list has %q", drift, said)
			}
		})
	}
}

func TestRule6_WithoutInquiriesARepeatedReversalUndoesALateDebit(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{drift: 20 * time.Second} }
		r.core.inquire = answering(Answer{Word: Inconclusive})
		r.core.reverse = func(d Debit, _ bool) (Answer, bool) {
			return Answer{Word: Approved, ResponseCode: codeNotFound, Elapsed: 1}, r.core.booked[d.Payment] == ""
		}
		r.boot()
		x := r.create()
		r.confirm(x)
		time.Sleep(15 * time.Second)
		r.is(x, journal.StateRejected, 1)
		time.Sleep(30 * time.Second)
		r.is(x, journal.StateRejected, 0)
	})
}

func TestResolver_AnOperatorsDecisionIsCheckedWithTheCore(t *testing.T) {
	f := func(s script, paid bool, want ...string) {
		t.Helper()
		withNode(t, func(t *testing.T, r *testNode) {
			var decided atomic.Bool
			r.core.script = func(Debit) script { return s }
			r.core.inquire = func(Reference) (Answer, bool) { return Answer{Word: InDoubt, Err: errBroken}, !decided.Load() }
			r.boot()
			x := r.create()
			r.confirm(x)
			time.Sleep(time.Minute)
			p, _ := r.node.payment(x.Payment)
			decision := &command.Resolve{PaymentId: p.ID[:], Version: p.Version, Paid: paid, Reason: "ticket 4711", Operator: "token"}
			if got, err := r.node.Submit(&journal.Command{Body: &command.Command_Resolve{Resolve: decision}}, time.Now().Add(time.Second)); err != nil || got.Verdict != journal.Done {
				t.Fatal(got.Verdict, err)
			}
			decided.Store(true)
			time.Sleep(time.Minute)
			if said := r.listed(x); !slices.Equal(said, want) {
				t.Errorf("%+v, paid: %v; the list has %q, want %q", s, paid, said, want)
			}
		})
	}
	f(script{mute: true}, true)
	f(script{lose: true}, false)
	f(script{mute: true}, false, "approved 00")
	f(script{lose: true}, true, "declined 25")
}

func TestResolver_RechecksEnd(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{lose: true} }
		r.boot()
		x := r.create()
		r.confirm(x)
		r.within(5*time.Second, x, journal.StateRejected)
		before := r.core.asked()
		time.Sleep(2 * time.Hour)
		if n := r.core.asked() - before; n != 2 || r.listed(x) != nil {
			t.Errorf("%d rechecks, want 2; the list has %q", n, r.listed(x))
		}
	})
}

// 21 is "no action taken" in the standard. A core may pass the test of its inquiries and still mean that.
func TestUnknownIsNotFailed_AReversalThatNetbankHasNotSentIsListed(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{mute: true} }
		r.core.inquire = answering(Answer{Word: Reversed, ResponseCode: "21", Elapsed: 1})
		r.boot()
		x := r.create()
		r.confirm(x)
		r.within(5*time.Second, x, journal.StateRejected)
		if said := r.listed(x); len(said) != 1 || said[0] != "reversed 21" {
			t.Errorf("the list has %q", said)
		}
	})
}

type suspendedConnection struct {
	*fakeConnection
	suspended atomic.Bool
}

func (p *suspendedConnection) Suspended() bool { return p.suspended.Load() }

func TestResolver_GoesOnWhileDebitsAreSuspended(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		p := &suspendedConnection{fakeConnection: newFakeConnection()}
		r.cfg.Connection = p
		r.core.script = func(Debit) script { return script{mute: true} }
		r.boot()
		x, next := r.create(), r.create()
		x.Budget = 2 * time.Second
		r.confirm(x)
		p.suspended.Store(true)
		p.setUp(false)
		time.Sleep(2 * time.Second)
		if got := r.confirm(next); got.Refusal == nil || r.core.wasSent(next.Payment) != 0 {
			t.Errorf("the next payment is %v, refused: %+v", got.Payment.State, got.Refusal)
		}
		r.within(10*time.Second, x, journal.StateSettled)
	})
}

// A leader that was suspended in the middle of an inquiry gets its answer after the next leader has reversed the payment.
func TestResolver_AnotherLeadersReversalIsNoDisagreement(t *testing.T) {
	withCluster(t, func(t *testing.T, r *testCluster) {
		r.core.script = func(Debit) script { return script{lose: true} }
		asked, reversed := make(chan struct{}), make(chan struct{})
		var held atomic.Bool
		r.core.inquire = func(Reference) (Answer, bool) {
			if held.Swap(true) {
				return Answer{}, false
			}
			close(asked)
			<-reversed
			return Answer{Word: Reversed, ResponseCode: "21"}, true
		}
		x := r.create()
		x.Budget = time.Second
		if _, err := r.nodes[0].Confirm(x); err != nil {
			t.Error(err)
		}
		<-asked
		r.lead(1)
		time.Sleep(20 * time.Second)
		before := r.state(x)
		close(reversed)
		time.Sleep(5 * time.Second)
		if listed, _, _ := r.nodes[1].Contradictions(); before != journal.StateRejected || len(listed) != 0 {
			t.Errorf("the payment was %v, and the disagreements are %+v", before, listed)
		}
	})
}
