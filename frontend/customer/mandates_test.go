package customer

import (
	"html"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"uuid"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/edge"
	"netbank/frontend/web"
)

func withMandates(t *testing.T, test scenario) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) { h.addMandates(); test(t, h, v) })
}

// addMandates adds second factors, and lets the partner have mandates. In the bank's time zone it is about noon, so that no day
// ends during a test.
func (h *fixture) addMandates() {
	h.addFactors()
	h.pages.Location = time.FixedZone("BANK", (12-time.Now().UTC().Hour())*3600)
	h.putPartner("Shop", &command.Money{Minor: 100_000, Currency: "CNY"})
}

func (h *fixture) today() journal.Day { return journal.DayOf(h.bank.Now(), h.pages.offset()) }

// mandate creates a mandate for CNY 200.00 a debit and 500.00 a day, and returns its id and link.
func (h *fixture) mandate(change ...func(*command.CreateMandate)) (journal.MandateID, string) {
	h.t.Helper()
	id := h.bank.NewPaymentID()
	c := &command.CreateMandate{
		Request: &command.CreatePayment{
			PaymentId: id[:], Partner: 1, IdempotencyKey: id[:], RequestHash: id[:], AmountMinor: 20_000, Currency: "CNY",
			CreditorAccount: "DE89370400440532013000",
			CreditorName:    "Shop 店", EndToEndId: "mandate", RedirectUri: backURI, NokRedirectUri: nokURI,
			ExpiresMs: int64(h.bank.Now()) + (15 * time.Minute).Milliseconds(),
		},
		ValidTo: int32(h.today() + 900), Limits: []*command.PeriodicLimit{{Minor: 50_000}}, UtcOffsetS: int32(h.pages.offset()),
	}
	for _, f := range change {
		f(c)
	}
	h.bank.Must(&journal.Command{Body: &command.Command_CreateMandate{CreateMandate: c}})
	return id, "/pay/" + id.String() + "?s=" + h.sessions.LinkMAC(id)
}

func (h *fixture) status(id journal.MandateID) journal.MandateStatus {
	m, _, _ := h.bank.Mandate(id)
	return m.Status
}

// confirmsByMessage asks for a code on the page and enters it.
func (v *browser) confirmsByMessage(p page) page {
	t := v.h.t.(*testing.T)
	t.Helper()
	p = v.follow(v.submit(p, "message"))
	_, code := v.h.phone.last(t)
	return v.follow(v.submit(p, "code", "code", code))
}

// links signs in as anna and consents to a new mandate.
func (v *browser) links(change ...func(*command.CreateMandate)) (journal.MandateID, string) {
	v.h.t.Helper()
	id, link := v.h.mandate(change...)
	clear(v.cookies)
	v.confirmsByMessage(v.toCode(link)).want(v.h.t, 200, "Your account is linked")
	return id, link
}

var (
	mainPart = regexp.MustCompile(`(?s)<title>.*</title>|<main.*</main>`)
	paying   = regexp.MustCompile(`(?i)\b(pay|pays|paying|paid|payments?|amount)\b|付款|支付`)
)

// wantNoPaying fails the test if the page speaks of paying.
func (p page) wantNoPaying(t testing.TB) page {
	t.Helper()
	said := html.UnescapeString(tags.ReplaceAllString(strings.Join(mainPart.FindAllString(p.body, -1), " "), " "))
	said = strings.ReplaceAll(said, "支付平台", "") // the term for a partner
	if word := paying.FindString(said); word != "" || said == "" {
		t.Errorf("%s speaks of %q:\n%s", p.address, word, said)
	}
	return p
}

