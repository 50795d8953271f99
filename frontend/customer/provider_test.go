package customer

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/internal/lab/provider"
	"netbank/internal/oidc"
	"netbank/session"
)

const (
	issuer           = "https://id.bank.example"
	providerPassword = "the app's password"
	carl             = 9 // at the provider, like anna; bert keeps his password
)

// identity is the simulated provider of a fixture.
type identity struct {
	*provider.Provider
	h         *fixture
	exchanges atomic.Int64
	delay     time.Duration // of an exchange
	edit      func(claims map[string]json.RawMessage)
}

func (i *identity) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == provider.TokenPath {
		i.exchanges.Add(1)
		time.Sleep(i.delay)
	}
	w := httptest.NewRecorder()
	i.ServeHTTP(w, r.Clone(r.Context()))
	return w.Result(), nil
}

// addProvider gives the bank a provider, and moves anna and carl there.
func (h *fixture) addProvider() *identity {
	users := map[string]uint64{"anna": anna, "bert": bert, "carl": carl, "stranger": 1 << 60}
	i := &identity{h: h}
	i.Provider = provider.New(provider.Config{
		Issuer: issuer, ClientID: "netbank", ClientSecret: "secret", Claim: "customer_id", KeepsFirst: true,
		ReturnURL: h.pages.PublicURL + oidc.ReturnPath, SignedOutURL: h.pages.PublicURL + oidc.SignedOutPath,
		Authenticate: func(username, password string) (uint64, bool) { return users[username], password == providerPassword },
		EditClaims: func(claims map[string]json.RawMessage) {
			if i.edit != nil {
				i.edit(claims)
			}
		},
	})
	h.put(carl, "carl", "6222020000007777")
	h.moveToProvider(anna)
	h.moveToProvider(carl)
	i.serve(h)
	return i
}

// serve connects a node's pages to the provider.
func (i *identity) serve(h *fixture) *fixture {
	h.pages.Provider = oidc.New(oidc.Config{
		Issuer: issuer, ClientID: "netbank", Secret: func() string { return "secret" }, Claim: "customer_id", PublicURL: h.pages.PublicURL, Transport: i,
	})
	h.pages.Provider.Probe(context.Background())
	i.exchanges.Store(0) // the probe has tried the secret
	var err error
	if h.handler, err = h.pages.Handler(); err != nil {
		h.t.Fatal(err)
	}
	return h
}

func (i *identity) setDown(down bool) {
	i.SetDown(down)
	for range 5 {
		if i.h.pages.Provider.Up() != down {
			return
		}
		i.h.pages.Provider.Probe(context.Background())
	}
	i.h.t.Fatalf("the client does not notice that down is %v", down)
}

func (h *fixture) moveToProvider(id journal.CustomerID) {
	c, _, _ := h.bank.CustomerByID(id)
	put := &command.PutCustomer{
		Id: uint64(id), Username: c.Username, Name: c.Name, ReservedMessage: c.ReservedMessage, Locale: c.Locale,
		TotpSealed: c.TOTPSealed, PhoneSealed: c.PhoneSealed, SignIn: command.SignInWay_SIGN_IN_WAY_PROVIDER,
	}
	for _, a := range c.Accounts {
		put.Accounts = append(put.Accounts, &command.Account{Number: a.Number, Currency: a.Currency, Label: a.Label})
	}
	_ = h.bank.View(func(m *journal.Machine) {
		put.Line = &command.ImportLine{Base: m.CustomerBase(id).Digest(), Operator: "li", Reason: "the move"}
	})
	h.bank.Must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: put}})
	h.bank.Skip(time.Minute)
}

// traveller is a browser that also keeps the provider's cookies.
type traveller struct {
	*browser
	t      *testing.T
	client *http.Client
}

func (i *identity) traveller(t *testing.T, v *browser) traveller {
	jar, _ := cookiejar.New(nil)
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return traveller{v, t, &http.Client{Transport: i, Jar: jar, CheckRedirect: stay}}
}

