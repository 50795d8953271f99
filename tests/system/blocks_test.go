//go:build !race

package system

import (
	"strings"
	"testing"

	"netbank/internal/banktest"
)

func openSelfHelp(t banktest.Machine) *selfHelp {
	c := &selfHelp{testCluster: prepareCluster(t, 6)}
	c.OpenGateway()
	c.AllowPasskeys()
	c.open(c.addFounders()...)
	c.worker = c.works("worker").Customer
	return c
}

func TestBlocksAndLocksEndOneByOne(t *testing.T) {
	banktest.Simulate(t, func(t banktest.Machine) {
		c := openSelfHelp(t)
		who := c.Demo.Customers[0]
		mandate, _ := c.link("blocks")
		f := func(command, reason string, code int, words ...string) {
			t.Helper()
			c.Operate(code, append(strings.Fields(command), "--yes", "--reason", reason), words...)
		}
		f("partners lock 2", "court order", 0)
		f("partners lock 2", "key stolen", 0, "court order", "unlock 2 --lock 1")
		f("partners unlock 2", "new key", 1, "number 2 by token (key stolen)")
		f("partners unlock 2 --lock 2", "new key", 0, "still locked")
		c.Operate(0, []string{"partners", "show", "2"}, "court order (lock 1)")
		f("partners unlock 2 --lock 1", "lifted", 0, "can debit its mandates again")

		c.hand(c.worker).posts("/freeze", "/frozen", "username", who.Username, "password", who.Password)
		f("customers block --id 1", "check", 0)
		f("customers unblock --id 1", "checked", 0, "still blocked", "--block 1")
		f("customers unblock --id 1", "checked", 1, "number 1 by customer")
		c.mustEnd(transfer{parent: mandate, key: "frozen", minor: 100}, "customer-blocked")
		f("customers block --id 1", "court order", 0)
		c.Operate(0, []string{"customers", "blocked"}, "with the password (block 1)", "court order (block 3)")
		for range 2 { // the first code is lost
			f("customers recover --id 1 --unblock --keep-mandate "+mandate, "theft", 0, "stays blocked", "--block 3")
		}
		c.Operate(0, []string{"customers", "show", "--id", "1"}, "court order (block 3)")
		f("customers unblock --id 1 --block 0", "typing error", 1)
		f("customers unblock --id 1 --block 3", "lifted", 0, "can sign in again")
		c.mustEnd(transfer{parent: mandate, key: "free", minor: 100}, "")
	})
}
