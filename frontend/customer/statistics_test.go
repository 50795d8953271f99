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

type countingBank struct {
	*fakeBank
	all []counted
}

func (b *countingBank) CountRefusal(partner journal.PartnerID, _ journal.Kind, refusal journal.Refusal, payment journal.PaymentID) {
	b.all = append(b.all, counted{partner, refusal, payment})
}

func TestARefusedPaymentIsCountedOnceWithItsID(t *testing.T) {
	h := newFixture(t)
	bank := &countingBank{fakeBank: h.bank}
	h.pages.Bank = bank
	id, link := h.pay()
	f := func(want ...counted) {
		t.Helper()
		if !slices.Equal(bank.all, want) {
			t.Errorf("%v; want %v", bank.all, want)
		}
		bank.all = nil
	}
	v := h.browser()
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

	var ctx fasthttp.RequestCtx
	ctx.Init(&fasthttp.Request{}, nil, nil)
	ctx.Request.SetRequestURI(link)
	h.pages.Fail(&ctx, fasthttp.StatusServiceUnavailable)
	f(counted{1, journal.RefusedBusy, id})
	h.bank.blind = cluster.ErrUnavailable
	v.get(link)
	f(counted{0, journal.RefusedUnavailable, id})
}
