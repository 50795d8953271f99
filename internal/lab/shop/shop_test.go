package shop

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/cluster/journal"
)

const otherWay = `action="/buy"`

var inDoubt = flow.Status{Status: "PDNG"} // whether it was created

func TestOneFormPaysOnce_HoweverOftenItIsSent(t *testing.T) {
	for _, path := range []string{"/buy", "/buy/one-click"} {
		b := linked(t)
		form := b.form("item", "lamp")
		var clicks sync.WaitGroup
		for range 4 {
			clicks.Go(func() { b.post(path, form) })
		}
		clicks.Wait()
		if len(b.bank.payments) != 1 {
			t.Errorf("%s: one form has made %d payments", path, len(b.bank.payments))
		}
		if b.post(path, b.form("item", "lamp")); len(b.bank.payments) != 2 {
			t.Errorf("%s: two forms have made %d payments", path, len(b.bank.payments))
		}
	}
}

func TestLostAnswer_IsRepeatedWithItsKey_AndALaterRefusalProvesNothing(t *testing.T) {
	b := linked(t)
	b.bank.failures = []error{errLost, errBusy}
	order := b.oneClick()
	page := b.get(order)
	b.shows(page, "Do not pay again", "!Nothing was charged", "!"+otherWay)
	if page.Header().Get("Refresh") == "" {
		t.Error("the page does not load again")
	}
	b.shows(b.get(order), "your payment has arrived")
	if len(b.bank.sent) != 3 || len(slices.Compact(b.bank.sent)) != 1 {
		t.Errorf("the keys were %v", b.bank.sent)
	}
}

func TestLostAnswer_IsNotRepeatedMuchLater(t *testing.T) {
	b := linked(t)
	b.bank.failures = []error{errLost}
	order := b.oneClick()
	*b.now = b.now.Add(repeatFor + time.Second)
	b.shows(b.get(order), "We do not know whether you have paid", "!"+otherWay)
	if len(b.bank.sent) != 1 {
		t.Errorf("%d calls", len(b.bank.sent))
	}
}

func TestRefusedDebit_IsRepeatedOnlyByAClick(t *testing.T) {
	b := linked(t)
	b.bank.failures = []error{errBusy}
	order := b.oneClick()
	b.shows(b.get(order), "Nothing was charged", order+"/retry", otherWay)
	b.shows(b.get(b.post(order+"/retry", b.form()).to()), "your payment has arrived")
	if len(b.bank.sent) != 2 || b.bank.sent[0] != b.bank.sent[1] {
		t.Errorf("the keys were %v", b.bank.sent)
	}
}

func TestDebitInDoubt_IsFollowedByItsStatus(t *testing.T) {
	b := linked(t)
	b.bank.outcome = inDoubt
	paid, lost := b.oneClick(), b.oneClick()
	b.shows(b.get(paid), "Waiting for the bank", "!"+otherWay)
	*b.bank.payments["id-"+b.bank.sent[0]] = flow.Status{Status: settled, Version: 3}
	b.shows(b.get(paid), "your payment has arrived")
	b.bank.failures = []error{errUnknown}
	b.shows(b.get(lost), "Nothing was charged", otherWay)
}

func TestPaymentInDoubt_GetsItsLinkByARepeat(t *testing.T) {
	b := newBrowser(t)
	b.bank.outcome = inDoubt
	order := b.post("/buy", b.form("item", "tea")).to()
	b.shows(b.get(order), "Waiting for the bank")
	id := "id-" + b.bank.sent[0]
	*b.bank.payments[id] = flow.Status{Status: received, Version: 1}
	b.shows(b.get(order), `href="https://bank.example/pay/`+id+`?lang=en"`)
}

func TestTheAddressOfTheReturnProvesNothing(t *testing.T) {
	b := newBrowser(t)
	b.post("/buy", b.form("item", "tea"))
	number := b.bank.sent[0]
	b.shows(b.get("/return?state="+number+"&paymentId=id-"+number), "Not paid yet", "!/refunds")
	b.post("/link", b.form())
	b.shows(b.get(b.get("/return?state=link&paymentId=mandate-0").to()), "not linked yet", "!/buy/one-click")
}

