package customer

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/edge"
	"netbank/frontend/web"
)

// fakeQueue makes the confirmations of a fakeBank wait until the test ends their wait.
type fakeQueue struct {
	h     *fixture
	turns chan *cluster.Refusal // nil gives the seat

	mu       sync.Mutex
	waiting  map[journal.PaymentID]bool
	expected time.Duration
	err      error
	holds    []time.Duration
}

// withQueue runs a test in virtual time. The test calls start when confirmations are to be queued.
func withQueue(t *testing.T, f func(t *testing.T, q *fakeQueue)) {
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{turns: make(chan *cluster.Refusal), waiting: map[journal.PaymentID]bool{}, expected: 3500 * time.Millisecond}
		defer synctest.Wait()
		defer close(q.turns)
		f(t, q)
	})
}

func (q *fakeQueue) start(h *fixture) *fixture {
	q.h, h.pages.queue, h.pages.Line, h.pages.ConfirmWait = h, q, true, time.Minute
	h.bank.answers = func(x cluster.Confirmation) (cluster.Confirmed, error, bool) {
		q.set(x.Payment, true)
		refusal := <-q.turns
		q.set(x.Payment, false)
		return cluster.Confirmed{Refusal: refusal}, nil, refusal != nil
	}
	return h
}

func (q *fakeQueue) set(id journal.PaymentID, waits bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting[id] = waits
}

// end ends the wait of a confirmation.
func (q *fakeQueue) end(refusal *cluster.Refusal) {
	q.turns <- refusal
	synctest.Wait()
}

func (q *fakeQueue) Queued(id journal.PaymentID) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.waiting[id] && q.err == nil
}

func (q *fakeQueue) AwaitQueued(id journal.PaymentID, hold time.Duration) (cluster.QueuePlace, error) {
	q.holds = append(q.holds, hold)
	time.Sleep(hold)
	return cluster.QueuePlace{Waits: q.Queued(id), Expected: q.expected}, q.err
}

// queues confirms a new payment as anna, and returns the queue page and the page of the code.
func (q *fakeQueue) queues(v *browser) (id journal.PaymentID, link string, queued, code page) {
	h := q.h
	h.t.Helper()
	id, link = h.pay()
	code = v.toCode(link)
	queued = v.follow(v.submit(code, "code", "code", h.code(0)))
	queued.want(h.t, 200, h.says("queued-title"))
	return id, link, queued, code
}

// refresh returns after how many seconds the page loads which address.
func (p page) refresh() (seconds, address string) {
	seconds, address, _ = strings.Cut(string(p.header.Peek("Refresh")), "; url=")
	return seconds, address
}

// refreshed returns the page that this one loads by itself.
func (v *browser) refreshed(p page) page {
	v.h.t.Helper()
	_, address := p.refresh()
	return v.open(address)
}

func (h *fixture) codeFailures() uint8 {
	a, _, _ := h.bank.Access(anna)
	return a.Lanes[journal.LaneOneTimeCode].Failures
}

func TestQueue_PageTellsTheWaitAtAnyNodeAndThenTheOutcome(t *testing.T) {
	withQueue(t, func(t *testing.T, q *fakeQueue) {
		h := q.start(newFixture(t))
		v, began := h.browser(), time.Now()
		id, _, p, _ := q.queues(v)
		p.want(t, 200, h.says("queued-text"), h.says("queued-wait", "Wait", "4\u00a0s"), h.says("queued-cancel"), id.String())
		if took := time.Since(began); took != QueueAfter || h.bank.confirms[0].Wait != time.Minute || h.pages.Queued() != 1 {
			t.Fatalf("the page came after %v; the confirmation waits for %v; %d are queued", took, h.bank.confirms[0].Wait, h.pages.Queued())
		}
		v.h = q.start(newFixtureOver(t, h.bank, "https://pay.bank.example"))
		f := func(expected time.Duration, wantHold time.Duration, wantSeconds, wantText string) {
			t.Helper()
			q.expected = expected
			p = v.refreshed(p)
			p.want(t, 200, h.says("queued-title"), wantText)
			if seconds, _ := p.refresh(); seconds != wantSeconds || q.holds[len(q.holds)-1] != wantHold {
				t.Fatalf("held for %v, again after %s s", q.holds[len(q.holds)-1], seconds)
			}
		}
		f(31*time.Second, ResultWait, "2", "about 35\u00a0s")
		f(9*time.Second, 0, "1", "about 9\u00a0s")
		f(0, ResultWait, "1", h.says("queued-unknown"))
		f(time.Second, ResultWait, "0", "about 1\u00a0s")
		v.h.pages.held.Add(HeldMax)
		f(time.Second, 0, "2", "about 1\u00a0s") // no busy loop
		q.end(nil)
		v.refreshed(p).want(t, 200, h.says("settled-title"))
		if h.pages.Queued() != 0 {
			t.Errorf("%d are still queued", h.pages.Queued())
		}
	})
}

