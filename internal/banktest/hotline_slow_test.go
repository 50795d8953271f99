//go:build slow

package banktest

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
)

func TestUnknownIsNotFailed_TheHotlinesListShowsADisputedPaymentAsUnknown(t *testing.T) {
	Run(t, func(b *Bank) {
		from := "--from=" + time.Now().Format(time.RFC3339)
		id := b.Pay(b.Customer(0), "disputed", flow.ToldSettled).PaymentID
		user := b.Demo.Customers[0].Username
		b.wantWords(b.searchBox(user, http.StatusOK), id, "charged once")
		time.Sleep(10 * time.Minute)
		header, _, _ := strings.Cut(string(b.Send(http.MethodGet, b.Demo.Core.Admin+"/end-of-day?ids=both", "")), "\n")
		b.Operate(1, []string{"reconcile", b.File("core.csv", header+"\n"), from, "--to=" + time.Now().Format(time.RFC3339), "--count=0"}, id)
		page := b.searchBox(user, http.StatusOK)
		b.wantWords(page, id, "not yet known")
		b.wantNoWords(page, "charged once")
	})
}
