package agent

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/phrase"
	"netbank/cluster/replica"
	"netbank/frontend/ops"
	"netbank/internal/agent/config"
	"netbank/internal/health"
)

// NewCertificate writes a certificate that is good for an hour, and its key.
func NewCertificate(t *testing.T, dir string) (cert, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test"}, DNSNames: []string{"test"}, NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &private.PublicKey, private)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	cert, key = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	for path, block := range map[string]*pem.Block{cert: {Type: "CERTIFICATE", Bytes: der}, key: {Type: "PRIVATE KEY", Bytes: secret}} {
		if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return cert, key
}

// Certificates that last for weeks are replaced by programs, which restart nothing.
func TestNewConnectionsGetTheCertificateThatIsInTheFile(t *testing.T) {
	dir := t.TempDir()
	cert, key := NewCertificate(t, dir)
	var log strings.Builder
	a := &Agent{config: config.Config{PartnerCert: cert, PartnerKey: key, PartnerCA: cert, CoreConnection: config.CoreConnection{CorePin: cert, CoreCert: cert, CoreKey: key}}, logger: slog.New(slog.NewTextHandler(&log, nil))}
	if err := a.readFiles(); err != nil {
		t.Fatal(err)
	}
	server, core := reloadingTLS(&a.partnerTLS), a.core.Load
	shows := func() *x509.Certificate {
		t.Helper()
		here, there := net.Pipe()
		go func() { _ = tls.Server(there, server).Handshake() }()
		client := tls.Client(here, &tls.Config{InsecureSkipVerify: true})
		defer here.Close()
		if err := client.Handshake(); err != nil {
			t.Fatal(err)
		}
		return client.ConnectionState().PeerCertificates[0]
	}
	first := shows()
	next, nextKey := NewCertificate(t, t.TempDir())
	replace := func(old, by string) {
		t.Helper()
		if err := os.Rename(by, old); err != nil {
			t.Fatal(err)
		}
		a.reloadFiles()
	}
	replace(cert, next) // its key is still the old one's
	a.reloadFiles()
	if !shows().Equal(first) || strings.Count(log.String(), "--partner-cert") != 1 {
		t.Errorf("with half of the files the node does not keep to what it has, or complains %d times:\n%s", strings.Count(log.String(), "--partner-cert"), &log)
	}
	replace(key, nextKey)
	if now := shows(); now.Equal(first) || !core().Pins[0].Equal(now) || !core().Certificate.Leaf.Equal(now) {
		t.Errorf("a new connection does not get the new certificate:\n%s", &log)
	}
}

// Whoever has a stolen token must be kept out within seconds, on every node.
func TestTheTokenIsTheOneThatIsInTheFile(t *testing.T) {
	dir := t.TempDir()
	cert, key := NewCertificate(t, dir)
	token := filepath.Join(dir, "token")
	a := &Agent{config: config.Config{PartnerCert: cert, PartnerKey: key, PartnerCA: cert, OperatorTokenFile: token}, logger: slog.New(slog.DiscardHandler)}
	if err := a.readFiles(); err != nil {
		t.Fatal(err)
	}
	stolen := a.tokens.Load().Operator
	for text, want := range map[string]string{"too short": stolen, strings.Repeat("x", 64): strings.Repeat("x", 64)} {
		a.tokens.Store(&ops.Tokens{Operator: stolen})
		if err := os.WriteFile(token, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if a.reloadFiles(); a.tokens.Load().Operator != want {
			t.Errorf("with %q in the file, the token is %q", text, a.tokens.Load().Operator)
		}
	}
}

func TestTheLeaderIsToldOfANodesDiskAndClock(t *testing.T) {
	s := cluster.Status{Replica: replica.Stats{DiskFree: 1 << 20, DiskLow: 1 << 30}, Clock: cluster.ClockStatus{Remedy: "set the clock right"}}
	all := strings.Join(phrase.Texts(reportedWarnings(nil, &s)), "\n")
	if !strings.Contains(all, "nearly full: 1 MB are free") || !strings.Contains(all, "set the clock right") {
		t.Errorf("the leader is told %q", all)
	}
}

func TestOperatorsAreToldOfCertificatesThatExpireAndHaveExpired(t *testing.T) {
	f := func(left time.Duration, want ...string) {
		t.Helper()
		a := new(Agent)
		a.trackCertificate("operator", "operator.pem", func() *x509.Certificate { return &x509.Certificate{NotAfter: time.Now().Add(left)} })
		all := strings.Join(phrase.Texts(health.Phrases(a.certificateConditions(), health.Node)), "\n")
		for _, part := range want {
			if !strings.Contains(all, part) {
				t.Errorf("%q is missing in %q", part, all)
			}
		}
		if len(want) == 0 && all != "" {
			t.Errorf("with %v left: %s", left, all)
		}
	}
	f(CertificateWarnFor + time.Hour)
	f(CertificateWarnFor-time.Hour, "operator.pem, expires on", "After that, balancers take")
	f(-time.Hour, "operator.pem, expired on", "Since then, balancers take", "Replace the file")
}