func withProvider(t *testing.T, test func(*testing.T, *fixture, *identity, traveller)) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		i := h.addProvider()
		test(t, h, i, i.traveller(t, v))
	})
}

// departs follows the page's link to the provider, and returns the address there.
func (v traveller) departs(p page) string {
	v.t.Helper()
	text := v.h.says("provider-go")
	if strings.HasPrefix(p.address, "/freeze") {
		text = v.h.says("provider-freeze")
	}
	sent := v.get(p.linkTo(v.t, text))
	if !strings.HasPrefix(sent.location, issuer+"/") {
		v.t.Fatalf("the link answers %d, %q, and not with the provider:\n%s", sent.status, sent.location, sent.body)
	}
	return sent.location
}

// types signs in at the provider, and returns the address of the return, or "" if the provider refuses.
func (v traveller) types(address, username string) string {
	v.t.Helper()
	v.h.bank.Skip(3 * time.Second)
	return v.leftFor(v.client.PostForm(address, url.Values{"username": {username}, "password": {providerPassword}}))
}

func (v traveller) leftFor(answer *http.Response, err error) string {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
	defer answer.Body.Close()
	return strings.TrimPrefix(answer.Header.Get("Location"), v.h.pages.PublicURL)
}

// travels makes a whole trip from a page, and returns the page after it.
func (v traveller) travels(from, username string) page {
	v.t.Helper()
	return v.open(v.types(v.departs(v.open(from)), username))
}

func stateOf(address string) string {
	u, _ := url.Parse(address)
	return u.Query().Get("state")
}

func TestProvider_ReplacesThePasswordButNotTheSecondFactor(t *testing.T) {
	withProvider(t, func(t *testing.T, h *fixture, i *identity, v traveller) {
		id, link := h.pay()
		back := v.types(v.departs(v.open(link)), "anna")
		other := i.serve(h.another())
		v.h = other // any node takes the return
		code := v.choose(v.open(back).wantName(t, "confirm")).wantName(t, "code")
		code = v.follow(v.submit(code, "code", "code", h.wrongCode())).wantName(t, "code; why=code-wrong")
		h.wantState(id, journal.StateReceived)
		v.follow(v.submit(code, "code", "code", h.code(0))).wantName(t, "settled")
		returned, _ := url.Parse(back)
		for _, secret := range []string{returned.Query().Get("code"), returned.Query().Get("state"), "eyJ"} {
			if strings.Contains(h.logs.String()+other.logs.String(), secret) {
				t.Errorf("the log has %q", secret)
			}
		}
	})
}

func TestProvider_EachCustomerHasOneWayIn(t *testing.T) {
	withProvider(t, func(t *testing.T, h *fixture, i *identity, v traveller) {
		_, link := h.pay()
		h.browser().signIn(link, "bert").wantName(t, "confirm")
		h.browser().signIn(link, "anna").wantName(t, "sign-in; why=wrong").want(t, 200, "<details open>")
		h.browser().freezes("username", "anna", "password", password).wantName(t, "freeze; why=freeze-wrong")
		v.travels(link, "bert").wantName(t, "refused; why=provider-refused")
		if log := h.logs.String(); strings.Contains(log, "cannot be used") {
			t.Errorf("a customer without a password is logged as damaged: %s", log)
		}
	})
}

func TestProvider_WithoutOneNoPageMentionsIt(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		for _, address := range []string{link, "/sign-in", "/freeze", "/reset", "/signed-out?provider=1"} {
			v.open(address).wantNot(t, "sign-in service")
		}
		v.get("/provider").wantName(t, "not-found")
		v.get(oidc.ReturnPath).wantName(t, "not-found")
	})
}

func TestProvider_LeadsOnWithoutAPayment(t *testing.T) {
	for from, want := range map[string]string{"/sign-in": "payments", signInForMandates: "mandates"} {
		withProvider(t, func(t *testing.T, h *fixture, _ *identity, v traveller) {
			h.pages.PasswordURL = issuer + "/account"
			v.travels(from, "anna").wantName(t, want)
			security := v.get("/security")
			security.want(t, 200, h.says("provider-password"), `href="`+issuer+`/account"`)
			security.wantNot(t, `type="password"`)
			v.follow(v.send("POST", passwordAction, url.Values{
				"csrf": {csrfField.FindStringSubmatch(security.body)[1]}, "present": {password}, "chosen": {chosen}, "again": {chosen},
			})).wantName(t, "security; why=password-wrong")
		})
	}
}

