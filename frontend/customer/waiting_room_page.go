package customer

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/frontend/edge"
	"netbank/frontend/money"
	"netbank/frontend/web"
	"netbank/internal/waiting"
	"netbank/internal/waiting/pacing"
)

// waitingRoom shows a place in the line, to a person or to an API client.
func (c *Pages) waitingRoom(q *request) {
	q.polls = true
	if q.id() != "" {
		if !c.find(q) || !c.requireUseOfTurn(q) {
			return
		}
	}
	q.byPasskey = c.leavesLineByPasskey(q)
	if len(q.Request.Header.Cookie(c.sessionCookie)) > 0 { // the customer may have been let in because of it
		_, err := c.openSession(q)
		q.signedIn = err == nil
	}
	ticket, has := c.usablePass(q)
	admitted := has && ticket.In
	line := c.Bank.Line()
	if !c.Line || !line.Closed || admitted || q.byPasskey || c.goesEarlyAsDeferrable(q, &line, has) {
		// The customer is let in here, because the next request may reach a node that does not know yet that the line
		// is open.
		if q.wantsJSON() || c.requireAdmission(q) {
			c.redirectToTurn(q)
		}
		return
	}
	told := ticket.To
	called, ok := c.findOrTakePlace(q, &ticket, has)
	if ok && q.turnedAway != "" {
		ok = c.requireUnconfirmed(q)
	}
	switch {
	case !ok:
		if q.wantsJSON() { // an API client can do little with the page to which this would lead
			c.writePlaceJSON(q, placeJSON{State: "unknown", Code: q.refused}, c.pollAfterFault(q))
		}
		return
	case q.turnedAway != "":
		c.turnAway(q)
		return
	case !has || ticket.To != told:
		c.storePass(q, ticket)
	}
	justSentHere := !q.wantsJSON() && q.QueryArgs().Has("soon")
	if called && !justSentHere {
		c.redirectToTurn(q)
		return
	}
	c.showPlace(q, ticket.Since)
}

// requireUseOfTurn reports whether the payment could be confirmed at a turn. If not, it answers the request. A place is kept
// all the same, because a partner can be let back in, and maintenance can end early.
func (c *Pages) requireUseOfTurn(q *request) bool {
	switch {
	case q.wantsJSON():
		return c.requireUseOfTurnJSON(q)
	case !q.payment.AwaitsConfirmation():
		c.redirectToStep(q, "result", "")
		return false
	case c.Bank.LockedOut(q.payment.Partner):
		c.showLockedOut(q)
		return false
	}
	return !c.redirectIfQueued(q) && !c.refuseDuringMaintenance(q)
}

func (c *Pages) requireUseOfTurnJSON(q *request) bool {
	switch back := c.backAt(); {
	case !q.payment.AwaitsConfirmation():
		c.writePlaceJSON(q, placeJSON{State: "over", Open: q.step("result")}, 0)
	case c.Bank.LockedOut(q.payment.Partner):
		c.writePlaceJSON(q, placeJSON{State: "over", Code: "merchant-stopped", Open: q.step("wait")}, 0)
	case c.redirectIfQueued(q): // it was confirmed, perhaps in another browser
		c.writePlaceJSON(q, placeJSON{State: "over", Open: q.queuePage(c.Bank.Now())}, 0)
	case back != 0:
		c.writeMaintenanceJSON(q, back)
	default:
		return true
	}
	return false
}

// writeMaintenanceJSON tells an API client when the bank is back, and whether the payment lasts until then.
func (c *Pages) writeMaintenanceJSON(q *request, back journal.Millis) {
	code := gate.Plan.String()
	c.countRefusal(q, code)
	s := placeJSON{State: "unknown", Code: code, BackAt: c.at(q, back, time.RFC3339), Expires: c.at(q, q.payment.Expires, time.RFC3339)}
	s.Notice = c.waitingNotice(q)
	if q.payment.Expires <= back && c.certainlyUnconfirmed(q, 0) {
		s.State = "over"
		s.TooLate = true
		s.Open = q.step("wait")
		c.writePlaceJSON(q, s, 0)
		return
	}
	again := min(back.Time().Sub(c.Bank.Now().Time()), slowPollSeconds*time.Second) // operators may end it early
	c.writePlaceJSON(q, s, max(edge.Spread(again), waiting.PollMin))
}

