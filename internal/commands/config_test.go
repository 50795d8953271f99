package commands

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/bench/ports"
	"netbank/cluster/kek"
	"netbank/internal/agent"
	"netbank/internal/exit"
)

// nodeFiles is a directory with all that a node needs.
type nodeFiles struct {
	t     *testing.T
	dir   string
	text  string // of a good configuration file
	addrs []string
}

type issued struct {
	*x509.Certificate
	key *ecdsa.PrivateKey
	pem string // with the chain, but without the root
}

func (n *nodeFiles) write(name, text string, mode os.FileMode) {
	n.t.Helper()
	if err := os.WriteFile(filepath.Join(n.dir, name), []byte(text), mode); err != nil {
		n.t.Fatal(err)
	}
}

// issue writes NAME.pem and NAME-key.pem.
func (n *nodeFiles) issue(name string, by *issued, change func(*x509.Certificate)) *issued {
	n.t.Helper()
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: []string{"localhost"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0), BasicConstraintsValid: true,
	}
	change(template)
	if by == nil {
		by = &issued{Certificate: template, key: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, by.Certificate, &key.PublicKey, by.key)
	if err != nil {
		n.t.Fatal(err)
	}
	secret, _ := x509.MarshalPKCS8PrivateKey(key)
	text := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})) + by.pem
	n.write(name+".pem", text, 0o644)
	n.write(name+"-key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})), 0o600)
	if by.key == key {
		text = ""
	}
	certificate, _ := x509.ParseCertificate(der)
	return &issued{certificate, key, text}
}

func newNodeFiles(t *testing.T) (n *nodeFiles, intermediate *issued) {
	n = &nodeFiles{t: t, dir: t.TempDir(), addrs: ports.ForTest(t, 4).Addrs}
	isCA := func(c *x509.Certificate) { c.IsCA = true }
	intermediate = n.issue("intermediate", n.issue("ca", nil, isCA), isCA)
	n.issue("server", intermediate, func(*x509.Certificate) {})
	if err := kek.Generate(filepath.Join(n.dir, "kek")); err != nil {
		t.Fatal(err)
	}
	n.text = fmt.Sprintf("data-dir: data\nkek-file: kek\noperator-token-file: token\npartner-cert: server.pem\npartner-key: server-key.pem\npartner-ca: ca.pem\n"+
		"customer-addr: %s\npartner-addr: %s\noperator-addr: %s\ncore-addr: %s\n", n.addrs[0], n.addrs[1], n.addrs[2], n.addrs[3])
	return n, intermediate
}

// textWith returns the good file with changed lines.
func (n *nodeFiles) textWith(changed string) string {
	text := n.text
	for line := range strings.Lines(changed + "\n") {
		key, _, _ := strings.Cut(line, ":")
		if old := regexp.MustCompile(`(?m)^` + key + `:.*\n`); old.MatchString(text) {
			text = old.ReplaceAllLiteralString(text, line)
		} else {
			text += line
		}
	}
	return text
}

// check runs `netbank config check` on the good file with changed lines, and expects these errors and warnings, in any order.
func (n *nodeFiles) check(changed string, want ...string) string {
	n.t.Helper()
	n.write("netbank.yaml", n.textWith(changed), 0o644)
	var out strings.Builder
	code := run([]string{"config", "check", "--config", filepath.Join(n.dir, "netbank.yaml")}, &terminal{out: &out, err: &out})
	found := regexp.MustCompile(`(?m)^(error|warning) .*`).FindAllString(out.String(), -1)
	found = slices.DeleteFunc(found, func(line string) bool { return strings.Contains(line, "open files") })
	wantCode := 0
	for _, pattern := range want {
		if strings.HasPrefix(pattern, "error") {
			wantCode = exit.CodeUsage
		}
		if !slices.ContainsFunc(found, regexp.MustCompile(pattern).MatchString) {
			wantCode = -1
			break
		}
	}
	if code != wantCode || len(found) != len(want) {
		n.t.Errorf("%q: exit %d, want %q\n%s", changed, code, want, &out)
	}
	return out.String()
}

