package customer

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// countingNode is a coordinator or a worker with its pages, and with the node's metrics.
type countingNode struct {
	*fixture
	registry *prometheus.Registry
}

// reads returns how often the node has read its store for a page, or has asked a coordinator.
func (n *countingNode) reads(t *testing.T) int {
	families, err := n.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var lookups, finished float64
	for _, f := range families {
		for _, m := range f.Metric {
			switch f.GetName() {
			case "netbank_stream_lookups_total":
				lookups = m.Counter.GetValue()
			case "netbank_page_cache_total":
				if m.Label[0].GetValue() == "payment" && m.Label[1].GetValue() == "miss" {
					finished = m.Counter.GetValue()
				}
			}
		}
	}
	if n.bank.Worker() {
		return int(lookups)
	}
	return int(n.bank.records.Load()) + int(finished)
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !ok(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("waited in vain until " + what)
		}
	}
}

// withWorker runs a test with a coordinator and a worker.
func withWorker(t *testing.T, cacheEntries int, test func(t *testing.T, coordinator, worker *countingNode)) {
	ofCoordinator, ofWorker := prometheus.NewRegistry(), prometheus.NewRegistry()
	withBank(t, func(t *testing.T, h *fixture, _ *browser) {
		node := h.bank.OpenWorker(func(c *cluster.Config) { c.CacheEntries, c.Registerer = cacheEntries, ofWorker })
		worker := &fixture{t: t, bank: &faultyNode{Node: node}, kek: h.kek}
		test(t, &countingNode{h, ofCoordinator}, &countingNode{worker.serve(h.pages.PublicURL), ofWorker})
	}, func(c *cluster.Config) { c.CacheEntries, c.Registerer = cacheEntries, ofCoordinator })
}

// readsFor returns the reads for one view of a page.
func (n *countingNode) readsFor(t *testing.T, v *browser, address string) int {
	t.Helper()
	before := n.reads(t)
	v.get(address).want(t, 200)
	return n.reads(t) - before
}

// eachPage takes a customer through a payment at each node, and calls f with the name and the address of every page.
func eachPage(t *testing.T, cacheEntries int, f func(t *testing.T, n *countingNode, v *browser, name, address string)) {
	withWorker(t, cacheEntries, func(t *testing.T, coordinator, worker *countingNode) {
		for username, n := range map[string]*countingNode{"anna": coordinator, "bert": worker} {
			v := n.browser()
			_, link := n.pay()
			confirm := v.signIn(link, username)
			f(t, n, v, "confirm", confirm.address)
			code := v.choose(confirm)
			f(t, n, v, "code", code.address)
			result := v.follow(v.submit(code, "code", "code", n.code(0)))
			if !strings.Contains(result.address, "/result?") {
				t.Fatalf("the code led to %s", result.address)
			}
			f(t, n, v, "result", result.address)
			f(t, n, v, "security", "/security")
			f(t, n, v, "factors", "/factors")
		}
	})
}

// The cache stores in the background, so the test waits.
func TestPageViews_ReadNoStoreAndAskNoCoordinator(t *testing.T) {
	eachPage(t, 100, func(t *testing.T, n *countingNode, v *browser, name, address string) {
		eventually(t, "the "+name+" page takes no read", func() bool { return n.readsFor(t, v, address) == 0 })
	})
}

func TestPageViews_WithoutTheCacheReadEverything(t *testing.T) {
	eachPage(t, 0, func(t *testing.T, n *countingNode, v *browser, name, address string) {
		want := map[bool]map[string]int{
			false: {"confirm": 2, "code": 2, "result": 2, "security": 2, "factors": 2},
			true:  {"confirm": 5, "code": 5, "result": 3, "security": 4, "factors": 4},
		}[n.bank.Worker()][name]
		if got := n.readsFor(t, v, address); got != want {
			t.Errorf("worker: %v; the %s page takes %d reads, want %d", n.bank.Worker(), name, got, want)
		}
	})
}

func TestOutMeansOut_CachedPagesFollowWhatOtherNodesCommit(t *testing.T) {
	withWorker(t, 100, func(t *testing.T, coordinator, worker *countingNode) {
		there, here := coordinator.browser(), worker.browser()
		_, link := coordinator.pay()
		confirm := there.signIn(link, "anna")
		here.cookies = maps.Clone(there.cookies)
		here.get(confirm.address).want(t, 200, "blue heron")
		eventually(t, "the worker has cached the page", func() bool { return worker.readsFor(t, here, confirm.address) == 0 })

		c, _, _ := coordinator.bank.CustomerByID(anna)
		coordinator.bank.Must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{
			Id: anna, Username: c.Username, Name: c.Name, ReservedMessage: "grey heron", PasswordSealed: c.PasswordSealed, TotpSealed: c.TOTPSealed,
			Accounts: []*command.Account{{Number: account, Currency: "CNY", Label: "Everyday"}},
		}}})
		there.get(confirm.address).want(t, 200, "grey heron")
		eventually(t, "the worker shows the import", func() bool { return strings.Contains(here.get(confirm.address).body, "grey heron") })

		there.submit(confirm, "sign-out")
		eventually(t, "the worker refuses the cookie", func() bool { return here.get(confirm.address).status == 303 })
	})
}
