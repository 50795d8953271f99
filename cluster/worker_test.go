package cluster

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/replica"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

const firstWorker = 3

// asks returns the index of the node that a worker uses for lookups.
func (r *testCluster) asks(worker int) int {
	r.t.Helper()
	for range 3000 {
		if node := r.nodes[worker].Status().Reads.Node; node != 0 {
			return int(node) - 1
		}
		time.Sleep(time.Millisecond)
	}
	r.t.Fatal("the worker uses no node for its lookups")
	return 0
}

func TestView_FailsOnAWorker(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		for i, n := range r.nodes[:firstWorker] {
			var found bool
			if err := errors.Join(n.Current(), n.View(func(m *journal.Machine) { _, found = m.CustomerByID(7) })); err != nil || !found {
				t.Errorf("coordinator %d finds the customer: %v, %v", i+1, found, err)
			}
		}
		worker := r.nodes[firstWorker]
		if err := worker.View(func(*journal.Machine) { t.Error("a worker shows a journal") }); !errors.Is(err, ErrWorker) {
			t.Errorf("View = %v", err)
		}
		if counts := worker.Status().Counts; counts != (journal.Counts{}) {
			t.Errorf("a worker counts %+v", counts)
		}
	})
}

func TestWorker_ServesCustomersAndPartners(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		time.Sleep(13 * time.Second) // until nothing that an earlier process may have left is inside the core any more
		for i := firstWorker; i < len(r.nodes); i++ {
			n := r.nodes[i]
			x := r.order()
			if p, ok, err := n.Payment(x.Payment); !ok || err != nil || p.State != journal.StateReceived || p.CreditorName != "Shop" {
				t.Errorf("%+v, %v, %v", p, ok, err)
			}
			got := r.confirmAt(i, x)
			if got.Verdict != journal.Done || got.Payment.State != journal.StateSettled || got.Payment.Executor.Node != journal.NodeID(i+1) {
				t.Errorf("node %d: %+v", i+1, got)
			}
			r.is(x, journal.StateSettled, 1)
			for node := range r.nodes {
				if page, err := r.nodes[node].PaymentsOf(x.Customer, journal.PaymentID{}); err != nil || len(page) != 1 || page[0].ID != x.Payment || page[0].State != journal.StateSettled {
					t.Errorf("node %d lists %d payments, %v", node+1, len(page), err)
				}
			}
			if page, err := n.PaymentsOf(x.Customer, x.Payment); err != nil || len(page) != 0 {
				t.Errorf("after the newest payment: %d more, %v", len(page), err)
			}
			if r.sentBy[x.Payment] != i {
				t.Errorf("node %d's payment was sent by node %d", i+1, r.sentBy[x.Payment]+1)
			}
			if money, refusal, err := n.Balance(gate.Inquiry, "62220000000001", "CNY", time.Second); err != nil || refusal != nil || money.Minor != 12345 {
				t.Errorf("balance %v, %v, %v", money, refusal, err)
			}
			if result, err := n.Submit(attempt(), time.Now().Add(time.Second)); err != nil || result.Verdict != journal.Done {
				t.Errorf("submit %v, %v", result.Verdict, err)
			}
			if c, ok, err := n.Customer("customer-7"); !ok || err != nil || c.ID != 7 || string(c.TOTPSealed) != "sealed" || len(c.Accounts) != 1 || c.Accounts[0].Number != accountOf(7) {
				t.Errorf("%+v, %v, %v", c, ok, err)
			}
			if c, ok, err := n.CustomerByID(7); !ok || err != nil || c.Username != "customer-7" {
				t.Errorf("%+v, %v, %v", c, ok, err)
			}
			if _, ok, err := n.Customer("nobody"); ok || err != nil {
				t.Errorf("a customer who does not exist: %v, %v", ok, err)
			}
			if a, ok, err := n.Access(7); !ok || err != nil || a.Epoch != 1 {
				t.Errorf("%+v, %v, %v", a, ok, err)
			}
			if p, ok := n.Partner(1); !ok || p.Name != "Shop" || len(n.Partners()) != 1 {
				t.Errorf("%+v, %v", p, ok)
			}
		}
	})
}

