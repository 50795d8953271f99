//go:build system

package system

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"netbank/bench/ports"
	"netbank/frontend/ops"
	"netbank/internal/lab/harness"
)

// proxied is a cluster behind a real HAProxy with the configuration of deploy/haproxy. Its nodes have an address each
// on loopback, and the same ports, as they would have on machines of their own.
type proxied struct {
	*testCluster
	haproxy *process
	socket  string   // of HAProxy's runtime API
	ports   []string // of customers, partners, operators and other nodes
	flags   []string // flags of every node's ports
}

// newProxied founds a cluster of three behind HAProxy and seeds it.
func newProxied(t *testing.T, customers int) *proxied {
	t.Helper()
	program := tool(t, "haproxy")
	p := &proxied{testCluster: prepareNodes(t, customers)}
	p.Options.Idle = time.Second / 5 // the client looks about that often, so it is twice as much; well below that of a listener that is drained
	// A connection stays with its node. Real customers bring new ones, but the shoppers share theirs, and would reach a
	// new node only after half a minute.
	p.turnover = 20
	for _, addr := range ports.ForTest(t, 4).Addrs {
		_, port, _ := net.SplitHostPort(addr)
		p.ports = append(p.ports, port)
	}
	var founders []string
	for i := range 3 {
		founders = append(founders, net.JoinHostPort(p.host(i), p.ports[3]))
	}
	p.socket = filepath.Join(socketDir(t), "admin")
	pki := filepath.Join(p.Dev.DataDir, "pki")
	p.flags = []string{
		"--proxy-from=127.0.0.0/8", "--customer-cert=" + filepath.Join(pki, "server.pem"), "--customer-key=" + filepath.Join(pki, "server-key.pem"),
	}
	for i := range 3 {
		flags := append(harness.BootstrapFlags(founders...), "--traffic=haproxy=unix:"+p.socket)
		p.add(fmt.Sprintf("founder%d", i+1), p.addresses(i), append(flags, p.flags...)...)
	}
	for name, value := range map[string]string{
		"CUSTOMERS": p.Dev.CustomerAddr, "PARTNERS": p.Dev.PartnerAddr, "SOCKET": p.socket, "503": deployed(t, "haproxy", "503.http"), "502": deployed(t, "haproxy", "502.http"),
		"COORDINATOR_1": p.host(0), "COORDINATOR_2": p.host(1), "COORDINATOR_3": p.host(2),
		"CUSTOMER_CA": filepath.Join(pki, "ca.pem"), "CUSTOMER_PORT": p.ports[0], "PARTNER_PORT": p.ports[1], "OPERATOR_PORT": p.ports[2],
	} {
		t.Setenv("NETBANK_"+name, value)
	}
	p.haproxy = start(t, program, p.LogFile("haproxy"), "-db", "-f", deployed(t, "haproxy", "haproxy.cfg"))
	p.open(p.nodes...)
	// It begins by taking every node for one that serves, finds that none does, and looks again a quarter of a second
	// later.
	p.Await("HAProxy to see three nodes behind both frontends", func() bool { return p.seen(servingLine) == 6 }, p.haproxy)
	return p
}

// socketDir makes a directory for unix sockets. Their paths have at most 107 characters, and a test's own directory may be deep.
func socketDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "haproxy")
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// seen counts the lines of a kind in HAProxy's statistics.
func (p *proxied) seen(line *regexp.Regexp) int { return len(line.FindAll(statistics(p.socket), -1)) }

// statistics gives HAProxy's statistics as CSV, or nothing if it does not answer.
func statistics(socket string) []byte { return askHAProxy(socket, "show stat") }

// askHAProxy gives the answer of the runtime API to a command, or nothing.
func askHAProxy(socket, command string) []byte {
	c, err := net.Dial("unix", socket)
	if err != nil {
		return nil
	}
	defer c.Close()
	if _, err := io.WriteString(c, command+"\n"); err != nil {
		return nil
	}
	text, _ := io.ReadAll(c)
	return text
}

var (
	downLine     = regexp.MustCompile(`(?m)^(Server \S*customers/\S+ is DOWN|backend \S+ has no server).*`)
	electionLine = regexp.MustCompile(`(?m)^.*"msg":"(election won|heartbeat timeout reached|failed to contact quorum).*`)
)

