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
		order := func(at *testNode, code int, verb string, node uint32, words ...string) {
			t.Helper()
			c.operatesAt(at, code, strings.Fields(fmt.Sprintf("node %s %d --reason repair --yes", verb, node)), words...)
		}
		order(leader, 0, "drain --wait 10s", first, "Done.")
		followers[0].Stop(t)
		order(leader, 75, "drain --wait 1500ms", second, "only 1 of 3 coordinators can commit", "--force") // the first still counts as up
		time.Sleep(5 * time.Second)
		order(followers[1], 75, "drain --wait 10s", second, "only 1 of 3 coordinators can commit")
		order(leader, 0, "drain --wait 10s --force", second, "Warning: payments stop if you stop node", "Done.")
		order(leader, 0, "drain --wait 10s", first, "Done.")

		c.launch(followers[0])
		order(leader, 0, "drain --wait 1m", second, "Done.")
	})
}
