package customer

import (
	"errors"
	"html"
	"maps"
	"regexp"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/web"
	"netbank/internal/waiting/pacing"
	"netbank/session/passkeytest"
)

// owner is anna's browser, in which she has enrolled a passkey and signed out. Her authenticator keeps no counter.
type owner struct {
	*browser
	t   *testing.T
	key *passkeytest.Authenticator
}

func withOwner(t *testing.T, test func(*testing.T, *fixture, owner), change ...func(*passkeytest.Authenticator)) {
	withBank(t, func(t *testing.T, h *fixture, _ *browser) { test(t, h, newOwner(t, h, change...)) })
}

func newOwner(t *testing.T, h *fixture, change ...func(*passkeytest.Authenticator)) owner {
	t.Helper()
	h.addFactors()
	o := owner{h.browser(), t, passkeytest.New("https://pay.bank.example")}
	o.key.Counts = false
	for _, f := range change {
		f(o.key)
	}
	o.enters("anna", password)
	o.enrolsOn(o.key)
	o.signsOut()
	return o
}

// elsewhere returns the same person with the same authenticator, in a browser that the bank does not know.
func (o owner) elsewhere() owner { return owner{o.h.browser(), o.t, o.key} }

func (o owner) signsOut() {
	o.t.Helper()
	o.h.bank.Skip(time.Second)
	o.follow(o.submit(o.get("/payments"), "sign-out")).want(o.t, 200, o.h.says("signed-out-title"))
}

var passkeyForm = regexp.MustCompile(`(?s)<form[^>]*data-passkey="get".*?</form>`)

// signs answers the page's form for a passkey, and returns the request that sends it.
func (o owner) signs(p page, with ...string) func(*browser) page {
	o.t.Helper()
	with = append(with, "credential", signs(o.t, o.key, p))
	p.body = passkeyForm.FindString(p.body)
	step := "code"
	for _, other := range []string{"sign-in", "reset", "freeze"} {
		if strings.Contains(p.body, "/"+other) {
			step = other
		}
	}
	return func(v *browser) page {
		o.h.bank.Skip(time.Second)
		return v.follow(v.submit(p, step, with...))
	}
}

func (o owner) touches(p page, with ...string) page {
	o.t.Helper()
	return o.signs(p, with...)(o.browser)
}

// linkTo returns the address of the page's link with that text.
func (p page) linkTo(t testing.TB, text string) string {
	t.Helper()
	m := regexp.MustCompile(`href="([^"]*)"[^>]*>` + regexp.QuoteMeta(text) + `</a>`).FindStringSubmatch(p.body)
	if m == nil {
		t.Fatalf("%s has no link %q:\n%s", p.address, text, p.body)
	}
	return html.UnescapeString(m[1])
}

func (h *fixture) epoch() journal.Epoch {
	a, _, _ := h.bank.Access(anna)
	return a.Epoch
}

func TestOneTouch_OnePageAndOneCommitBeforeTheGrant(t *testing.T) {
	for _, counts := range []bool{false, true} {
		withOwner(t, func(t *testing.T, h *fixture, o owner) {
			o.claims("1")
			id, link := h.pay()
			commits := 0
			h.bank.before = func(*journal.Command) error { commits++; return nil }
			p := o.get(link)
			p.want(t, 200, h.says("touch-title"), "blue heron", "Shop 店", "128.00", mask(web.English, account), h.says("not-me"))
			p.wantNot(t, "ANNA", "anna", "Everyday", "1,000", `name="password"`)
			p = o.touches(p)
			p.want(t, 200, h.says("settled-title"), "ANNA")
			p.wantNot(t, h.says("offer-passkey"))
			if h.state(id) != journal.StateSettled || commits != 1 {
				t.Fatalf("the payment is %v after %d commits besides the grant", h.state(id), commits)
			}
			_, link = h.pay() // still signed in
			o.touches(o.get(link)).want(t, 200, h.says("settled-title"))
		}, func(a *passkeytest.Authenticator) { a.Counts = counts })
	}
}

