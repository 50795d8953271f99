package partner

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/capacity"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/internal/waiting"
	"netbank/internal/waiting/pacing"
)

const (
	pathCapacity = "/v1/capacity"
	// feedLag is how long a partner that asks once a second goes on sending customers after its lane has become full.
	feedLag = 2 * time.Second
	// bookByMargin is by how much the backlog may grow between an answer of the feed and the customer's first page.
	bookByMargin = 30 * time.Second
)

// deferrer is a Bank that lets customers pass the line if their payments can be booked later.
type deferrer interface{ Deferrable(*journal.Payment) bool }

var _ deferrer = (*cluster.Node)(nil)

// capacityFeed tells a partner how the bank stands. It asks neither the journal nor another node.
func (a *API) capacityFeed(ctx *fasthttp.RequestCtx, p *partner) {
	r := a.campaigns.Capacity()
	now := a.bank.Now()
	redirect, redirectKnown := a.redirectChannel(&r, p)
	later := a.bookLaterChannel(&r, p, redirect)
	debit := a.debitChannel(&r)
	outage, announced := a.nextOutage(&r, a.bank.TimeOf(now))
	inOutage := announced && !outage.Start.After(a.bank.TimeOf(now))
	if p.locked || inOutage {
		redirect.Closed = true
		later.Closed = true
		debit.Closed = true
	}
	mandates := len(p.debitMax) > 0
	advice := r.Advice(redirect, debit, mandates)
	grant := r.Grant(p.id)
	rate := r.Rate(p.id)

	b := fmt.Appendf(make([]byte, 0, 512), `{"advice":"%v"`, advice)
	if r.Plan != nil && r.Plan.Outage && inOutage {
		b = fmt.Appendf(b, `,"adviceUntil":"%s"`, appendTime(nil, journal.MillisOf(outage.End)))
	} else if advice == r.PlannedAdvice(debit, mandates) {
		b = a.appendInstant(b, "adviceUntil", r.Plan.End)
	}
	b = fmt.Appendf(b, `,"grantedTps":%d,"recentTps":%.1f`, grant.Rate, rate.Creates+rate.Debits)
	b = appendWait(append(b, `,"expectedWaitSeconds":{"redirect":`...), redirect, redirectKnown && !r.Stale)
	b = append(appendWait(append(b, `,"express":`...), debit, !r.Stale), '}')
	b = fmt.Appendf(b, `,"channels":{"redirect":"%v","bookLater":"%v","express":"%v"}`, r.State(redirect), r.State(later), r.State(debit))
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
	// The margin allows for a line that slows down. In its first seconds the pace is a guess, which lacks what debits take.
	margin := lane.Places / 4
	if lane.Pace.Guessed {
		margin = lane.Places
	}
	onTheirWay := int(lane.Pace.PerSecond * feedLag.Seconds())
	ahead := lane.Places + margin + onTheirWay
	lifetime := p.quotas.lifetimes.usual()
	tooLate := lifetime > 0 && !waiting.MayJoin(&lane.Pace, ahead, waiting.Slack(lifetime, lifetime))
	c.Full = tooLate || waiting.TooLong(&lane.Pace, ahead, line.WaitMax)
	if _, _, known = lane.Pace.Wait(lane.Places); known {
		wait := lane.Pace.Expected(lane.Places)
		c.Wait += wait
		c.Spared = line.Lanes != nil && wait < waiting.Notice
	} else if lane.Pace.PerSecond > 0 && !lane.Pace.Guessed {
		c.Wait = pacing.WaitKnownMax
	}
	c.Busy = c.Busy || !c.Spared
	return c, known
}

// bookLaterChannel returns how a partner's payments with bookBy stand. Unless they can pass the line, they fare like the others.
func (a *API) bookLaterChannel(r *capacity.Report, p *partner, redirect capacity.Channel) capacity.Channel {
	line := a.bank.Line()
	within := cmp.Or(p.quotas.bookWithin.usual(), line.BookLater) - bookByMargin
	usual := journal.Payment{Partner: p.id, BookBy: a.bank.Now() + journal.Millis(within.Milliseconds())}
	if bank, ok := a.bank.(deferrer); !ok || r.Stale || !bank.Deferrable(&usual) {
		return redirect
	}
	// While a step of signing in is the limit, the way past the line opens only for moments.
	signInsLimit := r.SignIns || r.Messages || r.Provider
	mustWait := signInsLimit || line.Closed && !line.Bypass
	if mustWait || !a.onlyCoreFails() {
		return redirect
	}
	return capacity.Channel{Spared: true}
}

// onlyCoreFails reports whether nothing stops confirmations but, perhaps, a core that is full or away.
func (a *API) onlyCoreFails() bool {
	if r, refused := a.bank.Refused(gate.Confirm); refused && slices.Contains([]gate.Reason{gate.Plan, gate.NoLeader}, r.Reason) {
		return false
	}
	if a.verdict == nil {
		return true
	}
	v := a.verdict().ForPartners()
	return v.Accepts || statusBy(v, false) != "UNAVAILABLE"
}

// debitChannel returns how debits and refunds stand. They wait for too short a time to be steered once a second, so the channel
// is only busy while the gate takes some and refuses the rest.
func (a *API) debitChannel(r *capacity.Report) capacity.Channel {
	c := a.channel(true, r.DebitWait, gate.Express)
	_, c.Full = a.bank.Refused(gate.Express)
	c.Spared = r.DebitsSpare || !r.CoreBusy
	return c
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

// nextOutage is NextOutage for the outages of plans and those that are only announced.
func (a *API) nextOutage(r *capacity.Report, now time.Time) (Outage, bool) {
	all := slices.Clone(a.outages())
	for _, p := range r.Outages() {
		all = append(all, Outage{Start: a.bank.TimeOf(p.Start), End: a.bank.TimeOf(p.End)})
	}
	return NextOutage(all, now)
}
