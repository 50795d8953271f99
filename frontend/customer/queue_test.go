package customer

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/frontend/edge"
	"netbank/frontend/web"
	"netbank/internal/banktest/nodetest"
)

// queue is a bank whose core has one seat. While that is taken, confirmations wait in the node's queue.
type queue struct {
	*fixture
	answer   chan struct{} // ends the inquiry that has the seat
	expected time.Duration // replaces the node's estimate of the wait
}

func withQueue(t *testing.T, test func(t *testing.T, h *queue, v *browser)) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		q := &queue{fixture: h.queueing(), answer: make(chan struct{}), expected: 3500 * time.Millisecond}
		defer close(q.answer)
		h.bank.place = func(p cluster.QueuePlace) (cluster.QueuePlace, error) { p.Expected = q.expected; return p, nil }
		test(t, q, v)
	}, func(c *cluster.Config) {
		c.Line, c.Gate = true, gate.Config{Limit: 1, Ceiling: 1, IgnoreStalls: true}
		c.SendBy = time.Minute // with the core limit, a seat lasts for two minutes
	})
}

func (h *fixture) queueing() *fixture {
	h.pages.queue, h.pages.Line, h.pages.ConfirmWait = h.bank, true, time.Minute
	return h
}

// takeSeat sends the core a balance inquiry, which it keeps until freeSeat.
func (h *queue) takeSeat() {
	h.bank.Core.Set(nodetest.Script{Balance: func(string, string) (journal.Money, error) { <-h.answer; return journal.Money{}, nil }})
	go h.bank.Node.Balance(gate.Confirm, account, "CNY", cluster.BudgetMax)
	synctest.Wait()
}

// freeSeat returns when the confirmations that have waited are over.
func (h *queue) freeSeat() {
	h.answer <- struct{}{}
	synctest.Wait()
}

