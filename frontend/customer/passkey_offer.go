package customer

import (
	"slices"
	"strings"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/web"
	"netbank/session"
)

const (
	// notNowKept is how long a browser remembers that its customer has declined the offer of a passkey.
	notNowKept = 90 * 24 * time.Hour
	// paidCookie names the payment whose receipt has led to the pages below enrolmentPath.
	paidCookie    = "netbank-paid"
	enrolmentPath = "/factors"
	// paidByScan follows the payment's id in that cookie if another browser has the order.
	paidByScan = "." + scanParameter
)

// receipt completes the page of a settled payment. If it offers a passkey it stays, because leaving would close the device's dialog.
func (c *Pages) receipt(q *request, t messagePage) messagePage {
	if t.passkey = c.passkeyOffer(q); t.passkey != nil {
		// Without the session, the device would make a passkey that the bank cannot store.
		q.reloadAfterSession(q.here(), q.session.LastSeen.Add(session.IdleLimit))
		return t
	}
	if string(q.QueryArgs().Peek("done")) == "added" && q.session != nil {
		t.done = c.text(q, "factors-added")
	}
	return c.returning(q, t)
}

// passkeyOffer returns the receipt's form that makes a passkey, or nil. It is for a customer who has used none in this browser,
// and could add one here.
func (c *Pages) passkeyOffer(q *request) *web.PasskeyOffer {
	if string(q.QueryArgs().Peek("offer")) == "no" {
		c.setCookie(q.RequestCtx, c.notNowCookie, "1", notNowKept)
		return nil
	}
	cookies := &q.Request.Header
	if q.session == nil || q.byPasskey || !c.Sessions.PasskeySite().On() || c.webAuthnClaim(q) != "1" || len(cookies.Cookie(c.notNowCookie)) > 0 ||
		c.Sessions.RemembersPasskey(q.session, cookies.Cookie(c.passkeyCookie)) {
		return nil
	}
	if !c.Sessions.PasskeySignsIn(q.session.Profile) { // the offer promises that
		return nil
	}
	have, err := c.Sessions.Factors(q.session)
	if err != nil || len(have.Passkeys) >= journal.DefaultLimits().Passkeys {
		return nil
	}
	ways := c.methods(&challenge{change: &session.Change{Kind: session.AddPasskey}}, &have)
	action, options, err := c.creationForm(q, &have)
	if err != nil || len(ways) == 0 {
		return nil
	}
	if slices.Contains(ways, byMessage) { // even if there are other passkeys: the customer has just paid without them
		action = with(action, "f", string(byMessage))
	}
	if q.scanned() {
		action = with(action, scanParameter, "1")
	}
	return &web.PasskeyOffer{
		Action: with(action, "paid", q.payment.ID.String()), CSRF: q.csrf(), Options: options, NotNow: with(q.step("result"), "offer", "no"),
	}
}

func (c *Pages) rememberPaid(q *request, id journal.PaymentID) {
	value := id.String()
	if q.QueryArgs().Has(scanParameter) {
		value += paidByScan
	}
	c.setCookieFor(q, enrolmentPath, paidCookie, value, session.AbsoluteLimit)
}

// paid returns the payment of paidCookie, if it is the customer's own.
func (c *Pages) paid(q *request) (p journal.Payment, scanned, ok bool) {
	cookie, scanned := strings.CutSuffix(string(q.cookie(paidCookie)), paidByScan)
	if cookie == "" || q.session == nil || !strings.HasPrefix(string(q.Path()), enrolmentPath) {
		return p, false, false
	}
	if id, err := journal.ParsePaymentID(cookie); err == nil {
		p, ok, _ = c.Bank.Payment(id)
	}
	return p, scanned, ok && p.Kind == journal.KindRedirect && p.ConfirmedBy(q.session.Customer, q.session.Epoch) && !c.Bank.LockedOut(p.Partner)
}

// backFromEnrolment returns the way back to the merchant on the pages that a receipt has led to, or "".
func (c *Pages) backFromEnrolment(q *request) string {
	if p, scanned, ok := c.paid(q); ok && !scanned {
		return c.wayBack(&p, false)
	}
	return ""
}

// redirectChanged leads to the page that says that a change was made. For a passkey that a receipt has offered, that is the receipt.
func (c *Pages) redirectChanged(q *request, change *session.Change) {
	p, scanned, ok := c.paid(q)
	if !ok || change.Kind != session.AddPasskey {
		c.redirect(q, listOf(change))
		return
	}
	receipt := "/pay/" + p.ID.String() + "/result?s=" + c.Sessions.LinkMAC(p.ID)
	if scanned {
		receipt = with(receipt, scanParameter, "1")
	}
	c.setCookieFor(q, enrolmentPath, paidCookie, "", -time.Second)
	c.redirect(q, with(receipt, "done", "added"))
}
