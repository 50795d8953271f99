package customer

import (
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/web"
)

func (h *fixture) setBankLimit(kind journal.LimitKind, minor int64) {
	h.t.Helper()
	h.bank.Must(&journal.Command{Body: &command.Command_SetBankLimits{SetBankLimits: &command.SetBankLimits{
		Changes: []*command.BankLimit{{Kind: uint32(kind), Currency: "CNY", Minor: minor}}, Reason: "test", Operator: "ann",
	}}})
}

func yuan(minor int64) string { return show(web.English, journal.Money{Minor: minor, Currency: "CNY"}) }

func TestBankLimits_APaymentAboveThemIsToldBeforeTheCode(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		p := v.follow(v.submit(v.toCode(link), "message"))
		_, code := h.phone.last(t)
		v.setsLimit("amount", "1")
		h.setBankLimit(journal.LimitPayment, 127_99)
		over := []string{h.says("bank-limit-text", "Limit", yuan(127_99)), h.says("cancelled-text"), "error=not-completed"}
		v.follow(v.submit(p, "code", "code", code)).want(t, 200, over...)
		confirm := h.browser().signIn(link, "anna")
		confirm.want(t, 200, over...)
		confirm.wantNot(t, `name="account"`, `href="/security#limit"`)
		if h.state(id) != journal.StateReceived || len(h.phone.got) != 1 {
			t.Errorf("the payment is %v after %d messages", h.state(id), len(h.phone.got))
		}
	})
}

func TestBankLimits_PagesSayWhatIsLeft(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		h.bank.Must(&journal.Command{Body: &command.Command_StartStatistics{StartStatistics: &command.StartStatistics{UtcOffset: int32(h.pages.offset())}}})
		mandate, _ := v.links()
		v.open("/security").wantNot(t, h.says("bank-limits-intro"))
		h.setBankLimit(journal.LimitPayment, 150_00)
		h.setBankLimit(journal.LimitDay, 200_00)
		h.setBankLimit(journal.LimitMandateDay, 100_00)
		h.express(mandate, 80_00, false)
		v.open("/security").want(t, 200, h.says("terms-up-to", "Limit", yuan(150_00)), h.says("terms-left-today", "Limit", yuan(100_00), "Left", yuan(20_00)))
		_, link := h.pay()
		v.toConfirm(link).want(t, 200, h.says("bank-limit-day", "Limit", yuan(200_00), "Left", yuan(120_00)))
		_, link = h.mandate()
		v.toConfirm(link).want(t, 200, h.says("consent-bank-payment", "Limit", yuan(150_00)), h.says("consent-bank-day", "Limit", yuan(100_00)))
		if p := h.express(mandate, 20_01, false); rejection(&p) != "rejected-bank-limit" {
			t.Errorf("the debit is %v, %v", p.State, p.Reason)
		}
	})
}