func TestConsent_ByMessageShowsTheTermsAndLeadsBack(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		// The example of the manual: 1,000.00 a month from 11 November is 666.66 in that month.
		year, _, _ := h.today().Date()
		first, _ := journal.ParseDay(time.Date(year+1, 11, 11, 0, 0, 0, 0, time.UTC).Format(time.DateOnly))
		id, link := h.mandate(func(c *command.CreateMandate) {
			c.ValidFrom = int32(first)
			c.Limits = append(c.Limits, &command.PeriodicLimit{Period: 1, Minor: 70_000}, &command.PeriodicLimit{Period: 2, Minor: 100_000, Calendar: true})
		})
		terms := []string{
			"Shop 店", "CNY\u00a0200.00", "Up to CNY\u00a0500.00", "Up to CNY\u00a0700.00, counted from the first day",
			"Up to CNY\u00a01,000.00 in each calendar month",
			"Up to CNY\u00a0666.66 until " + (first + 19).String(), first.String(), (h.today() + 900).String(),
		}
		p := v.signIn(link, "anna")
		p.want(t, 200, append(terms, h.says("consent-no-password"), h.says("consent-revoke"), "blue heron")...)
		p = v.choose(p)
		p.want(t, 200, append(terms, mask(web.English, account))...)
		p = v.confirmsByMessage(p)
		p.want(t, 200, append(terms, "Your account is linked")...)
		if got, want := string(p.header.Peek("Refresh")), backURI+"&paymentId="+id.String(); !strings.HasSuffix(got, want) {
			t.Errorf("the result leads to %q, want %q", got, want)
		}
		text, _ := h.phone.last(t)
		what := "Through Shop, Shop 店 can then debit up to CNY 200.00 at a time and CNY 500.00 a day from account **** 1234"
		for _, want := range []string{what, "CNY 200.00 at a time", "CNY 500.00 a day"} {
			if !strings.Contains(text, want) || paying.MatchString(text) {
				t.Errorf("the message is %q, want %q and no word of paying", text, want)
			}
		}
		v.open("/mandates").want(t, 200, "CNY\u00a0666.66 of CNY\u00a0666.66 left. After that, up to CNY\u00a01,000.00", first.String())
		m, _, _ := h.bank.Mandate(id)
		if m.Status != journal.MandateInForce || m.Customer != anna || m.DebtorAccount != account || m.Offset != h.pages.offset() || len(h.bank.confirms) != 0 {
			t.Errorf("the mandate is %+v after %d confirmations of payments", m, len(h.bank.confirms))
		}
	})
}

func TestConsent_ByPasskeySignsOneMandateAndOneAccount(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		v.enters("anna", password)
		device := v.enrols()
		id, link := h.mandate()
		other, otherLink := h.mandate(func(c *command.CreateMandate) { c.Limits[0].Minor = 90_000 })
		confirm := v.open(link)
		p := v.choose(confirm)
		signed := signs(t, device, p)
		accounts := regexp.MustCompile(`name="account" value="([^"]+)"`).FindAllStringSubmatch(confirm.body, -1)
		for _, elsewhere := range []page{v.choose(v.open(otherLink)), v.follow(v.submit(confirm, "confirm", "account", accounts[1][1]))} {
			v.follow(v.submit(elsewhere, "code", "credential", signed)).wantNoPaying(t).want(t, 200, "Your passkey was not accepted")
		}
		v.follow(v.submit(p.wantNoPaying(t), "code", "credential", signed)).want(t, 200, "Your account is linked")
		if h.status(id) != journal.MandateInForce || h.status(other) != journal.MandateAwaiting {
			t.Errorf("the mandates are %v and %v", h.status(id), h.status(other))
		}
	})
}

func TestConsent_IsNotGivenWithAnAuthenticatorsCode(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.mandate(func(c *command.CreateMandate) { c.Request.AmountMinor = 100 })
		p := v.toCode(link)
		p.wantNot(t, h.says("way-totp"))
		_, fields := p.form(t, "message")
		fields.Set("code", h.code(0))
		v.follow(v.send("POST", p.address+"&f=totp", fields)).want(t, 200, "you need a passkey or a code by text message")
		h.reimport(t, true, false)
		clear(v.cookies)
		v.toCode(link).wantNoPaying(t).want(t, 200, "an authenticator's code is not enough", `href="/factors"`, nokURI)
		h.reimport(t, false, false)
		clear(v.cookies)
		v.toCode(link).wantNoPaying(t).want(t, 200, "you have set up neither", nokURI)
		if a, _, _ := h.bank.Access(anna); h.status(id) != journal.MandateAwaiting || a.Lanes[journal.LaneOneTimeCode].Failures != 0 {
			t.Errorf("the mandate is %v, and the attempts are %+v", h.status(id), a.Lanes)
		}
	})
}

