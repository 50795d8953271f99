package shop

import (
	"net/http"
	"testing"
	"time"

	"netbank/bench/flow"
)

const (
	anotherWay   = `action="/buy"`
	cancelButton = `/cancel"`
)

// confirmsLamp buys a lamp and confirms at the bank, which accepts the payment. It returns the order's path and the bank's record.
func (b *browser) confirmsLamp() (string, *flow.Status) {
	b.post("/buy", b.form("item", "lamp"))
	key := b.bank.sent[0]
	state := b.bank.payments["id-"+key]
	*state = flow.Status{Status: accepted, Reason: "accepted", Version: 2}
	b.get("/return?error=pending&state=" + key)
	return "/orders/" + key, state
}

func TestBookBy_IsTheSameInARepeat(t *testing.T) {
	b := newBrowser(t)
	want := b.now.Add(bookWithin)
	b.bank.failures = []error{errLost}
	order := b.post("/buy", b.form("item", "lamp")).to()
	*b.now = b.now.Add(time.Minute)
	b.get(order)
	if sent := b.bank.orders; len(sent) != 2 || !sent[0].BookBy.Equal(want) || !sent[1].BookBy.Equal(want) {
		t.Errorf("sent %+v, want bookBy %v twice", sent, want)
	}
}

func TestConfirmedOrder_IsShippedOnlyWhenItIsPaid(t *testing.T) {
	b := newBrowser(t)
	order, state := b.confirmsLamp()
	page := b.get(order)
	b.shows(page, "Confirmed, not paid yet", cancelButton, "!"+anotherWay, "!/refunds")
	if page.Header().Get("Refresh") == "" {
		t.Error("the page does not load again")
	}
	b.shows(b.get("/"), "Confirmed, not paid yet")
	*state = flow.Status{Status: settled, Version: 4}
	b.shows(b.get(order), "your payment has arrived", "!"+cancelButton)
}

func TestConfirmedOrder_CanStillBeDeclined(t *testing.T) {
	b := newBrowser(t)
	order, state := b.confirmsLamp()
	*state = flow.Status{Status: "RJCT", Reason: "declined", Version: 4}
	b.shows(b.get(order), "has declined", anotherWay, "!"+cancelButton)
}

func TestConfirmedOrder_OffersAnotherWayOnlyAfterItIsCancelled(t *testing.T) {
	b := newBrowser(t)
	order, _ := b.confirmsLamp()
	for _, failure := range []error{errBusy, errLost, &flow.Problem{HTTP: http.StatusMethodNotAllowed}} {
		form := b.form()
		b.bank.failures = []error{failure}
		b.shows(b.post(order+"/cancel", form), "may still be charged", "!"+anotherWay)
		b.shows(b.get(order), "Confirmed, not paid yet", "!"+anotherWay)
	}
	b.shows(b.get(b.post(order+"/cancel", b.form()).to()), "We have cancelled", anotherWay, "!"+cancelButton)
}

func TestCancel_LeavesAPaidOrderAndOtherVisitorsOrdersAlone(t *testing.T) {
	b := newBrowser(t)
	order, state := b.confirmsLamp()
	other := b.other()
	other.shows(other.post(order+"/cancel", other.form()), "We do not know this order")
	b.shows(b.get(order), "Confirmed, not paid yet")
	*state = flow.Status{Status: settled, Version: 4}
	b.get(order)
	b.post(order+"/cancel", b.form())
	if state.Status != settled {
		t.Errorf("the shop has asked to cancel a paid order: %+v", state)
	}
}
