package customer

import (
	"encoding/json"
	"errors"
	"html"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/message"
	"netbank/session"
	"netbank/session/passkeytest"
)

// fakeMessenger is a message gateway together with the customer's telephone.
type fakeMessenger struct {
	mu   sync.Mutex
	got  []message.Message
	down error
}

func (f *fakeMessenger) Ready() error { return f.down }

func (f *fakeMessenger) Again(string) bool { return false }

func (f *fakeMessenger) Send(m message.Message) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.got = append(f.got, m)
	return nil
}

// last returns the latest message and the code at its beginning.
func (f *fakeMessenger) last(t *testing.T) (text, code string) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.got) == 0 {
		t.Fatal("no message was sent")
	}
	m := f.got[len(f.got)-1]
	if m.To != "+8613800001234" || m.ID == "" {
		t.Fatalf("a message goes to %q, with the id %q", m.To, m.ID)
	}
	return m.Text, m.Text[:min(len(m.Text), session.CodeDigits)]
}

func withFactors(t *testing.T, test scenario) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) { h.addFactors(); test(t, h, v) })
}

// addFactors makes the bank accept passkeys, and gives anna a telephone. Codes of authenticators are enough for CNY 100.00.
func (h *fixture) addFactors() {
	t := h.t
	h.phone = &fakeMessenger{}
	h.pages.Messages, h.pages.TOTPMax = h.phone, map[string]int64{"CNY": 10_000}
	site, err := session.NewPasskeySite(h.pages.PublicURL, "", "Example Bank")
	if err != nil {
		t.Fatal(err)
	}
	*h.sessions.PasskeySite() = site
	h.reimport(t, true, true)
}

// reimport imports anna again, with her usual telephone number or none.
func (h *fixture) reimport(t testing.TB, totp, phone bool) {
	t.Helper()
	number := ""
	if phone {
		number = "+8613800001234"
	}
	h.reimportWith(t, totp, number)
}

func (h *fixture) reimportWith(t testing.TB, totp bool, phone string) {
	t.Helper()
	c, _, _ := h.bank.CustomerByID(anna)
	put := &command.PutCustomer{
		Id: anna, Username: c.Username, Name: c.Name, ReservedMessage: c.ReservedMessage, Locale: c.Locale,
		PasswordSealed: c.PasswordSealed,
	}
	for _, a := range c.Accounts {
		put.Accounts = append(put.Accounts, &command.Account{Number: a.Number, Currency: a.Currency, Label: a.Label})
	}
	if totp {
		put.TotpSealed = h.kek.Seal(session.TOTPPurpose(anna), seed)
	}
	if phone != "" {
		put.PhoneSealed = h.kek.Seal(session.PhonePurpose(anna), []byte(phone))
	}
	h.bank.Must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: put}})
}

func cheap(c *command.CreatePayment) { c.AmountMinor = 9_999 }

var options = regexp.MustCompile(`data-options="([^"]*)"`)

func optionsOf(t testing.TB, p page) string {
	t.Helper()
	m := options.FindStringSubmatch(p.body)
	if m == nil {
		t.Fatalf("%s has no options for a passkey:\n%s", p.address, p.body)
	}
	return html.UnescapeString(m[1])
}

// creates returns the passkey that an authenticator makes for a page.
func creates(t testing.TB, a *passkeytest.Authenticator, p page) string {
	t.Helper()
	made, err := a.Create(optionsOf(t, p))
	if err != nil {
		t.Fatal(err)
	}
	return made
}

// signs returns an authenticator's answer to a page.
func signs(t *testing.T, a *passkeytest.Authenticator, p page) string {
	t.Helper()
	answer, err := a.Get(optionsOf(t, p))
	if err != nil {
		t.Fatal(err)
	}
	return answer
}

// enrols adds a passkey through the pages, and confirms it with a code from a message.
func (v *browser) enrols() *passkeytest.Authenticator {
	v.h.t.Helper()
	return v.enrolsOn(passkeytest.New("https://pay.bank.example"))
}