func TestConsent_NoPageOnTheWaySpeaksOfPaying(t *testing.T) {
	for _, language := range []string{"en", "zh-CN"} {
		withMandates(t, func(t *testing.T, h *fixture, v *browser) {
			v.header["Accept-Language"] = language
			_, link := h.mandate()
			at := func(step string) string { return strings.Replace(link, "?", "/"+step+"?", 1) }
			for _, why := range []string{"", "wrong", "malformed", "address", "sign-in-busy", "cookies", "cancel-unknown"} {
				v.open(link + "&why=" + why).wantNoPaying(t)
			}
			for _, reason := range []gate.Reason{gate.NoLeader, gate.QueueFull, gate.Breaker} {
				v.open(at("busy") + "&reason=" + reason.String()).wantNoPaying(t)
			}
			v.open(at("blocked")).wantNoPaying(t)
			for _, what := range []string{"sign-in", "code"} {
				v.open((&request{place: strings.Split(link, "?")[0], link: link[strings.Index(link, "?"):]}).lockedAt(what,
					time.Now().Add(lockFor))).wantNoPaying(t).want(t, 403)
			}
			confirm := v.signIn(link, "anna").wantNoPaying(t)
			v.open(confirm.address + "&why=consent-old").wantNoPaying(t)
			v.send("POST", at("confirm"), url.Values{"csrf": {"old"}}).wantNoPaying(t).want(t, 403)
			p := v.follow(v.submit(v.choose(confirm).wantNoPaying(t), "message")).wantNoPaying(t)
			for _, why := range factorAlerts {
				if why != "totp-max" && why != "over-limit" {
					v.open(p.address + "&why=" + why).wantNoPaying(t)
				}
			}
			_, code := h.phone.last(t)
			h.bank.before = only[*command.Command_ConsentMandate](cluster.ErrUnknown)
			v.follow(v.submit(p, "code", "code", code)).wantNoPaying(t).want(t, 200, "error=pending")
			h.bank.before = nil
			v.follow(v.submit(p, "code", "code", code)).wantNoPaying(t).wantNot(t, "error=")
			other := h.browser()
			other.enters("bert", password)
			other.open(link).wantNoPaying(t).want(t, 403)

			declined, link := h.mandate()
			v.follow(v.submit(v.open(link), "cancel")).wantNoPaying(t).want(t, 200, "error=cancelled")
			expired, link := h.mandate()
			h.bank.Skip(16 * time.Minute)
			v.open(link).wantNoPaying(t).want(t, 200, "error=expired")
			if h.status(declined) != journal.MandateDeclined || h.status(expired) != journal.MandateExpired {
				t.Errorf("the mandates are %v and %v", h.status(declined), h.status(expired))
			}
		})
	}
}

