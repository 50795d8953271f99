//go:build system

package system

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"netbank/frontend/ops"
	"netbank/internal/agent"
	"netbank/internal/lab/harness"
	"netbank/tests/programs"
)

// exitNotNow is EX_TEMPFAIL: the node is not ready, or another one leads.
const exitNotNow = 75

// startBankWith starts the bank with so many open files at most.
func (r *rig) startBankWith(files int) {
	r.t.Helper()
	args := append([]string{"-c", fmt.Sprintf(`ulimit -n %d && exec "$0" "$@"`, files), programs.Lab}, r.dev.BankArgs()...)
	r.bank = start(r.t, "/bin/sh", r.log("bank"), args...)
	r.await("the bank", func() bool { return r.answers(r.demo.Operator.URL + "/readyz") }, r.bank)
}

// Failures: "metrics and console stay". Who fills the listeners for customers and partners takes no file descriptor from
// the operator.
func TestOperatorPortAnswersWhileTheOtherListenersAreFull(t *testing.T) {
	const (
		files  = 1_024
		asked  = 1_200 // by strangers, of each listener: more than the process has files
		served = 448   // of them; the rest is shed
	)
	r := prepare(t, 2, "fixed:0ms")
	r.startCore()
	r.startBankWith(files)
	var strangers crowd
	t.Cleanup(strangers.leave)
	nothing := func(int) string { return "" }
	strangers.join(r.dev.CustomerAddr, asked, nothing)
	strangers.join(r.dev.PartnerAddr, asked, nothing)

	// Each call comes over a connection of its own.
	client := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	for range 20 {
		for _, path := range []string{"/livez", "/readyz?verbose", "/metrics", "/", "/cluster"} {
			resp, err := client.Get(r.demo.Operator.URL + path)
			if err != nil {
				t.Fatalf("%s: %v\n%s", path, err, r.bank.tail())
			}
			resp.Body.Close()
			if resp.StatusCode != http.StatusOK {
				t.Errorf("%s answered %d", path, resp.StatusCode)
			}
		}
	}
	metrics := string(r.fetch(r.demo.Operator.URL + "/metrics"))
	if open := fmt.Sprintf(`netbank_http_connections_open{listener="customer"} %d`, served); !strings.Contains(metrics, open) {
		t.Errorf("the customers' listener is not full: it lacks %q in\n%s", open, metrics)
	}
	out, err := exec.Command(programs.Bank, "status", "--operator", r.demo.Operator.URL, "--operator-token-file", r.demo.Path(r.demo.Operator.TokenFile)).CombinedOutput()
	if err != nil || !strings.HasPrefix(string(out), "Payments are getting through.\n") {
		t.Errorf("netbank status: %v\n%s", err, out)
	}
}

// What an operator's script sees: the exit codes of docs/reference/exit-codes.md.
func TestStatusExitsWithWhatTheNodeIs(t *testing.T) {
	r := newRig(t, 2, "fixed:0ms")
	status := func(code int, word string, args ...string) {
		t.Helper()
		args = append([]string{"status", "--operator", r.demo.Operator.URL, "--operator-token-file", r.demo.Path(r.demo.Operator.TokenFile)}, args...)
		cmd := exec.Command(programs.Bank, args...)
		out, _ := cmd.CombinedOutput()
		if got := cmd.ProcessState.ExitCode(); got != code || !strings.Contains(string(out), word) {
			t.Errorf("exit code %d, want %d and %q:\n%s", got, code, word, out)
		}
	}
	status(0, "[+] core")
	r.core.stop(t)
	r.await("a bank that says that its core is away", r.lacksCore, r.bank)
	status(0, "Payments are not getting through") // but customers may come: its pages lead them back to the shop
	status(0, "[-] core")
	status(77, "token", "--operator-token-file", r.demo.Path("kek"))
	r.bank.stop(t)
	status(69, "does not answer")
	status(agent.ExitUsage, "https", "--operator", "http://192.0.2.1:9090")
}

