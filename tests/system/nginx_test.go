//go:build system

package system

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"netbank/bench/ports"
	"netbank/session"
)

// otherSites returns cookies of the bank's other sites that take about so many KiB.
func otherSites(kib int) map[string]string {
	all := make(map[string]string)
	for i := range 4 * kib {
		all[fmt.Sprintf("site%03d", i)] = strings.Repeat("x", 246)
	}
	return all
}

// checkLargeHeaders pays at a balancer's address with 32 KiB of cookies, and is led back with more.
func (r *rig) checkLargeHeaders(front string) {
	t := r.T
	t.Helper()
	order, who, h := r.order("cookies", nil), r.Demo.Customers[0], r.hand(front)
	h.cookies = otherSites(64)
	p := h.open(order.Link)
	for _, want := range []string{"Delete the cookies", "返回商户", `class="go" href="http`} {
		if p.Status != http.StatusRequestHeaderFieldsTooLarge || !strings.Contains(string(p.Body), want) {
			t.Fatalf("with 64 KiB of cookies: %d %s", p.Status, p.Body)
		}
	}
	h.cookies = otherSites(32)
	action, form := h.toCode(order.Link, who)
	h.goOn(http.MethodPost, action, typed(form, codeOf(t, who, 0)))
	r.Await("the payment with 32 KiB of cookies", func() bool { return r.stands(order.PaymentID) == "ACSC" })
}

// startNginx runs nginx with the files of deploy/nginx, in which only addresses, names and paths are replaced.
func (r *rig) startNginx(replace ...string) (partners bool) {
	t, dir := r.T, r.T.TempDir()
	t.Helper()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		must(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	include := func(name string) string {
		return "include " + write(name, strings.NewReplacer(replace...).Replace(read(t, deployed(t, "nginx", name)))) + ";\n"
	}
	main := "daemon off; master_process off; pid nginx.pid; error_log stderr;\n"
	for line := range strings.Lines(read(t, deployed(t, "nginx", "customers.conf"))) {
		if setting, forMain := strings.CutPrefix(line, "#   "); forMain {
			main += setting
		}
	}
	main += "http {\naccess_log off;\n"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		main += kind + "_temp_path " + kind + ";\n"
	}
	main += include("customers.conf") + "}\n"
	for _, module := range []string{"/usr/local/lib/nginx/modules/ngx_stream_module.so", "/usr/lib/nginx/modules/ngx_stream_module.so"} {
		if _, err := os.Stat(module); err == nil && !partners {
			main, partners = "load_module "+module+";\n"+main+include("partners.conf"), true
		}
	}
	nginx := start(t, tool(t, "nginx"), r.LogFile("nginx"), "-p", dir, "-c", write("nginx.conf", main))
	r.Await("nginx", func() bool { return r.Answers(r.Demo.Customer.URL + "/readyz") }, nginx)
	return partners
}

