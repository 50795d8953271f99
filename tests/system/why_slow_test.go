//go:build slow

package system

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/frontend/ops"
	"netbank/internal/banktest"
)

// One word for why, wherever it is read: at the foot of the customer's page, in the metric, in the log, in `netbank
// why`, in its call and on the page of those who support customers; by a payment's number or the reference of its
// page at every node, and by another page's reference at the node that showed it.
func TestWhy_PageMetricLogCallAndCommandSayTheSame(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		c := prepareNodes(t, 12)
		c.forward(c.Dev.PartnerAddr, func(n *testNode) string { return n.Partner })
		c.SetSeats(1) // so that confirmations are refused
		c.Dev.CoreFixed = true
		c.Dev.NoLine = true // with the line, confirmations would wait
		more := []string{"--core-limit=1s", "--support-token-file=" + c.Dev.DataDir + "/support.token"}
		c.open(c.addFounders(more...)...)
		worker := c.works("worker1", more...)
		leader := c.leader()
		follower := c.nodes[(slices.Index(c.nodes, leader)+1)%3]
		last := c.nodes[(slices.Index(c.nodes, leader)+2)%3]

		c.whyRefused(follower, c.Demo.Customers[:4])
		c.sendsOn(leader, follower, string(shownReference.FindSubmatch(c.hand(follower.Customer).open("/nowhere").Body)[1]))
		paid := c.order("paid", nil)
		receipt := c.confirms(worker, paid, c.Demo.Customers[5])
		c.finds(worker, paid.PaymentID, "--order", strings.ToUpper(c.explained(leader, receipt).Order))
		c.finds(follower, paid.PaymentID, "--customer", c.Demo.Customers[5].Username)
		c.finds(last, paid.PaymentID, "--rrn", c.explained(leader, receipt).RRN)
		c.why(paid.PaymentID, "settled", c.nodes...)
		c.Faults(`{"decline":"51"}`)
		declined := c.order("declined", nil)
		c.confirms(last, declined, c.Demo.Customers[6])
		c.why(declined.PaymentID, "declined", c.nodes...)
		c.Faults(`{"dropAnswers":1}`)
		doubtful := c.order("doubtful", nil)
		c.confirms(worker, doubtful, c.Demo.Customers[7])
		c.why(doubtful.PaymentID, "no-answer", c.nodes...)
		c.Faults(`{}`)
		expired := c.order("expired", func(o *flow.Order) { o.ExpiresAt = time.Now().Add(2 * time.Second) })
		c.Await("a payment to expire", func() bool { return c.stands(expired.PaymentID) == "RJCT" })
		c.why(expired.PaymentID, "expired", c.nodes...)

		// Without a leader: nobody may be told that it is known, and nobody is told more than that.
		open := map[*testNode]func() *shown{}
		for i, n := range []*testNode{last, worker} {
			h := c.hand(n.Customer)
			to, form := h.toCode(c.order("led-"+n.Name, nil).Link, c.Demo.Customers[8+i])
			open[n] = func() *shown {
				return h.goOn(http.MethodPost, to, typed(form, codeOf(t, c.Demo.Customers[8+i], 0)))
			}
		}
		// Who is left must have the sign-ins: a node that has not heard of one takes it for another's after a while.
		after := c.order("after", nil).PaymentID
		c.Await(last.Name+" to have heard of all that", func() bool {
			return c.call(last, http.MethodGet, "/api/v1/support/"+after, nil, &ops.Case{}) == nil
		})
		c.only.Store(&[]*testNode{})
		leader.Kill()
		follower.Kill()
		for n, press := range open {
			c.Await(n.Name+" to miss its leader", func() bool { return !c.Answers(n.ReadyURL()) })
			c.refusedAs(n, press(), "no-leader")
		}
		c.partnerRefusedAs(last, "no-leader")
		c.why(paid.PaymentID, "settled", last)

		// The node that showed the receipt is gone, and the reference comes by telephone.
		worker.Kill()
		heard := strings.NewReplacer("-", " ", "0", "o", "1", "l").Replace(strings.ToLower(receipt))
		c.why(heard, "settled", last)
		if e := c.explained(last, heard); e.Payment != paid.PaymentID || e.Reference != receipt || len(e.Told["en"]) != 2 {
			t.Errorf("%q is explained as %+v", heard, e)
		}
	})
}
