package customer

import (
	"errors"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/frontend/edge"
	"netbank/frontend/web"
	"netbank/session"
)

// showReset asks a customer who has forgotten the password for a passkey, or for the code that the bank's hotline has read
// out. A text message alone is no way: whoever has a stolen telephone would have the account.
func (c *Pages) showReset(q *request) {
	if q.id() != "" && !c.find(q) {
		return
	}
	view := web.Reset{Frame: c.frame(q, "reset-title"), Action: q.step("reset"), SignIn: q.step(""), Provider: c.Provider != nil}
	c.alert(q, &view.Frame, "reset-wrong", "reset-malformed", "reset-old", "reset-address", "reset-later", "reset-call", "passkey-unknown", "passkey-old", "passkey-whose",
		"provider-only")
	view.Passkey, view.Forget = c.askPasskey(q, &view.Frame, session.ToReset, c.passkeyDevice(q, nil), view.Action)
	if s, _ := c.openSession(q); s != nil && view.Forget != nil { // a customer may come here from Security
		view.Forget.CSRF = s.CSRFToken()
	}
	c.render(q, fasthttp.StatusOK, &view)
}

// beginReset checks the passkey or the code. The new password is asked for afterwards, because its rules would tell a stranger
// the customer's name.
func (c *Pages) beginReset(q *request) {
	if q.id() != "" && !c.find(q) {
		return
	}
	token, err := c.checkReset(q, time.Now().Add(PasswordBudget))
	if c.endReset(q, err) {
		return
	}
	if err != nil {
		c.answerSelfHelp(q, "reset", err)
		return
	}
	if !c.continuesReset(q, token) {
		c.setCookie(q.RequestCtx, c.resetCookie, token, session.ResetLifetime)
	}
	c.redirect(q, withSignInTime(q.step("new-password")))
}

// endReset answers the request if the error leaves no way on at any step of a reset, and reports whether it has.
func (c *Pages) endReset(q *request, err error) bool {
	switch locked, isLocked := errors.AsType[*session.LockedError](err); {
	case isLocked:
		c.redirectLocked(q, "code", locked.Until)
	case errors.Is(err, session.ErrBlocked):
		c.redirectToStep(q, "blocked", "")
	case errors.Is(err, session.ErrRecoveryNeeded):
		c.redirectToStep(q, "reset", "reset-call")
	case errors.Is(err, session.ErrReset):
		c.redirectToStep(q, "reset", "reset-old")
	default:
		return false
	}
	return true
}

func (c *Pages) checkReset(q *request, deadline time.Time) (token string, err error) {
	if q.hasAssertion() {
		a, err := c.checkAssertionTo(q, session.ToReset)
		if err != nil {
			return "", err
		}
		return c.Sessions.BeginResetByPasskey(&a, deadline)
	}
	if err := c.admitUrgent(q); err != nil {
		return "", err
	}
	return c.Sessions.BeginResetByCode(c.client(q), q.field("username"), q.field("code"), deadline)
}

// requireReset opens the browser's permission to set a password, if this step is due. If it returns nil, it has answered the request.
func (c *Pages) requireReset(q *request, step string) *session.Reset {
	if q.id() != "" && !c.find(q) {
		return nil
	}
	cookie := q.Request.Header.Cookie(c.resetCookie)
	r, err := c.Sessions.OpenReset(cookie)
	switch {
	case len(cookie) == 0 && q.justSignedIn():
		c.redirectToStep(q, "", "cookies")
	case errors.Is(err, session.ErrUnavailable):
		c.showUnavailable(q, "factors-unseen", q.step("new-password"))
	case err != nil, r.Used && !q.IsPost(): // the form may be the second half of a double click
		c.redirectToStep(q, "reset", "reset-old")
	case r.NeedsFactor() && step != "reset-factor":
		c.redirectToStep(q, "reset-factor", "")
	case !r.NeedsFactor() && step != "new-password":
		c.redirectToStep(q, "new-password", "")
	default:
		return r
	}
	return nil
}

func (c *Pages) showNewPassword(q *request) {
	r := c.requireReset(q, "new-password")
	if r == nil {
		return
	}
	view := web.NewPassword{Frame: c.frame(q, "new-password-title"), Action: q.step("new-password"), Username: r.Profile.Username, Min: session.ChosenMin}
	c.alert(q, &view.Frame, "password-repeat", "password-short", "password-long", "password-characters", "password-own", "password-breached", "reset-again")
	c.render(q, fasthttp.StatusOK, &view)
}

func (c *Pages) setNewPassword(q *request) {
	r := c.requireReset(q, "new-password")
	if r == nil {
		return
	}
	if q.field("chosen") != q.field("again") {
		c.redirectToStep(q, "new-password", "password-repeat")
		return
	}
	err := c.paceSelfHelp(q, r.Customer)
	if err == nil {
		err = c.Sessions.ResetPassword(r, q.field("chosen"), time.Now().Add(PasswordBudget))
	}
	var unfit *session.UnfitError
	switch {
	case err == nil:
		if !r.Used {
			c.Logger.Info("customer: a forgotten password was reset", "customer", r.Customer, "reference", edge.Reference(q.RequestCtx))
		}
		c.forgetSession(q) // the next page leads to the sign-in
		c.redirectToStep(q, "password-set", "")
	case errors.As(err, &unfit):
		c.redirectToStep(q, "new-password", "password-"+string(unfit.Why))
	case c.endReset(q, err):
	case errors.Is(err, session.ErrUsed):
		c.redirectToStep(q, "reset", "reset-old")
	default:
		c.redirectToStep(q, "new-password", "reset-again")
	}
}

// showPasswordSet leads on to the sign-in. A reset begins no session, so it is no way past the waiting room.
func (c *Pages) showPasswordSet(q *request) {
	if q.id() != "" && !c.find(q) {
		return
	}
	c.setCookie(q.RequestCtx, c.resetCookie, "", -time.Second)
	c.showMessage(q, fasthttp.StatusOK, messagePage{tone: "good", page: "password-set", primary: &web.Link{Href: q.step(""), Text: c.text(q, "sign-in")}})
}
