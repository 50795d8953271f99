//go:build system

package system

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/bench/ports"
	"netbank/frontend/ops"
	"netbank/internal/banktest"
	"netbank/tests/programs"
)

// withoutMandates is the release that knows neither mandates nor refunds.
const withoutMandates = "0.1.0"

// withoutFairLine are the releases that lack the flag --fair-line.
var withoutFairLine = []string{"0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0"}

// upgradeFrom names an environment variable with the releases to start from, as make sets it. Without it, all are taken.
const upgradeFrom = "NETBANK_UPGRADE_FROM"

// upgrade is a cluster of the product itself, whose nodes run either a release or the present version.
type upgrade struct {
	*testCluster
	release  string
	old      string // the release's program
	partners string // the demo's partners with their largest debits, which 0.1.0 does not know
}

// newUpgrade makes the test parallel, and starts three coordinators and a worker of a release.
func newUpgrade(t *testing.T, release string) *upgrade {
	t.Helper()
	if chosen := strings.Fields(os.Getenv(upgradeFrom)); len(chosen) > 0 && !slices.Contains(chosen, release) {
		t.Skipf("%s names only %v; `make test-long` also upgrades from %s", upgradeFrom, chosen, release)
	}
	old := programs.Released(t, release) // first, because compiling would starve the nodes of parallel tests
	t.Parallel()
	u := &upgrade{testCluster: prepareCluster(t, 400), release: release, old: old}
	u.Dev.PasswordHash = "standard"                                    // the product takes no other
	if slices.Contains([]string{"0.1.0", "0.2.0", "0.3.0"}, release) { // they lack flags that init sets now
		u.Dev.Archive = ""
		u.Dev.HoldPayments = false
		u.SetSeats(64)
	}
	u.OpenGateway()
	u.StartCore()
	for _, n := range u.addFounders() {
		u.run(old, n)
	}
	u.awaitReady(u.nodes...)
	u.Node = u.leader().process
	if release == withoutMandates {
		u.seedWithoutDebits()
	}
	u.use()
	worker := u.invite("worker", ops.RoleWorker, 1, ports.ForTest(t, 3).Addrs)
	u.run(old, worker)
	u.awaitReady(worker)
	return u
}

// run starts `netbank serve` with the lab's flags, apart from those that the program does not have.
func (u *upgrade) run(program string, n *testNode) {
	u.T.Helper()
	args := u.nodeArgs(n)
	args[0] = "serve"
	for _, labOnly := range []string{"--password-hash", "--demo-file"} {
		at := slices.Index(args, labOnly)
		args = slices.Delete(args, at, at+2)
	}
	if program == u.old && slices.Contains(withoutFairLine, u.release) {
		args = slices.DeleteFunc(args, func(arg string) bool { return arg == "--fair-line" })
	}
	if program == u.old && u.release == withoutMandates {
		args = slices.DeleteFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--core-refunds") })
	}
	n.process = start(u.T, program, u.LogFile(n.Name), args...)
}

func (u *upgrade) restart(program string, n *testNode) {
	u.T.Helper()
	code := n.Stop(u.T)
	// On a busy machine the hashing process of 0.1.0 starves, and a sign-in then outlasts the node's shutdown.
	starved := u.release == withoutMandates && program != u.old && strings.Contains(n.Tail(), "still had requests under way")
	if code != 0 && !starved {
		u.T.Fatalf("%s ended with %d\n%s", n.Name, code, n.Tail())
	}
	u.run(program, n)
}

// seedWithoutDebits imports the demo through a proxy that keeps the partners' new fields back.
func (u *upgrade) seedWithoutDebits() {
	u.T.Helper()
	leader := &url.URL{Scheme: "http", Host: u.leader().Operator}
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		if r.SetURL(leader); r.In.URL.Path != "/api/v1/partners" {
			return
		}
		text, _ := io.ReadAll(r.In.Body)
		u.partners = string(text)
		var lines strings.Builder
		for line := range strings.Lines(u.partners) {
			var p ops.Partner
			_ = json.Unmarshal([]byte(line), &p) // the node refuses an empty partner
			p.DebitMax, p.DebitsPerSecond = nil, 0
			_ = json.NewEncoder(&lines).Encode(p)
		}
		r.Out.Body, r.Out.ContentLength = io.NopCloser(strings.NewReader(lines.String())), int64(lines.Len())
	}})
	defer proxy.Close()
	dev := u.Dev
	dev.OperatorAddr = proxy.Listener.Addr().String()
	must(u.T, dev.Seed(u.T.Context()))
}

