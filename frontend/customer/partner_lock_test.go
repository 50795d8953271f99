package customer

import (
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/web"
)

func (h *fixture) lockPartner(on bool) {
	h.t.Helper()
	lock := &command.LockPartner{Partner: 1, On: on, Reason: "fraud", Operator: "li"}
	h.bank.Must(&journal.Command{Body: &command.Command_LockPartner{LockPartner: lock}})
}

func TestPartnerLock_WhyDoesNotSayThatThePaymentCanBeConfirmed(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		id, _ := h.pay()
		h.lockPartner(true)
		if tell := h.why(id.String()).Tell["en"]; tell[0] != h.pages.site.Text(web.English, "merchant-out-title") {
			t.Errorf("support is to say %q", tell)
		}
	})
}

// unawareBank is a node that has not heard of a lock yet.
type unawareBank struct{ Bank }

func (unawareBank) LockedOut(journal.PartnerID) bool { return false }

func TestPartnerLock_AConfirmationAtANodeThatHasNotHeardOfItIsToldSo(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		h.pages.Bank = unawareBank{h.pages.Bank}
		id, link := h.pay()
		code := v.choose(v.signIn(link, "anna"))
		h.lockPartner(true)
		p := v.submit(code, "code", "code", h.code(1))
		p.want(t, 403, h.says("merchant-out-title"))
		if p.wantNot(t, backURI, nokURI); h.state(id) != journal.StateReceived {
			t.Errorf("the payment is %v", h.state(id))
		}
		h.lockPartner(false)
		v.follow(v.submit(code, "code", "code", h.code(1))).want(t, 200, h.says("settled-title"))
	})
}