func TestTOTPMax_HoldsAtEveryNode(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		time.Sleep(13 * time.Second)
		x, y := r.order(), r.order()
		y.Customer, y.DebtorAccount = x.Customer, x.DebtorAccount
		x.TOTPMax, y.TOTPMax = 3000, 3000
		if got := r.confirmAt(firstWorker, x); got.Verdict != journal.Done || got.Payment.State != journal.StateSettled {
			t.Fatalf("%+v", got)
		}
		for i, n := range r.nodes {
			if c, ok, err := n.CustomerByID(x.Customer); !ok || err != nil || len(c.ByTOTP) != 1 || c.ByTOTP[0] != x.Amount {
				t.Errorf("node %d: codes have confirmed %v, %v", i+1, c.ByTOTP, err)
			}
			if got := r.confirmAt(i, y); got.Verdict != journal.TooMany {
				t.Errorf("node %d: %+v", i+1, got)
			}
		}
		r.is(y, journal.StateReceived, 0)
	})
}

// Another node settles the payment. The worker learns this from the node that it uses for lookups.
func TestWorker_SeesAnOutcomeReportedByAnotherNode(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		r.core.script = func(Debit) script { return script{work: time.Second} }
		x := r.order()
		var asks sync.WaitGroup
		asks.Go(func() { r.confirmAt(1, x) })
		time.Sleep(100 * time.Millisecond)
		asks.Go(func() {
			if got := r.confirmAt(firstWorker, x); got.Payment.State != journal.StateSettled || got.Verdict != journal.Attached {
				t.Errorf("got %+v", got)
			}
		})
		asks.Go(func() {
			start := time.Now()
			p, ok, err := r.nodes[firstWorker+1].Await(x.Payment, 2, time.Now().Add(10*time.Second))
			if !ok || err != nil || p.State != journal.StateSettled || time.Since(start) > 1200*time.Millisecond {
				t.Errorf("%v, %v, %v after %v", p.State, ok, err, time.Since(start))
			}
		})
		// The nodes used for lookups fail meanwhile, so the workers must continue to wait at others.
		time.Sleep(300 * time.Millisecond)
		for _, w := range []int{firstWorker, firstWorker + 1} {
			r.each(w, (*testLink).cut)
		}
		asks.Wait()
	})
}

// The outcome comes while the worker is cut off. It learns the outcome when it is connected again, not only when it
// gives up waiting.
func TestWorker_SeesMissedOutcomesWhenItReconnects(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		r.core.script = func(Debit) script { return script{work: time.Second} }
		x := r.order()
		var asks sync.WaitGroup
		asks.Go(func() { r.confirmAt(1, x) })
		time.Sleep(100 * time.Millisecond)
		start := time.Now()
		within := func(p journal.Payment) {
			if took := time.Since(start); p.State != journal.StateSettled || took > 4*time.Second {
				t.Errorf("%v after %v", p.State, took)
			}
		}
		asks.Go(func() { within(r.confirmAt(firstWorker, x).Payment) })
		asks.Go(func() {
			p, _, _ := r.nodes[firstWorker].Await(x.Payment, 2, time.Now().Add(30*time.Second))
			within(p)
		})
		time.Sleep(200 * time.Millisecond)
		r.partitioned[firstWorker].Store(true)
		r.cut(firstWorker)
		time.Sleep(2 * time.Second)
		r.partitioned[firstWorker].Store(false)
		asks.Wait()
	})
}

// An answer that no leader confirms is marked as stale, whichever of its two streams a worker lacks. The same holds for
// nodes with a journal.
func TestUnknownIsNotFailed_UnconfirmedAnswersAreMarkedAsStale(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		w := r.nodes[firstWorker]
		x, other := r.order(), r.order()
		f := func(n *Node, want, listed error) {
			t.Helper()
			if p, ok, err := n.Payment(x.Payment); !ok || p.State != journal.StateReceived || !errors.Is(err, want) || want == nil && err != nil {
				t.Errorf("node %d: %v, %v, %v", n.executor.Node, p.State, ok, err)
			}
			if s, ok, err := n.Standing(x.Payment); !ok || s.State != journal.StateReceived || !errors.Is(err, want) || want == nil && err != nil {
				t.Errorf("node %d: Standing returned %v, %v, %v", n.executor.Node, s.State, ok, err)
			}
			if _, err := n.PaymentsOf(1, journal.PaymentID{}); !errors.Is(err, listed) || listed == nil && err != nil {
				t.Errorf("node %d, a customer's payments: %v", n.executor.Node, err)
			}
		}
		f(w, nil, nil)
		f(r.nodes[1], nil, nil)
		// There is a leader, but no node for lookups.
		r.noReads.Store(true)
		remote := w.reader.(*remoteReader)
		remote.mu.Lock()
		link := remote.link
		remote.mu.Unlock()
		link.Close(nil)
		link.Wait()
		time.Sleep(time.Millisecond)
		f(w, ErrStale, ErrUnavailable)
		if _, ok, err := w.Payment(other.Payment); ok || !errors.Is(err, ErrUnavailable) {
			t.Errorf("a payment that it has never seen: %v, %v", ok, err)
		}
		if !w.Led() {
			t.Error("the stream to the leader has ended as well, so this test checks nothing")
		}
		r.noReads.Store(false)
		r.asks(firstWorker)
		f(w, nil, nil)
		// There is a node for lookups, but no leader.
		r.members[0].depose(vanishes)
		time.Sleep(time.Millisecond)
		f(w, ErrStale, ErrStale)
		f(r.nodes[1], ErrStale, ErrStale)
		f(r.nodes[0], ErrStale, ErrStale)
	})
}

