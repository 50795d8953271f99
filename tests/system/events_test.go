//go:build system

package system

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/tests/programs"
)

type feedEvent struct {
	Cursor              journal.Cursor
	Type, Payment, Verb string
}

// eventsIn returns the whole lines of JSON in a command's output.
func eventsIn(t *testing.T, output string) (all []feedEvent) {
	t.Helper()
	for line := range strings.Lines(output) {
		var e feedEvent
		if !strings.HasPrefix(line, "{") || !strings.HasSuffix(line, "\n") {
			continue
		}
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		all = append(all, e)
	}
	return all
}

// busyGateway stands before the rig's gateway, and notes the ids of the messages that it lets through.
type busyGateway struct {
	busy  atomic.Bool
	taken sync.Map
}

func (r *rig) openBusyGateway() *busyGateway {
	g := new(busyGateway)
	behind, _ := url.Parse(r.dev.Gateway)
	proxy := httputil.NewSingleHostReverseProxy(behind)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if g.busy.Load() {
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		g.taken.Store(req.Header.Get("Idempotency-Key"), true)
		proxy.ServeHTTP(w, req)
	}))
	r.t.Cleanup(server.Close)
	r.dev.Gateway = server.URL
	return g
}

func TestEventsAndNotices(t *testing.T) {
	c := prepareCluster(t, 5)
	inbox, gateway := c.openGateway(), c.openBusyGateway()
	c.open(c.addFounders("--drain-notice=0s")...)
	founders := slices.Clone(c.nodes)
	mandate, _ := c.link("events", inbox)
	events := func(at string, more ...string) []string {
		return append([]string{"events", "--operator", at, "--operator-token-file", c.dev.OperatorTokenFile()}, more...)
	}
	var addresses []string
	for _, n := range founders {
		addresses = append(addresses, "http://"+n.Operator)
	}

	t.Run("a busy gateway and a restart lose no notice", func(t *testing.T) {
		gateway.busy.Store(true)
		var debit string
		want := []string{"in-force-" + mandate}
		for i := range 50 {
			debit = c.mustEnd(transfer{parent: mandate, key: fmt.Sprint("notice-", i), minor: 1}, "").PaymentID
			want = append(want, "debit-"+debit)
		}
		want = append(want, "refund-"+c.mustEnd(transfer{parent: debit, key: "back", minor: 1, refund: true}, "").PaymentID)
		for _, n := range founders {
			n.Signal(syscall.SIGTERM)
		}
		for _, n := range founders {
			n.exit(t, endWait)
		}
		gateway.busy.Store(false)
		for _, n := range founders {
			c.launch(n)
		}
		c.awaitReady(founders...)
		c.await("all notices", func() bool {
			return !slices.ContainsFunc(want, func(id string) bool { _, ok := gateway.taken.Load(id); return !ok })
		})
	})

	reader := start(t, programs.Bank, c.log("reader"), events(strings.Join(addresses, ","), "--follow")...)
	read := func() []feedEvent {
		text, _ := os.ReadFile(c.log("reader"))
		return eventsIn(t, string(text))
	}
	t.Run("a reader follows through leader kills", func(t *testing.T) {
		var (
			stop   atomic.Bool
			paid   atomic.Int64
			paying sync.WaitGroup
		)
		paying.Go(func() {
			for i := 0; !stop.Load() && paid.Load() < 40_000; i++ {
				if a, _ := c.request(c.partner, transfer{parent: mandate, key: fmt.Sprint("load-", i), minor: 1}); a.Status.Status == "ACSC" {
					paid.Add(1)
				}
			}
		})
		defer paying.Wait()
		defer stop.Store(true)
		goesOn := func() {
			before := paid.Load()
			c.await("further debits", func() bool { return paid.Load() >= before+10 }, reader)
		}
		for range times(t, "NETBANK_EVENTS_KILLS", 3) {
			goesOn()
			leader := c.leader()
			leader.Kill()
			c.launch(leader)
			c.awaitReady(leader)
		}
		goesOn()
		stop.Store(true)
		paying.Wait()

		c.await("every settled payment in the reader's output, once", func() bool {
			var want, got []string
			for _, p := range c.listing() {
				if p.Status == "ACSC" {
					want = append(want, p.ID)
				}
			}
			for _, e := range read() {
				if e.Type == "payment.settled" {
					got = append(got, e.Payment)
				}
			}
			return len(want) > 50 && slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)))
		}, reader)
		all := read()
		for i := 1; i < len(all); i++ {
			if all[i].Cursor.Compare(all[i-1].Cursor) <= 0 {
				t.Fatalf("%+v follows %+v", all[i], all[i-1])
			}
		}
	})

	t.Run("a wrong password and an operator's action are events", func(t *testing.T) {
		who := c.demo.Customers[1]
		who.Password += "?"
		if thief, err := c.site.NewCustomer(who); err != nil || thief.SignIn() == nil {
			t.Fatalf("a wrong password signs in: %v", err)
		}
		c.operates(0, []string{"customers", "block", who.Username, "--reason", "a test", "--yes"})
		c.await("the events", func() bool {
			all := read()
			return slices.ContainsFunc(all, func(e feedEvent) bool { return e.Type == "sign-in.failed" }) &&
				slices.ContainsFunc(all, func(e feedEvent) bool { return e.Verb == "block" })
		}, reader)
	})

	t.Run("every node gives the same events, also one that lacks them", func(t *testing.T) {
		want := read()
		// A backup takes a snapshot, so that the next start does not replay what the deleted files had.
		lacking := founders[0]
		c.command(0, "backup", "--out", "b", "--operator", addresses[0], "--operator-token-file", c.dev.OperatorTokenFile())
		lacking.Kill()
		if err := os.RemoveAll(lacking.Dir + "/events"); err != nil {
			t.Fatal(err)
		}
		c.launch(lacking)
		c.awaitReady(lacking)
		for _, at := range append(addresses, "http://"+c.works("worker").Operator) {
			got := eventsIn(t, c.command(0, events(at, "--after", want[9].Cursor.String())...))
			if len(got) < len(want)-10 || !slices.Equal(got[:len(want)-10], want[10:]) {
				t.Errorf("%s gives other events: %d, want at least %d", at, len(got), len(want)-10)
			}
		}
	})
}

