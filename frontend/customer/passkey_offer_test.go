package customer

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"

	"netbank/session"
	"netbank/session/passkeytest"
)

// accepts makes a passkey in the form of a receipt, and returns the next page.
func (v *browser) accepts(t *testing.T, receipt page) page {
	t.Helper()
	made := creates(t, passkeytest.New("https://pay.bank.example"), receipt)
	return v.follow(v.submit(receipt, "new", "credential", made))
}

// paysByTOTP signs in and pays with the authenticator's code.
func (v *browser) paysByTOTP(link string) page {
	return v.follow(v.submit(v.toCode(link), "code", "code", v.h.code(0)))
}

func leaves(p page) bool { return strings.Contains(string(p.header.Peek("Refresh")), "shop.example") }

func TestOffer_AddsAPasskeyWithACodeOfItsOwnAndLeadsBack(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, other *browser) {
		id, link := h.pay()
		v, back := h.browser().claims("1"), "paymentId="+id.String()
		asking := v.follow(v.submit(v.toCode(link), "message"))
		_, paying := h.phone.last(t)
		receipt := v.follow(v.submit(asking, "code", "code", paying))
		receipt.want(t, 200, h.says("offer-passkey"), back)
		if leaves(receipt) {
			t.Error("the receipt leaves while the device asks for a fingerprint")
		}
		h.browser().claims("1").open(link).wantNot(t, h.says("offer-passkey"))

		p := v.accepts(t, receipt)
		p.want(t, 200, `name="code"`, back)
		text, code := h.phone.last(t)
		if !strings.Contains(text, "to add a passkey") {
			t.Fatalf("the message says %q", text)
		}
		if code != paying {
			v.follow(v.submit(p, "code", "code", paying)).want(t, 200, h.says("alert-message-wrong"))
		}
		if p = v.follow(v.submit(p, "code", "code", code)); !leaves(p) {
			t.Error("the customer is not led back to the merchant")
		}
		p.want(t, 200, h.says("settled-title"), h.says("factors-added"), back)
		v.open(link).wantNot(t, h.says("offer-passkey"))

		other.cookies[hostPrefix+paidCookie] = id.String()
		other.enters("bert", password)
		other.get("/factors").wantNot(t, back)
	})
}

func TestOffer_TheAuthenticatorsCodeOfThePaymentAddsNoPasskey(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, _ *browser) {
		h.reimport(t, true, false)
		_, link := h.pay(cheap)
		v := h.browser().claims("1")
		p := v.accepts(t, v.paysByTOTP(link))
		v.follow(v.submit(p, "code", "code", h.code(0))).want(t, 200, h.says("alert-code-used"))
		v.follow(v.submit(p, "code", "code", h.code(1))).want(t, 200, h.says("factors-added"))
	})
}

func TestOffer_AfterAScanLeadsToTheComputerAndNeverToTheMerchant(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, _ *browser) {
		_, link := h.pay(cheap)
		v := h.browser().claims("1")
		receipt := v.paysByTOTP(h.browser().scan(link))
		p := v.accepts(t, receipt)
		p.wantNot(t, "shop.example")
		_, code := h.phone.last(t)
		p = v.follow(v.submit(p, "code", "code", code))
		p.want(t, 200, h.says("factors-added"), h.says("scan-done"))
		p.wantNot(t, "shop.example")
	})
}

func TestOffer_NeedsWebAuthnAndRemembersNotNow(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay(cheap)
		none := func(p page) {
			t.Helper()
			if p.wantNot(t, h.says("offer-passkey")); !leaves(p) {
				t.Errorf("%s stays", p.address)
			}
		}
		none(v.paysByTOTP(link)) // without JavaScript
		none(v.claims("0").open(link))
		none(v.open(v.claims("1").open(link).linkTo(t, h.says("offer-not-now"))))
		none(v.open(link))
	})
}

func TestOffer_EndsWithItsSession(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, _ *browser) {
		_, link := h.pay(cheap)
		v := h.browser().claims("1")
		receipt := v.paysByTOTP(link)
		receipt.want(t, 200, h.says("offer-passkey"))
		after, address := receipt.follows(t)
		if (after - session.IdleLimit).Abs() > session.RenewAfter {
			t.Errorf("the receipt loads again after %v", after)
		}
		h.bank.Skip(after)
		receipt = v.open(address)
		receipt.want(t, 200, h.says("settled-title"), "shop.example")
		receipt.wantNot(t, h.says("offer-passkey"))
	})
}

func TestNewPasskey_HasAHandleWithoutTheCustomersNumber(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		v.enters("anna", password)
		var o struct{ User struct{ ID string } }
		if err := json.Unmarshal([]byte(optionsOf(t, v.get("/factors/new"))), &o); err != nil {
			t.Fatal(err)
		}
		if handle, _ := base64.RawURLEncoding.DecodeString(o.User.ID); len(handle) < 16 || strings.Contains(string(handle), "\x00\x00\x00") {
			t.Errorf("the handle is %x", handle)
		}
	})
}
