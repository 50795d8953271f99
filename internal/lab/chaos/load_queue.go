package chaos

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"netbank/bench/flow"
	"netbank/frontend/ops"
)

// followMax is how long a customer follows the queue page: twice the default of --confirm-wait.
const followMax = 2 * time.Minute

// queued is a customer whose confirmation waits in the queue.
type queued struct {
	*visit
	person   *person
	session  int
	browser  *flow.Customer
	page     *flow.Page // the last one that was shown
	replaced bool       // a newer sign-in came before the grant
}

// confirmInRush is one customer of the crowd, who confirms during a rush and follows the queue page. Half of them cancel,
// sign out, sign in elsewhere or are blocked while they wait. Nobody confirms again, so that nothing else can explain a debit.
// With a bookBy, the payment may wait in the backlog instead.
func (e *visit) confirmInRush() {
	if !e.create() {
		return
	}
	var p *person
	select {
	case p = <-e.load.twice:
	default:
		return
	}
	defer func() { e.load.twice <- p }()
	p.browser.Forget()
	form, page, err := e.reachCode(p)
	if err != nil || !e.load.rushes.await(e.ctx) {
		return
	}
	code, _, ok := p.codes.Next(time.Now())
	if !ok {
		return
	}
	fill(form, "one-time-code", code)
	q := &queued{visit: e, person: p, session: int(e.load.session.Add(1)), browser: p.browser}
	o := e.begin(Confirm, p.home)
	o.Session = q.session
	q.page, err = p.browser.Submit(page, form)
	waits := err == nil && inQueue(q.page)
	var left fate
	if waits {
		left = q.mayLeave()
	}
	if err == nil && left == "" && q.follow() {
		o.Status = answers[q.told()]
	}
	if o.Status == "" {
		o.Return = Never
	}
	e.load.note(o)
	if o.Status == Settled {
		e.load.settled.Add(1)
	}
	if waits {
		e.load.rushes.count(q.fateOf(left, o.Status))
	}
	if o.Status == Accepted {
		q.mayStopAccepted()
	}
	e.read()
}

// answers has the certain answers to a confirmation.
var answers = map[flow.Told]string{
	flow.ToldSettled: Settled, flow.ToldRejected: Rejected, flow.ToldExpired: Rejected, flow.ToldCancelled: Cancelled, flow.ToldRefused: Refused,
	flow.ToldAccepted: Accepted,
}

func (q *queued) fateOf(left fate, answer string) fate {
	switch {
	case left != "":
		return left
	case q.replaced && answer == Settled:
		return fateReplacedPaid
	case q.replaced:
		return fateReplacedUnpaid
	case answer == Settled:
		return fatePaid
	case answer == Refused:
		return fateUncharged
	}
	return fateOther
}

// leadsTo reports whether an address is that of a step of a payment.
func leadsTo(address, step string) bool {
	path, _, _ := strings.Cut(address, "?")
	return strings.HasSuffix(path, "/"+step)
}

// formFor returns a page's form for a step, or nil.
func formFor(page *flow.Page, step string) *flow.Form {
	for i := range page.Forms {
		if leadsTo(page.Forms[i].Action, step) {
			return &page.Forms[i]
		}
	}
	return nil
}

// inQueue reports whether a page is the queue page: of the results that a customer waits at, only it offers to cancel.
func inQueue(page *flow.Page) bool { return awaitsResult(page) && formFor(page, "cancel") != nil }

// awaitsResult reports whether a page loads the result again, and its customer stays for that.
func awaitsResult(page *flow.Page) bool {
	step, _, _ := strings.Cut(page.Name, ";")
	return leadsTo(page.Again, "result") && step != "accepted"
}

// told returns what the last page says about the confirmation. A page that asks for a password or a code says nothing.
func (q *queued) told() flow.Told {
	if !leadsTo(q.page.URL, "result") && !leadsTo(q.page.URL, "busy") {
		return flow.ToldOther
	}
	return q.browser.Told(q.page)
}

// follow loads the result again whenever it says so, as a browser does, and reports whether it has come to the last page.
// Sometimes, and whenever a node does not answer, it goes on at any node, with the link alone.
func (q *queued) follow() bool {
	via, since := q.person.home, time.Now()
	for failed := 0; awaitsResult(q.page); {
		if failed == patience || q.ctx.Err() != nil && !inQueue(q.page) { // a doubt may last until the faults are healed
			return false
		}
		if time.Since(since) > followMax {
			if inQueue(q.page) {
				q.load.complain(fmt.Errorf("%w: payment %s was in the queue for more than %v", ErrFound, q.key, followMax))
			}
			return false
		}
		time.Sleep(q.page.In)
		if failed > 0 || q.load.rng.IntN(10) == 0 {
			via = q.anyEndpoint()
			other, err := q.load.endpoints[via].site.NewCustomer(q.person.who)
			if err != nil {
				return false
			}
			q.browser = other
		}
		if page, err := q.browser.Open(q.load.endpoints[via].address(q.page.Again)); err == nil {
			q.page, failed = page, 0
		} else {
			failed++
		}
	}
	return true
}

