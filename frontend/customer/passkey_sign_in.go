package customer

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster/journal"
	"netbank/frontend/edge"
	"netbank/frontend/web"
	"netbank/session"
)

// passkeyAlerts are the alerts about a passkey that has not signed in.
var passkeyAlerts = []string{"passkey-refused", "passkey-old", "passkey-whose"}

// The values of the parameter way, with which a customer chooses how to sign in.
const (
	wayPasskey  = "passkey"
	wayPassword = "password"
)

// wayCookie remembers the choice of the password for one payment, whose path it has.
const wayCookie = "netbank-way"

// way returns the way that the address names, or else the one that was chosen for this payment.
func (q *request) way() string {
	if chosen := q.QueryArgs().Peek("way"); len(chosen) > 0 {
		return string(chosen)
	}
	return string(q.cookie(wayCookie))
}

func (q *request) prefersPassword() bool { return q.way() == wayPassword }

// rememberWay keeps the way that the address of a payment names for its other pages.
func (c *Pages) rememberWay(q *request) {
	switch {
	case q.prefersPassword():
		c.setCookieFor(q, q.place, wayCookie, wayPassword, 0)
	case len(q.cookie(wayCookie)) > 0:
		c.setCookieFor(q, q.place, wayCookie, "", -time.Second)
	}
}

// hasAssertion reports whether the form is one in which a passkey signs in.
func (q *request) hasAssertion() bool { return q.PostArgs().Has("challenge") }

// passkeyDevice is anyPasskeyDevice, if the passkeys of that customer sign in.
func (c *Pages) passkeyDevice(q *request, s *session.Session) *session.PasskeyDevice {
	own := c.anyPasskeyDevice(q, s)
	if own == nil || !c.Sessions.PasskeySignsIn(&own.Profile) {
		return nil
	}
	return own
}

// anyPasskeyDevice returns what the browser is known as, or nil. If somebody else is signed in, it is not known.
func (c *Pages) anyPasskeyDevice(q *request, s *session.Session) *session.PasskeyDevice {
	if c.lacksWebAuthn(q) {
		return nil
	}
	own := c.Sessions.PasskeyDevice(q.Request.Header.Cookie(c.passkeyCookie))
	if own != nil && s != nil && !own.Of(s) {
		return nil
	}
	return own
}

// rememberPasskey makes the browser a known device of the session's customer.
func (c *Pages) rememberPasskey(q *request, credential []byte, account string) {
	if cookie := c.Sessions.RememberPasskey(q.session, credential, account, q.Request.Header.Cookie(c.passkeyCookie)); cookie != "" {
		c.setCookie(q.RequestCtx, c.passkeyCookie, cookie, session.DeviceLifetime)
	}
}

// forget answers "not me": the browser forgets its customer, who is signed out if need be.
func (c *Pages) forget(q *request) {
	c.locate(q, q.id())
	if q.session, _ = c.openSession(q); q.session != nil && !c.checkCSRF(q) {
		return
	}
	for _, name := range [...]string{c.passkeyCookie, c.deviceCookie, c.accountCookie} {
		c.setCookie(q.RequestCtx, name, "", -time.Second)
	}
	if q.session != nil {
		c.signOut(q)
		return
	}
	// A confirmation of a session that has expired or was replaced may still wait.
	s, err := c.Sessions.OpenToEnd(q.Request.Header.Cookie(c.sessionCookie))
	if s != nil {
		err = c.Sessions.SignOut(s, time.Now().Add(SubmitBudget))
	}
	if errors.Is(err, session.ErrUnavailable) {
		c.showSignOutFailed(q)
		return
	}
	c.setCookie(q.RequestCtx, c.sessionCookie, signedOut, 0) // so that the back button drops the page; see signOut
	c.redirectToStep(q, "", "")
}

