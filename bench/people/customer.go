package people

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"netbank/bench/audit"
	"netbank/bench/load"
)

// Limits of a customer's way through one payment.
const (
	redirectsMax = 8
	// pagesMax is far more than any customer opens: a page that reloads every two seconds is loaded 1,800 times in an
	// hour.
	pagesMax = 2000
	// requestRoom is enough for most requests.
	requestRoom = 2 << 10
)

// ReasonRejected is the reason of a confirmation that was not completed because the payment was rejected. This is a
// definite answer.
const ReasonRejected = "rejected"

// ReasonLine is the reason of a customer who gave up waiting in the line. The customer knows that nothing was paid.
const ReasonLine = "the line took too long"

// ReasonUnknown is the reason of a customer who stopped watching a payment whose outcome was not known.
const ReasonUnknown = "not known yet"

// customer is one visit of a person, from arriving to leaving.
type customer struct {
	*Prepared
	v     *load.Visit
	who   *member
	order Order
	// tried counts how often each form was sent, and how often each page was requested since it was last received.
	tried    [steps]uint16
	last     step          // the form that was sent last
	turned   int           // how often the bank was busy
	counter  int64         // of the last code that was typed
	texted   string        // the code that came by message
	inbox    <-chan string // for a code that was asked for and not read yet; nil: there is none
	least    int64         // codes before this one are known to be used
	sending  time.Duration // when the customer first wanted to send the code; negative: not yet
	paused   time.Duration // time spent waiting for the bank between requests
	unsure   bool          // a code was sent, and no answer came
	lined    time.Duration // when the customer joined the line; 0: not in the line
	waited   time.Duration // in the line, before lined
	entered  time.Duration // when the customer was shown the first form; 0: not yet
	refused  bool          // the bank has refused a request since then
	bounced  bool          // after the click, a page has refused the payment or asked for it again
	reloaded bool          // since entering, a request has had no answer
	stays    time.Duration // how long this customer stays there; 0: until called
	word     string        // the last definite information: the payment's outcome, or that this try did not charge it
	line     *load.Client  // the customer's own connection; nil: none

	// Only at a bank with an identity provider.
	departure string         // the link by which the customer last went there
	jar       http.CookieJar // of the provider
	tookWay   bool           // the customer has followed the waiting page's link for passwords

	// Only with Habits.Browser.
	wide     bool
	cached   []string // addresses of resources
	poll     string   // sheet.poll of the page that is shown
	sessions tls.ClientSessionCache
}

// step records the end of a step of the visit.
func (c *customer) step(s step, o load.Outcome) { c.v.Step(c.index[s], o) }

// browse goes from page to page until the payment's outcome is known or the customer leaves. If the job is only to sign
// in, it ends after that.
func (c *customer) browse(p sheet, bad *load.Verdict) load.Verdict {
	for range pagesMax {
		if bad != nil {
			return *bad
		}
		if p.kind != tells && c.entered == 0 {
			c.entered = max(c.v.Now(), 1)
		}
		if c.sending >= 0 && p.bounces() {
			c.bounced = true
		}
		switch p.kind {
		case signIn:
			p, bad = c.signIn(&p)
		case choose:
			if c.job.Kind == SignIn {
				return load.Verdict{}
			}
			p, bad = c.choose(&p)
		case sendsCode:
			p, bad = c.requestCode(toMessage, p.action, "csrf", p.csrf)
		case oneTime:
			p, bad = c.confirm(&p)
		case touch:
			p, bad = c.touch(&p)
		case tells:
			if p.waits() {
				p, bad = c.wait(&p)
				continue
			}
			if v := c.judge(&p); v != nil {
				return *v
			}
			p, bad = c.goOn(&p)
		}
	}
	return failed("pages without an end")
}

// navigate sends a form or, if there are no fields, requests a page. It follows redirects.
func (c *customer) navigate(s step, path string, fields ...string) (sheet, *load.Verdict) {
	if path == "" {
		return sheet{}, verdict(failed("a page that leads nowhere"))
	}
	for range redirectsMax {
		to, p, bad := c.exchange(s, path, fields)
		if bad != nil {
			return sheet{}, bad
		}
		if to == "" {
			c.show(&p)
			return p, nil
		}
		path, fields = to, nil
		name, _ := stepOf(to)
		s = stepTo(name)
	}
	return sheet{}, verdict(failed("redirects without an end"))
}

func verdict(v load.Verdict) *load.Verdict { return &v }

