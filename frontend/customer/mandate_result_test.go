package customer

import (
	"regexp"
	"strings"
	"testing"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/message"
	"netbank/frontend/web"
	"netbank/session"
)

func withActivation(c *command.CreateMandate) { c.Activation = true }

var returnedCode = regexp.MustCompile(`shop\.example/back[^"]*;code=([\w-]{22})"`)

// activationCode returns the code in the page's way back.
func (p page) activationCode(t *testing.T) string {
	t.Helper()
	found := returnedCode.FindStringSubmatch(p.body)
	if found == nil {
		t.Fatalf("%s leads back without a code:\n%s", p.address, p.body)
	}
	return found[1]
}

func (h *fixture) activate(id journal.MandateID, code string) {
	h.t.Helper()
	h.bank.Must(&journal.Command{Body: &command.Command_ActivateMandate{ActivateMandate: &command.ActivateMandate{
		MandateId: id[:], Partner: 1, CodeDigest: journal.ActivationDigest(code),
	}}})
}

func TestPassedOnLink_NoOtherBrowserIsLedBackAsASuccess(t *testing.T) {
	for _, activation := range []bool{false, true} {
		withMandates(t, func(t *testing.T, h *fixture, _ *browser) {
			id, link := h.mandate(func(c *command.CreateMandate) { c.Activation = activation })
			stranger, consenting, bertAt, annaAgain := h.browser(), h.browser(), h.browser(), h.browser()
			stranger.open(link).want(t, 200, `name="password"`)
			bertAt.enters("bert", password)
			p := consenting.confirmsByMessage(consenting.toCode(link))
			if p.wantNot(t, "error="); activation {
				h.activate(id, p.activationCode(t))
			} else {
				p.wantNot(t, ";code=")
			}
			annaAgain.enters("anna", password) // ends the session that has consented
			for _, v := range []*browser{stranger, bertAt, annaAgain, consenting} {
				for _, step := range []string{"", "/result", "/confirm", "/code", "/wait", "/busy", "/session", "/signed-out"} {
					p := v.open(strings.Replace(link, "?", step+"?", 1))
					if p.wantNot(t, "Your account is linked", "shop.example/back"); strings.Contains(string(p.header.Peek("Refresh")), "shop.example") {
						t.Errorf("%s returns by itself", p.address)
					}
				}
			}
			stranger.open(link).wantNoPaying(t).want(t, 200, h.says("link-elsewhere-title"), nokURI+"?paymentId="+id.String()+"&error=not-completed")
		})
	}
}

func TestActivation_TheSessionGetsItsCodeAfterALostAnswerAtAnotherNodeWithANewKey(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.mandate(withActivation)
		p := v.follow(v.submit(v.toCode(link), "message"))
		_, sent := h.phone.last(t)
		h.bank.before = func(cmd *journal.Command) error {
			if cmd.GetConsentMandate() == nil {
				return nil
			}
			h.bank.Must(cmd)
			return cluster.ErrUnknown
		}
		p = v.follow(v.submit(p, "code", "code", sent))
		h.bank.before = nil
		p.wantNoPaying(t).want(t, 200, h.says("link-return-title"))
		code := p.activationCode(t)
		if refresh := string(p.header.Peek("Refresh")); !strings.HasSuffix(refresh, backURI+"&paymentId="+id.String()+"&code="+code) {
			t.Errorf("the result leads to %q", refresh)
		}

		h.putKey(2)
		h.bank.Skip(2 * session.RenewAfter)
		there := h.another().browser()
		there.cookies = v.cookies
		there.open("/mandates") // renews the cookie
		h.bank.blind = cluster.ErrStale
		if again := there.open(link).activationCode(t); again != code {
			t.Errorf("the code was %s, and is now %s", code, again)
		}
		h.bank.blind = nil
		h.lockPartner(true)
		stopped := there.open(link)
		stopped.want(t, 200, h.says("link-stopped-title"))
		stopped.wantNot(t, code)
		h.lockPartner(false)
		h.activate(id, code)
		if p = there.open(link); p.activationCode(t) != code {
			t.Error("the partner cannot repeat the activation")
		}
		p.want(t, 200, "Your account is linked")

		_, link = h.mandate(withActivation)
		if v.confirmsByMessage(v.choose(v.open(link))).activationCode(t) == code {
			t.Error("two mandates have one code")
		}
	})
}

