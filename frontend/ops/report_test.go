package ops

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"netbank/cluster"
	"netbank/frontend/report/reporttest"
)

func reportPort(t *testing.T, b reporttest.Bank) http.Handler {
	return changedPort(t, io.Discard, &fakeBank{}, nil, func(c *Config) { c.Reports = b.Source() })
}

func checkReportContract(c *contract) {
	const index, one = "/api/v1/reports", "/api/v1/reports/{month}"
	h := reportPort(c.t, reporttest.Bank{})
	for _, path := range []string{index, one} {
		c.check(h, "GET", path, "", "", 200)
		c.check(h, "GET", path, "", "", 401, "Authorization", "Bearer x")
		c.check(h, "GET", path, "", "", 403, "Sec-Fetch-Site", "cross-site")
		c.check(reportPort(c.t, reporttest.Bank{Upgrades: true}), "GET", path, "", "", 503)
		c.check(newPort(c.t, &fakeBank{}), "GET", path, "", "", 503)
	}
	for _, query := range []string{"?partner=2", "?format=csv", "?format=html&lang=zh", "?format=text"} {
		c.check(h, "GET", one, query, "", 200)
	}
	c.check(h, "GET", one, "?format=pdf", "", 400)
	c.check(h, "GET", one, "?partner=9", "", 404)
}

func TestReports_AnswersAndPages(t *testing.T) {
	f := func(b reporttest.Bank, path string, status int, want ...string) {
		t.Helper()
		r, w := httptest.NewRequest("GET", "http://127.0.0.1:9090"+path, nil), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+token)
		reportPort(t, b).ServeHTTP(w, r)
		for _, text := range want {
			if w.Code != status || !strings.Contains(w.Body.String(), text) {
				t.Errorf("%s: %d %.700s\nwant %d with %s", path, w.Code, w.Body, status, text)
			}
		}
	}
	var well reporttest.Bank
	f(well, "/api/v1/reports", 200, `"months":["2026-12","2026-11","2026-10"]`, `{"id":1,"name":"淘乐网支付平台"}`)
	f(well, "/api/v1/reports/2026-11?partner=2&format=text", 200, "Harbour Tickets & Travel (partner 2)")
	f(well, "/api/v1/reports/a;%20b", 400, `"detail":"not a month: \"a; b\"","remedy":"write it like 2026-11"`)
	f(well, "/api/v1/reports/2027-01", 404, `2027-01 has not begun","remedy":"ask for 2026-12 or earlier"`)
	f(well, "/api/v1/reports/2026-11?partner=shop", 400, "give its number")
	f(well, "/api/v1/reports/2026-11?partner=0", 404, "no such partner: 0")
	f(well, "/api/v1/reports/2026-11?lang=fr", 400, "use en or zh")
	f(reporttest.Bank{Err: cluster.ErrWorker}, "/api/v1/reports/2026-11", 404, "no-journal")
	f(reporttest.Bank{Err: cluster.ErrUnavailable}, "/api/v1/reports/2026-11", 503, "try again")

	f(well, "/reports", 200, `<option value="2026-12" selected>`, "This month is not closed")
	f(well, "/reports?month=2026-11&lang=zh-CN", 200, "已结月", "=1&#43;1 &lt;b&gt;")
	f(well, "/reports?month=../audit", 400, "not a month", `<select id="month"`)
	f(reporttest.Bank{Upgrades: true}, "/reports", 503, "first has a leader")
	f(well, "/reports/file?month=2026-11&partner=1&format=csv&lang=zh-CN", 200, "\ufeffreport,2026年11月付款月报")
	f(well, "/reports/file?month=2026-11&format=pdf", 400, "use json, csv, html or text")
}