func TestPasskey_ASyncedOnePaysWhenItsCounterGoesBack(t *testing.T) {
	for synced, want := range map[bool]string{true: "settled-title", false: "alert-passkey-refused"} {
		withOwner(t, func(t *testing.T, h *fixture, o owner) {
			o.key.Count = 0
			_, link := h.pay()
			o.touches(o.get(link)).want(t, 200, h.says(want))
			if noted := strings.Contains(h.sessionLogs.String(), "the counter of a synced passkey has not advanced"); noted != synced {
				t.Errorf("synced: %v, but the log says %s", synced, &h.sessionLogs)
			}
		}, func(a *passkeytest.Authenticator) { a.Synced, a.Count = synced, 1 })
	}
}

func TestPasskey_ItsNameMayHaveEmojiButNothingHidden(t *testing.T) {
	f := func(want bool, names ...string) {
		t.Helper()
		for _, name := range names {
			if _, ok := passkeyName(name); ok != want {
				t.Errorf("%+q is taken: %v", name, ok)
			}
		}
	}
	f(true, "👩\u200d💻 笔记本", "👩🏽\u200d💻", "❤\ufe0f\u200d🔥", "1\ufe0f\u20e3", "🇨🇳", "\U0001fae9", "گوشی\u200cام",
		"🏴\U000e0067\U000e0062\U000e0073\U000e0063\U000e0074\U000e007f")
	f(false, "", "\u200d", "\ufe0f", "\u3164", "a\u200db", "a\nb", "a\u0085b", "a\u202eb", "a\u2066b", "a\u200fb", "a\u2028b", "a\xffb")
}

func TestOneTouch_AnotherAccountIsSignedAndRemembered(t *testing.T) {
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		id, link := h.pay()
		o.touches(o.get(o.get(link).linkTo(t, mask(web.English, second)))).want(t, 200, h.says("settled-title"))
		if p, _, _ := h.bank.Payment(id); p.DebtorAccount != second {
			t.Fatalf("it was paid from %s", p.DebtorAccount)
		}
		o.signsOut()
		_, link = h.pay()
		o.get(link).want(t, 200, "<dd>"+mask(web.English, second))
		_, link = h.pay(func(c *command.CreatePayment) { c.DebtorAccount = account })
		o.get(link).wantNot(t, mask(web.English, second))
		_, link = h.pay(func(c *command.CreatePayment) { c.Currency = "EUR" })
		o.touches(o.get(link)).want(t, 200, h.says("no-account-title"))
	})
}

func TestBoundConsent_OneTouchConfirmsOnlyWhatItsPageShowed(t *testing.T) {
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		id, link := h.pay()
		other, otherLink := h.pay(func(c *command.CreatePayment) { c.CreditorName = "Another shop" })
		shown, epoch := o.get(link), h.epoch()
		answer := signs(t, o.key, shown)
		_, fields := shown.form(t, "code")
		f := func(p page, step, alert string, with ...string) {
			t.Helper()
			o.follow(o.submit(p, step, with...)).want(t, 200, h.says("alert-"+alert))
			if h.state(id) != journal.StateReceived || h.state(other) != journal.StateReceived || h.epoch() != epoch {
				t.Fatal(h.state(id), h.state(other), h.epoch())
			}
		}
		f(o.get(otherLink), "code", "passkey-refused", "credential", answer)
		f(o.get(otherLink), "code", "passkey-old", "credential", answer, "challenge", fields.Get("challenge"))
		f(o.get(shown.linkTo(t, mask(web.English, second))), "code", "passkey-refused", "credential", answer)
		f(o.get("/sign-in"), "sign-in", "passkey-old", "credential", answer, "challenge", fields.Get("challenge"))
		plain := o.get("/sign-in")
		token := regexp.MustCompile(`name="challenge" value="([^"]*)"`).FindStringSubmatch(plain.body)[1]
		f(shown, "code", "passkey-old", "credential", signs(t, o.key, plain), "challenge", token)
		f(shown, "code", "passkey-refused", "credential", "{}")
		o.key.Careless = true
		for range journal.LockAfter { // these lock nobody out
			f(shown, "code", "passkey-refused", "credential", signs(t, o.key, shown))
		}
		o.key.Careless, o.key.Origin = false, "https://pay.bank.example.net"
		f(shown, "code", "passkey-refused", "credential", signs(t, o.key, shown))
		o.header = map[string]string{"Sec-Fetch-Site": "cross-site"}
		o.submit(shown, "code", "credential", answer).want(t, 403)
		o.header = nil
		o.follow(o.submit(shown, "code", "credential", answer)).want(t, 200, h.says("settled-title"))
	})
}

