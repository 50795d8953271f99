//go:build browser

package browser

import (
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"

	"netbank/internal/lab/harness"
)

const confirmedOrder = `#outcome[data-status="ACCP"]`

// cutCore makes the core close and refuse connections.
func (l *bankLab) cutCore(t *testing.T) {
	t.Helper()
	l.faults(t, `{"refuseConnections": true}`)
	if err := (harness.Client{URL: l.Core.Admin}).Call(t.Context(), http.MethodDelete, "/connections", nil, nil); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the bank has noticed", func() bool { return strings.Contains(l.metrics(t), "\nnetbank_core_reachable 0") })
}

// readers returns an inspector for each language.
func readers(t *testing.T, visit func(language string) *visitor) (all []*inspector) {
	for _, language := range []string{"en", "zh-CN"} {
		i := &inspector{visitor: visit(language), axe: axe(t), language: language, pictures: os.Getenv("NETBANK_SCREENSHOTS")}
		call(i.visitor, page.SetBypassCSP, page.SetBypassCSPParams{Enabled: true})
		all = append(all, i)
	}
	return all
}

// pausesAccepted waits for the accepted page, and opens it so that it does not load again.
func (v *visitor) pausesAccepted(language string) {
	v.t.Helper()
	v.reads(map[string]string{"en": "Confirmed, not paid yet", "zh-CN": "已确认，尚未付款"}[language])
	v.until("the page is paused", func() bool { // its own update can overtake the address
		at := v.where()
		if strings.HasSuffix(at, stays) {
			return true
		}
		v.open(strings.Replace(at, "&hold=1", "", 1) + stays)
		return false
	})
}

// lookAtAccepted looks at the paused page, and then at what keepUpdating has fetched.
func (i *inspector) lookAtAccepted(name string) {
	i.t.Helper()
	i.look(name + "-paused")
	i.showUpdating()
	i.look(name)
}

// The sandbox keeps 5.06 in a backlog that moves.
func TestBacklog_AcceptedPageTurnsIntoTheReceipt(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	lab := startLab(t)
	lab.bookBy = time.Now().Add(time.Hour)
	for _, i := range readers(t, func(language string) *visitor { return visit(t, browser, lab, language, true) }) {
		_, link := lab.pay(t, "CNY", "5.06", "Demo Shop 示例商店", "Postcard", 15*time.Minute)
		i.open(link)
		i.signIn()
		i.readsEither("even if you sign out", "退出登录不会取消")
		i.look("confirm-book-by")
		i.choose()
		i.sendsCode()
		i.pausesAccepted(i.language)
		i.keepUpdating()
		i.lookAtAccepted("accepted")
	}
	v := visit(t, browser, lab, "en", false)
	id, link := lab.pay(t, "CNY", "5.06", "Demo Shop", "Postcard", 15*time.Minute)
	v.toCode(link)
	v.sendsCode()
	v.reads("Confirmed, not paid yet")
	v.sees(".state.good")
	if status := lab.status(t, id); status != "ACSC" {
		t.Errorf("the payment is %s", status)
	}
}

func TestBacklog_ShopsOrderIsConfirmedWhileTheCoreIsAway_AndPaidWhenItIsBack(t *testing.T) {
	t.Parallel()
	browser := startBrowser(t)
	lab := startLab(t)
	lab.cutCore(t)
	confirms := func(v *visitor, language string) {
		v.until("the shop offers net-banking", func() bool { // a new bank accepts nothing until it has checked its archive
			v.open(lab.Shop.URL + "/?lang=" + language)
			return v.glance(`document.querySelector('#lamp button:enabled') ? 'offered' : ''`) == "offered"
		})
		v.click("#lamp button")
		v.signIn()
		v.choose()
		v.sendsCode()
		v.pausesAccepted(language)
	}
	stopped := map[string]string{"en": "It is waiting", "zh-CN": "它仍在等候"}
	shoppers := readers(t, func(language string) *visitor { return visit(t, browser, lab, language, true) })
	for _, i := range shoppers {
		confirms(i.visitor, i.language)
		i.until("the page tells of the outage", func() bool { return strings.Contains(i.keepUpdating(), stopped[i.language]) })
		i.lookAtAccepted("accepted-outage")
		i.goesOn()
		i.click("a.go")
		i.looksAtConfirmedOrder()
	}

	atTheBank := visit(t, browser, lab, "en", false)
	confirms(atTheBank, "en")
	atTheBank.click("form.cancel button")
	atTheBank.reads("Payment cancelled")

	atTheShop := visit(t, browser, lab, "en", true)
	call(atTheShop, page.SetBypassCSP, page.SetBypassCSPParams{Enabled: true})
	confirms(atTheShop, "en")
	atTheShop.keepUpdating()
	atTheShop.showUpdating() // the paused page has no way back
	atTheShop.goesOn()
	atTheShop.click("a.go")
	atTheShop.holdsOrder()
	atTheShop.click(`form[action$="/cancel"] button`)
	atTheShop.sees(`#outcome[data-status="CANC"]`)
	atTheShop.sees(`form[action="/buy"] button`)

	for _, i := range shoppers {
		i.click(".list a")
		i.sees(confirmedOrder)
	}
	lab.faults(t, `{}`)
	for _, i := range shoppers {
		i.sees(`#outcome[data-status="ACSC"]`)
		i.readsEither("We ship your order", "本店即将发货")
	}
}

// holdsOrder waits for the page of a confirmed order, and keeps it from loading again.
func (v *visitor) holdsOrder() {
	v.t.Helper()
	v.until("the order is confirmed", func() bool {
		return v.glance(`document.readyState === 'complete' && document.querySelector('`+confirmedOrder+`') ? (window.stop(), 'held') : ''`) == "held"
	})
}

// looksAtConfirmedOrder ends on the shop's front page, which lists the order.
func (i *inspector) looksAtConfirmedOrder() {
	i.t.Helper()
	i.holdsOrder()
	if evaluate[bool](i.visitor, `document.querySelector('form[action="/buy"]') !== null`) {
		i.t.Errorf("another way to pay is offered:\n%s", i.text())
	}
	i.look("shop-confirmed")
	i.click(".back a")
	i.sees("#orders")
	i.readsEither("Confirmed, not paid yet", "已确认，尚未付款")
	i.look("shop-outage")
}