func TestActivation_OnlyForTheBrowserThatHasAsked(t *testing.T) {
	const back = "/return?state=link&paymentId=mandate-0&code="
	b := newBrowser(t)
	b.post("/link", b.form())
	b.shows(b.get(b.get(back+"wrong").to()), "not linked yet")
	b.bank.failures = []error{errLost}
	if lost := b.get(back + "right"); lost.Header().Get("Refresh") == "" {
		t.Errorf("a lost answer is not followed by a repeat: %d", lost.Code)
	}
	b.shows(b.get(b.get(back+"right").to()), "Your account is linked")
	b.shows(b.other().get(back+"right"), "not made in this browser")
	b.shows(b.get("/"), "Your account is linked")

	b = newBrowser(t)
	b.post("/link", b.form())
	b.shows(b.other().get(back+"right"), "not made in this browser")
	if m := b.bank.mandates[0]; m.Status != revoked || m.Version != 2 {
		t.Errorf("the mandate of a link that was passed on is %+v", m)
	}
}

func TestPaymentCancelledInARestore_MayHaveBeenPaid(t *testing.T) {
	b := linked(t)
	b.bank.outcome = flow.Status{Status: cancelled, Reason: "restored", Version: 2}
	b.shows(b.get(b.oneClick()), "We do not know whether you have paid", "!"+otherWay)
}

func TestRevokedMandate_LeadsBackToLinkingOrNetBanking(t *testing.T) {
	b := linked(t)
	b.bank.change(revoked, "customer")
	b.bank.outcome = flow.Status{Status: "RJCT", Reason: "mandate-not-in-force", Version: 1}
	b.shows(b.get(b.oneClick()), "You have revoked the link at your bank", `action="/link"`, otherWay)
	form := b.form()
	for range 2 {
		if to := b.post("/link", form).to(); to != "https://bank.example/pay/mandate-1?lang=en" {
			t.Errorf("linking again leads to %q", to)
		}
	}
}

func TestUnlinking_CountsOnlyWhenTheBankConfirmsIt(t *testing.T) {
	b := linked(t)
	b.bank.failures = []error{errLost}
	b.shows(b.post("/unlink", b.form()), "may still be linked")
	b.shows(b.get(b.post("/unlink", b.form()).to()), "You have unlinked your account", "!/buy/one-click")
}

func TestRefunds_AddUpToTheOrderAtMost(t *testing.T) {
	b := linked(t)
	order := b.oneClick()
	refund := func(amount string) answer { return b.post(order+"/refunds", b.form("amount", amount)) }
	for _, wrong := range []string{"", "0", "-1", "1.234", "128.01", `"><b>`} {
		b.shows(refund(wrong), "from 0.01 to CNY 128.00")
	}
	b.bank.outcome = flow.Status{Status: "RJCT", Reason: "not-refundable", Version: 1}
	b.shows(b.get(refund("128").to()), "90 days", `value="128.00"`)
	b.bank.outcome = flow.Status{Status: "PDNG", Version: 2}
	refund("28")
	b.shows(refund("100.01"), "from 0.01 to CNY 100.00")
	b.bank.outcome = flow.Status{}
	rest := b.form("amount", " 100.00 ")
	for range 2 {
		if to := b.post(order+"/refunds", rest).to(); to != order {
			t.Errorf("the refund of the rest leads to %q", to)
		}
	}
	b.shows(refund("0.01"), "Refunded in part", "nothing to refund")
	b.shows(b.get("/"), "CNY 100.00 refunded")
	if len(b.bank.payments) != 4 {
		t.Errorf("the bank has %d payments, want the order and three refunds", len(b.bank.payments))
	}
}

