package customer

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/session"
)

const newPassword = "four plums in a row"

// recovers has the hotline recover anna's account, and returns the code that it reads out.
func (h *fixture) recovers() string {
	h.t.Helper()
	code, digest, err := h.sessions.NewResetCode(anna)
	if err != nil {
		h.t.Fatal(err)
	}
	h.bank.Must(&journal.Command{Body: &command.Command_RecoverCustomer{RecoverCustomer: &command.RecoverCustomer{
		Customer: anna, CodeDigest: digest, PasswordSealed: []byte("useless"), Reason: "she called", Operator: "li",
	}}})
	return code
}

func (p page) withoutPasskey() page {
	p.body = passkeyForm.ReplaceAllString(p.body, "")
	return p
}

func (v *browser) entersReset(username, code string) page {
	v.h.t.Helper()
	return v.follow(v.submit(v.get("/reset").withoutPasskey(), "reset", "username", username, "code", code))
}

func (v *browser) chooses(p page, chosen string) page {
	v.h.t.Helper()
	return v.follow(v.submit(p, "new-password", "chosen", chosen, "again", chosen))
}

func (v *browser) freezes(with ...string) page {
	v.h.t.Helper()
	return v.follow(v.submit(v.get("/freeze"), "freeze", with...))
}

func (h *fixture) frozen() bool {
	a, _, _ := h.bank.Access(anna)
	return a.Blocked
}

// told counts the messages that are this sentence.
func (h *fixture) told(key string) (n int) {
	for _, m := range h.phone.got {
		if m.Text == h.says(key, "Bank", "Example Bank") && m.To == "+8613800001234" {
			n++
		}
	}
	return n
}

func TestResetByCode_LeadsFromAPaymentBackToIt_AtAnyNode(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		code := h.recovers()
		p := v.get(v.open(link).linkTo(t, h.says("reset-title"))).withoutPasskey()
		v.h = h.another()
		p = v.follow(v.submit(p, "reset", "username", "ａｎｎａ", "code", strings.ReplaceAll(code, " ", "－")))
		p.want(t, 200, h.says("new-password-text", "Name", "anna"))
		v.h = h
		for chosen, why := range map[string]string{"short": "short", "trustno1": "breached", "anna example": "own", strings.Repeat("x", 129): "long"} {
			v.chooses(p, chosen).want(t, 200, h.says("alert-password-"+why))
		}
		v.follow(v.submit(p, "new-password", "chosen", newPassword, "again", "other")).want(t, 200, h.says("alert-password-repeat"))
		done := v.chooses(p, newPassword)
		done.want(t, 200, h.says("password-set-title"))
		v.follow(v.submit(v.open(done.linkTo(t, h.says("sign-in"))), "sign-in", "username", "anna", "password", newPassword)).want(t, 200, "blue heron")
		h.browser().entersReset("anna", code).want(t, 200, h.says("alert-reset-wrong"))
		if n := h.told("text-password-reset"); n != 1 || len(h.phone.got) != 1 {
			t.Errorf("the telephone has got %v", h.phone.got)
		}
		if logs := h.logs.String(); strings.Contains(logs, code) || strings.Contains(logs, newPassword) || !strings.Contains(logs, "password was reset") {
			t.Errorf("the log says:\n%s", logs)
		}
	})
}

func TestResetByCode_TellsAStrangerNothing_AndCannotBeEndedByOne(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		code := h.recovers()
		guess := fmt.Sprint((code[0]-'0'+1)%10) + code[1:]
		commits := 0
		h.bank.before = func(*journal.Command) error { commits++; return nil }
		for range 2 * journal.LockAfter {
			for _, name := range []string{"anna", "bert", "nobody"} {
				commits = 0
				p := v.submit(v.get("/reset").withoutPasskey(), "reset", "username", name, "code", guess)
				if p.location != "/reset?why=reset-wrong" || commits != 1 {
					t.Fatalf("%s leads to %s after %d commits", name, p.location, commits)
				}
			}
		}
		v.entersReset("bert", code).want(t, 200, h.says("alert-reset-wrong"))
		v.entersReset("anna", h.code(0)).want(t, 200, h.says("alert-reset-malformed"))
		v.open("/new-password").want(t, 200, h.says("alert-reset-old"))
		v.entersReset("anna", code).want(t, 200, h.says("new-password-title"))
		if len(h.phone.got) > 0 {
			t.Errorf("the telephone has got %v", h.phone.got)
		}
	})
}

func TestResetByCode_GuessesFromOneAddressAreBounded(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		for range session.AddressFailuresMax + 5 {
			v.entersReset("anna", "0000 0000 0000")
		}
		v.entersReset("anna", "0000 0000 0000").want(t, 200, h.says("alert-reset-address"))
	})
}