// stepTo returns the step that belongs to a name in a page's address.
func stepTo(name string) step {
	switch name {
	case "confirm":
		return toConfirm
	case "code":
		return toCode
	case "result":
		return toResult
	case "busy":
		return toBusy
	case "wait":
		return toWait
	}
	return toEntry
}

// exchange makes one request until it is answered or given up. It returns the redirect's target or the page.
func (c *customer) exchange(s step, path string, fields []string) (to string, p sheet, bad *load.Verdict) {
	if fields != nil {
		c.last = s
	}
	for {
		if c.tried[s] > 0 {
			c.retries.Add(1)
		}
		c.tried[s]++
		to, p, err := c.request(path, fields, c.tried[s] > 1, c.patient(s))
		if err == nil {
			if fields == nil {
				c.tried[s] = 0
			}
			o := answered(to, &p)
			c.step(s, o)
			c.refused = c.refused || o == load.Refused && c.entered > 0
			if s == toSignIn && o == load.Completed && c.job.Trace {
				c.signIns.add(c.v.N, c.Start.Add(c.v.Now()))
			}
			return to, p, nil
		}
		v := c.unanswered(c.v, err)
		c.step(s, v.Outcome)
		c.reloaded = c.reloaded || c.entered > 0
		c.unsure = c.unsure || s == toSend
		if int(c.tried[s]) >= c.job.Habits.tries() || s == toSend && c.job.Habits.Spins && c.watched(time.Millisecond) {
			return "", p, &v
		}
		if !c.pause(c.job.Habits.RetryAfter) {
			return "", p, verdict(c.v.Ended())
		}
	}
}

// patient returns how long the customer waits for the answer to a request.
func (c *customer) patient(s step) time.Duration {
	h := &c.job.Habits
	if s == toSend && h.Spins {
		return max(h.Patience, c.sending+h.Watch-c.v.Now())
	}
	return h.Patience
}

// pause waits for the bank between two requests. This counts towards the customer's whole wait, but not towards the
// latency of the next request.
func (c *customer) pause(d time.Duration) bool {
	c.paused += d
	return c.v.Think(d)
}

// unanswered returns the verdict for a request without an answer.
func (p *Prepared) unanswered(v *load.Visit, err error) load.Verdict {
	if v.Context().Err() != nil {
		return v.Ended()
	}
	var timed net.Error
	if p.job.Habits.Patience > 0 && (errors.Is(err, context.DeadlineExceeded) || errors.As(err, &timed) && timed.Timeout()) {
		return load.Verdict{Outcome: load.Abandoned, Reason: "no answer within the customer's patience"}
	}
	return failed(load.Reason(err))
}

// answered judges the answer to a single request. What it means for the payment is decided by judge.
func answered(to string, p *sheet) load.Outcome {
	name, why := stepOf(to)
	switch {
	case p.held:
		return load.Completed
	case name == "busy" || why == "sign-in-busy" || to == "" && p.step != "busy" && p.turnedAway():
		return load.Refused
	case why != "" || to == "" && p.status != 200 && !p.turnedAway():
		return load.Failed
	}
	return load.Completed
}

// request sends a form or, if there are no fields, requests a page. It returns the redirect's target or the page.
func (c *customer) request(path string, fields []string, again bool, within time.Duration) (to string, p sheet, err error) {
	if c.provider.serves(path) {
		return c.requestProvider(path, fields, within)
	}
	build := func(b []byte) []byte {
		if fields == nil {
			return c.maker.page(b, path, &c.who.cookies)
		}
		return c.maker.form(b, path, &c.who.cookies, fields)
	}
	var astray error
	err = c.roundTrip(again, within, build, func(r *load.Response) {
		if r.Status == 303 {
			if to = string(r.Header("Location")); local(to) == "" && !c.provider.serves(to) {
				astray = fmt.Errorf("%w: it leads to another site", load.ErrMalformed)
			}
			return
		}
		if p = readSheet(path, r, c.maker.Redirect); c.who.device != nil {
			p.findPasskey(r.Body)
		}
		if c.who.byProvider || p.waits() {
			p.findWays(r.Body)
		}
		if c.job.Habits.Browser {
			p.findResources(r.Body, c.wide)
		}
	})
	return to, p, cmp.Or(err, astray)
}

