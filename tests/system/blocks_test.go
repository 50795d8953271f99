//go:build !race

package system

import (
	"net/http"
	"strings"
	"testing"
	"time"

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

func TestSecurityNoticesArriveOnce(t *testing.T) {
	f := func(name string, refusal int64) {
		t.Run(name, func(t *testing.T) {
			banktest.Simulate(t, func(t banktest.Machine) {
				c := openSelfHelp(t)
				const phone, line = "+8613900001111", "id,username,password,phone\n77,lin,six-herons-by-the-lake,"
				c.Import("customers", line+"+8613900000000\n")
				time.Sleep(time.Second) // until the leader has reported the version of the new bank to the worker
				c.Gateway.Refusal.Store(refusal)
				c.Import("customers", line+phone+"\n")
				who, h := c.Demo.Customers[0], c.hand(c.worker)
				who.Username = "lin"
				h.posts("/reset", "/new-password", "username", "lin", "code", c.callsHotline(who))
				h.posts("/new-password", "/password-set", "chosen", chosenPassword, "again", chosenPassword)
				h.posts("/freeze", "/frozen", "username", "lin", "password", chosenPassword)
				c.Operate(0, agreed("customers", "recover", "lin", "--phone", "+8613900002222"))
				if events := c.Operate(0, []string{"events"}, "customer.frozen"); strings.Contains(events, "1390000") {
					t.Errorf("the feed shows a phone:\n%s", events)
				}
				time.Sleep(time.Second)
				c.nodes[len(c.nodes)-1].Kill() // the worker
				c.leader().Kill()
				c.Gateway.Refusal.Store(0)
				time.Sleep(30 * time.Second)
				told := func(phone, words string, want int) {
					t.Helper()
					if texts, _ := c.Gateway.Texts(phone); strings.Count(strings.Join(texts, "\n"), words) != want {
						t.Errorf("%s has got %q, want %q %d times", phone, texts, words, want)
					}
				}
				told("+8613900000000", "no longer sends", 1)
				told(phone, "signed you out", 2)
				told(phone, "was reset", 1)
				told(phone, "was frozen", 1)
				told(phone, "no longer sends", 1)
				told("+8613900002222", "call us", 0)
			})
		})
	}
	f("AtOnce", 0)
	f("AfterABusyGatewayAndANewLeader", http.StatusTooManyRequests)
}
