//go:build browser

package browser

import (
	"strings"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// notNow declines the receipt's offer of a passkey, and sees the receipt that returns to the merchant.
func (v *visitor) notNow() {
	v.t.Helper()
	v.click(".offer a")
	v.sees(`.hint a[href*="stay=1"]`)
}

// losesWebAuthn takes the API from the next pages, until the result is called.
func (v *visitor) losesWebAuthn() (restore func()) {
	added := call(v, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: "delete window.PublicKeyCredential"})
	return func() {
		call(v, page.RemoveScriptToEvaluateOnNewDocument, page.RemoveScriptToEvaluateOnNewDocumentParams(added))
		evaluate[string](v, `document.cookie = "netbank-webauthn=1; path=/"`)
	}
}

// seesWayBackFirst wants the way to the merchant as the receipt's only main button, on the first screen.
func (v *visitor) seesWayBackFirst() {
	v.t.Helper()
	v.sees(".state.good")
	v.sees(".foot")
	buttons := evaluate[[]struct {
		Href   string
		Bottom float64
	}](v, `[...document.querySelectorAll('.go')].map(e => ({Href: e.href, Bottom: e.getBoundingClientRect().bottom + scrollY}))`)
	if len(buttons) != 1 || !strings.HasPrefix(buttons[0].Href, v.lab.Partner.RedirectURI) || buttons[0].Bottom > phoneHeight {
		v.t.Errorf("the receipt's main buttons are %+v; want the way to the merchant, within %d pixels", buttons, phoneHeight)
	}
}

// acceptsOffer adds a passkey from the receipt that is open, without scrolling on a phone, and returns to the merchant.
func (v *visitor) acceptsOffer() {
	v.t.Helper()
	v.run(chromedp.EmulateViewport(phoneWidth, phoneHeight, chromedp.EmulateMobile))
	v.seesWayBackFirst()
	v.taps = 0
	v.tap(".offer button")
	v.typesInto("code", v.lab.message(v.t, v.who, "通行密钥"))
	v.tap(`form[action*="/factors/code"] button`)
	v.sees(".done")
	v.returns("")
	if v.t.Logf("a passkey takes %d taps and the code", v.taps); v.taps > 3 {
		v.t.Error("at most 3 are allowed")
	}
}

// withoutWebAuthn pays with the next factor, in a browser that the customer's passkey has once made known.
func withoutWebAuthn(v *visitor) {
	v.authenticator()
	id, link := v.lab.simplePay(v.t)
	v.open(link)
	v.signIn()
	v.enrol()
	v.click("form.inline button")
	v.reads("You are signed out")
	v.losesWebAuthn()
	quiet := func(selector string) {
		v.t.Helper()
		v.sees(selector)
		if evaluate[bool](v, `document.querySelector(".alert, [data-passkey]") !== null`) || strings.Contains(v.text(), "passkey") {
			v.t.Errorf("%s shows an error or a passkey:\n%s", v.where(), v.text())
		}
	}
	v.open(link) // the page for one touch makes way by itself
	quiet("#password")
	v.signIn()
	v.account()
	quiet("#code")
	v.pays()
	quiet(`.hint a[href*="stay=1"]`)
	if status := v.lab.status(v.t, id); status != "ACSC" {
		v.t.Fatalf("the payment is %s", status)
	}
}
