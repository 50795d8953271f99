package ops

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httputil"
	"strconv"
	"strings"
	"sync"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

// Bounds of forwarding.
const (
	// ReadDialTimeout is how long a read waits for a connection to the leader. Then this node answers it.
	ReadDialTimeout = 700 * time.Millisecond
	// LeaderWaitMax is how long a change waits for a leader that can be reached, which is enough for an election.
	LeaderWaitMax = 2 * time.Second
	// ForwardedReadTimeout is how long the leader may take to begin its answer to a short read. Then this node answers it.
	ForwardedReadTimeout = 10 * time.Second
	// leaderPollEvery is the time between two looks for a leader while a change waits.
	leaderPollEvery = 50 * time.Millisecond
	// silentFor is how long reads do without a leader that has not answered in time, so that a page of many reads waits once.
	silentFor = time.Second
)

// Headers of forwarding.
const (
	// HeaderAnsweredBy has the number of the node that has answered a call which is meant for the leader.
	HeaderAnsweredBy = "Netbank-Answered-By"
	// headerForwarded has a forwardedBy. It counts only on connections from other nodes.
	headerForwarded = "Netbank-Forwarded"
)

// Peers connects the operator ports of a cluster. Both ends of each connection have proved that they are members.
type Peers interface {
	// ID returns this node's number.
	ID() journal.NodeID
	// Worker reports whether this node has no journal.
	Worker() bool
	// DialOperator connects to a coordinator.
	DialOperator(ctx context.Context, node journal.NodeID) (net.Conn, error)
	// ServeOperators makes serve the handler of the connections that other nodes dial.
	ServeOperators(serve func(from journal.NodeID, conn net.Conn))
}

// forwardedBy is what a node tells the leader about the client of a request.
type forwardedBy struct {
	Identity api.Identity `json:"identity"`
	Addr     string       `json:"addr"`
}

// Why a request is not forwarded.
var (
	errLeading   = errors.New("ops: this node leads")
	errNoLeader  = errors.New("ops: there is no leader")
	errSecondHop = errors.New("ops: the request has been forwarded once")
)

// worker reports whether this node is a worker that can forward.
func (p *port) worker() bool { return p.Peers != nil && p.Peers.Worker() }

// forwards reports whether the leader answers a route.
func (p *port) forwards(asked route) bool {
	return p.Peers != nil && asked.token && !asked.local && strings.Contains(asked.pattern, " /api/")
}

// forwarding sends the requests of a route to the leader. If nothing could be sent, local answers them, marked as stale.
func (p *port) forwarding(asked route, local http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		began := time.Now()
		leader, conn, err := p.connect(r)
		if err == nil {
			if err = p.proxy(w, r, asked, conn); err == nil {
				return
			}
			if !isRead(r) {
				p.Logger.Warn("ops: the leader has not answered a forwarded change", "call", r.Pattern, "who", caller(r), "leader", leader, "error", err)
				fail(w, api.ProblemOf(http.StatusGatewayTimeout, "unknown", phrase.New("error.leader-silent", "n", leader), phrase.New("remedy.check-audit")))
				return
			}
		}
		w.Header().Set(HeaderAnsweredBy, strconv.Itoa(int(p.Peers.ID())))
		if errors.Is(err, errLeading) {
			local(w, r)
			return
		}
		p.answerWithoutLeader(w, r, asked, local, attempt{began, leader, err})
	}
}

func isRead(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// connect connects to the leader. Nothing of the request is sent, so a change can try again until an election is over.
func (p *port) connect(r *http.Request) (journal.NodeID, net.Conn, error) {
	if isRead(r) {
		return p.connectForRead(r.Context())
	}
	ctx, cancel := context.WithTimeout(r.Context(), LeaderWaitMax)
	defer cancel()
	for {
		leader, conn, err := p.dialLeader(ctx)
		if err == nil || errors.Is(err, errLeading) || errors.Is(err, errSecondHop) {
			return leader, conn, err
		}
		select {
		case <-ctx.Done():
			return leader, nil, err
		case <-time.After(leaderPollEvery):
		}
	}
}

// silence records that a leader has not accepted a connection in time.
type silence struct {
	leader journal.NodeID
	at     time.Time
}

func (p *port) connectForRead(ctx context.Context) (journal.NodeID, net.Conn, error) {
	if s := p.silence.Load(); s != nil && time.Since(s.at) < silentFor {
		if leader, _ := p.Cluster.Leader(); leader == s.leader {
			return leader, nil, context.DeadlineExceeded
		}
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, ReadDialTimeout)
	defer cancel()
	leader, conn, err := p.dialLeader(ctx)
	if err != nil && leader != p.Peers.ID() && time.Since(began) >= ReadDialTimeout {
		p.silence.Store(&silence{leader, time.Now()})
	}
	return leader, conn, err
}

func (p *port) dialLeader(ctx context.Context) (journal.NodeID, net.Conn, error) {
	leader, _ := p.Cluster.Leader()
	switch {
	case leader == 0:
		return 0, nil, errNoLeader
	case leader == p.Peers.ID():
		return leader, nil, errLeading
	case ctx.Value(forwardedKey{}) != nil:
		return leader, nil, errSecondHop
	}
	conn, err := p.Peers.DialOperator(ctx, leader)
	return leader, conn, err
}

// over returns a transport for one request on conn. net/http repeats requests only on connections that it reuses, so a
// change is never sent twice.
func over(conn net.Conn) *http.Transport {
	return &http.Transport{
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return conn, nil },
		DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: HeaderBytesMax,
	}
}

