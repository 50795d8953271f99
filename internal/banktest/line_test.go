package banktest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestLineWaitMax_IsSetByOperatorsAndPlans(t *testing.T) {
	Run(t, func(b *Bank) {
		ann, bob := twoOperators(b)
		ann(0, "policy set --line-wait-max 5m", "more than 300 s")
		ann(0, "policy set --weight 1=2")
		for _, wrong := range []string{"59s", "25h", "-5m"} {
			ann(64, "policy set --line-wait-max="+wrong, "60 s (a minute) to 86400 s")
		}
		ann(64, "policy set --line-wait-max 90.5s", "whole seconds")
		b.Restart()
		b.Operate(0, []string{"policy", "show"}, "more than 300 s")

		ann(0, "policy set --line-wait-max 0 --core-capacity 3000", "approve 1")
		bob(0, "approvals approve 1", "300 s no longer applies")

		ann(0, "plan put "+b.File("sale.yaml", "name: sale\nlineWaitMaxSeconds: 120\n"))
		b.Operate(0, []string{"plan", "show", "sale"}, "lineWaitMaxSeconds: 120")
		ann(0, "plan activate sale --for 1h", "more than 120 s")
	})
}

func TestFairLine_OperatorsSeeWhoWaitsAlsoAfterARestart(t *testing.T) {
	Run(t, func(b *Bank) {
		operate := func(args ...string) { b.Operate(0, append(args, "--reason=test", "--yes")) }
		operate("policy", "set", "--core-capacity=1")
		operate("plan", "put", b.File("sale.yaml", "name: sale\nlineWaitMaxSeconds: 600\n"))
		operate("plan", "activate", "sale", "--for=1h")
		for i := range 100 {
			created, err := b.Partner.Create(Order("sale"), fmt.Sprint("sale-", i))
			must(b.T, err)
			_, err = b.Customer(0).Open(created.Link)
			must(b.T, err)
			time.Sleep(20 * time.Millisecond)
		}
		f := func() {
			b.T.Helper()
			b.Operate(0, []string{"status"}, "partner 2 (Demo partner): ", "everybody else: 0 waiting", "more than 600 s")
			if console := string(b.Send(http.MethodGet, b.Demo.Operator.URL+"/", "")); !strings.Contains(console, "0 people · 0 s") {
				b.T.Error("the console lacks the wait of everybody else")
			}
			metrics := string(b.Send(http.MethodGet, b.Demo.Operator.URL+"/metrics", ""))
			for _, want := range []string{`lane_waiting{lane="ordinary",partner="2"}`, `lane_wait_seconds{lane="all",partner="other"} 0`} {
				if !strings.Contains(metrics, want) {
					b.T.Errorf("the metrics lack %s", want)
				}
			}
		}
		f()
		b.Restart()
		time.Sleep(time.Second)
		f()
	})
}