func TestActivation_TheCustomerSeesAndRevokesWhatAwaitsIt(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.mandate(withActivation)
		v.confirmsByMessage(v.toCode(link))
		v.open("/mandates").want(t, 200, h.says("terms-inactive"), mandatePath(id))
		v.follow(v.submit(v.open(mandatePath(id)), id.String())).want(t, 200, h.says("mandate-revoked-customer"))
		if m := h.nextNotice(); !strings.Contains(m.Text, "You have revoked") {
			t.Errorf("the first notice is %q", m.Text)
		}
		p := v.open(link)
		p.want(t, 200, "error=cancelled")
		p.wantNot(t, ";code=")

		id, link = h.mandate(withActivation)
		h.activate(id, v.confirmsByMessage(v.choose(v.open(link))).activationCode(t))
		if m := h.nextNotice(); !strings.Contains(m.Text, "is now linked") {
			t.Errorf("the notice of the activation is %q", m.Text)
		}

		_, link = h.mandate(withActivation)
		v.confirmsByMessage(v.choose(v.open(link)))
		for range 5 {
			h.bank.Skip(session.IdleLimit / 2)
			v.open("/session")
		}
		v.open(link).wantNoPaying(t).want(t, 200, h.says("link-late-text"), "error=expired")
	})
}

func TestPartner_IsNamedWhereverThePayeeIs(t *testing.T) {
	const payee, partner = "City Water Works", "Pay <Now> 平台"
	for _, language := range []string{"en", "zh-CN"} {
		withMandates(t, func(t *testing.T, h *fixture, v *browser) {
			h.putPartner(partner, &command.Money{Minor: 100_000, Currency: "CNY"})
			v.header["Accept-Language"] = language
			named := func(p page) page {
				t.Helper()
				p.want(t, 200, payee, partner)
				return p
			}
			confirms := func(link string) {
				t.Helper()
				clear(v.cookies)
				named(v.open(link))
				p := named(v.choose(named(v.signIn(link, "anna"))))
				named(v.confirmsByMessage(named(v.open(p.address + "&f=message"))))
				if text, _ := h.phone.last(t); !strings.Contains(text, payee) || !strings.Contains(text, partner) {
					t.Errorf("the message is %q", text)
				}
			}
			_, link := h.pay(func(c *command.CreatePayment) { c.CreditorName = payee })
			confirms(link)
			id, link := h.mandate(func(c *command.CreateMandate) { c.Request.CreditorName = payee })
			confirms(link)
			debit := h.express(id, 100, false)
			refund := h.express(debit.ID, 1, true)
			for _, path := range []string{"/payments", "/payments/" + debit.ID.String(), "/payments/" + refund.ID.String(), "/mandates", mandatePath(id)} {
				named(v.open(path))
			}
		})
	}
}

// The payee's name is the partner's own text. It comes second, so that it cannot explain the first away.
func TestPartner_IsNamedBeforeThePayeeInEveryMessageAndTheLongestFits(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		payee, partner := strings.Repeat("𠮷", 70), strings.Repeat("𠀀", 70)
		most := &journal.Mandate{CreditorName: payee, Currency: "CNY", Terms: journal.Terms{DebitMax: journal.DefaultLimits().AmountMinorMax}}
		most.Limits[journal.PeriodDay].Minor = most.DebitMax
		args := append(termsInShort(web.English, most, partner, account), "Code", "123456", "Amount", amountOf(web.English, most, most.DebitMax),
			"Time", clockLayout, "Bank", strings.Repeat("行", 30))
		for _, l := range []web.Locale{web.English, web.Chinese} {
			for _, key := range []string{"payment", "mandate", "linked", "debited", "revoked-customer", "revoked-partner", "revoked-bank"} {
				text := h.pages.site.Text(l, "text-"+key, args...)
				if at := strings.Index(text, partner); at < 0 || at > strings.Index(text, payee) || len(text) > message.TextMax {
					t.Errorf("%s in %s has %d bytes: %s", key, l, len(text), text)
				}
			}
		}
	})
}
