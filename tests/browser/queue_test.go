//go:build browser

package browser

import (
	"os"
	"testing"

	"github.com/chromedp/cdproto/page"
)

// The core has one seat, for which five customers queue.
func TestQueue_PageFollowsThePaymentAndCancelsWithoutJavaScript(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	lab := startLab(t, "--core-model", "fixed:4s", "--core-seats", "1", "--core-fixed")
	first, served, cancels := visit(t, browser, lab, "en", false), visit(t, browser, lab, "en", false), visit(t, browser, lab, "en", false)
	readers := []*inspector{{language: "en"}, {language: "zh-CN"}}
	for _, i := range readers {
		i.visitor, i.axe, i.pictures = visit(t, browser, lab, i.language, true), axe(t), os.Getenv("NETBANK_SCREENSHOTS")
		call(i.visitor, page.SetBypassCSP, page.SetBypassCSPParams{Enabled: true})
	}
	all, ids := []*visitor{first, served, readers[0].visitor, readers[1].visitor, cancels}, map[*visitor]string{}
	for _, v := range all {
		id, link := lab.simplePay(t)
		ids[v] = id
		v.toCode(link)
		v.types(codeOf(t, v.who, 0))
	}
	for _, v := range all {
		v.click(`form[action*="/code"] button`)
	}
	for _, i := range readers {
		i.sees(".state.wait")
		i.open(i.where() + "&stay=1")
		i.reads(map[string]string{"en": "Your payment is in the queue", "zh-CN": "您的付款正在排队"}[i.language])
		i.keepUpdating()
	}
	cancels.reads("Your payment is in the queue")
	cancels.click("form.cancel button")
	cancels.reads("Payment cancelled")
	for _, i := range readers {
		i.lookAtWaiting("queued")
	}
	served.sees(".state.good")
	if paid, cancelled := lab.status(t, ids[served]), lab.status(t, ids[cancels]); paid != "ACSC" || cancelled != "CANC" {
		t.Errorf("the payments are %s and %s", paid, cancelled)
	}
}