func TestProvider_TwoTabsAndAReloadedReturnEachLeadToTheirPayment(t *testing.T) {
	withProvider(t, func(t *testing.T, h *fixture, i *identity, v traveller) {
		first, firstLink := h.pay()
		second, secondLink := h.pay()
		firstTab, secondTab := v.departs(v.open(firstLink)), v.departs(v.open(secondLink))
		firstBack, secondBack := v.types(firstTab, "anna"), v.types(secondTab, "anna")
		f := func(back string, want journal.PaymentID) {
			t.Helper()
			if p := v.open(back).wantName(t, "confirm"); !strings.Contains(p.address, want.String()) {
				t.Errorf("the return of %v leads to %s", want, p.address)
			}
		}
		f(firstBack, first)
		f(secondBack, second)
		f(firstBack, first)
		f(secondBack, second)
		if n := i.exchanges.Load(); n != 2 || h.epoch() != 1 {
			t.Errorf("%d codes were exchanged for %d sessions, want 2 for 1", n, h.epoch())
		}
	})
}

func TestProvider_AReloadWhileTheProviderIsAskedGetsTheSameSession(t *testing.T) {
	withProvider(t, func(t *testing.T, h *fixture, i *identity, v traveller) {
		_, link := h.pay()
		back := v.types(v.departs(v.open(link)), "anna")
		i.delay = 2 * time.Second
		abandoned := v.request("GET", back, "")
		var first sync.WaitGroup
		first.Go(func() { h.handler(abandoned) })
		time.Sleep(time.Second)
		v.open(back).wantName(t, "confirm")
		first.Wait()
	})
}

// The customer was let in while the line was open, so only the pass says so.
func TestAdmittedStaysAdmitted_ATripThatFailsKeepsTheTurn(t *testing.T) {
	f := func(name string, back func(v traveller, departure string) string) {
		t.Run(name, func(t *testing.T) {
			withProvider(t, func(t *testing.T, h *fixture, i *identity, v traveller) {
				h.pages.Line = true
				_, link := h.pay()
				departure := v.departs(v.open(link))
				h.close(true)
				h.bank.Skip(PassIdle + time.Minute)
				p := v.open(back(v, departure)).wantName(t, "sign-in; why=provider-again")
				if h.epoch() != 0 || i.exchanges.Load() != 0 || len(p.header.Peek("Refresh")) > 0 {
					t.Fatalf("session %d, %d exchanges, Refresh %q", h.epoch(), i.exchanges.Load(), p.header.Peek("Refresh"))
				}
				v.open(v.types(v.departs(p), "anna")).wantName(t, "confirm")
			})
		})
	}
	failure := func(code string) func(traveller, string) string {
		return func(_ traveller, departure string) string {
			return oidc.ReturnPath + "?error=" + code + "&state=" + stateOf(departure)
		}
	}
	f("cancelled", failure("access_denied"))
	f("expired form", failure("temporarily_unavailable"))
	f("without the cookie", func(v traveller, departure string) string {
		clear(v.cookies)
		return v.types(departure, "anna")
	})
	f("with the cookie of another trip", func(v traveller, departure string) string {
		v.cookies[v.h.pages.tripCookie()] = "another"
		return v.types(departure, "anna")
	})
}

func TestProvider_ALateReturnLeadsToItsPaymentWithoutSessionOrPass(t *testing.T) {
	withProvider(t, func(t *testing.T, h *fixture, _ *identity, v traveller) {
		h.pages.Line = true
		_, link := h.pay()
		departure := v.departs(v.open(link))
		h.close(true)
		h.bank.Skip(session.TripLifetime)
		v.open(v.types(departure, "anna")).wantName(t, "line")
		v.open(oidc.ReturnPath+"?code=x&state=made-up").wantName(t, "line")
		h.close(false)
		v.open(oidc.ReturnPath).wantName(t, "sign-in; why=provider-again")
		if h.epoch() != 0 {
			t.Error("a session has begun")
		}
	})
}

