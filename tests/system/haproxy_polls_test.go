//go:build system

package system

import (
	"bufio"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/bench/ports"
	"netbank/frontend/edge"
	"netbank/internal/banktest"
	"netbank/tests/programs"
)

const (
	pollRequest = "GET /pay/1/wait?soon=1"
	formRequest = "POST /pay/1/confirm"
	// listedProxy stands before HAProxy, and the nodes trust it.
	listedProxy = "192.0.2.9"
	someClient  = "203.0.113.7"
)

// echoed is what a node has seen of a request.
type echoed struct {
	Node       int
	Connection uint64
	Client     string
}

// echoNodes is HAProxy before three servers of package edge, which answer with what they have seen.
type echoNodes struct {
	t         *testing.T
	dir       string // of HAProxy's sockets
	listeners []*edge.Listener
	requests  atomic.Int64
	breaks    atomic.Bool // the next request's connection is closed without an answer
}

// newEchoNodes changes the configuration a little. Customers name their addresses in a PROXY header, so that they can have
// any. HAProxy has one thread, so that it always finds an idle connection, and begins its checks at once.
func newEchoNodes(t *testing.T, config string) *echoNodes {
	t.Helper()
	e := &echoNodes{t: t, dir: socketDir(t)}
	port := ports.ForTest(t, 2).First
	env := []string{fmt.Sprint("NETBANK_OPERATOR_PORT=", port+1)}
	for node := 1; node <= 3; node++ {
		host := fmt.Sprint("127.0.1.", node)
		env = append(env, fmt.Sprintf("NETBANK_COORDINATOR_%d=%s", node, host))
		e.listeners = append(e.listeners, e.serve(node, net.JoinHostPort(host, fmt.Sprint(port))))
		e.serve(node, net.JoinHostPort(host, fmt.Sprint(port+1)))
	}
	const bind = `bind "${NETBANK_CUSTOMERS}"`
	file := filepath.Join(e.dir, "haproxy.cfg")
	must(t, os.WriteFile(file, []byte("global\n\tnbthread 1\n\tmax-spread-checks 1ms\n"+strings.ReplaceAll(config, bind, bind+" accept-proxy")), 0o600))
	balanceAs(t, file, e.dir, fmt.Sprint(port), env...)
	e.await(servingLine, 6)
	return e
}

func (e *echoNodes) serve(node int, addr string) *edge.Listener {
	logger := slog.New(slog.DiscardHandler)
	limits := edge.Limits{HeaderBytes: 36 << 10, ConnectionAge: time.Hour}
	l, err := edge.Listen(addr, limits, logger)
	must(e.t, err)
	e.t.Cleanup(func() { l.Close() })
	l.Trust(edge.Proxies{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix(listedProxy + "/32")})
	l.AnswerReadiness(func() bool { return true })
	go edge.NewServer("customer", func(ctx *fasthttp.RequestCtx) {
		e.requests.Add(1)
		if e.breaks.Swap(false) {
			ctx.Conn().Close()
		}
		_ = json.NewEncoder(ctx).Encode(echoed{Node: node, Connection: ctx.ConnID(), Client: ctx.RemoteIP().String()})
	}, nil, limits, logger).Serve(l)
	return l
}

// await waits until HAProxy's statistics have n such lines.
func (e *echoNodes) await(line *regexp.Regexp, n int) {
	e.t.Helper()
	(&banktest.Bank{T: processes{e.t}}).Await("HAProxy to show "+line.String(),
		func() bool { return len(line.FindAll(statistics(filepath.Join(e.dir, "admin")), -1)) == n })
}

// echoClient is a customer's connection to HAProxy.
type echoClient struct {
	net.Conn
	t *testing.T
}

func (e *echoNodes) connect(from string) echoClient {
	c, err := net.Dial("unix", filepath.Join(e.dir, "customers"))
	must(e.t, err)
	e.t.Cleanup(func() { c.Close() })
	family := "TCP4"
	if strings.Contains(from, ":") {
		family = "TCP6"
	}
	fmt.Fprintf(c, "PROXY %s %s %s 4711 443\r\n", family, from, from)
	return echoClient{c, e.t}
}

// send sends a method and path with further lines of the header, and a body. It returns the status of the answer.
func (c echoClient) send(request, headers, body string) (seen echoed, status int) {
	c.t.Helper()
	fmt.Fprintf(c, "%s HTTP/1.1\r\nHost: bank\r\n%s\r\n%s", request, headers, body)
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	must(c.t, err)
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusOK {
		must(c.t, json.NewDecoder(resp.Body).Decode(&seen))
	}
	return seen, resp.StatusCode
}

