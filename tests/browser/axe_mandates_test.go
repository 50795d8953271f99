//go:build browser

package browser

import (
	"net/http"
	"regexp"
	"strings"
	"time"
)

// createdMandate is the part of the partner API's answer that a customer needs.
type createdMandate struct {
	ID    string `json:"mandateId"`
	Links struct {
		Redirect struct {
			Href string `json:"href"`
		} `json:"scaRedirect"`
	} `json:"_links"`
}

// mandates looks at the pages of a mandate from consent to revocation, and at those of the daily limit, as a new customer.
func (i *inspector) mandates() {
	lab, t := i.lab, i.t
	cny := func(amount string) map[string]string { return map[string]string{"currency": "CNY", "amount": amount} }
	limit := func(period, amount string) map[string]string {
		return map[string]string{"period": period, "alignment": "calendar", "currency": "CNY", "amount": amount}
	}
	// The first week and month are prorated: their last day alone must allow the debit.
	var m createdMandate
	lab.ask(t, http.MethodPost, "/v1/mandates", map[string]any{
		"creditorAccount": map[string]any{"iban": "DE89370400440532013000"}, "creditorName": "Demo Tea 示例茶行", "validTo": time.Now().AddDate(1, 0, 0).Format(time.DateOnly),
		"maximumIndividualAmount": cny("200.00"), "periodicLimits": []any{limit("day", "500.00"), limit("week", "1400.00"), limit("month", "6200.00")},
		"activation": "code",
	}, &m)
	setBankLimits := func(payment, day, debits string) {
		lab.netbank(t, "limits", "set", "--payment", "CNY="+payment, "--day", "CNY="+day, "--mandate-day", "CNY="+debits, "--reason", "test", "--yes")
	}
	setBankLimits("20000", "50000", "400")
	defer setBankLimits("none", "none", "none")
	i.who = lab.somebody()
	i.open(m.Links.Redirect.Href)
	i.signIn()
	i.look("link-terms")
	i.account()
	i.typesSent("CNY\u00a0500")
	i.look("link-code")
	i.click(`form[action*="/code"] button`)
	i.sees(`a.go[href*="&code="]`)
	result := strings.Replace(m.Links.Redirect.Href, "?", "/result?", 1) + "&stay=1"
	i.at("link-return", result)
	i.readsEither("Requested by", "支付平台")
	code := evaluate[string](i.visitor, `new URL(document.querySelector('a.go').href).searchParams.get('code')`)
	i.at("mandates-inactive", i.host()+"/mandates")
	i.readsEither("Not in force yet", "尚未生效")
	lab.ask(t, http.MethodPost, "/v1/mandates/"+m.ID+"/activation", map[string]string{"code": code}, &struct{}{})
	i.at("link-done", result)
	i.sees(".state.good")

	var debit, refund struct {
		ID string `json:"paymentId"`
	}
	lab.ask(t, http.MethodPost, "/v1/mandates/"+m.ID+"/debits", map[string]any{"endToEndIdentification": "order-2", "instructedAmount": cny("128.00")}, &debit)
	notice := regexp.MustCompile(`<bdi>\D[^<]*CNY\x{a0}128\.00`)
	i.until("the customer is told of the debit", func() bool { return notice.MatchString(withCode(string(lab.phone(t, i.who)))) })
	lab.ask(t, http.MethodPost, "/v1/payments/"+debit.ID+"/refunds", map[string]any{"instructedAmount": cny("28.00")}, &refund)
	i.at("payments-debits", i.host()+"/payments")
	i.at("payment-debit", i.host()+"/payments/"+debit.ID)
	i.at("payment-refund", i.host()+"/payments/"+refund.ID)
	i.at("mandates-one", i.host()+"/mandates")
	i.at("mandate", i.host()+"/mandates/"+m.ID)
	i.click(`form[action^="/mandates/"] button`)
	i.sees(".done")
	i.look("mandate-revoked")

	setLimit := func(amount, shows, name string) {
		t.Helper()
		i.fill("#limit-CNY", amount)
		i.click(`form:has(#limit-CNY) button`)
		i.sees(shows)
		i.look(name)
	}
	i.open(i.host() + "/security")
	setLimit("12,50", "#alert", "limit-wrong")
	setLimit("200", ".done", "limit-set")
	_, large := lab.pay(t, "CNY", "20000.01", "Demo Shop 示例商店", "Reading lamp", 15*time.Minute)
	i.at("bank-limit", large)
	_, link := lab.pay(t, "CNY", "200.01", "Demo Shop 示例商店", "Reading lamp", 15*time.Minute)
	i.at("over-limit", link)
	i.sees(`a[href="/security#limit"]`)
	i.click("form.inline button")
	i.sees(".state.good")
	i.at("link-elsewhere", result)
	i.sees(`a.go[href$="error=not-completed"]`)
}
