//go:build !race && slow

package system

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"netbank/frontend/ops"
	"netbank/internal/banktest"
	"netbank/internal/lab/harness"
)

// The operator's commands at a real cluster, and at what is left of it when the majority is gone.
func TestOperatorCommandsAtAClusterWithAndWithoutALeader(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		c := newCluster(t, 2)
		f := func(n *testNode, code int, words []string, args ...string) {
			t.Helper()
			c.operatesAt(n, code, args, words...)
		}
		leader := c.leader()
		var others []*testNode
		for _, n := range c.nodes {
			if n != leader {
				others = append(others, n)
			}
		}
		c.Await("answers of all to a leader that is new", func() bool {
			m, err := c.members(leader)
			return err == nil && m.VotersUp == 3
		})
		f(leader, 0, []string{"3 of 3 coordinators answer", others[0].Peer}, "cluster", "status")
		f(leader, 0, []string{"Payments are getting through", "3 of 3"}, "status")
		f(leader, 0, []string{"hands the leadership", "Nothing was changed"}, "cluster", "lead", "--reason=a try", "--dry-run")
		worker, partners := c.works("worker"), filepath.Join(t.TempDir(), "partners.ndjson")
		must(t, os.WriteFile(partners, []byte(`{"id":77,"name":"Shop","fingerprints":["`+strings.Repeat("7", 64)+`"]}`), 0o600))
		for _, n := range []*testNode{others[0], worker} {
			c.Await("the leader's view at another node", func() bool {
				m, err := c.members(n)
				return err == nil && m.VotersUp == 3 && m.Self != m.Leader
			})
			f(n, 0, []string{"Done"}, "node", "undrain", "1", "--reason=through "+n.Operator, "--yes")
			f(n, 0, []string{"imported 1"}, "partners", "import", partners, "--reason=a stream")
			f(n, 0, []string{"Done"}, "cluster", "token", "--role=worker", "--out", filepath.Join(t.TempDir(), "token"), "--reason=only the leader can", "--yes")
			c.Await("the leader's figures at another node", func() bool {
				var s ops.Status
				return c.call(n, http.MethodGet, "/api/v1/status", nil, &s) == nil && s.Limit > 0 && s.Role != "leader"
			})
		}
		f(worker, 0, []string{"only the leader can", "a stream"}, "audit")
		f(worker, 0, nil, "payments")
		f(worker, 0, nil, "backup", "--out", filepath.Join(t.TempDir(), "backup"))
		if log, _ := os.ReadFile(leader.Log); !strings.Contains(string(log), fmt.Sprintf("through node %d", c.number(worker))) {
			t.Errorf("the leader's log does not say which node has forwarded:\n%s", leader.Tail())
		}
		f(leader, 1, []string{"no node 99"}, "cluster", "promote", "99", "--reason=a slip", "--yes")

		for _, n := range others {
			n.Kill()
		}
		r := c.rig
		r.Await("a node that has no leader", func() bool { return !r.Answers(leader.ReadyURL()) }, leader.process)
		f(leader, exitNotNow, []string{"Payments are not getting through", "knows no leader", "failing (no-quorum)", "[+] member"}, "status") // said once
		r.Await("a node that knows that nobody leads", func() bool {
			return strings.Contains(string(r.fetch("http://"+leader.Operator+"/cluster")), "This node knows no leader")
		}, leader.process)
		f(leader, exitNotNow, []string{"This node knows no leader, so it refuses payments. 2 of 3"}, "cluster", "status")
		missing := []string{"here is no quorum", " at " + others[0].Peer, " at " + others[1].Peer, "irst start 1 of the missing"}
		c.Await("a worker that knows that nobody leads", func() bool {
			m, err := c.members(worker)
			return err == nil && len(m.Missing) == 2
		})
		f(worker, exitNotNow, missing, "status")
		f(worker, exitNotNow, missing, "audit")
		c.Await("an answer from the node's own journal, marked as such", func() bool {
			out, code := t.Netbank("audit", "--operator", "http://"+leader.Operator, "--operator-token-file", c.Dev.OperatorTokenFile())
			return code == 0 && strings.Contains(out, "a stream") && strings.Contains(out, "may be out of date: there is no quorum")
		})
		listed := &testNode{Node: &harness.Node{Operator: others[0].Operator + ",http://" + leader.Operator}}
		f(listed, exitNotNow, append(missing, "there is no leader at the moment"), "cluster", "lead", "--reason=in vain", "--yes")
	})
}
