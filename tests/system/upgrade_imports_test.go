//go:build system

package system

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"netbank/tests/programs"
)

func TestUpgrade_AnImportIsApprovedAsAWholeUntilTheLastCoordinator(t *testing.T) {
	u := newUpgrade(t, "0.4.0")
	_, others, _ := u.roles()
	leader := others[0]
	u.restart(programs.Bank, leader)
	u.awaitReady(leader)
	u.handOver(leader)
	tokens := u.addOperators(leader, "ann", "bob")
	as := func(name string, code int, command string, words ...string) string {
		t.Helper()
		return u.OperateAt(leader.Operator, tokens[name], code, strings.Fields(command+" --reason test"), words...)
	}
	importing := func(n int) string {
		const line = `{"id":9001,"username":"lin","password":"six-herons-by-the-lake","phone":"+861390000000%d","accounts":[{"number":"77%[1]d","currency":"CNY"}]}`
		return "customers import " + u.File("customers", fmt.Sprintf(line, n))
	}
	as("ann", 0, importing(0))
	as("ann", 0, "approvals on --imports --yes")
	for n := 1; n <= 2; n++ {
		said := as("ann", 75, importing(n), "the whole line waits")
		as("bob", 0, regexp.MustCompile(`approvals approve \d+`).FindString(said)+" --yes")
		as("ann", 0, importing(n), "phones replaced: 1")
	}
}