// address returns an address of the customers' pages at this node.
func (d *endpoint) address(of string) string {
	u, err := url.Parse(of)
	if err != nil {
		return of
	}
	return d.node.demo.Customer.URL + u.RequestURI()
}

// mayLeave has some customers leave the queue before their turn. It returns "" for one who stays.
func (q *queued) mayLeave() fate {
	ways := []func() fate{q.cancelOnPage, q.signOut, q.block, q.stayReplaced, q.signOutReplaced}
	way := q.load.rng.IntN(2 * len(ways))
	if way >= len(ways) {
		return ""
	}
	time.Sleep(time.Duration(q.load.rng.IntN(3000)) * time.Millisecond)
	return ways[way]()
}

func (q *queued) cancelOnPage() fate {
	o := q.begin(Cancel, q.person.home)
	page, err := q.browser.Submit(q.page, formFor(q.page, "cancel"))
	if err != nil || q.browser.Told(page) != flow.ToldCancelled {
		o.Return = Never
		q.load.note(o)
		return fateOther
	}
	o.Status = cancelled
	q.load.note(o)
	return fateCancelled
}

func (q *queued) signOut() fate {
	form := formFor(q.page, "sign-out")
	if form == nil {
		return fateOther
	}
	o := q.begin(SignOut, q.person.home)
	if page, err := q.browser.Submit(q.page, form); err != nil || !leadsTo(page.URL, "signed-out") {
		return fateOther
	}
	return q.ended(o, fateSignedOut)
}

// signInElsewhere replaces the session in a new browser, by way of My mandates, which has no line. The page is nil if that fails.
func (q *queued) signInElsewhere() (*flow.Customer, *flow.Page) {
	at, who := q.load.endpoints[q.anyEndpoint()], q.person.who
	browser, err := at.site.NewCustomer(who)
	if err != nil {
		return nil, nil
	}
	page, err := browser.Open(at.address("/mandates"))
	if err != nil || page.Asks("current-password") == nil {
		return nil, nil
	}
	form := page.Asks("current-password")
	fill(form, "username", who.Username)
	fill(form, "current-password", who.Password)
	if page, err = browser.Submit(page, form); err != nil || formFor(page, "sign-out") == nil {
		return nil, nil
	}
	return browser, page
}

func (q *queued) stayReplaced() fate {
	_, page := q.signInElsewhere()
	q.replaced = page != nil && q.readFresh() == received
	return ""
}

// signOutReplaced signs in elsewhere, signs out of either session, and signs in again, which must bring nothing back.
func (q *queued) signOutReplaced() fate {
	if browser, page := q.signInElsewhere(); page != nil && q.load.rng.IntN(2) == 0 {
		q.browser, q.page = browser, page
	}
	defer q.signInElsewhere()
	return q.signOut()
}

// block has an operator block the customer, and take that back. The session does not come back.
func (q *queued) block() fate {
	act := func(via int, verb string) error {
		path := "/api/v1/customers/" + url.PathEscape(q.person.who.Username) + "/" + verb
		return q.load.rig.operate(q.load.endpoints[via].node, http.MethodPost, path, ops.CustomerRequest{Reason: "chaos"}, nil)
	}
	defer func() {
		for try := 0; try < patience && act(q.anyEndpoint(), "unblock") != nil; try++ {
			time.Sleep(retryPause)
		}
	}()
	via := q.anyEndpoint()
	o := q.begin(SignOut, via)
	o.Stops = true
	if act(via, "block") != nil {
		return fateOther
	}
	return q.ended(o, fateBlocked)
}

// ended records that the bank has acknowledged the end of the session. If the payment is still received afterwards, the
// end came before the grant, and there must never be one.
func (q *queued) ended(o Operation, how fate) fate {
	o.Key, o.Session = "", q.session
	q.load.note(o)
	for range patience {
		switch q.readFresh() {
		case received:
			return how
		case "":
			time.Sleep(retryPause)
		default:
			return fateOther
		}
	}
	return fateOther
}
