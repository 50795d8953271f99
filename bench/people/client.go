package people

import (
	"context"
	"strconv"
	"time"

	"netbank/bench/audit"
	"netbank/bench/load"
)

// client is one visit of a payment platform to the partner API.
type client struct {
	*Prepared
	v *load.Visit
}

// answer is the part of an answer that a client needs.
type answer struct {
	status int
	wait   time.Duration // how long the bank asks the client to wait
	order  Order
	code   string // transactionStatus
	number uint32 // version
	ok     bool   // the answer was complete
}

// call makes one request on the next free connection, within the client's patience. If again is true, it opens a new
// connection. A connection that is being opened is kept for the next request even if the patience ends: platforms pool
// their connections, and would otherwise begin more and more handshakes with a slow bank, and end none.
func (c *client) call(again bool, build func(b []byte) []byte, read func(r *load.Response, into *answer)) (answer, error) {
	ctx, cancel, patience := c.patience(c.v, c.job.Habits.Patience)
	defer cancel()
	line, err := c.shop.Take(ctx)
	if err != nil {
		return answer{}, err
	}
	defer c.shop.Give(line)
	if again {
		line.Close()
	}
	if err := line.Connect(c.v.Context()); err != nil {
		return answer{}, err
	}
	if err := ctx.Err(); err != nil {
		return answer{}, err
	}
	b := c.buffer()
	defer c.buffers.Put(b)
	*b = build((*b)[:0])
	r, err := line.DoWithin(*b, patience())
	if err != nil {
		return answer{}, err
	}
	a := answer{status: r.Status}
	if seconds, err := strconv.Atoi(string(r.Header("Retry-After"))); err == nil {
		a.wait = min(max(time.Duration(seconds)*time.Second, 0), pageWaitMax)
	}
	read(r, &a)
	return a, nil
}

// create creates payment n. If there is no answer, it repeats the request with the same key, and the bank must make
// sure that only one payment is created.
func (c *client) create(n int64) (Order, load.Verdict) {
	var expires time.Time
	if c.job.Lifetime > 0 {
		expires = c.Start.Add(c.v.Intended + c.job.Lifetime).Truncate(time.Millisecond)
	}
	var bookBy time.Time
	if c.job.BookWithin > 0 {
		bookBy = c.Start.Add(c.v.Intended + c.job.BookWithin)
	}
	build := func(b []byte) []byte { return c.maker.create(b, n, expires, bookBy) }
	read := func(r *load.Response, into *answer) {
		if r.Status == 201 {
			into.order.ID, into.order.Link, into.ok = created(r.Body)
			into.code, into.number, _ = standing(r.Body)
		}
	}
	a, v := c.repeat(toCreate, build, read, func(a answer) (v load.Verdict, open bool) {
		switch {
		case a.status == 409: // an earlier try is still being processed
			v = load.Verdict{Outcome: load.InDoubt, Reason: "status 409"}
		case a.status != 201:
			v = unexpected(a.status)
		case a.code == "PDNG":
			v = load.Verdict{Outcome: load.InDoubt, Reason: "a create in doubt"}
		case !a.ok:
			v = failed("a create without id or link")
		}
		return v, v.Outcome == load.Refused || v.Outcome == load.InDoubt
	})
	if v.Outcome != load.Completed {
		return Order{}, v
	}
	c.words.add(c.v.N, audit.Told{Payment: a.order.ID, Source: audit.ByAPI, Status: a.code, Version: a.number})
	return a.order, v
}

// repeat sends a request as often as the habits allow, while there is no answer or judge finds the outcome open.
func (c *client) repeat(s step, build func([]byte) []byte, read func(*load.Response, *answer), judge func(answer) (load.Verdict, bool)) (answer, load.Verdict) {
	var a answer
	var lost error
	try := func() (v load.Verdict, open bool) {
		if a, lost = c.call(lost != nil, build, read); lost != nil {
			v, open = c.unanswered(c.v, lost), true
		} else {
			v, open = judge(a)
		}
		c.v.Step(c.index[s], v.Outcome)
		return v, open
	}
	v, interrupted := retry(c.v.Context(), c.job.Habits.tries(), try, func(load.Verdict) bool { return c.backOff(a.wait) })
	if interrupted {
		v = c.v.Ended()
	}
	return a, v
}

// retry calls try while the outcome is open and ctx is active, triesMax times at most. Before each repeat it calls wait,
// which returns false if it was interrupted.
func retry(ctx context.Context, triesMax int, try func() (v load.Verdict, open bool), wait func(last load.Verdict) bool) (_ load.Verdict, interrupted bool) {
	for tries := 1; ; tries++ {
		if v, open := try(); !open || tries >= triesMax || ctx.Err() != nil {
			return v, false
		} else if !wait(v) {
			return v, true
		}
	}
}

// backOff waits before a repeat, for as long as the habits and the bank ask. It returns false if the run is over.
func (c *client) backOff(asked time.Duration) bool {
	wait := c.job.Habits.RetryAfter
	if c.job.Habits.Heeds {
		wait = max(wait, asked)
	}
	c.retries.Add(1)
	return c.v.Think(wait)
}
