package customer

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster/journal"
	"netbank/frontend/edge"
	"netbank/frontend/money"
	"netbank/frontend/web"
)

// waitingRoom shows a place in the line, to a person or to an API client.
func (c *Pages) waitingRoom(q *request) {
	q.polls = !q.QueryArgs().Has("stay")
	if q.id() != "" {
		if !c.find(q) {
			return
		}
		if q.payment.State != journal.StateReceived {
			if q.wantsJSON() {
				c.writePlaceJSON(q, placeJSON{State: "over", Open: q.step("result")}, 0)
				return
			}
			c.redirectToStep(q, "result", "")
			return
		}
		if !q.wantsJSON() && c.refuseDuringMaintenance(q) { // the place is kept
			return
		}
	}
	q.byPasskey = c.leavesLineByPasskey(q)
	ticket, has := c.usablePass(q)
	if !c.Line || !c.Bank.Line().Closed || has && ticket.In || q.byPasskey {
		// The customer is let in here, because the next request may reach a node that does not know yet that the line
		// is open.
		if q.wantsJSON() || c.requireAdmission(q) {
			c.redirectToTurn(q)
		}
		return
	}
	told := ticket.To
	called, ok := c.findOrTakePlace(q, &ticket, has)
	switch {
	case !ok:
		if q.wantsJSON() { // an API client can do little with the page to which this would lead
			q.Response.Header.Del("Location")
			c.writePlaceJSON(q, placeJSON{State: "unknown", Code: q.refused}, pollInterval(0, q.called, c.Bank.Line().Waiting))
		}
		return
	case !has || ticket.To != told:
		c.storePass(q, ticket)
	}
	if called && (q.wantsJSON() || !q.QueryArgs().Has("soon")) {
		c.redirectToTurn(q)
		return
	}
	c.showPlace(q, ticket.Since)
}

// redirectToTurn leads to the page where the turn is taken.
func (c *Pages) redirectToTurn(q *request) {
	if q.wantsJSON() {
		c.writePlaceJSON(q, placeJSON{State: "turn", Open: q.step("")}, 0)
		return
	}
	c.redirectToStep(q, "", "")
}

