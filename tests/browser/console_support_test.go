//go:build browser

package browser

import (
	"net/url"
	"strings"
	"testing"
	"time"
)

// support follows a call to the hotline: from the reference on a customer's page to the webhook that is sent again.
func (c *consoleLab) support(t *testing.T) {
	const payee = "<b>示例商店</b> Ltd"
	id, link := c.pay(t, "CNY", "128.00", payee, "one parasol", time.Hour)
	customer := c.guest(t, "zh-CN", false)
	customer.open(link)
	customer.click(`form.cancel button`)
	customer.until("the payment is cancelled", func() bool { return c.status(t, id) == "CANC" })
	customer.open(link)
	customer.sees(".state")
	heard := strings.NewReplacer("-", " ", "0", "o", "1", "l").Replace(strings.ToLower(customer.reference()))

	o := c.operator(t, "en", false)
	o.goTo("/support")
	o.fill("#q", heard)
	o.click("#search button")
	o.sees("#case")
	for _, text := range []string{id, payee, "not charged", "The page said", "order-1"} {
		o.reads(text)
	}
	c.inspect(t, "support", "/support?reference="+url.QueryEscape(heard))

	o.goTo("/support?lang=zh-CN&q=" + url.QueryEscape(heard[1:]))
	o.reads("参考号有误")
	o.goTo("/support")
	o.fill("#q", "ORDER-1")
	o.click("#search button")
	o.reads("已查到保存的最早一笔付款")
	o.click(`#found a[href$="` + id + `"]`)
	o.reads("付款在确认前已在银行页面上取消")
	c.inspect(t, "support-search", "/support?q=order-1")
	o.click(`#case a[href^="/partners/"]`)
	o.sees("#webhooks")
	c.resend(t, o.glance("location.pathname"), id)
	t.Run("by user name", c.supportByName)
}

// supportByName follows a call from a customer who has nothing but the user name.
func (c *consoleLab) supportByName(t *testing.T) {
	id, link := c.pay(t, "CNY", "36.00", "Tea house", "one pot", time.Hour)
	customer := c.guest(t, "en", true)
	customer.who = c.somebody()
	customer.toCode(link)
	customer.pays()

	o := c.operator(t, "en", false)
	o.goTo("/support")
	o.fill("#q", customer.who.Username)
	o.click("#search button")
	o.sees("#customer")
	o.reads(id)
	o.reads("charged once")
	c.inspect(t, "support-by-name", "/support?q="+url.QueryEscape(customer.who.Username))
}

func (c *consoleLab) resend(t *testing.T, partner, id string) {
	c.inspect(t, "partners", "/partners")
	number := strings.TrimPrefix(partner, "/partners/")
	if said := c.netbank(t, "partners", "list") + c.netbank(t, "partners", "show", number); strings.Count(said, "Demo partner") != 2 || !strings.Contains(said, " abandoned") {
		t.Errorf("the commands say:\n%s", said)
	}
	o := c.operator(t, "en", true)
	attempts := func(n int) {
		t.Helper()
		o.until("the partner has accepted the webhooks", func() bool {
			return strings.Count(c.netbank(t, "partners", "webhooks", number, "--id", id), "accepted") == n
		})
	}
	attempts(1)
	c.inspect(t, "partner", partner)
	o.goTo(partner + "?id=" + id)
	o.click("#webhooks tbody a.button")
	o.reads("one more, about " + id)
	o.inspect("action-resend-webhook")
	o.fill("#reason", "the shop lost it")
	o.click("#confirm button")
	o.sees("#result.good")
	attempts(2)
	if audit := c.netbank(t, "audit"); strings.Count(audit, "the shop lost it") != 1 {
		t.Errorf("the audit log has:\n%s", audit)
	}
	c.lockPartner(t, partner)
}

// lockPartner locks a partner on its page, and unlocks it there in Chinese.
func (c *consoleLab) lockPartner(t *testing.T, page string) {
	f := func(language, button, name, words string) {
		t.Helper()
		o := c.operator(t, language, true)
		o.goTo(page)
		o.click(button)
		o.reads(words)
		o.inspect(name)
		o.fill("#reason", "<b>ticket</b> 4711")
		o.click("#confirm button")
		o.sees("#result.good")
	}
	f("en", "#lock-partner", "action-lock-partner", "is locked at once")
	c.inspect(t, "partner-locked", page)
	if said := c.netbank(t, "partners", "list"); !strings.Contains(said, "Demo partner (locked)") {
		t.Errorf("netbank partners list:\n%s", said)
	}
	f("zh-CN", "#lock a", "action-unlock-partner", "<b>ticket</b> 4711")
}
