package customer

import (
	"strings"
	"testing"

	"netbank/cluster/journal"
	"netbank/internal/waiting/pacing"
)

// claims sets the cookie with which the pages' script says whether the browser has WebAuthn.
func (v *browser) claims(webAuthn string) *browser {
	v.cookies["__Host-netbank-webauthn"] = webAuthn
	return v
}

func TestWithoutWebAuthn_TheNextFactorLeadsAndNoPageOffersAPasskey(t *testing.T) {
	f := func(claim, agent string) {
		t.Helper()
		withOwner(t, func(t *testing.T, h *fixture, o owner) {
			o.claims(claim).header["User-Agent"] = agent
			none := func(p page) page {
				t.Helper()
				p.wantNot(t, "data-passkey", `class="alert`, h.says("way-passkey"), "/factors/new")
				return p
			}
			for _, address := range []string{"/sign-in", "/reset", "/freeze"} {
				none(o.open(address))
			}
			_, link := h.pay(cheap)
			none(o.open(link)).want(t, 200, `name="password"`) // although the device is known
			p := none(o.toCode(link))
			none(o.open(p.address+"&f=passkey")).want(t, 200, h.says("code-title"))
			none(o.follow(o.submit(p, "code", "code", h.code(0)))).want(t, 200, h.says("settled-title"))
			_, link = h.pay()
			none(o.choose(o.open(link))).want(t, 200, h.says("message-send"))
			none(o.open("/factors/new")).want(t, 200, h.says("passkeys-elsewhere"))

			h.pages.Line, h.bank.line.Pace, h.bank.line.Passkeys = true, pacing.Pace{PerSecond: 2}, true
			h.close(true)
			h.crowd(2)
			_, link = h.pay()
			away := h.browser().claims(claim)
			away.header["User-Agent"] = agent
			p = away.open(link + "&way=passkey")
			p.want(t, 200, people+"2")
			p.wantNot(t, h.says("line-passkey"))
		})
	}
	f("0", "Mozilla/5.0 (Linux; Android 14; wv)")
	f("1", "Mozilla/5.0 (iPhone) Mobile/15E148 MicroMessenger/8.0.49(0x18003137) NetType/WIFI")
	f("", "Mozilla/5.0 (iPhone) AliApp(AP/10.2.59.2500) AlipayClient/10.2.59.2500")
}

func TestWithoutWebAuthn_NoWeakerFactorBecomesEnough(t *testing.T) {
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		h.reimport(t, true, false)
		id, link := h.pay() // too much for the authenticator
		payment := o.toCode(link + "&way=password")
		asked := o.get("/factors/new")
		made := creates(t, o.key, asked)
		adding := o.follow(o.submit(asked, "new", "credential", made, "name", "Another"))
		removing := o.follow(o.submit(o.get("/factors"), "remove"))
		o.claims("0")
		for _, p := range []page{payment, adding, removing} {
			shown := o.open(p.address + "&f=totp")
			shown.want(t, 200, h.says("no-way-browser"), h.says("open-in-browser"))
			shown.wantNot(t, `name="code"`, h.says("way-factors"))
			action, fields := p.form(t, "code")
			fields.Set("code", h.code(0))
			if answer := o.send("POST", strings.Replace(action, "f=passkey", "f=totp", 1), fields); !strings.Contains(answer.location, "why=way") {
				t.Errorf("the authenticator's code at %s leads to %s", p.address, answer.location)
			}
		}
		if c, _, _ := h.bank.CustomerByID(anna); h.state(id) != journal.StateReceived || len(c.Passkeys) != 1 {
			t.Errorf("the payment is %v, and there are %d passkeys", h.state(id), len(c.Passkeys))
		}
	})
}
