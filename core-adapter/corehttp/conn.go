package corehttp

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"netbank/internal/dialer"
)

// response is what came back for one request.
type response struct {
	status    int // 0: it was not HTTP
	body      []byte
	malformed error // why what came cannot be read
	lost      error // why no complete response came; then nothing else is set
	reusable  bool  // the connection can take another request
	at        time.Time
}

// conn is one HTTP/1.1 connection. One goroutine reads it all the time, so that a close by the core is noticed before a
// debit is written into it.
type conn struct {
	net.Conn
	socket    net.Conn      // below TLS; closing it never blocks
	awaiting  atomic.Bool   // a request has no response yet
	responses chan response // capacity 1; closed when the connection has ended
	ended     atomic.Bool
	opened    time.Time
	idleSince time.Time // owned by whoever holds the connection
}

// dial opens a connection.
func (c *Client) dial(ctx context.Context) (*conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()
	port := cmp.Or(c.url.Port(), c.url.Scheme) // the resolver knows both schemes as services
	socket, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(c.url.Hostname(), port))
	if err != nil {
		return nil, err
	}
	k := &conn{socket: socket, responses: make(chan response, 1), opened: time.Now(), idleSince: time.Now()}
	if k.Conn, err = c.secure(ctx, socket); err != nil {
		socket.Close()
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		socket.Close()
		return nil, ErrClosed
	}
	c.open.Add(1)
	c.tasks.Go(func() {
		defer c.open.Add(-1)
		defer context.AfterFunc(c.ctx, k.close)()
		k.readLoop()
	})
	return k, nil
}

// secure adds TLS to a socket, or makes sure that it needs none.
func (c *Client) secure(ctx context.Context, socket net.Conn) (net.Conn, error) {
	if c.cfg.TLS == nil {
		// "localhost" is only a name. What matters is the address that it has resolved to.
		if at, ok := socket.RemoteAddr().(*net.TCPAddr); !ok || !at.IP.IsLoopback() {
			return nil, fmt.Errorf("%w: %s led to %s, which is not loopback; use https", ErrConfig, c.url.Host, socket.RemoteAddr())
		}
		return socket, nil
	}
	cfg := c.cfg.TLS().Clone()
	if cfg == nil {
		return nil, fmt.Errorf("%w: Config.TLS returned nil", ErrConfig)
	}
	cfg.ServerName = cmp.Or(cfg.ServerName, c.url.Hostname())
	cfg.MinVersion = max(cfg.MinVersion, tls.VersionTLS12)
	cfg.NextProtos = []string{"http/1.1"}
	secured := tls.Client(socket, cfg)
	return secured, secured.HandshakeContext(ctx)
}

func (k *conn) close() {
	k.ended.Store(true)
	k.socket.Close()
}

// usable reports whether an idle connection may take a request.
func (k *conn) usable() bool {
	return !k.ended.Load() && time.Since(k.idleSince) < idleMax && time.Since(k.opened) < connLifetime
}

// send writes a request. After an error, any part of it may have arrived.
func (k *conn) send(request []byte) error {
	k.awaiting.Store(true)
	_ = k.SetWriteDeadline(time.Now().Add(writeTimeout)) // fails only if the write does
	if _, err := k.Write(request); err != nil {
		return fmt.Errorf("%w: %w", ErrConnectionLost, err)
	}
	return nil
}

// receive waits for the response to the request that was sent. It returns false if ctx ends first.
func (k *conn) receive(ctx context.Context) (response, bool) {
	select {
	case r, ok := <-k.responses:
		if !ok {
			r = response{lost: ErrConnectionLost, at: time.Now()}
		}
		return r, true
	case <-ctx.Done():
		return response{}, false
	}
}

// readLoop reads one response for each request. Bytes that nobody has asked for end the connection.
func (k *conn) readLoop() {
	defer close(k.responses)
	defer k.close()
	source := &boundedReader{from: k.Conn}
	in := bufio.NewReader(source)
	for {
		source.left = headerMax + BodyMax
		_, _ = in.Peek(1) // source keeps the error
		if !k.awaiting.Swap(false) {
			return
		}
		r := readResponse(in, source)
		r.at = time.Now()
		k.responses <- r
		if !r.reusable {
			return
		}
	}
}

// readResponse reads one response from in, which reads from source.
func readResponse(in *bufio.Reader, source *boundedReader) response {
	var r response
	resp, err := http.ReadResponse(in, nil)
	for err == nil && resp.StatusCode < http.StatusOK { // such as 100 Continue
		resp, err = http.ReadResponse(in, nil)
	}
	if err == nil {
		// The body is not closed, which would read the rest of one that is too long.
		r.status = resp.StatusCode
		r.body, err = io.ReadAll(io.LimitReader(resp.Body, BodyMax+1))
	}
	switch {
	case len(r.body) > BodyMax || errors.Is(source.err, errTooLong):
		r.body, r.malformed = nil, errTooLong
	case err != nil && source.err != nil:
		return response{lost: fmt.Errorf("%w: %w", ErrConnectionLost, source.err)}
	case err != nil: // it quotes what was read
		r.body, r.malformed = nil, errors.New("it is not valid HTTP/1.1")
	default:
		r.reusable = !resp.Close && in.Buffered() == 0
	}
	return r
}

var errTooLong = fmt.Errorf("it has more than %d bytes of body or %d of header", BodyMax, headerMax)

// boundedReader bounds a response, and keeps the error by which a lost connection is told from a malformed response.
type boundedReader struct {
	from io.Reader
	left int
	err  error
}

func (b *boundedReader) Read(p []byte) (n int, err error) {
	if b.err == nil && b.left == 0 {
		b.err = errTooLong
	}
	if b.err != nil {
		return 0, b.err
	}
	n, b.err = b.from.Read(p[:min(len(p), b.left)])
	b.left -= n
	return n, b.err
}
