//go:build system

package system

import (
	"strings"
	"testing"
)

// Every preset works with a host that was written from the preset's description, on another codec.
func TestHost_Presets(t *testing.T) {
	t.Parallel()
	cases := hostCases{t: t}
	defer cases.wait()
	cases.run("netbank", hostSetup{preset: "netbank", refunds: true}, refundsWorkToo)
	cases.run("iso1987-ascii", hostSetup{preset: "iso1987-ascii", refunds: true}, refundsWorkToo)
	cases.run("iso1987-bcd", hostSetup{preset: "iso1987-bcd", acquirer: "102", refunds: true}, refundsWorkToo)
	cases.run("iso1993-ascii", hostSetup{preset: "iso1993-ascii", refunds: true}, refundsWorkToo)
	cases.run("unionpay", hostSetup{preset: "unionpay", acquirer: "01020000"}, func(r *hostRig) {
		everyOperationWorks(r)
		hostsNetworkMessagesAreAnswered(r)
	})
}

func TestHost_APresetWithoutPaymentIDsSaysSo(t *testing.T) {
	t.Parallel()
	cases := hostCases{t: t}
	defer cases.wait()
	cases.run("iso1987-ascii", hostSetup{preset: "iso1987-ascii"}, func(r *hostRig) {
		r.isPaid(r.pay())
		r.prints("status", "[no-payment-id]")
	})
}

// everyOperationWorks tries debit, decline, balance, and the recovery from a lost answer and from a lost debit.
func everyOperationWorks(r *hostRig) {
	paid := r.pay()
	if e := r.isPaid(paid); e.PayeeName != payeeName || e.PayeeAccount != payeeAccount || e.Currency != "CNY" {
		r.T.Errorf("the host booked %+v, want CNY to %s, %s", e, payeeName, payeeAccount)
	}
	r.balanceShows(paid, "99,987.66")

	r.behave(`{"loseAnswers":1}`)
	if preset := r.setup.preset; preset == "" || preset == "netbank" {
		r.isPaid(r.pay())
	} else {
		r.isNotCharged(r.pay(), "reversed")
	}
	r.behave(`{"loseDebits":1}`)
	r.isNotCharged(r.pay(), "voided")

	c := r.confirm(r.checkout("200000.00")) // more than the account has
	r.isNotCharged(c, "declined")
	if page := c.browser.open(c.Link); !strings.Contains(string(page.Body), "not enough") {
		r.T.Errorf("the customer is not told why the payment was declined:\n%s", page.Body)
	}
	r.audit()
}

// refundsWorkToo also wants each refund on the account that paid its original.
func refundsWorkToo(r *hostRig) {
	everyOperationWorks(r)
	r.isPaid(r.pay())
	r.refundsWork()
	book := r.host.Book()
	for _, e := range book {
		if original := book[e.RefundOf]; e.Status == "refunded" && (e.Account != original.Account || e.Taken() >= 0) {
			r.T.Errorf("the host has booked the refund %+v of %+v", e, original)
		}
	}
}

// balanceShows has a customer who is signed in ask for the balances on the page of a new payment.
func (r *hostRig) balanceShows(c *checkout, want string) {
	r.T.Helper()
	confirm := c.browser.open(r.order("balance", nil).Link)
	var page *shown
	r.Await("a page with balances", func() bool { // the gate refuses balances first
		page = c.browser.open(confirm.URL + "&balances=1")
		return strings.Contains(string(page.Body), "account-balance")
	}, r.Node)
	if !strings.Contains(string(page.Body), want) {
		r.T.Errorf("the page does not show the balance %s:\n%s", want, page.Body)
	}
}

// hostsNetworkMessagesAreAnswered waits for an echo and both cut-over messages on every connection.
func hostsNetworkMessagesAreAnswered(r *hostRig) {
	r.Await("answers to the host's network messages", func() bool {
		s := r.host.Status()
		return s.NetworkAnswered >= 3*s.SignOns || len(s.Complaints) > 0
	}, r.Node)
	if s := r.host.Status(); s.SignOns != s.Connections {
		r.T.Errorf("%d sign-ons for %d connections", s.SignOns, s.Connections)
	}
}