// certainlyUnconfirmed reports whether no confirmation of the payment can be under way. customer is 0 if nobody is signed in.
func (c *Pages) certainlyUnconfirmed(q *request, customer journal.CustomerID) bool {
	return !q.stale && !c.paying.any(q.payment.ID) && c.Bank.Unconfirmed(q.payment.ID, customer)
}

// requireUnconfirmed reports whether it is certain that no confirmation of the payment is under way. Only then may the customer
// be told to pay in another way (invariant RefusedMeansNotCharged). If not, it leads to a page that says so and polls again.
func (c *Pages) requireUnconfirmed(q *request) bool {
	if !c.certainlyUnconfirmed(q, 0) {
		c.refuse(q, noLeader(), "")
		return false
	}
	return true
}

// turnAway tells a customer that the wait would be too long, and shows the way back to the shop. The payment stays as it is:
// the request may be that of a shop's program, while the customer pays in a browser that was let in earlier.
func (c *Pages) turnAway(q *request) {
	c.countRefusal(q, codeLineTooLong)
	c.recordTurnAway(q)
	late := q.turnedAway == pageLineLate
	cause := c.waitCause()
	if q.wantsJSON() {
		s := placeJSON{State: "over", Code: codeLineTooLong, TooLate: late, Expires: c.at(q, q.payment.Expires, time.RFC3339), Open: q.step("wait")}
		s.Cause = cause
		s.Notice = c.waitingNotice(q)
		c.writePlaceJSON(q, s, 0)
		return
	}
	t := messagePage{tone: "bad", page: q.turnedAway, code: codeLineTooLong, order: true, cancel: true, still: true, offer: c.earlyOffer(q)}
	t.cause = cause
	if late {
		t.sentences = []string{c.expiresText(q)}
	} else {
		t.also = &web.Link{Href: q.step(""), Text: c.text(q, "line-full-again")}
	}
	if back := c.back(q); back != "" {
		t.primary = &web.Link{Href: back, Text: c.text(q, "back-to-merchant")}
	}
	c.showMessage(q, fasthttp.StatusOK, t)
}

func (c *Pages) expiresText(q *request) string {
	return c.text(q, "line-late-expires", "Time", c.at(q, q.payment.Expires, "15:04:05 MST"))
}

// redirectToTurn leads to the page where the turn is taken.
func (c *Pages) redirectToTurn(q *request) {
	if q.wantsJSON() {
		c.writePlaceJSON(q, placeJSON{State: "turn", Open: q.step("")}, 0)
		return
	}
	c.redirectToStep(q, "", "")
}

// placeJSON is what an API client is told about a place in the line. docs/reference/openapi.yaml describes it.
type placeJSON struct {
	State       string `json:"state"`                 // It is waiting, turn, over or unknown.
	Code        string `json:"code,omitempty"`        // Why the place is unknown or too late, in the one word that pages show.
	Reference   string `json:"reference,omitempty"`   // The reference with which the bank can explain Code.
	Ahead       *int   `json:"ahead,omitempty"`       // The number of people ahead.
	FromSeconds *int   `json:"fromSeconds,omitempty"` // The expected wait lies between this and ToSeconds. Both are absent if it is not known.
	ToSeconds   *int   `json:"toSeconds,omitempty"`
	AsOf        string `json:"asOf,omitempty"` // The time of this answer, in RFC 3339.
	Expires     string `json:"expires,omitempty"`
	TooLate     bool   `json:"tooLate,omitempty"` // The turn would leave no time to pay.
	Open        string `json:"open,omitempty"`    // The address to open now, to take the turn or to see what became of the payment.
	LookAgain   int    `json:"lookAgainSeconds,omitempty"`

	Cause  waitCause `json:"cause,omitempty"`
	BackAt string    `json:"backAt,omitempty"` // The end of the maintenance that is in progress, in RFC 3339.
	Notice string    `json:"notice,omitempty"` // The bank's own words, as plain text in the request's language.
}