// signInView returns the sign-in page, with or without a payment. own may be nil.
func (c *Pages) signInView(q *request, own *session.PasskeyDevice) web.SignIn {
	var view web.SignIn
	if q.link == "" {
		view = web.SignIn{Frame: c.frame(q, "enter-title"), Action: q.step("")}
	} else {
		order := c.order(q)
		view = web.SignIn{Frame: c.frame(q, "sign-in-title"), Order: &order, Action: q.step("sign-in"), Cancel: &web.Form{Action: q.step("cancel")}}
	}
	view.Reset, view.Username = q.step("reset"), c.keptName(q)
	if c.Sessions.PasskeySite().On() {
		c.alert(q, &view.Frame, passkeyAlerts...)
	}
	view.Passkey, view.Forget = c.askPasskey(q, &view.Frame, session.ToSignIn, own, view.Action)
	view.Returning = view.Forget == nil && len(q.Request.Header.Cookie(c.deviceCookie)) > 0
	if view.Script == "" { // it shows the password, and polls beside a QR code
		c.allowScript(q, &view.Frame)
	}
	c.offerProvider(q, &view)
	return view
}

// askPasskey returns a page's form for a passkey, or nil if none can be used. If only those of the browser's own customer are,
// it also returns the form that makes the browser forget. own may be nil.
func (c *Pages) askPasskey(q *request, f *web.Frame, to session.Purpose, own *session.PasskeyDevice, action string) (*web.PasskeyForm, *web.Form) {
	if !c.Sessions.PasskeySite().On() || c.lacksWebAuthn(q) {
		return nil, nil
	}
	prompt, err := c.Sessions.Prompt(to, own, q.Request.Header.Cookie(c.deviceCookie))
	if err != nil { // there is no key, so nobody can sign in; the page's other form finds that out
		return nil, nil
	}
	c.allowScript(q, f)
	form := &web.PasskeyForm{Action: action, Challenge: prompt.Token, Options: prompt.Options}
	if !prompt.Personal {
		return form, nil
	}
	return form, &web.Form{Action: q.step("forget")}
}

// passkeysGoEarly reports whether the line is closed, but not to customers who need no password.
func (c *Pages) passkeysGoEarly() bool {
	return c.Line && c.Bank.Line().Passkeys && c.Sessions.PasskeySite().On()
}

// leavesLineByPasskey reports whether a browser that looks at its place need not wait, because it is a known device. One that
// another node has just sent to the line is not sent back at once.
func (c *Pages) leavesLineByPasskey(q *request) bool {
	if q.link == "" || q.wantsJSON() || q.prefersPassword() || q.QueryArgs().Has("soon") || len(q.Request.Header.Cookie(c.passkeyCookie)) == 0 {
		return false
	}
	if pass, _ := c.pass(q); !pass.PasskeyOnly && !c.passkeysGoEarly() {
		return false
	}
	s, _ := c.openSession(q)
	return c.passkeyDevice(q, s) != nil
}

// earlyOffer returns what the waiting page says to customers who may need no turn, or nil.
func (c *Pages) earlyOffer(q *request) *web.Offer {
	if c.Provider != nil && q.link != "" && c.Bank.Line().Passwords {
		return &web.Offer{Text: c.text(q, "line-password"), Link: web.Link{Href: with(q.step(""), "way", wayPassword), Text: c.text(q, "line-password-go")}}
	}
	if !c.passkeysGoEarly() || c.lacksWebAuthn(q) {
		return nil
	}
	return &web.Offer{Text: c.text(q, "line-passkey"), Link: web.Link{Href: with(q.step(""), "way", wayPasskey), Text: c.text(q, "passkey-sign-in")}}
}