func TestRule8_OlderPaymentsAndSettingsAreIgnored(t *testing.T) {
	remote := newRemoteReader(nil)
	n := &Node{reader: remote}
	remote.n = n
	id := journal.PaymentID{1}
	for _, version := range []uint32{1, 3, 2} {
		remote.remember(journal.Payment{ID: id, State: journal.StateReceived, Version: version})
	}
	if p, _ := remote.cache.get(id); p.Version != 3 {
		t.Errorf("version %d is remembered", p.Version)
	}
	put := func(applied uint64, name string) error {
		partner := journal.Partner{ID: 1, Name: name}
		return remote.handleSettings(&wire.Settings{First: true, Last: true, Applied: applied, Partners: []*wire.Partner{stream.PutPartner(&partner)}})
	}
	n.linkTerm.Store(1)
	if n.Joined() {
		t.Error("the worker counts as joined without knowing any partner")
	}
	n.linkTerm.Store(0) // when it loses its leader, it stays ready for a moment
	if put(7, "old") != nil || !n.Joined() || put(8, "new") != nil || put(8, "newer") != nil {
		t.Error("newer settings were ignored")
	}
	if err := put(7, "old"); !errors.Is(err, errBehind) {
		t.Errorf("got %v", err)
	}
	if err := remote.handleSettings(&wire.Settings{First: true, Applied: 9}); err != nil {
		t.Error(err)
	}
	if p, ok := remote.partner(1); !ok || p.Name != "newer" {
		t.Errorf("incomplete settings were used: %+v", p)
	}
}

// A worker never shows an older state than before, whichever node it asks next.
func TestRule8_WorkerNeverShowsAnOlderState(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		x := r.order()
		w := r.nodes[firstWorker]
		for i := range r.members {
			if i != 0 {
				r.members[i].lag.Store(int64(time.Hour))
			}
		}
		time.Sleep(10 * time.Millisecond)
		// The worker must see everything that the leader had when it found that there is no such payment.
		x2 := r.create()
		if p, ok, err := w.Payment(x2.Payment); err == nil && !ok {
			t.Errorf("%v is not found", p)
		}
		r.nodes[0].Submit(&journal.Command{Body: &command.Command_EndSession{EndSession: &command.EndSession{Customer: uint64(x.Customer), SessionEpoch: 1}}}, time.Now().Add(time.Second))
		w.CatchUp(time.Second)
		for range 40 {
			a, ok, err := w.Access(x.Customer)
			if err == nil && (!ok || !a.Ended) {
				t.Errorf("node %d shows an ended session as being in force: %+v", r.asks(firstWorker)+1, a)
			}
			time.Sleep(50 * time.Millisecond)
			r.each(firstWorker, (*testLink).cut)
		}
	})
}

// "Not found" is reported only after the leader has confirmed it.
func TestRule8_WorkerAsksTheLeaderBeforeItSaysNotFound(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		for i := range r.members {
			r.members[i].lag.Store(int64(200 * time.Millisecond))
		}
		time.Sleep(time.Second)
		for range 10 {
			x := r.create()
			if p, ok, err := r.nodes[firstWorker].Payment(x.Payment); !ok || err != nil {
				t.Errorf("%v, %v, %v", p.State, ok, err)
			}
		}
		x := r.create()
		x.Payment[15]++
		if _, ok, err := r.nodes[firstWorker].Payment(x.Payment); ok || err != nil {
			t.Errorf("a payment that does not exist: %v, %v", ok, err)
		}
		r.members[0].depose(vanishes)
		time.Sleep(50 * time.Millisecond)
		if _, ok, err := r.nodes[firstWorker].Payment(x.Payment); ok || !errors.Is(err, ErrUnavailable) {
			t.Errorf("without a leader: %v, %v", ok, err)
		}
	})
}

