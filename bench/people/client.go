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
func (c *client) create(n int64, s step) (Order, load.Verdict) {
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
	a, v := c.repeat(s, build, read, func(a answer) (v load.Verdict, open bool) {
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

// express is a platform's create without a customer. Some are sent again after the answer (Habits.Repeats).
func (c *client) express() load.Verdict {
	o, v := c.create(c.v.N, toCreate)
	if v.Outcome == load.Completed && c.v.Uniform() < c.job.Habits.Repeats {
		same, again := c.create(c.v.N, toRepeat)
		switch {
		case again.Outcome != load.Completed:
			v = again
		case same != o:
			v = failed("a repeat named another payment")
		}
	}
	v.Latency = max(c.v.Now()-c.v.Intended, 1)
	return v
}

// poll requests the status of a payment of the stock.
func (c *client) poll() load.Verdict {
	i := int(load.Mix(c.job.Seed, uint64(c.v.N)) % uint64(len(c.stock)))
	id, before := c.stock[i].ID, c.versions[i].Load()
	build := func(b []byte) []byte { return c.maker.Status(b, id, c.v.N) }
	read := func(r *load.Response, into *answer) {
		if r.Status == 200 {
			into.code, into.number, into.ok = standing(r.Body)
		}
	}
	elsewhere := c.job.Elsewhere != ""
	a, v := c.repeat(toStatus, build, read, func(a answer) (v load.Verdict, open bool) {
		if a.status != 200 {
			v = unexpected(a.status)
		} else if !a.ok && !elsewhere {
			v = failed("a status without its code")
		}
		return v, false
	})
	if v.Outcome == load.Completed && !elsewhere {
		c.learn(i, before, &a)
	}
	return v
}

// learn records the result of a poll if it is newer than everything known, or older than what was known before the poll
// started. So the recorded statuses of a payment are in an order in which one client could have received them.
func (c *client) learn(i int, before uint32, a *answer) {
	known := &c.versions[i]
	if a.number >= before && a.number <= known.Load() {
		return
	}
	c.news.Lock()
	defer c.news.Unlock()
	if a.number >= before && a.number <= known.Load() {
		return
	}
	known.Store(max(known.Load(), a.number))
	c.words.add(c.job.Number+int64(i), audit.Told{Payment: c.stock[i].ID, Source: audit.ByAPI, Status: a.code, Version: a.number})
}
