//go:build browser

package browser

import (
	"bytes"
	"image/png"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/makiuchi-d/gozxing"
	"github.com/makiuchi-d/gozxing/qrcode"
)

// The part of the screen that a browser leaves to the page.
const (
	phoneWidth, phoneHeight = 390, 664
	deskWidth, deskHeight   = 1280, 720
)

// TestComputerAndPhone drives a bank whose core is slow enough for a line.
func TestComputerAndPhone(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	lab := startLab(t, "--core-seats", "1", "--core-fixed", "--core-model", "fixed:500ms")
	part := func(name, language string, javascript bool, f func(computer, phone *visitor)) {
		t.Run(name, func(t *testing.T) {
			computer, phone := visit(t, browser, lab, language, javascript), visit(t, browser, lab, language, javascript)
			computer.run(chromedp.EmulateViewport(deskWidth, deskHeight))
			phone.run(chromedp.EmulateViewport(phoneWidth, phoneHeight, chromedp.EmulateMobile))
			f(computer, phone)
		})
	}
	part("ThePhonePaysAndTheComputerReturnsToTheShop", "en", true, scanAndPay)
	part("WithoutJavaScriptALinkReturns", "en", false, scanWithoutScript)
	part("TheLoadGeneratorRequestsTheSame", "en", true, func(computer, phone *visitor) {
		computer.compareWithGenerator(100)
		phone.compareWithGenerator(0)
	})
	part("EitherSideCancels", "en", true, scanAndCancel)
	for _, language := range []string{"en", "zh-CN"} {
		part("AxeFindsNothing_"+language, language, true, func(computer, phone *visitor) { lookAtTheScan(computer, phone, language) })
		part("AReturningCustomerTapsFiveTimesOnTheFirstScreen_"+language, language, true, func(_, phone *visitor) { fiveTaps(phone) })
	}
	part("TheLineHasClosedBeforeTheScan", "en", true, scanBeforeALine)
}

// scan reads the QR code from a screenshot.
func (v *visitor) scan() string {
	v.t.Helper()
	v.until("the QR code is there", func() bool {
		return evaluate[bool](v, `(i => i !== null && i.complete && i.currentSrc.includes('/qr?'))(document.querySelector('.scan img'))`)
	})
	// The library's search misjudges a code in a whole page now and then. A phone tries many frames; this takes a close one.
	clip := evaluate[page.Viewport](v, `(r => ({x: r.x + 2, y: r.y + 2, width: r.width - 4, height: r.height - 4, scale: 4}))(
		document.querySelector('.scan img').getBoundingClientRect())`)
	picture, err := png.Decode(bytes.NewReader(call(v, page.CaptureScreenshot, page.CaptureScreenshotParams{Clip: &clip}).Data))
	v.failed(err)
	bitmap, err := gozxing.NewBinaryBitmapFromImage(picture)
	v.failed(err)
	read, err := qrcode.NewQRCodeReader().Decode(bitmap, map[gozxing.DecodeHintType]any{gozxing.DecodeHintType_PURE_BARCODE: true})
	v.failed(err)
	return read.GetText()
}

// returns waits until the page has set out for the shop, with an error or with none.
func (v *visitor) returns(failure string) {
	v.t.Helper()
	v.until("the page returns to the shop", func() bool { return v.merchant.Load() != nil })
	if _, got, _ := strings.Cut(*v.merchant.Swap(nil), "&error="); got != failure {
		v.t.Fatalf("the shop is told of the error %q, want %q", got, failure)
	}
}

// fetchedNothingOfTheScan sees that a narrow screen has asked for neither the QR code nor the payment's state.
func (v *visitor) fetchedNothingOfTheScan() {
	v.t.Helper()
	if got := v.glance(`performance.getEntriesByType('resource').map(e => e.name).filter(n => n.includes('/pay/')).join()`); got != "" {
		v.t.Errorf("a phone fetches %s", got)
	}
}

func scanAndPay(computer, phone *visitor) {
	computer.open(computer.lab.Shop.URL + "/?lang=en")
	computer.goesOn()
	computer.click("ul.items li:first-child button")
	scanned := computer.scan()
	phone.open(computer.where()) // the same page on a phone
	computer.until("the computer has polled twice", func() bool {
		return evaluate[bool](computer, `performance.getEntriesByType('resource').filter(e => e.name.includes('/return?')).length > 1`)
	})
	phone.fetchedNothingOfTheScan()
	phone.toCode(scanned)
	phone.pays()
	paid := time.Now()
	phone.reads("Done. Go back to your computer.")
	computer.sees(`#outcome[data-status="ACSC"]`)
	computer.t.Logf("the computer is at the shop %v after the phone's receipt", time.Since(paid).Round(time.Millisecond))
	if evaluate[bool](phone, `document.querySelector('a[href^="`+phone.lab.Shop.URL+`"]') !== null`) {
		phone.t.Error("the phone is led to a shop that does not know it")
	}
}

func scanWithoutScript(computer, phone *visitor) {
	_, link := computer.lab.simplePay(computer.t)
	phone.open(link)
	phone.fetchedNothingOfTheScan()
	computer.open(link)
	computer.click(".scan a")
	computer.reads("not complete yet")
	phone.toCode(computer.scan())
	phone.pays()
	computer.click(".scan a")
	computer.returns("")
}

