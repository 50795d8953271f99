package edge

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http/httptest"
	"runtime"
	"testing"
	"time"
)

// handshakeListener returns a listener and a channel that receives the result of each handshake.
func handshakeListener(t *testing.T) (ln *Listener, ended chan error) {
	t.Helper()
	ln, err := Listen("127.0.0.1:0", Limits{}, quiet())
	if err != nil {
		t.Fatal(err)
	}
	config := certificate()
	ended = make(chan error, 8)
	go func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				ended <- ln.Secure(c, config).Handshake()
			}()
		}
	}()
	t.Cleanup(func() { ln.Close() })
	return ln, ended
}

// certificate returns the configuration of a server with the certificate of another.
func certificate() *tls.Config {
	borrowed := httptest.NewTLSServer(nil)
	borrowed.Close()
	return &tls.Config{Certificates: borrowed.TLS.Certificates, MinVersion: tls.VersionTLS13}
}

func reach(t *testing.T, ln *Listener) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// handshake performs the client's side of a handshake.
func handshake(c net.Conn) {
	// The test is about the order of handshakes, so it does not matter whose certificate this is.
	_ = tls.Client(c, &tls.Config{InsecureSkipVerify: true}).Handshake()
}

func TestEverythingIsBounded_HandshakesTakeTurns(t *testing.T) {
	ln, ended := handshakeListener(t)
	ln.SetProcessors(1)
	ln.handshakes.Take() <- struct{}{}
	go handshake(reach(t, ln))
	select {
	case err := <-ended:
		t.Fatalf("a handshake was computed although no place was free: %v", err)
	case <-time.After(100 * time.Millisecond):
	}
	ln.handshakes.Give()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	ln.handshakes.Take() <- struct{}{} // the handshake has given its place back
	go handshake(reach(t, ln))
	if err := <-ended; !errors.Is(err, errHandshakeOverload) || ln.Shed() != 1 {
		t.Errorf("after %v without a place: %v, %d shed", HandshakeWait, err, ln.Shed())
	}
}

// hello is a client that sends the first part of a handshake and nothing more.
type hello struct{ net.Conn }

func (h hello) Read([]byte) (int, error) {
	_, _ = io.Copy(io.Discard, h.Conn)
	return 0, io.EOF
}

func TestEverythingIsBounded_ASilentClientHoldsNoHandshakeSlot(t *testing.T) {
	ln, ended := handshakeListener(t)
	for range 4 * runtime.GOMAXPROCS(0) {
		go handshake(hello{reach(t, ln)})
		reach(t, ln) // sends nothing at all
	}
	time.Sleep(50 * time.Millisecond) // the server answers each hello
	go handshake(reach(t, ln))
	select {
	case err := <-ended:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(HandshakeWait):
		t.Error("silent clients delayed a client that was not silent")
	}
}
