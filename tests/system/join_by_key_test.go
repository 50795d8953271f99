package system

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"netbank/cluster/kek"
	"netbank/cluster/peer"
	"netbank/frontend/ops"
	"netbank/internal/banktest"
	"netbank/internal/exit"
	"netbank/internal/lab/harness"
)

// keyCluster is one coordinator, and a worker with a data directory that has joined it by key.
type keyCluster struct {
	*testCluster
	coordinator, worker *testNode
}

// withKeyCluster runs in virtual time. It starts the worker first, which must wait for its cluster.
func withKeyCluster(t *testing.T, test func(keyCluster), flags ...string) {
	t.Parallel()
	banktest.Simulate(t, func(m banktest.Machine) {
		c := keyCluster{testCluster: prepareNodes(m, 1)}
		c.coordinator = c.add("coordinator", m.Addrs(4), append(flags, "--join-by-key")...)
		c.worker = c.newWorker("worker")
		c.StartCore()
		c.launch(c.worker)
		time.Sleep(time.Minute)
		c.start(c.coordinator)
		c.awaitReady(c.worker)
		test(c)
	})
}

func (c keyCluster) newWorker(name string, more ...string) *testNode {
	args := append([]string{"--role=worker", "--join-by-key", "--join", c.coordinator.Peer}, more...)
	return &testNode{Node: harness.NewNode(c.Dev.DataDir, name, ops.RoleWorker, c.T.Addrs(3)...), args: args}
}

// start returns the node's number once it is ready.
func (c keyCluster) start(n *testNode) uint32 {
	c.T.Helper()
	c.launch(n)
	c.awaitReady(n)
	return c.number(n)
}

func (c keyCluster) wantWorkerStartsAs(want uint32) {
	c.T.Helper()
	if got := c.start(c.worker); got != want {
		c.T.Fatalf("the worker is node %d, want %d", got, want)
	}
}

func (c keyCluster) wantExit(n *testNode, code int, words string) {
	c.T.Helper()
	if got := n.Exit(c.T, time.Minute); got != code || !strings.Contains(n.Tail(), words) {
		c.T.Fatalf("exit code %d, want %d and %q\n%s", got, code, words, n.Tail())
	}
}

func (c keyCluster) change(words string, args ...string) {
	c.T.Helper()
	c.operatesAt(c.coordinator, 0, append(args, "--reason=test", "--yes"), words)
}

func (c keyCluster) read(path string) string {
	text, err := os.ReadFile(path)
	must(c.T, err)
	return string(text)
}

func TestJoinByKey_AWorkerComesBackAfterItsCertificateHasExpired(t *testing.T) {
	withKeyCluster(t, func(c keyCluster) {
		c.worker.Stop(c.T)
		c.coordinator.Stop(c.T)
		c.Core.Stop(c.T)
		time.Sleep(31 * 24 * time.Hour)
		c.StartCore()
		c.start(c.coordinator)
		c.wantWorkerStartsAs(3)
	})
}

func TestJoinByKey_AWorkerComesBackAfterAMissedRotation(t *testing.T) {
	withKeyCluster(t, func(c keyCluster) {
		c.worker.Kill()
		c.change("", "cluster", "remove", "2")
		c.change("", "cluster", "rotate-authority")
		c.Await("the rotation", func() bool { return strings.Contains(c.read(c.coordinator.Log), "has been rotated") })
		c.coordinator.Stop(c.T) // so the worker starts with its old identity
		c.launch(c.worker)
		time.Sleep(time.Second)
		c.start(c.coordinator)
		c.wantExit(c.worker, exit.CodeRejoin, "no longer a member")
		c.wantWorkerStartsAs(3)
	})
}

func TestJoinByKey_ACoordinatorsDirectoryIsLeftAlone(t *testing.T) {
	withKeyCluster(t, func(c keyCluster) {
		c.coordinator.Stop(c.T)
		mistaken := c.newWorker("mistaken", "--data-dir", c.coordinator.Dir)
		c.launch(mistaken)
		c.wantExit(mistaken, exit.CodeUsage, "has the journal of node 1")
		c.start(c.coordinator)
	})
}

// joinAndCrash lets pods join, 64 at once. None lives to send a report.
func (c keyCluster) joinAndCrash(pods int) {
	key, err := kek.Load(c.Demo.Path("kek"))
	must(c.T, err)
	pod := peer.KeyJoiner{Cluster: "netbank", Addrs: []string{c.coordinator.Peer}, Key: key, Ephemeral: true, Network: c.T, Logger: slog.New(slog.DiscardHandler)}
	ctx, cancel := context.WithTimeout(c.T.Context(), time.Minute)
	defer cancel()
	var all errgroup.Group
	all.SetLimit(64)
	for range pods {
		all.Go(func() error {
			_, _, err := pod.Join(ctx)
			return err
		})
	}
	must(c.T, all.Wait())
	c.awaitMembers(2 + pods)
}

func (c keyCluster) awaitMembers(want int) {
	c.T.Helper()
	c.Await(fmt.Sprint(want, " members"), func() bool {
		m, _ := c.members(c.coordinator)
		return len(m.Nodes) == want
	})
}