func TestOutMeansOut_AnAssertionIsValidOnceAndNotAfterASignOut(t *testing.T) {
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		send := o.signs(o.get("/sign-in"))
		send(o.browser).want(t, 200, h.says("payments-title"))
		send(h.browser()).want(t, 200, h.says("alert-passkey-old"))
		id, link := h.pay()
		withheld := o.signs(o.get(link))
		o.signsOut()
		send(h.browser()).want(t, 200, h.says("alert-passkey-old"))
		withheld(o.browser).want(t, 200, h.says("alert-passkey-old"), h.says("touch-nothing"))
		late := o.signs(o.get(link))
		h.bank.Skip(10 * time.Minute)
		late(o.browser).want(t, 200, h.says("alert-passkey-old"))
		h.wantState(id, journal.StateReceived)
	})
}

func TestAtMostOneDebit_OneTouchThatIsSentTwice(t *testing.T) {
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		_, link := h.pay()
		send := o.signs(o.get(link))
		h.bank.beforeConfirm = func(cluster.Confirmation) {
			h.bank.beforeConfirm = nil
			send(h.browser()).want(t, 200, h.says("doubt-title")) // while the first is under way
		}
		send(o.browser).want(t, 200, h.says("settled-title"))
		send(h.browser()).want(t, 200, h.says("settled-title"))
		if len(h.bank.confirms) != 1 {
			t.Fatalf("%d confirmations", len(h.bank.confirms))
		}
	})
}

func TestRefusedMeansNotCharged_OneTouchThatTheGateRefuses(t *testing.T) {
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		id, link := h.pay()
		h.bank.answers = func() (cluster.Confirmed, error) {
			if p, _, _ := h.bank.Payment(id); p.Executor == (journal.Executor{}) {
				t.Error("other nodes cannot know that a confirmation waits here")
			}
			return cluster.Confirmed{Refusal: &cluster.Refusal{Reason: gate.QueueFull}}, nil
		}
		send := o.signs(o.get(link))
		busy := send(o.browser)
		busy.want(t, 503, h.says("busy-text"))
		h.bank.answers = nil
		send(h.browser()).want(t, 200, h.says("alert-passkey-old")) // what was refused stays refused
		o.touches(o.get(busy.linkTo(t, h.says("try-again")))).want(t, 200, h.says("settled-title"))
	})
}