// awaitUpgrade waits until the status of a node names exactly these nodes.
func (u *upgrade) awaitUpgrade(at func() *testNode, want ops.Upgrade) {
	u.T.Helper()
	u.Await(fmt.Sprintf("a status with %+v", want), func() bool {
		s := ops.Status{Upgrade: &ops.Upgrade{}}
		err := u.call(at(), http.MethodGet, "/api/v1/status", nil, &s)
		return err == nil && slices.Equal(s.Upgrade.Old, want.Old) && slices.Equal(s.Upgrade.Refused, want.Refused)
	})
}

func (u *upgrade) handOver(to *testNode) {
	u.T.Helper()
	must(u.T, u.call(u.leader(), http.MethodPost, "/api/v1/cluster/lead", ops.LeadRequest{Node: u.number(to), Reason: "new version"}, &ops.Change{}))
	u.Await("the new leader", func() bool { return u.leader() == to }, to.process)
	u.look()
}

// roles returns the leader, the other coordinators and the worker.
func (u *upgrade) roles() (leader *testNode, followers []*testNode, worker *testNode) {
	leader = u.leader()
	return leader, slices.DeleteFunc(slices.Clone(u.nodes[:3]), func(n *testNode) bool { return n == leader }), u.nodes[3]
}

// keepDebiting debits one minor unit after another under a mandate, and repeats each request until its outcome is final.
// The function that it returns waits for the last outcome, and returns how many debits were settled.
func (u *upgrade) keepDebiting(mandate string) (stop func() int64) {
	ctx, cancel := context.WithCancel(u.T.Context())
	var settled int64
	var debits sync.WaitGroup
	debits.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			var a flow.Express
			for limit := time.Now().Add(upWait); !a.Final(); time.Sleep(pollPause) {
				var err error
				if a, err = u.request(u.Partner, transfer{parent: mandate, key: fmt.Sprint("load-", n), minor: 1}); time.Now().After(limit) {
					u.T.Errorf("debit %d has no outcome within %v: %+v (%v)", n, upWait, a, err)
					return
				}
			}
			if a.Status.Status == "ACSC" {
				settled++
			}
		}
	})
	stop = func() int64 {
		cancel()
		debits.Wait()
		return settled
	}
	u.T.Cleanup(func() { stop() })
	return stop
}

func TestUpgrade_MandatesWorkAtEveryStep(t *testing.T) {
	t.Parallel()
	fixtures, err := filepath.Glob("../compat/testdata/[0-9]*")
	if err != nil || len(fixtures) == 0 {
		t.Fatalf("no release has fixtures (%v)", err)
	}
	for _, dir := range fixtures {
		if release := filepath.Base(dir); release != withoutMandates {
			t.Run(release, func(t *testing.T) { upgradeWithMandates(t, release) })
		}
	}
}

func upgradeWithMandates(t *testing.T, release string) {
	u := newUpgrade(t, release)
	first, others, worker := u.roles()
	mandate, payer := u.link("mandate")
	awaiting, err := u.Partner.CreateMandate(banktest.Terms(), "awaiting")
	must(t, err)
	var earlier transfer // the debit of the step before
	var earlierID string
	steps := 0
	// Old and new nodes find that debit by its key. Then it is refunded in part, and a new one is made.
	works := func() {
		t.Helper()
		if steps++; steps > 1 {
			for _, n := range u.nodes {
				p, again := u.partnerAt(n), flow.Express{}
				u.Await("a repeat at "+n.Name, func() bool { again, _ = u.request(p, earlier); return again.Final() }, n.process)
				if again.PaymentID != earlierID || again.Status.Status != "ACSC" || !again.Replayed {
					t.Fatalf("step %d: %s answers the repeat of debit %s with %+v", steps, n.Name, earlierID, again)
				}
			}
			u.mustEnd(transfer{parent: earlierID, key: "refund", minor: 40, refund: true}, "")
		}
		earlier = transfer{parent: mandate, key: fmt.Sprint("step-", steps), minor: 100}
		earlierID = u.mustEnd(earlier, "").PaymentID
		for u.outcome(earlier).PaymentID != earlierID { // mustEnd has ordered it again, with a longer key
			earlier.key += "."
		}
	}
	upgrades := func(n *testNode) {
		t.Helper()
		u.restart(programs.Bank, n)
		u.awaitReady(u.nodes...)
		works()
	}
	works()
	stop := u.keepDebiting(mandate)

	upgrades(others[0])   // it follows an old leader
	u.handOver(others[0]) // it leads old coordinators and an old worker
	works()
	upgrades(worker)
	upgrades(others[1])
	u.handOver(first) // an old leader leads new nodes, and is then upgraded as the leader
	works()
	upgrades(first)
	u.awaitUpgrade(u.leader, ops.Upgrade{})
	if stop() == 0 {
		t.Error("no debit in the background was settled")
	}

	u.CloseIdleConnections()
	if told, err := payer.Consent(awaiting.Link); err != nil || told != flow.ToldSettled {
		t.Fatalf("the consent to a mandate from before the upgrade ended with %q at %s: %v", told, payer.Last, err)
	}
	u.mustEnd(transfer{parent: awaiting.MandateID, key: "first", minor: 100}, "")
	u.paysFor(1, flow.ToldSettled)
	u.Node = u.leader().process
	if report := u.audit(); report.Refunds != steps-1 {
		t.Errorf("%d refunds are settled, want %d", report.Refunds, steps-1)
	}
}

