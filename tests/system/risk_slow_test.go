//go:build slow

package system

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"netbank/internal/banktest"
)

func TestFailedRiskChecksCountOverAllNodes(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		c := prepareCluster(t, 3)
		c.open(c.addFounders("--risk-url", c.Serve(http.NotFoundHandler()))...)
		for i, n := range c.nodes { // no node sees more than one
			who, h := c.Demo.Customers[i], c.hand(n.Customer)
			to, form := h.toCode(c.order(fmt.Sprint("unchecked-", i), nil).Link, who)
			h.goOn(http.MethodPost, to, typed(form, codeOf(t, who, 0)))
		}
		time.Sleep(3 * time.Second)
		for _, n := range c.nodes {
			c.OperateAt(n.Operator, c.Dev.OperatorTokenFile(), 1, []string{"status", "--check"}, "risk-failing", "3 of 3 checks")
		}
	})
}
