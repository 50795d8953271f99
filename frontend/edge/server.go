package edge

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"
)

// Limits bounds the resources that clients can make a listener use. A zero field means its default.
type Limits struct {
	// Connections is how many connections may be open at once, idle ones included; a newcomer beyond that replaces one
	// that has waited for its client for long. Default 20,000.
	Connections int
	// RequestsInFlight is how many requests are handled at once; Fail answers any others with 503. Default 8,192.
	RequestsInFlight int
	// BodyBytes is the size of the largest request body; larger ones are answered 413. Default 16 KiB.
	BodyBytes int
	// HeaderBytes is the size of the largest request line and header together; larger ones are answered 431. Up to
	// 8 KiB, every connection keeps a read buffer of this size. With more, it has one only during a request. Default 8 KiB.
	HeaderBytes int
	// OwnCookies is a part of the name of each cookie that the handler reads. Other cookies are dropped if a request would
	// have more than FieldsMax fields with them. Default: none are dropped.
	OwnCookies string
	// ReadTimeout is how long a request may take from its first byte to its last, and how long a TLS handshake may
	// take. Default 5 s.
	ReadTimeout time.Duration
	// WriteTimeout is how long it may take to send an answer. Default 10 s.
	WriteTimeout time.Duration
	// IdleTimeout is how long a connection may wait for its next request. Default 15 s.
	IdleTimeout time.Duration
	// ConnectionAge is how long a connection is kept: the first answer after that closes it. Otherwise a balancer of
	// connections could not move existing clients to a node that has just been added. The age is up to a quarter
	// shorter, differently for each connection, so that connections opened together close at different times. Default
	// 30 s.
	ConnectionAge time.Duration
}

// DefaultLimits returns the limits of a listener for which none were given.
func DefaultLimits() Limits {
	return Limits{
		Connections:      20_000,
		RequestsInFlight: 8_192,
		BodyBytes:        16 << 10,
		HeaderBytes:      8 << 10,
		ReadTimeout:      5 * time.Second,
		WriteTimeout:     10 * time.Second,
		IdleTimeout:      15 * time.Second,
		ConnectionAge:    30 * time.Second,
	}
}

func (l Limits) withDefaults() Limits {
	d := DefaultLimits()
	setDefault(&l.Connections, d.Connections)
	setDefault(&l.RequestsInFlight, d.RequestsInFlight)
	setDefault(&l.BodyBytes, d.BodyBytes)
	setDefault(&l.HeaderBytes, d.HeaderBytes)
	setDefault(&l.ReadTimeout, d.ReadTimeout)
	setDefault(&l.WriteTimeout, d.WriteTimeout)
	setDefault(&l.IdleTimeout, d.IdleTimeout)
	setDefault(&l.ConnectionAge, d.ConnectionAge)
	return l
}

func setDefault[T int | time.Duration](field *T, value T) {
	if *field == 0 {
		*field = value
	}
}

// FieldsMax is how many fields a request may have altogether: in its header, address, cookies and form. Requests with more
// are answered 431. fasthttp needs up to eighty bytes for a field that has two, and keeps them until the connection is
// closed. Browsers send about fifty, and one for each cookie of the bank's other sites.
const FieldsMax = 512

// AnswerBytes is the size of the write buffer of every connection that has been answered. An answer that fits into it,
// header included, is sent with one system call. Most pages do not fit into fasthttp's default of 4 KiB, and a second
// call costs as much as making the page. If all connections are in use, the larger buffers take 80 MB more.
const AnswerBytes = 8 << 10

// Fail writes an answer that no handler gave, in the listener's own format (a page or a problem document). The status
// is 400, 408, 413, 431, 500 or 503. The response is empty when Fail is called. It must not panic.
type Fail func(ctx *fasthttp.RequestCtx, status int)

// NewServer returns a server that copes with panics in its handler and with misbehaving clients. The name is used only
// in log lines. If fail is nil, answers that no handler gave have no body.
func NewServer(name string, handler fasthttp.RequestHandler, fail Fail, limits Limits, logger *slog.Logger) *fasthttp.Server {
	limits = limits.withDefaults()
	logger = logger.With("listener", name)
	if fail == nil {
		fail = func(ctx *fasthttp.RequestCtx, status int) { ctx.SetStatusCode(status) }
	}
	g := &middleware{handler: handler, fail: fail, inFlightMax: int64(limits.RequestsInFlight), age: limits.ConnectionAge, ownCookies: limits.OwnCookies, logger: logger}
	return &fasthttp.Server{
		Handler:      g.serve,
		ErrorHandler: g.unreadable,
		Logger:       serverLog{logger},
		// Twice as many as the listener keeps, because those that are replaced take a moment to end. fasthttp must never
		// refuse a connection itself: its refusal is plain text.
		Concurrency:                  2 * limits.Connections,
		ReadBufferSize:               limits.HeaderBytes,
		ReduceMemoryUsage:            limits.sharesBuffers(),
		WriteBufferSize:              AnswerBytes,
		MaxRequestBodySize:           limits.BodyBytes,
		ReadTimeout:                  limits.ReadTimeout,
		WriteTimeout:                 limits.WriteTimeout,
		IdleTimeout:                  limits.IdleTimeout,
		DisablePreParseMultipartForm: true,
		NoDefaultServerHeader:        true,
		NoDefaultDate:                true,
		NoDefaultContentType:         true,
		SecureErrorLogMessage:        true,
		CloseOnShutdown:              true,
	}
}