// ask sends a request that must succeed.
func (c echoClient) ask(request string) echoed {
	c.t.Helper()
	seen, status := c.send(request, "", "")
	if status != http.StatusOK {
		c.t.Fatalf("%s: status %d", request, status)
	}
	return seen
}

// poll polls on a new connection.
func (e *echoNodes) poll() echoed {
	e.t.Helper()
	c := e.connect(someClient)
	defer c.Close()
	return c.ask(pollRequest)
}

func deployedHAProxy(t *testing.T) string { return read(t, deployed(t, "haproxy", "haproxy.cfg")) }

func TestDeployedHAProxy_PollsShareFewConnectionsToAllNodes(t *testing.T) {
	t.Parallel()
	e := newEchoNodes(t, deployedHAProxy(t))
	connections := make(map[uint64]bool)
	nodes := make(map[int]bool)
	for range 600 {
		seen := e.poll()
		connections[seen.Connection] = true
		nodes[seen.Node] = true
	}
	if len(connections) > 12 || len(nodes) != 3 {
		t.Errorf("600 polls came over %d connections to %d nodes; want about 6 to 3", len(connections), len(nodes))
	}
}

func TestDeployedHAProxy_OtherRequestsShareNoConnection(t *testing.T) {
	t.Parallel()
	e := newEchoNodes(t, deployedHAProxy(t))
	used := make(map[uint64]bool)
	for _, request := range []string{formRequest, "POST /wait", "GET /pay/1", "GET /pay/1/code?next=/wait", formRequest} {
		c := e.connect(someClient)
		used[c.ask(pollRequest).Connection] = true
		own := c.ask(request).Connection
		if used[own] {
			t.Errorf("%s came over a connection of other customers", request)
		}
		used[own] = true
		if c.ask(pollRequest).Connection != own {
			t.Errorf("after %s, a poll leaves the customer's connection to the node idle", request)
		}
	}
}

func TestDeployedHAProxy_RepeatsAPollButNoFormWhoseConnectionIsClosed(t *testing.T) {
	t.Parallel()
	e := newEchoNodes(t, deployedHAProxy(t))
	f := func(request string, want int, times int64) {
		t.Helper()
		e.poll()
		e.requests.Store(0)
		e.breaks.Store(true)
		if _, status := e.connect(someClient).send(request, "", ""); status != want || e.requests.Load() != times {
			t.Errorf("%s: status %d after %d requests; want %d after %d", request, status, e.requests.Load(), want, times)
		}
	}
	f(pollRequest, http.StatusOK, 2)
	f(formRequest, http.StatusBadGateway, 1)
	f("POST /wait", http.StatusBadGateway, 1)
}

func TestDeployedHAProxy_NoPollFollowsABodyOrAnUnreadRequest(t *testing.T) {
	t.Parallel()
	e := newEchoNodes(t, deployedHAProxy(t))
	f := func(headers, body string, want int) {
		t.Helper()
		shared := e.poll().Connection
		if _, status := e.connect("198.51.100.1").send(pollRequest, headers, body); status != want {
			t.Errorf("%.30q: status %d, want %d", headers, status, want)
		}
		if next := e.poll(); next.Connection == shared || next.Client != someClient {
			t.Errorf("after %.30q on connection %d, the next poll is %+v", headers, shared, next)
		}
	}
	f("Content-Length: 3\r\n", "a=b", http.StatusOK)
	f("Transfer-Encoding: chunked\r\n", "3\r\na=b\r\n0\r\n\r\n", http.StatusOK)
	f("Content-Length: 100000\r\n", "", http.StatusRequestEntityTooLarge)
	f("Cookie: a="+strings.Repeat("b", 64<<10)+"\r\n", "", http.StatusRequestHeaderFieldsTooLarge)
}

func TestDeployedHAProxy_PollsFollowTheRuntimeAPI(t *testing.T) {
	t.Parallel()
	e := newEchoNodes(t, deployedHAProxy(t))
	for _, state := range []string{"drain", "maint"} {
		node := e.poll().Node
		askHAProxy(filepath.Join(e.dir, "admin"), fmt.Sprintf("set server customers/coordinator%d state %s", node, state))
		if e.poll().Node == node {
			t.Errorf("a node in the state %s still gets polls", state)
		}
	}
}

