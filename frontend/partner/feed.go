package partner

import (
	"fmt"
	"math"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster/capacity"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/internal/waiting"
)

const pathCapacity = "/v1/capacity"

// capacityFeed tells a partner how the bank stands. It asks neither the journal nor another node.
func (a *API) capacityFeed(ctx *fasthttp.RequestCtx, p *partner) {
	r, now := a.campaigns.Capacity(), a.bank.Now()
	outage, announced := a.nextOutage(&r, a.bank.TimeOf(now))
	redirect, redirectKnown := a.redirectChannel(&r, p)
	debit := a.channel(true, r.DebitWait, gate.Express)
	if p.locked || announced && !outage.Start.After(a.bank.TimeOf(now)) {
		redirect.Closed, debit.Closed = true, true
	}
	advice, grant, rate := r.Advice(redirect, debit, len(p.debitMax) > 0), r.Grant(p.id), r.Rate(p.id)

	b := fmt.Appendf(make([]byte, 0, 512), `{"advice":"%v"`, advice)
	if plan := r.Plan; plan != nil && (plan.Outage || plan.Advice != journal.AdviceNone) {
		b = a.appendInstant(b, "adviceUntil", plan.End)
	}
	b = fmt.Appendf(b, `,"grantedTps":%d,"recentTps":%.1f`, grant.Rate, rate.Creates+rate.Debits)
	b = appendWait(append(b, `,"expectedWaitSeconds":{"redirect":`...), redirect, redirectKnown && !r.Stale)
	b = append(appendWait(append(b, `,"express":`...), debit, !r.Stale), '}')
	if grant.Changes != 0 {
		b = append(a.appendInstant(fmt.Appendf(b, `,"nextChange":{"grantedTps":%d`, grant.Then), "at", grant.Changes), '}')
	}
	if announced {
		b = fmt.Appendf(b, `,"outage":{"start":"%s","end":"%s"}`, appendTime(nil, journal.MillisOf(outage.Start)), appendTime(nil, journal.MillisOf(outage.End)))
	}
	if line := a.bank.Line(); line.BookLater > 0 {
		accepts := line.Accepts && !line.Pauses(p.id) && !r.Stale && !p.locked // the line is the last leader's word
		b = fmt.Appendf(b, `,"bookLater":{"maxSeconds":%d,"accepts":%t,"forecastSeconds":%d}`, line.BookLater/time.Second, accepts, line.Forecast/time.Second)
	}
	b = fmt.Appendf(b, `,"stale":%t`, r.Stale)
	if r.At != 0 {
		b = fmt.Appendf(b, `,"ageMs":%d`, r.Age.Milliseconds())
	}
	writeJSON(ctx, append(a.appendInstant(b, "asOf", now), '}'))
}

// appendWait appends a channel's wait in seconds, or null.
func appendWait(b []byte, c capacity.Channel, known bool) []byte {
	if c.Closed || !known {
		return append(b, "null"...)
	}
	return fmt.Appendf(b, "%g", math.Round(10*c.Wait.Seconds())/10)
}

// redirectChannel returns how a partner's redirect payments stand, and whether the wait in line is known.
func (a *API) redirectChannel(r *capacity.Report, p *partner) (c capacity.Channel, known bool) {
	c = a.channel(false, r.ConfirmWait, gate.Confirm, gate.SignIn)
	line := a.bank.Line()
	if !line.Closed {
		return c, true
	}
	lane := line.Outlook(journal.LineLane{Partner: p.id})
	// A line that turns customers away hovers around its greatest length. The added quarter keeps the advice from flickering.
	ahead := lane.Places + lane.Places/4
	lifetime := time.Duration(p.quotas.lifetime.Load()) * time.Millisecond // 0 if it is not known
	c.Busy = true
	c.Full = waiting.TooLong(&lane.Pace, ahead, line.WaitMax) || lifetime > 0 && !waiting.MayJoin(&lane.Pace, ahead, waiting.Slack(lifetime, lifetime))
	if _, _, known = lane.Pace.Wait(lane.Places); known {
		c.Wait += lane.Pace.Expected(lane.Places)
	} else if lane.Pace.PerSecond > 0 && !lane.Pace.Guessed {
		c.Wait = gate.WaitKnownMax
	}
	return c, known
}

// channel returns how the payments stand that need calls of some classes, by this node's gate and the verdict.
func (a *API) channel(express bool, wait journal.Millis, classes ...gate.Class) capacity.Channel {
	c := capacity.Channel{Wait: time.Duration(wait) * time.Millisecond}
	for _, class := range classes {
		if r, refused := a.bank.Refused(class); refused {
			c.Busy, c.Closed = true, c.Closed || r.Reason != gate.QueueFull && r.Reason != gate.TooLate
		}
	}
	if a.verdict != nil {
		status := statusBy(a.verdict().ForPartners(), express)
		c.Busy, c.Closed = c.Busy || status == "PARTIAL_FAILURE", c.Closed || status == "UNAVAILABLE"
	}
	return c
}

// nextOutage returns the first outage that is not over, among those of plans and those that are only announced.
func (a *API) nextOutage(r *capacity.Report, now time.Time) (first Outage, ok bool) {
	if p := r.Outage(); p != nil {
		first, ok = Outage{Start: a.bank.TimeOf(p.Start), End: a.bank.TimeOf(p.End)}, true
	}
	for _, o := range a.outages() {
		if o.End.After(now) && (!ok || o.Start.Before(first.Start)) {
			first, ok = o, true
		}
	}
	return first, ok
}
