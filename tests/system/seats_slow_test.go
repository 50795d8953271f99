//go:build !race && slow

package system

import (
	"testing"

	"netbank/internal/banktest"
)

func TestSeats_CarryAGrantOnceOnePaymentHasShownTheLatency(t *testing.T) {
	withDistantCore(t, func(b distantCore) {
		if c := b.announce(); c.Status != "ACCEPTED" {
			b.T.Fatalf("the campaign is %+v", c)
		}
		b.debit(1)
		b.carries(1500)
		b.says(0, "status", "Payments are getting through")
		b.Node.Kill()
		b.Start()
		b.carries(750)
		b.change("scale level reserve", "becomes 3412 seats", "instead of 2730")
	})
}

func TestSeats_AnOperatorsCeilingHoldsAndIsNamed(t *testing.T) {
	withDistantCore(t, func(b distantCore) {
		b.announce()
		b.change("policy set --seats 64")
		b.debit(1)
		b.debit(1500)
		b.says(0, "status", "at-ceiling", "ceiling of 64", "policy set --seats", "granted 150 payments a second, but the seats")
		b.change("policy set --seats 256")
		b.carries(750)
		b.change("policy set --seats 0")
		b.change("policy set --close inquiry")
		b.says(0, "policy show", "a ceiling of 2730 ", "it follows from")
	})
}

func TestSeats_ANewLeaderKnowsWhatAWorkersDebitHasShown(t *testing.T) {
	t.Parallel()
	banktest.Simulate(t, func(m banktest.Machine) {
		c := prepareCluster(m, 10)
		c.Dev.CoreModel = "fixed:800ms"
		c.OpenGateway()
		c.open(c.addFounders()...)
		b := distantCore{c.Bank, c.Link(c.Customer(0), "link")}
		b.change("policy set --core-capacity 2500")
		b.Partner = c.partnerAt(c.works("worker"))
		b.debit(1)
		c.leader().Kill()
		c.leader()
		b.carries(750)
	})
}