// roundTrip makes one request on the next free connection, within the customer's patience. A request that is repeated
// because no answer came uses a new connection, like a browser's: whatever broke one connection has often broken all
// open ones.
func (c *customer) roundTrip(again bool, within time.Duration, build func([]byte) []byte, read func(*load.Response)) error {
	ctx, cancel, patience := c.patience(c.v, within)
	defer cancel()
	line, err := c.take(ctx)
	if err != nil {
		return err
	}
	if line != c.line {
		defer c.customers.Give(line)
	}
	if again {
		line.Close()
	}
	b := c.buffer()
	defer c.buffers.Put(b)
	*b = build((*b)[:0])
	c.requests.Add(1)
	r, err := line.DoWithin(*b, patience())
	if err != nil {
		return err
	}
	if fresh, ok := r.Cookie(c.maker.Cookie); ok {
		c.who.cookies.session = string(fresh)
	}
	if fresh, ok := r.Cookie(c.device); ok {
		c.who.cookies.device = string(fresh)
	}
	if fresh, ok := r.Cookie(c.maker.Cookie + tripSuffix); ok {
		c.who.cookies.trip = string(fresh)
	}
	if fresh, ok := passOf(r); ok {
		c.who.cookies.pass = string(fresh)
	}
	read(r)
	return nil
}

// take returns the connection for the next request: the customer's own, or an idle one from the pool.
func (c *customer) take(ctx context.Context) (*load.Client, error) {
	if c.line != nil {
		return c.line, nil
	}
	line, err := c.customers.Take(ctx)
	ownByNow := c.job.Habits.OwnOnceIn && c.entered > 0
	own := c.job.Habits.Own || c.job.Habits.Browser || ownByNow
	if err == nil && own {
		line.Close() // it may be a previous customer's connection
		line.Sessions = c.sessions
		c.line = line
	}
	return line, err
}

// buffer returns memory for a request. It is put back after the answer, so that customers who think use none.
func (p *Prepared) buffer() *[]byte {
	if b, ok := p.buffers.Get().(*[]byte); ok {
		return b
	}
	b := make([]byte, 0, requestRoom)
	return &b
}

// patience limits one request of a visit, including the wait for a connection. The context ends when patience does, and
// the returned function gives the remaining time.
func (p *Prepared) patience(v *load.Visit, d time.Duration) (context.Context, context.CancelFunc, func() time.Duration) {
	if d == 0 {
		return v.Context(), func() {}, func() time.Duration { return v.Within(load.DefaultTimeout) }
	}
	end := v.Now() + v.Within(d)
	ctx, cancel := context.WithTimeout(v.Context(), end-v.Now())
	return ctx, cancel, func() time.Duration { return v.Within(end - v.Now()) }
}

// wait waits in the line until the page reloads, or leaves the line.
func (c *customer) wait(p *sheet) (sheet, *load.Verdict) {
	now := c.v.Now()
	if c.lined == 0 {
		c.lined = max(now, 1)
		c.stays = c.v.Lognormal(c.job.Habits.Queues, thinkVariation)
	}
	leaves := func(why string) (sheet, *load.Verdict) {
		c.outOfLine(load.Abandoned)
		return sheet{}, &load.Verdict{Outcome: load.Abandoned, Reason: why}
	}
	switch {
	case p.late && p.follows == "":
		return leaves(ReasonNoTime)
	case p.late && !c.job.Habits.IgnoresWarning:
		return leaves("the turn would have come too late")
	case p.follows == "":
		return sheet{}, verdict(failed("a page of the line that does not look again"))
	case c.stays > 0 && now+p.wait-c.lined > c.stays:
		return leaves(ReasonLine)
	}
	c.takePasswordWay(p)
	if !c.idleInLine(p.wait) { // does not count as pause: the line has a step of its own
		c.outOfLine(load.Abandoned)
		return sheet{}, verdict(c.v.Ended())
	}
	next, bad := c.navigate(toWait, p.follows)
	if bad == nil && !next.waits() {
		c.outOfLine(load.Completed)
	}
	return next, bad
}

// outOfLine records the whole wait in the line, which is not part of any request's latency.
func (c *customer) outOfLine(o load.Outcome) {
	c.v.Span(c.index[toLine], o, c.v.Now()-c.lined)
	c.waited += c.v.Now() - c.lined
	c.lined = 0
}

// again reports whether the customer tries again after a refusal. It first waits as long as the customer's habits and
// the page require.
func (c *customer) again(asked time.Duration) (again bool, bad *load.Verdict) {
	h := &c.job.Habits
	if c.turned++; max(c.turned, int(c.tried[c.last])) >= h.tries() {
		return false, nil
	}
	wait := h.RetryAfter
	if h.Heeds {
		wait = max(wait, asked)
	}
	if !c.pause(wait) {
		return false, verdict(c.v.Ended())
	}
	return true, nil
}

