//go:build browser

package browser

import (
	"os"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/page"
)

// The core has one seat, and does no work until the test lets it: the first customer keeps the seat while four others queue.
func TestQueue_PageFollowsThePaymentAndCancelsWithoutJavaScript(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	lab := startLab(t, "--core-model", "servers:1", "--core-seats", "1", "--core-fixed", "--core-timeout", "1m")
	first, served, cancels := visit(t, browser, lab, "en", false), visit(t, browser, lab, "en", false), visit(t, browser, lab, "en", false)
	readers := []*inspector{{language: "en"}, {language: "zh-CN"}}
	for _, i := range readers {
		i.visitor, i.axe, i.pictures = visit(t, browser, lab, i.language, true), axe(t), os.Getenv("NETBANK_SCREENSHOTS")
		call(i.visitor, page.SetBypassCSP, page.SetBypassCSPParams{Enabled: true})
	}
	ids := map[*visitor]string{}
	all := []*visitor{first, served, readers[0].visitor, readers[1].visitor, cancels}
	for _, v := range all {
		id, link := lab.simplePay(t)
		ids[v] = id
		v.toCode(link)
	}
	lab.faults(t, `{"capacity": 0}`)
	first.sendsCode()
	eventually(t, "the first payment has the seat", func() bool { return lab.status(t, ids[first]) != "RCVD" })
	for _, v := range all[1:] {
		v.sendsCode()
	}

	cancels.pausesInTheQueue("en")
	cancels.click("form.cancel button")
	cancels.reads("Payment cancelled")
	for _, i := range readers {
		i.pausesInTheQueue(i.language)
		i.keepUpdating()
	}
	served.reads(inTheQueue["en"])
	served.reads("Our account system is not answering")

	lab.faults(t, `{"capacity": 1}`)
	served.sees(".state.good")
	for _, i := range readers {
		i.lookAtWaiting("queued")
	}
	if paid, cancelled := lab.status(t, ids[served]), lab.status(t, ids[cancels]); paid != "ACSC" || cancelled != "CANC" {
		t.Errorf("the payments are %s and %s", paid, cancelled)
	}
}

var inTheQueue = map[string]string{"en": "Your payment is in the queue", "zh-CN": "您的付款正在排队"}

// pausesInTheQueue pauses the queue page. While a page waits for its update, the browser takes no command for it.
func (v *visitor) pausesInTheQueue(language string) {
	v.t.Helper()
	v.reads(inTheQueue[language])
	v.open(strings.Replace(v.where(), "&hold=1", "", 1) + stays)
	v.sees(".state.wait")
	v.reads(inTheQueue[language])
}

// The first customer's payment keeps the core's only seat, and the reader's queues behind it.
func TestQueue_ATranslatedPageKeepsItsPlaceUntilTheWaitEnds(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	lab := startLab(t, "--core-model", "servers:1", "--core-seats", "1", "--core-fixed", "--core-timeout", "1m")
	first, reader := visit(t, browser, lab, "en", false), visit(t, browser, lab, "en", true)
	id, link := lab.simplePay(t)
	first.toCode(link)
	_, link = lab.simplePay(t)
	reader.toCode(link)
	lab.faults(t, `{"capacity": 0}`)
	first.sendsCode()
	eventually(t, "the first payment has the seat", func() bool { return lab.status(t, id) != "RCVD" })
	reader.sendsCode()
	reader.reads(inTheQueue["en"])

	const translated = "Ihre Zahlung wartet"
	evaluate[float64](reader, `document.title = '`+translated+`'; document.querySelector('h1').textContent = document.title
		window.scrolls = 0; window.scrollTo = () => scrolls++; 0`)
	reader.reads(inTheQueue["en"]) // a poll has brought the bank's heading
	if got := reader.glance("scrolls + ' ' + document.title"); got != "0 "+translated {
		t.Errorf("after a poll, the jumps to the top and the title are %q", got)
	}
	lab.faults(t, `{"capacity": 1}`)
	reader.sees(".state.good")
	if got := reader.glance("scrolls + ' ' + document.title"); strings.HasPrefix(got, "0 ") || strings.Contains(got, translated) {
		t.Errorf("at the receipt, the jumps to the top and the title are %q", got)
	}
}