// The node that a worker asks may not have applied yet what the worker has just done. Partners that asked for the status of a new
// payment there were warned that no leader confirms it.
func TestWorker_DoesNotDoubtItsOwnPayments(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		for i := range r.members {
			r.members[i].lag.Store(int64(200 * time.Millisecond))
		}
		time.Sleep(time.Second)
		id := r.create().Payment
		id[15]++
		r.submit(firstWorker, &journal.Command{Body: &command.Command_CreatePayment{CreatePayment: &command.CreatePayment{
			PaymentId: id[:], Partner: 1, IdempotencyKey: id[:], RequestHash: id[:], AmountMinor: 1990, Currency: "CNY", CreditorAccount: "1", CreditorName: "Shop",
			EndToEndId: "order-1", RedirectUri: "https://shop.example/back", ExpiresMs: time.Now().Add(time.Minute).UnixMilli(),
		}}})
		if p, ok, err := r.nodes[firstWorker].Payment(id); !ok || err != nil {
			t.Errorf("%v, %v, %v", p.State, ok, err)
		}
	})
}

// A worker without any connection grants nothing. It marks what it has seen before as stale, and reports everything
// else as unavailable.
func TestWorker_WithoutConnectionsGrantsNothingAndMarksAnswersAsStale(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		w := r.nodes[firstWorker]
		seen, other, done := r.order(), r.order(), r.order()
		r.confirmAt(firstWorker, done)
		if _, ok, err := w.Payment(seen.Payment); !ok || err != nil {
			t.Fatalf("%v, %v", ok, err)
		}
		r.partitioned[firstWorker].Store(true)
		r.cut(firstWorker)
		time.Sleep(time.Second)
		if refusal, ok := w.Refused(gate.Confirm); ok {
			t.Errorf("refused with %v immediately after the leader was lost", refusal.Reason)
		}
		if p, ok, err := w.Payment(seen.Payment); !ok || !errors.Is(err, ErrStale) || p.State != journal.StateReceived {
			t.Errorf("a payment that it has seen: %v, %v, %v", p.State, ok, err)
		}
		if p, ok, err := w.Payment(done.Payment); !ok || err != nil || p.State != journal.StateSettled {
			t.Errorf("a finished payment, which never changes: %v, %v, %v", p.State, ok, err)
		}
		if _, ok, err := w.Payment(other.Payment); ok || !errors.Is(err, ErrUnavailable) {
			t.Errorf("a payment that it has never seen: %v, %v", ok, err)
		}
		if page, err := w.PaymentsOf(done.Customer, journal.PaymentID{}); len(page) != 0 || !errors.Is(err, ErrUnavailable) {
			t.Errorf("a customer's payments: %d, %v", len(page), err)
		}
		if _, _, err := w.Access(1); !errors.Is(err, ErrUnavailable) {
			t.Errorf("access: %v", err)
		}
		if _, ok := w.Partner(1); !ok {
			t.Error("the worker has forgotten the partners")
		}
		time.Sleep(LeaderlessMax)
		if refusal, ok := w.Refused(gate.Confirm); !ok || refusal.Reason != gate.NoLeader {
			t.Errorf("long after the leader was lost, Refused returned %v, %v", refusal.Reason, ok)
		}
		seen.Budget = 2 * time.Second
		if got, err := w.Confirm(seen); !errors.Is(err, ErrNoLeader) || got.Refusal != nil {
			t.Errorf("confirm: %+v, %v", got, err)
		}
		if w.Led() {
			t.Error("the worker still counts as led")
		}
		r.partitioned[firstWorker].Store(false)
		time.Sleep(500 * time.Millisecond)
		if p, ok, err := w.Payment(seen.Payment); !ok || err != nil || p.State != journal.StateReceived || !w.Led() {
			t.Errorf("after it was reconnected: %v, %v, %v", p.State, ok, err)
		}
		r.is(seen, journal.StateReceived, 0)
	})
}