func TestDeployedHAProxy_PollsAreServedWithoutTheirSocket(t *testing.T) {
	t.Parallel()
	e := newEchoNodes(t, deployedHAProxy(t))
	e.await(regexp.MustCompile(`(?m)^polls,self,.*,UP,.*,L4OK,`), 1)
	must(t, os.Remove(filepath.Join(e.dir, "admin.polls")))
	e.await(regexp.MustCompile(`(?m)^polls,self,.*,DOWN,`), 1)
	e.poll()
}

func TestDeployedHAProxy_PollsDoNotHideAProxyThatIsNotTrusted(t *testing.T) {
	t.Parallel()
	e := newEchoNodes(t, deployedHAProxy(t))
	askHAProxy(filepath.Join(e.dir, "admin"), "disable server customers/coordinator2; disable server customers/coordinator3")
	f := func(proxy string, want bool) {
		t.Helper()
		for range 10 {
			for _, request := range []string{formRequest, pollRequest} {
				e.connect(proxy).send(request, "X-Forwarded-For: "+someClient+"\r\n", "")
			}
		}
		if advice := e.listeners[0].ProxyAdvice(); (advice != "") != want {
			t.Errorf("behind %s, the advice is %q", proxy, advice)
		}
	}
	f("10.0.0.9", true)
	f(listedProxy, false)
}

func TestDeployedHAProxy_TellsCustomersAddresses_AsThePreviousReleasesFileDoes(t *testing.T) {
	t.Parallel()
	source := filepath.Join("..", "compat", "testdata", programs.PreviousRelease, "source.tar.gz")
	previous, err := exec.Command("tar", "-xzOf", source, "deploy/haproxy/haproxy.cfg").Output()
	must(t, err)
	for name, config := range map[string]string{"deployed": deployedHAProxy(t), "previous": string(previous)} {
		t.Run(name, func(t *testing.T) {
			e := newEchoNodes(t, config)
			f := func(from, headers, want string) {
				t.Helper()
				for _, request := range []string{pollRequest, formRequest} {
					if seen, status := e.connect(from).send(request, headers, ""); seen.Client != want {
						t.Errorf("%s from %s with %q: status %d for %q, want %s", request, from, headers, status, seen.Client, want)
					}
				}
			}
			for _, own := range []string{
				"", "X-Forwarded-For: 198.51.100.1\r\n", "X-Forwarded-For:\r\n", "Connection: X-Forwarded-For\r\n",
				"X-Forwarded-For: 198.51.100.1, unknown\r\nAccept: */*\r\nx-forwarded-for: 198.51.100.2, " + listedProxy + "\r\n",
			} {
				f(someClient, own, someClient)
				f("2001:db8::1", own, "2001:db8::1")
				f("::ffff:203.0.113.8", own, "203.0.113.8")
				f(listedProxy, own+"X-Forwarded-For: 203.0.113.9\r\n", "203.0.113.9")
			}
			f(listedProxy, "", listedProxy)
		})
	}
}

// The customers have all connections before the first of them polls, so none is left for polls_in.
func TestDeployedHAProxy_AnswersPollsAtItsConnectionLimit(t *testing.T) {
	t.Parallel()
	config := strings.Replace(deployedHAProxy(t), "\nfrontend customers_in\n", "\nfrontend customers_in\n\tbacklog 128\n", 1)
	for _, limit := range []int{8, 60} {
		e := newEchoNodes(t, fmt.Sprintf("global\n\tmaxconn %d\n%s", limit, config))
		var customers []echoClient
		for range limit {
			customers = append(customers, e.connect(someClient))
		}
		e.await(regexp.MustCompile(fmt.Sprintf(`(?m)^customers_in,FRONTEND,,,%d,`, limit)), 1)
		for range limit { // these wait in the kernel's queue
			customers = append(customers, e.connect(someClient))
		}
		var answered atomic.Int64
		var polling sync.WaitGroup
		for _, c := range customers {
			polling.Go(func() {
				defer c.Close()
				_ = c.SetDeadline(time.Now().Add(30 * time.Second)) // before HAProxy's own time-out frees a connection
				fmt.Fprintf(c, "%s HTTP/1.1\r\nHost: bank\r\n\r\n", pollRequest)
				if status, _ := bufio.NewReader(c).ReadString('\n'); strings.Contains(status, " 200 ") {
					answered.Add(1)
				}
			})
		}
		polling.Wait()
		if answered.Load() != int64(len(customers)) {
			t.Fatalf("with maxconn %d, %d of %d polls were answered", limit, answered.Load(), len(customers))
		}
	}
}
