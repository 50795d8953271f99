package people

import (
	"context"
	"time"

	"netbank/bench/audit"
	"netbank/bench/load"
)

// readDebit reads the answer to a debit.
func readDebit(r *load.Response, into *answer) {
	if r.Status == 201 {
		into.order.ID = string(between(r.Body, `"paymentId":"`, `"`))
		into.code, into.number, into.ok = standing(r.Body)
	}
}

// debited judges the answer to a debit. Only a settled one is completed.
func (a *answer) debited() load.Verdict {
	switch {
	case a.status != 201:
		return unexpected(a.status)
	case !a.ok || a.order.ID == "":
		return failed("a debit without id or status")
	case a.code == "ACSC":
		return load.Verdict{}
	case a.code == "RJCT":
		return failed(ReasonRejected)
	}
	return load.Verdict{Outcome: load.InDoubt, Reason: "not known yet"}
}

// told returns what an answer says about a payment, if it names a version of one.
func (a *answer) told() (audit.Told, bool) {
	return audit.Told{Payment: a.order.ID, Source: audit.ByAPI, Status: a.code, Version: a.number}, a.ok && a.number > 0
}

// Charge makes debit n under one of the mandates, once, and records the answer for the audit.
func (m *Maker) Charge(c *load.Client, among []string, n int64, said Words) load.Verdict {
	v, _ := m.charge(c, among, n, said)
	return v
}

// charge also reports whether the outcome is still open.
func (m *Maker) charge(c *load.Client, among []string, n int64, said Words) (_ load.Verdict, open bool) {
	c.Scratch = m.Debit(c.Scratch[:0], among, n)
	r, err := c.Do(c.Scratch)
	if err != nil {
		return failed(load.Reason(err)), true
	}
	a := answer{status: r.Status}
	readDebit(r, &a)
	if t, ok := a.told(); ok {
		said.Add(c.Index, t)
	}
	v := a.debited()
	return v, v.Outcome == load.Refused || v.Outcome == load.InDoubt
}

// A platform repeats a debit after chargePause, and sends it chargeTries times at most.
const (
	chargePause = time.Second
	chargeTries = 30
)

// Repeats counts the requests that were sent again, by the reason. It is safe for concurrent use.
type Repeats struct{ reasons notes[string] }

// Take returns the counts, and starts again from zero.
func (r *Repeats) Take() map[string]int64 {
	counts := make(map[string]int64)
	for _, reason := range r.reasons.take() {
		counts[reason]++
	}
	return counts
}

// ChargeUntilFinal is like Charge, but repeats the request with its key while the outcome is open, as a partner must.
func (m *Maker) ChargeUntilFinal(ctx context.Context, c *load.Client, among []string, n int64, said Words, repeats *Repeats) load.Verdict {
	try := func() (load.Verdict, bool) { return m.charge(c, among, n, said) }
	v, _ := retry(ctx, chargeTries, try, func(last load.Verdict) bool {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(chargePause):
			repeats.reasons.add(n, last.Reason)
			return true
		}
	})
	return v
}

// debit is a customer's click at a platform that has a mandate. A request that is refused or not answered is repeated
// with the same key.
func (c *client) debit() load.Verdict {
	build := func(b []byte) []byte { return c.maker.Debit(b, c.job.Mandates, c.v.N) }
	_, v := c.repeat(toDebit, build, readDebit, func(a answer) (load.Verdict, bool) {
		if t, ok := a.told(); ok {
			c.words.add(c.v.N, t)
		}
		v := a.debited()
		return v, v.Outcome == load.Refused
	})
	return v
}
