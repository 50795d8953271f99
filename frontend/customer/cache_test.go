package customer

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/replica"
	"netbank/frontend/edge"
	"netbank/session"
)

type approvingCore struct{ cluster.Core }

func (approvingCore) Debit(context.Context, cluster.Debit, time.Time) cluster.Answer {
	return cluster.Answer{Word: cluster.Approved, ResponseCode: "00", ApprovalCode: "A1B2C3", Elapsed: time.Millisecond}
}

// countingNode is a real node with pages. It counts the reads of customers' records.
type countingNode struct {
	*cluster.Node
	h       *fixture
	records atomic.Int64
}

func (n *countingNode) CustomerByID(id journal.CustomerID) (journal.Customer, bool, error) {
	n.records.Add(1)
	return n.Node.CustomerByID(id)
}

// reads returns how often the node has read its store for a page, or has asked a coordinator.
func (n *countingNode) reads(t *testing.T) int {
	families, err := n.h.metrics.Gather()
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
	if n.Worker() {
		return int(lookups)
	}
	return int(n.records.Load()) + int(finished)
}

func (n *countingNode) must(t *testing.T, cmd *journal.Command) {
	t.Helper()
	if r, err := n.Submit(cmd, time.Now().Add(time.Minute)); err != nil || r.Verdict != journal.Done {
		t.Fatalf("%T: %v, %v", cmd.Body, r.Verdict, err)
	}
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !ok(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("waited in vain until " + what)
		}
	}
}

// realNodes starts a coordinator and a worker with the keys, the partner and the customers of a fakeBank.
func realNodes(t *testing.T, cacheEntries int) (coordinator, worker *countingNode) {
	b, logger := newBank(t), slog.New(slog.DiscardHandler)
	start := func(open func(cluster.Config) (*cluster.Node, error), c cluster.Config) *countingNode {
		h := &fixture{t: t, bank: b, metrics: prometheus.NewRegistry()}
		c.Core, c.Gate, c.CacheEntries, c.Registerer, c.Logger = approvingCore{}, gate.Config{Limit: 8}, cacheEntries, h.metrics, logger
		n, err := open(c)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = n.Close() })
		return &countingNode{Node: n, h: h}
	}
	coordinator = start(cluster.Open, cluster.Config{Replica: replica.Config{Dir: t.TempDir(), Node: 1}})
	coordinator.must(t, &journal.Command{Body: &command.Command_PutKey{PutKey: &command.PutKey{Id: 1, Sealed: b.Keys()[0].Sealed}}})
	coordinator.must(t, &journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{
		Id: 1, Name: "Shop", Fingerprints: [][]byte{make([]byte, 32)}, RedirectUris: []string{"https://shop.example/"},
	}}})
	for _, id := range []journal.CustomerID{anna, bert} {
		coordinator.must(t, importOf(b, id, "blue heron"))
	}
	worker = start(cluster.NewWorker, cluster.Config{
		Replica: replica.Config{Node: 2}, Coordinators: func() []journal.NodeID { return []journal.NodeID{1} },
		Dial: func(context.Context, journal.NodeID) (net.Conn, error) {
			near, far := net.Pipe()
			go func() { _ = coordinator.Serve(far, 2) }()
			return near, nil
		},
	})
	eventually(t, "the worker is ready", func() bool {
		_, refused := worker.Refused(gate.SignIn)
		return worker.Joined() && worker.Led() && !refused
	})
	for _, n := range []*countingNode{coordinator, worker} {
		h := n.h
		var err error
		if h.sessions, err = session.New(session.Config{Directory: n, Opener: b.kek, Sealer: b.kek, Params: session.Cheap, AllowCheapHash: true, Limits: session.Limits{CacheEntries: 100}}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(h.sessions.Close)
		if h.pages, err = New(Config{Bank: n, Sessions: h.sessions, BankName: "Example Bank", PublicURL: "https://pay.bank.example", Registerer: h.metrics, Logger: logger}); err != nil {
			t.Fatal(err)
		}
		h.pages.links, h.pages.customers = edge.NewRates(1, 1e9, 1), edge.NewRates(1, 1e9, 1)
		if h.handler, err = h.pages.Handler(); err != nil {
			t.Fatal(err)
		}
	}
	return coordinator, worker
}