func TestOneTouch_IsRefusedWithTheReason(t *testing.T) {
	f := func(change func(*fixture), status int, text string, stillKnown bool) {
		t.Helper()
		withOwner(t, func(t *testing.T, h *fixture, o owner) {
			id, link := h.pay()
			send := o.signs(o.get(link))
			change(h)
			send(o.browser).want(t, status, h.says(text))
			if known := strings.Contains(o.get(link+"&way=passkey").body, "blue heron"); known != stillKnown || h.state(id) != journal.StateReceived {
				t.Errorf("%s: the device is known: %v; the payment is %v", text, known, h.state(id))
			}
		})
	}
	f(func(h *fixture) { h.block(true) }, 403, "blocked-title", false)
	f(func(h *fixture) {
		for range journal.LockAfter {
			h.bank.Must(&journal.Command{Body: &command.Command_Attempt{Attempt: &command.Attempt{Customer: anna, Factor: command.Factor_FACTOR_TOTP}}})
		}
	}, 403, "locked-code", true)
	f(func(h *fixture) {
		h.bank.Must(&journal.Command{Body: &command.Command_ResetFactors{ResetFactors: &command.ResetFactors{Customer: anna, Reason: "lost", Operator: "li"}}})
	}, 200, "alert-passkey-refused", false)
	f(func(h *fixture) {
		h.bank.Must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{
			Id: anna, Username: "carl", ReservedMessage: "blue heron", Person: command.Person_PERSON_OTHER,
			Accounts: []*command.Account{{Number: second, Currency: "CNY"}},
		}}})
	}, 200, "alert-passkey-refused", false)
	f(func(h *fixture) {
		h.bank.before = func(*journal.Command) error { return errors.New("no leader") }
	}, 503, "unavailable-unsure", true)
}

func TestOneTouch_ThePasswordStaysAndTheBrowserCanForget(t *testing.T) {
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		_, link := h.pay()
		p := o.get(o.get(link).linkTo(t, h.says("way-password")))
		p = o.follow(o.submit(p, "sign-in", "username", "anna", "password", "a wrong one"))
		p.want(t, 200, h.says("alert-wrong"))
		o.follow(o.submit(p, "sign-in", "username", "bert", "password", password)).want(t, 200, h.says("confirm-title"))
		o.open(link+"&way=passkey").wantNot(t, mask(web.English, account)) // somebody else is signed in
		o.signsOut()

		for _, signedIn := range []bool{false, true} {
			if signedIn {
				o.touches(o.get("/sign-in"))
			}
			o.follow(o.submit(o.get(link), "forget"))
			p = o.get(link)
			p.want(t, 200, `name="password"`)
			p.wantNot(t, "blue heron", h.says("not-me"))
		}
	})
}

func TestPasskey_SignsInWhereItCan(t *testing.T) {
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		_, link := h.pay()
		away := o.elsewhere()
		p := away.get(link)
		p.wantNot(t, "blue heron")
		away.touches(away.touches(p)).want(t, 200, h.says("settled-title"))
		away = o.elsewhere()
		away.touches(away.get(signInForMandates)).want(t, 200, h.says("mandates-title"))
	})

	// Passkeys of 0.2.0 have the customer's number as their handle.
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		away := o.elsewhere()
		away.touches(away.get("/sign-in")).want(t, 200, h.says("payments-title"))
	}, func(a *passkeytest.Authenticator) { a.Handle = []byte{2, 0, 0, 0, 0, 0, 0, 0, anna} })

	// Earlier versions gave passkeys a handle that names nobody.
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		away := o.elsewhere()
		away.touches(away.get("/sign-in")).want(t, 200, h.says("alert-passkey-whose"))
		for _, name := range []string{"bert", "nobody"} {
			away.touches(away.get("/sign-in"), "username", name).want(t, 200, h.says("alert-passkey-refused"))
		}
		away.touches(away.get("/sign-in"), "username", "anna").want(t, 200, h.says("payments-title"))
	}, func(a *passkeytest.Authenticator) { a.Handle = make([]byte, 16) })

	// One that is not discoverable signs in where its owner has paid, also under an earlier version.
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		_, link := h.pay()
		o.touches(o.get(link)).want(t, 200, h.says("settled-title"))
		away := o.elsewhere()
		away.cookies[h.pages.deviceCookie] = o.cookies[h.pages.deviceCookie]
		away.touches(away.get("/sign-in")).want(t, 200, h.says("payments-title"))
	}, func(a *passkeytest.Authenticator) { a.Handle = []byte{} })
}

