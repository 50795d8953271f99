//go:build slow

package banktest

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
)

func TestUncheckedDebitsAndRejectedNoticesShowInTheStatus(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 20)
		b.OpenGateway()
		b.Flags = []string{"--risk-url", b.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch question, _ := io.ReadAll(r.Body); {
			case strings.Contains(string(question), `"minor":19900,`):
				http.Error(w, `{"code":"eval_conflict_error"}`, http.StatusInternalServerError)
			case strings.Contains(string(question), `"minor":100,`):
				fmt.Fprint(w, `{"result":{"decision":"deny"}}`)
			default:
				fmt.Fprint(w, `{"result":{"decision":"allow"}}`)
			}
		}))}
		b.Open()
		var mandates []string
		for i := range 20 {
			mandates = append(mandates, b.Link(b.Customer(i), fmt.Sprint(i)))
		}
		debit := func(amounts ...string) {
			time.Sleep(62 * time.Second)
			for _, mandate := range mandates {
				for _, amount := range amounts {
					_, err := b.Partner.Debit(mandate, &flow.Debit{EndToEndID: "order", Amount: amount, Currency: "CNY"}, mandate+amount)
					must(m, err)
				}
			}
		}
		debit("1.00")
		wantVerdict(b, 0)
		debit("199.00", "8.00")
		wantVerdict(b, 1, "risk-failing", "20 of 40 checks", "debits pass unchecked")
		b.Gateway.Refusal.Store(http.StatusBadRequest)
		debit("2.00")
		wantVerdict(b, 1, "notices-failing", "20 of 20 notices")
	})
}