func TestResetByCode_SurvivesANewRootKey(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		code := h.recovers()
		h.putKey(2)
		h.bank.Skip(20 * time.Minute)
		v.chooses(v.entersReset("anna", code), newPassword).want(t, 200, h.says("password-set-title"))

		late := h.another() // makes the code under the new key
		v.entersReset("anna", late.recovers()).want(t, 200, h.says("new-password-title"))
	})
}

func TestNewPassword_IsRefusedIfSomethingHasHappenedSinceTheCode(t *testing.T) {
	f := func(meanwhile func(*fixture), status int, key string) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			p := v.entersReset("anna", h.recovers())
			meanwhile(h)
			v.chooses(p, newPassword).want(t, status, h.says(key))
			if c, _, _ := h.bank.CustomerByID(anna); string(c.PasswordSealed) != "useless" {
				t.Errorf("%s: the password was set", key)
			}
		})
	}
	f(func(h *fixture) { h.bank.Skip(session.ResetLifetime) }, 200, "alert-reset-old")
	f(func(h *fixture) { h.recovers() }, 200, "alert-reset-old")
	f(func(h *fixture) { h.block(true) }, 200, "alert-reset-old") // a block ends the code
	f(func(h *fixture) { h.bank.before = func(*journal.Command) error { return cluster.ErrUnknown } }, 200, "alert-reset-again")
}

func TestNewPassword_ADoubleClickSetsItOnce(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		p := v.entersReset("anna", h.recovers())
		for _, f := range [][2]string{{newPassword, "password-set-title"}, {newPassword, "password-set-title"}, {"another one of them", "alert-reset-old"}} {
			click := h.browser()
			click.cookies = maps.Clone(v.cookies)
			click.chooses(p, f[0]).want(t, 200, h.says(f[1]))
		}
		v.open("/new-password").want(t, 200, h.says("alert-reset-old"))
		v.enters("anna", newPassword).want(t, 200, h.says("payments-title"))
		if n := h.told("text-password-reset"); n != 1 {
			t.Errorf("the customer was told %d times", n)
		}
	})
}

func TestResetByPasskey_EndsTheThiefsSessionAndPassword(t *testing.T) {
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		thief := h.browser()
		thief.enters("anna", password)
		h.bank.Skip(time.Second)
		o = o.elsewhere()
		again := o.signs(o.get("/reset"))
		o.chooses(again(o.browser), newPassword).want(t, 200, h.says("password-set-title"))
		again(h.browser()).want(t, 200, h.says("alert-passkey-old"))
		thief.open("/payments").want(t, 200, h.says("alert-new-password"))
		thief.enters("anna", password).want(t, 200, h.says("alert-wrong"))
		o.enters("anna", newPassword).want(t, 200, h.says("payments-title"))
		if h.told("text-password-reset") != 1 {
			t.Error("the customer was not told")
		}
	})
}

func TestPasskey_ForOnePurposeServesNoOther(t *testing.T) {
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		h.bank.Skip(time.Second)
		pages := []string{"sign-in", "reset", "freeze"}
		for i, made := range pages {
			p := o.get("/" + made)
			credential := signs(t, o.key, p)
			p.body = passkeyForm.FindString(p.body)
			_, fields := p.form(t, made)
			fields.Set("credential", credential)
			for _, sent := range slices.Delete(slices.Clone(pages), i, i+1) {
				o.follow(o.send("POST", "/"+sent, fields)).want(t, 200, h.says("alert-passkey-old"))
			}
		}
	})
}

func TestFreeze_TakesAnyOneFactor_AndSendsNoCode(t *testing.T) {
	f := func(name string, freeze func(*fixture, owner) page) {
		t.Helper()
		withOwner(t, func(t *testing.T, h *fixture, o owner) {
			h.phone.got = nil
			h.bank.Skip(time.Minute)
			thief := h.browser()
			id, link := h.pay(cheap)
			code := thief.choose(thief.signIn(link, "anna"))
			freeze(h, o.elsewhere()).want(t, 200, h.says("frozen-title"))
			thief.follow(thief.submit(code, "code", "code", h.code(1))).want(t, 403, h.says("blocked-title"))
			h.browser().enters("anna", password).want(t, 403, h.says("blocked-title"))
			h.browser().freezes("username", "anna", "password", password).want(t, 200, h.says("frozen-title"))
			if h.state(id) != journal.StateReceived || len(h.phone.got) != 1 || h.told("text-frozen") != 1 {
				t.Errorf("%s: the payment is %v, and the telephone has got %v", name, h.state(id), h.phone.got)
			}
		})
	}
	f("password", func(_ *fixture, o owner) page { return o.freezes("username", "anna", "password", password) })
	f("authenticator", func(h *fixture, o owner) page {
		return o.freezes("username", "anna", "password", "filled in by the browser", "code", h.code(0))
	})
	f("passkey", func(_ *fixture, o owner) page { return o.touches(o.get("/freeze")) })
	f("session", func(_ *fixture, o owner) page { o.enters("anna", password); return o.freezes() })
}