// queues confirms a new payment as anna while the seat is taken, and returns the queue page and the page of the code.
func (h *queue) queues(v *browser) (id journal.PaymentID, link string, queued, code page) {
	h.t.Helper()
	id, link = h.pay()
	code = v.toCode(link)
	h.takeSeat()
	queued = v.follow(v.submit(code, "code", "code", h.code(0)))
	queued.want(h.t, 200, h.says("queued-title"))
	synctest.Wait() // the attempt is taken back after the page was sent, and must not meet a fault that the test sets next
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

func TestQueue_APausedPageSaysThatThePaymentGoesAhead(t *testing.T) {
	withQueue(t, func(t *testing.T, h *queue, v *browser) {
		_, _, p, _ := h.queues(v)
		p = v.pause(p)
		p.want(t, 200, h.says("queued-paused"))
		p.wantControls(t, h.says("resume"), h.says("cancel-payment"), h.says("freeze-link"), h.says("mandates-revoke-now"))
		h.freeSeat()
		v.open(p.linkTo(t, h.says("resume"))).want(t, 200, h.says("settled-title"))
	})
}

func TestQueue_PageTellsTheWaitAtAnyNodeAndThenTheOutcome(t *testing.T) {
	withQueue(t, func(t *testing.T, h *queue, v *browser) {
		began := time.Now()
		_, _, p, _ := h.queues(v)
		p.want(t, 200, h.says("queued-text"), h.says("queued-wait", "Wait", "4\u00a0s"))
		p.wantControls(t, h.says("pause"), h.says("cancel-payment"), h.says("freeze-link"), h.says("mandates-revoke-now"))
		if took := time.Since(began); took != QueueAfter || h.bank.confirms[0].Wait != time.Minute || h.pages.Queued() != 1 {
			t.Fatalf("the page came after %v; the confirmation waits for %v; %d are queued", took, h.bank.confirms[0].Wait, h.pages.Queued())
		}
		v.h = h.another().queueing()
		f := func(expected time.Duration, wantHold time.Duration, wantSeconds, wantText string) {
			t.Helper()
			h.expected = expected
			p = v.refreshed(p)
			p.want(t, 200, h.says("queued-title"), wantText)
			if seconds, _ := p.refresh(); seconds != wantSeconds || h.bank.holds[len(h.bank.holds)-1] != wantHold {
				t.Fatalf("held for %v, again after %s s", h.bank.holds[len(h.bank.holds)-1], seconds)
			}
		}
		f(31*time.Second, ResultWait, "2", "about 35\u00a0s")
		f(9*time.Second, 0, "1", "about 9\u00a0s")
		f(0, ResultWait, "1", h.says("line-unknown"))
		f(time.Second, ResultWait, "0", "about 1\u00a0s")
		v.h.pages.held.Add(HeldMax)
		f(time.Second, 0, "2", "about 1\u00a0s") // no busy loop
		h.freeSeat()
		v.refreshed(p).want(t, 200, h.says("settled-title"))
		if h.pages.Queued() != 0 {
			t.Errorf("%d are still queued", h.pages.Queued())
		}
	})
}

func TestQueue_ResultPageWaitsForASlowCore(t *testing.T) {
	withQueue(t, func(t *testing.T, h *queue, v *browser) {
		answerDebit := h.holdDebit()
		_, link := h.pay()
		began := time.Now()
		answer := v.pay(link, "anna")
		if took := time.Since(began); took != QueueAfter {
			t.Errorf("the click was answered after %v", took)
		}
		time.AfterFunc(ResultWait/2, func() { answerDebit(nodetest.Approve) })
		v.follow(answer).want(t, 200, h.says("settled-title"))
	})
}

func TestAtMostOneDebit_EveryWayBackLeadsToTheQueue(t *testing.T) {
	withQueue(t, func(t *testing.T, h *queue, v *browser) {
		id, link, queued, code := h.queues(v)
		for _, p := range []page{
			v.open(link), h.browser().open(link), v.toConfirm(link), v.open(code.address), v.open(queued.address),
			v.follow(v.submit(code, "code", "code", h.code(0))), v.follow(v.submit(code, "code", "code", h.wrongCode())),
		} {
			p.want(t, 200, h.says("queued-title"))
		}
		v.open(stepOf(link, "session")).want(t, 200, "error=pending")
		if e, _, _ := h.pages.Why(id.String()); !e.Uncertain || !slices.Contains(e.Tell["en"], h.says("queued-title")) {
			t.Errorf("support is told %v", e.Tell)
		}
		if len(h.bank.confirms) != 1 || h.codeFailures() != 0 {
			t.Errorf("%d confirmations, %d attempts", len(h.bank.confirms), h.codeFailures())
		}
	})
}

func TestQueue_RightCodeAfterFourWrongOnesLocksNobodyOut(t *testing.T) {
	withQueue(t, func(t *testing.T, h *queue, v *browser) {
		id, link := h.pay()
		code := v.toCode(link)
		for range journal.LockAfter - 1 {
			code = v.follow(v.submit(code, "code", "code", h.wrongCode()))
		}
		h.takeSeat()
		v.follow(v.submit(code, "code", "code", h.code(0))).want(t, 200, h.says("queued-title"))
		synctest.Wait()
		if p, _, _ := h.bank.Payment(id); h.codeFailures() != 0 || p.Executor == (journal.Executor{}) {
			t.Errorf("%d attempts are counted, and the confirmation is said to wait at %v", h.codeFailures(), p.Executor)
		}
	})
}

func TestRefusedMeansNotCharged_LateRefusalAsksToConfirmAgain(t *testing.T) {
	withQueue(t, func(t *testing.T, h *queue, v *browser) {
		id, _, p, _ := h.queues(v)
		time.Sleep(h.pages.ConfirmWait - time.Second) // its wait is over
		h.freeSeat()
		p = v.refreshed(p)
		p.want(t, 200, h.says("again-title"), h.says("again-text"))
		if h.codeFailures() != 0 || h.refused("too-late") != 1 || !slices.Equal(h.bank.counted, []counted{{1, journal.RefusedBusy, id}}) {
			t.Errorf("%d attempts, %v refusals, statistics %v", h.codeFailures(), h.refused("too-late"), h.bank.counted)
		}
		v.follow(v.submit(v.choose(v.open(p.linkTo(t, h.says("unsent-go")))), "code", "code", h.code(0))).want(t, 200, h.says("settled-title"))
	})
}

func TestUnknownIsNotFailed_ConfirmationThatTheLeaderLacksMayStillCount(t *testing.T) {
	withQueue(t, func(t *testing.T, h *queue, v *browser) {
		_, _, p, _ := h.queues(v)
		h.bank.place = func(cluster.QueuePlace) (cluster.QueuePlace, error) {
			return cluster.QueuePlace{}, cluster.ErrUnavailable
		}
		v.refreshed(p).want(t, 200, h.says("doubt-title"))
		h.bank.place = func(cluster.QueuePlace) (cluster.QueuePlace, error) { return cluster.QueuePlace{}, nil }
		lost := v.refreshed(p)
		lost.want(t, 200, h.says("again-title"), h.says("again-unsure"))
		lost.wantNot(t, "othing was charged")
		h.freeSeat()
		v.open(lost.address).want(t, 200, h.says("settled-title"))
	})
}

func TestRefusedMeansNotCharged_CancelInTheQueue(t *testing.T) {
	withQueue(t, func(t *testing.T, h *queue, v *browser) {
		id, _, p, _ := h.queues(v)
		h.bank.before = func(*journal.Command) error { return cluster.ErrUnknown }
		p = v.refreshed(v.follow(v.submit(p, "cancel")))
		p.want(t, 200, h.says("queued-title"), h.says("alert-cancel-unknown"))
		h.bank.before = nil
		v.follow(v.submit(p, "cancel")).want(t, 200, h.says("cancelled-title"))
		if h.freeSeat(); h.state(id) != journal.StateCancelled || h.codeFailures() != 0 {
			t.Errorf("the payment is %v, with %d attempts", h.state(id), h.codeFailures())
		}
		v = h.browser()
		_, _, p, _ = h.queues(v)
		h.freeSeat()
		v.follow(v.submit(p, "cancel")).want(t, 200, h.says("settled-title"))
	})
}

func TestOutMeansOut_LateVerdictsReachTheCustomer(t *testing.T) {
	f := func(meanwhile func(v *browser, queued page), status int, key string) {
		t.Helper()
		withQueue(t, func(t *testing.T, h *queue, v *browser) {
			id, _, p, _ := h.queues(v)
			meanwhile(v, p)
			h.freeSeat()
			if v.refreshed(p).want(t, status, h.says(key)); h.state(id) != journal.StateReceived {
				t.Errorf("the payment is %v", h.state(id))
			}
		})
	}
	f(func(v *browser, p page) { v.submit(p, "sign-out") }, 200, "alert-ended")
	f(func(v *browser, _ page) { v.h.block(true) }, 403, "blocked-title")
	f(func(v *browser, _ page) {
		newer := v.h.browser()
		newer.enters("anna", password)
		newer.submit(newer.open("/payments"), "sign-out")
	}, 200, "alert-replaced")
	f(func(v *browser, _ page) { v.setsLimit("amount", "1") }, 200, "over-limit-title")
}

func TestPartnerLockedOut_QueuedCustomerIsNotAskedToConfirmAgain(t *testing.T) {
	withQueue(t, func(t *testing.T, h *queue, v *browser) {
		_, _, p, _ := h.queues(v)
		h.lockPartner(true)
		h.freeSeat()
		v.refreshed(p).want(t, 403, h.says("merchant-out-title"))
	})
}

func TestPartnerLockedOut_QueuedCustomerMustConfirmAgainAfterTheUnlock(t *testing.T) {
	f := func(looksMeanwhile bool) {
		t.Helper()
		withQueue(t, func(t *testing.T, h *queue, v *browser) {
			id, _, p, code := h.queues(v)
			h.lockPartner(true)
			if looksMeanwhile {
				v.refreshed(p).want(t, 403, h.says("merchant-out-title"))
			}
			h.lockPartner(false)
			h.freeSeat()
			h.wantState(id, journal.StateReceived)
			v.refreshed(p).want(t, 200, h.says("again-title"))
			v.follow(v.submit(code, "code", "code", h.code(1))).want(t, 200, h.says("settled-title"))
		})
	}
	f(false)
	f(true)
}

func TestPartnerLockedOut_ConfirmationAfterTheUnlockTakesThePlaceOfTheVoidOne(t *testing.T) {
	withQueue(t, func(t *testing.T, h *queue, v *browser) {
		_, _, _, code := h.queues(v)
		h.lockPartner(true)
		h.lockPartner(false)
		p := v.follow(v.submit(code, "code", "code", h.code(1)))
		p.want(t, 200, h.says("queued-title"))
		h.freeSeat()
		v.refreshed(p).want(t, 200, h.says("settled-title"))
	})
}

func TestQueue_OnlyTheBrowserThatGaveTheFactorIsRemembered(t *testing.T) {
	withQueue(t, func(t *testing.T, h *queue, v *browser) {
		thief := h.browser()
		_, _, earlier, _ := h.queues(v)
		time.Sleep(h.pages.ConfirmWait - time.Second) // its wait is over
		h.freeSeat()
		v.refreshed(earlier)
		other := v.cookies[securePrefix+factorCookie]
		if v.cookies[h.pages.deviceCookie] != "" {
			t.Fatal("it is remembered without a grant")
		}
		v = h.browser()
		_, _, p, _ := h.queues(v)
		h.freeSeat()
		thief.cookies = maps.Clone(v.cookies)
		for _, token := range []string{"", other} {
			thief.cookies[securePrefix+factorCookie] = token
			if thief.refreshed(p).want(t, 200, h.says("settled-title")); thief.cookies[h.pages.deviceCookie] != "" {
				t.Error("a copy of the session is remembered")
			}
		}
		if v.refreshed(p); v.cookies[h.pages.deviceCookie] == "" || v.cookies[securePrefix+factorCookie] != "" {
			t.Errorf("the cookies are %v", slices.Collect(maps.Keys(v.cookies)))
		}
	})
}

func TestQueue_OneTouchIsQueuedAndItsAccountRemembered(t *testing.T) {
	withQueue(t, func(t *testing.T, h *queue, _ *browser) {
		o := newOwner(t, h.fixture)
		_, link := h.pay()
		h.takeSeat()
		p := o.touches(o.get(o.get(link).linkTo(t, mask(web.English, second))))
		p.want(t, 200, h.says("queued-title"))
		o.open(link).want(t, 200, h.says("queued-title"))
		h.freeSeat()
		o.refreshed(p).want(t, 200, h.says("settled-title"), "ANNA")
		o.signsOut()
		_, link = h.pay()
		o.get(link).want(t, 200, "<dd>"+mask(web.English, second))
	})
}

func TestEverythingIsBounded_PagesOfOneQueuedPaymentDoNotAllWait(t *testing.T) {
	withQueue(t, func(t *testing.T, h *queue, v *browser) {
		h.pages.ConfirmWait = cluster.QueueWaitMax
		_, _, p, _ := h.queues(v)
		h.pages.news, h.bank.holds = edge.NewRates(NewsEvery, NewsBurstMax, 1), nil
		for range 2 * NewsBurstMax {
			v.open(p.address).want(t, 200, h.says("queued-title"))
		}
		for range 30 { // as a browser does it
			seconds, _ := p.refresh()
			time.Sleep(time.Duration(seconds[0]-'0') * time.Second)
			p = v.refreshed(p)
		}
		if p.want(t, 200, h.says("queued-wait", "Wait", "4\u00a0s")); len(h.bank.holds) > NewsBurstMax+30 {
			t.Errorf("%d pages have waited", len(h.bank.holds))
		}
	})
}

// A request is used again when its handler has returned, and a Bank may still read a command then.
func TestCommandsDoNotPointIntoTheirRequests(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		submitted := map[*journal.Command][]byte{}
		h.bank.before = func(cmd *journal.Command) error {
			if len(cmd.Id) == 0 {
				cmd.Id = bytes.Repeat([]byte{byte(len(submitted) + 1)}, len(journal.CommandID{}))
			}
			if cmd.GetAttempt() == nil && cmd.GetFactorPassed() == nil { // the node completes those
				submitted[cmd], _ = cmd.MarshalVT()
			}
			return nil
		}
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
	})
}
