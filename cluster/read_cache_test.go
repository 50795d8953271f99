package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/stream"
)

const testCacheEntries = 256

func signOut(customer journal.CustomerID, epoch journal.Epoch) *journal.Command {
	return &journal.Command{Body: &command.Command_EndSession{EndSession: &command.EndSession{Customer: uint64(customer), SessionEpoch: uint64(epoch)}}}
}

func signInAgain(customer journal.CustomerID) *journal.Command {
	return &journal.Command{Body: &command.Command_SignIn{SignIn: &command.SignIn{Customer: uint64(customer)}}}
}

func rename(customer journal.CustomerID, name string) *journal.Command {
	id := uint64(customer)
	return &journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{
		Id: id, Username: fmt.Sprintf("customer-%d", id), PasswordSealed: []byte("sealed"), TotpSealed: []byte("sealed"), Name: "Li", ReservedMessage: name, Locale: "en",
		Accounts: []*command.Account{{Number: accountOf(id), Currency: "CNY", Label: "Wages"}},
	}}}
}

// pageView is what a page reads, and how many lookups at a coordinator that took.
type pageView struct {
	access  journal.Access
	payment journal.Payment
	err     error
	lookups int
}

func view(n *Node, x Confirmation) (v pageView) {
	before := testutil.ToFloat64(n.metrics.lookups)
	var errs [2]error
	v.access, _, errs[0] = n.CachedAccess(x.Customer)
	v.payment, _, errs[1] = n.CachedPayment(x.Payment)
	v.err, v.lookups = errors.Join(errs[:]...), int(testutil.ToFloat64(n.metrics.lookups)-before)
	synctest.Wait() // for ristretto
	return v
}

// warm returns a payment whose page the first worker serves from its cache.
func (r *testCluster) warm() (*Node, Confirmation) {
	r.t.Helper()
	w, x := r.nodes[firstWorker], r.order()
	time.Sleep(2 * stream.HeartbeatEvery)
	if first, second := view(w, x), view(w, x); first.lookups != 2 || second.lookups != 0 || second.err != nil || !reflect.DeepEqual(first.payment, second.payment) {
		r.t.Fatalf("the first view: %+v\nthe second: %+v", first, second)
	}
	return w, x
}

func (r *testCluster) readLink(w *Node) *stream.Link {
	r.asks(firstWorker)
	remote := w.reader.(*remoteReader)
	remote.mu.Lock()
	defer remote.mu.Unlock()
	return remote.link
}

func TestOutMeansOut_RevocationsArePushedToWorkers(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		w, x := r.warm()
		for _, cmd := range []*journal.Command{
			signOut(x.Customer, 1),
			signInAgain(x.Customer),
			{Body: &command.Command_Attempt{Attempt: &command.Attempt{Customer: uint64(x.Customer), Factor: command.Factor_FACTOR_TOTP}}},
			{Body: &command.Command_Unlock{Unlock: &command.Unlock{Customer: uint64(x.Customer)}}},
		} {
			before := view(w, x).access
			r.submit(1, cmd)
			time.Sleep(10 * time.Millisecond)
			want, _, _ := r.nodes[0].Access(x.Customer)
			if v := view(w, x); v.access != want || want == before || v.lookups != 0 {
				t.Errorf("after %T: %+v with %d lookups, want %+v", cmd.Body, v.access, v.lookups, want)
			}
		}
	})
}

func TestOutMeansOut_AWorkerLearnsOfTheRecoveryOfAProvidersCustomer(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		w, _ := r.warm()
		f := func(cmd *journal.Command, recovered bool) {
			t.Helper()
			r.submit(1, cmd)
			time.Sleep(10 * time.Millisecond)
			if c, _, err := w.Customer("carol"); err != nil || !c.ByProvider || (c.Recovered != 0) != recovered {
				t.Errorf("after %T the worker reads %+v, %v", cmd.Body, c, err)
			}
		}
		f(providerCustomer(), false)
		recovery := &command.RecoverCustomer{Customer: 900, ByProvider: true, Reason: "theft", Operator: "ann"}
		f(&journal.Command{Body: &command.Command_RecoverCustomer{RecoverCustomer: recovery}}, true)
	})
}

