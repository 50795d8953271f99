//go:build system

package system

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/bench/ports"
	"netbank/internal/lab/harness"
	"netbank/tests/programs"
)

// deployed gives the path of something under deploy/.
func deployed(t testing.TB, path ...string) string {
	t.Helper()
	abs, err := filepath.Abs(filepath.Join(append([]string{"..", "..", "deploy"}, path...)...))
	must(t, err)
	return abs
}

// tool finds a program, or fails the test.
func tool(t testing.TB, name string) string {
	t.Helper()
	for _, path := range []string{name, "/usr/sbin/" + name} {
		if found, err := exec.LookPath(path); err == nil {
			return found
		}
	}
	t.Fatalf("%s is not installed; .ci/needs installs it", name)
	return ""
}

var flagNames = regexp.MustCompile(`--[a-z][a-z-]*`)

// knownFlags looks whether `netbank serve` has every flag that a text uses.
func knownFlags(t *testing.T, where, text string) {
	t.Helper()
	help, err := exec.Command(programs.Bank, "serve", "--help-all").CombinedOutput()
	must(t, err)
	known := flagNames.FindAllString(string(help), -1)
	for _, flag := range flagNames.FindAllString(text, -1) {
		if !slices.Contains(known, flag) {
			t.Errorf("%s uses %s, which netbank serve does not have", where, flag)
		}
	}
}

// systemd itself judges the units: whether it can read them, and how much of the machine they leave to the process. 2.0
// of 10 is "OK".
func TestDeployedUnitsAreSoundAndHardened(t *testing.T) {
	analyze := tool(t, "systemd-analyze")
	const installed = "/usr/local/bin/netbank"
	for _, name := range []string{"netbank-coordinator.service", "netbank-worker.service"} {
		text := read(t, deployed(t, "systemd", name))
		if !strings.Contains(text, "ExecStart="+installed+" serve ") {
			t.Fatalf("%s does not start %s", name, installed)
		}
		unit := filepath.Join(t.TempDir(), name)
		must(t, os.WriteFile(unit, []byte(strings.ReplaceAll(text, installed, programs.Bank)), 0o600))
		for _, args := range [][]string{{"verify", unit}, {"security", "--offline=true", "--threshold=20", "--no-pager", unit}} {
			if out, err := exec.Command(analyze, args...).CombinedOutput(); err != nil {
				t.Errorf("systemd-analyze %s %s: %v\n%s", args[0], name, err, out)
			} else if args[0] == "verify" && len(bytes.TrimSpace(out)) > 0 {
				t.Errorf("systemd-analyze verify %s complains:\n%s", name, out)
			}
		}
		line := text[strings.Index(text, "ExecStart="):]
		knownFlags(t, name, line[:strings.Index(line, "\n")])
	}
	for _, name := range []string{"coordinator.env.example", "worker.env.example"} {
		knownFlags(t, name, read(t, deployed(t, "systemd", name)))
	}
}

// Whoever copies a command from the guides must not be told that there is no such unit.
func TestGuidesNameTheUnitsThatAreDeployed(t *testing.T) {
	var guides []string
	for _, pattern := range []string{"docs/*.md", "docs/*/*.md", "bench/README.md"} {
		pages, err := filepath.Glob("../../" + pattern)
		if err != nil || len(pages) == 0 {
			t.Fatalf("%s: %d pages, %v", pattern, len(pages), err)
		}
		guides = append(guides, pages...)
	}
	found := 0
	for _, guide := range guides {
		for _, name := range regexp.MustCompile("systemctl [^`|\n]*?(netbank[a-z-]*)").FindAllStringSubmatch(read(t, guide), -1) {
			found++
			if _, err := os.Stat(deployed(t, "systemd", name[1]+".service")); err != nil {
				t.Errorf("%s: %s: there is no unit %s", filepath.Base(guide), name[0], name[1])
			}
		}
	}
	if found < 5 {
		t.Errorf("only %d commands were found", found)
	}
}

// Whoever types in the guide's commands has certificates that netbank and HAProxy accept, and a node's cannot be used by
// an operator.
func TestTheGuideMakesCertificatesThatFit(t *testing.T) {
	tool(t, "openssl")
	_, script, _ := strings.Cut(read(t, "../../docs/manual-setup.md"), "```\numask 077\n")
	script, _, _ = strings.Cut(script, "```")
	dir := t.TempDir()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	f := func(name, authority, host string, usage x509.ExtKeyUsage, want bool) {
		t.Helper()
		pair, err := tls.LoadX509KeyPair(filepath.Join(dir, name+".pem"), filepath.Join(dir, name+"-key.pem"))
		must(t, err)
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(read(t, filepath.Join(dir, authority+".pem"))))
		if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: host, KeyUsages: []x509.ExtKeyUsage{usage}}); (err == nil) != want || pair.Leaf.IsCA {
			t.Errorf("%s by %s: %v", name, authority, err)
		}
	}
	f("operator-10.0.0.1", "operators-ca", "10.0.0.1", x509.ExtKeyUsageServerAuth, true)
	f("operator-10.0.0.1", "operators-ca", "", x509.ExtKeyUsageClientAuth, false)
	f("haproxy", "operators-ca", "", x509.ExtKeyUsageClientAuth, true)
	f("me", "operators-ca", "", x509.ExtKeyUsageClientAuth, true)
	f("shop", "partners-ca", "", x509.ExtKeyUsageClientAuth, true)
	f("shop", "operators-ca", "", x509.ExtKeyUsageClientAuth, false)
}

