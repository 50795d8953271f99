//go:build system

package system

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/ops"
	"netbank/session"
)

// restartWait allows for the replay of a large import.
const restartWait = 5 * time.Minute

// NETBANK_MANDATES sets the size of the file. With -v, the test logs the time of the import, the coordinators' memory, and
// how long each takes to restart.
func TestMovingInAndOut(t *testing.T) {
	t.Parallel()
	size := max(times(t, "NETBANK_MANDATES", 600), 600)
	c := prepareCluster(t, 5)
	inbox := c.openGateway()
	c.open(c.addFounders()...)
	at, tokens := c.works("worker"), map[string]string{}
	for _, name := range []string{"ann", "bob"} {
		var added ops.Change
		if err := c.call(at, http.MethodPost, "/api/v1/operators", ops.OperatorRequest{Name: name, Role: "operator", Reason: "test"}, &added); err != nil {
			t.Fatal(err)
		}
		tokens[name] = c.saved(added.Token)
	}
	as := func(name string, code int, command string, words ...string) string {
		t.Helper()
		said := c.command(code, append(strings.Fields(command), "--operator", "http://"+at.Operator, "--operator-token-file", tokens[name])...)
		for _, word := range words {
			if !strings.Contains(said, word) {
				t.Fatalf("netbank %s does not say %q:\n%s", command, word, said[max(len(said)-2000, 0):])
			}
		}
		return said
	}
	approve := func(said string, words ...string) {
		t.Helper()
		as("bob", 0, regexp.MustCompile(`approvals approve \d+`).FindString(said)+" --reason checked --yes", words...)
	}
	who := c.demo.Customers[0]
	customers, agreements := movingFiles(t, size, who.Accounts[0])
	as("ann", 0, "customers import "+c.saved(customers))
	as("ann", 0, "approvals on --reason test --yes")
	imports, first := "mandates import --reason moving "+c.saved(agreements), journal.ImportedID("XY0").String()

	asked := as("ann", 75, imports, "nothing is imported yet")
	approve(asked, regexp.MustCompile(`digest \w+`).FindString(asked))
	began := time.Now()
	as("ann", 0, imports, fmt.Sprint("imported ", size, "\n"), "XY0,2,"+first+",in-force")
	t.Logf("%d mandates were imported in %v", size, time.Since(began))
	c.restartCoordinators()
	as("ann", 0, "mandates show "+first, "XY0; the consent was given elsewhere")
	if texts, _ := inbox(who.Phone); len(texts) > 0 {
		t.Errorf("the customer is told %q", texts)
	}
	paid := c.mustEnd(transfer{parent: first, key: "first", minor: 100_00}, "")
	c.mustEnd(transfer{parent: first, key: "above", minor: 200_01}, "single-limit")

	approve(as("ann", 0, "customers remove --reason closed --yes "+who.Username, "Revoked: mandate "+first), "for 120 days")
	c.mustEnd(transfer{parent: first, key: "late", minor: 1_00}, "mandate-not-in-force")
	c.mustEnd(transfer{parent: paid.PaymentID, key: "refund", minor: 100_00, refund: true}, "")
	nightly := c.saved(fmt.Sprintf("id,username,password,phone\n1,%s,six-herons-by-the-lake,+8613800001234\n", who.Username))
	as("ann", 1, "customers import "+nightly, "customer 1 was removed")
	as("ann", 0, "customers readmit --id 1 --reason returns --yes")
	as("ann", 0, "customers import "+nightly)
	as("ann", 0, imports, fmt.Sprintf("imported 0, already in force %d, ended and not revived 1", size-1), first+",ended")
	as("ann", 75, "mandates import --reason moving "+c.saved(strings.Replace(agreements, "XY1,", "XZ1,", 1)), "nothing is imported yet")
}

// restartCoordinators kills and starts each coordinator in turn, and logs its memory and the time until it is ready.
func (c *testCluster) restartCoordinators() {
	c.t.Helper()
	for _, n := range c.nodes {
		if n.IsWorker() {
			continue
		}
		before, peak := n.memory(c.t)
		n.Signal(syscall.SIGKILL)
		n.exit(c.t, endWait)
		began := time.Now()
		c.launch(n)
		if err := n.Await(c.t.Context(), n.ReadyURL(), restartWait); err != nil {
			c.t.Fatal(err)
		}
		took := time.Since(began).Round(10 * time.Millisecond)
		after, peakAfter := n.memory(c.t)
		c.t.Logf("%s: resident %d MB (peak %d MB); ready %v after a kill, with %d MB (peak %d MB)",
			n.Name, before/1e6, peak/1e6, took, after/1e6, peakAfter/1e6)
	}
	c.awaitReady(c.nodes...)
	c.leader()
}

// movingFiles returns new customers, and ten agreements for each of them after one for customer 1, who has the account.
func movingFiles(t *testing.T, size int, account string) (string, string) {
	hash, err := session.HashPassword("six-herons-by-the-lake", session.Cheap)
	if err != nil {
		t.Fatal(err)
	}
	var customers, agreements strings.Builder
	customers.WriteString("id,username,passwordHash,phone,account,currency\n")
	agreements.WriteString("customer,account,agreement,partner,creditorAccount,creditorName,currency,debitMax,dayLimit,validTo\n")
	id, last := 1, time.Now().AddDate(1, 0, 0).Format(time.DateOnly)
	for i := range size {
		if i%10 == 1 {
			id, account = 1000+i, fmt.Sprintf("6217%015d", i)
			fmt.Fprintf(&customers, "%d,moved%[1]d,%q,+8613900001234,%s,CNY\n", id, hash, account)
		}
		fmt.Fprintf(&agreements, "%d,%s,XY%d,2,%s,System Shop,CNY,200.00,500.00,%s\n", id, account, i, payeeAccount, last)
	}
	return customers.String(), agreements.String()
}
