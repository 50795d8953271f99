package customer

import (
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/internal/banktest/nodetest"
	"netbank/session"
)

// withTOTPMax runs a test in which codes of authenticators are enough for CNY 1,000.00 a day, which is the default.
func withTOTPMax(t *testing.T, test scenario) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		h.pages.TOTPMax = map[string]int64{"CNY": 100_000, "USD": 3_000}
		test(t, h, v)
	})
}

func of(minor int64) func(*command.CreatePayment) {
	return func(c *command.CreatePayment) { c.AmountMinor = minor }
}

// codeFor sends an authenticator's code for what a page asks to confirm, even if the page does not offer this.
func (v *browser) codeFor(p page) page {
	v.h.t.Helper()
	address := regexp.MustCompile(`&(f|why)=[^&]*`).ReplaceAllString(p.address, "") + "&f=totp"
	csrf := csrfField.FindStringSubmatch(p.body)
	if csrf == nil {
		v.h.t.Fatalf("%s has no form:\n%s", p.address, p.body)
	}
	return v.follow(v.send("POST", address, url.Values{"csrf": {csrf[1]}, "code": {v.h.code(0)}}))
}

// Many small payments together are a large one.
func TestTOTPMax_HoldsForADay(t *testing.T) {
	withTOTPMax(t, func(t *testing.T, h *fixture, v *browser) {
		var total int64
		for range 10 {
			id, link := h.pay(of(99_900))
			v := h.browser()
			v.codeFor(v.toCode(link))
			if h.state(id) == journal.StateSettled {
				total += 99_900
			}
			h.bank.Skip(session.CodeStep)
		}
		if total != 99_900 {
			t.Errorf("CNY %d.%02d were paid within five minutes with authenticators' codes alone; --totp-max is CNY 1000.00", total/100, total%100)
		}
		if a, _, _ := h.bank.Access(anna); a.Lanes[journal.LaneOneTimeCode].Failures != 0 {
			t.Errorf("%d right codes are counted as wrong ones", a.Lanes[journal.LaneOneTimeCode].Failures)
		}
		h.bank.Skip(23 * time.Hour)
		_, link := h.pay(of(99_900), func(c *command.CreatePayment) { c.ExpiresMs = int64(h.bank.Now()) + (2 * time.Hour).Milliseconds() })
		h.browser().toCode(link).want(t, 200, h.says("message-title"))
		h.bank.Skip(time.Hour)
		v.codeFor(v.toCode(link)).want(t, 200, h.says("settled-title"))
	})
}

func TestTOTPMax_ThePageOffersWhatStillWillDo(t *testing.T) {
	withTOTPMax(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay(of(60_000))
		other, otherLink := h.pay(of(60_000))
		p := v.toCode(link)
		p.want(t, 200, h.says("code-title"), h.says("way-message"))
		seen := v.choose(v.open(otherLink))
		seen.want(t, 200, h.says("code-title"))
		v.codeFor(p).want(t, 200, h.says("settled-title"))
		h.bank.Skip(session.CodeStep)
		// The page of the other payment was opened earlier. The journal refuses it, and the next page offers another way.
		p = v.follow(v.submit(seen, "code", "code", h.code(0)))
		p.want(t, 200, h.says("alert-totp-max"), h.says("message-title"))
		p.wantNot(t, h.says("way-totp"))
		p = v.follow(v.submit(p, "message"))
		_, code := h.phone.last(t)
		v.follow(v.submit(p, "code", "code", code)).want(t, 200, h.says("settled-title"))
		if h.state(id) != journal.StateSettled || h.state(other) != journal.StateSettled {
			t.Fatal(h.state(id), h.state(other))
		}
		// Payments confirmed by message do not use up the day's sum.
		_, link = h.pay(of(40_000))
		v.choose(v.open(link)).want(t, 200, h.says("code-title"))
		_, link = h.pay(of(40_001))
		p = v.choose(v.open(link))
		p.want(t, 200, h.says("message-title"))
		p.wantNot(t, h.says("way-totp"))
	})
}

func TestTOTPMax_WhoHasOnlyAnAuthenticatorIsToldWhatIsLeftAndWhatHelps(t *testing.T) {
	withTOTPMax(t, func(t *testing.T, h *fixture, v *browser) {
		h.reimport(t, true, false)
		_, link := h.pay(of(88_000))
		v.codeFor(v.toCode(link)).want(t, 200, h.says("settled-title"))
		_, link = h.pay(of(12_001))
		p := v.choose(v.open(link))
		p.want(t, 200, h.says("no-way-left", "Limit", "CNY\u00a01,000.00", "Left", "CNY\u00a0120.00"), h.says("no-way-passkey"), h.says("way-factors"))
		v.get(strings.Replace(p.address, "&c=", "&lang=zh-CN&c=", 1)).want(t, 200, "目前剩余 ¥120.00")
		*h.sessions.PasskeySite() = session.PasskeySite{}
		p = v.get(strings.Replace(p.address, "&c=", "&lang=en&c=", 1))
		p.want(t, 200, h.says("no-way-call"))
		p.wantNot(t, h.says("way-factors"))
	})
}

func TestTOTPMax_WhatTheCoreDeclinesIsGivenBack(t *testing.T) {
	withTOTPMax(t, func(t *testing.T, h *fixture, v *browser) {
		h.debits(nodetest.Decline("51"))
		_, link := h.pay(of(99_900))
		v.codeFor(v.toCode(link)).want(t, 200, h.says("rejected-title"))
		h.debits(nodetest.Approve)
		h.bank.Skip(session.CodeStep)
		_, link = h.pay(of(99_900))
		v.codeFor(v.choose(v.open(link))).want(t, 200, h.says("settled-title"))
	})
}

// A payment that an authenticator may not confirm any more can be tried at will. That must not clear the count of wrong
// codes.
func TestTOTPMax_IsNoWayToGuessTheCodesOfMessages(t *testing.T) {
	withTOTPMax(t, func(t *testing.T, h *fixture, v *browser) {
		_, small := h.pay(of(5_000))
		v.codeFor(v.toCode(small)).want(t, 200, h.says("settled-title"))
		h.bank.Skip(session.CodeStep)
		_, link := h.pay(of(100_000))
		over := v.choose(v.open(link))
		_, link = h.pay(of(500_000))
		p := v.choose(v.open(link))
		p = v.follow(v.submit(p, "message"))
		for range journal.LockAfter - 1 {
			v.follow(v.submit(p, "code", "code", h.wrongCode())).want(t, 200, h.says("alert-message-wrong"))
			v.codeFor(over).want(t, 200, h.says("alert-totp-max"))
		}
		v.follow(v.submit(p, "code", "code", h.wrongCode())).want(t, 403, h.says("locked-title"))
	})
}

// The bank may take the authenticator away while the page that asks for its code is open.
func TestAuthenticatorThatIsGone_IsNotTakenForOneWhoseLimitIsReached(t *testing.T) {
	withTOTPMax(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		p := v.toCode(link)
		h.reimport(t, false, true)
		v.follow(v.submit(p, "code", "code", h.code(0))).want(t, 200, h.says("alert-way"), h.says("message-title"))
		h.wantState(id, journal.StateReceived)
	})
}