// HAProxy itself reads the configuration, with and without what is optional in it.
func TestDeployedHAProxyConfigurationIsValid(t *testing.T) {
	haproxy := tool(t, "haproxy")
	r := prepare(t, 2, "fixed:1ms")
	both := filepath.Join(t.TempDir(), "both.pem")
	must(t, os.WriteFile(both, []byte(read(t, r.Demo.Path(r.Demo.Partner.Cert))+read(t, r.Demo.Path(r.Demo.Partner.Key))), 0o600))
	base := map[string]string{
		"CUSTOMERS": "127.0.0.1:18443", "PARTNERS": "127.0.0.1:18444", "SOCKET": filepath.Join(t.TempDir(), "admin"), "503": deployed(t, "haproxy", "503.http"),
		"COORDINATOR_1": "10.0.0.1", "CUSTOMER_PORT": "8080", "PARTNER_PORT": "8443", "OPERATOR_PORT": "9090",
	}
	whole := maps.Clone(base)
	maps.Copy(whole, map[string]string{
		"COORDINATOR_2": "10.0.0.2", "COORDINATOR_3": "10.0.0.3", "COORDINATOR_4": "10.0.0.4", "COORDINATOR_5": "10.0.0.5", "USER": "root", "CUSTOMERS_CRT": both, "CHECK_PEM": both, "CHECK_CA": r.Demo.Path(r.Demo.Partner.CA),
		"502": deployed(t, "haproxy", "502.http"), "431": deployed(t, "haproxy", "431.http"),
	})
	for name, variables := range map[string]map[string]string{"one coordinator": base, "five, with TLS": whole} {
		cmd := exec.Command(haproxy, "-c", "-f", deployed(t, "haproxy", "haproxy.cfg"))
		cmd.Env = os.Environ()
		for variable, value := range variables {
			cmd.Env = append(cmd.Env, "NETBANK_"+variable+"="+value)
		}
		if out, err := cmd.CombinedOutput(); err != nil || bytes.Contains(out, []byte("WARNING")) {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

// slowToShakeHands is a connection of a machine whose processors are busy.
type slowToShakeHands struct {
	net.Conn
	takes time.Duration
	once  sync.Once
}

func (c *slowToShakeHands) Read(p []byte) (int, error) {
	c.once.Do(func() { time.Sleep(c.takes) })
	return c.Conn.Read(p)
}

type busyListener struct {
	net.Listener
	takes time.Duration
}

func (l busyListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return &slowToShakeHands{Conn: c, takes: l.takes}, err
}

// balance runs HAProxy as deployed before one node, all of whose ports are the same, until the test ends. Its sockets
// customers, partners and admin are in dir.
func balance(t *testing.T, dir, port string, env ...string) {
	t.Helper()
	balanceAs(t, deployed(t, "haproxy", "haproxy.cfg"), dir, port, env...)
}

// balanceAs does the same with another configuration.
func balanceAs(t *testing.T, config, dir, port string, env ...string) {
	t.Helper()
	defaults := append(os.Environ(), "NETBANK_CUSTOMERS=unix@"+filepath.Join(dir, "customers"), "NETBANK_PARTNERS=unix@"+filepath.Join(dir, "partners"),
		"NETBANK_SOCKET="+filepath.Join(dir, "admin"), "NETBANK_503="+deployed(t, "haproxy", "503.http"), "NETBANK_COORDINATOR_1=127.0.0.1",
		"NETBANK_CUSTOMER_PORT="+port, "NETBANK_PARTNER_PORT="+port, "NETBANK_OPERATOR_PORT="+port)
	programs.Start(t, harness.Command{Program: tool(t, "haproxy"), Args: []string{"-db", "-f", config}, Env: append(defaults, env...)})
}

// On the busiest day a handshake waits for a processor, at all nodes: a balancer that took them for dead would have nobody left.
func TestDeployedHAProxyKeepsNodesWhoseHandshakesAreSlow(t *testing.T) {
	r := prepare(t, 2, "fixed:1ms")
	f := func(takes time.Duration, backend string) {
		t.Helper()
		dir := t.TempDir()
		own, authority, socket := filepath.Join(dir, "own.pem"), filepath.Join(dir, "ca.pem"), filepath.Join(dir, "admin")
		node := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "[+]serving ok\n") }))
		node.Listener = busyListener{Listener: node.Listener, takes: takes}
		node.StartTLS()
		defer node.Close()
		for path, text := range map[string]string{
			own: read(t, r.Demo.Path(r.Demo.Partner.Cert)) + read(t, r.Demo.Path(r.Demo.Partner.Key)), authority: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: node.Certificate().Raw})),
		} {
			must(t, os.WriteFile(path, []byte(text), 0o600))
		}
		_, port, _ := net.SplitHostPort(node.Listener.Addr().String())
		balance(t, dir, port, "NETBANK_CHECK_PEM="+own, "NETBANK_CHECK_CA="+authority)
		said := ""
		for began := time.Now(); time.Since(began) < 15*time.Second; time.Sleep(200 * time.Millisecond) {
			if c, err := net.Dial("unix", socket); err == nil {
				fmt.Fprintln(c, "show stat")
				text, _ := io.ReadAll(c)
				c.Close()
				for line := range strings.Lines(string(text)) {
					if strings.HasPrefix(line, backend+",coordinator1,") {
						said = line
					}
				}
			}
			if strings.Contains(said, ",L7OK,") {
				return
			}
		}
		t.Errorf("%s: a node that shakes hands within %v is not taken for one that runs: %s", backend, takes, said)
	}
	f(400*time.Millisecond, "customers")
	f(1500*time.Millisecond, "unready_customers")
}