// StatusOf returns the status that answers a request which could not be read.
func StatusOf(err error) int {
	var small *fasthttp.ErrSmallBuffer
	var timed interface{ Timeout() bool } // net.Error, or any other error with this method
	switch {
	case errors.As(err, &small):
		return fasthttp.StatusRequestHeaderFieldsTooLarge
	case errors.Is(err, fasthttp.ErrBodyTooLarge):
		return fasthttp.StatusRequestEntityTooLarge
	case errors.As(err, &timed) && timed.Timeout():
		return fasthttp.StatusRequestTimeout
	}
	return fasthttp.StatusBadRequest
}

// middleware stands between the server and the handler. It refuses requests if too many are being handled, and turns a panic
// into an answer. A panic in a handler would otherwise end the process.
type middleware struct {
	handler     fasthttp.RequestHandler
	fail        Fail
	inFlight    atomic.Int64
	inFlightMax int64
	age         time.Duration
	ownCookies  string
	logger      *slog.Logger
}

func (g *middleware) serve(ctx *fasthttp.RequestCtx) {
	if g.aged(ctx) {
		defer ctx.SetConnectionClose()
	}
	if a, ok := ctx.Conn().(accepted); ok {
		c := a.accepted()
		if !c.begin() {
			ctx.SetConnectionClose()
			return
		}
		defer c.end()
		if c.listener.servedReadiness(ctx) {
			return
		}
		if !c.identify(ctx) {
			c.Close()
			ctx.SetConnectionClose()
			return
		}
	}
	n := fields(&ctx.Request)
	if n > FieldsMax && g.ownCookies != "" {
		n -= dropForeignCookies(&ctx.Request.Header, g.ownCookies)
	}
	if n > FieldsMax {
		g.reject(ctx, fasthttp.StatusRequestHeaderFieldsTooLarge)
		return
	}
	if g.inFlight.Add(1) > g.inFlightMax {
		g.inFlight.Add(-1)
		g.fail(ctx, fasthttp.StatusServiceUnavailable)
		return
	}
	defer g.finish(ctx)
	g.handler(ctx)
}

// fields returns how many fields a request has at most, without reading them.
func fields(r *fasthttp.Request) int {
	raw := r.Header.RawHeaders()
	n := bytes.Count(raw, []byte{'\n'}) + bytes.Count(raw, []byte{';'}) + bytes.Count(r.Header.RequestURI(), []byte{'&'})
	if bytes.HasPrefix(r.Header.ContentType(), []byte("application/x-www-form-urlencoded")) {
		n += bytes.Count(r.Body(), []byte{'&'})
	}
	return n
}

// unreadable answers a request that the server could not read.
func (g *middleware) unreadable(ctx *fasthttp.RequestCtx, err error) {
	status := StatusOf(err)
	tooLarge := status == fasthttp.StatusRequestHeaderFieldsTooLarge || status == fasthttp.StatusRequestEntityTooLarge
	if c, ok := ctx.Conn().(accepted); ok && tooLarge {
		c.accepted().ahead.restore(&ctx.Request)
		c.accepted().unread.Store(true)
	}
	g.reject(ctx, status)
}

// reject answers a request that no handler may see, and closes its connection. fasthttp would use the request's memory for
// another connection, which might then keep it. So the request gets new memory.
func (g *middleware) reject(ctx *fasthttp.RequestCtx, status int) {
	g.fail(ctx, status)
	ctx.SetConnectionClose()
	ctx.Response.SkipBody = ctx.IsHead()
	ctx.Request = fasthttp.Request{}
}

// aged reports whether the connection has reached its ConnectionAge.
func (g *middleware) aged(ctx *fasthttp.RequestCtx) bool {
	const shares = 256
	most := g.age - g.age/4*time.Duration(mix(ctx.ConnID())%shares)/shares
	opened := connTime(ctx)
	return !opened.IsZero() && ctx.Time().Sub(opened) >= most
}

// connTime returns when the request's connection was opened. A server that shares its buffers does not remember that.
func connTime(ctx *fasthttp.RequestCtx) time.Time {
	if c, ok := ctx.Conn().(accepted); ok {
		return c.accepted().opened
	}
	return ctx.ConnTime()
}

// finish must be deferred, so that recover catches the handler's panic.
func (g *middleware) finish(ctx *fasthttp.RequestCtx) {
	g.inFlight.Add(-1)
	p := recover()
	if p == nil {
		return
	}
	// The value of the panic may contain parts of the request. Its type and the stack do not.
	g.logger.Error("edge: a handler panicked", "reference", Reference(ctx), "panic", fmt.Sprintf("%T", p), "stack", string(debug.Stack()))
	ctx.Response.Reset()
	g.fail(ctx, fasthttp.StatusInternalServerError)
}

// serverLog passes fasthttp's own log lines to slog, except those with errors of single connections. Unauthenticated
// clients could fill the disk with them, and they contain parts of requests, such as cookies. These requests have been
// answered and counted.
type serverLog struct{ logger *slog.Logger }

func (p serverLog) Printf(format string, args ...any) {
	for _, arg := range args {
		if _, failed := arg.(error); failed {
			return
		}
	}
	p.logger.Warn("edge: " + fmt.Sprintf(format, args...))
}
