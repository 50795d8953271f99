//go:build slow

package banktest

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/bench/flow"
)

func TestDelayedCore_DebitsGetThroughAndTheBankSaysWhy(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 20)
		b.OpenGateway()
		b.Open()
		b.Operate(0, []string{"policy", "set", "--core-capacity=10", "--reason=test", "--yes"})
		var mandates []string
		for i := range 20 {
			mandates = append(mandates, b.Link(b.Customer(i), fmt.Sprint(i)))
		}
		b.Operate(0, []string{"status"}, "reason of their last change: start")

		var debits sync.WaitGroup
		var failed atomic.Int32
		for i := range 230 {
			if i == 30 {
				b.Faults(`{"extraLatencyMillis":4000}`)
			}
			debits.Go(func() {
				answer, _ := b.Partner.Debit(mandates[i%len(mandates)], &flow.Debit{EndToEndID: "order", Amount: "1.00", Currency: "CNY"}, fmt.Sprint("debit-", i))
				if i >= 130 && answer.Status.Status != "ACSC" {
					failed.Add(1)
				}
			})
			time.Sleep(200 * time.Millisecond)
		}
		debits.Wait()
		if n := failed.Load(); n > 0 {
			m.Errorf("%d of the last 100 debits failed", n)
		}

		metrics := b.Send(http.MethodGet, b.Demo.Operator.URL+"/metrics", "")
		if !regexp.MustCompile(`netbank_gate_limit_moves_total{reason="delay"} [1-9]`).Match(metrics) {
			m.Error("no move is counted for the delay")
		}
		log, err := os.ReadFile(b.LogFile("bank"))
		must(m, err)
		if !regexp.MustCompile(`the number of seats has changed.*reason\W+delay`).Match(log) {
			m.Errorf("no move is logged for the delay:\n%s", log)
		}
	})
}
