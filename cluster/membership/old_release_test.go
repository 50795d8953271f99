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

// standIn listens as a founder whose release knows a version of the journal.
func standIn(t *testing.T, c Config, version uint32) {
	t.Helper()
	mb := &Member{config: &c, key: c.Key, logger: c.Logger}
	if err := mb.bootstrap(c.Founders); err != nil {
		t.Fatal(err)
	}
	port, err := peer.Listen(c.PeerAddr, peer.Config{
		Network: c.Network, Identity: mb.id.credentials, Admitted: mb.id.List.admitted, AddressOf: mb.id.List.addressOf, Logger: c.Logger,
		Stream: func(who peer.Peer, conn net.Conn) {
			if link, _, err := stream.Receive(conn, c.Cluster, who.Node, new(stream.Traffic)); err == nil {
				link.Welcome(stream.Welcomed{Journal: version})
				link.Drain()
				link.Wait()
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { port.Close() })
}

func TestANodeDoesNotStartAmongCoordinatorsThatAreAllTooOld(t *testing.T) {
	path := filepath.Join(t.TempDir(), "kek")
	if err := kek.Generate(path); err != nil {
		t.Fatal(err)
	}
	key, err := kek.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	today := time.Now()
	const tooOld, previous = journal.VersionPreviousRelease - 1, journal.VersionPreviousRelease
	for name, c := range map[string]struct {
		running []uint32 // the versions of the other coordinators that are up
		refused bool
	}{
		"a rolling upgrade from an older release":     {[]uint32{tooOld, tooOld}, true},
		"the same while a coordinator is down":        {[]uint32{tooOld}, true},
		"a rolling upgrade from the previous release": {[]uint32{previous, previous}, false},
		"a full stop": {nil, false},
		"an upgraded cluster with one old coordinator": {[]uint32{tooOld, previous}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(today)) // the first authority is not valid in the year 2000
				network := new(pipes)
				founders := []string{"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"}
				config := func(i int) Config {
					return Config{
						Cluster: "main", DataDir: t.TempDir(), PeerAddr: founders[i], PeerAdvertise: founders[i], Founders: founders,
						Key: key, Network: network, Logger: discard(),
					}
				}
				for i, version := range c.running {
					standIn(t, config(i+1), version)
				}
				mb, err := Open(t.Context(), config(0))
				if err == nil {
					mb.Close()
				}
				refused := errors.Is(err, ErrConfig) && strings.Contains(err.Error(), "node 2 at 127.0.0.1:2 runs a release that is too old")
				if refused != c.refused || !refused && err != nil {
					t.Errorf("Open: %v", err)
				}
			})
		})
	}
}
