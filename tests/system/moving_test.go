//go:build !race && slow

package system

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/internal/banktest"
	"netbank/session"
)

// restartWait allows for the replay of a large import.
const restartWait = 5 * time.Minute

// NETBANK_MANDATES sets the size of the file. With -tags system and -v, the test logs the time of the import, the
// coordinators' memory, and how long each takes to restart.
func TestMovingInAndOut(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		size := max(times(t, "NETBANK_MANDATES", 600), 600)
		c := prepareCluster(t, 5)
		c.OpenGateway()
		c.open(c.addFounders()...)
		at := c.works("worker")
		tokens := c.addOperators(at, "ann", "bob")
		as := func(name string, code int, command string, words ...string) string {
			t.Helper()
			return c.OperateAt(at.Operator, tokens[name], code, strings.Fields(command), words...)
		}
		approve := func(said string, words ...string) {
			t.Helper()
			as("bob", 0, regexp.MustCompile(`approvals approve \d+`).FindString(said)+" --reason checked --yes", words...)
		}
		who := c.Demo.Customers[0]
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
		c.awaitForwarding("approvals", "--operator", "http://"+at.Operator, "--operator-token-file", tokens["ann"])
		as("ann", 0, "mandates show "+first, "XY0; the consent was given elsewhere")
		if texts, _ := c.Gateway.Texts(who.Phone); len(texts) > 0 {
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
	})
}

// restartCoordinators kills and starts each coordinator in turn, and logs its memory and the time until it is ready.
func (c *testCluster) restartCoordinators() {
	c.T.Helper()
	for _, n := range c.nodes {
		if n.IsWorker() {
			continue
		}
		before := c.memoryOf(n)
		n.Kill()
		began := time.Now()
		c.launch(n)
		if err := c.Client("").Await(c.T.Context(), n.ReadyURL(), restartWait, c.T.Context().Err); err != nil {
			c.T.Fatal(err, n.Tail())
		}
		took := time.Since(began).Round(10 * time.Millisecond)
		c.T.Logf("%s: resident %s; ready %v after a kill, with %s", n.Name, before, took, c.memoryOf(n))
	}
	c.awaitReady(c.nodes...)
	c.leader()
}

func (c *testCluster) memoryOf(n *testNode) string {
	if n.PID == 0 {
		return "? MB"
	}
	now, peak := memory(c.T, n.process)
	return fmt.Sprintf("%d MB (peak %d MB)", now/1e6, peak/1e6)
}

// movingFiles returns new customers, and ten agreements for each of them after one for customer 1, who has the account.
func movingFiles(t testing.TB, size int, account string) (string, string) {
	hash, err := session.HashPassword("six-herons-by-the-lake", session.Cheap)
	must(t, err)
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
