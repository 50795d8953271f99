//go:build slow

package banktest

import (
	"testing"
	"time"

	"netbank/bench/flow"
)

func TestApprovals_ListRejectAndApproveAllFourKinds(t *testing.T) {
	Run(t, func(b *Bank) {
		ann, bob := twoOperators(b)
		b.Faults(`{"dropAnswers":1}`)
		payment := b.Pay(b.Customer(0), "1", flow.ToldInDoubt).PaymentID
		b.Core.Kill()
		time.Sleep(5 * time.Minute)
		ask := func() {
			for _, line := range []string{
				"scale level reserve", "plan activate maintenance --for 1h", "payments resolve --paid " + payment, "customers recover --id 2",
			} {
				ann(0, line, "netbank approvals approve ", "Nothing has changed yet")
			}
		}
		ask()
		for _, number := range []string{"1", "2", "3", "4"} {
			ann(1, "approvals approve "+number, "your own request")
			bob(0, "approvals reject "+number)
		}
		b.Operate(0, []string{"approvals"}, "No request waits")
		ask()
		b.Operate(0, []string{"approvals"}, "level (reserve", "plan (maintenance", "resolve (payment "+payment, "recover (customer 2")
		b.Operate(0, []string{"scale", "status"}, "netbank approvals approve 5 ")
		ann(0, "scale level emergency", "It is request 9")
		bob(1, "approvals approve 5", "a newer command has replaced it", "ask again")
		for _, number := range []string{"6", "7", "8", "9"} {
			bob(0, "approvals approve "+number, "Done.")
		}
		b.Operate(0, []string{"audit"}, "level-dropped (request 5", "level normal → emergency", "plan (maintenance)")
		b.Operate(0, []string{"why", payment}, "settled")
	})
}