func TestARestoreBringsBackEventsAndNotices(t *testing.T) {
	t.Parallel()
	d := &disaster{expressRig: &expressRig{testCluster: prepareCluster(t, 2)}, archive: t.TempDir()}
	c := d.testCluster
	inbox, gateway := c.openGateway(), c.openBusyGateway()
	c.open(c.addFounders("--archive", d.archive, "--archive-snapshot-every=1s")...)
	files := func(pattern string) []string {
		all, _ := filepath.Glob(filepath.Join(d.archive, pattern))
		return slices.DeleteFunc(all, func(path string) bool { return strings.Contains(filepath.Base(path), ".") })
	}
	c.await("a snapshot", func() bool { return len(files("0-*/snapshots/*")) > 0 })
	mandate, _ := c.link("restored", inbox)
	gateway.busy.Store(true)
	var debits []string
	for i := range 5 {
		debits = append(debits, c.mustEnd(transfer{parent: mandate, key: fmt.Sprint("notice-", i), minor: 1}, "").PaymentID)
	}
	twoMore := func(pattern string) int {
		want := len(files(pattern)) + 2
		c.await(pattern, func() bool {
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
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
	archived := []string{"events", "--from", d.archive, "--kek-file", d.demo.Path("kek")}
	if said := c.command(1, archived...); !strings.Contains(said, "last entries") {
		t.Errorf("the gap is not named:\n%s", said)
	}
	gateway.busy.Store(false)
	d.restore("restored", "--archive", d.archive)
	c.await("the notices", func() bool {
		return !slices.ContainsFunc(debits, func(id string) bool { _, ok := gateway.taken.Load("debit-" + id); return !ok })
	})
	c.await("the events of both generations", func() bool {
		return len(files("0-*/events/*/*")) > len(parts) && len(files("[1-9]*/events/*/*")) > 0
	})
	for _, args := range [][]string{archived, {"events", "--operator", "http://" + c.nodes[0].Operator, "--operator-token-file", c.dev.OperatorTokenFile()}} {
		var settled []string
		all := eventsIn(t, c.command(0, args...))
		for _, e := range all {
			if e.Type == "payment.settled" && slices.Contains(debits, e.Payment) {
				settled = append(settled, e.Payment)
			}
		}
		if !slices.Equal(settled, debits) || !slices.ContainsFunc(all, func(e feedEvent) bool { return e.Type == "journal.restored" }) {
			t.Errorf("%v prints %+v", args, all)
		}
	}
}