func TestCache_ShowsAPaymentThatAnotherNodeHasConfirmed(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		w, x := r.warm()
		r.confirmAt(1, x)
		time.Sleep(10 * time.Millisecond)
		if first, second := view(w, x), view(w, x); first.payment.State != journal.StateSettled || first.lookups != 1 || second.lookups != 0 {
			t.Errorf("%v after %d lookups, then %d", first.payment.State, first.lookups, second.lookups)
		}
	})
}

func TestCache_HasThePaymentThatItsNodeHasJustConfirmed(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		for i, n := range r.nodes {
			x := r.order()
			r.confirmAt(i, x)
			synctest.Wait()
			hits := testutil.ToFloat64(n.metrics.cachedPayments.hits)
			got, _, err := n.CachedPayment(x.Payment)
			want, _, _ := r.nodes[0].Payment(x.Payment)
			if hit := testutil.ToFloat64(n.metrics.cachedPayments.hits) > hits; !hit || err != nil || got != want {
				t.Errorf("node %d: hit: %v, %v\n%+v, want\n%+v", i+1, hit, err, got, want)
			}
		}
	})
}

func TestCache_RevisionsChangeWithTheirPartOnly(t *testing.T) {
	withWorkers(t, func(t *testing.T, r *testCluster) {
		time.Sleep(2 * stream.HeartbeatEvery)
		for i, n := range r.nodes {
			x := r.order()
			x.TOTPMax = 1_000_000
			record, factors := n.CustomerRevisions(x.Customer)
			r.confirmAt(0, x)
			time.Sleep(10 * time.Millisecond)
			paid, counted := n.CustomerRevisions(x.Customer)
			r.submit(0, rename(x.Customer, "grey heron"))
			time.Sleep(10 * time.Millisecond)
			if imported, _ := n.CustomerRevisions(x.Customer); record == 0 || paid != record || counted == factors || imported == record {
				t.Errorf("node %d: the record has revisions %d, %d, %d, the factors %d, %d", i+1, record, paid, imported, factors, counted)
			}
		}
	})
}

func TestCache_IsNotUsedWithoutRecentPushes(t *testing.T) {
	for name, fault := range map[string]func(r *testCluster, w *Node){
		"the stream ends": func(r *testCluster, w *Node) {
			r.noReads.Store(true)
			r.readLink(w).Close(nil)
			synctest.Wait()
		},
		"the stream is slow": func(r *testCluster, _ *Node) { // messages keep coming, but they are old
			r.each(firstWorker, func(l *testLink) { l.far.delay.Store(int64(CacheTrustedFor + 50*time.Millisecond)) })
			time.Sleep(CacheTrustedFor)
			for range 100 {
				if r.nodes[firstWorker].usesCache() {
					r.t.Fatal("old pushes are trusted")
				}
				time.Sleep(10 * time.Millisecond)
			}
		},
		"the coordinator hangs": func(r *testCluster, _ *Node) {
			r.members[r.asks(firstWorker)].freeze(time.Second)
			time.Sleep(CacheTrustedFor)
		},
		"the next coordinator ignores the subscription": func(r *testCluster, w *Node) { // as earlier versions do
			r.readLink(w).Close(nil)
			synctest.Wait()
			r.readLink(w).Beat(w.heartbeat(0))
			time.Sleep(time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withWorkers(t, func(t *testing.T, r *testCluster) {
				w, x := r.warm()
				fault(r, w)
				if record, factors := w.CustomerRevisions(x.Customer); record != 0 || factors != 0 {
					t.Errorf("revisions %d and %d", record, factors)
				}
				if v := view(w, x); v.lookups == 0 {
					t.Errorf("%d lookups", v.lookups)
				}
			})
		})
	}
}

