package customer

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster/journal"
	"netbank/frontend/web"
	"netbank/session"
)

// untouched is a parameter in addresses that a page opens by itself. As the customer did nothing, such a request does
// not renew the session. Otherwise two open pages would keep each other's session alive.
const untouched = "idle"

// watchSession returns what a page says about the end of its session. It also makes the page reload after that end, so that
// the reserved message and the accounts do not stay on a screen that was left. page is the page's address. It returns
// nil on pages that do not watch the session.
//
// WCAG 2.2, 2.2.1 asks for a warning at least 20 seconds before the end and a simple way to extend the session, ten
// times. Here the warning comes EndingNotice before the end, and the session can be extended until it is 30 minutes
// old. That limit serves security.
func (c *Pages) watchSession(q *request, page string) *web.Ending {
	if q.ends.IsZero() {
		return nil
	}
	left, final := q.reloadAfterSession(page, q.ends)
	if final {
		return &web.Ending{Text: c.text(q, "ending-absolute", "Minutes", minutes(left))}
	}
	e := &web.Ending{Extend: &web.Link{Href: page, Text: c.text(q, "ending-extend")}}
	if e.Later = left >= session.IdleLimit-session.RenewAfter; e.Later {
		e.Text = c.soon[q.locale]
		return e
	}
	e.Text = c.text(q, "ending-idle", "Minutes", minutes(left))
	return e
}

// reloadAfterSession makes the browser load page once the session is over: at idleEnd, or at the absolute limit if that comes first.
func (q *request) reloadAfterSession(page string, idleEnd time.Time) (left time.Duration, final bool) {
	idle := idleEnd.Sub(q.session.Seen)
	absolute := q.session.SignedIn.Add(session.AbsoluteLimit).Sub(q.session.Seen)
	left = min(idle, absolute)
	q.Response.Header.Set("Refresh", strconv.Itoa(int(math.Ceil(left.Seconds()))+1)+"; url="+with(page, untouched, "1"))
	return left, absolute < idle
}

// minutes returns a duration in minutes, rounded up and at least 1.
func minutes(d time.Duration) string { return strconv.Itoa(max(int(math.Ceil(d.Minutes())), 1)) }

// showSession shows the session in force. There is only one, because a new sign-in replaces the session before it.
func (c *Pages) showSession(q *request) {
	c.locate(q, q.id())
	if !c.requireSession(q) {
		return
	}
	s := q.session
	text := func(key string, args ...string) string { return c.text(q, key, args...) }
	device := "session-unknown"
	if c.Sessions.KnowsDevice(s, q.Request.Header.Cookie(c.deviceCookie)) {
		device = "session-known"
	}
	view := web.Session{Frame: c.frame(q, "session-title"), Rows: []web.Row{
		{Term: text("session-name"), Text: web.Name(s.Name + " (" + s.Username + ")")},
		{Term: text("session-since"), Text: c.clock(q, journal.MillisOf(s.SignedIn))},
		{Term: text("session-until"), Text: text("session-until-text", "Time", c.at(q, journal.MillisOf(s.SignedIn.Add(session.AbsoluteLimit)), "15:04 MST"))},
		{Term: text("session-device"), Text: text(device)},
	}}
	if q.link != "" {
		view.Payment = &web.Link{Href: q.step(""), Text: text("session-payment")}
	}
	c.render(q, fasthttp.StatusOK, &view)
}

// forgetSession takes the session from a browser at which somebody else may be trying to sign in. Otherwise the page after a failure
// would lead that person into it. Unlike a sign-out, this stops no confirmation that waits.
func (c *Pages) forgetSession(q *request) { c.forgetOthersSession(q, "") }

// forgetOthersSession is forgetSession, but leaves the session of the customer with this user name.
func (c *Pages) forgetOthersSession(q *request, username string) {
	present, err := c.openSession(q)
	if err != nil && !errors.Is(err, session.ErrUnavailable) {
		return // the first half of a double click may have set a new cookie
	}
	if present != nil && username != "" && strings.EqualFold(username, present.Username) {
		return
	}
	q.Request.Header.SetCookie(c.sessionCookie, signedOut)
	c.setCookie(q.RequestCtx, c.sessionCookie, signedOut, 0)
}

// signInPage shows the sign-in page for customers who come without a payment.
func (c *Pages) signInPage(q *request) {
	lost := string(q.QueryArgs().Peek("why")) == "session"
	s, err := c.openSession(q)
	switch {
	case err == nil && lost && s.BeganWithNewPassword(): // the first half of a double click has changed the password
		c.redirect(q, passwordChanged)
		return
	case err == nil && q.forMandates():
		c.redirect(q, "/mandates")
		return
	case err == nil:
		c.redirect(q, "/payments")
		return
	}
	if c.redirectBlocked(q, err) || !q.forMandates() && (c.offerPasskeyOnly(q) || !c.requireAdmission(q)) {
		return
	}
	view := c.signInView(q, c.passkeyDevice(q, nil))
	if !q.forMandates() && string(q.QueryArgs().Peek("why")) == "away" {
		view.Also = c.toRevoke(q)
	}
	c.alert(q, &view.Frame, "wrong", "malformed", "address", "away", "cookies")
	if reason := lostSession(err); lost && reason != "" {
		if !errors.Is(err, session.ErrReplaced) { // the other texts speak of a payment
			reason = "session-over"
		}
		c.setAlert(q, &view.Frame, "alert-"+reason)
	}
	c.noteLastRefusal(q, &view.Frame, "enter")
	c.render(q, fasthttp.StatusOK, &view)
}

// signInWithoutPayment signs in a customer without a payment, and shows the list of payments.
func (c *Pages) signInWithoutPayment(q *request) {
	c.forgetOthersSession(q, trimmed(q.RequestCtx, "username"))
	if q.forMandates() {
		c.signInToRevoke(q)
	} else if c.signsInEarly(q) || c.requireAdmission(q) {
		c.checkIfOpen(q, "payments")
	}
}