func TestQueue_ResultPageWaitsForASlowCore(t *testing.T) {
	withQueue(t, func(t *testing.T, q *fakeQueue) {
		h := q.start(newFixture(t))
		h.bank.answers, h.bank.core = nil, func(id journal.PaymentID) {
			time.Sleep(5 * time.Second)
			h.bank.settle(id, command.Outcome_OUTCOME_APPROVED, "00")
		}
		v := h.browser()
		_, link := h.pay()
		began := time.Now()
		answer := v.pay(link, "anna")
		if took := time.Since(began); took != QueueAfter {
			t.Errorf("the click was answered after %v", took)
		}
		time.Sleep(5 * time.Second)
		v.follow(answer).want(t, 200, h.says("settled-title"))
	})
}

func TestAtMostOneDebit_EveryWayBackLeadsToTheQueue(t *testing.T) {
	withQueue(t, func(t *testing.T, q *fakeQueue) {
		h := q.start(newFixture(t))
		v := h.browser()
		id, link, queued, code := q.queues(v)
		for _, p := range []page{
			v.open(link), h.browser().open(link), v.toConfirm(link), v.open(code.address), v.open(queued.address),
			v.follow(v.submit(code, "code", "code", h.code(0))), v.follow(v.submit(code, "code", "code", h.wrongCode())),
		} {
			p.want(t, 200, h.says("queued-title"))
		}
		v.open(strings.Replace(link, "?", "/session?", 1)).want(t, 200, "error=pending")
		if e, _, _ := h.pages.Why(id.String()); !e.Uncertain || !slices.Contains(e.Tell["en"], h.says("queued-title")) {
			t.Errorf("support is told %v", e.Tell)
		}
		if len(h.bank.confirms) != 1 || h.codeFailures() != 0 {
			t.Errorf("%d confirmations, %d attempts", len(h.bank.confirms), h.codeFailures())
		}
	})
}

func TestQueue_RightCodeAfterFourWrongOnesLocksNobodyOut(t *testing.T) {
	withQueue(t, func(t *testing.T, q *fakeQueue) {
		h := q.start(newFixture(t))
		v := h.browser()
		id, link := h.pay()
		code := v.toCode(link)
		for range journal.LockAfter - 1 {
			code = v.follow(v.submit(code, "code", "code", h.wrongCode()))
		}
		v.follow(v.submit(code, "code", "code", h.code(0))).want(t, 200, h.says("queued-title"))
		synctest.Wait()
		if p, _, _ := h.bank.Payment(id); h.codeFailures() != 0 || p.Executor == (journal.Executor{}) {
			t.Errorf("%d attempts are counted, and the confirmation is said to wait at %v", h.codeFailures(), p.Executor)
		}
	})
}