// offerPasskeyOnly shows a sign-in page without the form for a password to somebody who has followed earlyOffer, and reports
// whether it has. Anybody can ask for it, so it gives no pass and counts no visit. A place in the line is kept.
func (c *Pages) offerPasskeyOnly(q *request) bool {
	if q.way() != wayPasskey || !c.passkeysGoEarly() || c.lacksWebAuthn(q) {
		return false
	}
	view := c.signInView(q, c.passkeyDevice(q, nil))
	if view.Passkey == nil {
		return false
	}
	view.Passkey.Action = with(view.Action, "way", wayPasskey)
	view.Provider = nil
	view.ByPassword = &web.Link{Href: q.step(""), Text: c.text(q, "way-password")}
	c.render(q, fasthttp.StatusOK, &view)
	return true
}

// signsInEarly reports whether a sign-in needs no turn. One by passkey costs neither a hash nor a call of the core, so it goes
// on even if the line has stopped letting passkeys in since its page was shown. The payment still has to be admitted.
func (c *Pages) signsInEarly(q *request) bool {
	q.byPasskey = q.hasAssertion()
	return q.byPasskey && (q.link != "" || c.passkeysGoEarly())
}

// signInByPasskey checks an assertion that only signs in. It leads to the step next or, for a payment, to its entry, which
// now knows the device.
func (c *Pages) signInByPasskey(q *request, next string) {
	a, ok := c.verifyAssertion(q, journal.PaymentID{})
	if !ok {
		return
	}
	signed, err := c.Sessions.SignInByPasskey(&a, q.Request.Header.Cookie(c.deviceCookie), time.Now().Add(SignInBudget))
	if err != nil {
		c.answerPasskeyRefused(q, err)
		return
	}
	q.session = signed.Session
	c.rememberPasskey(q, a.Proof.Credential, "")
	address := q.step(next)
	if q.link != "" {
		address = with(q.step(""), "way", wayPasskey)
	}
	c.beginSession(q, &signed, address)
}

// verifyAssertion verifies the form's assertion, which must be about this payment, or about none if that is zero. If it returns false,
// it has answered the request.
func (c *Pages) verifyAssertion(q *request, about journal.PaymentID) (session.Assertion, bool) {
	form := q.PostArgs()
	a, err := c.Sessions.CheckAssertion(form.Peek("challenge"), form.Peek("credential"), string(form.Peek("username")))
	if err == nil && a.Consent.Payment != about {
		err = session.ErrChallenge
	}
	if err != nil {
		c.answerPasskeyRefused(q, err)
		return a, false
	}
	// No hash slows down a customer who signs in again and again, and each time costs a commit.
	if wait := c.customers.Take(binary.BigEndian.AppendUint64(nil, uint64(a.Customer))); wait > 0 {
		c.answerRateLimited(q, wait, q.step(""))
		return a, false
	}
	return a, true
}

// answerPasskeyRefused answers a passkey that has not signed in.
func (c *Pages) answerPasskeyRefused(q *request, err error) {
	again, why := q.step(""), "passkey-refused"
	if q.way() == wayPasskey {
		again = with(again, "way", wayPasskey)
	}
	if account := q.QueryArgs().Peek("account"); len(account) > 0 {
		again = with(again, "account", string(fasthttp.AppendQuotedArg(nil, account)))
	}
	var locked *session.LockedError
	switch {
	case errors.As(err, &locked):
		c.redirectLocked(q, "code", locked.Until)
		return
	case errors.Is(err, session.ErrBlocked):
		edge.SetOutcome(q.RequestCtx, edge.Rejected)
		c.redirectToStep(q, "blocked", "")
		return
	case errors.Is(err, session.ErrUnavailable), errors.Is(err, session.ErrNoKey):
		c.refuse(q, noLeader(), "")
		return
	case errors.Is(err, session.ErrChallenge):
		why = "passkey-old"
	case errors.Is(err, session.ErrOnlyAtProvider):
		again, why = q.step(""), "provider-only"
	case errors.Is(err, session.ErrPasskeyName):
		again, why = q.step(""), "passkey-whose" // only the page with the form for the password has a field for the name
	}
	c.redirect(q, with(again, "why", why))
}
