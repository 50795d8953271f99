package edge

import (
	"bytes"
	"io"
	"net"
	"time"

	"github.com/valyala/fasthttp"
)

// Bounds for requests with large headers.
const (
	// idleBufferMax is the largest read buffer that a connection keeps while it is idle. Larger ones are shared.
	idleBufferMax = 8 << 10
	// readAheadBytes is the buffer that a connection keeps instead. Most requests fit into it.
	readAheadBytes = 2 << 10
	// unfinishedMax is how many connections may hold a shared buffer while they wait for the rest of a request. Another one
	// replaces one of them.
	unfinishedMax = 4_096
	// lingerTime is how long the rest of a request that is too large is read and dropped.
	lingerTime = 2 * time.Second
	// lingerBytes is how much of it is dropped at most.
	lingerBytes = 1 << 20
)

// sharesBuffers reports whether connections have buffers only during a request.
func (l Limits) sharesBuffers() bool { return l.HeaderBytes > idleBufferMax }

// readAhead holds the first bytes of a connection's latest request. A server that shares its buffers waits for a single byte,
// which would cost a system call of its own. And it forgets the address of a request that is too large, although
// the answer needs it to lead back. Only the server's worker uses a readAhead.
type readAhead struct {
	start []byte // without capacity: nothing is read ahead
	taken int    // by the server
	begun bool   // start belongs to the request that is being read
}

func (a *readAhead) read(from io.Reader, b []byte) (int, error) {
	if a.taken == len(a.start) {
		if a.begun || cap(a.start) == 0 {
			return from.Read(b)
		}
		n, err := from.Read(a.start[:cap(a.start)])
		if a.start, a.taken, a.begun = a.start[:n], 0, n > 0; n == 0 {
			return 0, err
		}
	}
	n := copy(b, a.start[a.taken:])
	a.taken += n
	return n, nil
}

// restore gives a request that could not be read its method, its address and its languages, if they came early enough.
func (a *readAhead) restore(r *fasthttp.Request) {
	line, rest, _ := bytes.Cut(a.start, []byte("\r\n"))
	parts := bytes.SplitN(line, []byte(" "), 3)
	if !a.begun || len(parts) < 3 || !bytes.HasPrefix(parts[2], []byte("HTTP/")) {
		return
	}
	r.Header.SetMethodBytes(parts[0])
	r.SetRequestURIBytes(parts[1])
	for line := range bytes.Lines(rest) {
		if name, value, _ := bytes.Cut(line, []byte(":")); bytes.EqualFold(name, []byte(fasthttp.HeaderAcceptLanguage)) {
			r.Header.SetBytesV(fasthttp.HeaderAcceptLanguage, bytes.TrimSpace(value))
		}
	}
}

// Read reads ahead, unless TLS above this connection does.
func (c *conn) Read(b []byte) (int, error) {
	if c.secured {
		return c.Conn.Read(b)
	}
	return c.readRequest(c.Conn, b)
}

// readRequest reads for the server, from the layer that has the plain text.
func (c *conn) readRequest(from io.Reader, b []byte) (int, error) {
	if a, l := &c.ahead, c.listener; a.begun && a.taken == len(a.start) {
		c.unfinished.Store(true)
		defer c.unfinished.Store(false)
		defer l.unfinished.Add(-1)
		if l.unfinished.Add(1) > l.unfinishedMax && l.evictIdle(true) {
			l.shed.Add(1)
		}
	}
	return c.ahead.read(from, b)
}

// linger lets the client finish sending. A socket that is closed with unread bytes is reset, and the client then shows an error
// instead of the answer (RFC 9112, 9.6). A newcomer can still replace the connection.
func (c *conn) linger() {
	if tcp, ok := c.raw.Conn.(*net.TCPConn); ok && tcp.CloseWrite() == nil && tcp.SetReadDeadline(time.Now().Add(lingerTime)) == nil {
		_, _ = io.CopyN(io.Discard, tcp, lingerBytes)
	}
}

// dropForeignCookies removes the cookies whose names do not contain own, and returns how many fields fewer the request has.
func dropForeignCookies(h *fasthttp.RequestHeader, own string) (dropped int) {
	var kept []byte
	separator := []byte(";")
	for _, header := range h.PeekAll(fasthttp.HeaderCookie) {
		dropped += bytes.Count(header, separator)
		for cookie := range bytes.SplitSeq(header, separator) {
			if name, _, _ := bytes.Cut(cookie, []byte("=")); bytes.Contains(name, []byte(own)) {
				kept = append(append(kept, cookie...), separator...)
				dropped--
			}
		}
	}
	h.Del(fasthttp.HeaderCookie)
	h.SetBytesV(fasthttp.HeaderCookie, kept)
	return dropped
}