// One node behind a real nginx, whose other two nodes are down.
func TestBehindNginx_CustomersPayAndAreToldApart(t *testing.T) {
	tool(t, "nginx")
	r := prepare(t, 10, "fixed:1ms")
	addr := ports.ForTest(t, 5).Addrs
	node, secure, partnerFront, down, metrics := addr[0], addr[1], addr[2], addr[3], addr[4]
	pki := func(name string) string { return filepath.Join(r.Dev.DataDir, "pki", name) }
	r.Dev.BehindAddr = node
	r.Flags = []string{"--proxy-from=127.0.0.1", "--customer-cert=" + pki("server.pem"), "--customer-key=" + pki("server-key.pem"), "--metrics-addr=" + metrics}
	r.Open()
	front := r.Dev.CustomerAddr
	syslog, err := net.ListenPacket("udp", "127.0.0.1:0")
	must(t, err)
	defer syslog.Close()
	partners := r.startNginx(
		"unix:/dev/log", syslog.LocalAddr().String(),
		"10.0.0.1:8080", node, "10.0.0.1:8443", r.Dev.PartnerAddr, "10.0.0.2:8080", down, "10.0.0.3:8080", down, "10.0.0.2:8443", down, "10.0.0.3:8443", down,
		"listen 443 ssl http2;", "listen "+secure+" ssl http2; listen "+front+";", "listen 8443;", "listen "+partnerFront+";",
		"node.netbank.internal", "localhost",
		"/etc/nginx/netbank/pay.pem", pki("server.pem"), "/etc/nginx/netbank/pay-key.pem", pki("server-key.pem"), "/etc/nginx/netbank/operators-ca.pem", pki("ca.pem"),
	)

	// One client guesses, and claims another address each time.
	guesser, neighbour := r.hand(front), r.hand(front)
	guesser.from, neighbour.from = net.IPv4(127, 0, 0, 2), net.IPv4(127, 0, 0, 3)
	shutOut := func(h *hand, n int) bool {
		h.header = http.Header{"X-Forwarded-For": {fmt.Sprintf("198.51.100.%d, 127.0.0.1", n)}}
		p := h.tries(http.MethodPost, "/sign-in", map[string][]string{"username": {fmt.Sprint("nobody", n)}, "password": {"not the password"}})
		return strings.Contains(p.location, "why=address")
	}
	n := 0
	for ; !shutOut(guesser, n); n++ {
		if n == 2*session.AddressFailuresMax {
			t.Fatalf("%d wrong sign-ins from one address are not refused", n)
		}
	}
	if n < session.AddressFailuresMax || shutOut(neighbour, n) {
		t.Errorf("after %d wrong sign-ins of one client, another is shut out", n)
	}

	r.checkLargeHeaders(front)
	if p := neighbour.tries(http.MethodHead, r.order("head", nil).Link, nil); p.Status != http.StatusOK {
		t.Errorf("HEAD: %d", p.Status)
	}

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(read(t, pki("ca.pem"))))
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}}
	defer client.CloseIdleConnections()
	f := func(url string, kib, status int, want string) (page string) {
		t.Helper()
		req, _ := http.NewRequest(http.MethodGet, url, nil)
		for name, value := range otherSites(kib) {
			req.AddCookie(&http.Cookie{Name: name, Value: value})
		}
		resp, err := client.Do(req)
		must(t, err)
		defer resp.Body.Close()
		if body, _ := io.ReadAll(resp.Body); resp.StatusCode != status || !strings.Contains(resp.Proto+" "+string(body), want) {
			t.Errorf("%s: %s %s %.200s", url, resp.Proto, resp.Status, body)
		}
		return resp.Header.Get("Netbank-Page")
	}
	f("https://"+secure+"/sign-in", 32, 200, "HTTP/2.0")
	if page := f("http://"+front+"/sign-in", 100, 431, "返回 · Go back"); page != "refused; why=bad-request" {
		t.Errorf("nginx names its page for large headers %q", page)
	}
	// Health checks come with neither a client's address nor a certificate.
	f("https://"+node+"/readyz", 0, 200, "ok\n")
	f("https://"+r.Dev.PartnerAddr+"/readyz", 0, 200, "ok\n")
	f("http://"+metrics+"/metrics", 0, 200, `netbank_http_connections_unannounced_total{listener="customer"} 0`)
	f("http://"+metrics+"/api/v1/status", 0, 404, "")
	if partners {
		f("https://"+partnerFront+"/discovery/status", 0, 200, "{")
	} else {
		t.Log("partners.conf is not tested, because nginx has no stream module (Debian: libnginx-mod-stream)")
	}
	if report := r.audit(); report.Settled != 1 {
		t.Errorf("%d payments were settled", report.Settled)
	}
	for range 1000 {
		waiting, err := net.Dial("tcp", front)
		must(t, err)
		defer waiting.Close()
		_, err = io.WriteString(waiting, "GET /")
		must(t, err)
	}
	r.Node.Kill()
	if page := f("https://"+secure+"/sign-in", 0, 502, "do not pay in another way yet"); page != "error; why=balancer" {
		t.Errorf("nginx names its page for a broken connection %q", page)
	}
	f("https://"+secure+"/pay/secret-link", 0, 502, "")
	logged := read(t, r.LogFile("nginx"))
	must(t, syslog.SetReadDeadline(time.Now().Add(time.Minute)))
	for range 2 {
		line := make([]byte, 4096)
		n, _, err := syslog.ReadFrom(line)
		must(t, err)
		logged += string(line[:n])
	}
	if !strings.Contains(logged, "status 502") || strings.Contains(logged, "secret-link") || strings.Contains(logged, "are not enough") {
		t.Errorf("nginx has logged:\n%s", logged)
	}
}