func TestFairLine_APasskeyNeedsNoTurnWhilePasswordsAreTheLimit(t *testing.T) {
	withOwner(t, func(t *testing.T, h *fixture, o owner) {
		h.pages.Line, h.bank.line.Pace = true, pacing.Pace{PerSecond: 2}
		h.close(true)
		h.crowd(2)
		_, link := h.pay()
		p := o.open(link) // the core is the limit
		p.want(t, 200, people+"2")
		p.wantNot(t, h.says("line-passkey"))

		h.bank.line.Passkeys = true
		wait := stepOf(link, "wait")
		o.open(wait).want(t, 200, h.says("touch-title"))
		h.bank.line.Passkeys = false // AdmittedStaysAdmitted
		p = o.open(wait)

		// The same pass gains a password nothing.
		h.bank.line.Passkeys = true
		claimer := h.browser()
		maps.Copy(claimer.cookies, o.cookies)
		action := stepOf(link, "sign-in")
		typed := map[string][]string{"username": {"anna"}, "password": {password}}
		epoch := h.epoch()
		claimer.send("POST", action, typed).want(t, 303)
		claimer.open(link+"&way=password").want(t, 200, people+"2")
		claimer.open(wait).want(t, 200, people+"2")
		typed["challenge"] = []string{""}
		claimer.send("POST", action, typed).want(t, 303)
		if h.epoch() != epoch {
			t.Fatal("a password was checked")
		}
		o.touches(p).want(t, 200, h.says("settled-title"))

		// On another device.
		_, link = h.pay()
		away := o.elsewhere()
		flows := h.bank.flows.Load()
		p = away.get(away.open(link).linkTo(t, h.says("passkey-sign-in")))
		p.wantNot(t, `name="password"`)
		away.open(p.linkTo(t, h.says("way-password"))).want(t, 200, people+"2")
		if h.bank.flows.Load() != flows {
			t.Error("a claim was counted as a visit")
		}
		away.touches(away.touches(p)).want(t, 200, h.says("settled-title"))
		if l := h.bank.Line(); l.Waiting != 2 || h.bank.flows.Load() != flows+1 {
			t.Errorf("%d wait, and %d visits were counted", l.Waiting, h.bank.flows.Load()-flows)
		}
	})
}

func TestPasskey_IDsHaveUpTo1023Bytes(t *testing.T) {
	withFactors(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		confirm := v.signIn(link, "anna")
		a := passkeytest.New("https://pay.bank.example")
		a.IDBytes = 1024
		p := v.get("/factors/new")
		made := creates(t, a, p)
		v.follow(v.submit(p, "new", "credential", made, "name", "Key")).want(t, 200, h.says("alert-passkey-made"))

		a.IDBytes = 1023
		v.enrolsOn(a)
		p = v.choose(confirm)
		v.follow(v.submit(p, "code", "credential", signs(t, a, p))).want(t, 200, h.says("settled-title"))
		p = v.follow(v.submit(v.get("/factors"), "remove"))
		v.follow(v.submit(p, "code", "credential", signs(t, a, p))).want(t, 200, h.says("factors-removed"))
	})
}

func TestOutMeansOut_ForgettingStopsTheQueuedPaymentOfAReplacedSession(t *testing.T) {
	withQueue(t, func(t *testing.T, h *queue, _ *browser) {
		o := newOwner(t, h.fixture)
		id, link := h.pay()
		asked := o.get(link)
		h.takeSeat()
		o.touches(asked).want(t, 200, h.says("queued-title"))
		h.browser().enters("anna", password)
		_, link = h.pay()
		o.follow(o.submit(o.get(link), "forget")).want(t, 200, `name="password"`)
		h.freeSeat()
		if p, _, _ := h.bank.Payment(id); p.State != journal.StateReceived {
			t.Errorf("the payment is %v", p.State)
		}
	})
}
