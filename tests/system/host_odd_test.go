//go:build system

package system

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"netbank/tests/long"
	"netbank/tests/programs"
)

// One bank meets the oddities of a host in turn. Package cluster tests what takes minutes.
func TestHost_Oddities(t *testing.T) {
	long.Only(t)
	t.Parallel()
	cases := hostCases{t: t}
	defer cases.wait()
	cases.run("unionpay", hostSetup{preset: "unionpay", acquirer: "01020000", customers: 30}, func(r *hostRig) {
		r.behave(`{"declineCode":"21"}`)
		if p, _ := r.ends(r.pay(), "RJCT", 0); p.Reason != "declined" {
			r.T.Errorf("a card that is not activated: %+v", p)
		}

		signOns := r.host.Status().SignOns
		r.behave(`{"rejectDebits":1}`)
		rejected := r.pay()
		r.isPaid(r.pay())
		r.behave(`{"lateApprovals":1}`)
		undone := r.pay()
		r.Await("the debit", func() bool { _, e := r.payment(undone); return e.Debits == 1 }, r.Node)
		r.isNotCharged(rejected, "voided")
		r.isNotCharged(undone, "reversed")
		log, _ := os.ReadFile(r.Node.Output)
		if s := r.host.Status(); s.SignOns != signOns || !strings.Contains(string(log), "10045") {
			r.T.Errorf("after a reject message: %d sign-ons, before %d; the log must have its code", s.SignOns, signOns)
		}

		r.behave(`{"lateApprovals":1,"delayDebits":1,"forgetEarlyReversals":true}`)
		late := r.pay()
		r.Await("the repeated reversal", func() bool { _, e := r.payment(late); return e.Debits == 1 && e.Credits == 1 }, r.Node)
		if all := r.disagreements(); len(all) > 0 {
			r.T.Errorf("debits that were undone are disagreements: %+v", all)
		}

		r.behave(`{"everyCode":"A0"}`)
		before, refused := r.host.Status().Debits, r.checkout(price)
		for range 5 {
			r.pay()
		}
		r.statusSays("response code A0")
		r.Await("a failing verdict that quotes the answer", func() bool {
			log, _ := os.ReadFile(r.Node.Output)
			return regexp.MustCompile(`"verdict":"failing","cause":"core-stopped".*response code A0`).Match(log)
		}, r.Node)
		if refused.confirm(); r.host.Status().Debits != before+5 {
			r.T.Errorf("the host got %d debits that it answered with A0, want 5", r.host.Status().Debits-before)
		}
	})
	standby := programs.StartHost(t)
	cases.run("standby", hostSetup{standby: standby.Addr}, func(r *hostRig) {
		r.isPaid(r.pay())
		r.host.Kill()
		r.statusSays("standby address")
		c := r.pay()
		r.Await("the payment", func() bool { return r.stands(c.PaymentID) == "ACSC" }, r.Node)
		r.host.Start()
		r.Await("the primary", func() bool { return !strings.Contains(r.status(), "standby address") }, r.Node)
		if r.isPaid(r.pay()); standby.Status().Debits != 1 {
			r.T.Errorf("the standby: %+v", standby.Status())
		}
	})
}
