package customer

import (
	"strings"
	"testing"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/web"
	"netbank/internal/banktest/nodetest"
)

// block blocks anna's online access, or ends the block.
func (h *fixture) block(on bool) {
	h.t.Helper()
	h.bank.Must(&journal.Command{Body: &command.Command_BlockCustomer{BlockCustomer: &command.BlockCustomer{
		Customer: anna, On: on, Reason: "password stolen", Operator: "li",
	}}})
}

// The bank has found out that a partner cheats. Its links are in customers' mail, and were good for a day.
func TestPartnerLockedOut_NobodyPaysItAndNoPageLeadsToIt(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, paid := h.pay()
		receipt := v.follow(v.pay(paid, "anna"))
		receipt.want(t, 200, backURI)
		id, link := h.pay()
		code := v.choose(v.open(link))
		h.bank.Must(&journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{
			Id: 1, Name: "Shop", RedirectUris: []string{"https://shop.example/"},
		}}})
		for _, p := range []page{v.submit(code, "code", "code", h.code(1)), v.open(link), h.browser().get(link)} {
			p.want(t, 403, h.says("merchant-out-title"), h.says("home-go"))
			p.wantNot(t, backURI, nokURI)
		}
		h.wantState(id, journal.StateReceived)
		p := v.get(receipt.address)
		p.want(t, 200, h.says("settled-title"))
		if p.wantNot(t, backURI); p.header.Peek("Refresh") != nil && strings.Contains(string(p.header.Peek("Refresh")), "shop.example") {
			t.Errorf("the page goes on to %s", p.header.Peek("Refresh"))
		}
	})
}

func TestBlocked_OnlyTheRightPasswordIsToldSo(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		h.block(true)
		for _, l := range []web.Locale{web.English, web.Chinese} {
			v := h.browser()
			v.header["Accept-Language"] = string(l)
			blocked := v.follow(v.submit(v.open(link), "sign-in", "username", "anna", "password", password))
			blocked.want(t, 403, h.pages.site.Text(l, "blocked-title"), h.pages.site.Text(l, "blocked-text"), `class="go" href="`+nokURI)
			v.follow(v.submit(v.open("/sign-in"), "sign-in", "username", "anna", "password", password)).
				want(t, 403, h.pages.site.Text(l, "blocked-title"), `href="/"`)

			e := h.why(shownReference.FindStringSubmatch(blocked.body)[1])
			if e.Code != "blocked" || e.Told[string(l)][1] != h.pages.site.Text(l, "blocked-text") {
				t.Errorf("support is told %+v", e)
			}
		}
		for range journal.LockAfter + 1 { // then both are locked
			var said []string
			for _, name := range []string{"anna", "bert"} {
				answer := v.submit(v.open(link), "sign-in", "username", name, "password", "not the password")
				address, _, _ := strings.Cut(answer.location, "&until=") // the attempts are a moment apart
				said = append(said, address)
				v.follow(answer).wantNot(t, h.says("blocked-title"))
			}
			if said[0] != said[1] {
				t.Errorf("a wrong password leads to %s if the customer is blocked, otherwise to %s", said[0], said[1])
			}
		}
	})
}

func TestOutMeansOut_BlockedBetweenSignInAndConfirmation(t *testing.T) {
	f := func(name string, block func(h *fixture), confirms int) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			id, link := h.pay()
			code := v.toCode(link)
			block(h)
			v.follow(v.submit(code, "code", "code", h.code(0))).want(t, 403, h.says("blocked-title"), "128.00")
			if h.state(id) != journal.StateReceived || len(h.bank.confirms) != confirms {
				t.Errorf("%s: %s after %d confirmations", name, h.state(id), len(h.bank.confirms))
			}
			for _, address := range []string{"/payments", "/security", "/factors", "/session"} {
				v.open(address).want(t, 403, h.says("blocked-title"))
			}
			v.open(link).want(t, 200, `name="password"`) // perhaps somebody else wants to sign in
			h.block(false)
			v.open("/payments").want(t, 200, h.says("alert-session-over"))
			v.signIn(link, "anna").want(t, 200, "blue heron")
		})
	}
	f("before the code", func(h *fixture) { h.block(true) }, 0)
	f("between the code and the commit", func(h *fixture) {
		h.bank.beforeConfirm = func(cluster.Confirmation) { h.block(true) }
	}, 1)
}

func TestBlocked_PaymentThatWasConfirmedBeforeShowsItsResult(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		answer := h.holdDebit()
		confirmed := v.pay(link, "anna")
		h.block(true)
		v.follow(confirmed).want(t, 200, h.says("processing-title"))
		answer(nodetest.Approve)
		v.open(stepOf(link, "blocked")).want(t, 200, h.says("settled-title"))
	})
}