// If the node used for lookups dies, or falls silent without closing its connections, the worker uses another one.
// Followers learn of a dead leader's last commit only from the next leader. Until then, none may answer a worker that has seen it.
func TestWorker_LookupWaitsForAnElection(t *testing.T) {
	f := func(election time.Duration, want error) {
		t.Helper()
		withWorkers(t, func(t *testing.T, r *testCluster) {
			w, old := r.nodes[firstWorker], r.asks(firstWorker)
			r.lead(old)
			r.members[(old+1)%3].lag.Store(int64(election))
			r.members[(old+2)%3].lag.Store(int64(election))
			time.Sleep(10 * time.Millisecond) // the lag begins with the followers' next round
			x := r.create()
			if _, ok, err := w.Payment(x.Payment); !ok || err != nil {
				t.Fatalf("%v, %v", ok, err)
			}
			r.partitioned[old].Store(true)
			r.cut(old)
			start := time.Now()
			_, _, err := w.Access(1)
			if took := time.Since(start); !errors.Is(err, want) || took <= AskWait || took > LeaderlessMax/2 {
				t.Errorf("an election of %v: %v after %v, want %v", election, err, took, want)
			}
			time.Sleep(LeaderlessMax)
			start = time.Now()
			if _, _, err := w.Access(1); !errors.Is(err, want) || time.Since(start) > AskWait {
				t.Errorf("an election of %v, later: %v after %v, want %v", election, err, time.Since(start), want)
			}
		})
	}
	f(1500*time.Millisecond, nil)
	f(time.Minute, ErrUnavailable)
}

func TestWorker_ReplacesALookupNodeThatIsDeadOrSilent(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		x := r.order()
		w := r.nodes[firstWorker]
		for range 5 {
			first := r.asks(firstWorker)
			r.partitioned[first].Store(true)
			r.cut(first)
			start := time.Now()
			if _, ok, err := w.Payment(x.Payment); !ok || err != nil && !errors.Is(err, ErrStale) {
				t.Errorf("%v, %v", ok, err)
			}
			if second := r.asks(firstWorker); second == first || time.Since(start) > stream.SilenceMax {
				t.Errorf("the worker went from node %d to node %d after %v", first+1, second+1, time.Since(start))
			}
			r.partitioned[first].Store(false)
			r.lead((first + 1) % 3)
		}
		silent := r.asks(firstWorker)
		r.each(firstWorker, func(l *testLink) { l.far.delay.Store(int64(time.Hour)) })
		time.Sleep(2 * stream.SilenceMax)
		if _, ok, err := w.Payment(x.Payment); !ok || err != nil {
			t.Errorf("after node %d fell silent: %v, %v", silent+1, ok, err)
		}
	})
}

// A worker does not use a node that has lost contact with the cluster, unless it has lost it, too.
func TestWorker_ReplacesALookupNodeWithoutALeader(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		first := r.asks(firstWorker)
		r.lead((first + 1) % 3)
		first = r.asks(firstWorker)
		if first == (first+1)%3 {
			t.Fatal("the worker uses the leader for its lookups, so this test checks nothing")
		}
		r.leaderUnknown[first].Store(true)
		r.partitioned[first].Store(false)
		r.nodes[first].inbox.do(func(l *leader) { l.disconnectLeader(errOtherTerm) })
		time.Sleep(2 * time.Second)
		if second := r.asks(firstWorker); second == first && r.nodes[firstWorker].Led() && !r.nodes[second].Led() {
			t.Errorf("the worker still uses node %d", second+1)
		}
	})
}

// The node used for lookups is cut off from the others, which have elected a new leader. The worker finds it nevertheless.
// It stayed without a leader, and served nobody, for as long as that node was cut off.
func TestWorker_FindsALeaderThatItsLookupNodeDoesNotKnow(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		first := r.asks(firstWorker)
		r.lead(first)
		first = r.asks(firstWorker)
		r.leaderUnknown[first].Store(true)
		r.lead((first + 1) % 3)
		if got := r.confirmAt(firstWorker, r.order()); got.Payment.State != journal.StateSettled {
			t.Errorf("%+v", got)
		}
	})
}

// While no coordinator leads, a worker names no leader, and does not keep the coordinators busy.
func TestWorker_WithoutAnyLeaderNamesNone(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		r.elect(0)
		r.members[0].depose(vanishes)
		time.Sleep(time.Second)
		knocks := r.dials.Load()
		for range 100 {
			if leader := r.nodes[firstWorker].Status().Reads.Leader; leader != 0 {
				t.Fatalf("node %d leads, says the worker", leader)
			}
			time.Sleep(100 * time.Millisecond)
		}
		if n := r.dials.Load() - knocks; n > 2*10*10 {
			t.Errorf("two workers connected %d times in 10 s", n)
		}
	})
}