func importOf(b *fakeBank, id journal.CustomerID, message string) *journal.Command {
	c, _, _ := b.CustomerByID(id)
	return &journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{
		Id: uint64(id), Username: c.Username, Name: c.Name, ReservedMessage: message, PasswordSealed: c.PasswordSealed, TotpSealed: c.TOTPSealed,
		Accounts: []*command.Account{{Number: c.Accounts[0].Number, Currency: "CNY", Label: "Everyday"}},
	}}}
}

func (n *countingNode) link(t *testing.T) string {
	id := journal.PaymentID(uuid.Must(uuid.NewV7()))
	n.must(t, &journal.Command{Body: &command.Command_CreatePayment{CreatePayment: &command.CreatePayment{
		PaymentId: id[:], Partner: 1, IdempotencyKey: id[:], RequestHash: id[:], AmountMinor: 12800, Currency: "CNY", CreditorAccount: "DE89370400440532013000",
		CreditorName: "Shop", EndToEndId: "order-1", RedirectUri: backURI, ExpiresMs: int64(n.Now()) + (15 * time.Minute).Milliseconds(),
	}}})
	return "/pay/" + id.String() + "?s=" + n.h.sessions.LinkMAC(id)
}

// readsFor returns the reads for one view of a page.
func (n *countingNode) readsFor(t *testing.T, v *browser, address string) int {
	t.Helper()
	before := n.reads(t)
	v.get(address).want(t, 200)
	return n.reads(t) - before
}

// eachPage takes a customer through a payment at each node, and calls f with the name and the address of every page.
func eachPage(t *testing.T, cacheEntries int, f func(n *countingNode, v *browser, name, address string)) {
	coordinator, worker := realNodes(t, cacheEntries)
	for username, n := range map[string]*countingNode{"anna": coordinator, "bert": worker} {
		v := n.h.browser()
		confirm := v.signIn(n.link(t), username)
		f(n, v, "confirm", confirm.address)
		code := v.choose(confirm)
		f(n, v, "code", code.address)
		result := v.follow(v.submit(code, "code", "code", n.h.code(0)))
		if !strings.Contains(result.address, "/result?") {
			t.Fatalf("the code led to %s", result.address)
		}
		f(n, v, "result", result.address)
		f(n, v, "security", "/security")
		f(n, v, "factors", "/factors")
	}
}

// The cache stores in the background, and a worker on a busy machine may distrust it for a moment. So the test waits.
func TestPageViews_ReadNoStoreAndAskNoCoordinator(t *testing.T) {
	eachPage(t, 100, func(n *countingNode, v *browser, name, address string) {
		eventually(t, "the "+name+" page takes no read", func() bool { return n.readsFor(t, v, address) == 0 })
	})
}

func TestPageViews_WithoutTheCacheReadEverything(t *testing.T) {
	eachPage(t, 0, func(n *countingNode, v *browser, name, address string) {
		want := map[bool]map[string]int{
			false: {"confirm": 2, "code": 2, "result": 2, "security": 2, "factors": 2},
			true:  {"confirm": 5, "code": 5, "result": 3, "security": 4, "factors": 4},
		}[n.Worker()][name]
		if got := n.readsFor(t, v, address); got != want {
			t.Errorf("worker: %v; the %s page takes %d reads, want %d", n.Worker(), name, got, want)
		}
	})
}

func TestOutMeansOut_CachedPagesFollowWhatOtherNodesCommit(t *testing.T) {
	coordinator, worker := realNodes(t, 100)
	there, here := coordinator.h.browser(), worker.h.browser()
	confirm := there.signIn(coordinator.link(t), "anna")
	here.cookies = maps.Clone(there.cookies)
	here.get(confirm.address).want(t, 200, "blue heron")
	eventually(t, "the worker has cached the page", func() bool { return worker.readsFor(t, here, confirm.address) == 0 })

	coordinator.must(t, importOf(coordinator.h.bank, anna, "grey heron"))
	there.get(confirm.address).want(t, 200, "grey heron")
	eventually(t, "the worker shows the import", func() bool { return strings.Contains(here.get(confirm.address).body, "grey heron") })

	there.submit(confirm, "sign-out")
	eventually(t, "the worker refuses the cookie", func() bool { return here.get(confirm.address).status == 303 })
}