func TestOutMeansOut_WorkerDropsItsCacheAfterMissedPushes(t *testing.T) {
	for name, miss := range map[string]func(r *testCluster, w *Node, revoke func()){
		"between two streams": func(r *testCluster, w *Node, revoke func()) {
			r.noReads.Store(true)
			r.readLink(w).Close(nil)
			revoke()
			r.noReads.Store(false)
			r.asks(firstWorker)
		},
		"in another machine's snapshot": func(r *testCluster, _ *Node, revoke func()) {
			m := r.members[r.asks(firstWorker)]
			if m.index == 0 {
				r.lead(1)
			}
			m.lag.Store(int64(time.Hour))
			time.Sleep(10 * time.Millisecond)
			revoke()
			m.mu.Lock()
			m.machine, m.applied = r.fresh(m.index).machine, 0
			told := m.told
			m.told = nil
			m.catchUp(len(r.group.entries))
			m.told = told
			m.mu.Unlock()
			m.whole()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withWorkers(t, func(t *testing.T, r *testCluster) {
				w, x := r.warm()
				miss(r, w, func() { r.submit(r.leading(), signOut(x.Customer, 1)) })
				time.Sleep(2 * stream.HeartbeatEvery)
				if first, second := view(w, x), view(w, x); !first.access.Ended || first.lookups != 2 || second.lookups != 0 {
					t.Errorf("%+v after %d lookups, then %d", first.access, first.lookups, second.lookups)
				}
			})
		})
	}
}

func TestCache_CoordinatorPushesNothingToAWorkerWithoutOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestCluster(t)
		defer r.close()
		r.addWorkers()
		r.lead(0)
		w, x := r.nodes[firstWorker], r.order()
		link := r.readLink(w)
		r.submit(0, signOut(x.Customer, 1))
		time.Sleep(time.Second)
		if view(w, x); view(w, x).lookups != 2 || link.Err() != nil {
			t.Errorf("a view was cached, or the stream has ended: %v", link.Err())
		}
	})
}

// cacheReader reads customers as package session does, through a cache that stores late and in any order.
type cacheReader struct {
	n      *Node
	random *rand.Rand
	kept   map[journal.CustomerID][]keptName
	hits   int
}

type keptName struct {
	revision uint64
	name     string
}

func (c *cacheReader) name(id journal.CustomerID) (string, error) {
	revision, _ := c.n.CustomerRevisions(id)
	if all := c.kept[id]; len(all) > 0 {
		if k := all[len(all)-1-c.random.IntN(min(len(all), 2))]; k.revision == revision && revision != 0 {
			c.hits++
			return k.name, nil
		}
	}
	record, _, err := c.n.CustomerByID(id)
	if err == nil {
		c.kept[id] = append(c.kept[id], keptName{revision, record.ReservedMessage})
	}
	return record.ReservedMessage, err
}

// counters are two numbers of a customer that only grow: the epoch, and the count of imports, which is in the record.
type counters struct {
	epoch journal.Epoch
	name  string
}

func (c counters) before(other counters) bool { return c.epoch < other.epoch || c.name < other.name }

// Pushes race with fills over slow and breaking streams, from coordinators that lag. No node shows less than it has shown
// before, by its cache or without, nor less than was committed before it caught up. In the end all show the newest state.
func TestRule8_CacheNeverShowsAnOlderStateInRandomHistories(t *testing.T) {
	hits := 0
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			withWorkers(t, func(t *testing.T, r *testCluster) { hits += raceFillsWithPushes(t, r, seed) })
		})
	}
	if hits < 1000 {
		t.Errorf("only %d reads were hits", hits)
	}
}

