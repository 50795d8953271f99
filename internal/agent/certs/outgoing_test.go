package certs

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"netbank/internal/agent/config"
	"netbank/internal/banktest/nodetest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestOutgoingSecretsFollowTheirFilesAndOutliveBadOnes(t *testing.T) {
	cert, key := nodetest.NewCertificate(t, t.TempDir())
	file := filepath.Join(t.TempDir(), "token")
	f := func(c config.Config, secret func(*Files) string, head string, broken ...string) {
		t.Helper()
		c.PartnerCert = cert
		c.PartnerKey = key
		c.PartnerCA = cert
		must(t, os.WriteFile(file, []byte(head+"hunter1\n"), 0o600))
		var log strings.Builder
		files, err := Open(&c, slog.New(slog.NewTextHandler(&log, nil)))
		must(t, err)
		want := func(end string, reported bool) {
			t.Helper()
			files.reloadFiles()
			if !strings.HasSuffix(secret(files), end) || (files.Conditions()[0].Code == "bad-file") != reported || strings.Contains(log.String(), "hunter") {
				t.Errorf("the secret is %q, want %q and a report %t: %+v\n%s", secret(files), end, reported, files.Conditions(), &log)
			}
		}
		want("hunter1", false)
		for _, text := range append(broken, "", " \n") {
			must(t, os.WriteFile(file, []byte(text), 0o600))
			want("hunter1", true)
		}
		must(t, os.Remove(file))
		want("hunter1", true)
		must(t, os.WriteFile(file, []byte(head+"hunter2\r\n"), 0o600))
		want("hunter2", false)
	}
	var gateway, risk, proxy, bucket config.Config
	gateway.MessageGatewayTokenFile = file
	f(gateway, func(f *Files) string { return f.GatewayToken() }, "", "hunter\x00\x00")
	risk.RiskTokenFile = file
	f(risk, func(f *Files) string { return f.RiskToken() }, "", "hunter1\nhunter2\n")
	proxy.OutboundProxyFlags = config.OutboundProxyFlags{OutboundProxy: "proxy.example:3128", OutboundProxyCredentialsFile: file}
	f(proxy, func(f *Files) string { return f.Proxy.CurrentCredentials() }, "bank:", "hunter")
	bucket.Archive = "s3://bank"
	bucket.S3.Credentials = file
	const head = "[default]\naws_access_key_id = id\naws_secret_access_key = "
	f(bucket, func(f *Files) string { return f.ArchiveKeys.Load().SecretAccessKey }, head, head, "[defa", "hunter")
}

func TestEmptyTokenAndAWorkersMissingKeysAreNoFaultAtTheStart(t *testing.T) {
	cert, key := nodetest.NewCertificate(t, t.TempDir())
	c := config.Config{PartnerCert: cert, PartnerKey: key, PartnerCA: cert}
	c.Role = "worker"
	c.Archive = "s3://bank"
	c.S3.Credentials = cert + ".missing"
	c.MessageGatewayTokenFile = cert + ".token"
	must(t, os.WriteFile(c.MessageGatewayTokenFile, nil, 0o600))
	files, err := Open(&c, slog.New(slog.DiscardHandler))
	must(t, err)
	if files.reloadFiles(); files.Conditions()[0].Code == "bad-file" {
		t.Error(files.Conditions())
	}
}
