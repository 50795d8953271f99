package agent_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"netbank/bench/ports"
	"netbank/cluster/kek"
	"netbank/core-adapter/simulated"
	"netbank/internal/agent"
	"netbank/internal/agent/config"
	"netbank/internal/banktest/nodetest"
	"netbank/internal/exit"
)

// running is a bank in this process, with a simulated core behind it.
type running struct {
	config config.Config
	stop   context.CancelFunc
	ended  chan error
}

func start(t *testing.T, change func(*config.Config)) *running {
	t.Helper()
	dir := t.TempDir()
	logger := slog.New(slog.NewTextHandler(io.Discard, nil))
	ctx, stop := context.WithCancel(context.Background())
	wire := make(chan net.Addr, 1)
	core := make(chan error, 1)
	go func() {
		core <- simulated.Run(ctx, simulated.Config{
			Addr: "127.0.0.1:0", Dir: filepath.Join(dir, "core"), Logger: logger, Ready: func(at, _ net.Addr) { wire <- at },
		})
	}()
	var at net.Addr
	select {
	case at = <-wire:
	case err := <-core:
		t.Fatal(err)
	}
	cert, key := nodetest.NewCertificate(t, dir)
	if err := kek.Generate(filepath.Join(dir, "kek")); err != nil {
		t.Fatal(err)
	}
	c := config.Config{
		DataDir: filepath.Join(dir, "bank"), KEKFile: filepath.Join(dir, "kek"), BankName: "Test bank", OperatorTokenFile: filepath.Join(dir, "token"),
		CustomerAddr: free(t), CustomerURL: "http://localhost", PartnerAddr: free(t), PartnerCert: cert, PartnerKey: key, PartnerCA: cert,
		OperatorAddr: free(t), CoreConnection: config.CoreConnection{CoreAddr: at.String(), CoreAcquirer: "1", CoreTerminal: "T1", CoreAcceptor: "A1"}, CoreSeats: 8,
	}
	if change != nil {
		change(&c)
	}
	r := &running{config: c, stop: stop, ended: make(chan error, 1)}
	ready := make(chan struct{})
	go func() { r.ended <- agent.Run(ctx, c, logger, func() { close(ready) }) }()
	select {
	case <-ready:
	case err := <-r.ended:
		stop()
		<-core
		t.Fatalf("the bank did not open: %v", err)
	}
	t.Cleanup(func() {
		stop()
		if err := <-r.ended; err != nil {
			t.Errorf("the bank closed with %v", err)
		}
		if err := <-core; err != nil {
			t.Errorf("the core closed with %v", err)
		}
	})
	return r
}

// free reserves an address until the test ends.
func free(t *testing.T) string { return ports.ForTest(t, 1).Addrs[0] }

func get(t *testing.T, url string) (int, string) {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

// farAway is the address of a core that takes a moment to be reached.
func farAway(t *testing.T, core string, reached *atomic.Bool) string {
	t.Helper()
	return between(t, func(near net.Conn) {
		defer near.Close()
		time.Sleep(700 * time.Millisecond)
		far, err := net.Dial("tcp", core)
		if err != nil {
			return
		}
		defer far.Close()
		reached.Store(true)
		go func() { _, _ = io.Copy(far, near) }()
		_, _ = io.Copy(near, far)
	})
}

// between returns an address at which each connection is served in a goroutine of its own, until the test ends.
func between(t *testing.T, serve func(net.Conn)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go serve(c)
		}
	}()
	return l.Addr().String()
}

func TestListenersOpenOnceThereIsAConnectionToTheCore(t *testing.T) {
	var reached atomic.Bool
	start(t, func(c *config.Config) { c.CoreAddr = farAway(t, c.CoreAddr, &reached) })
	if !reached.Load() {
		t.Error("customers are let in whose payments would be rejected")
	}
}

// While no node can reach the core, customers still find the way back to the shop and see their payments. A balancer
// would keep them away from a node that is not ready.
func TestTheOnlyCoordinatorStaysReadyWhileTheCoreIsAway(t *testing.T) {
	f := func(change func(*config.Config)) {
		t.Helper()
		r := start(t, func(c *config.Config) { c.CoreAddr = free(t); change(c) })
		url, text := "http://"+r.config.OperatorAddr, ""
		for deadline := time.Now().Add(10 * time.Second); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
			code, ready := get(t, url+"/readyz?verbose")
			if _, text = get(t, url+"/"); code == http.StatusOK && strings.Contains(text, "Payments are not getting through: the core cannot be reached") {
				return
			}
			text += ready
		}
		t.Errorf("customers are kept away, or operators are not told why nobody can pay:\n%s", text)
	}
	f(func(c *config.Config) { c.PeerAddr = free(t) })
	f(func(*config.Config) {}) // others cannot join it
}

