package customer

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/frontend/edge"
	"netbank/frontend/web"
	"netbank/session"
)

// messagePage describes a page that tells the customer something and leads on or back. The name selects its sentences.
type messagePage struct {
	tone      string    // good, bad, wait or info
	page      string    // name of the page: the heading is page-title, the text page-text
	args      []string  // arguments of the text
	code      string    // why something was refused, as a code; empty if nothing was
	why       string    // code for pageHeader, if only a further sentence says that a try has failed
	text      string    // key of the text, if it is not page-text
	more      []string  // keys of further sentences
	sentences []string  // complete sentences after those
	place     *web.Line // makes it a waiting page, which has no way on but to wait or to cancel
	cause     waitCause // why customers wait in line; empty on other pages
	order     bool      // show the payment
	cancel    bool      // show a button that cancels the payment
	still     bool      // show no link to open the payment again, because this is its page
	bilingual bool      // show the heading and the text in both languages
	primary   *web.Link
	also      *web.Link // another way on
	offer     *web.Offer
	passkey   *web.PasskeyOffer
	done      string // what the customer has just changed
	follow    string // key of the sentence that says what happens by itself
	next      string // address that the page loads by itself; empty if it stays
	after     int    // seconds until then
	polls     bool   // the page only polls, so its reader may pause it
	slowAfter int    // seconds until the next poll with request.slowPoll; 0: slowPollSeconds
	self      string // address of the same page, to which the parameter stay is added
}

// pollAfter makes the page poll again after some seconds.
func (t *messagePage) pollAfter(seconds int, address string) {
	t.follow, t.next, t.after, t.polls, t.self = "follow-look", address, seconds, true, address
}

const (
	// slowPollSeconds is the time between two polls with request.slowPoll. The line expects the same of a paused page.
	slowPollSeconds = 60
	// hurriedBelow is the number of seconds within which a page that polls again gives nobody the time to find a link.
	// WCAG 2.2, 2.2.1 asks for at least twenty.
	hurriedBelow = 20
)

func (c *Pages) showMessage(q *request, status int, t messagePage) {
	if status >= fasthttp.StatusBadRequest && q.wantsJSON() && strings.HasSuffix(string(q.Path()), "/wait") {
		c.writePlaceJSON(q, placeJSON{State: "unknown", Code: cmp.Or(t.code, t.page)}, time.Duration(t.after)*time.Second)
		q.SetStatusCode(status)
		return
	}
	text := t.text
	if text == "" {
		text = t.page + "-text"
	}
	view := web.Message{
		Frame: c.frame(q, t.page+"-title"), Tone: t.tone, Heading: c.text(q, t.page+"-title"), Line: t.place, Primary: t.primary, Also: t.also, Offer: t.offer,
		Paragraphs: []string{c.text(q, text, t.args...)}, Passkey: t.passkey, Done: t.done,
	}
	q.why = cmp.Or(whyOf(text), t.why)
	if t.cause != "" {
		view.Cause = c.text(q, t.cause.sentenceKey())
	}
	if t.place != nil || t.code != "" {
		view.Notice = c.waitingNotice(q)
	}
	if t.passkey != nil {
		c.allowScript(q, &view.Frame)
	}
	c.noteShown(q, &view.Frame, trace{page: t.page, text: text, code: t.code, refusal: t.code != ""})
	for _, key := range t.more {
		view.Paragraphs = append(view.Paragraphs, c.text(q, key))
	}
	if q.stale {
		view.Paragraphs = append(view.Paragraphs, c.text(q, "as-last-seen"))
	}
	view.Paragraphs = append(view.Paragraphs, t.sentences...)
	if t.order {
		c.addOrder(q, &view)
	}
	if t.page == "doubt" && view.Order != nil { // it may have been paid, and then it does not expire
		view.Order.Deadline = nil
	}
	if t.place != nil && view.Order != nil { // a waiting page has the deadline beside the wait
		view.Line.Deadline = view.Order.Deadline
		view.Order.Deadline = nil
	}
	if t.place != nil {
		view.Line.Freeze = &web.Link{Href: "/freeze", Text: c.text(q, "freeze-link")}
		view.Line.Revoke = c.toRevoke(q)
	}
	if q.link != "" {
		c.addLinks(q, &view, &t)
		view.PrimaryFirst = q.payment.State.Final()
	}
	if t.bilingual {
		c.inBothLanguages(q, &view, t.page+"-title", text)
	}
	mayLeave := q.payment.State.Final() || t.page == "accepted"
	if q.scanned() && mayLeave {
		c.sendToComputer(q, &view)
	} else if view.Primary == nil && view.Back == "" && view.Cancel == nil && t.place == nil && t.page != "home" {
		view.Primary = &web.Link{Href: "/", Text: c.text(q, "home-go")}
	}
	if t.follow != "" && t.place == nil {
		view.Follow = c.text(q, t.follow)
	}
	if t.next != "" {
		c.autoRefresh(q, &view, &t)
	}
	c.render(q, status, &view)
}

