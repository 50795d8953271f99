package certs

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"netbank/cluster/phrase"
	"netbank/frontend/ops"
	"netbank/internal/agent/config"
	"netbank/internal/banktest/nodetest"
	"netbank/internal/health"
)

// Certificates that last for weeks are replaced by programs, which restart nothing.
func TestNewConnectionsGetTheCertificateThatIsInTheFile(t *testing.T) {
	dir := t.TempDir()
	cert, key := nodetest.NewCertificate(t, dir)
	var log strings.Builder
	files, err := Open(&config.Config{PartnerCert: cert, PartnerKey: key, PartnerCA: cert, CoreConnection: config.CoreConnection{CorePin: cert, CoreCert: cert, CoreKey: key}}, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	server, core := reloadingTLS(&files.partnerTLS), files.core.Load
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
	next, nextKey := nodetest.NewCertificate(t, t.TempDir())
	replace := func(old, by string) {
		t.Helper()
		if err := os.Rename(by, old); err != nil {
			t.Fatal(err)
		}
		files.reloadFiles()
	}
	replace(cert, next) // its key is still the old one's
	files.reloadFiles()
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
	cert, key := nodetest.NewCertificate(t, dir)
	token := filepath.Join(dir, "token")
	files, err := Open(&config.Config{PartnerCert: cert, PartnerKey: key, PartnerCA: cert, OperatorTokenFile: token}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	stolen := files.tokens.Load().Operator
	for text, want := range map[string]string{"too short": stolen, strings.Repeat("x", 64): strings.Repeat("x", 64)} {
		files.tokens.Store(&ops.Tokens{Operator: stolen})
		if err := os.WriteFile(token, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if files.reloadFiles(); files.tokens.Load().Operator != want {
			t.Errorf("with %q in the file, the token is %q", text, files.tokens.Load().Operator)
		}
		if warned := files.Conditions()[0].Code == "bad-file"; warned != (want == stolen) {
			t.Errorf("with %q in the file: %+v", text, files.Conditions())
		}
	}
}

func TestOperatorsAreToldOfCertificatesThatExpireAndHaveExpired(t *testing.T) {
	f := func(left time.Duration, want ...string) {
		t.Helper()
		files := new(Files)
		files.trackCertificate("operator", "operator.pem", func() *x509.Certificate { return &x509.Certificate{NotAfter: time.Now().Add(left)} })
		all := strings.Join(phrase.Texts(health.Phrases(files.Conditions(), health.Node)), "\n")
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
