package ops

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strconv"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/report"
)

// reportIndex lists the months and the partners that have reports.
func (p *port) reportIndex(w http.ResponseWriter, _ *http.Request) {
	if p.Reports == nil {
		failWith(w, p.reportProblem(report.ErrNotCounting))
		return
	}
	index, err := p.Reports.Index()
	if err != nil {
		failWith(w, p.reportProblem(err))
		return
	}
	answer(w, http.StatusOK, index)
}

// report answers with a month's report.
func (p *port) report(w http.ResponseWriter, r *http.Request) {
	format, language, err := reportForm(r.URL.Query())
	if err != nil {
		failWith(w, err)
		return
	}
	found, err := p.findReport(r.PathValue("month"), r.URL.Query().Get("partner"))
	if err != nil {
		failWith(w, p.reportProblem(err))
		return
	}
	sendReport(w, found, format, language)
}

// reportForm returns the format and the language that a query asks for.
func reportForm(query url.Values) (report.Format, report.Language, error) {
	format := report.Format(cmp.Or(query.Get("format"), string(report.JSON)))
	language, known := report.LanguageFor(cmp.Or(query.Get("lang"), string(report.English)))
	switch {
	case format.MediaType() == "":
		return "", "", api.Invalid("problem.report-format", "value", api.Quote(string(format)))
	case !known:
		return "", "", api.Invalid("problem.report-language", "value", api.Quote(query.Get("lang")))
	}
	return format, language, nil
}

func (p *port) findReport(monthText, partnerText string) (*report.Report, error) {
	month, err := report.ParseMonth(monthText)
	switch {
	case err != nil:
		return nil, err
	case p.Reports == nil:
		return nil, report.ErrNotCounting
	case partnerText == "":
		return p.Reports.OfBank(month)
	}
	partner, err := strconv.ParseUint(partnerText, 10, 32)
	if err != nil {
		return nil, api.Invalid("problem.report-partner", "value", api.Quote(partnerText))
	}
	return p.Reports.OfPartner(month, journal.PartnerID(partner))
}

func (p *port) reportProblem(err error) error {
	switch said := phrase.Of(err).Args; {
	case errors.Is(err, report.ErrMonth):
		return api.ProblemOf(http.StatusBadRequest, "invalid", said["error"], said["remedy"])
	case errors.Is(err, report.ErrPeriod):
		return api.ProblemOf(http.StatusNotFound, "not-found", said["error"], said["remedy"])
	case errors.Is(err, report.ErrPartner):
		return api.NotFound("problem.no-report-partner", "error", err)
	case errors.Is(err, report.ErrNotCounting):
		return unavailable(err, phrase.New("remedy.repeat"))
	case errors.Is(err, cluster.ErrWorker):
		return p.noJournal("subject.report")
	case errors.Is(err, cluster.ErrUnavailable):
		return readFailed(err)
	}
	return err
}

// sendReport answers with a report. Browsers save it as a file, so this port's content security policy does not affect it.
func sendReport(w http.ResponseWriter, r *report.Report, format report.Format, language report.Language) {
	body, err := r.Render(format, language)
	if err != nil {
		failWith(w, err)
		return
	}
	w.Header().Set("Content-Type", format.MediaType())
	w.Header().Set("Content-Disposition", `attachment; filename="`+r.FileName(format)+`"`)
	_, _ = w.Write(body)
}