func TestRefusedMeansNotCharged_LateRefusalAsksToConfirmAgain(t *testing.T) {
	withQueue(t, func(t *testing.T, q *fakeQueue) {
		h := q.start(newFixture(t))
		counter := &countingBank{fakeBank: h.bank}
		h.pages.Bank = counter
		v := h.browser()
		id, _, p, _ := q.queues(v)
		q.end(&cluster.Refusal{Reason: gate.TooLate})
		p = v.refreshed(p)
		p.want(t, 200, h.says("again-title"), h.says("again-text"))
		if h.codeFailures() != 0 || h.refused("too-late") != 1 || !slices.Equal(counter.all, []counted{{1, journal.RefusedBusy, id}}) {
			t.Errorf("%d attempts, %v refusals, statistics %v", h.codeFailures(), h.refused("too-late"), counter.all)
		}
		h.bank.answers = nil
		v.follow(v.submit(v.choose(v.open(p.linkTo(t, h.says("unsent-go")))), "code", "code", h.code(0))).want(t, 200, h.says("settled-title"))
	})
}

func TestUnknownIsNotFailed_ConfirmationThatTheLeaderLacksMayStillCount(t *testing.T) {
	withQueue(t, func(t *testing.T, q *fakeQueue) {
		h := q.start(newFixture(t))
		v := h.browser()
		id, _, p, _ := q.queues(v)
		q.err = cluster.ErrUnavailable
		v.refreshed(p).want(t, 200, h.says("doubt-title"))
		q.err = nil
		q.set(id, false)
		lost := v.refreshed(p)
		lost.want(t, 200, h.says("again-title"), h.says("again-unsure"))
		lost.wantNot(t, "othing was charged")
		q.end(nil)
		v.open(lost.address).want(t, 200, h.says("settled-title"))
	})
}

func TestRefusedMeansNotCharged_CancelInTheQueue(t *testing.T) {
	withQueue(t, func(t *testing.T, q *fakeQueue) {
		h := q.start(newFixture(t))
		v := h.browser()
		id, _, p, _ := q.queues(v)
		h.bank.before = func(*journal.Command) error { return cluster.ErrUnknown }
		p = v.refreshed(v.follow(v.submit(p, "cancel")))
		p.want(t, 200, h.says("queued-title"), h.says("alert-cancel-unknown"))
		h.bank.before = nil
		v.follow(v.submit(p, "cancel")).want(t, 200, h.says("cancelled-title"))
		if q.end(nil); h.state(id) != journal.StateCancelled || h.codeFailures() != 0 {
			t.Errorf("the payment is %v, with %d attempts", h.state(id), h.codeFailures())
		}
		v = h.browser()
		_, _, p, _ = q.queues(v)
		q.end(nil)
		v.follow(v.submit(p, "cancel")).want(t, 200, h.says("settled-title"))
	})
}

func TestOutMeansOut_LateVerdictsReachTheCustomer(t *testing.T) {
	f := func(meanwhile func(v *browser, queued page), status int, key string) {
		t.Helper()
		withQueue(t, func(t *testing.T, q *fakeQueue) {
			h := q.start(newFixture(t))
			v := h.browser()
			id, _, p, _ := q.queues(v)
			meanwhile(v, p)
			q.end(nil)
			if v.refreshed(p).want(t, status, h.says(key)); h.state(id) != journal.StateReceived {
				t.Errorf("the payment is %v", h.state(id))
			}
		})
	}
	f(func(v *browser, p page) { v.submit(p, "sign-out") }, 200, "alert-ended")
	f(func(v *browser, _ page) { v.h.block(true) }, 403, "blocked-title")
	f(func(v *browser, _ page) { v.h.browser().enters("anna", password) }, 200, "alert-replaced")
	f(func(v *browser, _ page) { v.setsLimit("amount", "1") }, 200, "over-limit-title")
}

func TestPartnerLockedOut_QueuedCustomerIsNotAskedToConfirmAgain(t *testing.T) {
	withQueue(t, func(t *testing.T, q *fakeQueue) {
		h := q.start(newFixture(t))
		v := h.browser()
		_, _, p, _ := q.queues(v)
		h.lockPartner(true)
		q.end(nil)
		v.refreshed(p).want(t, 403, h.says("merchant-out-title"))
	})
}

