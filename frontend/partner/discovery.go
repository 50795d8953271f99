package partner

import (
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/verdict"
)

// discoveryAge allows caches to keep an answer of /discovery for 5 seconds. Everybody may call these paths, so on the
// day that everybody does, caches must be able to answer.
const discoveryAge = "public, max-age=5"

// discoveryStatus tells whether the payments of a channel get through.
func (a *API) discoveryStatus(ctx *fasthttp.RequestCtx) {
	channel := ctx.QueryArgs().Peek("channel")
	express := string(channel) == "express"
	if !express && ctx.QueryArgs().Has("channel") && string(channel) != "redirect" {
		a.problemDetail(ctx, problemFormat, "channel: must be redirect or express; you may leave the parameter out")
		return
	}
	status, reason := a.serviceStatus(express)
	var v verdict.Verdict
	if a.verdict != nil {
		v = a.verdict().ForPartners()
	}
	if by := statusBy(v, express); status == "OK" || status == "BUSY" && by != "OK" {
		status = by
	}
	b := append(make([]byte, 0, 192), `{"status":"`...)
	b = append(b, status...)
	b = append(b, '"')
	if v.Level != "" {
		b = appendJSON(append(b, `,"verdict":`...), string(v.Level))
		b = appendJSON(append(b, `,"cause":`...), string(v.Cause))
	}
	if reason != gate.Admitted {
		b = append(b, `,"reason":"`...)
		b = append(b, reason.String()...)
		b = append(b, '"')
	}
	b = append(b, `,"asOf":"`...)
	b = a.appendTime(b, a.bank.Now())
	writePublic(ctx, append(b, `"}`...))
}

// serviceStatus asks the gate about the calls that a payment needs: a sign-in and then a confirmation, unless it is a
// debit or refund.
func (a *API) serviceStatus(express bool) (string, gate.Reason) {
	now := a.bank.TimeOf(a.bank.Now())
	for _, o := range a.outages() {
		if !now.Before(o.Start) && now.Before(o.End) {
			return "SCHEDULED_OUTAGE", gate.Admitted
		}
	}
	classes := []gate.Class{gate.Confirm, gate.SignIn}
	if express {
		classes = []gate.Class{gate.Express}
	}
	for _, class := range classes {
		r, refused := a.bank.Refused(class)
		if !refused {
			continue
		}
		switch r.Reason {
		case gate.NoLeader, gate.Breaker:
			return "UNAVAILABLE", r.Reason
		case gate.Stalled, gate.Plan:
			return "PARTIAL_FAILURE", r.Reason
		}
		return "BUSY", r.Reason
	}
	if !express && a.bank.Line().Closed { // new customers wait, and nobody is refused
		return "BUSY", gate.Admitted
	}
	return "OK", gate.Admitted
}

func (a *API) discoveryOutages(ctx *fasthttp.RequestCtx) {
	now := a.bank.TimeOf(a.bank.Now())
	b := append(make([]byte, 0, 1024), `{"outages":[`...)
	first := true
	for _, o := range a.outages() {
		if !now.Before(o.End) {
			continue
		}
		if !first {
			b = append(b, ',')
		}
		first = false
		b = append(b, `{"start":"`...)
		b = o.Start.UTC().AppendFormat(b, time.RFC3339)
		b = append(b, `","end":"`...)
		b = o.End.UTC().AppendFormat(b, time.RFC3339)
		b = append(b, `","summary":`...)
		b = append(appendJSON(b, o.Summary), '}')
	}
	b = append(b, `],"asOf":"`...)
	b = appendTime(b, journal.MillisOf(now))
	writePublic(ctx, append(b, `"}`...))
}

func writePublic(ctx *fasthttp.RequestCtx, body []byte) {
	writeJSON(ctx, body)
	ctx.Response.Header.Set(fasthttp.HeaderCacheControl, discoveryAge)
}
