package partner

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"github.com/munnerz/goautoneg"
	"github.com/valyala/fasthttp"

	"netbank/frontend/report"
)

const pathReport = "/v1/reports/{month}"

// ReportsPerSecond is how many reports a partner may fetch from one node in a second.
const ReportsPerSecond = 5

// The problems of reports.
var (
	problemPeriod        = &problemKind{400, typeBlank, "Bad Request", "PERIOD_INVALID", "there is no report for this month", ""}
	problemNotAcceptable = &problemKind{406, typeBlank, "Not Acceptable", "REQUESTED_FORMATS_INVALID", "Accept: ask for application/json, text/csv or text/html", ""}
	problemNoStatistics  = unavailable(CodeCapacity, "the bank cannot read its statistics now")
)

// report answers with the caller's own figures. No parameter names a partner.
func (a *API) report(ctx *fasthttp.RequestCtx, p *partner) {
	text, _ := ctx.UserValue("month").(string)
	month, err := report.ParseMonth(text)
	if err != nil {
		a.problemDetail(ctx, problemFormat, err.Error())
		return
	}
	request, header := &ctx.Request.Header, &ctx.Response.Header
	format, ok := formatFor(acceptOf(ctx))
	if !ok {
		a.problem(ctx, problemNotAcceptable)
		return
	}
	r, err := a.reports.OfPartner(month, p.id)
	switch {
	case errors.Is(err, report.ErrPeriod):
		a.problemDetail(ctx, problemPeriod, err.Error())
		return
	case err != nil:
		a.refuseBusy(ctx, problemNoStatistics, capacityWait)
		return
	}
	language, _ := report.LanguageFor(string(request.Peek(fasthttp.HeaderAcceptLanguage)))
	body, err := r.Render(format, language)
	if err != nil {
		a.logger.Error("partner: a report cannot be written", "month", month, "error", err)
		a.problem(ctx, problemInternal)
		return
	}
	header.Set(fasthttp.HeaderVary, "Accept, Accept-Language")
	if format != report.JSON {
		header.Set(fasthttp.HeaderContentLanguage, string(language))
		header.Set(fasthttp.HeaderContentDisposition, `attachment; filename="`+r.FileName(format)+`"`)
	}
	ctx.SetContentType(format.MediaType())
	ctx.Response.SetBodyRaw(body)
}

func formatFor(accept string) (report.Format, bool) {
	return preferred(accept, report.JSON, report.CSV, report.HTML)
}

func acceptOf(ctx *fasthttp.RequestCtx) string {
	return string(bytes.Join(ctx.Request.Header.PeekAll(fasthttp.HeaderAccept), []byte(",")))
}

// preferred returns the format that an Accept header prefers. Each format has the weight of the most specific range that
// matches it (RFC 9110, section 12.5.1); goautoneg.Negotiate would take q=0 for consent.
func preferred[F interface{ MediaType() string }](accept string, formats ...F) (best F, ok bool) {
	if strings.TrimSpace(accept) == "" {
		return formats[0], true
	}
	ranges := goautoneg.ParseAccept(strings.ToLower(accept))
	var bestWeight float64
	var bestRank int
	for _, f := range formats {
		media, _, _ := strings.Cut(f.MediaType(), ";")
		kind, _, _ := strings.Cut(media, "/")
		for rank, name := range []string{media, kind + "/*", "*/*"} {
			at := slices.IndexFunc(ranges, func(r goautoneg.Accept) bool { return r.Type+"/"+r.SubType == name })
			if at < 0 {
				continue
			}
			if q := ranges[at].Q; q > bestWeight || q == bestWeight && rank < bestRank {
				best, bestWeight, bestRank = f, q, rank
			}
			break
		}
	}
	return best, bestWeight > 0
}
