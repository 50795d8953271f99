package prometheus

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

var (
	// perBank finds the operations that keep banks apart, and the one that is meant to be about all of them.
	perBank = regexp.MustCompile(`\b(\w+ by|on) \(job, bank[,)]|absent_over_time\(netbank:bank\[`)
	// mixing finds every operation that can drop or overlook a label.
	mixing = regexp.MustCompile(`(?i)\b(sum|min|max|avg|group|std(dev|var)|count(_values)?|(top|bottom|limit)k|limit_ratio|quantile|by|without|on|ignoring|` +
		`absent\w*|scalar|vector|label_\w+)\s*\(`)
)

func mixesBanks(expr string) bool { return mixing.MatchString(perBank.ReplaceAllString(expr, "")) }

func TestNoRuleMixesBanks(t *testing.T) {
	for _, expr := range []string{"max(a)", "sum by (job) (a)", "sum(a) by (code)", "a and on (instance) b", "a or ignoring (job) b", "absent(a)", "a > scalar(b)"} {
		if !mixesBanks(expr) {
			t.Errorf("%s is not noticed", expr)
		}
	}
	rules := regexp.MustCompile(`expr:.*(\n {9}.*)*`).FindAllString(string(Alerts), -1)
	if len(rules) < 40 {
		t.Fatalf("only %d rules were found", len(rules))
	}
	for _, rule := range rules {
		if mixesBanks(rule) {
			t.Errorf("aggregate with by (job, bank, ...), and join with on (job, bank, ...):\n%s", rule)
		}
	}
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestNoPanelMixesBanks(t *testing.T) {
	// Without one bank's series, lists of labels, ranges, functions and operators, a query has no name left.
	harmless := regexp.MustCompile(`[\w:]+\{job="\$job",bank="\$bank"[^}]*\}|\b(\w+ by|on) \([^)]*\)|\[[^]]*\]|\w+\(|\b(and|or|unless)\b`)
	queries := regexp.MustCompile(`"expr":\s*(".*")`).FindAllStringSubmatch(read(t, "../grafana/netbank.json"), -1)
	if len(queries) < 15 {
		t.Fatalf("only %d queries were found", len(queries))
	}
	for _, found := range queries {
		query, err := strconv.Unquote(found[1])
		if err != nil || regexp.MustCompile(`\pL`).MatchString(harmless.ReplaceAllString(query, "")) {
			t.Errorf(`select every metric with {job="$job",bank="$bank"}: %s`, found[1])
		}
	}
}

// An existing Prometheus keeps its own global section.
func TestIntervalsAreInTheJobAndInEachGroup(t *testing.T) {
	for _, name := range []string{"prometheus.yml", "kubernetes.yml"} {
		if _, job, _ := strings.Cut(read(t, name), "job_name:"); !strings.Contains(job, "\n    scrape_interval: 15s\n") {
			t.Errorf("the job of %s has no interval", name)
		}
	}
	if rules := string(Alerts); strings.Count(rules, "- name:") != strings.Count(rules, "\n    interval: 15s\n") {
		t.Error("a group of rules has no interval")
	}
}
