package report_test

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/csv"
	"encoding/json"
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"

	"netbank/cluster/journal"
	"netbank/frontend/report"
	"netbank/frontend/report/reporttest"
)

func simulated(t *testing.T, month string, partner journal.PartnerID) *report.Report {
	t.Helper()
	source := new(reporttest.Bank).Source()
	m, _ := report.ParseMonth(month)
	r, err := source.OfBank(m)
	if partner != journal.WholeBank {
		r, err = source.OfPartner(m, partner)
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func render(t *testing.T, r *report.Report, f report.Format, l report.Language) string {
	t.Helper()
	text, err := r.Render(f, l)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// The console renders what it has decoded from the API, so JSON must hold everything.
func TestEveryFormat_IsCompleteAndTheSameFromJSON(t *testing.T) {
	for _, month := range []string{"2026-10", reporttest.Month, "2026-12"} {
		r, decoded := simulated(t, month, journal.WholeBank), new(report.Report)
		if err := json.Unmarshal([]byte(render(t, r, report.JSON, report.English)), decoded); err != nil {
			t.Fatal(err)
		}
		for _, f := range []report.Format{report.JSON, report.CSV, report.HTML, report.Text} {
			for _, l := range []report.Language{report.English, report.Chinese} {
				text := render(t, r, f, l)
				if wrong := regexp.MustCompile(`.{0,40}(⟦|%!|NaN|Inf|ZgotmplZ).{0,40}`).FindString(text); wrong != "" || text != render(t, decoded, f, l) {
					t.Errorf("%s as %s in %s has %q, or differs after JSON", month, f, l, wrong)
				}
			}
		}
	}
}

func TestCSV_IsForSpreadsheets(t *testing.T) {
	r := simulated(t, reporttest.Month, journal.WholeBank)
	r.Bank = "@bank"
	text, marked := strings.CutPrefix(render(t, r, report.CSV, report.Chinese), "\ufeff")
	rows, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	if err != nil || !marked || strings.Count(text, "\r\n") != len(rows) {
		t.Fatalf("%v; byte order mark: %v; %d rows", err, marked, len(rows))
	}
	var names []string
	for _, row := range rows {
		if row[0] == "partners" {
			names = append(names, row[1])
		}
		for _, field := range row {
			if field != "" && strings.Contains("=+-@", field[:1]) {
				t.Errorf("%q would be a formula", field)
			}
		}
	}
	if want := []string{"支付平台", "淘乐网支付平台", "Harbour Tickets & Travel", `'=1+1 <b>"shop"</b>`}; !slices.Equal(names, want) {
		t.Errorf("%q", names)
	}
}

func TestHTML_IsOneFileInWhichNamesStayText(t *testing.T) {
	for _, partner := range []journal.PartnerID{journal.WholeBank, 3} {
		r := simulated(t, reporttest.Month, partner)
		r.Bank = "</title><script>"
		page := render(t, r, report.HTML, report.English)
		if found := regexp.MustCompile(`<script|<link|<img|src=|href=|url\(|@import|<b>&#34;shop`).FindString(page); found != "" || strings.Count(page, `<svg role="img"`) != 4 {
			t.Errorf("the page has %q, and %d charts", found, strings.Count(page, `<svg role="img"`))
		}
		sum := sha256.Sum256([]byte(regexp.MustCompile(`(?s)<style>(.*)</style>`).FindStringSubmatch(page)[1]))
		for _, want := range []string{`=1+1 <b>"shop"</b>`, "style-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:])} {
			if !strings.Contains(html.UnescapeString(page), want) {
				t.Errorf("the page lacks %s", want)
			}
		}
	}
}

func TestText_AlignsChineseNames(t *testing.T) {
	text := render(t, simulated(t, reporttest.Month, journal.WholeBank), report.Text, report.English)
	for _, want := range []string{"\n  淘乐网支付平台             1  ", "\n  Harbour Tickets & Travel   2  "} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in\n%s", want, text)
		}
	}
}