// A worker has all keys and partners, and learns of changes quickly.
func TestWorker_LearnsNewPartnersAndKeys(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		put := func(body *journal.Command) {
			t.Helper()
			if result, err := r.nodes[firstWorker+1].Submit(body, time.Now().Add(time.Second)); err != nil || result.Verdict != journal.Done {
				t.Fatalf("%v, %v", result.Verdict, err)
			}
		}
		print := [32]byte{1, 2, 3}
		for id := uint32(2); id < 40; id++ {
			put(&journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{
				Id: id, Name: "Another", RedirectUris: []string{"https://shop.example/back"}, Fingerprints: [][]byte{append([]byte{byte(id)}, print[1:]...)},
			}}})
		}
		put(&journal.Command{Body: &command.Command_PutKey{PutKey: &command.PutKey{Id: 1, Sealed: []byte("sealed")}}})
		time.Sleep(200 * time.Millisecond)
		put(&journal.Command{Body: &command.Command_KeepKey{KeepKey: &command.KeepKey{}}})
		time.Sleep(200 * time.Millisecond)
		for _, w := range r.nodes[firstWorker:] {
			print[0] = 39
			if p, ok := w.PartnerByFingerprint(print); !ok || p.ID != 39 || len(w.Partners()) != 39 {
				t.Errorf("%+v, %v, %d partners", p, ok, len(w.Partners()))
			}
			if keys := w.Keys(); len(keys) != 1 || string(keys[0].Sealed) != "sealed" || keys[0].Created == 0 || !keys[0].Kept {
				t.Errorf("%+v", keys)
			}
		}
	})
}

func TestWorker_LearnsThatItIsDrained(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		put := func(c *command.Command) {
			t.Helper()
			if result, err := r.nodes[0].Submit(&journal.Command{Body: c.Body}, time.Now().Add(time.Second)); err != nil || result.Verdict != journal.Done {
				t.Fatal(result.Verdict, err)
			}
		}
		w := r.nodes[firstWorker]
		worker := w.executor.Node
		for node := r.nodes[0].Membership().NextNode; node <= worker; node++ {
			put(&command.Command{Body: &command.Command_PutNode{PutNode: &command.PutNode{Node: uint32(node), Role: command.Role_ROLE_WORKER}}})
		}
		f := func(on bool, reason string) {
			t.Helper()
			put(&command.Command{Body: &command.Command_DrainNode{DrainNode: &command.DrainNode{Node: uint32(worker), On: on, Reason: reason, Operator: "test"}}})
			time.Sleep(100 * time.Millisecond)
			if since, why := w.Draining(); since > 0 != on || on && why != reason {
				t.Errorf("Draining returned %d, %q; want %v, %q", since, why, on, reason)
			}
			if since, _ := r.nodes[firstWorker+1].Draining(); since != 0 {
				t.Error("another worker counts as drained")
			}
		}
		f(true, "a new kernel")
		f(false, "back")
	})
}

// A worker can serve less than a second after its process has started. The same holds for one that replaces a dead
// worker.
func TestWorker_IsReadyInLessThanASecond(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		r.kill(firstWorker)
		start := time.Now()
		r.bootWorker(firstWorker)
		for !r.nodes[firstWorker].Joined() {
			time.Sleep(time.Millisecond)
		}
		if took := time.Since(start); took > 500*time.Millisecond {
			t.Errorf("the worker was ready after %v", took)
		}
		if got := r.confirmAt(firstWorker, r.order()); got.Payment.State != journal.StateSettled {
			t.Errorf("%+v", got)
		}
	})
}

// When the leader dies, a worker follows the next one, and repeats its unanswered calls there.
func TestWorker_FollowsALeaderChange(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		r.core.script = func(Debit) script { return script{work: 300 * time.Millisecond} }
		for i := range 6 {
			x := r.order()
			done := make(chan struct{})
			go func() {
				defer close(done)
				got, err := r.nodes[firstWorker].Confirm(x)
				if err != nil || got.Payment.State != journal.StateSettled && got.Payment.Reason != journal.ReasonNotSent {
					t.Errorf("%+v, %v", got, err)
				}
			}()
			time.Sleep(time.Duration(i) * time.Millisecond)
			start := time.Now()
			r.lead((i + 1) % 3)
			if took := time.Since(start); took > 400*time.Millisecond {
				t.Errorf("the worker followed after %v", took)
			}
			<-done
		}
	})
}