// autoRefresh makes a page load an address by itself, and lets the reader prevent that (WCAG 2.2, 2.2.1 and 2.2.2). Near a
// customer's turn the next page comes within a second or two. So the keyboard's focus is on that link, and Enter is enough.
func (c *Pages) autoRefresh(q *request, view *web.Message, t *messagePage) {
	stay := with(t.self, "stay", "1")
	switch {
	case !t.polls:
		view.Stay = &web.Link{Href: stay, Text: c.text(q, "stay")}
	case q.paused():
		if q.slowPoll { // no other link ends that preference
			t.self = with(t.self, "calm", "0")
		}
		view.Paused, view.Follow, view.Primary = true, "", &web.Link{Href: t.self, Text: c.text(q, "resume")}
		return
	default:
		view.Pace = &web.Link{Href: stay, Text: c.text(q, "pause")}
		if q.slowPoll {
			t.after = max(t.after, cmp.Or(t.slowAfter, slowPollSeconds))
		}
	}
	view.Hurried = t.after < hurriedBelow
	refresh := strconv.Itoa(t.after) + "; url=" + t.next
	if t.polls {
		view.Poll = refresh
		c.allowPolling(q, &view.Frame)
	}
	// A header and not an element of the page. It contains either an address of ours or one that merchantURL has
	// checked.
	q.Response.Header.Set("Refresh", refresh)
}

// addOrder adds the payment to a page, if there is one.
func (c *Pages) addOrder(q *request, view *web.Message) {
	if q.payment.State == journal.StateNone {
		return
	}
	order := c.order(q)
	if q.isOwn(&q.payment) && q.payment.DebtorAccount != "" {
		order.Account = q.accountOf(q.payment.DebtorAccount, q.payment.Amount.Currency)
	}
	if order.Number != "" && !q.linking() { // short enough to be read out, and it finds the payment just as well
		order.Number, _, _ = strings.Cut(view.Reference, " ")
	}
	view.Order = &order
}

// addLinks adds the ways on to a page that belongs to a payment's link.
func (c *Pages) addLinks(q *request, view *web.Message, t *messagePage) {
	if t.cancel && q.payment.State == journal.StateReceived {
		view.Cancel = &web.Form{Action: q.step("cancel")}
		if q.session == nil {
			q.session, _ = c.openSession(q) // a customer who is signed in can cancel only with that session's token
		}
		if q.session != nil {
			view.Cancel.CSRF = q.csrf()
		}
	}
	switch {
	case t.place != nil:
		view.Back = "" // Cancel leads there, and leaves no payment behind
	case t.primary == nil && !t.still:
		view.Primary = &web.Link{Href: q.step(""), Text: c.text(q, "pay-open")}
	case t.primary == nil && view.Cancel == nil && view.Back != "": // there is nothing else to do
		view.Primary, view.Back = &web.Link{Href: view.Back, Text: c.text(q, "back-to-merchant")}, ""
	case t.primary != nil && t.primary.Href == view.Back:
		view.Back = "" // the main link leads there
	}
}

