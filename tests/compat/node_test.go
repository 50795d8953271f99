//go:build compat

package compat

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"netbank/bench/ports"
	"netbank/internal/lab/harness"
	"netbank/tests/programs"
)

// The secrets of every bank in these tests and fixtures. They protect nothing.
const (
	testKEK   = "TEST KEY, PUBLIC, NEVER USE THIS"
	testToken = "test-token-public-never-use-this-test-token-public-never-use-this"
	password  = "lotus-river-42"
	// certificateFile has a self-signed certificate and its key. It serves as authority, server and partner.
	certificateFile = "test-only.pem"
)

// waitMax bounds what a test waits for; nothing is timed by it.
const waitMax = time.Minute

// settleTime is how long a recording gives a node to finish what it does after its start.
const settleTime = 5 * time.Second

// eventually calls try until it succeeds, and fails with its last error after waitMax.
func eventually(t *testing.T, try func() error) {
	t.Helper()
	for deadline := time.Now().Add(waitMax); ; time.Sleep(100 * time.Millisecond) {
		if err := try(); err == nil || time.Now().After(deadline) {
			check(t, err)
			return
		}
	}
}

// freeAddr reserves an address until the test ends.
func freeAddr(t *testing.T) string { return ports.ForTest(t, 1).Addrs[0] }

// silentAddr returns an address at which nothing is ever answered.
func silentAddr(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}

// providerFlags give a node an identity provider that never answers. That suffices for its routes, its metrics and imports.
func providerFlags(t *testing.T) []string {
	t.Helper()
	secret := filepath.Join(t.TempDir(), "oidc.secret")
	check(t, os.WriteFile(secret, []byte(testToken), 0o600))
	return []string{"--oidc-issuer", "http://" + silentAddr(t), "--oidc-client-id", "netbank", "--oidc-secret-file", secret, "--oidc-customer-claim", "customer_id"}
}

// writeCertificate creates certificateFile, valid for centuries, and returns its fingerprint.
func writeCertificate(t *testing.T, dir string) string {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	check(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotBefore: time.Unix(0, 0), NotAfter: time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
	}
	template.Subject.CommonName = "test only"
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	check(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	check(t, err)
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	check(t, os.WriteFile(filepath.Join(dir, certificateFile), text, 0o600))
	sum := sha256.Sum256(cert)
	return hex.EncodeToString(sum[:])
}

// startLab starts netbank-lab. A failed test shows its log. The fixtures' days and months are those of UTC.
func startLab(t *testing.T, args ...string) *harness.Process {
	t.Helper()
	return programs.Start(t, harness.Command{Program: programs.Lab, Args: args, Env: append(os.Environ(), "TZ=UTC")})
}

// node is a running node: `netbank-lab bank`, which is `netbank serve` with an adjustable clock and cheap hashes.
type node struct {
	customerURL, partnerURL, operatorURL string
	certificate, tokenFile, kekFile      string
	client                               *http.Client
	kill                                 func()
}

// startNode starts a node with the certificateFile in dir, and does not wait for it.
func startNode(t *testing.T, dir string, args ...string) *node {
	t.Helper()
	customer, partner, operator, secrets := freeAddr(t), freeAddr(t), freeAddr(t), t.TempDir()
	n := &node{
		customerURL: "http://" + strings.Replace(customer, "127.0.0.1", "localhost", 1), // passkeys need a host name
		partnerURL:  "https://" + partner, operatorURL: "http://" + operator,
		certificate: filepath.Join(dir, certificateFile), tokenFile: filepath.Join(secrets, "token"), kekFile: filepath.Join(secrets, "kek"),
	}
	check(t, os.WriteFile(n.kekFile, []byte(hex.EncodeToString([]byte(testKEK))), 0o600))
	check(t, os.WriteFile(n.tokenFile, []byte(testToken), 0o600))
	check(t, os.Chmod(n.certificate, 0o600))
	pair, err := tls.LoadX509KeyPair(n.certificate, n.certificate)
	check(t, err)
	roots := x509.NewCertPool()
	roots.AddCert(pair.Leaf)
	n.client = &http.Client{
		Timeout:       waitMax,
		Transport:     &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}}},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	n.kill = startLab(t, append([]string{
		"bank", "--password-hash", "cheap", "--kek-file", n.kekFile, "--operator-token-file", n.tokenFile, "--operator-addr", operator,
		"--customer-addr", customer, "--customer-url", n.customerURL,
		"--partner-addr", partner, "--partner-cert", n.certificate, "--partner-key", n.certificate, "--partner-ca", n.certificate,
	}, args...)...).Kill
	return n
}

// call returns the status and the body of a response.
func (n *node) call(method, url, body string) (int, []byte, error) {
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	req.Header.Set("Authorization", "Bearer "+testToken)
	req.Header.Set("X-Request-ID", "99391c7e-ad88-49ec-a2ad-99ddcb1f7721")
	if strings.HasPrefix(url, n.customerURL) {
		req.Header.Set("Origin", n.customerURL)
	}
	resp, err := n.client.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp.StatusCode, text, err
}

// fetch returns the body of a response with status 200.
func (n *node) fetch(method, url, body string) ([]byte, error) {
	status, text, err := n.call(method, url, body)
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("%s %s: status %d: %s", method, url, status, text)
	}
	return text, err
}

// get repeats a request until it is answered with status 200.
func (n *node) get(t *testing.T, url string) (body []byte) {
	t.Helper()
	eventually(t, func() (err error) {
		body, err = n.fetch(http.MethodGet, url, "")
		return err
	})
	return body
}

// operate runs a command of netbank against the node.
func (n *node) operate(args ...string) error {
	cmd := exec.Command(programs.Bank, append(args, "--operator", n.operatorURL, "--operator-token-file", n.tokenFile)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", cmd, err, out)
	}
	return nil
}

// startCore starts the simulated core, and returns its address and the URL of its admin port.
func startCore(t *testing.T) (addr, adminURL string) {
	t.Helper()
	addr, admin := freeAddr(t), freeAddr(t)
	startLab(t, "core", "--dir", t.TempDir(), "--addr", addr, "--admin", admin)
	return addr, "http://" + admin
}

// awaitLines is reportMissing for a node that has just started, and may need a moment until all lines are true.
func awaitLines(t *testing.T, released []string, current func() []string) {
	t.Helper()
	lines := current()
	for deadline := time.Now().Add(waitMax / 2); len(missing(released, lines)) > 0 && time.Now().Before(deadline); lines = current() {
		time.Sleep(250 * time.Millisecond)
	}
	reportMissing(t, released, lines)
}