func TestRevoke_NeedsNoFactorAndNoSeatAndIsConfirmedAfterItsCommit(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := v.links()
		for class := range h.bank.refusals {
			h.bank.refusals[class] = cluster.Refusal{Reason: gate.Breaker, RetryAfter: time.Minute}
		}
		v.open("/mandates").want(t, 200, "Shop 店", "Everyday "+mask(web.English, account), `href="`+mandatePath(id)+`"`, h.says("terms-unused"))
		p := v.open(mandatePath(id))
		for err, alert := range map[error]string{cluster.ErrUnknown: "alert-revoke-unknown", cluster.ErrOverloaded: "alert-revoke-later"} {
			h.bank.before = func(*journal.Command) error { return err }
			failed := v.follow(v.submit(p, id.String()))
			failed.want(t, 200, h.says(alert), h.says("mandate-revoke"))
			failed.wantNot(t, h.says("mandate-revoked-customer"))
		}
		h.bank.before = nil
		v.submit(p, id.String(), "csrf", "").want(t, 403)
		if h.status(id) != journal.MandateInForce {
			t.Fatalf("the mandate is %v", h.status(id))
		}
		for range 2 { // a double click
			v.follow(v.submit(p, id.String())).want(t, 200, h.says("mandate-revoked-customer"))
		}
		if h.status(id) != journal.MandateRevoked {
			t.Errorf("the mandate is %v", h.status(id))
		}
		v.open("/mandates").want(t, 200, h.says("mandates-none"))
		v.open(link).want(t, 200, h.says("link-ended-title"))
	})
}

// express makes a debit or a refund, which the core approves if the journal grants it.
func (h *fixture) express(parent journal.PaymentID, minor int64, refund bool) journal.Payment {
	h.t.Helper()
	result, err := h.bank.Express(cluster.ExpressRequest{
		Partner: 1, Parent: parent, Refund: refund, Key: []byte(uuid.New().String()), Amount: journal.Money{Minor: minor, Currency: "CNY"},
		EndToEndID: "order-2", Remittance: "green tea",
	})
	if err != nil || result.Refusal != nil || result.Verdict != journal.Done {
		h.t.Fatal(result.Verdict, result.Refusal, err)
	}
	time.Sleep(time.Millisecond) // so that the next one is newer
	return result.Payment
}

func (h *fixture) revoke(id journal.MandateID, by *command.RevokeMandate) {
	h.t.Helper()
	by.MandateId = id[:]
	h.bank.Must(&journal.Command{Body: &command.Command_RevokeMandate{RevokeMandate: by}})
}

func TestMyMandates_ShowWhatIsLeftAndOnlyToTheirOwner(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := v.links(func(c *command.CreateMandate) {
			c.Limits = append(c.Limits, &command.PeriodicLimit{Period: 1, Minor: 70_000})
		})
		debit := h.express(id, 12_800, false)
		left := []string{
			"Today: CNY\u00a0372.00 of CNY\u00a0500.00 left", (h.today() + 6).String() + ": CNY\u00a0572.00 of CNY\u00a0700.00 left",
			h.pages.clock(&request{}, debit.Granted),
		}
		v.open("/mandates").want(t, 200, append(left, (h.today()+900).String())...)
		h.browser().open(link).wantNot(t, left[0], left[1], mask(web.English, account)) // the merchant has the link too

		other := h.browser()
		other.enters("bert", password)
		other.open("/mandates").want(t, 200, h.says("mandates-none"))
		other.open(mandatePath(id)).want(t, 404, h.says("mandate-not-yours-title"))
		_, fields := other.open("/session").form(t, "sign-out")
		other.follow(other.send("POST", mandatePath(id), fields)).want(t, 404)
		v.open("/mandates/x").want(t, 404)
		v.open("/payments/"+id.String()).want(t, 404)

		h.bank.blind = cluster.ErrStale
		v.open("/mandates").want(t, 200, h.says("as-last-seen"), left[0])
		h.bank.blind = cluster.ErrUnavailable
		v.open("/mandates").want(t, 503, h.says("mandates-unseen-title"))
		h.bank.blind = nil
		h.revoke(id, &command.RevokeMandate{Partner: 1})
		v.open(mandatePath(id)).want(t, 200, h.says("mandate-revoked-partner"))
	})
}

