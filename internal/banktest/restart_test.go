package banktest

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/internal/exit"
)

func timesLogged(b *Bank, p *Process, text string) int {
	log, err := os.ReadFile(p.Output)
	must(b.T, err)
	return strings.Count(string(log), text)
}

func TestRestart_ARevocationIsLoggedOnce(t *testing.T) {
	Run(t, func(b *Bank) {
		crash := func() {
			b.Node.Kill()
			b.Start()
		}
		for i, restart := range []func(){b.Restart, crash, b.Restart} {
			_, err := b.Partner.Revoke(b.Link(b.Customer(i), fmt.Sprint(i)))
			must(b.T, err)
			time.Sleep(time.Second)
			restart()
			if got := timesLogged(b, b.Node, "a mandate was revoked"); got != i+1 {
				b.T.Errorf("%d revocations have %d lines", i+1, got)
			}
		}
	})
}

// movableNode is a coordinator that can be started with any directory and address.
type movableNode struct {
	*Process
	bank                *Bank
	dir, peer, operator string
}

func startAt(b *Bank, dir, peer string, flags ...string) *movableNode {
	addrs := b.T.Addrs(3)
	dev := b.Dev
	dev.BehindAddr = addrs[0]
	dev.PartnerAddr = addrs[1]
	dev.OperatorAddr = addrs[2]
	args := append(dev.BankArgs(), "--data-dir="+b.Demo.Path(dir), "--peer-addr="+peer)
	return &movableNode{b.T.Start(b.LogFile(dir), append(args, flags...)...), b, dir, peer, dev.OperatorAddr}
}

func (n *movableNode) awaitReady() {
	n.bank.T.Helper()
	n.bank.Await(n.dir, func() bool { return n.bank.Answers("http://" + n.operator + "/readyz") }, n.Process)
	time.Sleep(3 * time.Second) // until all nodes have stored the members
}

// says wants one text in the output of a command, and not another.
func (n *movableNode) says(command, want, not string) {
	n.bank.T.Helper()
	said, _ := n.bank.T.Netbank(append(strings.Fields(command), "--operator=http://"+n.operator, "--operator-token-file="+n.bank.Dev.OperatorTokenFile())...)
	if !strings.Contains(said, want) || strings.Contains(said, not) {
		n.bank.T.Errorf("%s must say %q, and not %q:\n%s", command, want, not, said)
	}
}

// withThirdStopped runs a test on three coordinators, the third of which is stopped and has a copy in the directory "copy".
func withThirdStopped(t *testing.T, test func(b *Bank, nodes []*movableNode)) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 1)
		b.StartCore()
		peers := m.Addrs(3)
		var nodes []*movableNode
		for i, peer := range peers {
			nodes = append(nodes, startAt(b, fmt.Sprint("node", i+1), peer, "--bootstrap-expect=3", "--join="+strings.Join(peers, ",")))
		}
		nodes[2].awaitReady()
		nodes[2].Stop(m)
		nodes[0].awaitReady()
		must(m, os.CopyFS(b.Demo.Path("copy"), os.DirFS(b.Demo.Path("node3"))))
		test(b, nodes)
	})
}

func TestRestart_ACopyIsRefusedWhileTheOriginalAnswers(t *testing.T) {
	withThirdStopped(t, func(b *Bank, nodes []*movableNode) {
		startAt(b, "node3", nodes[2].peer).awaitReady()
		copied := startAt(b, "copy", b.T.Addrs(1)[0])
		if code := copied.Exit(b.T, 5*time.Second); code != exit.CodeUsage || timesLogged(b, copied.Process, "node 3 already runs at "+nodes[2].peer) == 0 {
			b.T.Errorf("the copy ended with %d\n%s", code, copied.Tail())
		}
		nodes[0].says("cluster status", nodes[2].peer, copied.peer)
	})
}

func TestRestart_ANodeThatMovedGetsItsAddress_AndKeepsItAgainstItsOldDirectory(t *testing.T) {
	withThirdStopped(t, func(b *Bank, nodes []*movableNode) {
		moved := startAt(b, "node3", b.T.Addrs(1)[0])
		moved.awaitReady()
		nodes[0].says("cluster status", moved.peer, nodes[2].peer)
		old := startAt(b, "copy", b.T.Addrs(1)[0])
		b.Await("the refusal", func() bool { return timesLogged(b, old.Process, "stop this copy") > 0 })
		nodes[0].says("cluster status", moved.peer, old.peer)
	})
}

func TestRestart_AnotherNameForTheSameAddressIsNoCopy(t *testing.T) {
	withThirdStopped(t, func(b *Bank, nodes []*movableNode) {
		name := strings.Replace(nodes[2].peer, "127.0.0.1", "localhost", 1)
		startAt(b, "node3", nodes[2].peer, "--peer-advertise="+name).awaitReady()
		nodes[0].says("cluster status", name, nodes[2].peer)
	})
}

func TestRestart_ARemovedCoordinatorSaysSo(t *testing.T) {
	withThirdStopped(t, func(b *Bank, nodes []*movableNode) {
		b.OperateAt(nodes[0].operator, b.Dev.OperatorTokenFile(), 0, []string{"cluster", "remove", "3", "--reason=replaced", "--yes"})
		time.Sleep(time.Second)
		nodes[0].Kill() // one coordinator is enough to tell it
		removed := startAt(b, "node3", nodes[2].peer)
		time.Sleep(10 * time.Second)
		removed.says("status", "[node-removed]", "Start node")
		removed.says("cluster status", "because it was removed", "missing")
		removed.says("cluster lead --reason=test --yes", "no longer a member", "missing")
		if timesLogged(b, removed.Process, "because it was removed") != 1 {
			b.T.Error(removed.Tail())
		}
	})
}

func TestStatus_CountsThePaymentsOfANodesFirstMoment(t *testing.T) {
	t.Parallel()
	Run(t, func(b *Bank) {
		f := func(customer int, key string) {
			b.Pay(b.Customer(customer), key, flow.ToldSettled)
			time.Sleep(2 * time.Second)
			b.Operate(0, []string{"status"}, " 1 offered, 1 settled")
		}
		f(0, "new")
		b.Restart()
		f(1, "restarted")
		b.Node.Kill()
		b.Start()
		f(2, "crashed")
	})
}