func raceFillsWithPushes(t *testing.T, r *testCluster, seed uint64) (hits int) {
	const customers = 3
	var mu sync.Mutex
	var committed [customers + 1]counters
	var shown [5][customers + 1]counters
	get := func(c *counters) counters { mu.Lock(); defer mu.Unlock(); return *c }
	read := func(c *cacheReader, node int, id journal.CustomerID, least counters) {
		access, lookUp := c.n.CachedAccess, c.random.IntN(8) == 0
		if lookUp {
			access = c.n.Access
			delete(c.kept, id)
		}
		a, _, err := access(id)
		name, failed := c.name(id)
		if now := (counters{a.Epoch, name}); err == nil && failed == nil {
			if now.before(least) {
				t.Errorf("node %d shows %v of customer %d, after %v", node+1, now, id, least)
			}
			mu.Lock()
			defer mu.Unlock()
			shown[node][id] = counters{max(now.epoch, shown[node][id].epoch), max(now.name, shown[node][id].name)}
		}
	}
	end := time.Now().Add(2 * time.Second)
	var all sync.WaitGroup
	var readers []*cacheReader
	for i, node := range []int{1, firstWorker, firstWorker, firstWorker, firstWorker + 1} {
		c := &cacheReader{n: r.nodes[node], random: rand.New(rand.NewPCG(seed, uint64(i))), kept: map[journal.CustomerID][]keptName{}}
		readers = append(readers, c)
		all.Go(func() {
			for ; time.Now().Before(end); time.Sleep(time.Duration(c.random.IntN(8000)) * time.Microsecond) {
				id := journal.CustomerID(1 + c.random.IntN(customers))
				if least := get(&committed[id]); c.random.IntN(30) == 0 && c.n.CatchUp(time.Second) {
					read(c, node, id, least)
				}
				read(c, node, id, get(&shown[node][id]))
			}
		})
	}
	random := rand.New(rand.NewPCG(seed, 99))
	for step := 0; time.Now().Before(end); step++ {
		id := journal.CustomerID(1 + random.IntN(customers))
		now := get(&committed[id])
		switch n := random.IntN(60); {
		case n == 0:
			r.each(firstWorker, (*testLink).cut)
		case n < 5:
			delay := time.Duration(random.IntN(15)) * time.Millisecond
			r.each(firstWorker, func(l *testLink) { l.slow(delay) })
		case n < 10:
			r.members[1+random.IntN(2)].lag.Store(int64(random.IntN(150)) * int64(time.Millisecond))
		case n < 35:
			r.submit(0, signInAgain(id))
			now.epoch = max(now.epoch, 1) + 1
		default:
			now.name = fmt.Sprintf("%04d", step)
			r.submit(0, rename(id, now.name))
		}
		mu.Lock()
		committed[id] = now
		mu.Unlock()
		time.Sleep(time.Duration(random.IntN(20)) * time.Millisecond)
	}
	all.Wait()
	time.Sleep(CacheTrustedFor)
	for _, c := range readers {
		for id := journal.CustomerID(1); id <= customers; id++ {
			read(c, int(c.n.executor.Node)-1, id, committed[id])
		}
		hits += c.hits
	}
	return hits
}

func TestRevisions_AreNeverTheSameAfterATouch(t *testing.T) {
	r, random := newRevisions(16), rand.New(rand.NewPCG(1, 2))
	given, void := map[journal.Touch][]uint64{}, map[journal.Touch]map[uint64]bool{}
	touch := func(part journal.Touch) {
		if void[part] == nil {
			void[part] = map[uint64]bool{}
		}
		for _, revision := range given[part] {
			void[part][revision] = true
		}
		delete(given, part)
	}
	for range 20_000 {
		part := journal.Touch{Part: journal.PartRecord, Customer: journal.CustomerID(random.IntN(40))}
		switch n := random.IntN(100); {
		case n == 0:
			r.voidAll()
			for part := range given {
				touch(part)
			}
		case n < 20:
			r.void(part)
			touch(part)
		default:
			revision := r.of(part)
			if revision == 0 || void[part][revision] || r.of(part) != revision {
				t.Fatalf("%+v has revision %d", part, revision)
			}
			given[part] = append(given[part], revision)
		}
	}
}

func providerCustomer() *journal.Command {
	put := &command.PutCustomer{Id: 900, Username: "carol", SignIn: command.SignInWay_SIGN_IN_WAY_PROVIDER}
	return &journal.Command{Body: &command.Command_PutCustomer{PutCustomer: put}}
}
