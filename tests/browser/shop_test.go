//go:build browser

package browser

import (
	"os"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// leftOfTheMonth is what one lamp leaves of the mandate's monthly limit. The day might end during the test.
const leftOfTheMonth = "CNY\u00a01,872.00"

// oneClickJourney is a customer with a phone who links an account at the shop, pays with one click, gets a part back and
// revokes the mandate at the bank. axe-core looks at each kind of page on the way.
func oneClickJourney(v *visitor, language string) {
	inspect := func(v *visitor) *inspector {
		call(v, page.SetBypassCSP, page.SetBypassCSPParams{Enabled: true})
		v.run(chromedp.EmulateViewport(400, 800))
		return &inspector{visitor: v, axe: axe(v.t), language: language, pictures: os.Getenv("NETBANK_SCREENSHOTS")}
	}
	shop := inspect(v)
	shop.linksAccount()
	bank := inspect(v.tab())

	shop.doubleClick("#lamp button.go")
	shop.sees(`#outcome[data-status="ACSC"]`)
	shop.reads(leftOfTheMonth)
	shop.look("shop-paid")
	bank.findsPayments(1)
	bank.reads("CNY\u00a0128.00")

	shop.refunds("128.01")
	shop.sees("#alert")
	shop.look("shop-refund-wrong")
	shop.refunds("28")
	shop.sees(`#refunds [data-status="ACSC"]`)
	shop.reads("CNY\u00a0100.00")
	shop.look("shop-refunded")
	bank.findsPayments(2)
	bank.readsEither("Refund to your account", "退款至您的账户")
	bank.reads("CNY\u00a028.00")
	bank.look("shop-bank-payments")

	shop.click(".back a")
	shop.click("#coat button.go")
	shop.sees(`#outcome[data-status="RJCT"]`)
	shop.readsEither("more than you allow us to debit at a time", "超过了您授权的单笔限额")
	shop.click(".back a")
	shop.sees(`#link[data-status="AUTH"]`)
	shop.look("shop-linked")

	bank.revokesMandate()
	shop.click("#tea button.go") // the page is from before the revocation
	shop.sees(`#outcome[data-status="RJCT"]`)
	shop.readsEither("You have revoked the link at your bank", "您已在银行解除绑定")
	shop.sees(`form[action="/link"] button`)
	shop.look("shop-revoked")

	// The other way to pay is open, and its payment can be refunded too.
	shop.lingers()
	shop.click(`form[action="/buy"] button`)
	shop.sees(".reserved-text")
	shop.choose()
	shop.pays()
	shop.notNow()
	shop.goesOn()
	shop.sees(`#outcome[data-status="ACSC"]`)
	shop.click(".refund button")
	shop.sees(`#refunds [data-status="ACSC"]`)
	if evaluate[bool](shop.visitor, `document.querySelector('.refund') !== null`) {
		v.t.Errorf("after a full refund, another is offered:\n%s", shop.text())
	}
}

// readsEither waits for the text of the inspector's language.
func (i *inspector) readsEither(english, chinese string) {
	i.t.Helper()
	i.reads(map[string]string{"en": english, "zh-CN": chinese}[i.language])
}

// linksAccount goes from the shop to the bank, consents with a code by message, and comes back.
func (i *inspector) linksAccount() {
	i.at("shop", i.lab.Shop.URL)
	i.click(`form[action="/link"] button`)
	i.sees("#password")
	i.look("shop-bank-sign-in")
	i.signIn()
	for _, limit := range []string{"200.00", "300.00", "2,000.00"} {
		i.reads("CNY\u00a0" + limit)
	}
	i.look("shop-bank-consent")
	i.account()
	i.typesSent("CNY\u00a0300")
	i.look("shop-bank-code")
	i.click(`form[action*="/code"] button`)
	i.readsEither("Go back to the merchant to finish", "请返回商户完成绑定")
	i.look("shop-bank-linked")
	i.goesOn()
	i.sees(`#link[data-status="AUTH"]`)
}

// findsPayments opens My payments, which must have so many entries.
func (i *inspector) findsPayments(want int) {
	i.t.Helper()
	i.open(i.host() + "/payments?lang=" + i.language)
	i.sees(".list")
	if got := evaluate[int](i.visitor, `document.querySelectorAll('.list li').length`); got != want {
		i.t.Fatalf("My payments has %d entries, want %d:\n%s", got, want, i.text())
	}
}

func (i *inspector) refunds(amount string) {
	i.t.Helper()
	evaluate[string](i.visitor, `document.querySelector('#amount').value = ''`)
	i.fill("#amount", amount)
	i.click(".refund button")
}

func (i *inspector) revokesMandate() {
	i.click(`.menu a[href^="/mandates"]`)
	i.sees(`main a[href^="/mandates/"]`)
	i.reads(leftOfTheMonth) // a refund restores no limit
	i.look("shop-bank-mandates")
	i.click(`main a[href^="/mandates/"]`)
	i.sees(`form[action^="/mandates/"] button`)
	i.look("shop-bank-revoke")
	i.click(`form[action^="/mandates/"] button`)
	i.readsEither("You have revoked this mandate", "您已解除该授权")
	i.look("shop-bank-revoked")
}