func TestConfigCheckReportsAllFindingsAndChangesNothing(t *testing.T) {
	n, intermediate := newNodeFiles(t)
	n.check("")
	before, _ := os.ReadDir(n.dir)
	n.write("open", strings.Repeat("a", 64), 0o644)
	n.check("kek-file: open\ncore-seat: 3\ncore-seats: 0\ncustomer-url: http://pay.bank.example\nbank-colour: red\nbank-logo: ca.pem\ndata-dir: ca.pem/data\noperator-ca: nowhere",
		"error.*line 2: kek-file.*chmod 600", "error.*line 11: unknown key", "error.*line 12: core-seats is 0", "error.*customer-url.*https",
		`error.*bank-colour: "red"`, "error.*bank-logo.*not PNG", "error.*line 1: data-dir.*not a directory", "error.*operator-ca.*no such file", "error.*must be given together")
	if after, _ := os.ReadDir(n.dir); len(after) != len(before)+1 || slices.ContainsFunc(after, func(e os.DirEntry) bool { return e.Name() == "data" || e.Name() == "token" }) {
		t.Errorf("the check left %v", after)
	}
	n.check("operator-token-file: nowhere/token\nsupport-token-file: open", "error.*cannot be created", "error.*support-token-file.*chmod")
	n.check("core-addr: 192.0.2.1:8583", "error.*core-addr")
	n.check("core-addr: [127.0.0.1:8583, 127.0.0.1]", "error.*core-addr.*127.0.0.1.* is not host:port")
	n.check("operator-addr: "+n.addrs[0]+"\npartner-addr: 127.0.0.1:99999", "error.*operator-addr.*customer-addr has too", "error.*partner-addr")
	n.check("archive: .")
	n.check("archive: nowhere", "warning.*archive.*no directory")
	n.check("archive: ca.pem", "warning.*archive.*no directory")
	n.check("partner-addr: 8443", "error.*line 8: partner-addr.*host:port")
	n.check("role: worker\njoin-token-file: kek", "error.*token")
	n.check("peer-addr: "+n.addrs[3]+"\nscale: exec\nscale-exec: ./standby {verb} {workers}", "error.*scale-exec.*no such file")
	n.check("partner-key: ca-key.pem", "error.*partner-key.*does not match")

	pair := func(by *issued, change func(*x509.Certificate), want ...string) {
		t.Helper()
		n.issue("other", by, change)
		n.check("customer-cert: other.pem\ncustomer-key: other-key.pem", want...)
	}
	pair(intermediate, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }, "error.*expired on")
	pair(intermediate, func(c *x509.Certificate) { c.NotAfter = time.Now().AddDate(0, 0, 5) }, "warning.*expires on")
	pair(intermediate, func(c *x509.Certificate) { c.NotBefore = time.Now().AddDate(0, 0, 5) }, "error.*not valid before")
	pair(intermediate, func(c *x509.Certificate) { c.DNSNames = nil }, "error.*no subject alternative name")
	pair(intermediate, func(c *x509.Certificate) { c.DNSNames = []string{"www.bank.example"} }, "error.*is for www.bank.example, but customer-url leads to localhost")
	pair(intermediate, func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth} }, "error.*lacks serverAuth")
	pair(&issued{intermediate.Certificate, intermediate.key, ""}, func(*x509.Certificate) {}, `warning.*chain ends at the issuer "CN=intermediate"`)
	if err := os.Chmod(filepath.Join(n.dir, "server-key.pem"), 0o644); err != nil {
		t.Fatal(err)
	}
	n.check("", "warning.*partner-key.*chmod 600")
}

func TestConfigCheckTellsTheRunningNodeFromOthers(t *testing.T) {
	n, _ := newNodeFiles(t)
	other, err := net.Listen("tcp", n.addrs[0])
	if err != nil {
		t.Fatal(err)
	}
	n.check("", "warning.*in use: customer-addr "+n.addrs[0])
	other.Close()
	c, err := parseServe(t, n.dir, n.text)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	err = agent.Run(ctx, c, slog.New(slog.DiscardHandler), func() {
		if out := n.check(""); !strings.Contains(out, "all ports are in use") {
			t.Error(out)
		}
		stop()
	})
	if err != nil {
		t.Error(err)
	}
}

func TestConfigCheckReadsTheBanksWords(t *testing.T) {
	n, _ := newNodeFiles(t)
	n.check("bank-words: words.yaml", "error.*bank-words.*no such file")
	n.write("words.yaml", "en: {waiting: Hello}\nzh-CN: {waiting: <b>您好</b>}\n", 0o644)
	n.check("bank-words: words.yaml", "error.*bank-words.*words.yaml, line 2: waiting contains the markup")
	n.write("words.yaml", "en: {waiting: Hello}\nzh-CN: {waiting: 您好}\n", 0o644)
	if out := n.check("bank-words: words.yaml"); !strings.Contains(out, "words.yaml can be shown") {
		t.Error(out)
	}
}
