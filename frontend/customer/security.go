package customer

import (
	"errors"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/frontend/edge"
	"netbank/frontend/web"
	"netbank/session"
)

// passwordAction is the address of the form for a new password, and passwordChanged that of the page that says that it
// was changed.
const (
	passwordAction  = "/security/password"
	passwordChanged = "/security?why=password-changed"
)

// security shows the page where customers change how they sign in, and their daily limits.
func (c *Pages) security(q *request) {
	if !c.requireSession(q) {
		return
	}
	view := web.Security{
		Frame: c.frame(q, "security-title"), Action: passwordAction, CSRF: q.csrf(), Username: q.session.Username,
		Since: c.text(q, "password-from-bank"), Min: session.ChosenMin,
	}
	view.ByProvider = q.session.ByProvider
	view.PasswordURL = c.PasswordURL
	view.Advice = "" // the advice leads to this very page
	c.alert(q, &view.Frame, "password-wrong", "password-repeat", "password-short", "password-long", "password-characters", "password-own", "password-breached",
		"password-same", "password-busy", "password-unknown")
	if changed := q.session.PasswordChanged; changed != 0 {
		view.Since = c.text(q, "password-since", "Time", c.clock(q, changed))
		if string(q.QueryArgs().Peek("why")) == "password-changed" && q.session.BeganWithNewPassword() {
			view.Done = c.text(q, "password-changed")
		}
	}
	c.addLimits(q, &view)
	c.noteLastRefusal(q, &view.Frame, "security")
	c.render(q, fasthttp.StatusOK, &view)
}

// changePassword asks for the present password even though the customer is signed in, because somebody else may be
// using a screen that was left. Then it asks for the customer's best second factor, so that somebody who knows the
// password cannot lock the customer out by changing it.
func (c *Pages) changePassword(q *request) {
	if !c.requireSession(q) || !c.checkCSRF(q) {
		return
	}
	if q.field("chosen") != q.field("again") {
		c.redirect(q, "/security?why=password-repeat")
		return
	}
	if refusal, refused := c.Bank.Refused(gate.SignIn); refused {
		c.answerPasswordBusy(q, refusal.Reason.String())
		return
	}
	change, err := c.Sessions.PreparePassword(q.session, q.field("present"), q.field("chosen"), time.Now().Add(PasswordBudget))
	if err != nil {
		c.answerPasswordUnchanged(q, err)
		return
	}
	have, err := c.Sessions.Factors(q.session)
	switch {
	case err != nil:
		c.answerPasswordUnchanged(q, err)
	case have.TOTP || have.Phone != "" || len(have.Passkeys) > 0:
		c.begin(q, change)
	default: // without a second factor the customer cannot pay either, and there is nothing to ask for
		c.applyPasswordChange(q, &challenge{change: &change}, nil, time.Now().Add(SubmitBudget))
	}
}

// applyPasswordChange changes the password, and renews the session.
func (c *Pages) applyPasswordChange(q *request, a *challenge, proof *journal.Proof, deadline time.Time) {
	changed, err := c.Sessions.EnactPassword(q.session, a.change, proof, deadline)
	switch {
	case errors.Is(err, session.ErrUsed), errors.Is(err, session.ErrPasskey):
		c.redirect(q, q.at(a, "code", a.method, refusedWhy(a.method, err)))
		return
	case err != nil:
		c.answerPasswordUnchanged(q, err)
		return
	}
	c.Logger.Info("customer: a password was changed", "customer", q.session.Customer, "reference", edge.Reference(q.RequestCtx))
	c.setCookie(q.RequestCtx, c.sessionCookie, changed.Cookie, 0)
	if proof != nil {
		c.remember(q, changed.Session) // the other devices are not known any more
	}
	c.redirect(q, passwordChanged)
}

// answerPasswordBusy says that a password was not checked, and why, as a code.
func (c *Pages) answerPasswordBusy(q *request, code string) {
	c.countRefusal(q, code)
	c.redirect(q, "/security?why=password-busy&reason="+code)
}

// answerPasswordUnchanged says why a password was not changed, or that it is not known whether it was.
func (c *Pages) answerPasswordUnchanged(q *request, err error) {
	var locked *session.LockedError
	var unfit *session.UnfitError
	why := "unknown"
	switch {
	case errors.As(err, &locked):
		c.redirectLocked(q, "password", locked.Until)
		return
	case errors.Is(err, session.ErrReplaced), errors.Is(err, session.ErrEnded):
		c.redirectToStep(q, "", "session")
		return
	case errors.As(err, &unfit):
		why = string(unfit.Why)
	case errors.Is(err, session.ErrBusy):
		c.answerPasswordBusy(q, CodeBusy)
		return
	case errors.Is(err, session.ErrWrong):
		why = "wrong"
	case cluster.NothingDone(err):
		c.answerPasswordBusy(q, refusalOf(err).Reason.String())
		return
	}
	if why == "unknown" || errors.Is(err, session.ErrCredential) {
		c.Logger.Error("customer: a password could not be changed", "reference", edge.Reference(q.RequestCtx), "error", err)
	}
	c.redirect(q, "/security?why=password-"+why)
}
