//go:build slow

package system

import (
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/internal/exit"
)

func TestJoinByKey_AWorkerKeepsItsNumberUntilItIsRemoved(t *testing.T) {
	withKeyCluster(t, func(c keyCluster) {
		if !strings.Contains(c.read(c.coordinator.Log), `"by_key":true`) {
			c.T.Error("the coordinator has not logged the join")
		}
		c.coordinator.Kill()
		time.Sleep(time.Minute)
		c.start(c.coordinator)
		c.awaitReady(c.worker)
		c.worker.Kill()
		c.wantWorkerStartsAs(2)
		c.change("can come back", "cluster", "remove", "2")
		c.wantExit(c.worker, exit.CodeRejoin, "no longer a member")
		c.wantWorkerStartsAs(3)
	})
}

func TestJoinByKey_AWorkerComesBackAfterARestore(t *testing.T) {
	archive := t.TempDir()
	withKeyCluster(t, func(c keyCluster) {
		time.Sleep(10 * time.Second)
		c.coordinator.Kill()
		c.coordinator.Dir += ".restored"
		c.Command(0, "restore", "--from", archive, "--data-dir", c.coordinator.Dir, "--kek-file", c.Demo.Path("kek"), "--yes")
		c.start(c.coordinator)
		c.wantExit(c.worker, exit.CodeRejoin, "no longer a member")
		if got := c.start(c.worker); got <= 1000 {
			c.T.Errorf("the worker is node %d, which the old cluster may have had", got)
		}
	}, "--archive", archive)
}

func TestJoinByKey_PodsDoNotUseUpTheTokens(t *testing.T) {
	withKeyCluster(t, func(c keyCluster) {
		c.joinAndCrash(journal.DefaultLimits().Tokens)
		c.change("", "cluster", "token", "--role=coordinator", "--out=-")
	})
}