func TestOutMeansOut_NoReturnLeadsAroundASignOutOrABlock(t *testing.T) {
	block := func(h *fixture, on bool) {
		h.bank.Skip(time.Second)
		h.bank.Must(&journal.Command{Body: &command.Command_BlockCustomer{BlockCustomer: &command.BlockCustomer{Customer: anna, On: on, Reason: "a case", Operator: "li"}}})
	}
	withProvider(t, func(t *testing.T, h *fixture, i *identity, v traveller) {
		thief := i.traveller(t, h.browser())
		v.travels("/sign-in", "anna").wantName(t, "payments")
		kept := thief.types(thief.departs(thief.open("/sign-in")), "anna")
		v.follow(v.submit(v.get("/payments"), "sign-out"))
		thief.open(kept).wantName(t, "sign-in; why=provider-again")

		h.bank.Skip(time.Minute)
		block(h, true)
		thief.travels("/sign-in", "anna").wantName(t, "blocked; why=blocked")
		kept = thief.types(thief.departs(thief.open("/sign-in")), "anna")
		block(h, false)
		thief.open(kept).wantName(t, "sign-in; why=provider-again")
		h.bank.Skip(time.Second)
		v.travels("/sign-in", "anna").wantName(t, "payments")
	})
}

func TestProvider_ASecondPersonGetsInByTheSignOutLink(t *testing.T) {
	withProvider(t, func(t *testing.T, h *fixture, _ *identity, v traveller) {
		v.travels("/sign-in", "anna")
		out := v.follow(v.submit(v.get("/payments"), "sign-out"))
		if address := out.linkTo(t, h.says("provider-sign-out")); !strings.HasPrefix(address, issuer+provider.SignOutPath) {
			t.Errorf("the page after the sign-out links to %s", address)
		}
		id, link := h.pay()
		p := v.open(link)
		if back := v.types(v.departs(p), "carl"); back != "" {
			t.Fatal("the provider does not keep its first user")
		}
		p = v.open(v.leftFor(v.client.Get(p.linkTo(t, h.says("provider-other"))))).wantName(t, "sign-in")
		if !strings.Contains(p.address, id.String()) {
			t.Fatalf("the sign-out leads to %s", p.address)
		}
		v.open(v.types(v.departs(p), "carl")).wantName(t, "confirm").want(t, 200, "CARL")
	})
}

func TestProvider_TheStateOfTheSignOutLinkGivesNoTurn(t *testing.T) {
	withProvider(t, func(t *testing.T, h *fixture, _ *identity, v traveller) {
		h.pages.Line = true
		_, link := h.pay()
		state := stateOf(v.open(link).linkTo(t, h.says("provider-other")))
		h.close(true)
		h.browser().open(oidc.ReturnPath+"?code=x&state="+state).wantName(t, "line")
	})
}

func TestProvider_ARefusalHasAReferenceUnderWhichTheLogSaysWhy(t *testing.T) {
	f := func(from, username, dropped, why string) {
		t.Helper()
		withProvider(t, func(t *testing.T, h *fixture, i *identity, v traveller) {
			name := "refused; why=provider-refused"
			if from == freezePage {
				name = "freeze; why=freeze-refused"
			}
			if from == "" {
				_, from = h.pay()
			}
			i.edit = func(claims map[string]json.RawMessage) { delete(claims, dropped) }
			p := v.travels(from, username).wantName(t, name)
			reference := shownReference.FindStringSubmatch(p.body)[1]
			if log := h.logs.String(); !strings.Contains(log, reference) || !strings.Contains(log, why) {
				t.Errorf("the log lacks %q or %q: %s", reference, why, log)
			}
			if e, _, _ := h.pages.Why(reference); !strings.Contains(e.Cause.String(), why) {
				t.Errorf("the cause is %q; want %q", e.Cause, why)
			}
			if _, found, _ := h.bank.CustomerByID(1 << 60); found || h.epoch() != 0 {
				t.Error("a customer or a session was made")
			}
		})
	}
	f("", "stranger", "", "no customer with this id")
	f("", "anna", "customer_id", "customer_id")
	f("/sign-in", "anna", "auth_time", "auth_time")
	f(freezePage, "anna", "auth_time", "auth_time")
	f(freezePage, "anna", "customer_id", "customer_id")
	f(freezePage, "stranger", "", "no customer with this id")
}

