//go:build slow

package system

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/internal/banktest"
)

func TestDrain_WaitSucceedsOnlyIfTheQuorumCanSpareTheNode(t *testing.T) {
	t.Parallel()
	banktest.Simulate(t, func(m banktest.Machine) {
		c := prepareCluster(m, 2)
		founders := c.addFounders()
		c.open(founders...)
		leader := c.leader()
		followers := slices.DeleteFunc(slices.Clone(founders), func(n *testNode) bool { return n == leader })
		first := c.number(followers[0])
		second := c.number(followers[1])
		order := func(at *testNode, code int, verb string, node uint32, words ...string) string {
			t.Helper()
			return c.operatesAt(at, code, strings.Fields(fmt.Sprintf("node %s %d --reason repair --yes", verb, node)), words...)
		}
		order(leader, 0, "drain --wait 10s", first, "Done.")
		followers[0].Stop(t)
		order(leader, 75, "drain --wait 1500ms", second, "only 1 of 3 coordinators can commit", "--force") // the first still counts as up
		time.Sleep(5 * time.Second)
		order(followers[1], 75, "drain --wait 10s", second, "only 1 of 3 coordinators can commit")
		order(leader, 0, "drain --wait 10s --force", second, "Warning: payments stop if you stop node", "Done.")
		order(leader, 0, "drain --wait 10s", first, "Done.")

		c.launch(followers[0])
		said := order(leader, 0, "drain --wait 1m", second, "Done.")
		if strings.Contains(said, "Warning") {
			t.Errorf("the quorum is back, but the command still warns:\n%s", said)
		}
	})
}

func TestDrain_WaitNoticesACoordinatorThatHasJustFailed(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name  string
		kills bool
		wait  string
		code  int
		says  string
	}{
		{"killed", true, "10s", 75, "only 1 of 3 coordinators can commit"},
		{"killed, short wait", true, "200ms", 75, "only 1 of 3 coordinators can commit"},
		{"healthy, short wait", false, "200ms", 0, "Done."},
	} {
		t.Run(tc.name, func(t *testing.T) {
			banktest.Simulate(t, func(m banktest.Machine) {
				c := prepareCluster(m, 2)
				founders := c.addFounders()
				c.open(founders...)
				leader := c.leader()
				followers := slices.DeleteFunc(slices.Clone(founders), func(n *testNode) bool { return n == leader })
				drain := strings.Fields(fmt.Sprintf("node drain %d --reason repair --yes --wait", c.number(followers[0])))
				c.operatesAt(leader, 0, append(drain, "10s"), "Done.")
				if tc.kills {
					followers[1].Kill()
				}
				c.operatesAt(leader, tc.code, append(drain, tc.wait), tc.says)
			})
		})
	}
}