func scanAndCancel(computer, phone *visitor) {
	_, link := computer.lab.simplePay(computer.t)
	computer.open(link)
	phone.open(computer.scan())
	phone.click("form.cancel button")
	phone.reads("Go back to your computer")
	computer.returns("cancelled")

	id, link := computer.lab.simplePay(computer.t)
	computer.open(link)
	phone.toCode(computer.scan())
	computer.click("form.cancel button")
	computer.until("the payment is cancelled", func() bool { return computer.lab.status(computer.t, id) == "CANC" })
	phone.sendsCode()
	phone.reads("Payment cancelled")
	phone.reads("Go back to your computer")
}

// scanBeforeALine lets the computer in without a place. The phone does not wait behind those who have come since.
func scanBeforeALine(computer, phone *visitor) {
	lab, t := computer.lab, computer.t
	_, link := lab.simplePay(t)
	computer.open(link)
	scanned := computer.scan()
	lab.closeLine(t)
	lab.crowd(t, 100)
	phone.open(scanned)
	if strings.Contains(phone.where(), "/wait") {
		t.Fatal("the phone waits in line")
	}
	phone.signIn()
	phone.choose()
	phone.pays()
	computer.returns("")
}

func lookAtTheScan(computer, phone *visitor, language string) {
	inspect := func(v *visitor) *inspector {
		call(v, page.SetBypassCSP, page.SetBypassCSPParams{Enabled: true})
		return &inspector{visitor: v, axe: axe(v.t), language: language, pictures: os.Getenv("NETBANK_SCREENSHOTS")}
	}
	wide, narrow := inspect(computer), inspect(phone)
	_, link := computer.lab.simplePay(computer.t)
	wide.open(link + "&why=not-paid")
	scanned := wide.scan()
	wide.audit("scan")
	if wide.pictures != "" {
		wide.picture("scan", "desk", deskWidth, deskHeight, "light")
		wide.picture("scan", "desk-dark", deskWidth, deskHeight, "dark")
	}
	if wide.scheme("dark"); wide.scan() != scanned {
		wide.t.Error("the code says something else in the dark")
	}
	narrow.toCode(scanned)
	narrow.pays()
	narrow.look("scan-done")
}

// tap touches the middle of something without scrolling, and fails if it is not there to be touched.
func (v *visitor) tap(selector string) {
	v.t.Helper()
	v.sees(selector)
	v.until("the page is whole", func() bool { return v.glance("document.readyState") == "complete" })
	at := evaluate[struct {
		X, Y  float64
		Clear bool
	}](v, `(() => { const e = document.querySelector('`+selector+`'), r = e.getBoundingClientRect(), X = r.x + r.width / 2, Y = r.y + r.height / 2
		return {X, Y, Clear: r.top >= 0 && r.bottom <= innerHeight && document.elementFromPoint(X, Y) === e} })()`)
	if !at.Clear {
		v.t.Fatalf("%s is not on the first screen of %s: its middle is at %v", selector, v.where(), at.Y)
	}
	v.run(chromedp.MouseClickXY(at.X, at.Y))
	v.taps++
}

// typesInto types where the focus is, after a tap if the field does not have it.
func (v *visitor) typesInto(field, text string) {
	v.t.Helper()
	v.sees("#" + field)
	evaluate[bool](v, `new Promise(done => requestAnimationFrame(() => done(true)))`, chromedp.EvalAwaitPromise) // autofocus comes with a frame
	if name, _ := v.focus(); name != field {
		v.tap("#" + field)
	}
	v.press(text)
}

func fiveTaps(v *visitor) {
	lab, t := v.lab, v.t
	const signIn, next, pay = `form[action*="/sign-in"] .go`, `form[action*="/confirm"] .go`, `form[action*="/code"] .go`
	const chosen = `document.querySelector('.account:has(:checked)').innerText`
	_, link := lab.pay(t, "CNY", "128.00", strings.Repeat("店", 70), strings.Repeat("灯", 140), 15*time.Minute)
	v.open(link)
	v.fill("#username", v.who.Username)
	v.fill("#password", "not this one")
	v.click("#reveal")
	if kind := v.glance(`document.getElementById('password').type`); kind != "text" {
		t.Errorf("the password's field stays of the type %q", kind)
	}
	v.run(chromedp.Evaluate[chromedp.Void](`scrollTo(0, 0)`))
	v.tap(signIn)
	v.sees("#alert")
	v.fill("#password", v.who.Password) // the user name is still there
	v.tap(signIn)
	v.click(".account:last-of-type input")
	last := v.glance(chosen)
	v.run(chromedp.Evaluate[chromedp.Void](`scrollTo(0, 0)`))
	v.tap(next)
	v.typesInto("code", codeOf(t, v.who, 0))
	v.tap(pay)
	v.sees(".state.good")

	for _, amount := range []string{"128.00", dear} { // with the authenticator, and by message
		v.click("form.inline button")
		v.until("the customer is signed out", func() bool { return strings.Contains(v.where(), "/signed-out") })
		_, link = lab.pay(t, "CNY", amount, "Demo Shop 示例商店", "Reading lamp", 15*time.Minute)
		v.open(link)
		v.taps = 0
		v.typesInto("username", v.who.Username)
		v.typesInto("password", v.who.Password)
		v.tap(signIn)
		if v.sees(next); v.glance(chosen) != last {
			t.Errorf("%q is chosen, and %q has paid last", v.glance(chosen), last)
		}
		v.tap(next)
		code := codeOf(t, v.who, 1)
		if amount == dear {
			code = lab.message(t, v.who, "1,280.00")
		}
		v.typesInto("code", code)
		v.tap(pay)
		v.sees(".state.good, .state.bad")
		if t.Logf("%s: %d taps", amount, v.taps); v.taps > 5 {
			t.Error("at most 5 are allowed")
		}
	}
}
