package conformance

import (
	"fmt"
	"slices"
	"sync"
	"time"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/dialect"
)

// concurrentRounds is how many debits get their reversal while they are unanswered. The command announces the number of debits.
const concurrentRounds = 5

const mustSerialize = "handle the requests of one reference one at a time, and record a reference before they book it"

// concurrentReversals reverses debits that are still unanswered, as netbank does when a core is slow. The delays range from
// zero to half a debit's latency, because the time between the core's look-up and its booking is not known.
func (c *checker) concurrentReversals() {
	if !c.mayOverlap(concurrentReversal) {
		return
	}
	for round := range time.Duration(concurrentRounds) {
		if c.halted() || !c.reverseDuringDebit(c.debitLatency/2*round/(concurrentRounds-1)) {
			return
		}
	}
	if c.report.Finding(concurrentReversal).Verdict != Warning {
		c.judge(concurrentReversal, Holds, reply{}, fmt.Sprintf("%d times of %[1]d", concurrentRounds), advice{})
	}
}

// reverseDuringDebit is one round, and reports whether another may follow.
func (c *checker) reverseDuringDebit(delay time.Duration) bool {
	p := c.newPayment("reversal during its debit", c.Account, c.Minor)
	debit, reversal := c.overlap(dialect.Debit, c.debitRequest(p), delay, dialect.Reversal, c.reversalRequest(p))
	c.recordReversal(p, reversal) // first, because the debit may have been booked after it
	c.recordDebit(p, debit)
	said := fmt.Sprintf("the debit: %s; its reversal: %s", c.describe(debit), c.describe(reversal))
	if c.acknowledged(reversal) && !reversal.notFound() {
		c.awaitLeft(p, 0)
	} else {
		c.measure(p, debit.Word == coreadapter.Approved)
	}
	overtaken := c.acknowledged(reversal) && p.left != 0
	if !c.repeatAndJudge(concurrentReversal, p, said, debit, reversal) {
		return false
	}
	if overtaken {
		c.judge(concurrentReversal, Warning, debit,
			said+"; the debit stood until the reversal was repeated. netbank repeats it later, and the customer is charged until then", advice{})
	}
	return true
}

// concurrentRepeats sends a debit twice at once, and then its reversal.
func (c *checker) concurrentRepeats() {
	if c.Codec != nil {
		c.report.Finding(concurrentRepeat).Required = false
		c.judge(concurrentRepeat, NotTested, reply{}, "over ISO 8583 their answers cannot be told apart", advice{})
		return
	}
	if !c.mayOverlap(concurrentRepeat) {
		return
	}
	p := c.newPayment("two copies at once", c.Account, c.Minor)
	first, second := c.overlap(dialect.Debit, c.debitRequest(p), 0, dialect.Debit, c.debitRequest(p))
	c.recordDebit(p, first)
	c.recordDebit(p, second)
	said := fmt.Sprintf("two debits: %s, and %s", c.describe(first), c.describe(second))
	c.awaitLeft(p, p.Minor)
	switch {
	case !p.measured:
		c.unmeasured(concurrentRepeat, p, first, "only one debit")
		return
	case p.left == 0:
		c.judge(concurrentRepeat, NotTested, first, said+"; neither was booked", advice{remedy: "Make sure that no limit of the test account declines the debit."})
		return
	case p.left != p.Minor:
		c.judge(concurrentRepeat, Broken, first, said+"; "+c.moved(p.left), operators(mustSerialize))
		return
	}
	reversal, repeat := c.overlap(dialect.Reversal, c.reversalRequest(p), 0, dialect.Reversal, c.reversalRequest(p))
	c.recordReversal(p, reversal)
	c.recordReversal(p, repeat)
	said += fmt.Sprintf("; two reversals: %s, and %s", c.describe(reversal), c.describe(repeat))
	c.awaitLeft(p, 0)
	if c.repeatAndJudge(concurrentRepeat, p, said, first, second, reversal, repeat) {
		c.judge(concurrentRepeat, Holds, reply{}, "one debit and one credit", advice{})
	}
}

// mayOverlap reports whether requests at once are worth their risk. If not, it records why.
func (c *checker) mayOverlap(promise Promise) bool {
	why := c.accounts[c.Account].useless
	if c.report.anyBroken() {
		why = "another promise is broken"
	}
	if why != "" {
		c.judge(promise, NotTested, reply{}, "not sent, because "+why, advice{})
	}
	return why == ""
}

// overlap sends the second request a delay after the first, and awaits both. The recorded bytes of two requests explain nothing,
// so they are not compared.
func (c *checker) overlap(firstOp dialect.Operation, sendFirst request, delay time.Duration, secondOp dialect.Operation, sendSecond request) (first, second reply) {
	var running sync.WaitGroup
	running.Go(func() {
		time.Sleep(delay)
		second = c.exchange(secondOp, sendSecond)
	})
	first = c.exchange(firstOp, sendFirst)
	running.Wait()
	if first.timedOut || second.timedOut {
		c.unanswered++
	}
	return first, second
}

// awaitLeft measures until p has left the wanted amount debited, or the limit has passed.
func (c *checker) awaitLeft(p *payment, want int64) {
	// Where balances lag, two bookings that are both still to come would look like the end.
	time.Sleep(2 * c.bookingDelay)
	for until := time.Now().Add(c.Limit); ; time.Sleep(pollEvery) {
		if _, ok := c.measure(p, false); !ok || p.left == want || time.Now().After(until) {
			return
		}
	}
}

// repeatAndJudge repeats the reversal of p after overlapping requests, as netbank would, and reports whether all is undone.
// If not, it records the finding and stops the check.
func (c *checker) repeatAndJudge(promise Promise, p *payment, said string, overlapped ...reply) bool {
	if p.left != 0 && p.left != p.Minor {
		c.judge(promise, Broken, reply{}, said+"; in all, "+c.moved(p.left), operators(mustSerialize))
		c.stop(unexplainedMovement)
		return false
	}
	r := c.sendReversal(p)
	c.awaitLeft(p, 0)
	said += "; the repeated reversal: " + c.describe(r)
	unsent := slices.IndexFunc(overlapped, func(r reply) bool { return r.Word == coreadapter.NotSent })
	switch {
	case !p.measured:
		c.unmeasured(promise, p, r, "bookings that add up to nothing")
	case p.left != 0:
		c.judge(promise, Broken, r, said+"; in all, "+c.moved(p.left), operators(mustSerialize))
	case unsent >= 0:
		c.judge(promise, NotTested, r, said, c.explain(overlapped[unsent]))
	case c.acknowledged(r), c.trusted && c.sendInquiry(p).refused():
		return true
	default:
		c.judge(promise, Broken, r, said+"; netbank would repeat it for ever", operators(mustAcknowledge))
	}
	c.stop("nothing more is debited, because a reversal has failed or cannot be proven")
	return false
}
