package staging

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"netbank/frontend/report"
	"netbank/internal/lab/harness"
)

// monthlyRefusals is an operator port that has partner 7's refused requests for new payments, by month.
type monthlyRefusals struct {
	months     []string // newest first
	notCreated map[string]uint64
}

func (m *monthlyRefusals) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	month, isReport := strings.CutPrefix(r.URL.Path, "/api/v1/reports/")
	var err error
	switch {
	case !isReport:
		err = json.NewEncoder(w).Encode(map[string][]string{"months": m.months})
	case r.URL.Query().Get("partner") == "7":
		err = json.NewEncoder(w).Encode(report.Report{Refusals: report.Refusals{Count: 1000, NotCreated: m.notCreated[month]}})
	}
	return w.Result(), err
}

func TestDrive_CountsOnlyTheRefusalsOfItsOwnRun(t *testing.T) {
	f := func(want int, after monthlyRefusals) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			bank := &monthlyRefusals{[]string{"2026-11", "2026-10"}, map[string]uint64{"2026-11": 5, "2026-10": 900}}
			s := &staging{flags: new(stagingFlags), partnerID: 7, operators: []harness.Client{{URL: "http://bank.example", Transport: bank}}}
			counter, err := countRefusalsFromNow(t.Context(), s)
			if err != nil {
				t.Fatal(err)
			}
			*bank = after
			if got, err := counter.count(t.Context()); got != want || err != nil {
				t.Errorf("%d refusals, want %d: %v", got, want, err)
			}
		})
	}
	f(0, monthlyRefusals{[]string{"2026-11", "2026-10"}, map[string]uint64{"2026-11": 5, "2026-10": 900}})
	f(83, monthlyRefusals{[]string{"2026-11", "2026-10"}, map[string]uint64{"2026-11": 88, "2026-10": 900}})
	f(13, monthlyRefusals{[]string{"2026-12", "2026-11"}, map[string]uint64{"2026-12": 10, "2026-11": 8}})
}
