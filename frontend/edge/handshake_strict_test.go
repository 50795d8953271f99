//go:build strict

package edge

import (
	"errors"
	"net"
	"testing"
	"time"
)

// A flood of handshakes replaces its own connections. If those that are closed kept their places in the queue, there would
// soon be no worker for anybody else.
func TestFullListener_ReplacedConnectionsDoNotWaitForTheirHandshakes(t *testing.T) {
	ln, err := Listen("127.0.0.1:0", Limits{Connections: 1}, quiet())
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	ln.SetProcessors(1)
	ln.handshakes.Take() <- struct{}{} // and never given back
	go handshake(reach(t, ln))
	first, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- ln.Secure(first, certificate()).Handshake() }()
	time.Sleep(50 * time.Millisecond) // it waits for its turn
	reach(t, ln)
	if _, err := ln.Accept(); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; !errors.Is(err, net.ErrClosed) {
		t.Error(err)
	}
}
