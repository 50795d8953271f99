package ops

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/textproto"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
)

// fakeNetwork connects the ports of a test. A node without a handler is down.
type fakeNetwork struct {
	outboxLag time.Duration // of the leader

	lock     sync.Mutex
	handlers map[journal.NodeID]func(journal.NodeID, net.Conn)
	dial     func(ctx context.Context) error // replaces all dials; may be nil
	dials    atomic.Int32
}

type fakePeers struct {
	*fakeNetwork
	id journal.NodeID
}

func (p fakePeers) ID() journal.NodeID { return p.id }
func (p fakePeers) Worker() bool       { return p.id == 4 }

func (p fakePeers) ServeOperators(serve func(journal.NodeID, net.Conn)) {
	p.lock.Lock()
	defer p.lock.Unlock()
	if p.handlers == nil {
		p.handlers = make(map[journal.NodeID]func(journal.NodeID, net.Conn))
	}
	p.handlers[p.id] = serve
}

func (p fakePeers) DialOperator(ctx context.Context, node journal.NodeID) (net.Conn, error) {
	p.dials.Add(1)
	if p.dial != nil {
		return nil, p.dial(ctx)
	}
	p.lock.Lock()
	defer p.lock.Unlock()
	serve := p.handlers[node]
	if serve == nil {
		return nil, errors.New("connection refused")
	}
	here, there := net.Pipe()
	go func() {
		defer there.Close()
		serve(p.id, there)
	}()
	return here, nil
}

// member is a node of three() on a fakeNetwork.
type member struct {
	http.Handler
	bank     *fakeBank
	cluster  *fakeCluster
	settings *fakeSettings
}

// join adds node id, which takes leader for the leader.
func (n *fakeNetwork) join(t *testing.T, id, leader journal.NodeID) member {
	m := member{bank: &fakeBank{worker: id == 4, verdict: journal.Done}, cluster: three(), settings: newFakeSettings()}
	m.bank.status = cluster.Status{Node: id, Role: "follower"}
	if id == leader {
		m.bank.status.Role = "leader"
	} else {
		m.cluster.err = &NotLeader{Leader: leader}
	}
	for i := range m.cluster.nodes {
		node := &m.cluster.nodes[i]
		if node.Self, node.Leader = node.Node == id, node.Node == leader; id != leader {
			node.Since = time.Time{}
		}
	}
	m.Handler = changedPort(t, io.Discard, m.bank, m.cluster, func(c *Config) {
		if c.Peers = (fakePeers{n, id}); id != 4 {
			c.Levers = m.settings
		}
		if id == leader {
			c.OutboxLag = func() time.Duration { return n.outboxLag }
		}
	})
	return m
}

// askAs makes a call with the operator token and the certificate of an operator.
func (m member) askAs(name, method, path, body string, header ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, "https://node"+path, strings.NewReader(body))
	r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{{Subject: pkix.Name{CommonName: name}}}}
	r.Header.Set("Authorization", "Bearer "+token)
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	w := httptest.NewRecorder()
	m.ServeHTTP(w, r)
	return w
}

func expectAnswer(t *testing.T, w *httptest.ResponseRecorder, status int, words ...string) {
	t.Helper()
	text := fmt.Sprint(w.Header()) + w.Body.String()
	if w.Code != status || slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) }) {
		t.Errorf("got %d, want %d and %q:\n%s", w.Code, status, words, text)
	}
}

const (
	undrainPath = "/api/v1/cluster/nodes/3/undrain"
	withReason  = `{"reason":"r"}`
)

func TestForward_OnlyRoutesAboutTheNodeStayThere(t *testing.T) {
	f := func(id journal.NodeID, want ...string) {
		t.Helper()
		p := &port{Config: Config{Peers: fakePeers{id: id}}}
		var local []string
		for _, r := range p.routes() {
			if _, path, ok := strings.Cut(r.pattern, " /api/v1/"); ok && !p.forwards(r) {
				local = append(local, path)
			}
		}
		if slices.Sort(local); !slices.Equal(local, want) {
			t.Errorf("node %d answers %q itself, want %q", id, local, want)
		}
	}
	f(2, "backup", "cluster", "events", "series", "statements/{date}", "status", "support/{reference}")
	f(4, "cluster", "series", "status", "support/{reference}")
}

