package commands

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestReport_AsksForTheMonthAndTheForm(t *testing.T) {
	const answer = `{"months":["2026-12","2026-11"]}` + "\n"
	f := func(code int, printed string, asked []string, args ...string) {
		t.Helper()
		n := newNode(t, 200, map[string][]string{"months": {"2026-12", "2026-11"}})
		if got, out, said := n.try(t, "", false, append([]string{"report"}, args...)...); got != code || !slices.Equal(n.asked, asked) || !strings.Contains(out+said, printed) || printed == "" && out != "" {
			t.Errorf("%v: %d %q %q, asked %v", args, got, out, said, n.asked)
		}
	}
	november := []string{"GET /api/v1/reports/2026-11?format=text&lang=en"}
	f(0, answer, november, "2026-11")
	f(0, answer, []string{"GET /api/v1/reports", "GET /api/v1/reports/2026-12?format=text&lang=en"})
	f(0, answer, []string{"GET /api/v1/reports/2026-11?format=csv&lang=zh&partner=0"}, "2026-11", "--partner=0", "--format=csv", "--language=zh")
	f(64, "write it like 2026-11", nil, "november")
	f(64, "--format", nil, "2026-11", "--format=pdf")

	file := filepath.Join(t.TempDir(), "report")
	f(0, "", november, "2026-11", "--out", file)
	if saved, err := os.ReadFile(file); err != nil || string(saved) != answer {
		t.Errorf("%q, %v", saved, err)
	}
	f(64, "--out: ", november, "2026-11", "--out", filepath.Join(file, "below"))
}