func (q *request) wantsJSON() bool {
	return bytes.HasPrefix(q.Request.Header.Peek("Accept"), []byte("application/json"))
}

func (c *Pages) writePlaceJSON(q *request, s placeJSON, again time.Duration) {
	if s.Code != "" {
		s.Reference = edge.Reference(q.RequestCtx)
		c.recordTrace(q, s.Reference, trace{code: s.Code})
	}
	if again > 0 {
		s.LookAgain = int(again / time.Second)
		q.Response.Header.Set("Retry-After", strconv.Itoa(s.LookAgain))
	}
	body, err := json.Marshal(s)
	if err != nil {
		c.Logger.Error("customer: a place in the line cannot be written", "reference", edge.Reference(q.RequestCtx), "error", err)
	}
	pageName{step: "line", why: s.Code}.set(q.RequestCtx)
	q.Response.Header.Del("Location") // where a person would have been led
	q.SetStatusCode(fasthttp.StatusOK)
	q.SetContentType("application/json")
	q.SetBody(append(body, '\n'))
}

// rounded widens a range of time so that both ends are round and easy to read.
func rounded(from, to time.Duration) (time.Duration, time.Duration) {
	step := 10 * time.Second
	switch {
	case to > 20*time.Minute:
		step = time.Minute
	case to > 5*time.Minute:
		step = 30 * time.Second
	}
	return from - from%step, to + (step-to%step)%step
}

// unknownAheadMax keeps the pause of a page whose place is unknown below a minute.
const unknownAheadMax = 20_000

// pollAfterFault returns when a page polls again whose place cannot be looked up. It is probably near the front, where pages poll
// most often.
func (c *Pages) pollAfterFault(q *request) time.Duration {
	line := c.Bank.Line()
	ahead := min(line.Outlook(journal.LineLane{Partner: q.payment.Partner}).Places/4, unknownAheadMax)
	if q.called {
		ahead = 0
	}
	return waiting.NextPoll(&pacing.Pace{}, ahead, rand.Float64())
}

// waitEstimate is what can be said about a customer's turn.
type waitEstimate struct {
	cause    waitCause
	known    bool
	from, to time.Duration // The range in which the turn is expected, counted from now. It is meaningless unless known.
	expected time.Duration // The likeliest wait. It is meaningless unless known.
	risky    bool          // The payment may expire before the customer has confirmed it.
	nextPoll time.Duration // When the page polls again.
	slowPoll time.Duration // When the page polls again if it is paused or polls slowly.
}

func (c *Pages) estimateWait(q *request) waitEstimate {
	line := c.Bank.Line()
	lane := line.Outlook(q.lane)
	cause := c.waitCause()
	from, to, known := cause.waitRange(&lane.Pace, q.ahead)
	o := waitEstimate{cause: cause, known: known, nextPoll: waiting.NextPoll(lane.BestPace(), q.ahead, rand.Float64()), slowPoll: slowPollSeconds * time.Second}
	if q.link != "" { // no page sleeps through its last chance of a turn
		slack := c.slack(q)
		last := max((slack - waiting.Notice).Truncate(time.Second), waiting.PollMin)
		o.risky = known && to > slack
		o.nextPoll = min(o.nextPoll, last)
		o.slowPoll = min(o.slowPoll, last)
	}
	o.from, o.to = rounded(from, to)
	if known {
		o.expected = lane.Pace.Expected(q.ahead)
	}
	return o
}

// The bar of the waiting page is never empty, so that it is recognised as one, and never full, because the page is gone then.
const (
	progressMin = 3
	progressMax = 97
)