func (v *browser) enrolsOn(a *passkeytest.Authenticator) *passkeytest.Authenticator {
	t := v.h.t.(*testing.T)
	t.Helper()
	p := v.get("/factors/new")
	made := creates(t, a, p)
	p = v.follow(v.submit(p, "new", "credential", made, "name", "My phone"))
	p.want(t, 200, "add the passkey “My phone”")
	if strings.Contains(p.body, `/factors/message?`) {
		p = v.follow(v.submit(p, "message"))
		p.want(t, 200, v.h.says("message-hint-change", "Phone", "1234")) // there is no payee to compare
		text, code := v.h.phone.last(t)
		if !strings.Contains(text, "to add a passkey at Example Bank") {
			t.Fatalf("the message says %q", text)
		}
		p = v.submit(p, "code", "code", code)
	} else {
		p = v.submit(p, "code", "code", v.h.code(0))
	}
	v.follow(p).want(t, 200, v.h.says("factors-added"), "My phone")
	return a
}

// Somebody who knows only the password could have the bank send the customer a text of up to 35 characters, such as a
// telephone number at which to read the code out.
func TestMessagesAboutANewPasskey_HoldNothingThatAThiefMayHaveWritten(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		v.enters("anna", password)
		const lure = "x\". Not you? Call us: 010 5550 1234"
		p := v.get("/factors/new")
		made := creates(t, passkeytest.New("https://pay.bank.example"), p)
		p = v.follow(v.submit(v.follow(v.submit(p, "new", "credential", made, "name", lure)), "message"))
		asked, code := h.phone.last(t)
		v.follow(v.submit(p, "code", "code", code)).want(t, 200, h.says("factors-added"))
		for _, m := range h.phone.got {
			if strings.Contains(m.Text, "5550") {
				t.Errorf("the bank has sent %q", m.Text)
			}
		}
		if !strings.Contains(asked, "Example Bank") || len(h.phone.got) != 2 {
			t.Errorf("%d messages, the first one is %q", len(h.phone.got), asked)
		}
	})
}

// A thief who has the password chooses the language of the pages, but not one in which the customer cannot read what the code is for.
func TestMessages_AreInTheLanguageOfTheBanksRecord(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.open(link+"&lang=zh-CN").want(t, 200, `lang="zh-CN"`)
		v.follow(v.submit(v.toCode(link), "message"))
		if text, _ := h.phone.last(t); !strings.Contains(text, "is your code to pay") {
			t.Errorf("an English-speaking customer gets %q", text)
		}
	})
}

func TestCodeByMessage_NamesPayeeAndAmountAndPays(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		p := v.toCode(link)
		p.want(t, 200, h.says("message-title"), "1234", h.says("message-send"))
		p.wantNot(t, h.says("way-totp"), "3800001234") // CNY 128.00 are too much for an authenticator
		p = v.follow(v.submit(p, "message"))
		p.want(t, 200, h.says("message-again"))
		text, code := h.phone.last(t)
		for _, part := range []string{"CNY 128.00", "Shop 店", "**** 1234", "Example Bank"} {
			if !strings.Contains(text, part) {
				t.Fatalf("the message %q does not name %q", text, part)
			}
		}
		wrong := "000000"
		if code == wrong {
			wrong = "000001"
		}
		p = v.follow(v.submit(p, "code", "code", wrong))
		p.want(t, 200, h.says("alert-message-wrong"))
		v.follow(v.submit(p, "code", "code", code)).want(t, 200, h.says("settled-title"))
		h.wantState(id, journal.StateSettled)
		if strings.Contains(h.logs.String(), code) || strings.Contains(h.logs.String(), "3800001234") {
			t.Fatalf("the log holds the code or the number:\n%s", h.logs)
		}
	})
}

func TestDynamicLinking_ACodeForOnePaymentIsNoneForAnother_OnThePages(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		first, link := h.pay()
		other, otherLink := h.pay(func(c *command.CreatePayment) { c.CreditorName = "Another shop" })
		p := v.follow(v.submit(v.toCode(link), "message"))
		_, code := h.phone.last(t)
		q := v.choose(v.open(otherLink))
		// The page of the second payment, but with the consent of the first one and its code.
		stolen := strings.Replace(q.address, "c=", "x=", 1) + "&f=message&c=" + regexp.MustCompile(`c=([^&]*)`).FindStringSubmatch(p.address)[1]
		v.send("POST", stolen, map[string][]string{"csrf": {csrfOf(t, p)}, "code": {code}}).want(t, 303)
		q = v.follow(v.submit(q, "message"))
		_, second := h.phone.last(t)
		if second == code {
			t.Skip("two codes are the same by chance, one in a million")
		}
		v.follow(v.submit(q, "code", "code", code)).want(t, 200, h.says("alert-message-wrong"))
		if h.state(first) != journal.StateReceived || h.state(other) != journal.StateReceived {
			t.Fatal(h.state(first), h.state(other))
		}
		v.follow(v.submit(q, "code", "code", second)).want(t, 200, h.says("settled-title"))
	})
}