// address makes out a request to the leader on behalf of the client of in. The client's credentials stay on this node.
func address(out, in *http.Request) {
	out.URL.Scheme, out.URL.Host, out.Host = "http", "leader", ""
	for _, name := range []string{"Authorization", "Cookie", "Expect"} {
		out.Header.Del(name)
	}
	who, _ := api.IdentityIn(in.Context())
	text, _ := json.Marshal(forwardedBy{who, in.RemoteAddr}) // strings only
	out.Header.Set(headerForwarded, string(text))
}

// proxy sends a request over conn, copies the answer and closes conn. After an error, no answer has been written.
func (p *port) proxy(w http.ResponseWriter, r *http.Request, asked route, conn net.Conn) (failed error) {
	defer conn.Close()
	transport, body := over(conn), io.Reader(r.Body)
	switch {
	case asked.long && !isRead(r):
		// Otherwise an early answer would wait for the rest of the upload.
		w.Header().Set("Connection", "close")
		body = upload{body, http.NewResponseController(w)}
	case asked.long:
	case isRead(r):
		transport.ResponseHeaderTimeout = ForwardedReadTimeout
	default:
		transport.ResponseHeaderTimeout = (ChangeTimeout + AnswerTimeout) / 2
	}
	if asked.long {
		w = newDeadlineWriter(w)
	}
	own := w.Header().Clone() // ReverseProxy clears the header after each interim response
	proxy := httputil.ReverseProxy{
		Transport: transport, ErrorLog: slog.NewLogLogger(p.Logger.Handler(), slog.LevelDebug),
		Rewrite: func(pr *httputil.ProxyRequest) {
			address(pr.Out, pr.In)
			if pr.Out.Body != nil {
				pr.Out.Body = io.NopCloser(&untilEOF{Reader: body})
			}
		},
		ModifyResponse: func(*http.Response) error { maps.Copy(w.Header(), own); return nil },
		ErrorHandler:   func(_ http.ResponseWriter, _ *http.Request, err error) { maps.Copy(w.Header(), own); failed = err },
	}
	proxy.ServeHTTP(w, r)
	return failed
}

// untilEOF does not read on after the end. The transport looks once more for excess bytes, and would take it for a failure
// if the server has closed the body meanwhile because the answer has begun.
type untilEOF struct {
	io.Reader
	ended bool
}

func (u *untilEOF) Read(b []byte) (int, error) {
	if u.ended {
		return 0, io.EOF
	}
	n, err := u.Reader.Read(b)
	u.ended = errors.Is(err, io.EOF)
	return n, err
}

type forwardedKey struct{}

// serveForwarded answers the request that another node sends on conn. That node has authenticated the client.
func (p *port) serveForwarded(mux http.Handler, from journal.NodeID, conn net.Conn) {
	l := &oneConn{conn: conn, addr: conn.LocalAddr(), closed: make(chan struct{})}
	server := http.Server{
		MaxHeaderBytes: 2 * HeaderBytesMax, ReadHeaderTimeout: HeaderTimeout, ReadTimeout: ReadTimeout,
		ErrorLog: slog.NewLogLogger(p.Logger.Handler(), slog.LevelWarn),
		ConnState: func(_ net.Conn, state http.ConnState) {
			if state == http.StateClosed {
				l.Close()
			}
		},
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var by forwardedBy
			if err := json.Unmarshal([]byte(r.Header.Get(headerForwarded)), &by); err != nil || !strings.HasPrefix(r.URL.Path, "/api/") {
				failWith(w, api.Invalid("problem.not-forwarded"))
				return
			}
			if r.URL.Path == holderPath {
				p.tellHolder(w, r)
				return
			}
			if digest := by.Identity.Digest; digest != "" && p.ownOperators().Holding(digest) == nil { // that node may have missed the removal
				by.Identity = api.Identity{}
			}
			r = r.WithContext(context.WithValue(api.WithIdentity(r.Context(), by.Identity), forwardedKey{}, from))
			r.TLS, r.RemoteAddr = nil, fmt.Sprintf("%s through node %d", by.Addr, from)
			mux.ServeHTTP(w, r)
		}),
	}
	server.SetKeepAlivesEnabled(false)
	_ = server.Serve(l) // ends when the connection is closed
}

// oneConn is a listener that has one connection.
type oneConn struct {
	conn   net.Conn // nil once it is accepted
	addr   net.Addr
	once   sync.Once
	closed chan struct{}
}

func (l *oneConn) Accept() (net.Conn, error) {
	if conn := l.conn; conn != nil {
		l.conn = nil
		return conn, nil
	}
	<-l.closed
	return nil, net.ErrClosed
}

func (l *oneConn) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *oneConn) Addr() net.Addr { return l.addr }
