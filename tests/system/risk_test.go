package system

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"netbank/internal/banktest"
	"netbank/internal/lab/harness"
)

func TestRiskCheck(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		var decision, question atomic.Value // the engine hangs without a decision
		decision.Store("allow")
		c := prepareCluster(t, 3)
		engine := c.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			question.Store(string(body))
			if decision.Load() == "" {
				<-r.Context().Done()
			}
			fmt.Fprintf(w, `{"result":{"decision":%q,"reason":"rule <7>"}}`, decision.Load())
		}))
		flags := []string{"--risk-url", engine, "--risk-timeout", "500ms", "--risk-silent-max", "CNY=20.00"}
		c.OpenGateway()
		addr := t.Addrs(4)
		c.open(c.add("founder", addr, append(harness.BootstrapFlags(addr[3]), flags...)...))
		leader, worker := c.nodes[0], c.works("worker", flags...)
		mandate, _ := c.link("risk")
		atWorker := c.partnerAt(worker)
		pays := func(name string, n int) string {
			created, who, h := c.order(name, nil), c.Demo.Customers[n], c.hand(worker.Customer)
			to, form := h.toCode(created.Link, who)
			h.goOn(http.MethodPost, to, typed(form, codeOf(t, who, 0)))
			return created.PaymentID
		}

		decision.Store("deny")
		debit, payment := c.ends("RJCT", debitOf(atWorker, mandate, "30.00", "denied")), pays("denied", 1)
		if asked := question.Load().(string); !strings.Contains(asked, `"factor":"authenticator","knownDevice":false,"address":"127.0.0.1"`) {
			t.Errorf("the engine was asked %s", asked)
		}
		for _, id := range []string{debit, payment} {
			c.Operate(0, []string{"why", id}, "risk-denied", "rule <7>", "To protect your account")
			if d := c.explained(worker, id).Denial; d == nil || d.Rule != "rule <7>" {
				t.Errorf("the worker says %+v", d)
			}
		}
		c.Operate(0, []string{"events"}, `"type":"risk.denied","payment":"`+debit, `"rule":"rule \u003c7\u003e"`)
		c.Operate(0, []string{"report", "--format", "csv"}, "causes,Denied by the risk check,Business,2,", "denials,Debits,1")
		signedIn, _ := c.browse(leader, "/sign-in", "", url.Values{"token": {c.Token}})
		for _, path := range []string{"/events", "/support?reference=" + payment} {
			if _, page := c.browse(leader, path, signedIn.Cookies()[0].Value, nil); !strings.Contains(page, "rule &lt;7&gt;") {
				t.Errorf("%s does not show the rule:\n%s", path, page)
			}
		}

		decision.Store("")
		for range 5 {
			c.refusesFor("unchecked", debitOf(atWorker, mandate, "20.01", "large"))
		}
		c.ends("ACSC", debitOf(atWorker, mandate, "20.00", "small"))
		if again := c.ends("RJCT", debitOf(atWorker, mandate, "30.00", "denied")); again != debit {
			t.Errorf("the repeat is %s, want %s", again, debit)
		}
		small := pays("small", 2)
		c.Await("the small payment", func() bool { return c.stands(small) == "ACSC" })
		if metrics := c.text("http://" + worker.Operator + "/metrics"); !strings.Contains(metrics, "\nnetbank_risk_engine_silent 1") {
			t.Error("the metrics do not say that the engine is silent")
		}

		decision.Store("allow")
		c.Await("the circuit breaker to close", func() bool {
			a, _ := debitOf(atWorker, mandate, "20.01", "large")()
			return a.Status.Status == "ACSC"
		})
	})
}
