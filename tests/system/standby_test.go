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