// explainFailure logs what tells the causes of failed requests apart: HAProxy's counters, the nodes that it took for
// down, and elections. Tests defer it, because cleanups kill the nodes.
func (p *proxied) explainFailure() {
	if !p.T.Failed() {
		return
	}
	stats := csv.NewReader(bytes.NewReader(statistics(p.socket)))
	stats.FieldsPerRecord = -1
	rows, _ := stats.ReadAll()
	for _, row := range rows {
		column := func(name string) string {
			if at := slices.Index(rows[0], name); at >= 0 && at < len(row) {
				return row[at]
			}
			return "?"
		}
		if column("svname") == "BACKEND" && column("stot") != "0" {
			p.T.Logf("HAProxy's %s: %s requests, %s new connections to nodes (the slowest took %s ms), %s went to another node, %s failed; %s answers broke off",
				row[0], column("stot"), column("connect"), column("ctime_max"), column("wredis"), column("econ"), column("eresp"))
		}
	}
	show := func(name string, line *regexp.Regexp) {
		text, _ := os.ReadFile(p.LogFile(name))
		for _, found := range line.FindAll(text, 20) {
			p.T.Logf("%s: %s", name, found)
		}
	}
	show("haproxy", downLine)
	for _, n := range p.nodes {
		show(n.Name, electionLine)
	}
}

var (
	servingLine = regexp.MustCompile(`(?m)^(customers|partners),coordinator\d,.*,UP,.*,L7OK,`)            // a coordinator that has passed its health check
	drainedLine = regexp.MustCompile(`(?m)^(customers|partners),coordinator\d,0,\d+,0,.*,DOWN,.*,L7STS,`) // one that has said it is not ready, and has no session left
	unreadyLine = regexp.MustCompile(`(?m)^(customers|partners),BACKEND,.*,DOWN,`)                        // a frontend behind which no node is ready
)

// host is the address of the node that was made as number i, from 0.
func (p *proxied) host(i int) string { return fmt.Sprintf("127.0.1.%d", i+1) }

func (p *proxied) addresses(i int) (all []string) {
	for _, port := range p.ports {
		all = append(all, net.JoinHostPort(p.host(i), port))
	}
	return all
}

// worker starts a new worker. The leader tells HAProxy of it.
func (p *proxied) worker(name string) *testNode {
	p.T.Helper()
	n := p.invite(name, ops.RoleWorker, 1, p.addresses(len(p.nodes)), p.flags...)
	p.launch(n)
	p.awaitReady(n)
	return n
}

var answeredLine = regexp.MustCompile(`(?m)^netbank_http_requests_total\{.*listener="(\w+)",outcome="answered".*\} (\d+)`)

// answered counts the requests that a node has answered, by listener.
func (p *proxied) answered(n *testNode) map[string]int {
	resp, err := p.HTTP.Get("http://" + n.Operator + "/metrics")
	if err != nil {
		return nil
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	all := make(map[string]int)
	for _, m := range answeredLine.FindAllSubmatch(text, -1) {
		count, _ := strconv.Atoi(string(m[2]))
		all[string(m[1])] += count
	}
	return all
}

// awaitServing waits until a node has answered customers and partners since it had answered so many.
func (p *proxied) awaitServing(n *testNode, before map[string]int) {
	p.T.Helper()
	p.Await(n.Name+" to serve customers and partners", func() bool {
		now := p.answered(n)
		return now["customer"] > before["customer"] && now["partner"] > before["partner"]
	}, n.process, p.haproxy)
}

// order drains or undrains a node by asking another one.
func (p *proxied) order(by, n *testNode, verb string) {
	p.T.Helper()
	var done ops.Change
	must(p.T, p.call(by, http.MethodPost, fmt.Sprintf("/api/v1/cluster/nodes/%d/%s", p.number(n), verb), ops.NodeRequest{Reason: "test"}, &done))
}

// readiness gives what a node says to balancers.
func (p *proxied) readiness(n *testNode) string {
	resp, err := p.HTTP.Get("http://" + n.Operator + "/readyz?verbose")
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return string(text)
}

// Two of three coordinators are lost, so payments stop and no node is ready. Customers and partners still learn from
// the third how their payments stand.
func TestWithoutAMajority_HAProxyLeadsToTheBanksOwnPages(t *testing.T) {
	p := newProxied(t, 10)
	defer p.explainFailure()
	p.checkLargeHeaders(p.Dev.CustomerAddr) // here, because a cluster of its own would take seconds
	order := p.rig.order("open", nil)
	left := p.nodes[0]
	for _, n := range p.nodes[1:] {
		n.Kill()
	}
	p.Await("HAProxy to find no node ready", func() bool { return p.seen(unreadyLine) == 2 }, left.process, p.haproxy)
	p.Await("the bank's own page", func() bool {
		page, err := p.hand(p.Dev.CustomerAddr).send(http.MethodGet, order.Link, nil)
		return err == nil && page.Status == http.StatusOK && page.Asks("current-password") != nil
	}, left.process, p.haproxy)
	if state := p.stands(order.PaymentID); state != "RCVD" {
		t.Errorf("the partner is told %s", state)
	}
}
