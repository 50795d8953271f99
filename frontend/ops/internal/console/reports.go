package console

import (
	"cmp"
	"html/template"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"netbank/frontend/ops/internal/api"
	"netbank/frontend/report"
)

type reportsView struct {
	Problem          *api.Problem
	Months, Partners []reportChoice
	Files            []link
	Body             template.HTML
}

type reportChoice struct {
	Value, Text string
	Selected    bool
}

// reportsPage shows a month's report; by default that of the whole bank and the present month.
func (p *Console) reportsPage(w http.ResponseWriter, r *http.Request) {
	var v reportsView
	v.Problem = p.fillReports(r, &v)
	p.render(w, r, statusCode(v.Problem), "reports", &v)
}

func (p *Console) fillReports(r *http.Request, v *reportsView) *api.Problem {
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
	found := &report.Report{ChineseBank: p.ChineseBankName}
	if wrong := p.get(r, reportCall(month, url.Values{"partner": {partner}}), found); wrong != nil {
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
		return failed(err)
	}
	return nil
}

// reportCall returns the address of a month's report in the API.
func reportCall(month string, query url.Values) string {
	return "/api/v1/reports/" + segment(cmp.Or(month, " ")) + "?" + query.Encode()
}

// reportFile answers a page's link to a file. Browsers cannot follow a link to the API.
func (p *Console) reportFile(w http.ResponseWriter, r *http.Request) {
	var file recorder
	if wrong := p.get(r, reportCall(r.URL.Query().Get("month"), r.URL.Query()), &file); wrong != nil {
		p.render(w, r, wrong.Status, "reports", &reportsView{Problem: wrong})
		return
	}
	for _, name := range []string{"Content-Type", "Content-Disposition"} {
		w.Header().Set(name, file.header.Get(name))
	}
	_, _ = file.body.WriteTo(w)
}

func reportStyle(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/css; charset=utf-8")
	_, _ = io.WriteString(w, report.Style())
}
