package system

import (
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/frontend/ops"
	"netbank/internal/banktest"
)

// standbyBank is three coordinators and the standby workers 4 and 5.
type standbyBank struct {
	*testCluster
	four, five *testNode
}

func withStandbys(t *testing.T, test func(standbyBank), flags ...string) {
	t.Parallel()
	banktest.Simulate(t, func(m banktest.Machine) {
		b := standbyBank{testCluster: prepareCluster(m, 2)}
		b.open(b.addFounders(append(flags, "--scale=standby")...)...)
		b.four, b.five = b.addStandby("four"), b.addStandby("five")
		test(b)
	})
}

func (b standbyBank) addStandby(name string, flags ...string) *testNode {
	n := b.invite(name, ops.RoleWorker, 1, b.T.Addrs(3), append(flags, "--standby", "--data-dir="+b.T.TempDir())...)
	b.launch(n)
	time.Sleep(2 * time.Second)
	return n
}

func (b standbyBank) says(code int, command string, words ...string) string {
	b.T.Helper()
	return b.operatesAt(b.leader(), code, strings.Fields(command), words...)
}

func (b standbyBank) change(command string, words ...string) {
	b.T.Helper()
	b.says(0, command+" --reason sale --yes", words...)
}

// ready checks which standby workers are ready after a time.
func (b standbyBank) ready(after time.Duration, want ...*testNode) {
	b.T.Helper()
	time.Sleep(after)
	for _, n := range []*testNode{b.four, b.five} {
		if got := b.Answers(n.ReadyURL()); got != slices.Contains(want, n) {
			b.T.Fatalf("%s is ready: %t\n%s", n.Name, got, n.Tail())
		}
	}
}

func TestStandby_ReadyOnlyWhileWanted(t *testing.T) {
	withStandbys(t, func(b standbyBank) {
		b.ready(0)
		if out := b.says(0, "cluster status", "standby"); strings.Count(out, "!") > strings.Count(out, "Less than a tenth") { // the host's disk may be that full
			b.T.Errorf("a warning about idle workers:\n%s", out)
		}
		b.says(64, "scale out 3 --reason sale --yes", "available standby workers is 2", "init --standby")

		time.AfterFunc(2*time.Second, func() { b.Answers("http://" + b.four.Customer + "/") })
		b.change("scale out 1 --for 1h", "serving customers: node 4", "done: 1 worker")
		b.ready(0, b.four)
		b.change("scale in --wait 0s")
		time.AfterFunc(2*time.Second, func() { b.Answers("http://" + b.four.Customer + "/") })
		b.change("scale out 1 --for 1h", "done: 1 worker") // before node 4 has become idle
		b.change("scale in", "done: 0 workers")
		b.ready(0)

		b.change("plan activate sign-in-storm --for 1h") // asks for four
		b.ready(time.Second, b.four, b.five)
		b.change("plan deactivate")
		b.ready(time.Second)

		time.AfterFunc(2*time.Second, func() { b.Answers("http://" + b.five.Customer + "/") })
		b.says(75, "scale out 2 --reason sale --yes", "not reached all of them") // node 4's earlier customer does not count
	})
}