func TestConsent_ACustomerWithTooManyMandatesIsToldBeforeACodeIsSent(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		v.enters("anna", password)
		device := v.enrols()
		_, late := h.mandate()
		waiting := v.choose(v.open(late))
		for range journal.DefaultLimits().MandatesOfOne {
			_, link := h.mandate()
			p := v.choose(v.open(link))
			v.submit(p, "code", "credential", signs(t, device, p))
		}
		v.open(late).wantNoPaying(t).want(t, 200, h.says("mandates-full-text", "Max", "50"), `href="/mandates"`)
		v.follow(v.submit(waiting, "code", "credential", signs(t, device, waiting))).want(t, 200, h.says("mandates-full-title"))
	})
}

func TestRevoke_ACustomerCanSignInWhileTheGateAndTheLineAreClosed(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		id, _ := h.browser().links()
		h.pages.Line, h.pages.revokers = true, edge.NewRates(time.Hour, 1, 1)
		h.close(true)
		h.bank.refusals[gate.SignIn] = cluster.Refusal{Reason: gate.Plan, RetryAfter: time.Minute}
		v.open("/sign-in").want(t, 200, h.says("line-title"), `href="`+signInForMandates+`"`)
		signIn := func(v *browser) page {
			return v.follow(v.submit(v.open("/mandates"), "sign-in", "username", "anna", "password", password))
		}
		signIn(v).want(t, 200, mandatePath(id))
		v.follow(v.submit(v.open(mandatePath(id)), id.String())).want(t, 200, h.says("mandate-revoked-customer"))
		_, link := h.pay()
		v.open(link).want(t, 200, h.says("line-title")) // it is no way past the line
		_, link = h.mandate()
		v.open(link).wantNoPaying(t).want(t, 200, h.says("line-title"))
		signIn(h.browser()).want(t, 200, h.says("alert-away")) // and it is bounded
	})
}

func TestMyPayments_MarkDebitsAndShowRefundsAsMoneyBack(t *testing.T) {
	withMandates(t, func(t *testing.T, h *fixture, v *browser) {
		id, _ := v.links()
		v.open("/payments").want(t, 200, h.says("payments-none"))
		debit := h.express(id, 12_800, false)
		refund := h.express(debit.ID, 2_800, true)
		p := v.open("/payments")
		rows := strings.Split(p.body[strings.Index(p.body, `class="list"`):], "<li>")
		if len(rows) != 3 {
			t.Fatalf("%d rows:\n%s", len(rows)-1, p.body)
		}
		page{status: 200, body: rows[1]}.want(t, 200, "+CNY\u00a028.00", ">Refunded<", h.says("kind-refund"))
		page{status: 200, body: rows[2]}.want(t, 200, ">CNY\u00a0128.00", ">Charged<", h.says("kind-debit"))
		v.open("/payments/"+debit.ID.String()).want(t, 200, h.says("settled-by-mandate"), mandatePath(id), "green tea", "CNY\u00a028.00, refunded")
		p = v.open("/payments/" + refund.ID.String())
		p.want(t, 200, h.says("refund/settled-text"), "/payments/"+debit.ID.String(), mask(web.English, account))
		p.wantNot(t, "charged")
		for _, state := range []journal.State{journal.StateAuthorised, journal.StateInDoubt, journal.StateRejected} {
			h.bank.lies = func(p *journal.Payment) { p.State = state }
			v.open("/payments/"+refund.ID.String()).wantNot(t, "charged", "pay again", h.says("refund/settled-text"))
		}
		h.bank.lies = func(p *journal.Payment) { p.Receipt, p.Remittance = true, "" }
		v.open("/payments/"+debit.ID.String()).want(t, 200, "order-2", "CNY\u00a0128.00", mask(web.English, account))
		h.bank.lies = nil

		// Support gets the same words.
		for id, want := range map[journal.PaymentID]string{
			id: "mandate/settled-text", refund.ID: "refund/settled-text", h.express(id, 20_001, false).ID: "rejected-mandate-limit",
		} {
			if e, _, err := h.pages.Why(id.String()); err != nil || !slices.Contains(e.Tell["en"], h.says(want)) {
				t.Errorf("support is to tell %q, want %s; %v", e.Tell["en"], want, err)
			}
		}
	})
}