func (c *customer) signIn(p *sheet) (sheet, *load.Verdict) {
	departs := c.who.byProvider && p.foreign == nil
	switch {
	case c.job.Kind == Confirm: // the customer was signed in for the run, and is no longer
		return sheet{}, verdict(failed(strings.TrimSpace("led to / " + p.why)))
	case p.why == "sign-in-busy" || p.why == "provider-again" || p.why == "provider-down":
		if again, bad := c.again(p.wait); !again {
			if bad == nil {
				bad = &load.Verdict{Outcome: load.Refused, Reason: p.why}
			}
			return sheet{}, bad
		}
	case p.why != "" && p.why != "session" || int(c.tried[toSignIn]) >= c.job.Habits.tries():
		return sheet{}, verdict(failed(strings.TrimSpace("led to / " + p.why)))
	case departs: // the typing is done at the provider
	case !c.think(c.job.Habits.Think.SignIn):
		return sheet{}, verdict(c.v.Ended())
	}
	switch {
	case departs:
		c.departure = p.provider
		return c.navigate(toEntry, p.provider)
	case p.foreign != nil:
		return c.navigate(toSignIn, p.action, filledIn(p.foreign, &c.who.Person)...)
	}
	return c.navigate(toSignIn, p.action, "username", c.who.Username, "password", c.who.Password)
}

func (c *customer) choose(p *sheet) (sheet, *load.Verdict) {
	switch {
	case p.csrf == "" || p.account == "":
		return sheet{}, verdict(failed("a confirm page without its form"))
	case int(c.tried[toChoose]) >= c.job.Habits.tries():
		return sheet{}, verdict(failed(strings.TrimSpace("led to /confirm " + p.why)))
	case !c.think(c.job.Habits.Think.Confirm):
		return sheet{}, verdict(c.v.Ended())
	case p.sends:
		return c.requestCode(toChoose, p.action, "csrf", p.csrf, "account", p.account, "send", "1")
	}
	return c.navigate(toChoose, p.action, "csrf", p.csrf, "account", p.account)
}

// idle lets time pass in which the bank owes no answer. It returns false if the visit is over.
func (c *customer) idle(d time.Duration) bool {
	j := &c.job
	if left := j.WarmUp + j.Measure + j.CoolDown - c.v.Now(); j.Dismiss && c.sending < 0 && d > left {
		c.v.Think(left)
		return false
	}
	return c.v.Think(d)
}

// confirm sends the code. This is the only request that moves money.
func (c *customer) confirm(p *sheet) (sheet, *load.Verdict) {
	if p.csrf == "" {
		return sheet{}, verdict(failed("a code page without its form"))
	}
	if int(c.tried[toSend]) >= c.job.Habits.tries() {
		if c.counter > 0 && !c.unsure {
			c.tell(audit.Refused) // the page asks for a code again, and every code that was sent got an answer
		}
		return sheet{}, verdict(failed(strings.TrimSpace("led to /code " + p.why)))
	}
	if c.inbox != nil && !c.readCode() {
		return sheet{}, c.leaveWithoutCode()
	}
	if p.why == "code-used" {
		c.least = c.counter + 1
	}
	if c.sending < 0 {
		if !c.think(c.job.Habits.Think.Code) {
			return sheet{}, verdict(c.v.Ended())
		}
		c.sending = c.v.Now() - c.v.Since()
	}
	return c.send(p.action, p.csrf)
}

// send types the code that the phone shows now. If that one is known to be used, it waits for the next.
func (c *customer) send(action, csrf string) (sheet, *load.Verdict) {
	now := time.Now()
	c.counter = counterOf(now)
	if c.job.Habits.Spins {
		c.counter++
	}
	if c.counter < c.least {
		c.counter = c.least
		shown := time.Unix(c.least*int64(codeStep/time.Second), 0)
		if !c.pause(shown.Sub(now)) {
			return sheet{}, verdict(c.v.Ended())
		}
	}
	return c.navigate(toSend, action, "csrf", csrf, "code", cmp.Or(c.texted, codeOf(c.who.Seed, c.counter)))
}

