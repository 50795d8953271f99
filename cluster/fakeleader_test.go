package cluster

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/stream"
	"netbank/cluster/stream/wire"
)

// fakeLeader is a leader that the test controls, with one node connected to it.
type fakeLeader struct {
	t        *testing.T
	r        *testNode
	log      *fakeLog
	node     *Node
	links    chan *stream.Link
	calls    chan *wire.Call
	messages chan *wire.Message // everything except calls and heartbeats
	term     uint64
	version  atomic.Uint32 // the newest of the journal that it claims to know
	asks     sync.WaitGroup
	ends     sync.WaitGroup
}

// withFakeLeader runs a test with one node that follows a leader controlled by the test, in term 5.
func withFakeLeader(t *testing.T, f func(t *testing.T, p *fakeLeader)) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestNode(t)
		p := &fakeLeader{t: t, r: r, links: make(chan *stream.Link, 8), calls: make(chan *wire.Call, 64), messages: make(chan *wire.Message, 64), term: 5}
		p.version.Store(journal.VersionNewest)
		r.cfg.Leader = func() (journal.NodeID, uint64) { return 9, p.term }
		r.cfg.Dial = func(context.Context, journal.NodeID) (net.Conn, error) {
			near, far := net.Pipe()
			p.ends.Go(func() { p.serve(far) })
			return near, nil
		}
		r.start()
		p.node, p.log = r.node, r.log
		defer p.ends.Wait()
		defer r.close()
		defer p.asks.Wait()
		f(t, p)
	})
}

func (p *fakeLeader) serve(conn net.Conn) {
	var traffic stream.Traffic
	link, _, err := stream.Receive(conn, "", 1, &traffic)
	if err != nil {
		return
	}
	link.Beat(func() *wire.Message {
		return &wire.Message{Body: &wire.Message_Heartbeat{Heartbeat: &wire.Heartbeat{Term: p.term}}}
	})
	link.Welcome(stream.Welcomed{Term: p.term, Levels: make([]uint64, gate.Classes), Journal: p.version.Load()})
	p.links <- link
	for {
		all, err := link.Read()
		if err != nil {
			break
		}
		for _, m := range all {
			switch {
			case m.GetCall() != nil:
				p.calls <- m.GetCall()
			case m.GetAnswered().GetNext() != nil:
				next := m.GetAnswered().GetNext()
				p.messages <- m
				link.Send(&wire.Message{Body: &wire.Message_Result{Result: &wire.Result{Id: next.Id}}})
			case m.GetHeartbeat() == nil && m.GetOpen() == nil:
				p.messages <- m
			}
		}
	}
	link.Wait()
}

// grant commits a payment's Authorise as a leader would, and returns the permit for it.
func (p *fakeLeader) grant(x Confirmation, c *wire.Call, after time.Duration) *wire.Message {
	p.t.Helper()
	var cmd journal.Command
	if err := cmd.UnmarshalVT(c.Command); err != nil {
		p.t.Fatal(err)
	}
	got := p.r.put(&cmd)
	return &wire.Message{Body: &wire.Message_Go{Go: &wire.Go{
		Id: c.Id, Term: p.term, SentUs: c.SentUs, GoodForUs: stream.Micros(after + SendByDefault), Payment: stream.PutPayment(&got.Payment),
	}}}
}
