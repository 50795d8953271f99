package commands

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"netbank/cluster/phrase"
	"netbank/frontend/ops"
	"netbank/internal/health"
)

func TestEveryConditionIsInStatusConsoleAndMetrics(t *testing.T) {
	s := new(state)
	s.status.Role = "leader"
	for _, row := range health.Table() {
		said := phrase.Untranslated("what another program has found")
		if len(row.Phrases) > 0 {
			said = phrase.New(row.Phrases[0])
		}
		s.conditions = []health.Condition{health.Of(said)}
		_, port := s.open(t)
		has := func(where, text, want string) {
			t.Helper()
			if !strings.Contains(text, want) {
				t.Errorf("%s lacks %q:\n%s", where, want, text)
			}
		}

		var status ops.Status
		if err := json.Unmarshal([]byte(pageOf(port, "/api/v1/status")), &status); err != nil {
			t.Fatal(err)
		}
		var printed bytes.Buffer
		(&terminal{out: &printed}).printStatus(&status, new(operator))
		mark := map[health.Severity]string{health.Warning: "!", health.Note: "note:"}[row.Severity]
		has("the status", printed.String(), fmt.Sprintf("\n  %s %s [%s]\n", mark, said, row.Code))
		if err := check(&status); err != nil || !status.Ready || len(status.Conditions) != 1 {
			t.Errorf("%s: --check says %v of %+v", row.Code, err, status)
		}

		badges := map[health.Severity][]string{health.Warning: {"Warning", "警告"}, health.Note: {"Note", "提示"}}[row.Severity]
		for i, path := range []string{"/", "/?lang=zh-CN"} {
			has("the console", pageOf(port, path), fmt.Sprintf(`%s</span> <code class="soft">%s</code>`, badges[i], row.Code))
		}

		if linked := strings.Contains(pageOf(port, "/"), `href="/#advice"`); linked != (row.Severity == health.Warning) {
			t.Errorf("%s: the banner leads to it: %v", row.Code, linked)
		}

		metrics := pageOf(port, "/metrics")
		has("/metrics", metrics, fmt.Sprintf("netbank_condition{code=%q,severity=%q} 1\n", row.Code, row.Severity))
		if zeros := regexp.MustCompile(`netbank_condition{.*} 0\n`).FindAllString(metrics, -1); len(zeros) != len(health.Table())-1 {
			t.Errorf("%s: only %d of the other rows are 0", row.Code, len(zeros))
		}
	}
}