func TestProvider_RefusedCodesAreAConditionOnlyFromCustomersDevices(t *testing.T) {
	withProvider(t, func(t *testing.T, h *fixture, i *identity, _ traveller) {
		returnsWithRefusedCode := func(v traveller) {
			back := v.types(v.departs(v.open("/sign-in")), "anna")
			v.open(strings.Replace(back, "code=", "code=x", 1)).wantName(t, "sign-in; why=provider-again")
		}
		deviceFromBeforeTheMove := func(id journal.CustomerID) string {
			username := fmt.Sprint("customer-", id)
			h.put(id, username, fmt.Sprint("62220200000088", id))
			h.bank.Skip(time.Minute)
			v := h.browser()
			_, link := h.pay()
			v.pay(link, username)
			h.moveToProvider(id)
			return v.cookies[h.pages.deviceCookie]
		}
		var devices []traveller
		for id := journal.CustomerID(20); id < 25; id++ {
			v := i.traveller(t, h.browser())
			v.cookies[h.pages.deviceCookie] = deviceFromBeforeTheMove(id)
			devices = append(devices, v)
			returnsWithRefusedCode(i.traveller(t, h.browser()))
			forger := i.traveller(t, h.browser())
			forger.cookies[h.pages.deviceCookie] = strings.ToLower(v.cookies[h.pages.deviceCookie])
			returnsWithRefusedCode(forger)
		}
		for _, v := range devices {
			if all := h.pages.Provider.Conditions(); len(all) > 0 {
				t.Fatalf("too early: %v", all)
			}
			returnsWithRefusedCode(v)
		}
		if all := h.pages.Provider.Conditions(); len(all) != 1 || !strings.Contains(all[0].Text, "invalid_grant") {
			t.Errorf("the conditions are %v", all)
		}
	})
}

func TestProvider_WhileItIsDownThePagesSaySoAndAllElseGoesOn(t *testing.T) {
	withProvider(t, func(t *testing.T, h *fixture, i *identity, v traveller) {
		signedIn := i.traveller(t, h.browser())
		signedIn.travels("/sign-in", "carl")
		_, link := h.pay()
		back := v.types(v.departs(v.open(link)), "anna")
		i.setDown(true)
		v.open(back).wantName(t, "sign-in; why=provider-down")
		p := v.open(link)
		p.want(t, 200, h.says("provider-down-notice"), "<details open>")
		held := v.get(p.linkTo(t, h.says("provider-go"))).wantName(t, "provider-down")
		signedIn.open(link).wantName(t, "confirm")
		h.browser().signIn(link, "bert").wantName(t, "confirm")

		if paused := v.get(held.linkTo(t, h.says("stay"))); len(paused.header.Peek("Refresh")) > 0 {
			t.Error("the page reloads although its reader wants to stay")
		}
		i.setDown(false)
		_, again := held.refresh()
		v.open(v.types(v.get(again).location, "anna")).wantName(t, "confirm")
	})
}

