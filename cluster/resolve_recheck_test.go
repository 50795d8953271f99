package cluster

import (
	"slices"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// forgetful makes the core one without inquiries that answers the reversal of an unknown debit with a code, and forgets it. If
// booked returns an answer, the reversal of a booked debit does nothing and gets it.
func (r *testNode) forgetful(s script, code string, booked func() (Answer, bool)) Confirmation {
	r.core.script = func(Debit) script { return s }
	r.core.inquire = answering(Answer{Word: Inconclusive})
	r.core.reverse = func(d Debit, _ bool) (Answer, bool) {
		if r.core.booked[d.Payment] == "" {
			return Answer{Word: Approved, ResponseCode: code, Elapsed: 1}, true
		}
		return booked()
	}
	r.boot()
	x := r.create()
	r.confirm(x)
	r.within(5*time.Second, x, journal.StateRejected)
	return x
}

func works() (Answer, bool) { return Answer{}, false }

func (r *testNode) wantListed(x Confirmation, want ...string) {
	r.t.Helper()
	if said := r.listed(x); !slices.Equal(said, want) {
		r.t.Errorf("the disagreements are %q, want %q", said, want)
	}
}

func TestRule6_AReversalIsRepeatedUntilItIsAcknowledged(t *testing.T) {
	f := func(first string, repeat Answer, failsFor time.Duration, want ...string) {
		t.Helper()
		withNode(t, func(t *testing.T, r *testNode) {
			heals := time.Now().Add(failsFor)
			x := r.forgetful(script{drift: 20 * time.Second}, first, func() (Answer, bool) { return repeat, time.Now().Before(heals) })
			time.Sleep(time.Minute)
			r.kill() // since when the repeats fail is in the journal
			r.boot()
			time.Sleep(time.Until(heals) - time.Second)
			r.is(x, journal.StateRejected, 1)
			r.wantListed(x, want...)
			time.Sleep(UnacknowledgedMax / 2)
			r.is(x, journal.StateRejected, 0)
			r.wantListed(x, want...)
			if r.node.Disputed(x.Payment) {
				t.Error("the disagreement is open although the core has confirmed the reversal")
			}
		})
	}
	refused := Answer{Word: InDoubt, ResponseCode: "96", Elapsed: 1}
	f(codeNotFound, refused, 3*time.Minute)
	f(codeNotFound, refused, 19*time.Minute, "in-doubt 96")
	f("00", Answer{Word: InDoubt, ResponseCode: "96", CoreCode: "404", Elapsed: 1}, 19*time.Minute, "in-doubt 404")
	f(codeNotFound, Answer{Word: InDoubt, Err: errBroken}, 19*time.Minute, "in-doubt ")
}

func TestRule6_ClosingItsDisagreementEndsTheRepeatsOfAReversal(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		x := r.forgetful(script{drift: 20 * time.Second}, codeNotFound, func() (Answer, bool) { return Answer{Word: InDoubt, ResponseCode: "96"}, true })
		time.Sleep(19 * time.Minute)
		closing := &command.CloseContradictions{PaymentId: x.Payment[:], Reason: "credited by hand", Operator: "ann"}
		got, err := r.node.Submit(&journal.Command{Body: &command.Command_CloseContradictions{CloseContradictions: closing}}, time.Now().Add(time.Second))
		if err != nil || got.Verdict != journal.Done {
			t.Fatal(got.Verdict, err)
		}
		r.core.set(func() { r.core.reverse = nil })
		time.Sleep(UnacknowledgedMax)
		r.is(x, journal.StateRejected, 1)
	})
}

func TestRule6_ALateApprovalIsReversedAtOnce(t *testing.T) {
	f := func(first string, booked func() (Answer, bool), moved int, want ...string) {
		t.Helper()
		withNode(t, func(t *testing.T, r *testNode) {
			approves := time.Now().Add(50 * time.Second)
			x := r.forgetful(script{drift: 50 * time.Second, late: true}, first, booked)
			time.Sleep(time.Until(approves) + 3*time.Second)
			r.is(x, journal.StateRejected, moved)
			time.Sleep(15 * time.Second)
			r.wantListed(x, want...)
		})
	}
	f(codeNotFound, works, 0)
	f("00", works, 0)
	f(codeNotFound, func() (Answer, bool) { return Answer{Word: InDoubt, ResponseCode: "96"}, true }, 1, "approved 00")
	f(codeNotFound, func() (Answer, bool) { return Answer{Word: Approved, ResponseCode: codeNotFound}, true }, 1, "approved 00")
}

func TestRule6_ALateApprovalOfADebitThatWasUndoneIsNoDisagreement(t *testing.T) {
	for _, repeat := range []string{"00", codeNotFound} {
		withNode(t, func(t *testing.T, r *testNode) {
			r.core.script = func(Debit) script { return script{mute: true} }
			r.core.inquire = answering(Answer{Word: Inconclusive})
			r.core.reverse = func(_ Debit, again bool) (Answer, bool) { return Answer{Word: Approved, ResponseCode: repeat}, again }
			r.boot()
			x := r.create()
			r.confirm(x)
			r.within(5*time.Second, x, journal.StateRejected)
			r.node.Late(LateAnswer{Reference: Reference{Payment: x.Payment}, Answer: Answer{Word: Approved, ResponseCode: "00", Elapsed: 50 * time.Second}})
			time.Sleep(RecheckLastAfter + time.Minute)
			r.is(x, journal.StateRejected, 0)
			r.wantListed(x)
		})
	}
}

func TestRule6_ADebitThatALaterInquiryFindsIsReversed(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		r.core.script = func(Debit) script { return script{drift: 20 * time.Second} }
		r.core.reverse = func(d Debit, _ bool) (Answer, bool) {
			return Answer{Word: Approved, ResponseCode: "00"}, r.core.booked[d.Payment] == ""
		}
		r.boot()
		x := r.create()
		r.confirm(x)
		time.Sleep(time.Minute)
		r.is(x, journal.StateRejected, 0)
		r.wantListed(x)
	})
}

func TestRule6_AConfirmedReversalClosesTheDisagreementOfALateApproval(t *testing.T) {
	withNode(t, func(t *testing.T, r *testNode) {
		heals := time.Now().Add(2 * time.Minute)
		x := r.forgetful(script{drift: 50 * time.Second, late: true}, codeNotFound, func() (Answer, bool) {
			return Answer{Word: InDoubt, ResponseCode: "96"}, time.Now().Before(heals)
		})
		time.Sleep(time.Until(heals) - time.Second)
		before := r.node.Disputed(x.Payment)
		time.Sleep(2 * time.Minute)
		r.is(x, journal.StateRejected, 0)
		if p, _ := r.node.payment(x.Payment); !before || r.node.Disputed(x.Payment) || p.Contradicted {
			t.Errorf("disputed before: %v, afterwards: %v; %+v", before, r.node.Disputed(x.Payment), p)
		}
	})
}
