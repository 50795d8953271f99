package partner

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3filter"

	"netbank/cluster"
	"netbank/frontend/edge"
	"netbank/frontend/report"
	"netbank/frontend/report/reporttest"
)

const november = "/v1/reports/" + reporttest.Month

// withReports returns an API whose clock passes a second at each look, so that no quota runs out.
func withReports(t *testing.T, b *reporttest.Bank) *fixture {
	now := time.Now()
	return newFixture(t, newBank(t), func(cfg *Config) {
		cfg.Reports, cfg.Clock = b.Source(), func() time.Time { now = now.Add(time.Second); return now }
	}, edge.Limits{})
}

func (c *contract) reports() {
	openapi3filter.RegisterBodyDecoder("text/html", openapi3filter.PlainBodyDecoder)
	h := withReports(c.t, &reporttest.Bank{})
	for _, accept := range []string{"", "text/csv", "text/html"} {
		c.check(h, "GET", pathReport, november, "", 200, "Accept", accept)
	}
	c.check(h, "GET", pathReport, "/v1/reports/2026-12", "", 200) // open, and empty
	c.check(h, "GET", pathReport, "/v1/reports/2027-01", "", 400)
	c.check(h, "GET", pathReport, november, "", 406, "Accept", "application/pdf")
	c.check(withReports(c.t, &reporttest.Bank{Upgrades: true}), "GET", pathReport, november, "", 503)
	c.everywhere("GET", pathReport)
}

func TestReport_ShowsOnlyTheCallersFigures(t *testing.T) {
	b := &reporttest.Bank{}
	h := withReports(t, b)
	month, _ := report.ParseMonth(reporttest.Month)
	bank, err := b.Source().OfBank(month)
	if err != nil {
		t.Fatal(err)
	}
	for i, caller := range []string{"shop", "other"} {
		var got report.Report
		r := h.do(request(t, "GET", november+"?partner=3", "", "X-Test-Partner", caller))
		if err := json.Unmarshal(r.body, &got); err != nil {
			t.Fatalf("%v: %s", err, r.body)
		}
		if own := bank.Partners[i]; *got.Partner != own.Partner || got.Total.Settled != own.Settled || got.Partners != nil {
			t.Errorf("%s gets %+v with %d settled and %d partners; its row is %+v", caller, got.Partner, got.Total.Settled, len(got.Partners), own)
		}
	}
	r := h.do(request(t, "GET", november, "", "Accept", "text/html", "Accept-Language", "fr, zh-TW;q=0.8, en;q=0.5"))
	if page := string(r.body); !strings.Contains(page, "2026年11月付款月报") || strings.Contains(page, "Harbour") ||
		r.Header.Get("Content-Disposition") != `attachment; filename="report-2026-11-partner-1.html"` {
		t.Errorf("%v\n%.600s", r.Header, page)
	}
}

func TestReport_ProblemsSayWhatToDo(t *testing.T) {
	f := func(b reporttest.Bank, month string, status int, want string) {
		t.Helper()
		if r := withReports(t, &b).call("GET", "/v1/reports/"+month, ""); r.StatusCode != status || !strings.Contains(string(r.body), want) {
			t.Errorf("%s: %d %s; want %d with %s", month, r.StatusCode, r.body, status, want)
		}
	}
	f(reporttest.Bank{}, "2026-13", 400, `not a month: \"2026-13\"; write it like 2026-11`)
	f(reporttest.Bank{}, "2027-01", 400, "2027-01 has not begun; ask for 2026-12 or earlier")
	f(reporttest.Bank{}, "2026-09", 400, "ask for 2026-10 or later")
	f(reporttest.Bank{Upgrades: true}, "2026-11", 503, `"reason":"capacity"`)
	f(reporttest.Bank{Err: cluster.ErrUnavailable}, "2026-11", 503, `"reason":"capacity"`)
}

func TestReport_HasAQuotaOfItsOwn(t *testing.T) {
	now := time.Now()
	h := newFixture(t, newBank(t), func(cfg *Config) { cfg.Clock = func() time.Time { return now } }, edge.Limits{})
	for i := range ReportsPerSecond + 1 {
		if r := h.call("GET", november, ""); (r.StatusCode == 429) != (i == ReportsPerSecond) {
			t.Errorf("call %d: %d", i+1, r.StatusCode)
		}
	}
	if r := h.call("GET", "/v1/notification-keys", ""); r.StatusCode != 200 {
		t.Errorf("another read: %d", r.StatusCode)
	}
	if r := h.do(request(t, "GET", november, "", "X-Test-Partner", "other")); r.StatusCode != 200 {
		t.Errorf("another partner: %d", r.StatusCode)
	}
}

func TestFormatFor(t *testing.T) {
	f := func(accept string, want report.Format) {
		t.Helper()
		if got, ok := formatFor(accept); got != want || ok != (want != "") {
			t.Errorf("%q: %q, %v; want %q", accept, got, ok, want)
		}
	}
	f("", report.JSON)
	f("*/*", report.JSON)
	f("Text/CSV; charset=utf-8", report.CSV)
	f("*/*, text/csv", report.CSV)
	f("text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8", report.HTML)
	f("application/json;q=0.2, text/csv;q=0.9", report.CSV)
	f("text/*, text/csv;q=0", report.HTML)
	f("application/json;q=0", "")
	f("text/plain", "")
	f(";;,/", "")
}