func TestProvider_FreezesWithoutASessionEvenWhileAThiefSignsIn(t *testing.T) {
	withProvider(t, func(t *testing.T, h *fixture, i *identity, v traveller) {
		h.pages.Line = true
		thief := i.traveller(t, h.browser())
		departure := thief.departs(thief.open("/sign-in"))
		h.close(true)
		h.bank.line.ProviderFull = true
		i.traveller(t, h.browser()).travels("/freeze", "bert").wantName(t, "freeze; why=freeze-refused")
		back := v.types(v.departs(v.open("/freeze")), "anna")
		thief.open(thief.types(departure, "anna")).wantName(t, "payments")
		v.confirmsFreeze(v.open(back)).wantName(t, "frozen")
		if other, _, _ := h.bank.Access(bert); !h.frozen() || other.Blocked {
			t.Errorf("anna is frozen: %v; bert: %v", h.frozen(), other.Blocked)
		}
	})
}

func TestProvider_ALinkFromElsewhereBeginsNoTrip(t *testing.T) {
	withProvider(t, func(t *testing.T, h *fixture, _ *identity, v traveller) {
		for _, site := range []string{"none", "cross-site", "same-site"} {
			v.header["Sec-Fetch-Site"] = site
			v.open("/provider?to=freeze").wantName(t, "freeze")
			v.open("/provider").wantName(t, "sign-in")
		}
		v.header["Sec-Fetch-Site"] = "same-origin"
		v.departs(v.open("/freeze"))
	})
}

func TestProvider_FreezingNeedsNoProvider(t *testing.T) {
	for _, way := range []string{"session", "passkey", "authenticator"} {
		withOwner(t, func(t *testing.T, h *fixture, o owner) {
			i := h.addProvider()
			if way == "session" {
				i.traveller(t, o.browser).travels("/sign-in", "anna")
			}
			i.setDown(true)
			p := o.get("/freeze")
			switch way {
			case "session":
				p = o.freezes()
			case "passkey":
				p.want(t, 200, h.says("provider-freeze-down"), h.says("freeze-none"))
				o.open("/provider?to=freeze").wantName(t, "freeze; why=freeze-later")
				p = o.touches(p)
			default:
				p = o.freezes("username", "anna", "code", h.code(1))
			}
			p.wantName(t, "frozen")
		})
	}
}

func TestProvider_ItsPasswordInOurFormsLocksNoFreezeButWrongCodesDo(t *testing.T) {
	withProvider(t, func(t *testing.T, h *fixture, _ *identity, v traveller) {
		for range journal.LockAfter {
			v.enters("anna", providerPassword)
			v.freezes("username", "anna", "password", providerPassword)
			v.freezes("username", "carl", "code", h.wrongCode())
		}
		v.freezes("username", "carl", "code", h.code(0)).wantName(t, "freeze; why=freeze-locked")
		v.freezes("username", "anna", "code", h.code(0)).wantName(t, "frozen")
	})
}

func TestOutMeansOut_APasskeyConfirmsButLeadsNotAroundTheProvider(t *testing.T) {
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		_, link := h.pay()
		oneTouch := o.signs(o.open(link).wantName(t, "one-touch"))
		i := h.addProvider()
		oneTouch(o.browser).wantName(t, "sign-in; why=provider-only")
		o.touches(o.open(link).wantName(t, "sign-in")).wantName(t, "sign-in; why=provider-only")
		o.touches(o.open("/reset")).wantName(t, "reset; why=provider-only")

		confirm := i.traveller(t, o.browser).travels(link, "anna").wantName(t, "confirm")
		o.touches(o.choose(confirm).wantName(t, "passkey")).wantName(t, "settled")
	})
}

func TestProvider_PasskeysSignInIfTheBankAllowsThatButResetNothing(t *testing.T) {
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		i := h.addProvider()
		h.passkeysBesideProvider = true
		site := *h.sessions.PasskeySite()
		i.serve(h.serve(h.pages.PublicURL))
		*h.sessions.PasskeySite() = site
		o.touches(o.open("/reset")).wantName(t, "reset; why=provider-only")
		_, link := h.pay()
		o.touches(o.open(link).wantName(t, "one-touch")).wantName(t, "settled")
	})
}

