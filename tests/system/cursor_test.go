package system

import (
	"testing"

	"netbank/internal/banktest"
)

func TestEveryNodeRefusesAForeignCursor(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		c := prepareCluster(t, 1)
		c.open(c.addFounders()...)
		c.works("worker")
		for _, n := range c.nodes {
			c.OperateAt(n.Operator, c.Dev.OperatorTokenFile(), 64, []string{"events", "--after", "0-90000-1"}, "never had the cursor")
		}
	})
}