// strictCore starts a core that lets in only whom its own authority has certified. It returns its address.
func strictCore(t *testing.T, cert, key string) string {
	t.Helper()
	own, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	authority := x509.NewCertPool()
	authority.AddCert(own.Leaf)
	ctx, stop := context.WithCancel(context.Background())
	wire, ended := make(chan net.Addr, 1), make(chan error, 1)
	go func() {
		ended <- simulated.Run(ctx, simulated.Config{
			Addr: "127.0.0.1:0", Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler), Ready: func(at, _ net.Addr) { wire <- at },
			TLS: &tls.Config{Certificates: []tls.Certificate{own}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: authority, MinVersion: tls.VersionTLS12},
		})
	}()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Errorf("the core closed with %v", err)
		}
	})
	select {
	case at := <-wire:
		return at.String()
	case err := <-ended:
		t.Fatal(err)
		return ""
	}
}

func TestCoreThatDemandsACertificateOfItsOwnAuthorityGetsIt(t *testing.T) {
	cert, key := nodetest.NewCertificate(t, t.TempDir())
	core := strictCore(t, cert, key)
	next, _ := nodetest.NewCertificate(t, t.TempDir()) // the core will get another one soon
	var both []byte
	for _, path := range []string{next, cert} {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		both = append(both, text...)
	}
	pins := filepath.Join(t.TempDir(), "core.pem")
	if err := os.WriteFile(pins, both, 0o600); err != nil {
		t.Fatal(err)
	}
	r := start(t, func(c *config.Config) { c.CoreAddr, c.CorePin, c.CoreCert, c.CoreKey = core, pins, cert, key })
	_, metrics := get(t, "http://"+r.config.OperatorAddr+"/metrics")
	if !strings.Contains(metrics, "netbank_core_reachable 1") {
		t.Error("the core cannot be reached")
	}
	if !regexp.MustCompile(`netbank_core_certificate_remaining_seconds 3[0-9.]+(e\+03)?\n`).MatchString(metrics) {
		t.Error("the metrics do not say how long the certificate lasts")
	}
	if _, page := get(t, "http://"+r.config.OperatorAddr+"/"); !strings.Contains(page, "The certificate of --core-cert, "+cert+", expires on ") {
		t.Errorf("the page does not say that the certificate ends:\n%s", page)
	}
}

func TestCustomerPagesAreOnlyServedOverTLSOnceTheyHaveACertificate(t *testing.T) {
	cert, key := nodetest.NewCertificate(t, t.TempDir())
	r := start(t, func(c *config.Config) { c.CustomerCert, c.CustomerKey = cert, key })
	text, err := os.ReadFile(cert)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(text)
	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool, ServerName: "test"}}}
	defer client.CloseIdleConnections()
	resp, err := client.Get("https://" + r.config.CustomerAddr + "/")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK || resp.TLS == nil {
		t.Errorf("with TLS it answers %d", resp.StatusCode)
	}
	if resp, err := http.Get("http://" + r.config.CustomerAddr + "/"); err == nil {
		resp.Body.Close()
		t.Errorf("without TLS it answers %d", resp.StatusCode)
	}
}

// A balancer takes a node whose operator's certificate has ended for dead, and all of a bank's may end on one day.
func TestOperatorsAreWarnedBeforeListenersCertificatesExpire(t *testing.T) {
	r := start(t, nil) // its certificate is good for an hour
	_, page := get(t, "http://"+r.config.OperatorAddr+"/")
	if !strings.Contains(page, "The certificate of --partner-cert, "+r.config.PartnerCert+", expires on "+time.Now().Add(time.Hour).UTC().Format(time.DateOnly)) {
		t.Errorf("the page does not say that a certificate ends:\n%s", page)
	}
	if _, text := get(t, "http://"+r.config.OperatorAddr+"/metrics"); !regexp.MustCompile(`netbank_http_certificate_remaining_seconds\{listener="partner"\} 3[0-9.]+e\+03`).MatchString(text) &&
		!regexp.MustCompile(`netbank_http_certificate_remaining_seconds\{listener="partner"\} 3[0-9]{3}\.`).MatchString(text) {
		t.Error("the metrics do not say how long it lasts")
	}
}