func TestProvider_ARecoveryMakesDevicesUnknown(t *testing.T) {
	withProvider(t, func(t *testing.T, h *fixture, _ *identity, v traveller) {
		_, link := h.pay()
		v.follow(v.submit(v.choose(v.travels(link, "anna")), "code", "code", h.code(0))).wantName(t, "settled")
		v.open("/session").want(t, 200, h.says("session-known"))
		h.bank.Must(&journal.Command{Body: &command.Command_RecoverCustomer{RecoverCustomer: &command.RecoverCustomer{
			Customer: anna, SessionEpoch: uint64(h.epoch()), ByProvider: true, Reason: "she called", Operator: "li",
		}}})
		h.bank.Skip(time.Minute)
		v.travels("/sign-in", "anna").wantName(t, "blocked; why=blocked")
		h.bank.Must(&journal.Command{Body: &command.Command_BlockCustomer{BlockCustomer: &command.BlockCustomer{Customer: anna, Reason: "reset there", Operator: "li"}}})
		h.bank.Skip(time.Minute)
		v.travels("/sign-in", "anna").wantName(t, "payments")
		v.open("/session").want(t, 200, h.says("session-unknown"))
	})
}

func TestFairLine_OnlyATurnLeadsToTheProvider(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, browser *browser) {
		i := h.addProvider()
		v := i.traveller(t, browser)
		_, link := h.pay()
		v.open(stepOf(link, "provider")).wantName(t, "line").wantNot(t, h.says("line-password"))
		v.open(with(link, "way", wayPassword)).wantName(t, "line")

		h.bank.line.Passwords = true
		early := v.open(v.open(stepOf(link, "wait")).linkTo(t, h.says("line-password-go")))
		early.wantName(t, "sign-in").want(t, 200, "<details open>")
		waiting := v.open(early.linkTo(t, h.says("provider-go"))).wantName(t, "line")
		waiting = v.refreshed(waiting).wantName(t, "line")
		h.call(1)
		v.open(v.types(v.departs(v.refreshed(waiting)), "anna")).wantName(t, "confirm")
	})
}

func TestProvider_ItsPaceKeepsNoCustomerWithAPasswordWaiting(t *testing.T) {
	withProvider(t, func(t *testing.T, h *fixture, _ *identity, v traveller) {
		_, first := h.pay()
		paid := func(v *browser, confirm page) {
			v.follow(v.submit(v.choose(confirm), "code", "code", h.code(0))).wantName(t, "settled")
			v.follow(v.submit(v.get("/payments"), "sign-out"))
		}
		paid(v.browser, v.travels(first, "anna"))
		_, second := h.pay()
		known := h.browser()
		paid(known, known.signIn(second, "bert"))

		h.pages.Line, h.bank.line.Passwords, h.bank.line.ProviderFull = true, true, true
		h.close(true)
		f := func(v *browser, way, want string) page {
			t.Helper()
			_, link := h.pay()
			return v.open(with(link, "way", way)).wantName(t, want)
		}
		f(v.browser, "", "line")
		known.follow(known.submit(f(known, "", "sign-in"), "sign-in", "username", "bert", "password", password)).wantName(t, "confirm")
		unknown := h.browser()
		unknown.follow(unknown.submit(f(unknown, wayPassword, "sign-in"), "sign-in", "username", "bert", "password", password)).wantName(t, "confirm")
	})
}

func TestProvider_DeparturesWaitWhileItIsFullAndCountOncePerPayment(t *testing.T) {
	withProvider(t, func(t *testing.T, h *fixture, _ *identity, v traveller) {
		h.pages.Line, h.bank.line.ProviderFull = true, true
		f := func(want uint64) {
			t.Helper()
			if got := h.pages.Departures(); got != want {
				t.Fatalf("%d departures are counted, want %d", got, want)
			}
		}
		_, link := h.pay()
		p := v.open(link)
		v.get(p.linkTo(t, h.says("provider-go"))).wantName(t, "provider-busy")
		v.departs(v.open(signInForMandates))
		f(0)
		h.bank.line.ProviderFull = false
		v.departs(p)
		v.departs(p)
		f(1)
		visit := v.departs(v.open("/sign-in"))
		f(1)
		v.open(v.types(visit, "anna")).wantName(t, "payments")
		f(2)
	})
}
