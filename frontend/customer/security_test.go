package customer

import (
	"maps"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

const chosen = "four plums in a row"

// asks sends the form of the security page and returns the page that follows: it asks for a second factor, or says why
// nothing was changed.
func (v *browser) asks(present, chosen, again string) page {
	v.h.t.Helper()
	return v.follow(v.submit(v.open("/security"), "password", "present", present, "chosen", chosen, "again", again))
}

// change is like asks, and also confirms the change with an authenticator's code if it is asked for.
func (v *browser) change(present, chosen, again string) page {
	v.h.t.Helper()
	p := v.asks(present, chosen, again)
	if strings.Contains(p.body, v.h.says("change-password")) {
		p = v.follow(v.submit(p, "code", "code", v.h.code(0)))
	}
	return p
}

// enters signs in without a payment.
func (v *browser) enters(username, password string) page {
	v.h.t.Helper()
	return v.follow(v.submit(v.open("/sign-in"), "sign-in", "username", username, "password", password))
}

func TestPasswordPage_ChangesItAndEndsEveryOtherSignIn(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		v.enters("anna", password).want(t, 200, h.says("payments-title"), h.says("security-title"))
		thief := h.browser()
		thief.cookies["__Host-netbank"] = v.cookies["__Host-netbank"]
		v.open("/security").want(t, 200, h.says("password-from-bank"), `autocomplete="current-password"`, `autocomplete="new-password"`, `value="anna"`)
		v.change(password, chosen, chosen).want(t, 200, h.says("password-changed"))
		v.open("/payments").want(t, 200, h.says("payments-title"))
		thief.open("/payments").want(t, 200, `name="password"`)
		h.browser().enters("anna", password).want(t, 200, h.says("alert-wrong"))
		h.browser().enters("anna", chosen).want(t, 200, h.says("payments-title"))
		if log := h.logs.String(); !strings.Contains(log, "a password was changed") || strings.Contains(log, chosen) || strings.Contains(log, password) {
			t.Errorf("the log says %s", log)
		}
	})
}

// The browser shows only the answer to the second half of a double click. The first half has begun a new session, whose
// cookie the browser has received before the second half, before the page after it, or never.
func TestPasswordPage_WhoClicksTwiceIsToldThatItWasChanged(t *testing.T) {
	f := func(cookie string, want string) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			v.enters("anna", password)
			p := v.asks(password, chosen, chosen)
			before := maps.Clone(v.cookies)
			v.submit(p, "code", "code", h.code(0))
			after := v.cookies
			if cookie != "before the second half" {
				v.cookies = maps.Clone(before)
			}
			second := v.submit(p, "code", "code", h.code(0))
			if cookie == "before the page after it" {
				v.cookies = after
			}
			seen := v.follow(second)
			seen.want(t, 200, h.says(want))
			seen.wantNot(t, h.says("alert-replaced"), "othing was changed")
			if cookie != "never" {
				v.open(p.address).want(t, 200, h.says("password-changed")) // the back button
				return
			}
			h.bank.Skip(time.Second)
			v.enters("anna", chosen).want(t, 200, h.says("payments-title"))
			v.open("/security?why=password-changed").wantNot(t, h.says("password-changed")) // it was, but not by this visit
		})
	}
	f("before the second half", "password-changed")
	f("before the page after it", "password-changed")
	f("never", "alert-new-password")
}

func TestPasswordPage_SaysWhyNothingWasChanged(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		v.enters("anna", password)
		v.get("/security").wantNot(t, "maxlength") // with it, browsers silently cut off a longer password that is pasted
		f := func(want, present, chosen, again string) {
			t.Helper()
			p := v.change(present, chosen, again)
			p.want(t, 200, h.says(want), `name="present"`)
			if strings.Contains(p.body+p.address, chosen) {
				t.Error("the page holds what was typed")
			}
		}
		f("alert-password-repeat", password, chosen, chosen+"!")
		f("alert-password-short", password, "7 plums", "7 plums")
		f("alert-password-long", password, strings.Repeat("plum", 40), strings.Repeat("plum", 40))
		f("alert-password-characters", password, "four\x01plums in", "four\x01plums in")
		f("alert-password-own", password, "anna.anna.1", "anna.anna.1")
		f("alert-password-breached", password, "trustno1", "trustno1")
		f("alert-password-same", password, password, password)
		f("alert-password-wrong", "not my password", chosen, chosen)
		h.bank.refusals[gate.SignIn] = cluster.Refusal{Reason: gate.QueueFull, RetryAfter: time.Second}
		f("alert-password-busy", password, chosen, chosen)
		h.bank.refusals = [gate.Classes]cluster.Refusal{}
		h.bank.before = func(*journal.Command) error { return cluster.ErrNoLeader }
		f("alert-password-busy", password, chosen, chosen)
		h.bank.before = only[*command.Command_ReplacePassword](cluster.ErrUnknown)
		f("alert-password-unknown", password, chosen, chosen)
		h.bank.before = nil
		h.browser().enters("anna", password).want(t, 200, h.says("payments-title"))
	})
}

func TestPasswordPage_LocksAfterFiveWrongOnes(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		v.enters("anna", password)
		for range journal.LockAfter {
			v.change("not my password", chosen, chosen).want(t, 200, h.says("alert-password-wrong"))
		}
		v.change(password, chosen, chosen).want(t, 403, h.says("locked-title"), h.says("locked-password"))
		v.open("/security").want(t, 200, h.says("password-from-bank"))
	})
}