// The node used for lookups installs a snapshot with the change that a worker waits for, and with new partners.
func TestWorker_SeesChangesThatCameWithASnapshot(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		r.core.script = func(Debit) script { return script{work: time.Second} }
		x := r.order()
		at := r.asks(firstWorker)
		if at == 0 {
			r.lead(1)
		}
		r.members[at].lag.Store(int64(time.Hour))
		time.Sleep(10 * time.Millisecond)
		var asks sync.WaitGroup
		asks.Go(func() { r.confirmAt((at+1)%3, x) })
		start := time.Now()
		asks.Go(func() {
			p, _, _ := r.nodes[firstWorker].Await(x.Payment, 2, time.Now().Add(30*time.Second))
			if p.State != journal.StateSettled || time.Since(start) > 3*time.Second {
				t.Errorf("%v after %v", p.State, time.Since(start))
			}
		})
		put := &journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{Id: 2, Name: "Another", RedirectUris: []string{"https://shop.example/back"}}}}
		if result, err := r.nodes[(at+1)%3].Submit(put, time.Now().Add(time.Second)); err != nil || result.Verdict != journal.Done {
			t.Fatal(result.Verdict, err)
		}
		time.Sleep(2 * time.Second)
		r.members[at].install()
		asks.Wait()
		time.Sleep(100 * time.Millisecond)
		if _, ok := r.nodes[firstWorker].Partner(2); !ok {
			t.Error("the worker does not know the new partner")
		}
	})
}

func FuzzFar(f *testing.F) {
	seed := func(m *wire.Message) {
		raw, err := m.MarshalVT()
		if err != nil {
			f.Fatal(err)
		}
		f.Add(raw)
	}
	p := journal.Payment{ID: journal.PaymentID{1}, State: journal.StateSettled, Version: 3}
	seed(&wire.Message{Body: &wire.Message_Told{Told: &wire.Told{Id: 1, Found: true, Applied: 7, Payment: stream.PutPayment(&p)}}})
	seed(&wire.Message{Body: &wire.Message_Told{Told: &wire.Told{Id: 1, Found: true, Customer: stream.PutCustomer(&journal.Customer{ID: 1, Accounts: make([]journal.Account, 1)})}}})
	seed(&wire.Message{Body: &wire.Message_Told{Told: &wire.Told{Id: 1, Access: stream.PutAccess(&journal.Access{Epoch: 1})}}})
	seed(&wire.Message{Body: &wire.Message_Touched{Touched: &wire.Touched{All: true, SentUs: 1, Touches: []*wire.Touch{{Part: 1, Customer: 1, Access: &wire.Access{Epoch: 1}}}}}})
	partner := journal.Partner{ID: 1, Fingerprints: make([][32]byte, 1)}
	seed(&wire.Message{Body: &wire.Message_Settings{Settings: &wire.Settings{First: true, Last: true, Keys: []*wire.Key{stream.PutKey(&journal.Key{ID: 1})}, Partners: []*wire.Partner{stream.PutPartner(&partner)}}}})
	seed(&wire.Message{Body: &wire.Message_Settings{Settings: &wire.Settings{First: true, Last: true, Draining: &wire.Draining{SinceMs: 1, Reason: "a new kernel"}}}})
	seed(&wire.Message{Body: &wire.Message_Heartbeat{Heartbeat: &wire.Heartbeat{Leader: 1, LeaderTerm: 2, Led: true}}})
	seed(&wire.Message{Body: &wire.Message_Ask{Ask: &wire.Ask{Id: 1, What: wire.What_WHAT_CHANGE, Key: make([]byte, 16)}}})
	cache := newPageCache(1, true)
	f.Cleanup(cache.close)
	f.Fuzz(func(t *testing.T, raw []byte) {
		var m wire.Message
		if m.UnmarshalVT(raw) != nil {
			return
		}
		remote := newRemoteReader(nil)
		n := &Node{reader: remote, log: &workerLog{remote}, closing: make(chan struct{})}
		remote.n, n.cache, n.metrics = n, cache, newMetrics(n)
		close(n.closing)
		remote.begin(&wire.Ask{What: wire.What_WHAT_PAYMENT}, func(told *wire.Told) {
			stream.TakeCustomer(told.GetCustomer())
			_, _ = stream.TakeAccess(told.GetAccess())
		})
		_ = remote.handleMessage(&m)
		_, _ = remote.partner(1)
		// The same on the node that is asked.
		n.reader, n.log = localReader{n}, &fakeLog{disk: &disk{machine: journal.New(journal.NewMemoryStore(), journal.DefaultLimits())}}
		near, far := net.Pipe()
		defer near.Close()
		go func() { _, _ = io.Copy(io.Discard, near) }()
		var traffic stream.Traffic
		link := stream.NewLink(far, &traffic)
		defer link.Wait()
		defer link.Close(nil)
		r := &readSession{n: n, link: link, wake: make(chan struct{}, 1), waits: make(map[uint64]*waiter)}
		if ask := m.GetAsk(); ask != nil {
			_ = r.handleRequest(ask)
			r.forget(ask.Id)
		}
	})
}

