package customer

import (
	"errors"
	"strconv"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/web"
	"netbank/session"
)

// insteadParameter opens the confirm page although a code is valid. Its value names that code, so the address leads to the field
// again once there is another one.
const insteadParameter = "instead"

func insteadOf(code *session.SentCode) string {
	return strconv.FormatUint(uint64(uint32(code.Number)), 36)
}

// sendCode sends the code for what is asked, and leads to the page where it is entered.
func (c *Pages) sendCode(q *request, a *challenge) {
	if c.Messages == nil {
		c.redirect(q, q.at(a, "code", byDefault, "way"))
		return
	}
	if err := c.Messages.Ready(); err != nil {
		c.countSkipped(q, err)
		c.redirect(q, q.at(a, "code", byDefault, "message-down"))
		return
	}
	if id := c.codeState(q, a.confirmable()).MessageID; id != "" && c.Messages.Again(id) {
		c.redirect(q, q.at(a, "code", byMessage, c.rejection(id, gatewayWait)))
		return
	}
	m, err := c.Sessions.RequestCode(q.session, a.confirmable(), time.Now().Add(SubmitBudget))
	if err != nil {
		c.answerCodeRefused(q, a, err)
		return
	}
	if !c.reseal(q, a) {
		return
	}
	why := whyUnsent
	if c.Messages.Send(c.messageText(q, a, m.Digits).For(m.ID, m.To)) == nil {
		why = c.rejection(m.ID, gatewayWait)
	}
	c.redirect(q, q.at(a, "code", byMessage, why))
}

// answerCodeRefused answers a request for a code that the journal has not counted.
func (c *Pages) answerCodeRefused(q *request, a *challenge, err error) {
	var locked *session.LockedError
	switch {
	case errors.Is(err, session.ErrTooSoon):
		why := "message-soon"
		if sent := c.codeState(q, a.confirmable()); sent.Code.Number != a.bond().Sent.Number {
			why = "" // a double click, or an earlier page: the code that it asks for is on its way
		}
		c.redirect(q, q.at(a, "code", byMessage, why))
	case errors.Is(err, session.ErrNoPhone):
		c.redirect(q, q.at(a, "code", byDefault, "way"))
	case errors.As(err, &locked):
		c.redirectLocked(q, "code", locked.Until)
	default:
		c.answerFactorsUnknown(q, a, err)
	}
}

func (c *Pages) codeState(q *request, what session.Confirmable) session.CodeState {
	have, _ := c.Sessions.Factors(q.session) // after an error no code is valid, and a later step tells
	return c.Sessions.CodeState(q.session, &have, what)
}

// reseal seals a challenge whose code has changed. If it returns false, it has answered the request.
func (c *Pages) reseal(q *request, a *challenge) bool {
	var err error
	if a.consent != nil {
		a.token, err = c.Sessions.SealConsent(q.session, *a.consent)
	} else {
		a.token, err = c.Sessions.SealChange(q.session, *a.change)
	}
	if err != nil {
		c.answerFactorsUnknown(q, a, err)
	}
	return err == nil
}

// redirectToSentCode leads to the field for the payment's code, if this session has a valid one. It reports whether it has
// answered the request.
func (c *Pages) redirectToSentCode(q *request, s *session.Session, have *session.Factors) bool {
	if !have.HasCode(journal.Subject(q.payment.ID)) {
		return false
	}
	if !c.findTerms(q) {
		return true
	}
	for _, account := range q.payable(s.Profile) {
		consent := q.consentFrom(&account)
		sent := c.Sessions.CodeState(s, have, &consent)
		if !sent.Valid || string(q.QueryArgs().Peek(insteadParameter)) == insteadOf(&sent.Code) {
			continue
		}
		why := string(q.QueryArgs().Peek("why"))
		if why != "cancel-unknown" {
			why = ""
		}
		q.session = s
		consent.Sent = sent.Code
		if a := (&challenge{consent: &consent}); c.reseal(q, a) {
			c.redirect(q, q.at(a, "code", byMessage, why))
		}
		return true
	}
	return false
}

// returnsToEndedCode reports whether the customer comes back to the page of a payment's code that is no longer valid. The code for
// another account may be. Whoever has just entered the old one is told why it failed.
func (q *request) returnsToEndedCode(a *challenge, sent *session.CodeState) bool {
	ended := sent.Code.Number != 0 && !sent.Valid
	return ended && a.consent != nil && a.method == byMessage && string(q.QueryArgs().Peek("why")) != "code-spent"
}

func (q *request) failedWithEndedCode() bool {
	why := string(q.QueryArgs().Peek("why"))
	return why == "code-old" || why == "code-spent" || why == "reset-factor-old"
}

// offerOtherAccount adds a link to the choice of accounts, to which Back does not lead while a code is valid.
func (c *Pages) offerOtherAccount(q *request, view *web.Code, sent *session.CodeState) {
	if sent.Valid && !sent.Exhausted && len(q.payable(q.session.Profile)) > 1 {
		view.OtherAccount = with(q.step("confirm"), insteadParameter, insteadOf(&sent.Code))
	}
}

// addCodeState gives a page the field for a valid code or else the button that sends one, and says when a message can be sent.
func (c *Pages) addCodeState(q *request, view *web.Code, sent *session.CodeState, send *web.Form) {
	neverSent := !sent.Resent && c.rejection(sent.MessageID, 0) != "" // the address may tell of an earlier try
	if sent.Valid && !neverSent {
		view.Resend = send
		until := sent.Code.Expires()
		if view.Order != nil {
			until = min(until, q.payment.Expires)
		}
		view.Until = c.at(q, until, "15:04:05 MST")
	} else {
		view.Send = send
	}
	wait := sent.Next.Time().Sub(c.Bank.Now().Time())
	switch {
	case string(q.QueryArgs().Peek("why")) == whyUnsent: // no limit counts another try with the same message
	case sent.Exhausted:
		view.Limit = c.text(q, "message-exhausted")
		view.Exhausted = true
		if q.failedWithEndedCode() { // the usual alerts say to ask for another
			c.setAlert(q, &view.Frame, "alert-code-ended")
		}
	case wait > time.Minute:
		view.Limit = c.text(q, "message-hourly", "Time", c.at(q, sent.Next, "15:04:05 MST"), "Minutes", minutes(wait))
	case wait > 0:
		view.Wait = seconds(wait)
		c.allowScript(q, &view.Frame)
	}
}