func TestLinkAndOrdersBelongToOneBrowser(t *testing.T) {
	b := linked(t)
	order, other := b.oneClick(), b.other()
	f := func(a answer, want int) {
		t.Helper()
		if a.Code != want || len(b.bank.sent) != 1 {
			t.Errorf("answered %d after %d calls, want %d", a.Code, len(b.bank.sent), want)
		}
	}
	f(other.get(order), http.StatusNotFound)
	f(other.post(order+"/refunds", other.form("amount", "1")), http.StatusNotFound)
	f(other.post("/buy/one-click", other.form("item", "tea")), http.StatusConflict)
	f(b.post("/buy/one-click", other.form("item", "tea")), http.StatusForbidden)
	f(b.post("/buy/one-click", b.form("item", "tea", "token", "")), http.StatusForbidden)
	f(b.post("/buy/one-click", b.form("item", "moon")), http.StatusBadRequest)

	foreign := formRequest("/buy/one-click", b.form("item", "tea"))
	foreign.Header.Set("Sec-Fetch-Site", "same-site")
	f(b.do(foreign), http.StatusForbidden)
	if a := b.other().post("/unlink", nil); a.Header().Get("Set-Cookie") != "" {
		t.Error("a form that comes without the cookie replaces it")
	}
}

func TestEverythingIsBounded_VisitorsOrdersAndRefunds(t *testing.T) {
	b := linked(t)
	first, last := b.oneClick(), ""
	for range ordersMax {
		last = b.oneClick()
	}
	b.shows(b.get(first), "We do not know this order")
	for range refundsMax {
		b.post(last+"/refunds", b.form("amount", "1"))
	}
	b.shows(b.post(last+"/refunds", b.form("amount", "1")), "at most 10 refunds")

	all := b.shop.visitors
	if b.other().get("/"); all.recent.Len() != 1 {
		t.Error("a visitor who only looks is kept")
	}
	for n := range visitorsMax {
		all.add(fmt.Sprint(n))
	}
	for n := range idsMax + 1 {
		all.own(all.add("0"), fmt.Sprint(n))
	}
	if len(all.byCookie) != visitorsMax || len(all.byBankID) != idsMax {
		t.Errorf("%d visitors and %d ids are kept", len(all.byCookie), len(all.byBankID))
	}
}

func TestEveryRejectionIsExplained(t *testing.T) {
	notRejections := []journal.Reason{
		journal.ReasonNoAnswer, journal.ReasonCoreUncertain, journal.ReasonCoreDiffers, journal.ReasonRestored, journal.ReasonAccepted,
	}
	shownAsDeclined := []journal.Reason{journal.ReasonAccessEnded, journal.ReasonTOTPLimit}
	for r := journal.ReasonDeclined; !strings.HasPrefix(r.String(), "reason("); r++ {
		if slices.Contains(notRejections, r) || slices.Contains(shownAsDeclined, r) {
			continue
		}
		if english.say("reason-"+r.String())+english.say("refund-"+r.String()) == "" {
			t.Errorf("no text for %s", r)
		}
	}
	b := linked(t)
	b.bank.outcome = flow.Status{Status: "RJCT", Reason: "of-a-newer-bank", Version: 1}
	b.shows(b.get(b.oneClick()+"?lang=zh-CN"), "银行拒绝了这笔付款")
}

func TestChinesePagesWriteYuanAsTheBankDoes(t *testing.T) {
	b := linked(t)
	for _, path := range []string{b.oneClick(), "/"} {
		page := b.get(path + "?lang=zh-CN")
		if b.shows(page, "¥128.00"); strings.Contains(page.Body.String(), "CNY") {
			t.Errorf("%s writes CNY:\n%s", path, page.Body)
		}
	}
}

func TestTextsAreWholeInBothLanguages(t *testing.T) {
	arguments := regexp.MustCompile(`\{\d\}`)
	for name, text := range texts {
		if text.english == "" || text.chinese == "" || !slices.Equal(arguments.FindAllString(text.english, -1), arguments.FindAllString(text.chinese, -1)) {
			t.Errorf("%s: %q", name, text)
		}
	}
	source, err := files.ReadFile("pages.html")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(`\.T "([^"]+)"`).FindAllSubmatch(source, -1) {
		if english.say(string(m[1])) == "" {
			t.Errorf("no text %s", m[1])
		}
	}
}