func TestQueue_OnlyTheBrowserThatGaveTheFactorIsRemembered(t *testing.T) {
	withQueue(t, func(t *testing.T, q *fakeQueue) {
		h := q.start(newFixture(t))
		v, thief := h.browser(), h.browser()
		_, _, earlier, _ := q.queues(v)
		q.end(&cluster.Refusal{Reason: gate.TooLate})
		v.refreshed(earlier)
		other := v.cookies[factorCookie]
		if v.cookies[h.pages.deviceCookie] != "" {
			t.Fatal("it is remembered without a grant")
		}
		v = h.browser()
		_, _, p, _ := q.queues(v)
		q.end(nil)
		thief.cookies = maps.Clone(v.cookies)
		for _, token := range []string{"", other} {
			thief.cookies[factorCookie] = token
			if thief.refreshed(p).want(t, 200, h.says("settled-title")); thief.cookies[h.pages.deviceCookie] != "" {
				t.Error("a copy of the session is remembered")
			}
		}
		if v.refreshed(p); v.cookies[h.pages.deviceCookie] == "" || v.cookies[factorCookie] != "" {
			t.Errorf("the cookies are %v", slices.Collect(maps.Keys(v.cookies)))
		}
	})
}

func TestQueue_OneTouchIsQueuedAndItsAccountRemembered(t *testing.T) {
	withQueue(t, func(t *testing.T, q *fakeQueue) {
		h, o := newOwner(t)
		q.start(h)
		_, link := h.pay()
		p := o.touches(o.get(o.get(link).linkTo(t, mask(web.English, second))))
		p.want(t, 200, h.says("queued-title"))
		o.open(link).want(t, 200, h.says("queued-title"))
		q.end(nil)
		o.refreshed(p).want(t, 200, h.says("settled-title"), "ANNA")
		o.signsOut()
		_, link = h.pay()
		o.get(link).want(t, 200, "<dd>"+mask(web.English, second))
	})
}

func TestEverythingIsBounded_PagesOfOneQueuedPaymentDoNotAllWait(t *testing.T) {
	withQueue(t, func(t *testing.T, q *fakeQueue) {
		h := q.start(newFixture(t))
		v := h.browser()
		_, _, p, _ := q.queues(v)
		h.pages.news, q.holds = edge.NewRates(NewsEvery, NewsBurstMax, 1), nil
		for range 2 * NewsBurstMax {
			v.open(p.address).want(t, 200, h.says("queued-title"))
		}
		for range 30 { // as a browser does it
			seconds, _ := p.refresh()
			time.Sleep(time.Duration(seconds[0]-'0') * time.Second)
			p = v.refreshed(p)
		}
		if p.want(t, 200, h.says("queued-wait", "Wait", "4\u00a0s")); len(q.holds) > NewsBurstMax+30 {
			t.Errorf("%d pages have waited", len(q.holds))
		}
	})
}

// A request is used again when its handler has returned, and a Bank may still read a command then.
func TestCommandsDoNotPointIntoTheirRequests(t *testing.T) {
	h := newWaitingRoom(t)
	submitted := map[*journal.Command][]byte{}
	h.bank.before = func(cmd *journal.Command) error {
		if len(cmd.Id) == 0 {
			cmd.Id = bytes.Repeat([]byte{byte(len(submitted) + 1)}, len(journal.CommandID{}))
		}
		if cmd.GetAttempt() == nil && cmd.GetFactorPassed() == nil { // fakeBank completes those
			submitted[cmd], _ = cmd.MarshalVT()
		}
		return nil
	}
	v := h.browser()
	_, link := h.pay()
	v.open(link)
	h.call(1)
	v.submit(v.toCode(link), "cancel")
	v.submit(v.open("/payments"), "sign-out")
	for cmd, was := range submitted {
		if now, _ := cmd.MarshalVT(); !bytes.Equal(now, was) {
			t.Errorf("%T has changed after its request", cmd.Body)
		}
	}
	if len(submitted) < 5 {
		t.Errorf("only %d commands", len(submitted))
	}
}