// refuse leads to the page that says why the request was refused and that nothing was charged. The payment stays as it
// is. If a consent is given, the address contains it, so that the next try begins with the code.
func (c *Pages) refuse(q *request, refusal cluster.Refusal, consent string) {
	c.refuseAs(q, refusal.Reason.String(), refusal, consent)
}

// refuseAs is refuse for any of the RefusalCodes.
func (c *Pages) refuseAs(q *request, code string, refusal cluster.Refusal, consent string) {
	c.countRefusal(q, code)
	if q.link == "" { // a sign-in without a payment
		c.redirect(q, with(with(q.step(""), "why", "away"), "reason", code))
		return
	}
	if now, refused := c.Bank.Refused(gate.Confirm); refused && now.Reason == refusal.Reason {
		refusal.RetryAfter = max(refusal.RetryAfter, now.RetryAfter) // the leader's rate, or how long there is none
	}
	wait := seconds(edge.Spread(refusal.RetryAfter))
	switch refusal.Reason {
	case gate.NoLeader, gate.Breaker, gate.Stalled:
		if consent == "" { // otherwise the next try is a confirmation, and the core must not get all of them at once
			wait = c.retryAfterFault(q, refusal.RetryAfter)
		}
	}
	address := q.step("busy") + "&reason=" + code + "&wait=" + strconv.Itoa(wait)
	if consent != "" {
		address += "&c=" + consent
	}
	if q.polls { // in line: the customer may not be watching
		address = q.keepPaused(address + "&line=1")
	}
	c.redirect(q, address)
}

// closed reports whether a reason for a refusal means that nobody can pay now, and not only that too many want to.
func closed(reason string) bool {
	switch reason {
	case gate.NoLeader.String(), gate.Breaker.String(), gate.Stalled.String(), gate.Plan.String(), CodeUnchecked:
		return true
	}
	return false
}

func (c *Pages) showBusy(q *request) {
	if !c.find(q) {
		return
	}
	if !q.payment.AwaitsConfirmation() {
		c.redirectToStep(q, "result", "")
		return
	}
	wait, err := strconv.Atoi(string(q.QueryArgs().Peek("wait")))
	if err != nil || wait < 1 || wait > WaitMax {
		wait = 5
	}
	page, text := "busy", ""
	reason := string(q.QueryArgs().Peek("reason"))
	if closed(reason) {
		page = "unavailable"
	}
	again := q.step("")
	var customer journal.CustomerID
	if s, err := c.openSession(q); err == nil {
		q.session, customer = s, s.Customer
		// A consent is used only if it is valid. Otherwise the next try begins at the confirm page.
		if consent, err := c.Sessions.OpenConsent(s, q.QueryArgs().Peek("c")); err == nil && consent.Payment == q.payment.ID {
			again = q.at(&challenge{consent: &consent, token: string(q.QueryArgs().Peek("c"))}, "code", byDefault, "")
		}
	}
	// Invariant RefusedMeansNotCharged: the page says that nothing was charged only if a leader has made this certain.
	// The refusal of this try says nothing about an earlier confirmation of the same payment: another node may have it
	// and pass it to the next leader. A customer who could not sign in because there is no leader may have confirmed
	// the payment in an earlier session.
	if q.stale {
		page = "unavailable"
	}
	couldNotSignIn := customer == 0 && reason == gate.NoLeader.String()
	if couldNotSignIn || !c.certainlyUnconfirmed(q, customer) {
		text = "unavailable-unsure"
		q.unsure = true
	}
	edge.SetOutcome(q.RequestCtx, edge.Answered) // the refusal was counted where it happened
	q.Response.Header.Set("Retry-After", strconv.Itoa(wait))
	t := messagePage{
		tone: "wait", page: page, text: text, code: c.refused.Code(reason), sentences: []string{c.tryIn(q, wait)}, order: true, cancel: true,
		primary: &web.Link{Href: again, Text: c.text(q, "try-again")},
	}
	if back := c.backAt(); back != 0 {
		t.sentences = c.maintenanceSentences(q, back)
	}
	if q.QueryArgs().Has("line") {
		t.pollAfter(wait, q.step("wait"))
		t.self = q.same()
	}
	c.showMessage(q, fasthttp.StatusServiceUnavailable, t)
}

