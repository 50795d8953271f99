package membership

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/kek"
	"netbank/cluster/peer"
	"netbank/cluster/stream"
)

// pipes is a peer.Network in memory, so that time-outs pass in virtual time.
type pipes struct{ listeners sync.Map }

type pipeListener struct {
	accepted chan net.Conn
	open     context.Context
	close    context.CancelFunc
}

func (p *pipes) Listen(addr string) (net.Listener, error) {
	l := &pipeListener{accepted: make(chan net.Conn, 8)}
	l.open, l.close = context.WithCancel(context.Background())
	p.listeners.Store(addr, l)
	return l, nil
}

func (p *pipes) DialContext(_ context.Context, _, addr string) (net.Conn, error) {
	l, ok := p.listeners.Load(addr)
	if !ok {
		return nil, errors.New("connection refused")
	}
	near, far := net.Pipe()
	l.(*pipeListener).accepted <- far
	return near, nil
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accepted:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Addr() net.Addr { return new(net.TCPAddr) }

func (l *pipeListener) Close() error {
	l.close()
	return nil
}

// answer is what a stand-in for a coordinator does when it is asked for its version.
type answer func(*stream.Link)

func knows(version uint32) answer {
	return func(l *stream.Link) {
		l.Welcome(stream.Welcomed{Journal: version})
		l.Drain()
	}
}

var (
	tooOld   = knows(journal.VersionPreviousRelease - 1)
	previous = knows(journal.VersionPreviousRelease)
)

func stillOpening(l *stream.Link) { l.Close(nil) }

func full(l *stream.Link) { l.Turn(0, 0, "too many workers read here") }

// standIn listens as a founder.
func standIn(t *testing.T, c Config, answer answer) {
	t.Helper()
	mb := &Member{config: &c, key: c.Key, logger: c.Logger}
	if err := mb.bootstrap(c.Founders); err != nil {
		t.Fatal(err)
	}
	port, err := peer.Listen(c.PeerAddr, peer.Config{
		Network: c.Network, Identity: mb.id.credentials, Admitted: mb.id.List.admitted, AddressOf: mb.id.List.addressOf, Logger: c.Logger,
		Stream: func(who peer.Peer, conn net.Conn) {
			if link, _, err := stream.Receive(conn, c.Cluster, who.Node, new(stream.Traffic)); err == nil {
				answer(link)
				link.Wait()
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { port.Close() })
}

// openAmong opens the first of three founders, while stand-ins for the next ones run, and gives the result to check.
func openAmong(t *testing.T, others []answer, check func(*testing.T, *Member, error)) {
	path := filepath.Join(t.TempDir(), "kek")
	if err := kek.Generate(path); err != nil {
		t.Fatal(err)
	}
	key, err := kek.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	today := time.Now()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(today)) // the first authority is not valid in the year 2000
		network, founders := new(pipes), []string{"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"}
		config := func(i int) Config {
			return Config{
				Cluster: "main", DataDir: t.TempDir(), PeerAddr: founders[i], PeerAdvertise: founders[i], Founders: founders,
				Key: key, Network: network, Logger: discard(),
			}
		}
		for i, answer := range others {
			standIn(t, config(i+1), answer)
		}
		mb, err := Open(t.Context(), config(0))
		if err == nil {
			defer mb.Close()
		}
		check(t, mb, err)
	})
}

func TestANodeDoesNotStartAmongAMajorityThatIsTooOld(t *testing.T) {
	f := func(name string, wantRefused bool, others ...answer) {
		t.Run(name, func(t *testing.T) {
			openAmong(t, others, func(t *testing.T, _ *Member, err error) {
				refused := errors.Is(err, ErrConfig) && strings.Contains(err.Error(), "too old for a rolling upgrade: node 2 at 127.0.0.1:2")
				if refused != wantRefused || !refused && err != nil {
					t.Errorf("Open: %v", err)
				}
			})
		})
	}
	f("a rolling upgrade from an older release", true, tooOld, tooOld)
	f("a rolling upgrade from the previous release", false, previous, previous)
	f("a full stop", false)
	f("a full stop that has left one out", false, tooOld)
	f("an upgraded cluster with one old coordinator", false, tooOld, previous)
}

func TestRaftWaitsUntilACoordinatorHasToldAVersionThatIsNotTooOld(t *testing.T) {
	f := func(name string, other answer, wantAdmitted bool) {
		t.Run(name, func(t *testing.T) {
			openAmong(t, []answer{other}, func(t *testing.T, mb *Member, err error) {
				if err != nil {
					t.Fatal(err)
				}
				if err := mb.admitToRaft(t.Context(), 2); (err == nil) != wantAdmitted {
					t.Errorf("admitToRaft = %v", err)
				}
			})
		})
	}
	f("the previous release", previous, true)
	f("an older release", tooOld, false)
	f("a node that has not opened its journal", stillOpening, false)
	f("a node without room for the question", full, true)
}
