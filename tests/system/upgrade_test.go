//go:build system

package system

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"netbank/bench/flow"
	"netbank/bench/ports"
	"netbank/cluster/journal"
	"netbank/cluster/replica"
	"netbank/frontend/ops"
	"netbank/internal/banktest"
	"netbank/tests/programs"
)

// previousFlags are the settings that docs/upgrade.md has operators turn on before the upgrade.
var previousFlags = []string{"--hold-payments", "--confirm-freeze", "--prefix-cookies", "--fair-line", "--core-seats-auto"}

// upgrade is a cluster of the product itself, whose nodes run either the previous release or the present version.
type upgrade struct {
	*testCluster
	old string // the release's program
}

// newUpgrade makes the test parallel, and starts three coordinators and a worker of the previous release.
func newUpgrade(t *testing.T) *upgrade {
	t.Helper()
	old := programs.Previous(t) // first, because compiling would starve the nodes of parallel tests
	t.Parallel()
	u := &upgrade{testCluster: prepareCluster(t, 400), old: old}
	u.Dev.PasswordHash = "standard" // the product takes no other
	u.OpenGateway()
	u.StartCore()
	for _, n := range u.addFounders() {
		u.run(old, n)
	}
	u.awaitReady(u.nodes...)
	u.Node = u.leader().process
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
	if program == u.old {
		args = append(args, previousFlags...)
	}
	n.process = start(u.T, program, u.LogFile(n.Name), args...)
}

func (u *upgrade) restart(program string, n *testNode) {
	u.T.Helper()
	if code := n.Stop(u.T); code != 0 {
		u.T.Fatalf("%s ended with %d\n%s", n.Name, code, n.Tail())
	}
	u.run(program, n)
}

// state identifies what a coordinator has made of the log up to an entry.
type state struct {
	node         journal.NodeID
	index        uint64
	live, stored [32]byte
}

// stateOf reads a coordinator's own backup.
func (u *upgrade) stateOf(n *testNode) (s state, _ error) {
	r, err := http.NewRequestWithContext(u.T.Context(), http.MethodGet, "http://"+n.Operator+"/api/v1/backup", nil)
	if err != nil {
		return s, err
	}
	r.Header.Set("Authorization", "Bearer "+u.Token)
	answer, err := u.HTTP.Do(r)
	if err != nil {
		return s, err
	}
	defer answer.Body.Close()
	var storeErr error
	inspect := func(m *journal.Machine) {
		s.live = m.Digest()
		s.stored, storeErr = m.StoreDigest()
	}
	noEntries := func(func(replica.LogEntry, error) bool) {}
	replayed, err := replica.Replay(u.T.Context(), replica.ReplayConfig{Scratch: u.T.TempDir(), Inspect: inspect}, answer.Body, noEntries, io.Discard)
	s.node, s.index = replayed.Header.Node, replayed.Header.Index
	return s, errors.Join(err, storeErr)
}

// mustAgree compares the states of two coordinators after the same entry.
func (u *upgrade) mustAgree(one, other *testNode) {
	u.T.Helper()
	var first, second state
	u.Await("backups that end with the same entry", func() bool {
		var errs [2]error
		var backups sync.WaitGroup
		backups.Go(func() { first, errs[0] = u.stateOf(one) })
		second, errs[1] = u.stateOf(other)
		backups.Wait()
		return errors.Join(errs[:]...) == nil && first.index == second.index
	})
	if first.node == second.node || first.live != second.live || first.stored != second.stored {
		u.T.Errorf("%s has the state %x, and %s has %x", one.Name, first, other.Name, second)
	}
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
// The function that it returns waits for the last outcome, and fails the test if no debit was settled.
func (u *upgrade) keepDebiting(mandate, keyPrefix string) (stop func()) {
	ctx, cancel := context.WithCancel(u.T.Context())
	var settled int64
	var debits sync.WaitGroup
	debits.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			var a flow.Express
			for limit := time.Now().Add(upWait); !a.Final(); time.Sleep(pollPause) {
				var err error
				if a, err = u.request(u.Partner, transfer{parent: mandate, key: fmt.Sprint(keyPrefix, n), minor: 1}); time.Now().After(limit) {
					u.T.Errorf("debit %d has no outcome within %v: %+v (%v)", n, upWait, a, err)
					return
				}
			}
			if a.Status.Status == "ACSC" {
				settled++
			}
		}
	})
	end := func() {
		cancel()
		debits.Wait()
	}
	u.T.Cleanup(end)
	return func() {
		end()
		if settled == 0 {
			u.T.Error("no debit in the background was settled")
		}
	}
}

func TestUpgrade_MandatesWorkAtEveryStep(t *testing.T) {
	u := newUpgrade(t)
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
	stop := u.keepDebiting(mandate, "mixed")

	upgrades(others[0])   // it follows an old leader
	u.handOver(others[0]) // it leads old coordinators and an old worker
	works()
	upgrades(worker)
	upgrades(others[1])
	u.handOver(first) // an old leader leads new nodes, and is then upgraded as the leader
	works()
	stop()
	u.mustAgree(first, others[0])
	stop = u.keepDebiting(mandate, "last")
	upgrades(first)
	stop()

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
