//go:build system

package system

import (
	"strings"
	"testing"
)

// untrustedInquiries is what the status says about a core whose inquiries prove nothing.
const untrustedInquiries = "inquiries prove nothing"

// Invariant UnknownIsNotFailed: a host whose answers mean something else than docs/core-wire.md says gets no payment a
// wrong outcome, without any configuration.
func TestHost_NoWrongOutcome(t *testing.T) {
	t.Parallel()
	cases := hostCases{t: t}
	defer cases.wait()
	for _, code := range []string{"00", "14", "05"} {
		cases.run("EveryInquiryIsAnswered"+code, hostSetup{behaviour: `{"inquiryCode":"` + code + `"}`}, recoversByReversal)
	}
	cases.run("InquiryAndReversalAreAnswered21", hostSetup{behaviour: `{"inquiryCode":"21"}`}, func(r *hostRig) {
		r.behave(`{"loseAnswers":2,"reversalCode":"21"}`)
		c, resolved := r.pay(), r.pay()
		r.await("a repeated reversal", func() bool { return r.host.Status().Reversals >= 4 || r.stands(c.PaymentID) == "RJCT" }, r.bank)
		if p, e := r.payment(c); p.Status != "PDNG" || e.Taken() != priceMinor {
			r.t.Fatalf("netbank says %s and the host took %d, want PDNG and %d", p.Status, e.Taken(), priceMinor)
		}
		r.statusSays(untrustedInquiries)
		r.operatorCommand(0, "payments", "resolve", resolved.PaymentID, "--paid", "--yes", "--reason", "booked at the host")
		r.isPaid(resolved)
		r.behave(`{}`)
		r.isNotCharged(c, "reversed")
	})
	cases.run("DebitAfterAForgottenReversal_IsFoundByALaterInquiry", hostSetup{behaviour: forgetsAReversal}, func(r *hostRig) {
		r.behave(`{"bookedReversalCode":"96"}`) // or its repeat would undo the debit
		c := r.pay()
		r.ends(c, "RJCT", priceMinor)
		r.await("the disagreement", func() bool { return len(r.disagreements()) == 1 }, r.bank)
		if out := r.operatorCommand(0, "disagreements"); !strings.Contains(out, c.PaymentID) {
			r.t.Errorf("netbank disagreements does not list %s:\n%s", c.PaymentID, out)
		}
	})
	cases.run("DebitAfterAForgottenReversal_IsFoundByReconciliation", hostSetup{preset: "iso1987-ascii", behaviour: forgetsAReversal}, func(r *hostRig) {
		c := r.pay()
		r.ends(c, "RJCT", priceMinor)
		r.operatorCommand(1, "reconcile", r.file("core.csv", r.host.Get("/end-of-day")))
		if all := r.disagreements(); len(all) != 1 || all[0].Payment != c.PaymentID || all[0].DebitedMinor != priceMinor {
			r.t.Errorf("the disagreements are %+v, want the debit of %s", all, c.PaymentID)
		}
	})
	cases.run("DebitAfterARememberedReversal_MovesNothing", hostSetup{behaviour: `{"delayDebits":1}`}, func(r *hostRig) {
		r.isNotCharged(r.pay(), "voided")
		r.await("the later inquiry", func() bool { return r.host.Status().LaterInquiries > 0 }, r.bank)
		r.audit()
	})
	cases.run("TruthfulInquiriesWithoutDetails_KeepWorking", hostSetup{behaviour: `{"bareInquiries":true}`}, func(r *hostRig) {
		r.behave(`{"loseAnswers":1}`)
		r.isPaid(r.pay())
		r.behave(`{"loseAnswers":1,"declineCode":"51"}`)
		r.isNotCharged(r.pay(), "declined")
		if n := r.host.Status().Reversals; n != 0 {
			r.t.Errorf("%d reversals were sent, although inquiries tell the truth", n)
		}
		r.behave(`{"loseDebits":1}`)
		r.isNotCharged(r.pay(), "voided")
		r.audit()
	})
}

// forgetsAReversal acknowledges the reversal of a debit that it has not seen, and then books that debit.
const forgetsAReversal = `{"delayDebits":1,"forgetEarlyReversals":true}`

// recoversByReversal is for a host whose inquiries are of no use.
func recoversByReversal(r *hostRig) {
	r.isPaid(r.pay())
	r.behave(`{"loseDebits":1}`)
	r.isNotCharged(r.pay(), "voided")
	r.behave(`{"loseAnswers":1}`)
	r.isNotCharged(r.pay(), "reversed")
	r.statusSays(untrustedInquiries)
	r.audit()
}
