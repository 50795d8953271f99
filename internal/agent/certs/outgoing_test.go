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
		for _, text := range append(broken, "", " \n", head+"<no value>\n", head+"${SECRET}", head+"hunt") {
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

func TestSecretsOfTheCoreAndOfOperatorsOutliveAPlaceholder_ButANodeStartsWithOne(t *testing.T) {
	cert, key := nodetest.NewCertificate(t, t.TempDir())
	file := filepath.Join(t.TempDir(), "secret")
	long := strings.Repeat("a", 64)
	f := func(c config.Config, inUse func(*Files) string) {
		t.Helper()
		c.PartnerCert = cert
		c.PartnerKey = key
		c.PartnerCA = cert
		odd := "${" + long + "}"
		must(t, os.WriteFile(file, []byte(odd), 0o600))
		files, err := Open(&c, slog.New(slog.DiscardHandler))
		must(t, err)
		for _, step := range []struct{ text, want string }{{odd, odd}, {long, long}, {"{{ ." + long + " }}", long}, {long + "<nil>", long + "<nil>"}} {
			must(t, os.WriteFile(file, []byte(step.text), 0o600))
			files.reloadFiles()
			said := files.Conditions()[0].Text
			if inUse(files) != step.want || strings.Contains(said, file) != (step.text != step.want) || strings.Contains(said, long) {
				t.Errorf("with %q in the file, %q is in use: %s", step.text, inUse(files), said)
			}
		}
	}
	var operator, apiKey, oauth config.Config
	operator.OperatorTokenFile = file
	f(operator, func(f *Files) string { return f.Tokens().Operator })
	apiKey.CoreAPIKeyFile = file
	f(apiKey, func(f *Files) string {
		return apiKey.HTTPConfig(config.ConnectOptions{Credentials: f.Core}).APIKey.Value()
	})
	oauth.CoreOAuthURL = "http://127.0.0.1/token"
	oauth.CoreOAuthSecretFile = file
	f(oauth, func(f *Files) string {
		return oauth.HTTPConfig(config.ConnectOptions{Credentials: f.Core}).OAuth.Secret()
	})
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
