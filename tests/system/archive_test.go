//go:build system

package system

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"netbank/bench/ports"
	"netbank/frontend/ops"
)

func TestArchive(t *testing.T) {
	c := prepareCluster(t, 2)
	dir, key := filepath.Join(c.Dev.DataDir, "shared"), filepath.Join(c.Dev.DataDir, "kek")
	c.OpenGateway()
	c.open(c.addFounders("--drain-notice=0s", "--archive", dir)...)
	mandate, _ := c.link("archive")
	var paid []string
	pay := func() {
		paid = append(paid, c.mustEnd(transfer{parent: mandate, key: fmt.Sprint("archive-", len(paid)), minor: 1}, "").PaymentID)
	}
	status := func(n *testNode) (s ops.Status) {
		_ = c.call(n, http.MethodGet, "/api/v1/status", nil, &s)
		return s
	}
	says := func(n *testNode, text string) {
		c.Await(n.Name+" to say: "+text, func() bool { return strings.Contains(fmt.Sprint(status(n).Advice, status(n).Cluster), text) })
	}
	// whole waits until every node says that the archive has all payments, and checks that.
	whole := func(t *testing.T) {
		now := time.Now()
		for _, n := range c.nodes {
			c.Await("the archive", func() bool { a := status(n).Archive; return a != nil && a.Problem == "" && a.Reaches.After(now) })
		}
		if said := c.Command(0, "archive", "verify", dir, "--kek-file", key); !strings.Contains(said, "A restore would reach") {
			t.Errorf("verify says %s", said)
		}
		c.Await("every payment's event, once", func() bool {
			var settled []string
			for line := range strings.Lines(c.Command(0, "events", "--from", dir, "--kek-file", key)) {
				if _, id, ok := strings.Cut(line, `"payment.settled","payment":"`); ok {
					settled = append(settled, id[:len(paid[0])])
				}
			}
			return fmt.Sprint(settled) == fmt.Sprint(paid)
		})
	}

	t.Run("a new leader goes on", func(t *testing.T) {
		pay()
		whole(t)
		pay()
		leader := c.leader()
		leader.Kill()
		c.launch(leader)
		c.awaitReady(leader)
		pay()
		whole(t)
	})

	t.Run("no payment fails while it is cut off", func(t *testing.T) {
		must(t, os.Rename(dir, dir+".away"))
		for until := time.Now().Add(time.Duration(times(t, "NETBANK_ARCHIVE_AWAY_SECONDS", 1)) * time.Second); time.Now().Before(until); {
			pay()
		}
		for _, n := range c.nodes {
			says(n, "mount the archive's storage")
		}
		c.Command(1, "archive", "status", "--operator", "http://"+c.nodes[0].Operator, "--operator-token-file", c.Dev.OperatorTokenFile())
		if metrics := string(c.Send(http.MethodGet, "http://"+c.leader().Operator+"/metrics", "")); !strings.Contains(metrics, "netbank_archive_failing 1") {
			t.Error("the metrics do not show it")
		}
		must(t, os.Rename(dir+".away", dir))
		whole(t)
	})

	t.Run("the status names a coordinator that does not share it", func(t *testing.T) {
		apart := c.invite("apart", ops.RoleCoordinator, 1, ports.ForTest(t, 4).Addrs, "--archive", t.TempDir())
		c.launch(apart)
		c.awaitReady(apart)
		says(c.leader(), "is not shared")
	})
}