func TestUpgrade_MandatesBeginWhenTheLastNodeIsNew(t *testing.T) {
	u := newUpgrade(t, withoutMandates)
	first, others, worker := u.roles()
	number := func(nodes ...*testNode) (all []uint32) {
		for _, n := range nodes {
			all = append(all, u.number(n))
		}
		return slices.Sorted(slices.Values(all))
	}
	paid, _ := u.paysFor(1, flow.ToldSettled)
	l := u.startLoad(3)
	upgrades := func(n *testNode) {
		t.Helper()
		u.restart(programs.Bank, n)
		u.awaitReady(n)
		u.progress(l, 3)
	}
	isOff := func(at *testNode) {
		t.Helper()
		p := u.partnerAt(at)
		if m, err := p.CreateMandate(banktest.Terms(), "mandate"); !unavailableFor("upgrading", err) {
			t.Fatalf("%s answers a mandate with %+v (%v)", at.Name, m, err)
		}
		u.refusesFor("upgrading", debitOf(p, paid.PaymentID, "1.00", "debit"), refundOf(p, paid.PaymentID, "1.00", "refund"))
	}

	upgrades(others[0]) // it follows an old leader
	u.awaitUpgrade(func() *testNode { return others[0] }, ops.Upgrade{Old: number(first)})
	isOff(others[0])
	err := u.call(others[0], http.MethodPost, "/api/v1/cluster/lead", ops.LeadRequest{Reason: "cannot be forwarded"}, &ops.Change{})
	if !strings.Contains(fmt.Sprint(err), "ask with --operator http://"+first.Operator) {
		t.Errorf("a follower of an old leader answers: %v", err)
	}
	u.handOver(others[0]) // it leads old coordinators
	u.awaitUpgrade(u.leader, ops.Upgrade{Old: number(first, others[1], worker)})
	isOff(others[0])
	upgrades(others[1])
	isOff(others[1])
	upgrades(first)
	u.handOver(first) // the old worker loses its leader for a moment, and still counts
	isOff(first)
	u.awaitUpgrade(u.leader, ops.Upgrade{Old: number(worker)})
	u.Operate(0, []string{"status"}, fmt.Sprint("Still old: node ", u.number(worker)))
	u.Operate(1, []string{"retention", "set", "--receipt-days", "400", "--reason", "too early", "--yes"}, "upgrade netbank on all nodes")
	upgrades(worker)
	u.awaitUpgrade(u.leader, ops.Upgrade{})
	l.finish()

	// The keys are those of the refused calls, which have stored nothing.
	u.CloseIdleConnections()
	u.Operate(0, []string{"partners", "import", u.saved(u.partners)})
	mandate, _ := u.link("mandate")
	atWorker := u.partnerAt(worker)
	u.ends("ACSC", refundOf(atWorker, u.ends("ACSC", debitOf(atWorker, mandate, "100.00", "debit")), "60.00", "refund"))
	u.ends("ACSC", refundOf(u.Partner, paid.PaymentID, "12.34", "refund"))

	refused := ops.Upgrade{Refused: number(worker)}
	u.restart(u.old, worker)
	u.awaitUpgrade(u.leader, refused)
	u.Operate(0, []string{"status"}, fmt.Sprint("their version is too old for this bank: node ", refused.Refused[0]))
	u.Operate(0, []string{"cluster", "status"}, "is a worker that is refused")
	if u.Answers(worker.ReadyURL()) {
		t.Error("the old worker is ready")
	}
	worker.Kill()
	u.run(programs.Bank, worker)
	u.awaitReady(worker)
	u.awaitUpgrade(u.leader, ops.Upgrade{})
	u.Node = u.leader().process
	u.audit()
}