// The operator's commands at a real cluster, and at what is left of it when the majority is gone.
func TestOperatorCommandsAtAClusterWithAndWithoutALeader(t *testing.T) {
	c := newCluster(t, 2)
	f := func(n *testNode, code int, words []string, args ...string) {
		t.Helper()
		cmd := exec.Command(programs.Bank, append(args, "--operator", "http://"+n.Operator, "--operator-token-file", c.demo.Path(c.demo.Operator.TokenFile))...)
		out, _ := cmd.CombinedOutput()
		if got := cmd.ProcessState.ExitCode(); got != code {
			t.Errorf("%q: exit code %d, want %d\n%s", args, got, code, out)
		}
		for _, word := range words {
			if !strings.Contains(string(out), word) {
				t.Errorf("%q does not say %q:\n%s", args, word, out)
			}
		}
	}
	leader := c.leader()
	var others []*testNode
	for _, n := range c.nodes {
		if n != leader {
			others = append(others, n)
		}
	}
	c.await("answers of all to a leader that is new", func() bool {
		m, err := c.members(leader)
		return err == nil && m.VotersUp == 3
	})
	f(leader, 0, []string{"3 of 3 coordinators answer", others[0].Peer}, "cluster", "status")
	f(leader, 0, []string{"Payments are getting through", "3 of 3"}, "status")
	f(leader, 0, []string{"hands the leadership", "Nothing was changed"}, "cluster", "lead", "--reason=a try", "--dry-run")
	worker, partners := c.works("worker"), filepath.Join(t.TempDir(), "partners.ndjson")
	if err := os.WriteFile(partners, []byte(`{"id":77,"name":"Shop","fingerprints":["`+strings.Repeat("7", 64)+`"]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, n := range []*testNode{others[0], worker} {
		c.await("the leader's view at another node", func() bool {
			m, err := c.members(n)
			return err == nil && m.VotersUp == 3 && m.Self != m.Leader
		})
		f(n, 0, []string{"Done"}, "node", "undrain", "1", "--reason=through "+n.Operator, "--yes")
		f(n, 0, []string{"imported 1"}, "partners", "import", partners, "--reason=a stream")
		f(n, 0, []string{"Done"}, "cluster", "token", "--role=worker", "--out", filepath.Join(t.TempDir(), "token"), "--reason=only the leader can", "--yes")
		c.await("the leader's figures at another node", func() bool {
			var s ops.Status
			return c.call(n, http.MethodGet, "/api/v1/status", nil, &s) == nil && s.Limit > 0 && s.Role != "leader"
		})
	}
	f(worker, 0, []string{"only the leader can", "a stream"}, "audit")
	f(worker, 0, nil, "payments")
	f(worker, 0, nil, "backup", "--out", filepath.Join(t.TempDir(), "backup"))
	if log, _ := os.ReadFile(leader.Log); !strings.Contains(string(log), fmt.Sprintf("through node %d", c.number(worker))) {
		t.Errorf("the leader's log does not say which node has forwarded:\n%s", leader.tail())
	}
	f(leader, 1, []string{"no node 99"}, "cluster", "promote", "99", "--reason=a slip", "--yes")

	for _, n := range others {
		n.Kill()
	}
	r := c.rig
	r.await("a node that has no leader", func() bool { return !r.answers(leader.ReadyURL()) }, leader.process)
	f(leader, exitNotNow, []string{"Payments are not getting through", "knows no leader", "failing (no-quorum)", "[+] member"}, "status") // said once
	r.await("a node that knows that nobody leads", func() bool {
		return strings.Contains(string(r.fetch("http://"+leader.Operator+"/cluster")), "This node knows no leader")
	}, leader.process)
	f(leader, exitNotNow, []string{"This node knows no leader, so it refuses payments. 2 of 3"}, "cluster", "status")
	missing := []string{"here is no quorum", " at " + others[0].Peer, " at " + others[1].Peer, "irst start 1 of the missing"}
	c.await("a worker that knows that nobody leads", func() bool {
		m, err := c.members(worker)
		return err == nil && len(m.Missing) == 2
	})
	f(worker, exitNotNow, missing, "status")
	f(worker, exitNotNow, missing, "audit")
	c.await("an answer from the node's own journal, marked as such", func() bool {
		out, err := exec.Command(programs.Bank, "audit", "--operator", "http://"+leader.Operator,
			"--operator-token-file", c.demo.Path(c.demo.Operator.TokenFile)).CombinedOutput()
		return err == nil && strings.Contains(string(out), "a stream") && strings.Contains(string(out), "may be out of date: there is no quorum")
	})
	listed := &testNode{Node: &harness.Node{Operator: others[0].Operator + ",http://" + leader.Operator}}
	f(listed, exitNotNow, append(missing, "there is no leader at the moment"), "cluster", "lead", "--reason=in vain", "--yes")
}
