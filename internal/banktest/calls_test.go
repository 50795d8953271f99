package banktest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
)

// codePage is a customer's browser on the way to a code by message.
type codePage struct {
	b    *Bank
	c    *flow.Customer
	page *flow.Page
}

func (p *codePage) submit(action string, typed map[string]string) *codePage {
	p.b.T.Helper()
	n := slices.IndexFunc(p.page.Forms, func(f flow.Form) bool { return strings.Contains(f.Action, action) })
	if n < 0 {
		p.b.T.Fatalf("%s has no form %s", p.page.URL, action)
	}
	form := &p.page.Forms[n]
	for k, field := range form.Fields {
		if value, ok := typed[field.Name]; ok {
			form.Fields[k].Value = value
		}
	}
	var err error
	p.page, err = p.c.Submit(p.page, form)
	must(p.b.T, err)
	return p
}

func (p *codePage) wantUnsent(want bool) {
	p.b.T.Helper()
	body := string(p.page.Body)
	says := strings.Contains(body, "could not send the code") || strings.Contains(body, "验证码未能发送")
	if asks := p.page.Asks("one-time-code") != nil; says != want || asks == want || strings.Contains(body, "we sent") {
		p.b.T.Fatalf("want unsent %v:\n%s", want, body)
	}
}

func askForCode(b *Bank, i int) *codePage {
	created, err := b.Partner.Create(Order(fmt.Sprint(i)), fmt.Sprint(i))
	must(b.T, err)
	p, who := &codePage{b: b, c: b.Customer(i)}, b.Demo.Customers[i]
	p.page, err = p.c.Open(created.Link)
	must(b.T, err)
	return p.submit("/sign-in", map[string]string{"username": who.Username, "password": who.Password}).submit("/confirm", nil).submit("/message", nil)
}

func gatewayAnswers(t *testing.T, status int64, test func(*Bank)) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 20)
		b.Dev.TOTPMax = "CNY=1.00"
		b.OpenGateway()
		b.Open()
		b.Gateway.Refusal.Store(status)
		test(b)
	})
}

func wantVerdict(b *Bank, code int, words ...string) {
	b.T.Helper()
	time.Sleep(2 * time.Second)
	b.Operate(code, []string{"status", "--check"}, words...)
}

func TestRejectedCodes_ShowOnThePageAndInTheStatus(t *testing.T) {
	gatewayAnswers(t, http.StatusPaymentRequired, func(b *Bank) {
		first := askForCode(b, 0)
		for range 4 { // more than a payment has codes
			first.submit("/message", nil).wantUnsent(true)
		}
		wantVerdict(b, 0)
		for i := 1; i < 20; i++ {
			askForCode(b, i).wantUnsent(true)
		}
		wantVerdict(b, 1, "codes-failing", "message gateway", "20 of 20 customers")

		b.Gateway.Refusal.Store(0)
		first.submit("/message", nil).wantUnsent(false)
		texts, _ := b.Gateway.Texts(b.Demo.Customers[0].Phone)
		first.submit("/code", map[string]string{"code": texts[0][:6]})
		wantVerdict(b, 1, "19 of 20 customers", "1 settled")
		time.Sleep(time.Minute)
		wantVerdict(b, 0)
	})
}

func TestRejectedCodes_OneCustomerCannotFloodTheGateway(t *testing.T) {
	gatewayAnswers(t, http.StatusBadRequest, func(b *Bank) {
		p := askForCode(b, 0)
		for range 20 {
			p.submit("/message", nil).wantUnsent(true)
		}
		if got := string(b.Send("GET", b.Demo.Operator.URL+"/metrics", "")); !strings.Contains(got, `netbank_messages_total{result="refused"} 9`+"\n") {
			b.T.Error("the code was not tried exactly nine times")
		}
		b.Gateway.Refusal.Store(0)
		time.Sleep(time.Minute)
		p.submit("/message", nil).wantUnsent(false)
	})
}

func TestRejectedCodes_ALateAnswerShowsOnTheNextPage(t *testing.T) {
	gatewayAnswers(t, http.StatusBadRequest, func(b *Bank) {
		b.Gateway.LatencyMs.Store(3000)
		p := askForCode(b, 0)
		p.wantUnsent(false)
		time.Sleep(3 * time.Second)
		var err error
		p.page, err = p.c.Open(p.page.URL)
		must(b.T, err)
		p.wantUnsent(true)
	})
}

func TestAnOpenCircuitBreakerHidesNoFailedCodes(t *testing.T) {
	gatewayAnswers(t, http.StatusInternalServerError, func(b *Bank) {
		for i := range 10 {
			askForCode(b, i)
		}
		wantVerdict(b, 1, "10 of 10 customers")
	})
}

func TestTwoFailingNumbersKeepNoCodeFromAThird(t *testing.T) {
	gatewayAnswers(t, http.StatusInternalServerError, func(b *Bank) {
		askForCode(b, 0)
		askForCode(b, 1)
		time.Sleep(9 * time.Second) // their next tries are some seconds away
		b.Gateway.Refusal.Store(0)
		askForCode(b, 2).wantUnsent(false)
		if texts, _ := b.Gateway.Texts(b.Demo.Customers[2].Phone); len(texts) != 1 {
			b.T.Errorf("the third customer has %d codes", len(texts))
		}
	})
}

func TestAStopDoesNotWaitForOneLimitedNumber(t *testing.T) {
	gatewayAnswers(t, http.StatusTooManyRequests, func(b *Bank) {
		askForCode(b, 0)
		began := time.Now()
		b.Restart()
		if took := time.Since(began); took > 5*time.Second {
			b.T.Errorf("the restart took %v", took)
		}
	})
}

func TestTheLimitsOfSingleNumbersAreNoFault(t *testing.T) {
	gatewayAnswers(t, http.StatusTooManyRequests, func(b *Bank) {
		for i := range 3 {
			askForCode(b, i)
		}
		time.Sleep(16 * time.Second)
		wantVerdict(b, 0)
		b.Gateway.Refusal.Store(0)
		askForCode(b, 3).wantUnsent(false)
		if texts, _ := b.Gateway.Texts(b.Demo.Customers[3].Phone); len(texts) != 1 {
			b.T.Errorf("the next customer has %d codes", len(texts))
		}
	})
}