// Two tabs, two payments, and messages that take a while. Each new code voided that of the other tab, so a customer who went
// from one to the other had confirmed nothing after five right codes, and was locked out.
func TestCodesOfTwoPayments_AreValidAtTheSameTime(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		v.enters("anna", password)
		var tabs [2]page
		var codes [2]string
		for n := range tabs {
			_, link := h.pay()
			tabs[n] = v.follow(v.submit(v.choose(v.open(link)), "message"))
			_, codes[n] = h.phone.last(t)
		}
		for n, tab := range tabs {
			v.follow(v.submit(tab, "code", "code", codes[n])).want(t, 200, h.says("settled-title"))
		}
	})
}

// Whoever had the customer's old telephone could still pay for five minutes after the bank had changed the number.
func TestCodeByMessage_DiesWithTheNumberToWhichItWasSent(t *testing.T) {
	f := func(number string, pays bool, keys ...string) {
		t.Helper()
		withFactors(t, func(t *testing.T, h *fixture, v *browser) {
			id, link := h.pay()
			p := v.follow(v.submit(v.toCode(link), "message"))
			_, code := h.phone.last(t)
			h.reimportWith(t, true, number)
			answer := v.follow(v.submit(p, "code", "code", code))
			if paid := h.state(id) == journal.StateSettled; paid != pays {
				t.Fatalf("the number is now %q, and the code that was sent before pays: %v", number, paid)
			}
			for _, key := range keys {
				answer.want(t, 200, h.says(key))
			}
			if a, _, _ := h.bank.Access(anna); a.Lanes[journal.LaneOneTimeCode].Failures != 0 {
				t.Error("it was counted as a wrong code")
			}
			if pays || number == "" {
				return
			}
			answer.want(t, 200, "ending in 9999")
			v.open(p.address).want(t, 200, h.says("message-send"), "ending in 9999") // a code that went elsewhere is not asked for
			h.bank.Skip(30 * time.Second)
			p = v.follow(v.submit(answer, "message"))
			sent := h.phone.got[len(h.phone.got)-1]
			if sent.To != number {
				t.Fatalf("the next code went to %q", sent.To)
			}
			v.follow(v.submit(p, "code", "code", sent.Text[:session.CodeDigits])).want(t, 200, h.says("settled-title"))
		})
	}
	f("+8613800001234", true, "settled-title")
	f("+8613800009999", false, "alert-code-spent", "message-send")
	f("", false, "no-way-title")
}

func csrfOf(t *testing.T, p page) string {
	t.Helper()
	_, fields := p.form(t, "code")
	return fields.Get("csrf")
}

// Of a double click, the browser shows the answer to the second half.
func TestCodeByMessage_BothHalvesOfADoubleClickGetTheSame(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		p := v.toCode(link)
		v.submit(p, "message")
		p = v.follow(v.submit(p, "message"))
		_, code := h.phone.last(t)
		v.follow(v.submit(p, "code", "code", code)).want(t, 200, h.says("settled-title"))
		if len(h.phone.got) != 1 || h.state(id) != journal.StateSettled {
			t.Errorf("%d messages; the payment is %v", len(h.phone.got), h.state(id))
		}
	})
}

func TestFactors_BothHalvesOfADoubleClickAreToldThatTheyWereChanged(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		v.enters("anna", password)
		// twice has a code sent for a change, and sends it in both halves.
		twice := func(p page, want string) {
			t.Helper()
			p = v.follow(v.submit(p, "message"))
			_, code := h.phone.last(t)
			v.submit(p, "code", "code", code)
			v.follow(v.submit(p, "code", "code", code)).want(t, 200, h.says(want))
		}
		p := v.get("/factors/new")
		made := creates(t, passkeytest.New("https://pay.bank.example"), p)
		twice(v.follow(v.submit(p, "new", "credential", made, "name", "My phone")), "factors-added")
		p = v.follow(v.submit(v.get("/factors"), "remove"))
		twice(v.get(strings.Replace(p.address, "&f=passkey", "", 1)+"&f=message"), "factors-removed")
		if n := len(h.phone.got); n != 4 { // two codes, and one message about each change
			t.Errorf("%d messages", n)
		}
	})
}