// One client that holds all of HAProxy's connections would keep the customers out, because HAProxy accepts no others then.
func TestDeployedHAProxy_OneAddressCannotHoldAllConnections(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer node.Close()
	fronts, dir := ports.ForTest(t, 2).Addrs, t.TempDir()
	const limit = "sc0_conn_cur gt "
	text := deployedHAProxy(t)
	if strings.Count(text, limit+"10000") != len(fronts) {
		t.Fatal("haproxy.cfg does not limit the connections of an address at each port")
	}
	config := filepath.Join(dir, "haproxy.cfg")
	must(t, os.WriteFile(config, []byte(strings.ReplaceAll(text, limit+"10000", limit+"3")), 0o600))
	_, port, _ := net.SplitHostPort(node.Listener.Addr().String())
	balanceAs(t, config, dir, port, "NETBANK_CUSTOMERS="+fronts[0], "NETBANK_PARTNERS="+fronts[1], "NETBANK_PROXY_FROM=127.0.0.3 127.0.1.0/24")
	open := func(from, to string) net.Conn {
		for began := time.Now(); ; time.Sleep(20 * time.Millisecond) {
			c, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).Dial("tcp", to)
			if err == nil {
				t.Cleanup(func() { c.Close() })
				return c
			}
			if time.Since(began) > 15*time.Second {
				t.Fatal(err)
			}
		}
	}
	closed := func(c net.Conn) bool {
		_ = c.SetReadDeadline(time.Now().Add(300 * time.Millisecond))
		_, err := c.Read(make([]byte, 1))
		return !errors.Is(err, os.ErrDeadlineExceeded)
	}
	for n := range 5 {
		if c := open("127.0.0.2", fronts[0]); closed(c) != (n >= 3) {
			t.Errorf("connection %d of one address: closed is %v", n+1, closed(c))
		}
	}
	for n := range 5 {
		if closed(open("127.0.1.7", fronts[0])) {
			t.Errorf("connection %d of a firewall is refused", n+1)
		}
	}
	if closed(open("127.0.0.1", fronts[0])) {
		t.Error("another customer is refused")
	}
	if !closed(open("127.0.0.2", fronts[1])) {
		t.Error("the port for partners does not count the same connections")
	}
}

// A node may die while a customer pays. HAProxy cannot repeat the form, and its own page says "502 Bad Gateway".
func TestDeployedHAProxyTellsWhoseConnectionBrokeWhatToDo(t *testing.T) {
	node, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer node.Close()
	go func() {
		for {
			c, err := node.Accept()
			if err != nil {
				return
			}
			go func() { // answers HAProxy's look, and dies of a form
				defer c.Close()
				var got []byte
				for b := make([]byte, 1024); !bytes.Contains(got, []byte("\r\n\r\ncode=")); {
					n, err := c.Read(b)
					if got = append(got, b[:n]...); err != nil {
						return
					}
					if bytes.HasPrefix(got, []byte("GET /readyz ")) {
						io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
						return
					}
				}
			}()
		}
	}()
	_, port, _ := net.SplitHostPort(node.Addr().String())
	dir := t.TempDir()
	balance(t, dir, port, "NETBANK_502="+deployed(t, "haproxy", "502.http"))
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(dir, "customers"))
	}}}
	said := ""
	for began := time.Now(); time.Since(began) < 15*time.Second; time.Sleep(200 * time.Millisecond) {
		resp, err := client.Post("http://pay.bank.example/pay/x/code", "application/x-www-form-urlencoded", strings.NewReader("code=123456"))
		if err != nil {
			said = err.Error()
			continue
		}
		text, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if said = resp.Status + "\n" + string(text); resp.StatusCode != http.StatusServiceUnavailable { // 503 while it has not looked yet
			if !strings.Contains(said, "do not pay in another way yet") || resp.Header.Get("Refresh") == "" {
				t.Errorf("the customer is told: %s", said)
			}
			return
		}
	}
	t.Errorf("no form has reached the node: %s", said)
}
