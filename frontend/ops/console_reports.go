package ops

import (
	"cmp"
	"html/template"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"netbank/frontend/report"
)

type reportsView struct {
	Problem          *problem
	Months, Partners []reportChoice
	Files            []link
	Body             template.HTML
}

type reportChoice struct {
	Value, Text string
	Selected    bool
}

// reportsPage shows a month's report; by default that of the whole bank and the present month.
func (p *port) reportsPage(w http.ResponseWriter, r *http.Request) {
	var v reportsView
	v.Problem = p.fillReports(r, &v)
	p.render(w, r, v.Problem.statusCode(), "reports", &v)
}

func (p *port) fillReports(r *http.Request, v *reportsView) *problem {
	var index report.Index
	if wrong := p.get(r, "/api/v1/reports", &index); wrong != nil {
		return wrong
	}
	month, partner := r.URL.Query().Get("month"), r.URL.Query().Get("partner")
	for _, m := range index.Months {
		month = cmp.Or(month, m.String())
		v.Months = append(v.Months, reportChoice{m.String(), m.String(), m.String() == month})
	}
	for _, one := range index.Partners {
		id := strconv.FormatUint(uint64(one.ID), 10)
		v.Partners = append(v.Partners, reportChoice{id, id + " · " + one.Name, id == partner})
	}
	found, wrong := p.getReport(r, month, partner)
	if wrong != nil {
		return wrong
	}
	l := p.locale(r)
	language, _ := report.LanguageFor(l.language)
	for _, format := range []report.Format{report.HTML, report.CSV, report.JSON} {
		query := url.Values{"month": {month}, "partner": {partner}, "format": {string(format)}, "lang": {l.language}}
		v.Files = append(v.Files, link{Href: "/reports/file?" + query.Encode(), Text: l.word("reports.format", string(format))})
	}
	var err error
	if v.Body, err = found.Body(language); err != nil {
		return new(problemOf(err).problem)
	}
	return nil
}

func (p *port) getReport(r *http.Request, monthText, partner string) (*report.Report, *problem) {
	month, err := report.ParseMonth(monthText)
	if err != nil {
		return nil, new(problemOf(p.reportProblem(err)).problem)
	}
	found := &report.Report{ChineseBank: p.ChineseBankName}
	return found, p.get(r, "/api/v1/reports/"+month.String()+"?partner="+url.QueryEscape(partner), found)
}

// reportFile answers a page's link to a file. Browsers cannot follow a link to the API.
func (p *port) reportFile(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	found, wrong := p.getReport(r, query.Get("month"), query.Get("partner"))
	format, language, err := reportForm(query)
	if err != nil {
		wrong = new(problemOf(err).problem)
	}
	if wrong != nil {
		p.render(w, r, wrong.Status, "reports", &reportsView{Problem: wrong})
		return
	}
	sendReport(w, found, format, language)
}

func reportStyle(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/css; charset=utf-8")
	_, _ = io.WriteString(w, report.Style())
}
