package people

import (
	"fmt"

	"netbank/bench/load"
)

// Order is a payment that was created but not confirmed.
type Order struct{ ID, Link string }

// Place creates payment n.
func (m *Maker) Place(c *load.Client, n int64) (Order, load.Verdict) {
	c.Scratch = m.Create(c.Scratch[:0], n)
	return place(c, "paymentId")
}

// place sends the request in the client's Scratch, which creates something with a link. field names its id in the answer.
func place(c *load.Client, field string) (Order, load.Verdict) {
	r, err := c.Do(c.Scratch)
	switch {
	case err != nil:
		return Order{}, failed(load.Reason(err))
	case r.Status != 201:
		return Order{}, unexpected(r.Status)
	}
	id, link, ok := linked(r.Body, field)
	if !ok {
		return Order{}, failed("a create without id or link")
	}
	return Order{id, link}, load.Verdict{}
}

// Ask requests a payment's status.
func (m *Maker) Ask(c *load.Client, id string, n int64) (status string, version uint32, v load.Verdict) {
	c.Scratch = m.Status(c.Scratch[:0], id, n)
	r, err := c.Do(c.Scratch)
	switch {
	case err != nil:
		return "", 0, failed(load.Reason(err))
	case r.Status != 200:
		return "", 0, unexpected(r.Status)
	}
	status, version, ok := standing(r.Body)
	if !ok {
		return "", 0, failed("a status without its code")
	}
	return status, version, load.Verdict{}
}

// unexpected judges an answer of the partner API with another status than that of success.
func unexpected(status int) load.Verdict {
	v := failed(fmt.Sprint("status ", status))
	if status == 429 || status == 503 {
		v.Outcome = load.Refused
	}
	return v
}