// placeJSON is what an API client is told about a place in the line. docs/reference/waiting-room.md describes it.
type placeJSON struct {
	State       string `json:"state"`                 // waiting, turn, over or unknown
	Code        string `json:"code,omitempty"`        // why it is unknown, in the one word that pages show
	Reference   string `json:"reference,omitempty"`   // with which the bank can explain the code
	Ahead       *int   `json:"ahead,omitempty"`       // people
	FromSeconds *int   `json:"fromSeconds,omitempty"` // expected wait from now on; absent if it is not known
	ToSeconds   *int   `json:"toSeconds,omitempty"`
	AsOf        string `json:"asOf,omitempty"` // RFC 3339
	Expires     string `json:"expires,omitempty"`
	TooLate     bool   `json:"tooLate,omitempty"` // the payment will probably expire before its turn
	Open        string `json:"open,omitempty"`    // the address to open now: of the turn, or of what became of the payment
	LookAgain   int    `json:"lookAgainSeconds,omitempty"`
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

// pollInterval returns how long a page waits before it polls again. The pause is longer farther back, but short enough that
// nobody misses a turn, and random so that pages do not all poll at once.
func pollInterval(from time.Duration, known bool, waiting int) time.Duration {
	many := time.Duration(waiting) * time.Second / pollsPerSecond
	if !known { // the line calls nobody, or may call anybody at once
		return jittered(min(max(pollNext, many), pollMax))
	}
	next := min(max(from/pollPart, pollMin), pollMax)
	if from < 30*time.Second {
		next = min(max(from/pollClose, pollNext), pollFirst)
	}
	if from <= 0 { // the core waits for those whose turn it is, however many poll
		many = min(many, pollFirst)
	}
	return jittered(min(max(next, many), from+pollLate))
}

// jittered makes a pause random and rounds it to whole seconds. It also does so for short pauses. Otherwise customers
// who were called in the same moment would all come in the same moment.
func jittered(d time.Duration) time.Duration {
	return max((time.Duration(float64(d)*(0.85+0.3*rand.Float64())) + rand.N(time.Second)).Truncate(time.Second), pollNext)
}

// waitEstimate is what can be said about a customer's turn.
type waitEstimate struct {
	known    bool
	from, to time.Duration // the range in which the turn is expected, counted from now; meaningless unless known
	expected time.Duration // the likeliest wait; the same
	risky    bool          // the payment may expire before the customer has confirmed it
	late     bool          // it will probably expire before that
	nextPoll time.Duration // when the page polls again
}

func (c *Pages) estimateWait(q *request, now journal.Millis) waitEstimate {
	line := c.Bank.Line()
	from, to, known := line.Pace.Wait(q.ahead)
	needs := SignInNeeds
	if q.slowPoll { // it may take so long until the customer sees that the turn has come
		needs += pollMax
	}
	expires := func(turn time.Duration) bool {
		return q.link != "" && known && now+journal.Millis((turn+needs).Milliseconds()) > q.payment.Expires
	}
	o := waitEstimate{
		known: known, risky: expires(to), late: expires(line.Pace.Expected(q.ahead)),
		nextPoll: pollInterval(from, known, line.Waiting),
	}
	if !known && line.Pace.Guessed && line.Pace.PerSecond > 0 { // that may last for a minute, and those far back are not called meanwhile
		o.nextPoll = pollInterval(min(line.Pace.Expected(q.ahead)/guessSlow, pollPart*pollMin), true, line.Waiting)
	}
	if left := time.Duration(q.payment.Expires-now) * time.Millisecond; q.link != "" && left < o.nextPoll { // the page then says so
		o.nextPoll = max(left, 0).Truncate(time.Second) + pollNext
	}
	o.from, o.to = rounded(from, to)
	if known {
		o.expected = line.Pace.Expected(q.ahead)
	}
	return o
}

// The bar of the waiting page is never empty, so that it is recognised as one, and never full, because the page is gone then.
const progressMin, progressMax = 3, 97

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
	o := c.estimateWait(q, now)
	if q.waits != 0 {
		next := o.nextPoll
		if !q.polls || q.slowPoll { // the customer reloads by hand, or once a minute
			next = max(next, pollMax)
		}
		c.Bank.Looked(q.payment.ID, q.waits, next)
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
	look := &web.Link{Href: q.step("wait"), Text: c.text(q, "look-again")}
	t := messagePage{tone: "wait", page: "line", more: []string{"line-next"}, place: &place, order: true, cancel: true, primary: look}
	if q.link == "" { // without a payment, the place is a ticket in this browser
		t.text, t.more = "line-visit-text", []string{"line-visit-next"}
		t.also = c.toRevoke(q)
	}
	t.offer = c.earlyOffer(q)
	if o.risky {
		t.sentences = []string{c.text(q, "line-late-expires", "Time", c.at(q, q.payment.Expires, "15:04:05 MST"))}
	}
	if o.late {
		t.page, t.tone, t.more = "line-late", "bad", nil
		if back := c.back(q); back != "" {
			t.primary, t.also = &web.Link{Href: back, Text: c.text(q, "back-to-merchant")}, look
		}
	}
	again := int(o.nextPoll / time.Second)
	if q.polls {
		t.pollAfter(again, q.step("wait"))
		t.follow = "line-follow"
	}
	q.Response.Header.Set("Retry-After", strconv.Itoa(again))
	c.showMessage(q, fasthttp.StatusOK, t)
}

// showPlaceJSON tells an API client the same.
func (c *Pages) showPlaceJSON(q *request, o *waitEstimate, now journal.Millis) {
	s := placeJSON{State: "waiting", Ahead: &q.ahead, AsOf: c.at(q, now, time.RFC3339), TooLate: o.late}
	if o.known {
		from, to := int(o.from/time.Second), int(o.to/time.Second)
		s.FromSeconds, s.ToSeconds = &from, &to
	}
	if q.link != "" {
		s.Expires = c.at(q, q.payment.Expires, time.RFC3339)
	}
	c.writePlaceJSON(q, s, o.nextPoll)
}

// durationText returns a duration in words.
func (c *Pages) durationText(q *request, d time.Duration) string {
	minutes, seconds := int(d/time.Minute), int(d%time.Minute/time.Second)
	switch {
	case minutes == 0:
		return c.text(q, "lasting-seconds", "Seconds", strconv.Itoa(seconds))
	case seconds == 0:
		return c.text(q, "lasting-minutes", "Minutes", strconv.Itoa(minutes))
	}
	return c.text(q, "lasting-both", "Minutes", strconv.Itoa(minutes), "Seconds", strconv.Itoa(seconds))
}
