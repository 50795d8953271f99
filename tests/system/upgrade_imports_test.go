//go:build system

package system

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"netbank/frontend/ops"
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

func TestUpgrade_AnApprovalOfAnImportHoldsUntilItsFieldChanges(t *testing.T) {
	u := newUpgrade(t, "0.5.0")
	leader, others, worker := u.roles()
	tokens := u.addOperators(leader, "ann", "bob")
	as := func(name string, code int, command string, words ...string) string {
		t.Helper()
		return u.OperateAt(leader.Operator, tokens[name], code, strings.Fields(command+" --reason test"), words...)
	}
	importing := func(id, tier int) string {
		const line = `{"id":%d,"username":"lin%[1]d","password":"six-herons-by-the-lake","phone":"+8613900000001","tier":%d}`
		return "customers import " + u.File("customers", fmt.Sprintf(line, id, tier))
	}
	as("ann", 0, "approvals on --imports --yes")
	for id := 9001; id <= 9002; id++ {
		as("ann", 0, importing(id, 1))
		said := as("ann", 75, importing(id, 0))
		as("bob", 0, regexp.MustCompile(`approvals approve \d+`).FindString(said)+" --yes")
	}
	for _, n := range append(others, worker, leader) {
		u.restart(programs.Bank, n)
		u.awaitReady(n)
	}
	u.Await("the new version", func() bool {
		rule := ops.ApprovalRuleRequest{Reason: "test", NewRecords: true}
		return u.call(u.leader(), http.MethodPost, "/api/v1/approvals/on", rule, new(ops.Change)) == nil
	})
	leader = u.leader()
	u.OperateAt(leader.Operator, tokens["ann"], 0, []string{"approvals", "list"}, "still to be used")
	as("ann", 0, importing(9001, 0), "tier 1 to 0")
	as("ann", 0, importing(9002, 2))
	as("ann", 75, importing(9002, 0), "tier 2 to 0")
}
