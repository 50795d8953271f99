//go:build system

package system

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"netbank/cluster/monitor"
	"netbank/tests/programs"
)

func promtool(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.Command(tool(t, "promtool"), args...).CombinedOutput(); err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func TestDeployedAlertsFireAndEndAsTheirTestsSay(t *testing.T) {
	promtool(t, "check", "config", "--syntax-only", deployed(t, "prometheus", "prometheus.yml"))
	promtool(t, "check", "rules", deployed(t, "prometheus", "alerts.yaml"))
	promtool(t, "test", "rules", deployed(t, "prometheus", "alerts_test.yaml"), deployed(t, "prometheus", "alerts_daily_test.yaml"))
	promtool(t, "test", "rules", deployed(t, "prometheus", "alerts_banks_test.yaml"))
}

// dashboardQueries returns the queries of the dashboard's panels, with values in place of Grafana's variables.
func dashboardQueries(t *testing.T) (queries []string) {
	t.Helper()
	var dashboard struct {
		Panels []struct {
			Type, Title string
			Targets     []struct{ Expr string }
		}
	}
	must(t, json.Unmarshal([]byte(read(t, deployed(t, "grafana", "netbank.json"))), &dashboard))
	values := strings.NewReplacer("$__rate_interval", "1m", "$job", "netbank", `,bank="$bank"`, "")
	for _, panel := range dashboard.Panels {
		if len(panel.Targets) == 0 && panel.Type != "row" {
			t.Errorf("the panel %q has no query", panel.Title)
		}
		for _, target := range panel.Targets {
			queries = append(queries, values.Replace(target.Expr))
		}
	}
	if len(queries) < 15 {
		t.Fatalf("only %d queries were found", len(queries))
	}
	return queries
}

func TestDeployedDashboardHasValidQueries(t *testing.T) {
	rules := "groups:\n- name: dashboard\n  rules:\n"
	for i, query := range dashboardQueries(t) {
		rules += fmt.Sprintf("  - {record: query%d, expr: %q}\n", i, query)
	}
	file := filepath.Join(t.TempDir(), "queries.yaml")
	must(t, os.WriteFile(file, []byte(rules), 0o600))
	promtool(t, "check", "rules", file)
}

var (
	selectors = regexp.MustCompile(`\b((?:netbank|process|go)_[a-z_]+)(?:\{([^}]*)\})?`)
	matchers  = regexp.MustCompile(`([a-z]+)(?:=|=~|!=)"([^"]*)"`)
)

// checkSelectors requires a series for each metric that a query names, and for each value of a label that it selects.
func checkSelectors(t *testing.T, metrics, query string) {
	t.Helper()
	for _, s := range selectors.FindAllStringSubmatch(query, -1) {
		series := strings.Join(regexp.MustCompile(`(?m)^`+s[1]+`[{ ].*$`).FindAllString(metrics, -1), "\n")
		if series == "" {
			t.Errorf("the node has no metric %s", s[1])
			continue
		}
		for _, m := range matchers.FindAllStringSubmatch(s[2], -1) {
			for value := range strings.SplitSeq(m[2], "|") {
				if label := fmt.Sprintf("%s=%q", m[1], value); m[1] != "job" && !strings.Contains(series, label) {
					t.Errorf("%s has no series with %s", s[1], label)
				}
			}
		}
	}
}

func TestDeployedMonitoringFitsTheMetricsOfARealNode(t *testing.T) {
	r := newRig(t, 20, "fixed:0ms")
	scrape := func() string { return string(r.fetch(r.Demo.Operator.URL + "/metrics")) }
	awaitMetric := func(pattern string) (line string) {
		t.Helper()
		wanted := regexp.MustCompile(`(?m)^` + pattern + `.*$`)
		r.Await("the metric "+pattern, func() bool { line = wanted.FindString(scrape()); return line != "" }, r.Node)
		return line
	}
	awaitMetric(`netbank_backup_last_timestamp_seconds 0`)
	l := r.startLoad(2)
	awaitMetric(`netbank_partner_payments_ended_total\{channel="redirect",group="settled",partner="\d+"\} [1-9]`)
	l.finish()

	metrics := scrape()
	for _, query := range dashboardQueries(t) {
		checkSelectors(t, metrics, query)
	}
	for _, name := range []string{"PaymentsFailing", "PaymentsDegraded", "DeclinesHigh", "SuccessRatioLow", "NoTraffic", "BackupOld"} {
		_, rule, found := strings.Cut(read(t, deployed(t, "prometheus", "alerts.yaml")), "alert: Netbank"+name+"\n")
		if !found {
			t.Errorf("there is no alert Netbank%s", name)
		}
		rule, _, _ = strings.Cut(rule, "labels:")
		rule, _, _ = strings.Cut(rule, "unless on (job, bank) netbank_archive_") // which only a node with an archive has
		// Only a bank that has had a rehearsal has its partner.
		rule = strings.ReplaceAll(rule, fmt.Sprintf(`partner="%d"`, monitor.RehearsalPartner), "")
		checkSelectors(t, metrics, rule)
	}

	backup := exec.Command(programs.Bank, "backup", "--out", filepath.Join(t.TempDir(), "backup"),
		"--operator", r.Demo.Operator.URL, "--operator-token-file", r.Demo.Path(r.Demo.Operator.TokenFile))
	if out, err := backup.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	const backedUp, accepted = `netbank_backup_last_timestamp_seconds [1-9]`, `netbank_payments_accepted_total\{channel="redirect"\}`
	awaitMetric(backedUp)
	before := awaitMetric(accepted)
	r.Node.Stop(t)
	r.Start()
	awaitMetric(backedUp)
	if after := awaitMetric(accepted); after != before {
		t.Errorf("%s before the restart, and %s after it", before, after)
	}
}