// tryIn returns the sentence that says in how many seconds to try again. The number is at least 2, because the sentence
// has no singular.
func (c *Pages) tryIn(q *request, seconds int) string {
	return c.text(q, "busy-wait", "Seconds", strconv.Itoa(max(seconds, 2)))
}

// lockFor is journal.LockFor as a duration.
const lockFor = time.Duration(journal.LockFor) * time.Millisecond

// redirectLocked answers an attempt at a factor that is locked: "sign-in", "code" or "password".
func (c *Pages) redirectLocked(q *request, what string, until time.Time) {
	edge.SetOutcome(q.RequestCtx, edge.Rejected)
	c.redirect(q, q.lockedAt(what, until))
}

// lockedAt returns the address of the page that says until when a factor is locked.
func (q *request) lockedAt(what string, until time.Time) string {
	return with(with(q.step("locked"), "what", what), "until", strconv.FormatInt(until.Unix(), 10))
}

func (c *Pages) showLocked(q *request) {
	if q.id() != "" && !c.find(q) {
		return
	}
	if q.link != "" && !q.payment.AwaitsConfirmation() {
		c.redirectToStep(q, "result", "")
		return
	}
	seconds, err := strconv.ParseInt(string(q.QueryArgs().Peek("until")), 10, 64)
	now := c.Bank.Now().Time()
	until := time.Unix(seconds, 0)
	// The address has whole seconds. A lock that ends within this one may still hold, and the confirm page would lead here again.
	if left := until.Sub(now); err != nil || seconds < 0 || left <= -2*time.Second || left > lockFor+time.Second {
		c.redirectToStep(q, "", "") // the lock is over, or there never was one
		return
	}
	s, ended := c.openSession(q)
	q.session = s
	t := messagePage{tone: "bad", page: "locked", text: "locked-sign-in", order: true, cancel: true}
	switch string(q.QueryArgs().Peek("what")) {
	case "code":
		t.text = "locked-code"
		if errors.Is(ended, session.ErrEnded) {
			t.more = []string{"locked-out"}
		}
	case "password":
		t.text = "locked-password"
	}
	t.sentences = append(t.sentences, c.text(q, "locked-until", "Minutes", minutes(until.Sub(now)), "Time", c.at(q, journal.MillisOf(until), "15:04 MST")))
	if p := &q.payment; p.AwaitsConfirmation() && p.Expires.Time().Before(until) {
		t.sentences = append(t.sentences, c.text(q, "locked-expires"))
		t.still = true
		if back := c.back(q); back != "" {
			t.primary = &web.Link{Href: back, Text: c.text(q, "back-to-merchant")}
		}
	}
	if t.text == "locked-sign-in" {
		t.sentences = append(t.sentences, c.text(q, "locked-usual"))
		t.also = &web.Link{Href: q.step("reset"), Text: c.text(q, "reset-title")}
	}
	c.showMessage(q, fasthttp.StatusForbidden, t)
}

// redirectBlocked leads a customer whose session has ended because operators have blocked the online access to the page
// that says so. Signing in again would not help.
func (c *Pages) redirectBlocked(q *request, ended error) bool {
	if !errors.Is(ended, session.ErrBlocked) || string(q.QueryArgs().Peek("why")) != "session" {
		return false // whoever opens the sign-in page may be somebody else
	}
	c.redirectToStep(q, "blocked", "")
	return true
}

// showBlocked says that the online access is blocked. The page is the same for everybody. Only those are led here who had a session,
// or who have just entered the right password.
func (c *Pages) showBlocked(q *request) {
	if q.id() != "" && !c.find(q) {
		return
	}
	if q.link != "" && !q.payment.AwaitsConfirmation() {
		c.redirectToStep(q, "result", "")
		return
	}
	t := messagePage{tone: "bad", page: "blocked", order: true, cancel: true}
	if back := c.back(q); back != "" {
		t.primary = &web.Link{Href: back, Text: c.text(q, "back-to-merchant")}
	}
	c.showMessage(q, fasthttp.StatusForbidden, t)
}