func (h *fixture) passwordFailures() uint8 {
	a, _, _ := h.bank.Access(anna)
	return a.Lanes[journal.LaneUnknownDevice].Failures
}

func TestFreeze_TakesARightProofBesideAWrongOne_AndCountsEach(t *testing.T) {
	f := func(given string, code func(*fixture) string, key string, failures uint8) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			v.freezes("username", "anna", "password", given, "code", code(h)).want(t, 200, h.says(key))
			if h.frozen() != (key == "frozen-title") || h.passwordFailures() != failures {
				t.Errorf("frozen is %v after %d failures, want %d", h.frozen(), h.passwordFailures(), failures)
			}
		})
	}
	right := func(h *fixture) string { return h.code(0) }
	stale := func(h *fixture) string { return h.code(-5) }
	short := func(*fixture) string { return "123" }
	used := func(h *fixture) string {
		v := h.browser()
		_, link := h.pay()
		v.submit(v.toCode(link), "code", "code", h.code(0))
		return h.code(0)
	}
	f(password, stale, "frozen-title", 0)
	f(password, used, "frozen-title", 0)
	f(password, short, "frozen-title", 0)
	f(password, right, "frozen-title", 0)
	f("a guess", right, "frozen-title", 2)
	f("a guess", stale, "alert-freeze-wrong", 2)
	f("a guess", used, "alert-freeze-wrong", 2)
	f("a guess", short, "alert-freeze-wrong", 1)
	f("", short, "alert-freeze-malformed", 0)
}

func TestRule9_TwoProofsInOneFormGiveNoMoreGuesses(t *testing.T) {
	f := func(given string, rightCode bool, key string) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			for range journal.LockAfter / 2 {
				v.freezes("username", "anna", "password", "a guess", "code", h.wrongCode()).want(t, 200, h.says("alert-freeze-wrong"))
			}
			code := h.wrongCode()
			if rightCode {
				code = h.code(0)
			}
			v.freezes("username", "anna", "password", given, "code", code).want(t, 200, h.says(key))
		})
	}
	f("a guess", true, "frozen-title")        // the fifth attempt
	f(password, false, "alert-freeze-locked") // the sixth
}

// sealsAnew replaces anna's sealed password or seed just before the next freeze or sign-in is committed. With nil, the secret
// stays the same, as when the key-encryption key changes.
func (h *fixture) sealsAnew(secret command.Secret, plain []byte) {
	c, _, _ := h.bank.CustomerByID(anna)
	purpose, sealed := session.PasswordPurpose(anna), c.PasswordSealed
	if secret == command.Secret_SECRET_TOTP {
		purpose = session.TOTPPurpose(anna)
		sealed = c.TOTPSealed
	}
	if plain == nil {
		plain, _ = h.kek.Open(purpose, sealed)
	}
	replaces := sha256.Sum256(sealed)
	reseal := &command.Reseal{Secret: secret, Id: anna, Replaces: replaces[:], Sealed: h.kek.Seal(purpose, plain)}
	h.bank.before = func(cmd *journal.Command) error {
		if cmd.GetFreeze() != nil || cmd.GetSignIn() != nil {
			h.bank.before = nil
			h.bank.Must(&journal.Command{Body: &command.Command_Reseal{Reseal: reseal}})
		}
		return nil
	}
}

func TestRightProof_CountsWhileTheKeyChanges_ButNotOnceItIsReplaced(t *testing.T) {
	f := func(secret command.Secret, plain []byte, give func(*fixture, *browser) page, key string) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, v *browser) {
			h.sealsAnew(secret, plain)
			if give(h, v).want(t, 200, h.says(key)); h.frozen() != (key == "frozen-title") {
				t.Errorf("%s: frozen is %v", key, h.frozen())
			}
		})
	}
	byPassword := func(_ *fixture, v *browser) page { return v.freezes("username", "anna", "password", password) }
	byCode := func(h *fixture, v *browser) page { return v.freezes("username", "anna", "code", h.code(0)) }
	signIn := func(_ *fixture, v *browser) page { return v.enters("anna", password) }
	another, err := session.HashPassword(newPassword, session.Cheap)
	if err != nil {
		t.Fatal(err)
	}
	f(command.Secret_SECRET_PASSWORD, nil, byPassword, "frozen-title")
	f(command.Secret_SECRET_TOTP, nil, byCode, "frozen-title")
	f(command.Secret_SECRET_PASSWORD, nil, signIn, "payments-title")
	f(command.Secret_SECRET_PASSWORD, []byte(another), byPassword, "alert-freeze-wrong")
	f(command.Secret_SECRET_TOTP, []byte("another twenty bytes"), byCode, "alert-freeze-wrong")
	f(command.Secret_SECRET_PASSWORD, []byte(another), signIn, "alert-wrong")
}