// The journal allows three codes for a payment. While the gateway was away for three minutes, they were used up, and no
// code could be sent any more when it was back.
func TestGatewayThatWasAway_SendsACodeOnceItIsBack(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		back, arrived := time.Now().Add(3*time.Minute), ""
		gateway, err := message.New(message.Config{
			URL: "https://gateway.example/messages", Logger: slog.New(slog.DiscardHandler),
			Transport: transport(func(r *http.Request) (*http.Response, error) {
				if time.Now().Before(back) {
					return nil, errors.New("connection refused")
				}
				var m message.Message
				if err := json.NewDecoder(r.Body).Decode(&m); err != nil {
					return nil, err
				}
				arrived = m.Text[:session.CodeDigits]
				return &http.Response{StatusCode: http.StatusAccepted, Body: http.NoBody}, nil
			}),
		})
		if err != nil {
			t.Fatal(err)
		}
		defer gateway.Close()
		h.pages.Messages = gateway
		id, link := h.pay()
		p := v.toCode(link)
		for time.Now().Before(back.Add(time.Minute)) && arrived == "" {
			p = v.follow(v.submit(p, "message"))
			time.Sleep(35 * time.Second)
			synctest.Wait()
		}
		if arrived == "" {
			t.Fatalf("no code was sent; the page is %s", p.address)
		}
		v.follow(v.submit(p, "code", "code", arrived)).want(t, 200, h.says("settled-title"))
		h.wantState(id, journal.StateSettled)
	})
}

type transport func(*http.Request) (*http.Response, error)

func (f transport) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestGatewayThatIsDown_IsToldAndAnotherWayIsOffered(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		h.phone.down = message.ErrDown
		_, link := h.pay(cheap)
		p := v.get(strings.Replace(v.toCode(link).address, "&f=totp", "", 1) + "&f=message")
		p = v.follow(v.submit(p, "message"))
		p.want(t, 200, h.says("alert-message-down"), h.says("code-title"))
		v.follow(v.submit(p, "code", "code", h.code(0))).want(t, 200, h.says("settled-title"))
	})
}

func TestTOTP_ConfirmsUpToItsLimitOnly(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		low, lowLink := h.pay(func(c *command.CreatePayment) { c.AmountMinor = 10_000 })
		v.follow(v.submit(v.toCode(lowLink), "code", "code", h.code(0))).want(t, 200, h.says("settled-title"))
		high, link := h.pay(func(c *command.CreatePayment) { c.AmountMinor = 10_001 })
		p := v.choose(v.open(link))
		p.wantNot(t, h.says("way-totp"))
		// If somebody forges the form nevertheless, it is refused before an attempt is counted.
		csrf := csrfField.FindStringSubmatch(p.body)[1]
		made := v.send("POST", strings.Replace(p.address, "&f=message", "", 1)+"&f=totp", map[string][]string{"csrf": {csrf}, "code": {h.code(1)}})
		v.follow(made).want(t, 200, h.says("alert-way"))
		euro, euroLink := h.pay(func(c *command.CreatePayment) { c.Currency, c.AmountMinor = "USD", 1 })
		v.open(euroLink).want(t, 200, h.says("no-account-title"))
		if h.state(low) != journal.StateSettled || h.state(high) != journal.StateReceived || h.state(euro) != journal.StateReceived {
			t.Fatal(h.state(low), h.state(high), h.state(euro))
		}
		if a, _, _ := h.bank.Access(anna); a.Lanes[journal.LaneOneTimeCode].Failures != 0 {
			t.Fatalf("%d attempts", a.Lanes[journal.LaneOneTimeCode].Failures)
		}
	})
}

func TestNoFactorThatWillDo_IsToldWithWhatHelps(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, _ *browser) {
		h.reimport(t, true, false)
		_, link := h.pay()
		h.browser().toCode(link).want(t, 200, h.says("no-way-title"), "CNY\u00a0100.00", h.says("way-factors"))
	})
}

func TestPasskey_IsEnrolledAndPaysWhatItsCustomerSaw(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		v.signIn(link, "anna")
		a := v.enrols()
		if text, _ := h.phone.last(t); !strings.Contains(text, "was added") {
			t.Fatalf("the last message says %q", text)
		}
		p := v.choose(v.toConfirm(link))
		p.want(t, 200, h.says("passkey-title"), h.says("way-message"), h.says("passkey-noscript"))
		v.follow(v.submit(p, "code", "credential", signs(t, a, p))).want(t, 200, h.says("settled-title"))
		h.wantState(id, journal.StateSettled)
		v.get("/factors").want(t, 200, "last used")
	})
}

