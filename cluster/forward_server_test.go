package cluster

import (
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// A node can name only itself as executor, and commands that would bypass the gate are not accepted.
func TestRule1_NodeCanOnlyNameItselfAsExecutor(t *testing.T) {
	peer := stream.Identity{Node: 2, Incarnation: 7}
	id := make([]byte, 16)
	f := func(kind wire.Kind, cmd *journal.Command, bad bool) {
		t.Helper()
		raw, err := cmd.MarshalVT()
		if err != nil {
			t.Fatal(err)
		}
		if c := decodeCall(peer, &wire.Call{Id: 1, Kind: kind, Command: raw}, 0); c.remote.invalid != bad {
			t.Errorf("%v: bad is %v", cmd, c.remote.invalid)
		}
	}
	authorise := func(node uint32, incarnation uint64) *journal.Command {
		return &journal.Command{Id: id, Body: &command.Command_Authorise{Authorise: &command.Authorise{PaymentId: id, Node: node, Incarnation: incarnation}}}
	}
	notSent := func(node uint32, incarnation uint64) *journal.Command {
		return &journal.Command{Id: id, Body: &command.Command_NotSent{NotSent: &command.NotSent{PaymentId: id, Node: node, Incarnation: incarnation}}}
	}
	f(wire.Kind_KIND_AUTHORISE, authorise(2, 7), false)
	f(wire.Kind_KIND_AUTHORISE, authorise(1, 7), true)
	f(wire.Kind_KIND_AUTHORISE, authorise(2, 8), true)
	f(wire.Kind_KIND_COMMAND, authorise(2, 7), true)
	f(wire.Kind_KIND_COMMAND, notSent(2, 7), false)
	f(wire.Kind_KIND_COMMAND, notSent(1, 7), true)
	f(wire.Kind_KIND_AUTHORISE, notSent(2, 7), true)
	f(wire.Kind_KIND_UNSPECIFIED, notSent(2, 7), true)
	book := &journal.Command{Id: id, Body: &command.Command_Book{Book: &command.Book{PaymentId: id, Node: 2, Incarnation: 7}}}
	f(wire.Kind_KIND_AUTHORISE, book, true)
	f(wire.Kind_KIND_COMMAND, book, true)
	f(wire.Kind_KIND_COMMAND, checkBacklogCall(command.BacklogCheck_BACKLOG_CHECK_ARCHIVE_CURRENT).cmd, true)
	good := attempt()
	good.Id = id
	f(wire.Kind_KIND_COMMAND, good, false)
	f(wire.Kind_KIND_COMMAND, attempt(), true)
	f(wire.Kind_KIND_COMMAND, &journal.Command{Id: id}, true)
	if c := decodeCall(peer, &wire.Call{Kind: wire.Kind_KIND_COMMAND, Command: []byte{10, 200}}, 0); !c.remote.invalid {
		t.Error("an incomplete command was accepted")
	}
}

func FuzzVisitor(f *testing.F) {
	id := make([]byte, 16)
	good := attempt()
	good.Id = id
	raw, _ := good.MarshalVT()
	f.Add(int32(1), raw)
	f.Add(int32(2), raw)
	f.Add(int32(3), []byte(nil))
	f.Fuzz(func(t *testing.T, kind int32, raw []byte) {
		c := decodeCall(stream.Identity{Node: 2, Incarnation: 7}, &wire.Call{Id: 1, Kind: wire.Kind(kind), Command: raw}, 0)
		if c.remote.invalid || c.cmd == nil {
			return
		}
		// The command is packed as received, so every node that applies the entry must decode it in the same way.
		l := &leader{n: &Node{}, version: journal.VersionNewest}
		l.n.clock.wall = time.Now
		var b journal.Batch
		if err := b.UnmarshalVT(l.encode([]*call{c}, entryHead+c.size)); err != nil || len(b.Commands) != 1 || string(b.Commands[0].Id) != string(c.cmd.Id) {
			t.Fatalf("%v: %v", b.Commands, err)
		}
		if len(raw) > 0 && c.size != sizeOf(len(raw)) {
			t.Fatalf("size %d", c.size)
		}
	})
}

func TestEverythingIsBounded_ConnectedNodesAndTheirCalls(t *testing.T) {
	withCluster(t, func(t *testing.T, r *testCluster) {
		said := make(chan error, 2)
		r.nodes[0].inbox.do(func(l *leader) {
			for i := range GuestsMax {
				if n := journal.NodeID(100 + i); len(l.sessions) < GuestsMax {
					l.sessions[n] = &followerSession{n: l.n, peer: stream.Identity{Node: n}, calls: map[uint64]*call{}, disconnectedAt: l.now}
				}
			}
			_, err := l.acceptFollower(nil, stream.Identity{Node: 99, Incarnation: 1})
			said <- err
		})
		if err := <-said; !errors.Is(err, errTooManyFollowers) {
			t.Errorf("got %v", err)
		}
		near, far := net.Pipe()
		served := make(chan error, 1)
		time.Sleep(20 * time.Second) // calls that never arrived are forgotten
		go func() { served <- r.nodes[0].Serve(far, 50) }()
		var traffic stream.Traffic
		link, _, err := stream.Knock(near, stream.Identity{Node: 50, Incarnation: 1, Journal: journal.VersionNewest}, &traffic)
		if err != nil {
			t.Fatal(err)
		}
		r.members[0].hold(true)
		raw := func() []byte {
			cmd := attempt()
			cmd.Id = newCommandID()
			b, _ := cmd.MarshalVT()
			return b
		}
		go func() {
			for {
				if _, err := link.Read(); err != nil {
					return
				}
			}
		}()
		sent := 0
		for ; link.Err() == nil && sent < 2*guestCallsWithQueueMax; sent++ {
			link.Send(&wire.Message{Body: &wire.Message_Call{Call: &wire.Call{Id: uint64(sent + 1), Kind: wire.Kind_KIND_COMMAND, Command: raw(), BudgetUs: 1e7}}})
			if sent%1000 == 0 {
				time.Sleep(time.Millisecond)
			}
		}
		<-served
		if sent < guestCallsWithQueueMax || sent > guestCallsWithQueueMax+5000 {
			t.Errorf("disconnected after %d calls", sent)
		}
		r.members[0].hold(false)
		link.Wait()
	})
}

// If the stream breaks while a call waits for its seat, the leader withdraws the call. Otherwise it could be granted to
// a customer who has left.
func TestRefusedMeansNotCharged_WaitingCallsOfALostNodeAreWithdrawn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestCluster(t, func(r *testNode) { r.cfg.Gate.Limit = 1 })
		defer r.close()
		r.lead(0)
		r.core.script = func(Debit) script { return script{work: 3 * time.Second} }
		first, x := r.order(), r.order()
		var asks sync.WaitGroup
		asks.Go(func() { r.confirmAt(0, first) })
		time.Sleep(50 * time.Millisecond)
		x.Budget = 8 * time.Second
		asks.Go(func() { r.nodes[1].Confirm(x) })
		time.Sleep(50 * time.Millisecond)
		r.kill(1)
		asks.Wait()
		time.Sleep(5 * time.Second)
		r.is(x, journal.StateReceived, 0)
	})
}

