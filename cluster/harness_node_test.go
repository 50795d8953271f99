package cluster

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/replica"
)

// testNode is a bank of one node over a fake log and a fake core.
type testNode struct {
	t    testing.TB
	disk *disk
	log  *fakeLog
	core *fakeCore
	node *Node
	// current is node for the core's goroutines, since a restart replaces it.
	current atomic.Pointer[Node]
	cfg     Config
	open    bool
	made    uint32
	commit  time.Duration
	lasts   time.Duration // how long the next payment can be confirmed; 0: 15 minutes
	bookBy  time.Duration // of all further payments; 0: none
	// What was put without a node, for rigs that have more copies of the journal than one.
	puts    []*journal.Batch
	putAlso func(*journal.Batch)
}

const riggedCustomers = 64

// newTestNode prepares a bank with one partner and 64 signed-in customers. boot starts its node.
func newTestNode(t testing.TB) *testNode {
	r := &testNode{t: t, disk: newDisk(), core: newFakeCore(), commit: time.Millisecond}
	r.core.onLate = func(a LateAnswer) { r.current.Load().Late(a) }
	r.cfg = Config{Replica: replica.Config{Node: 1}, Core: r.core, Gate: gate.Config{Limit: 8}}
	r.put(&journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{
		Id: 1, Name: "Shop", RedirectUris: []string{"https://shop.example/back"}, NotificationUris: []string{"https://shop.example/told"},
	}}})
	for i := uint64(1); i <= riggedCustomers; i++ {
		r.put(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{
			Id: i, Username: fmt.Sprintf("customer-%d", i), PasswordSealed: []byte("sealed"), TotpSealed: []byte("sealed"), Name: "Li", Locale: "en",
			Accounts: []*command.Account{{Number: accountOf(i), Currency: "CNY", Label: "Wages"}},
		}}})
		r.put(&journal.Command{Body: &command.Command_SignIn{SignIn: &command.SignIn{Customer: i}}})
	}
	return r
}

func accountOf(customer uint64) string { return fmt.Sprintf("62220000000%04d", customer) }

// put applies a command without a node.
func (r *testNode) put(c *journal.Command) journal.Result {
	r.t.Helper()
	c.Id = newCommandID()
	b := &journal.Batch{Version: 1, StampMs: time.Now().UnixMilli(), Commands: []*journal.Command{c}}
	if c.GetCreatePayment().GetBookByMs() != 0 {
		b.Version = journal.VersionBacklog
	}
	out, err := r.disk.apply(0, b, nil)
	if r.putAlso != nil {
		r.putAlso(b)
	}
	r.puts = append(r.puts, b)
	if err != nil || out.Results[0].Verdict != journal.Done {
		r.t.Fatalf("put: %v, %v", out.Results, err)
	}
	return out.Results[0]
}

// boot starts a node with the state on the disk, and makes it the leader.
func (r *testNode) boot() *testNode {
	r.t.Helper()
	r.start()
	r.log.elect()
	synctestWait(r)
	return r
}

func (r *testNode) start() {
	r.t.Helper()
	node, err := open(r.cfg, func(c replica.Config) (Log, error) {
		r.log = newFakeLog(r.disk, r.commit, c.OnApplied)
		return r.log, nil
	})
	if err != nil {
		r.t.Fatal(err)
	}
	r.node, r.open = node, true
	r.current.Store(node)
}

// synctestWait waits until the node has passed its barrier.
func synctestWait(r *testNode) {
	for range 100 {
		time.Sleep(time.Millisecond)
		if r.node.Leading() {
			return
		}
	}
	r.t.Fatal("no leader after 100 ms")
}

// kill ends the process without warning. Its calls inside the core continue, but their results are lost.
func (r *testNode) kill() {
	r.log.depose(vanishes)
	r.log.setRefuse(replica.ErrClosed)
	node := r.node
	node.countTiersPage() // the count writes to the machine, which the next process shares while this one closes
	r.open = false
	r.core.ends.Go(func() { node.Close() })
}