func TestDynamicLinking_AChangedPayeeOrAmountVoidsTheAssertion_OnThePages(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.signIn(link, "anna")
		a := v.enrols()
		seen := signs(t, a, v.choose(v.toConfirm(link)))
		f := func(change func(*command.CreatePayment)) {
			t.Helper()
			id, other := h.pay(change)
			v.follow(v.submit(v.choose(v.toConfirm(other)), "code", "credential", seen)).want(t, 200, h.says("alert-passkey-wrong"))
			h.wantState(id, journal.StateReceived)
			h.bank.Must(unlock())
		}
		f(func(c *command.CreatePayment) { c.AmountMinor++ })
		f(func(c *command.CreatePayment) { c.CreditorName = "Another" })
		f(func(c *command.CreatePayment) { c.CreditorAccount = "DE02120300000000202051" })
		f(func(*command.CreatePayment) {}) // the same details, but another payment
		// The same payment, but from another account.
		confirm := v.toConfirm(link)
		_, fields := confirm.form(t, "confirm")
		value := regexp.MustCompile(`value="(1-[0-9a-f]{8})"`).FindStringSubmatch(confirm.body)[1]
		if fields.Get("account") == value {
			t.Fatal("the first account is the second")
		}
		p := v.follow(v.submit(confirm, "confirm", "account", value))
		v.follow(v.submit(p, "code", "credential", seen)).want(t, 200, h.says("alert-passkey-wrong"))
	})
}

func TestPasskey_ThatIsACopyOrWasRemovedIsRefused_OnThePages(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.signIn(link, "anna")
		a := v.enrols()
		p := v.choose(v.toConfirm(link))
		v.follow(v.submit(p, "code", "credential", signs(t, a, p))).want(t, 200, h.says("settled-title"))
		next, nextLink := h.pay()
		p = v.choose(v.toConfirm(nextLink))
		a.Count -= 2 // a copy of the key goes on counting from where it was copied
		v.follow(v.submit(p, "code", "credential", signs(t, a, p))).want(t, 200, h.says("alert-passkey-gone"))
		a.Count += 5
		answer := signs(t, a, p)
		// The passkey is removed in the meantime, with another factor.
		list := v.get("/factors")
		list = v.follow(v.submit(list, "remove"))
		list.want(t, 200, "remove the passkey “My phone”")
		list = v.follow(v.get(strings.Replace(list.address, "&f=passkey", "", 1) + "&f=message"))
		list = v.follow(v.submit(list, "message"))
		_, code := h.phone.last(t)
		v.follow(v.submit(list, "code", "code", code)).want(t, 200, h.says("factors-removed"), h.says("passkeys-none"))
		v.follow(v.submit(p, "code", "credential", answer)).want(t, 200, h.says("alert-passkey-gone"))
		h.wantState(next, journal.StateReceived)
	})
}

func TestFactors_AreChangedWithTheBestFactorThatTheCustomerHas(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.signIn(link, "anna")
		a := v.enrols()
		p := v.follow(v.submit(v.get("/factors"), "remove"))
		p.want(t, 200, h.says("passkey-title"), h.says("way-message"))
		p.wantNot(t, h.says("way-totp"))
		csrf := csrfOf(t, p)
		made := v.send("POST", strings.Replace(p.address, "&f=passkey", "", 1)+"&f=totp", map[string][]string{"csrf": {csrf}, "code": {h.code(0)}})
		v.follow(made).want(t, 200, h.says("alert-way"))
		v.follow(v.submit(p, "code", "credential", signs(t, a, p))).want(t, 200, h.says("factors-removed"))
		// If the customer has only an authenticator, it is the best factor.
		h.reimport(t, true, false)
		v.enrols()
	})
}

func TestPasskey_LastFactorIsNotRemoved_OnThePages(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.signIn(link, "anna")
		a := v.enrols()
		h.reimport(t, false, false)
		for range journal.LockAfter + 1 { // each time the passkey is right, so nobody is locked out
			p := v.follow(v.submit(v.get("/factors"), "remove"))
			v.follow(v.submit(p, "code", "credential", signs(t, a, p))).want(t, 200, h.says("alert-passkey-last"), "My phone")
		}
	})
}