// The proposer does not learn the fate of an entry, while its term continues. The follower whose grant was in the entry
// must still get an answer.
func TestFollowerSession_GetsAnAnswerIfTheFateOfItsEntryWasUnknown(t *testing.T) {
	f := func(what fate, want journal.State, moved int) {
		t.Helper()
		withCluster(t, func(t *testing.T, r *testCluster) {
			x := r.order()
			r.members[0].doubt(what)
			if got := r.confirmAt(1, x); got.Payment.State != want {
				t.Errorf("got %v, %v", got.Payment.State, got.Payment.Reason)
			}
			time.Sleep(20 * time.Second)
			r.is(x, want, moved)
			for i, n := range r.nodes {
				if left := leftovers(n); left != "" {
					t.Errorf("node %d still holds %s", i+1, left)
				}
			}
		})
	}
	f(vanishes, journal.StateSettled, 1)
	f(survives, journal.StateRejected, 0)
}

// A worker still runs from before the bank was restored from a backup. It has seen higher terms than the restored bank
// has, and tries to come back again and again. The bank must pay all the same.
func TestRestoredBankPaysWhileAWorkerFromBeforeTheRestoreRuns(t *testing.T) {
	withCluster(t, func(t *testing.T, r *testCluster) {
		comesBack := func(to *Node) {
			near, far := net.Pipe()
			served := make(chan error, 1)
			go func() { served <- to.Serve(far, 50) }()
			var traffic stream.Traffic
			if _, _, err := stream.Knock(near, stream.Identity{Node: 50, Incarnation: 1, HighestTerm: 1000, Journal: journal.VersionNewest}, &traffic); !errors.Is(err, stream.ErrElsewhere) {
				t.Errorf("the worker got the answer %v", err)
			}
			<-served
		}
		for leader := range r.nodes {
			comesBack(r.nodes[leader]) // once before the node leads, and once after
			r.lead(leader)
			comesBack(r.nodes[leader])
			for i := range r.nodes {
				x := r.order()
				if got := r.confirmAt(i, x); got.Payment.State != journal.StateSettled {
					t.Errorf("with node %d as the leader, a payment at node %d is %v, %v", leader+1, i+1, got.Payment.State, got.Payment.Reason)
				}
			}
		}
	})
}
