package customer

import (
	"slices"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

type counted struct {
	partner journal.PartnerID
	refusal journal.Refusal
	payment journal.PaymentID
}

func TestARefusedPaymentIsCountedOnceWithItsID(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		f := func(want ...counted) {
			t.Helper()
			if !slices.Equal(h.bank.counted, want) {
				t.Errorf("%v; want %v", h.bank.counted, want)
			}
			h.bank.counted = nil
		}
		form, without := v.open(link), v.open("/sign-in")
		f()
		h.bank.refusals[gate.SignIn] = cluster.Refusal{Reason: gate.TooLate, RetryAfter: time.Second}
		v.follow(v.submit(form, "sign-in", "username", "anna", "password", password))
		f(counted{1, journal.RefusedBusy, id})
		v.follow(v.submit(without, "sign-in", "username", "anna", "password", password))
		f()
		h.bank.refusals[gate.SignIn] = cluster.Refusal{Reason: gate.Plan, RetryAfter: time.Minute}
		v.open(link)
		f(counted{1, journal.RefusedClosed, id})

		h.pages.countInStatistics(&request{link: link, payment: journal.Payment{ID: id, Partner: 1, State: journal.StateReceived}}, CodeAddress)
		f() // anybody can send wrong passwords

		h.browser().fail("GET", link, fasthttp.StatusServiceUnavailable)
		f(counted{1, journal.RefusedBusy, id})
		h.bank.blind = cluster.ErrUnavailable
		v.get(link)
		f(counted{0, journal.RefusedUnavailable, id})
	})
}

func TestBankWithoutOptionalMethods_ShowsAndRefusesPayments(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		h.pages.Bank, h.pages.caching = struct{ Bank }{h.bank}, nil
		_, link := h.pay()
		v.open(link).want(t, 200, "Shop 店")
		h.bank.refusals[gate.SignIn] = cluster.Refusal{Reason: gate.Plan, RetryAfter: time.Minute}
		v.open(link).want(t, 503, h.says("unavailable-title"))
	})
}