func TestFreeze_ADoubleClickSaysThatItIsFrozen_AndALaterCopyDoesNothing(t *testing.T) {
	f := func(prepare func(*fixture, owner) func() page, later string) {
		t.Helper()
		withOwner(t, func(t *testing.T, h *fixture, o owner) {
			click := prepare(h, o)
			for range 2 {
				click().want(t, 200, h.says("frozen-title"))
			}
			h.block(false)
			if click().want(t, 200, h.says(later)); h.frozen() {
				t.Errorf("%s: frozen again", later)
			}
		})
	}
	f(func(h *fixture, o owner) func() page {
		code := h.code(0)
		return func() page { return o.freezes("username", "anna", "code", code) }
	}, "alert-freeze-wrong")
	f(func(_ *fixture, o owner) func() page {
		send := o.signs(o.get("/freeze"))
		return func() page { return send(o.browser) }
	}, "alert-passkey-unknown")
	f(func(_ *fixture, o owner) func() page {
		o.enters("anna", password)
		p := o.get("/freeze")
		return func() page { return o.follow(o.submit(p, "freeze")) }
	}, "alert-freeze-session")
}

func TestRule9_GuessesAtTheFreezePageAreCountedWithPasswords_AndStopNoPayment(t *testing.T) {
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		o.enters("anna", password)
		stranger := h.browser()
		for n := range journal.LockAfter + 1 {
			want, with := "alert-freeze-wrong", []string{"code", h.wrongCode()}
			if n%2 == 1 {
				with = []string{"password", "a guess"}
			}
			if n == journal.LockAfter {
				want = "alert-freeze-locked"
			}
			for _, name := range []string{"anna", "nobody"} {
				stranger.freezes(append(with, "username", name)...).want(t, 200, h.says(want))
			}
		}
		stranger.freezes("username", "anna", "code", h.code(0)).want(t, 200, h.says("alert-freeze-locked"))
		stranger.freezes("username", "anna").want(t, 200, h.says("alert-freeze-malformed"))
		o.send("POST", "/freeze", url.Values{"csrf": {"forged"}}).want(t, 403)
		_, link := h.pay()
		o.touches(o.get(link)).want(t, 200, h.says("settled-title"))
		o = o.elsewhere()
		o.touches(o.get("/freeze")).want(t, 200, h.says("frozen-title"))
	})
}

func TestFreeze_WorksWhileTheGateIsClosed_AndSaysSoIfItCannot(t *testing.T) {
	f := func(trouble func(*faultyNode), key string) {
		t.Helper()
		withBank(t, func(t *testing.T, h *fixture, _ *browser) {
			trouble(h.bank)
			if h.browser().freezes("username", "anna", "password", password).want(t, 200, h.says(key)); h.frozen() != (key == "frozen-title") {
				t.Errorf("%s: frozen is %v", key, h.frozen())
			}
		})
	}
	f(func(b *faultyNode) { b.refusals[gate.SignIn] = cluster.Refusal{Reason: gate.Breaker} }, "frozen-title")
	f(func(b *faultyNode) { b.refusals[gate.SignIn] = noLeader() }, "alert-freeze-later")
	f(func(b *faultyNode) { b.verdict = only[*command.Command_Freeze](journal.NotUpgraded) }, "alert-freeze-later")
}

func TestFrozen_IsShownOnlyToTheBrowserThatFroze_WhileTheFreezeHolds(t *testing.T) {
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		unseen := h.says("alert-freeze-unseen")
		o.follow(o.get("/frozen")).want(t, 200, unseen)
		o.freezes("username", "anna", "password", password).want(t, 200, h.says("frozen-title"))
		o.get("/frozen").want(t, 200, h.says("frozen-title"))
		stranger := h.browser()
		stranger.follow(stranger.get("/frozen")).want(t, 200, unseen)
		h.block(false)
		o.follow(o.get("/frozen")).want(t, 200, unseen)
	})
}

func TestFreeze_InASessionThatAnOperatorHasBlocked_AsksForAFactor(t *testing.T) {
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		o.enters("anna", password)
		form := o.get("/freeze")
		h.block(true)
		o.follow(o.submit(form, "freeze")).want(t, 200, h.says("alert-freeze-unseen"))
		o.freezes("username", "anna", "password", password).want(t, 200, h.says("frozen-title"))
		unblock := &command.BlockCustomer{Customer: anna, Number: 1, Reason: "over", Operator: "li"}
		if h.bank.Must(&journal.Command{Body: &command.Command_BlockCustomer{BlockCustomer: unblock}}); !h.frozen() {
			t.Error("the freeze has ended with the operator's block")
		}
	})
}
