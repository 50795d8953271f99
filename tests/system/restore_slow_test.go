//go:build slow

package system

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/internal/banktest"
	"netbank/internal/exit"
)

func TestARestoreBringsBackEventsAndNotices(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		d := &archiving{expressRig: &expressRig{testCluster: prepareCluster(t, 2)}, archive: t.TempDir()}
		c := d.testCluster
		c.OpenGateway()
		c.open(c.addFounders("--archive", d.archive, "--archive-snapshot-every=1s", "--archive-snapshot-change=0")...) // snapshots after few debits
		files := func(pattern string) []string {
			all, _ := filepath.Glob(filepath.Join(d.archive, pattern))
			return slices.DeleteFunc(all, func(path string) bool { return strings.Contains(filepath.Base(path), ".") })
		}
		c.Await("a snapshot", func() bool { return len(files("0-*/snapshots/*")) > 0 })
		mandate, _ := c.link("restored")
		c.Gateway.Refusal.Store(http.StatusTooManyRequests)
		var debits []string
		for i := range 5 {
			debits = append(debits, c.mustEnd(transfer{parent: mandate, key: fmt.Sprint("notice-", i), minor: 1}, "").PaymentID)
		}
		twoMore := func(pattern string) int {
			want := len(files(pattern)) + 2
			c.Await(pattern, func() bool {
				c.mustEnd(transfer{parent: mandate, key: fmt.Sprint("later-", time.Now().UnixNano()), minor: 1}, "")
				return len(files(pattern)) >= want
			})
			return want - 1
		}
		later := twoMore("0-*/snapshots/*")
		twoMore("0-*/log/*/*") // so the log reaches that snapshot
		for _, n := range c.nodes {
			n.Kill()
		}
		// Two snapshots are left, with the waiting notices between them. The events are behind the log.
		snapshots, parts := files("0-*/snapshots/*"), files("0-*/events/*/*")
		parts, lost := parts[:len(parts)-2], parts[len(parts)-2:]
		for _, path := range slices.Concat(snapshots[1:later], snapshots[later+1:], lost) {
			must(t, os.Remove(path))
		}
		archived := []string{"events", "--from", d.archive, "--kek-file", d.Demo.Path("kek")}
		if said := c.Command(1, archived...); !strings.Contains(said, "last entries") {
			t.Errorf("the gap is not named:\n%s", said)
		}
		c.Gateway.Refusal.Store(0)
		d.restore("restored", "--archive", d.archive)
		c.Await("the notices", func() bool {
			return !slices.ContainsFunc(debits, func(id string) bool { return !c.Gateway.Has("debit-" + id) })
		})
		c.Await("the events of both generations", func() bool {
			return len(files("0-*/events/*/*")) > len(parts) && len(files("[1-9]*/events/*/*")) > 0
		})
		served := []string{"events", "--operator", "http://" + c.nodes[0].Operator, "--operator-token-file", c.Dev.OperatorTokenFile()}
		for _, args := range [][]string{archived, served} {
			var settled []string
			all := eventsIn(t, c.Command(0, args...))
			for _, e := range all {
				if e.Type == "payment.settled" && slices.Contains(debits, e.Payment) {
					settled = append(settled, e.Payment)
				}
			}
			if !slices.Equal(settled, debits) || !slices.ContainsFunc(all, func(e feedEvent) bool { return e.Type == "journal.restored" }) {
				t.Errorf("%v prints %+v", args, all)
			}
		}
	})
}

// The disks of a majority are lost. One coordinator is restored and started with the flags that it always had. Others join
// it, and a worker of the old cluster learns that it must join again.
func TestARestoredClusterGrowsAgainWithoutItsOldNodes(t *testing.T) {
	inProcess(t, func(t banktest.Machine) {
		c := newCluster(t, 40)
		worker, first := c.works("worker1"), c.leader()
		file := filepath.Join(t.TempDir(), "netbank.backup")
		c.Command(0, "backup", "--out", file, "--operator", "http://"+first.Operator, "--operator-token-file", c.Demo.Path(c.Demo.Operator.TokenFile))
		for _, n := range c.nodes {
			n.Kill()
		}
		first.Dir += "-restored"
		t.Log(c.Command(0, "restore", "--from", file, "--data-dir", first.Dir, "--yes"))
		c.launch(first)
		c.awaitReady(first)
		c.launch(worker)
		if code := worker.Exit(t, upWait); code != exit.CodeUsage || !strings.Contains(worker.Tail(), "no longer a member") {
			t.Errorf("a worker of the old cluster ended with %d\n%s", code, worker.Tail())
		}
		for _, n := range []*testNode{c.joins("second"), c.joins("third"), c.works("worker2")} {
			if number := c.number(n); number <= 1000 {
				t.Errorf("%s has number %d, as an old node may have", n.Name, number)
			}
		}
		if m, err := c.members(c.leader()); err != nil || len(m.Nodes) != 4 || m.Voters != 3 || !m.Well {
			t.Errorf("the cluster is %+v (%v)", m, err)
		}
	})
}