// progress returns how much of a wait is over, in percent. It goes by time, because the ticket does not say how many were
// ahead at first, and people who leave make that number fall unevenly.
func progress(waited time.Duration, o *waitEstimate, ahead int) int {
	switch {
	case ahead == 0:
		return progressMax
	case !o.known || waited <= 0:
		return progressMin
	}
	return min(max(int(100*waited.Seconds()/(waited+o.expected).Seconds()), progressMin), progressMax)
}

// at returns a time of the journal in the bank's time zone.
func (c *Pages) at(q *request, at journal.Millis, layout string) string {
	return showTime(q.locale, c.Bank.TimeOf(at).In(c.Location), layout)
}

// showPlace shows the place of a customer who has waited since a time.
func (c *Pages) showPlace(q *request, since time.Time) {
	now := c.Bank.Now()
	o := c.estimateWait(q)
	if q.waits != 0 {
		next := o.nextPoll
		if q.paused() || q.slowPoll { // the customer reloads by hand, or once a minute
			next = max(next, o.slowPoll)
		}
		c.recordPoll(q, next)
	}
	if q.wantsJSON() {
		c.showPlaceJSON(q, &o, now)
		return
	}
	place := web.Line{Ahead: money.Grouped(int64(q.ahead)), At: c.at(q, now, "15:04:05 MST")}
	place.Progress = progress(now.Time().Sub(since), &o, q.ahead)
	switch {
	case !o.known:
		place.Wait = c.text(q, "line-unknown")
	case o.from <= 0:
		place.Wait = c.text(q, "line-soon", "To", c.durationText(q, o.to))
	default:
		place.Wait = c.text(q, "line-range", "From", c.durationText(q, o.from), "To", c.durationText(q, o.to))
	}
	t := messagePage{tone: "wait", page: "line", place: &place, cause: o.cause, order: true, cancel: true, offer: c.earlyOffer(q)}
	switch {
	case q.link == "": // without a payment, the place is a ticket in this browser
		t.text = "line-visit-text"
		if q.paused() {
			t.text = "line-visit-paused"
		}
	case q.paused():
		t.text = "line-paused"
		t.args = []string{"Time", c.at(q, now+journal.Millis(c.slack(q).Milliseconds()), "15:04:05 MST")}
	}
	if o.risky {
		t.sentences = []string{c.expiresText(q)}
	}
	again := int(o.nextPoll / time.Second)
	t.pollAfter(again, q.step("wait"))
	t.slowAfter = int(o.slowPoll / time.Second)
	q.Response.Header.Set("Retry-After", strconv.Itoa(again))
	c.showMessage(q, fasthttp.StatusOK, t)
}

// showPlaceJSON tells an API client the same.
func (c *Pages) showPlaceJSON(q *request, o *waitEstimate, now journal.Millis) {
	s := placeJSON{State: "waiting", Ahead: &q.ahead, AsOf: c.at(q, now, time.RFC3339), Cause: o.cause, Notice: c.waitingNotice(q)}
	if o.known {
		s.FromSeconds = new(int(o.from / time.Second))
		s.ToSeconds = new(int(o.to / time.Second))
	}
	if q.link != "" {
		s.Expires = c.at(q, q.payment.Expires, time.RFC3339)
	}
	c.writePlaceJSON(q, s, o.nextPoll)
}

// durationText returns a duration in words.
func (c *Pages) durationText(q *request, d time.Duration) string {
	minutes := int(d / time.Minute)
	seconds := int(d % time.Minute / time.Second)
	switch {
	case minutes == 0:
		return c.text(q, "lasting-seconds", "Seconds", strconv.Itoa(seconds))
	case seconds == 0:
		return c.text(q, "lasting-minutes", "Minutes", strconv.Itoa(minutes))
	}
	return c.text(q, "lasting-both", "Minutes", strconv.Itoa(minutes), "Seconds", strconv.Itoa(seconds))
}