func TestPasswordPage_AsksForTheSessionAndItsToken(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		stranger := h.browser()
		stranger.open("/security").want(t, 200, `name="username"`)
		stranger.follow(stranger.send("POST", "/security/password", nil)).want(t, 200, `name="username"`)
		v.enters("anna", password)
		form := v.open("/security")
		v.submit(form, "password", "csrf", "", "present", password, "chosen", chosen, "again", chosen).want(t, 403, h.says("forbidden-title"))
		v.header["Sec-Fetch-Site"] = "cross-site"
		v.submit(form, "password", "present", password, "chosen", chosen, "again", chosen).want(t, 403, h.says("forbidden-title"))
		delete(v.header, "Sec-Fetch-Site")
		v.open("/security/password").want(t, 200, h.says("password-title"))
		if c, _, _ := h.bank.CustomerByID(anna); c.PasswordChanged != 0 {
			t.Error("the password was changed")
		}
	})
}

func TestPasswordPage_AsksForTheBestSecondFactorAndTellsTheCustomer(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		v.enters("anna", password)
		p := v.asks(password, chosen, chosen)
		p.want(t, 200, h.says("change-password"), h.says("message-title"), `href="/security"`)
		p.wantNot(t, h.says("way-totp"))
		address, fields := p.form(t, "message")
		unchanged := func(what string) {
			t.Helper()
			if c, _, _ := h.bank.CustomerByID(anna); c.PasswordChanged != 0 {
				t.Fatalf("the password was changed %s", what)
			}
		}
		// The code of an authenticator is not accepted from a customer who has a better factor.
		v.follow(v.send("POST", strings.NewReplacer("/message", "/code", "f=message", "f=totp").Replace(address), and(fields, "code", h.code(0)))).
			want(t, 200, h.says("alert-way"))
		unchanged("by an authenticator")
		p = v.follow(v.send("POST", address, fields))
		p.want(t, 200, h.says("message-again"))
		text, code := h.phone.last(t)
		if !strings.Contains(text, "change your password at Example Bank") {
			t.Errorf("the message says %q", text)
		}
		wrong := "000000"
		if code == wrong {
			wrong = "000001"
		}
		v.follow(v.submit(p, "code", "code", wrong)).want(t, 200, h.says("alert-message-wrong"))
		unchanged("by a wrong code")
		v.follow(v.submit(p, "code", "code", code)).want(t, 200, h.says("password-changed"))
		text, _ = h.phone.last(t)
		if want := "Your password at Example Bank was changed. If this was not you, call us at once."; text != want {
			t.Errorf("the customer is told %q, want %q", text, want)
		}
		h.browser().enters("anna", password).want(t, 200, h.says("alert-wrong"))
		h.browser().enters("anna", chosen).want(t, 200, h.says("payments-title"))
		for _, m := range h.phone.got {
			if strings.Contains(m.Text, chosen) || strings.Contains(m.Text, password) {
				t.Error("a message holds a password")
			}
		}
	})
}

func TestPasswordPage_WhoHasOnlyAnAuthenticatorIsToldOfAWrongCode(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		v.enters("anna", password)
		p := v.asks(password, chosen, chosen)
		p.want(t, 200, h.says("change-password"))
		wrong := "000000"
		if h.code(0) == wrong {
			wrong = "000001"
		}
		p = v.follow(v.submit(p, "code", "code", wrong))
		p.want(t, 200, h.says("alert-code-wrong"))
		v.follow(v.submit(p, "code", "code", h.code(0))).want(t, 200, h.says("password-changed"))
	})
}

func TestPasswordPage_APasskeyConfirmsThisPasswordOnly(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		v.enters("anna", password)
		a := v.enrols()
		h.bank.Skip(time.Minute)
		first := v.asks(password, chosen, chosen)
		first.want(t, 200, h.says("passkey-title"), h.says("change-password"))
		second := v.asks(password, "what a thief has chosen", "what a thief has chosen")
		v.follow(v.submit(second, "code", "credential", signs(t, a, first))).want(t, 200, h.says("alert-passkey-wrong"))
		v.follow(v.submit(first, "code", "credential", signs(t, a, first))).want(t, 200, h.says("password-changed"))
		h.browser().enters("anna", chosen).want(t, 200, h.says("payments-title"))
	})
}

func TestPasswordPage_WhoHasNoFactorIsAskedForNone(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		h.reimport(t, false, false)
		v.enters("anna", password)
		v.asks(password, chosen, chosen).want(t, 200, h.says("password-changed"))
	})
}

// Others may know a password that the bank has imported, or may have come to know it later.
func TestKnownPassword_SignsInAndIsAdvisedAgainstUntilItIsChanged(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		c, _, _ := h.bank.CustomerByID(anna)
		put := &command.PutCustomer{
			Id: anna, Username: c.Username, Name: c.Name, Locale: c.Locale, PasswordSealed: h.sealed(anna, "trustno1"), TotpSealed: c.TOTPSealed,
			Accounts: []*command.Account{{Number: account, Currency: "CNY", Label: "Everyday"}},
		}
		h.bank.Must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: put}})
		_, link := h.pay()
		p := v.follow(v.submit(v.open(link), "sign-in", "username", "anna", "password", "trustno1"))
		p.wantNot(t, h.says("advice-listed")) // customers are not disturbed while they pay
		v.follow(v.submit(v.choose(p), "code", "code", h.code(0))).want(t, 200, h.says("settled-title"), h.says("advice-listed"), `href="/security"`)
		h.bank.Skip(time.Minute) // the cookie is renewed
		v.open("/payments").want(t, 200, h.says("advice-listed"))
		v.open("/payments").want(t, 200, h.says("advice-listed"))
		v.change("trustno1", chosen, chosen).want(t, 200, h.says("password-changed"))
		v.open("/payments").wantNot(t, h.says("advice-listed"))
		other := h.browser()
		other.enters("bert", password).wantNot(t, h.says("advice-listed"))
	})
}
