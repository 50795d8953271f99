package report

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"netbank/bench/audit"
)

func TestBookLater_OnlyPhasesWithCountsAreDrawn(t *testing.T) {
	counts := &BookLater{Came: []int64{5, 9}, Confirmed: []int64{1, 8}, Paid: []int64{0, 7}, PaidWithout: []int64{0, 3}}
	r := &Result{Phases: []Phase{{Name: "sale", BookLater: counts}, {Name: "idle"}}}
	dir := t.TempDir()
	if err := r.Write(dir); err != nil {
		t.Fatal(err)
	}
	if plot, err := os.ReadFile(filepath.Join(dir, "sale.svg")); !strings.Contains(string(plot), "confirmed") {
		t.Errorf("the plot does not name the confirmations: %v", err)
	}
	const want = "9 customers came, 8 confirmed and 7 paid. Without bookBy, 3 paid."
	if pictures := r.bookLaterPictures(); len(pictures) != 1 || pictures[0].Alt != want {
		t.Errorf("plots %+v, want one that says %q", pictures, want)
	}
}

func TestBookLater_ASaleIsDrawnWithABarForEachBankAndFigure(t *testing.T) {
	one := []int64{1}
	sales := []Sale{
		{Name: "with bookBy", PaidPercent: 100, StayMedianSeconds: 18, StayP95Seconds: 42},
		{Name: "the line alone", PaidPercent: 41, StayMedianSeconds: 55, StayP95Seconds: 117},
	}
	r := &Result{Phases: []Phase{{Name: "sale", BookLater: &BookLater{Came: one, Confirmed: one, Paid: one, PaidWithout: one, Sales: sales}}}}
	dir := t.TempDir()
	if err := r.Write(dir); err != nil {
		t.Fatal(err)
	}
	plot, err := os.ReadFile(filepath.Join(dir, "sale-compared.svg"))
	for _, label := range []string{"with bookBy", "100 %", "18 s", "42 s", "the line alone", "41 %", "55 s", "117 s"} {
		if !strings.Contains(string(plot), ">"+label+"<") {
			t.Errorf("the plot lacks %q: %v", label, err)
		}
	}
}

func TestBookLater_ItsRuleIsListedOnlyIfPaymentsWereAccepted(t *testing.T) {
	for _, accepted := range []map[string]int{nil, {"ACSC": 1}} {
		r := &Result{Audit: &audit.Report{Accepted: accepted}}
		if listed := strings.Contains(r.Markdown(), "Every accepted payment"); listed != (accepted != nil) {
			t.Errorf("accepted %v, and listed: %v", accepted, listed)
		}
	}
}