// A worker's stream ends at the moment when a payment that it waits for changes. This once caused a deadlock, and the
// coordinator's state machine, which reports the change, never applied another entry.
func TestWorkerThatDisconnectsDoesNotBlockTheStateMachine(t *testing.T) {
	r := newTestNode(t)
	defer r.close()
	r.boot()
	near, far := net.Pipe()
	served := make(chan error, 1)
	go func() { served <- r.node.Serve(far, 50) }()
	var traffic stream.Traffic
	link, _, err := stream.Knock(near, stream.Identity{Node: 50, Incarnation: 1, Reads: true, Journal: journal.VersionNewest}, &traffic)
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		for err := error(nil); err == nil; {
			_, err = link.Read()
		}
	}()
	id := journal.PaymentID{1}
	link.Send(&wire.Message{Body: &wire.Message_Ask{Ask: &wire.Ask{Id: 1, What: wire.What_WHAT_CHANGE, Key: id[:]}}})
	watch := r.node.watch.shard(id)
	for waits := false; !waits; time.Sleep(time.Millisecond) {
		watch.mu.Lock()
		waits = watch.by[id] != nil
		watch.mu.Unlock()
	}
	watch.mu.Lock() // as watch.changed does while it reports a change
	link.Close(nil)
	time.Sleep(50 * time.Millisecond)
	told := make(chan struct{})
	go func() {
		watch.by[id].notify()
		close(told)
	}()
	select {
	case <-told:
	case <-time.After(5 * time.Second):
		t.Fatal("the state machine still waits")
	}
	watch.mu.Unlock()
	<-served
}

// The journal has not accepted the outcome that a worker reported. Until the payment has ended, the worker must not
// conclude that its permit was lost, although it has no copy of the journal to look in.
func TestAtMostOneDebit_WorkerRemembersASentPaymentUntilItsOutcome(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		x := r.order()
		asked := func(f func(l *leader)) (out bool) {
			done := make(chan bool)
			r.nodes[firstWorker].inbox.do(func(l *leader) {
				f(l)
				done <- l.confirmations[x.Payment] != nil
			})
			return <-done
		}
		sent := &call{kind: kindAuthorise, payment: x.Payment}
		said := &call{grant: sent, payment: x.Payment, result: journal.Result{Payment: journal.Payment{ID: x.Payment, State: journal.StateAuthorised}}}
		if !asked(func(l *leader) {
			l.confirmations[x.Payment] = sent
			l.outcomeCommitted(said)
			l.forgetEnded()
		}) {
			t.Error("the payment was forgotten at once")
		}
		time.Sleep(time.Second)
		if !asked((*leader).forgetEnded) {
			t.Error("the payment was forgotten before its outcome")
		}
		r.confirmAt(1, x)
		time.Sleep(time.Second)
		if asked((*leader).forgetEnded) {
			t.Error("the payment is still remembered after its outcome")
		}
		if left := leftovers(r.nodes[firstWorker]); left != "" {
			t.Errorf("the worker still holds %s", left)
		}
	})
}

// A worker that was removed and started again is refused by all coordinators. It must not keep them busy.
func TestRejectedWorkerTriesOnceASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestNode(t)
		var knocks atomic.Int64
		n, err := NewWorker(Config{
			Replica: replica.Config{Node: 4}, Core: r.core, Gate: r.cfg.Gate, Line: r.cfg.Line, SignIns: r.cfg.SignIns,
			Coordinators: func() []journal.NodeID { return []journal.NodeID{1, 2, 3} },
			Dial: func(context.Context, journal.NodeID) (net.Conn, error) {
				knocks.Add(1)
				return nil, errUnreachable
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		time.Sleep(100 * time.Millisecond)
		if k := knocks.Load(); k < 3 {
			t.Errorf("only %d of 3 coordinators were tried in a tenth of a second", k)
		}
		time.Sleep(time.Minute)
		if k := knocks.Load(); k < 40 || k > 100 {
			t.Errorf("%d attempts in a minute, want 40 to 100", k)
		}
	})
}