// judge decides what a page without a form means for the visit. nil: the customer continues from this page.
func (c *customer) judge(p *sheet) *load.Verdict {
	if p.turnedAway() {
		again, bad := c.again(p.wait)
		if bad != nil || again && p.again != "" {
			return bad
		}
		if p.known == uncharged {
			c.tell(audit.Refused)
		}
		return &load.Verdict{Outcome: load.Refused, Reason: strings.TrimSpace("busy " + p.why)}
	}
	if p.status != 200 {
		return verdict(failed(strings.TrimSpace(fmt.Sprintf("status %d of /%s %s", p.status, p.step, p.why))))
	}
	switch p.known {
	case settled:
		c.tell("ACSC")
		return &load.Verdict{}
	case accepted:
		c.tell("ACCP")
		return &load.Verdict{}
	case rejected:
		c.tell("RJCT")
		return verdict(failed(ReasonRejected))
	case expired:
		c.tell("RJCT")
		return verdict(failed(ReasonExpired))
	case cancelled:
		c.tell("CANC")
		return verdict(failed("cancelled"))
	case uncharged: // the confirmation was lost in the queue, and the page asks for it again
		if p.step != "result" {
			break
		}
		if p.again != "" && int(c.tried[toSend]) < c.job.Habits.tries() {
			return nil
		}
		c.tell(audit.Refused)
		return &load.Verdict{Outcome: load.Refused, Reason: "asked to confirm again"}
	case unknown:
		if leads := p.follows != "" || p.again != "" && int(c.tried[toSend]) < c.job.Habits.tries(); leads && !c.watched(p.wait) {
			return nil
		}
		return &load.Verdict{Outcome: load.InDoubt, Reason: ReasonUnknown}
	}
	return verdict(failed("a page that says nothing of the payment: /" + p.step))
}

// watched reports whether the customer will have left before the page reloads.
func (c *customer) watched(next time.Duration) bool {
	watch := cmp.Or(c.job.Habits.Watch, c.job.SLO, load.DefaultTimeout)
	return c.v.Now()+next > max(c.sending, 0)+watch
}

// goOn leaves a page without a form: by its automatic reload if it has one, and otherwise by its main link.
func (c *customer) goOn(p *sheet) (sheet, *load.Verdict) {
	if p.follows == "" {
		name, _ := stepOf(p.again)
		return c.navigate(stepTo(name), p.again)
	}
	if !c.pause(p.wait) {
		return sheet{}, verdict(c.v.Ended())
	}
	name, _ := stepOf(p.follows)
	return c.navigate(stepTo(name), p.follows)
}

// tell records what the customer was told about the payment.
func (c *customer) tell(status string) {
	c.word = status
	c.words.add(c.v.N, audit.Told{Payment: c.order.ID, Source: audit.ByPage, Status: status})
}

// leave ends the visit and records, for the audit, what the customer knows about the payment.
func (c *customer) leave(v load.Verdict) load.Verdict {
	now := c.v.Now()
	c.hangUp()
	if c.job.Trace {
		c.traceWait(v)
	}
	if c.job.Trace && c.entered > 0 {
		c.admissions.add(c.v.N, Admission{At: c.Start.Add(c.entered), Again: c.actedAgain(v)})
	}
	switch {
	case c.refused:
		c.v.Span(c.index[toAdmitted], load.Refused, now-c.entered)
	case c.entered > 0 && c.sending >= 0:
		c.v.Span(c.index[toAdmitted], v.Outcome, now-c.entered)
	}
	switch {
	case c.order.ID == "": // there was no payment to confirm
	case c.sending < 0:
		if c.word == "" {
			c.tell(audit.Refused) // the customer has not sent a code, so nothing may be charged
		}
	default:
		word := now - c.sending
		c.v.Span(c.index[toWord], v.Outcome, word)
		ofTier := toWordMass
		if c.who.professional {
			ofTier = toWordProfessional
		}
		c.v.Span(c.index[ofTier], v.Outcome, word)
		v.Late = c.job.SLO > 0 && word > c.job.SLO
		if c.job.Trace {
			c.confirmations.add(c.v.N, Confirmation{
				Payment: c.order.ID, Sent: c.Start.Add(c.sending), Took: word, Word: c.word, Why: v.Reason,
				Came: c.v.Intended, Again: c.bounced || c.tried[toSend] > 1 || v.Outcome != load.Completed,
			})
		}
		if c.word == "" {
			c.tell("PDNG")
			c.unsettled.add(c.v.N, c.order.ID)
		}
	}
	v.Latency = max(now-c.v.Intended-c.v.Thought()+c.paused, 1)
	return v
}