func TestATokenThatCannotBeMadeIsToldWithTheWayToMakeIt(t *testing.T) {
	path := filepath.Join(t.TempDir(), "missing", "operator.token")
	if err := config.EnsureToken(path); err == nil || !strings.Contains(err.Error(), "openssl rand -hex 32 > "+path) {
		t.Errorf("it says %v", err)
	}
}

// metricNames finds the metrics of the product in its source.
func metricNames(t *testing.T) (all []string) {
	t.Helper()
	name := regexp.MustCompile(`"(netbank_[a-z]+_[a-z_]+)"`)
	for _, part := range []string{"cluster", "core-adapter", "session", "frontend", "internal/agent"} {
		err := filepath.WalkDir(filepath.Join("../..", part), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := os.ReadFile(path)
			for _, found := range name.FindAllStringSubmatch(string(text), -1) {
				all = append(all, found[1])
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(all) < 50 {
		t.Errorf("only %d metrics were found", len(all))
	}
	return all
}

// All metrics of a running bank, as a scraper sees them, after each listener was used.
func TestMetricsAreWellFormedBoundedAndDocumented(t *testing.T) {
	r := start(t, nil)
	get(t, "http://"+r.config.CustomerAddr+"/")
	get(t, "http://"+r.config.CustomerAddr+"/pay/nothing")
	get(t, "http://"+r.config.OperatorAddr+"/readyz")
	_, text := get(t, "http://"+r.config.OperatorAddr+"/metrics")
	problems, err := promlint.New(strings.NewReader(text)).Lint()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		if strings.HasPrefix(p.Metric, "netbank_") {
			t.Errorf("%s: %s", p.Metric, p.Text)
		}
	}
	guide, err := os.ReadFile("../../docs/monitoring.md")
	if err != nil {
		t.Fatal(err)
	}
	prefix := regexp.MustCompile("`(netbank_[a-z]+_?|go_|process_)`")
	var documented []string
	for _, m := range prefix.FindAllStringSubmatch(string(guide), -1) {
		documented = append(documented, m[1])
	}
	for _, name := range metricNames(t) { // those of a cluster, of a gateway and the like are not to be seen here
		if !slices.ContainsFunc(documented, func(family string) bool { return strings.HasPrefix(name, family) }) {
			t.Errorf("docs/monitoring.md does not name the family of %s", name)
		}
	}
	series := make(map[string]int)
	for line := range strings.Lines(text) {
		if name, ok := strings.CutPrefix(line, "# TYPE "); ok {
			name = strings.Fields(name)[0]
			known := false
			for _, d := range documented {
				known = known || strings.HasPrefix(name+"_", d)
			}
			if !known {
				t.Errorf("docs/monitoring.md does not name the family of %s", name)
			}
		}
		if !strings.HasPrefix(line, "#") {
			series[line[:strings.IndexAny(line+" ", "{ ")]]++
		}
		for _, label := range []string{"user", "customer=", "payment=", "payment_", "account", "path="} {
			if i := strings.Index(line, "{"); i >= 0 && strings.Contains(line[i:], label) && !strings.Contains(line, `listener="`) {
				t.Errorf("a label names somebody: %s", line)
			}
		}
	}
	for name, n := range series {
		if n > 14*96 { // a histogram of 14 buckets for each of at most 96 routes
			t.Errorf("%s has %d series", name, n)
		}
	}
}

// An alert on a metric that does not exist never fires.
func TestMetricsInDocumentsAndAlertsExist(t *testing.T) {
	var files []string
	for _, pattern := range []string{"docs/*.md", "docs/*/*.md", "bench/README.md"} {
		pages, err := filepath.Glob("../../" + pattern)
		if err != nil || len(pages) == 0 {
			t.Fatalf("%s: %d pages, %v", pattern, len(pages), err)
		}
		files = append(files, pages...)
	}
	files = append(files, "../../deploy/prometheus/alerts.yaml")
	known, name, found := metricNames(t), regexp.MustCompile(`netbank_[a-z]+_[a-z_]*[a-z]\b`), 0
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, metric := range name.FindAllString(string(text), -1) {
			if found++; !slices.Contains(known, metric) {
				t.Errorf("%s names %s, which does not exist", filepath.Base(file), metric)
			}
		}
	}
	if found < 30 {
		t.Errorf("only %d names were found", found)
	}
}

func TestReadyAndDiscoveryAnswerOnceTheBankIsOpen(t *testing.T) {
	r := start(t, nil)
	deadline := time.Now().Add(10 * time.Second)
	for {
		code, text := get(t, "http://"+r.config.OperatorAddr+"/readyz?verbose")
		if code == http.StatusOK {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("not ready: %s", text)
		}
		time.Sleep(10 * time.Millisecond)
	}
	if code, page := get(t, "http://"+r.config.OperatorAddr+"/"); code != http.StatusOK || !strings.Contains(page, "Payments are getting through") {
		t.Errorf("the operator's page answered %d:\n%s", code, page)
	}
	if code, page := get(t, "http://"+r.config.CustomerAddr+"/"); code != http.StatusOK || !strings.Contains(page, "Test bank") {
		t.Errorf("the customer listener answered %d:\n%s", code, page)
	}
}

func TestTakenAddressIsToldBeforeTheJournalIsOpened(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	dir := t.TempDir()
	cert, key := nodetest.NewCertificate(t, dir)
	c := config.Config{
		DataDir: filepath.Join(dir, "bank"), KEKFile: filepath.Join(dir, "kek"), OperatorTokenFile: filepath.Join(dir, "token"),
		CustomerAddr: l.Addr().String(), CustomerURL: "http://localhost", PartnerAddr: free(t), PartnerCert: cert, PartnerKey: key, PartnerCA: cert,
		OperatorAddr: free(t), CoreConnection: config.CoreConnection{CoreAddr: "127.0.0.1:1"}, CoreSeats: 8,
	}
	err = agent.Run(context.Background(), c, slog.New(slog.NewTextHandler(io.Discard, nil)), nil)
	if code := err.(*exit.Error).ExitCode(); code != exit.CodeAddress || !strings.Contains(err.Error(), "--customer-addr") {
		t.Errorf("Run = %v (code %d)", err, code)
	}
	if _, err := os.Stat(c.DataDir); err == nil {
		t.Error("the journal was opened all the same")
	}
	// A machine that has just been switched on may get the address in a moment: the exit code must be one after which
	// supervisors start the node again.
	c.CustomerAddr = "192.0.2.1:8080"
	var coded *exit.Error
	if err = agent.Run(context.Background(), c, slog.New(slog.NewTextHandler(io.Discard, nil)), nil); err == nil || errors.As(err, &coded) {
		t.Errorf("with an address that the machine does not have, Run = %v (%+v)", err, coded)
	}
}

func TestPartnersAreToldOfThePlannedOutagesInTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "outages")
	if err := os.WriteFile(path, []byte(`{"start":"2010-11-12T02:00:00Z","end":"2999-11-12T04:00:00Z","summary":"a new core"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	r := start(t, func(c *config.Config) { c.PlannedOutages = path })
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} // the certificate names no host
	defer transport.CloseIdleConnections()
	resp, err := (&http.Client{Transport: transport}).Get("https://" + r.config.PartnerAddr + "/discovery/outages")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if text, err := io.ReadAll(resp.Body); err != nil || !strings.Contains(string(text), `"end":"2999-11-12T04:00:00Z","summary":"a new core"`) {
		t.Errorf("%s, %v", text, err)
	}
}

// With certificates the port needs no token, and answers nobody else.
func TestOperatorPortWithCertificatesAnswersOnlyWhoShowsOne(t *testing.T) {
	r := start(t, func(c *config.Config) {
		c.OperatorCert, c.OperatorKey, c.OperatorCA, c.OperatorTokenFile = c.PartnerCert, c.PartnerKey, c.PartnerCA, ""
	})
	pair, err := tls.LoadX509KeyPair(r.config.OperatorCert, r.config.OperatorKey)
	if err != nil {
		t.Fatal(err)
	}
	f := func(scheme string, certificates []tls.Certificate, want int) {
		t.Helper()
		// The certificate names no host; whom it vouches for is not the question here.
		transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true, Certificates: certificates}}
		defer transport.CloseIdleConnections()
		resp, err := (&http.Client{Transport: transport}).Get(scheme + "://" + r.config.OperatorAddr + "/api/v1/status")
		code := 0
		if err == nil {
			code = resp.StatusCode
			resp.Body.Close()
		}
		if code != want {
			t.Errorf("%s with %d certificates answered %d (%v), want %d", scheme, len(certificates), code, err, want)
		}
	}
	f("https", []tls.Certificate{pair}, http.StatusOK)
	f("https", nil, 0)
	f("http", nil, http.StatusBadRequest) // net/http's own words to who speaks plain HTTP to a TLS port
}

// Who restores the backup of a cluster may start the node like a single one.
func TestAClustersNodeStartedAloneIsToldWhatIsMissing(t *testing.T) {
	r := start(t, func(c *config.Config) { c.PeerAddr, c.BootstrapExpect = free(t), 1 })
	r.stop()
	r.ended <- <-r.ended // for the cleanup
	c := r.config
	if err := os.Remove(filepath.Join(c.DataDir, "identity")); err != nil { // a restored directory has none
		t.Fatal(err)
	}
	c.PeerAddr, c.BootstrapExpect = "", 0
	err := agent.Run(context.Background(), c, slog.New(slog.NewTextHandler(io.Discard, nil)), nil)
	var coded *exit.Error
	if !errors.As(err, &coded) || coded.Code != exit.CodeDirectory || !strings.Contains(err.Error(), "start it with --peer-addr") {
		t.Errorf("Run = %v", err)
	}
}

// Whoever restores a backup, or starts a node on a new machine, may first give it another key file. If a new secret was due,
// it was sealed under that key, and no key could open the journal any more.
func TestANodeStartedWithAnotherKeyStartsWithItsOwnAfterwards(t *testing.T) {
	for _, clustered := range []bool{false, true} {
		r := start(t, func(c *config.Config) {
			if clustered {
				c.PeerAddr, c.BootstrapExpect = free(t), 1
			}
		})
		r.stop()
		r.ended <- <-r.ended // for the cleanup
		c := r.config
		if clustered {
			if err := os.Remove(filepath.Join(c.DataDir, "identity")); err != nil { // a restored directory has none
				t.Fatal(err)
			}
			c.BootstrapExpect = 0
		}
		c.Lab.Wall = func() time.Time { return time.Now().Add(25 * time.Hour) }
		run := func(key string) error {
			c.KEKFile = key
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			return agent.Run(ctx, c, slog.New(slog.NewTextHandler(io.Discard, nil)), cancel)
		}
		own, other := c.KEKFile, filepath.Join(t.TempDir(), "kek")
		if err := kek.Generate(other); err != nil {
			t.Fatal(err)
		}
		if err := run(other); !errors.Is(err, kek.ErrSealed) {
			t.Errorf("with another key: %v", err)
		}
		if err := run(own); err != nil {
			t.Errorf("with its own key: %v", err)
		}
	}
}

// After --accept-clock, the journal's time may be a day from the time of day.
func TestTokensLastByTheJournalsTime(t *testing.T) {
	for _, ahead := range []time.Duration{24 * time.Hour, -24 * time.Hour} {
		r := start(t, func(c *config.Config) {
			c.PeerAddr, c.BootstrapExpect = free(t), 1
			c.Lab.Wall = func() time.Time { return time.Now().Add(ahead) }
		})
		token, err := os.ReadFile(r.config.OperatorTokenFile)
		if err != nil {
			t.Fatal(err)
		}
		ask, err := http.NewRequest(http.MethodPost, "http://"+r.config.OperatorAddr+"/api/v1/cluster/tokens",
			strings.NewReader(`{"role":"worker","lifetimeSeconds":60,"reason":"one more"}`))
		if err != nil {
			t.Fatal(err)
		}
		ask.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
		ask.Header.Set("Content-Type", "application/json")
		resp, err := http.DefaultClient.Do(ask)
		if err != nil {
			t.Fatal(err)
		}
		var made struct{ Token string }
		err = json.NewDecoder(resp.Body).Decode(&made)
		resp.Body.Close()
		if err != nil || resp.StatusCode != http.StatusOK || made.Token == "" {
			t.Fatalf("with the journal %v ahead, no token: %s, %v", ahead, resp.Status, err)
		}
		start(t, func(c *config.Config) {
			c.KEKFile, c.Role, c.JoinTokenFile = r.config.KEKFile, "worker", filepath.Join(t.TempDir(), "join")
			if err := os.WriteFile(c.JoinTokenFile, []byte(made.Token), 0o600); err != nil {
				t.Fatal(err)
			}
		})
	}
}