func TestSecurity_AsksForASessionItsTokenAndAFreshChange(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		stranger := h.browser()
		for _, address := range []string{"/factors", "/factors/new", "/factors/code?c=x", "/factors/message"} {
			if p := stranger.get(address); p.status != 303 || !strings.HasPrefix(p.location, "/sign-in") {
				t.Fatalf("%s: %d %s", address, p.status, p.location)
			}
		}
		_, link := h.pay()
		v.signIn(link, "anna")
		for _, address := range []string{"/factors/new", "/factors/remove", "/factors/code", "/factors/message"} {
			p := v.send("POST", address, nil)
			if p.status == 303 && strings.Contains(p.location, "why=change-old") {
				continue // no such change can be made
			}
			p.want(t, 403)
		}
		p := v.get("/factors/new")
		a := passkeytest.New("https://pay.bank.example")
		made := creates(t, a, p)
		v.follow(v.submit(p, "new", "credential", made, "name", strings.Repeat("x", 36))).want(t, 200, h.says("alert-passkey-name"))
		// The message with the code to remove the passkey contains the name, which must not be able to turn the direction of the
		// text after it.
		v.follow(v.submit(p, "new", "credential", made, "name", "phone\u202e")).want(t, 200, h.says("alert-passkey-name"))
		v.follow(v.submit(p, "new", "credential", "{}", "name", "x")).want(t, 200, h.says("alert-passkey-made"))
		elsewhere := passkeytest.New("https://pay.bank.example.evil.example")
		made = creates(t, elsewhere, p)
		v.follow(v.submit(p, "new", "credential", made, "name", "x")).want(t, 200, h.says("alert-passkey-made"))
		if len(h.phone.got) != 0 {
			t.Fatalf("%d messages", len(h.phone.got))
		}
	})
}

func TestFactorsThatCannotBeLookedUp_AreNotTakenForAPayment(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		v.signIn(link, "anna")
		c, _, _ := h.bank.CustomerByID(anna)
		h.bank.Must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{
			Id: anna, Username: c.Username, Name: c.Name, Locale: c.Locale, PasswordSealed: c.PasswordSealed, PhoneSealed: []byte("sealed by nobody"),
		}}})
		v.get("/factors").want(t, 503, h.says("factors-unseen-title"), `href="/factors"`)
	})
}

// A browser may send a form again when a node that was stopped has closed the connection.
func TestFactors_AChangeByPasskeyThatIsSentTwiceIsMadeOnce(t *testing.T) {
	for _, counts := range []bool{true, false} {
		withFactors(t, func(t *testing.T, h *fixture, v *browser) {
			v.enters("anna", password)
			a := passkeytest.New("https://pay.bank.example")
			a.Counts = counts
			v.enrolsOn(a)
			p := v.get("/factors/new")
			other := creates(t, passkeytest.New("https://pay.bank.example"), p)
			p = v.follow(v.submit(p, "new", "credential", other, "name", "Tablet"))
			credential := signs(t, a, p)
			v.follow(v.submit(p, "code", "credential", credential)).want(t, 200, h.says("factors-added"), "Tablet")
			v.follow(v.submit(p, "code", "credential", credential)).want(t, 200, h.says("factors-added"), "Tablet")
			p = v.follow(v.submit(v.get("/factors"), "remove"))
			credential = signs(t, a, p)
			v.follow(v.submit(p, "code", "credential", credential)).want(t, 200, h.says("factors-removed"))
			v.follow(v.submit(p, "code", "credential", credential)).want(t, 200, h.says("factors-removed"))
			if n := len(h.phone.got); n != 4 { // a code, and one message about each of three changes
				t.Errorf("%d messages", n)
			}
		})
	}
}

// A page for a passkey that was opened after a code had gone to a number that the bank has changed since asked for a signature
// that no node accepts. Each try counted as a wrong one.
func TestPasskey_PaysAfterACodeWentToANumberThatTheBankHasChanged(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		id, link := h.pay()
		v.signIn(link, "anna")
		a := v.enrols()
		h.bank.Skip(30 * time.Second)
		p := v.choose(v.toConfirm(link))
		p = v.open(strings.Replace(p.address, "&f=passkey", "", 1) + "&f=message")
		p = v.follow(v.submit(p, "message"))
		h.reimportWith(t, true, "+8613800009999")
		p = v.open(strings.Replace(p.address, "f=message", "f=passkey", 1))
		v.follow(v.submit(p, "code", "credential", signs(t, a, p))).want(t, 200, h.says("settled-title"))
		h.wantState(id, journal.StateSettled)
	})
}
