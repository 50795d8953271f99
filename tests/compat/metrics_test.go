//go:build compat

package compat

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"netbank/internal/lab/harness"
)

func (n *node) scrape(t *testing.T) map[string]*dto.MetricFamily {
	t.Helper()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(n.get(t, n.operatorURL+"/metrics")))
	check(t, err)
	return families
}

// metrics returns the names, types and label names that any node of a role exposes. Those of the Go runtime and the
// process are left out: they depend on the toolchain and the operating system.
func metrics(t *testing.T, roles map[string][]*node) []string {
	t.Helper()
	var lines []string
	for role, nodes := range roles {
		for _, n := range nodes {
			for name, family := range n.scrape(t) {
				if strings.HasPrefix(name, "go_") || strings.HasPrefix(name, "process_") {
					continue
				}
				lines = append(lines, fmt.Sprintf("%s: %s is a %s", role, name, strings.ToLower(family.GetType().String())))
				for _, series := range family.Metric {
					for _, label := range series.Label {
						lines = append(lines, fmt.Sprintf("%s: %s has label %s", role, name, label.GetName()))
					}
				}
			}
		}
	}
	return lines
}

// startRoles starts a single node that has been used, and a cluster of three coordinators and a worker.
func startRoles(t *testing.T) map[string][]*node {
	t.Helper()
	dir := t.TempDir()
	fingerprint := writeCertificate(t, dir)
	core, coreAdmin := startCore(t)
	start := func(args ...string) *node {
		return startNode(t, dir, append(args, "--data-dir", filepath.Join(t.TempDir(), "data"), "--core-addr", core, "--core-refunds")...)
	}
	roles := make(map[string][]*node)
	gatewayToken := filepath.Join(dir, "gateway.token")
	check(t, os.WriteFile(gatewayToken, []byte(testToken), 0o600))
	roles["single"] = []*node{start(append(providerFlags(t), "--message-gateway", "http://"+silentAddr(t), "--message-gateway-token-file", gatewayToken,
		"--archive", t.TempDir(), "--risk-url", startRiskEngine(t))...)}
	peers := []string{freeAddr(t), freeAddr(t), freeAddr(t)}
	for _, peer := range peers {
		args := append(harness.BootstrapFlags(peers...), "--peer-addr", peer,
			"--scale", "exec", "--scale-exec", "false {verb} {workers} {fence}", "--scale-auto", "max=2", "--traffic", "hook=/usr/bin/true")
		roles["coordinator"] = append(roles["coordinator"], start(args...))
	}
	for _, n := range append(roles["single"], roles["coordinator"]...) {
		n.get(t, n.operatorURL+"/readyz")
	}
	// Many metrics appear with the first event that they count.
	r := newRecording(t, roles["single"][0], fingerprint, coreAdmin)
	r.useMandates(r.pay("settles", "settled"))
	r.planSale("sale", "--for", "1h")
	if roles["single"][0].customer(t, "nobody").SignIn() == nil {
		t.Fatal("an unknown customer could sign in")
	}
	joinToken := filepath.Join(dir, "join.token")
	eventually(t, func() error {
		return roles["coordinator"][0].operate("cluster", "token", "--role", "worker", "--out", joinToken, "--reason", "test", "--yes")
	})
	worker := start("--role", "worker", "--join-token-file", joinToken)
	worker.get(t, worker.operatorURL+"/readyz")
	roles["worker"] = []*node{worker}
	return roles
}

func TestMetricsOnlyGrow(t *testing.T) {
	t.Parallel()
	roles := startRoles(t)
	write := func(t *testing.T, fixtures string) {
		time.Sleep(settleTime)
		writeLines(t, fixtures, "metrics.txt", metrics(t, roles))
	}
	forPreviousRelease(t, write, func(t *testing.T, fixtures string) {
		awaitLines(t, withoutBreaks(t, "metrics", readLines(t, fixtures, "metrics.txt")), func() []string { return metrics(t, roles) })
	})
}
