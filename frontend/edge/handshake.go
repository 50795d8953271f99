package edge

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"time"
)

// HandshakeWait is how long a client's handshake waits at most for its turn while others are computed.
const HandshakeWait = 2 * time.Second

// errHandshakeOverload ends a handshake that has waited for its turn for too long. Its client has probably gone.
var errHandshakeOverload = errors.New("edge: too many clients begin at once; this one was not answered in time")

// SetProcessors changes how many handshakes are computed at once; it is GOMAXPROCS at first. It may wait until some of
// those that are being computed are done.
//
// A handshake takes as long as dozens of requests. If thousands were computed at once, for instance when impatient clients
// come back, everything else in the process would have to wait for a processor, above all the journal.
func (l *Listener) SetProcessors(n int) { l.handshakes.Resize(max(n, 1)) }

// Secured is a TLS connection whose handshake waits for its turn.
type Secured struct {
	*tls.Conn
	turns  *handshakeConn
	failed bool // the handshake
}

// Secure returns the server's side of TLS on a connection that l has accepted. The server's worker performs the
// handshake.
func (l *Listener) Secure(c net.Conn, config *tls.Config) *Secured {
	c.(*conn).secured = true
	t := &handshakeConn{Conn: c, listener: l}
	return &Secured{Conn: tls.Server(t, config), turns: t}
}

// Handshake performs the handshake. fasthttp calls it before it reads anything.
func (s *Secured) Handshake() error {
	s.turns.taking = true
	err := s.Conn.Handshake()
	s.turns.taking = false
	s.turns.release()
	s.failed = err != nil
	if s.failed && !peerLeft(err) {
		s.turns.listener.logHandshakeError(s.RemoteAddr(), err)
	}
	return err
}

// Read ends the connection if its handshake has failed. fasthttp ignores that, and would write an answer which nobody can
// read.
func (s *Secured) Read(b []byte) (int, error) {
	if s.failed {
		return 0, io.EOF
	}
	return s.accepted().readRequest(s.Conn, b)
}

// peerLeft reports whether a handshake failed only because one side has closed the connection or waits no longer.
func peerLeft(err error) bool {
	for _, why := range []error{io.EOF, net.ErrClosed, os.ErrDeadlineExceeded, syscall.ECONNRESET, syscall.EPIPE, errHandshakeOverload} {
		if errors.Is(err, why) {
			return true
		}
	}
	return false
}

// logHandshakeError logs why a handshake failed, at most once a second, so that unauthenticated clients cannot fill the
// disk. A partner whose certificate is refused learns no reason, so the bank must find it in the log.
func (l *Listener) logHandshakeError(from net.Addr, why error) {
	if _, due := l.complained.Due(time.Now(), time.Second); due {
		l.logger.Warn("edge: a TLS handshake failed (logged at most once a second)", "listener", l.Addr().String(), "client", from.String(), "error", why)
	}
}

// handshakeConn is a connection that holds a place in the semaphore while its handshake is computed, but not while it
// waits for the client. So a client that begins a handshake and then stays silent takes no place from others.
type handshakeConn struct {
	net.Conn
	listener     *Listener
	taking, held bool // used only by the goroutine that performs the handshake
}

func (t *handshakeConn) Read(b []byte) (int, error) {
	if !t.taking {
		return t.Conn.Read(b)
	}
	t.release()
	n, err := t.Conn.Read(b)
	if err == nil {
		err = t.acquire()
	}
	return n, err
}

func (t *handshakeConn) acquire() error {
	select {
	case t.listener.handshakes.Take() <- struct{}{}:
		t.held = true
		return nil
	default:
	}
	limit := time.NewTimer(HandshakeWait)
	defer limit.Stop()
	select {
	case t.listener.handshakes.Take() <- struct{}{}:
		t.held = true
		return nil
	case <-t.Conn.(*conn).closed:
		return net.ErrClosed
	case <-limit.C:
		t.listener.shed.Add(1)
		return errHandshakeOverload
	}
}

func (t *handshakeConn) release() {
	if t.held {
		t.held = false
		t.listener.handshakes.Give()
	}
}