func TestForward_TheLeaderLearnsWhoAskedAndTellsOperatorsApart(t *testing.T) {
	var n fakeNetwork
	leader, follower, worker := n.join(t, 1, 1), n.join(t, 2, 1), n.join(t, 4, 1)
	expectAnswer(t, worker.askAs("ann", "POST", "/api/v1/scale/level", `{"value":1,"reason":"r","approval":true}`), 200, HeaderAnsweredBy+":[1]", "Content-Security-Policy")

	const approve, request = "/api/v1/scale/level/approve", `{"number":1,"reason":"r"}`
	claim := `{"identity":{"name":"certificate \"bob\"","permission":"operator"}}`
	for _, m := range []member{leader, follower, worker} {
		expectAnswer(t, m.askAs("ann", "POST", approve, request, headerForwarded, claim, "Connection", headerForwarded), 409, "your own request")
		expectAnswer(t, m.askAs("ann", "POST", approve, request, headerForwarded, claim, "Authorization", ""), 401)
		expectAnswer(t, m.askAs("bob", "POST", approve, request, "Authorization", "Bearer "+supportToken), 401)
	}
	expectAnswer(t, follower.askAs("bob", "POST", approve, request), 200)
	expectAnswer(t, follower.askAs("bob", "GET", "/api/v1/audit", ""), 200, `"operator":"certificate \"ann\"","approver":"certificate \"bob\""`)
	if len(follower.settings.moved) > 0 {
		t.Errorf("the follower has made changes itself: %v", follower.settings.moved)
	}
}

func TestForward_ARequestMakesOneHopAtMost(t *testing.T) {
	var n fakeNetwork
	one, _ := n.join(t, 1, 2), n.join(t, 2, 1) // each takes the other for the leader
	expectAnswer(t, one.askAs("ann", "POST", undrainPath, withReason), 409, "not-leader", HeaderAnsweredBy+":[2]")
	if n.dials.Load() != 1 {
		t.Errorf("%d dials", n.dials.Load())
	}
}

func TestForward_AChangeWithoutAnAnswerIsUnknownAndNotRepeated(t *testing.T) {
	synctest.Test(t, changeWithoutAnAnswer)
}

func changeWithoutAnAnswer(t *testing.T) {
	var n fakeNetwork
	follower := n.join(t, 2, 1)
	fakePeers{&n, 1}.ServeOperators(func(_ journal.NodeID, conn net.Conn) {
		r, err := http.ReadRequest(bufio.NewReader(conn))
		if err != nil || r.Header.Get("Authorization") != "" || r.Header.Get("Cookie") != "" {
			t.Errorf("the leader got credentials, or no request: %v, %v", r, err)
		}
	})
	expectAnswer(t, follower.askAs("ann", "POST", undrainPath, withReason, "Cookie", "a=b", "Idempotency-Key", "k"), 504, `"code":"unknown"`, "node 1")
	if n.dials.Load() != 1 || len(follower.cluster.asked) > 0 {
		t.Errorf("%d dials, and the follower was asked %q", n.dials.Load(), follower.cluster.asked)
	}
	expectAnswer(t, follower.askAs("ann", "GET", "/api/v1/audit", ""), 200, HeaderStale+":[the leader, node 1, does not answer")
}

func TestForward_ReadsWaitForAHungLeaderOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := fakeNetwork{dial: func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }}
		follower, began := n.join(t, 2, 1), time.Now()
		for _, path := range []string{"status", "audit", "cluster", "scale"} {
			expectAnswer(t, follower.askAs("ann", "GET", "/api/v1/"+path, ""), 200)
		}
		if took := time.Since(began); took >= time.Second {
			t.Errorf("four reads took %v of simulated time", took)
		}
	})
}

func TestForward_AChangeWaitsForALeaderThatComesSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n fakeNetwork
		follower := n.join(t, 2, 1)
		time.AfterFunc(LeaderWaitMax/2, func() { n.join(t, 1, 1) })
		expectAnswer(t, follower.askAs("ann", "POST", undrainPath, withReason), 200, HeaderAnsweredBy+":[1]")
	})
}

func TestWithoutAQuorum_TheMissingNodesAreNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n fakeNetwork
		follower, worker := n.join(t, 2, 0), n.join(t, 4, 0)
		words := []string{"no quorum", "missing: node 1 at 10.0.0.1:7000, node 3 at 10.0.0.3:7000", "irst start 1 of", `"missing":[{"node":1,`}
		expectAnswer(t, follower.askAs("ann", "GET", "/api/v1/status", ""), 200, words...)
		expectAnswer(t, worker.askAs("ann", "GET", "/api/v1/cluster", ""), 200, words...)
		expectAnswer(t, worker.askAs("ann", "GET", "/api/v1/audit", ""), 503, words...)
		expectAnswer(t, follower.askAs("ann", "GET", "/api/v1/audit", ""), 200, HeaderStale+":[there is no quorum")
		expectAnswer(t, follower.askAs("ann", "GET", "/events", ""), 200, "this page may be out of date", "there is no quorum")
		expectAnswer(t, follower.askAs("ann", "POST", undrainPath, withReason), 409, words...)
		expectAnswer(t, follower.askAs("ann", "POST", "/api/v1/partners", "{}\n"), 503, append(words, "nothing was imported")...)

		expectAnswer(t, worker.askAs("ann", "GET", "/api/v1/support/blind", ""), 503, words...)

		n.join(t, 3, 0)
		time.Sleep(missingKeptFor)
		expectAnswer(t, worker.askAs("ann", "GET", "/api/v1/audit", ""), 503, "no leader yet", `missing: node 1 at 10.0.0.1:7000"`, "try again")
	})
}

