package customer

import (
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// limit returns anna's daily limit in minor units, or -1.
func (h *fixture) limit() int64 {
	if c, _, _ := h.bank.CustomerByID(anna); len(c.DailyLimits) > 0 {
		return c.DailyLimits[0].Minor
	}
	return -1
}

func (v *browser) setsLimit(with ...string) page {
	v.h.t.Helper()
	return v.follow(v.submit(v.open("/security"), "limit", with...))
}

func TestDailyLimit_IsSetAndLoweredAtOnce(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		id, _ := v.links()
		h.express(id, 12_800, false)
		v.open("/security").want(t, 200, h.says("limit-none", "Currency", "CNY"))
		v.setsLimit("amount", "１，０００").want(t, 200, h.says("limit-set", "Limit", "CNY\u00a01,000.00", "Left", "CNY\u00a0872.00"))
		v.setsLimit("amount", "12,50").want(t, 200, "We could not read that amount", "9,999,999,999.99", `aria-invalid="true"`)
		v.setsLimit("amount", "5", "currency", "EUR").want(t, 200)
		v.submit(v.open("/security"), "limit", "amount", "5", "csrf", "").want(t, 403)
		h.bank.before = func(*journal.Command) error { return cluster.ErrUnknown }
		v.setsLimit("amount", "5").want(t, 200, h.says("alert-limit-later"))
		h.bank.before = nil
		if c, _, _ := h.bank.CustomerByID(anna); len(c.DailyLimits) != 1 || h.limit() != 100_000 || c.DailyLimits[0].Offset != h.pages.offset() {
			t.Fatalf("the limits are %+v", c.DailyLimits)
		}
		v.setsLimit("amount", "0").want(t, 200, h.says("limit-set", "Limit", "CNY\u00a00.00", "Left", "CNY\u00a00.00"))
		if p := h.express(id, 1, false); p.Reason != journal.ReasonCustomerLimit {
			t.Errorf("a debit after a limit of 0 is %v, %v", p.State, p.Reason)
		}
		v.links() // a consent pays nothing
	})
}

func TestDailyLimit_NamesTheZoneAsTheLanguageDoes(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		h.pages.Location = time.FixedZone("CST", 8*3600)
		v.enters("anna", password)
		v.open("/security").want(t, 200, "midnight, UTC+08:00")
		v.open("/security?lang=zh-CN").want(t, 200, "零点（北京时间）")
	})
}

func TestDailyLimit_IsRaisedAndRemovedOnlyWithAFactorForThatValue(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		v.enters("anna", password)
		v.setsLimit("amount", "100")
		p := v.setsLimit("amount", "2000")
		p.want(t, 200, h.says("change-limit", "Limit", "CNY\u00a02,000.00"))
		p = v.follow(v.submit(p, "message"))
		text, code := h.phone.last(t)
		if !strings.Contains(text, "raise your daily limit at Example Bank to CNY 2,000.00") || h.limit() != 10_000 {
			t.Fatalf("the message is %q, and the limit %d", text, h.limit())
		}
		for range 2 { // a double click
			v.follow(v.submit(p, "code", "code", code)).want(t, 200, "Your daily limit is now CNY\u00a02,000.00")
		}
		if text, _ := h.phone.last(t); !strings.Contains(text, "was raised to CNY 2,000.00") || len(h.phone.got) != 2 {
			t.Errorf("%d messages, the last is %q", len(h.phone.got), text)
		}

		device := v.enrols()
		signed := signs(t, device, v.setsLimit("amount", "3000"))
		removal := v.setsLimit("remove", "1")
		removal.want(t, 200, h.says("change-limit-removed", "Currency", "CNY"))
		for _, other := range []page{v.setsLimit("amount", "3001"), removal} {
			v.follow(v.submit(other, "code", "credential", signed)).want(t, 200, h.says("alert-passkey-wrong"))
		}
		if h.limit() != 200_000 {
			t.Fatalf("the limit is %d", h.limit())
		}
		v.follow(v.submit(removal, "code", "credential", signs(t, device, removal))).want(t, 200, h.says("limit-removed", "Currency", "CNY"))
		if h.limit() != -1 {
			t.Errorf("the limit is %d", h.limit())
		}
	})
}

func TestDailyLimit_APaymentAboveItIsToldEarlyAndCostsNoAttempt(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		p := v.follow(v.submit(v.toCode(link), "message"))
		_, code := h.phone.last(t)
		v.setsLimit("amount", "127.99")
		over := []string{
			h.says("over-limit-text", "Limit", "CNY\u00a0127.99", "Left", "CNY\u00a0127.99"), h.says("cancelled-text"), `href="/security#limit"`,
			"error=not-completed",
		}
		v.open(link).want(t, 200, over...)
		for range journal.LockAfter + 1 {
			v.follow(v.submit(p, "code", "code", code)).want(t, 200, over...)
		}
		if a, _, _ := h.bank.Access(anna); h.state(id) != journal.StateReceived || a.Lanes[journal.LaneOneTimeCode].Failures != 0 {
			t.Fatalf("the payment is %v, and the attempts are %+v", h.state(id), a.Lanes)
		}
		v = h.browser()
		confirm := v.signIn(link, "anna")
		confirm.want(t, 200, over...)
		confirm.wantNot(t, `name="account"`)
		h.bank.leaderless = true
		v.open(link).wantNot(t, h.says("cancelled-text"), "error=not-completed")
		h.bank.leaderless = false
		_, link = h.pay(func(c *command.CreatePayment) { c.AmountMinor = 12_799 })
		v.confirmsByMessage(v.choose(v.open(link))).want(t, 200, h.says("settled-title"))
	})
}
