package customer

import (
	"testing"

	"netbank/internal/waiting/pacing"
)

func TestFairLine_ASessionNeedsNoTurnWhilePasswordsAreTheLimit(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		h.pages.Line, h.bank.line.Pace = true, pacing.Pace{PerSecond: 2}
		_, link := h.pay()
		v.signIn(link, "anna")
		_, link = h.pay()
		v.open(link)
		h.close(true)
		h.crowd(2)
		_, link = h.pay()
		v.open(link).want(t, 200, people+"2") // the core is the limit

		h.bank.line.Passkeys = true
		_, link = h.pay()
		v.open(link).want(t, 200, h.says("confirm-title"))
		epoch := h.epoch()
		v.send("POST", stepOf(link, "sign-in"), map[string][]string{"username": {"anna"}, "password": {password}}).want(t, 303)
		if h.epoch() != epoch {
			t.Error("a password was checked without a turn")
		}
		if with, without := h.pages.Admitted(); with != 1 || without != 1 {
			t.Errorf("%d were counted with a session, and %d without", with, without)
		}
	})
}