// waitingBank waits for a leader before it says that a customer does not exist.
type waitingBank struct{ *fakeBank }

func (waitingBank) Customer(string) (journal.Customer, bool, error) {
	time.Sleep(cluster.LeaderlessMax)
	return journal.Customer{}, false, cluster.ErrUnavailable
}

func TestWithoutALeader_AReadDoesNotWaitForOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leaderless := three().follower().change(1, func(n *ClusterNode) { n.Leader = false })
		follower := member{Handler: changedPort(t, io.Discard, nil, leaderless, func(c *Config) {
			c.Bank, c.Peers = waitingBank{&fakeBank{}}, fakePeers{&fakeNetwork{}, 2}
		})}
		began := time.Now()
		expectAnswer(t, follower.askAs("ann", "GET", "/api/v1/customers/li", ""), 503, "problem+json", "cannot answer by itself; there is no quorum")
		if took := time.Since(began); took >= time.Second {
			t.Errorf("the read took %v of simulated time", took)
		}
		time.Sleep(cluster.LeaderlessMax) // until the abandoned read has ended
	})
}

func TestStatus_AtAFollowerHasTheLeadersFigures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // so that the leader is never too slow
		var n fakeNetwork
		leader, follower := n.join(t, 1, 1), n.join(t, 2, 1)
		leader.bank.status.Gate.Limit, leader.bank.status.Gate.Wait[gate.Confirm] = 48, 1500*time.Millisecond
		leader.cluster.down(3)
		var s Status
		if err := json.Unmarshal(follower.askAs("ann", "GET", "/api/v1/status", "").Body.Bytes(), &s); err != nil {
			t.Fatal(err)
		}
		if c := s.Cluster; s.Node != 2 || s.FiguresFrom != 1 || s.Limit != 48 || c.Self != 2 || c.Nodes[0].Self || !c.Nodes[1].Self || c.VotersUp != 2 {
			t.Errorf("%+v\n%+v", s, c)
		}
		if queue := s.Classes[gate.Confirm]; queue.WaitMillis != 1500 {
			t.Errorf("the queue of confirmations is %+v, want the leader's wait of 1500 ms", queue)
		}
	})
}

func TestStatus_EveryNodeShowsTheLagOfWebhooks(t *testing.T) {
	f := func(lag time.Duration, advised bool) {
		synctest.Test(t, func(t *testing.T) {
			n := fakeNetwork{outboxLag: lag}
			for _, m := range []member{n.join(t, 1, 1), n.join(t, 2, 1), n.join(t, 4, 1)} {
				var s Status
				err := json.Unmarshal(m.askAs("ann", "GET", "/api/v1/status", "").Body.Bytes(), &s)
				if err != nil || s.OutboxLagSeconds != int(lag.Seconds()) || strings.Contains(strings.Join(s.Advice, " "), "Webhooks are") != advised {
					t.Errorf("with a lag of %v, node %d shows %d s and advises %q: %v", lag, s.Node, s.OutboxLagSeconds, s.Advice, err)
				}
			}
		})
	}
	f(0, false)
	f(webhooksLateAfter-time.Second, false)
	f(webhooksLateAfter, true)
}

func TestForward_AnImportIsStreamedWithItsProgress(t *testing.T) {
	var n fakeNetwork
	n.join(t, 1, 1)
	worker := n.join(t, 4, 1)
	server := httptest.NewServer(worker)
	defer server.Close()
	const line = `{"id":1,"name":"Shop"}` + "\n"
	body, lines := io.Pipe()
	go func() { _, _ = io.WriteString(lines, line) }()
	// The second line is sent only when the first has been imported.
	var once sync.Once
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{Got1xxResponse: func(_ int, h textproto.MIMEHeader) error {
		if h.Get(HeaderImported) == "1" {
			once.Do(func() { _, _ = io.WriteString(lines, line); lines.Close() })
		}
		return nil
	}})
	r, _ := http.NewRequestWithContext(ctx, "POST", server.URL+"/api/v1/partners?progress=1", body)
	r.Header.Set("Authorization", "Bearer "+token)
	resp, err := server.Client().Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	if !strings.Contains(string(text), `"imported":2,`) || resp.Header.Get("Cache-Control") != "no-store" || len(worker.bank.commands) > 0 {
		t.Errorf("%v\n%s", resp.Header, text)
	}
}