// close closes the node.
func (r *testNode) close() {
	if r.open {
		r.node.Close()
	}
	r.core.ends.Wait()
}

// restartAfter lets time pass without the node, whose ticks would take seconds of processor time for each day.
func (r *testNode) restartAfter(d time.Duration) {
	r.close()
	time.Sleep(d)
	r.boot()
}

// create creates a payment.
func (r *testNode) create() Confirmation {
	r.t.Helper()
	return r.createFor(1)
}

func (r *testNode) createFor(partner journal.PartnerID) Confirmation {
	r.t.Helper()
	r.made++
	customer := uint64(r.made-1)%riggedCustomers + 1
	var id journal.PaymentID
	binary.BigEndian.PutUint64(id[:8], uint64(time.Now().UnixMilli())<<16)
	id[6], id[8] = 0x70, 0x80
	binary.BigEndian.PutUint32(id[12:], r.made)
	key := newCommandID()
	lasts := cmp.Or(r.lasts, 15*time.Minute)
	r.lasts = 0
	var bookBy int64
	if r.bookBy != 0 {
		lasts = min(lasts, r.bookBy)
		bookBy = time.Now().Add(r.bookBy).UnixMilli()
	}
	r.put(&journal.Command{Body: &command.Command_CreatePayment{CreatePayment: &command.CreatePayment{
		PaymentId: id[:], Partner: uint32(partner), IdempotencyKey: key, RequestHash: key, AmountMinor: 1990, Currency: "CNY",
		CreditorAccount: "6222999999990001", CreditorName: "Shop", EndToEndId: "order-1",
		RedirectUri: "https://shop.example/back", NotificationUri: "https://shop.example/told",
		ExpiresMs: time.Now().Add(lasts).UnixMilli(), BookByMs: bookBy,
	}}})
	return Confirmation{
		Payment: id, Customer: journal.CustomerID(customer), SessionEpoch: 1,
		SessionExpires: journal.Millis(time.Now().Add(5 * time.Minute).UnixMilli()),
		Amount:         journal.Money{Minor: 1990, Currency: "CNY"}, CreditorAccount: "6222999999990001", CreditorName: "Shop",
		DebtorAccount: accountOf(customer), Proof: journal.TOTP(int64(r.made)), Budget: 10 * time.Second,
	}
}

// confirm confirms and expects no error.
func (r *testNode) confirm(x Confirmation) Confirmed {
	r.t.Helper()
	got, err := r.node.Confirm(x)
	if err != nil {
		r.t.Fatalf("confirm: %v (%v)", err, got.Payment.State)
	}
	return got
}

func (r *testNode) state(x Confirmation) journal.State {
	var p journal.Payment
	r.disk.mu.RLock()
	defer r.disk.mu.RUnlock()
	p, _ = r.disk.machine.Payment(x.Payment)
	return p.State
}

// gauge returns the value of a metric without labels.
func gauge(t *testing.T, registry *prometheus.Registry, name string) float64 {
	t.Helper()
	all, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range all {
		if family.GetName() == name {
			return family.GetMetric()[0].GetGauge().GetValue()
		}
	}
	t.Fatalf("there is no metric %s", name)
	return 0
}

// is checks a payment's state, and how often its money has been moved.
func (r *testNode) is(x Confirmation, state journal.State, moved int) {
	r.t.Helper()
	if got := r.state(x); got != state {
		r.t.Errorf("the payment is %v, want %v", got, state)
	}
	if got := r.core.moved(x.Payment); got != moved {
		r.t.Errorf("the core has moved the money %d times, want %d", got, moved)
	}
}

// withNode runs a test in virtual time with a bank, which it closes at the end.
func withNode(t *testing.T, f func(t *testing.T, r *testNode)) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestNode(t)
		defer r.close()
		f(t, r)
	})
}
