package setup

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"netbank/internal/cli"
	"netbank/internal/exit"
)

const threeHosts = "--hosts=10.0.0.1,10.0.0.2,10.0.0.3 --balancer=10.0.0.10 --time-zone=Asia/Shanghai"

func TestANewHostGetsTheOldOnesSettingsAndItsPlace(t *testing.T) {
	o := options(t, strings.Fields(threeHosts)...)
	first := written(t, o)
	// As an editor on Windows saves it, with a setting and a file of the bank's own, and with HAProxy's file of 0.2.0.
	edited := strings.ReplaceAll(string(first["nodes/10.0.0.3/"+NodeFile])+"core-acquirer: \"4711\"", "\n", "\r\n")
	for name, text := range map[string]string{
		"nodes/10.0.0.3/" + NodeFile: edited, "nodes/10.0.0.3/gateway.token": "secret",
		"haproxy/haproxy.cfg": strings.ReplaceAll(string(first["haproxy/haproxy.cfg"]), "presetenv", "setenv"),
	} {
		if err := os.WriteFile(filepath.Join(o.Dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var files map[string][]byte
	f := func(name, want string, unwanted ...string) {
		t.Helper()
		if !bytes.Contains(files[name], []byte(want)) || len(unwanted) > 0 && bytes.Contains(files[name], []byte(unwanted[0])) {
			t.Errorf("%s lacks %q, or has %q:\n%s", name, want, unwanted, files[name])
		}
	}
	files = written(t, options(t, "--dir", o.Dir, "--replace=10.0.0.3=New.bank.example"))
	const node = "nodes/new.bank.example/"
	f(node+NodeFile, "peer-addr: \":7000\"\npeer-advertise: \"new.bank.example:7000\"", "10.0.0.3")
	f(node+NodeFile, "core-acquirer: \"4711\"\n", "bootstrap-expect")
	f(node+NodeFile, `core-addr: "10.0.0.1:8583"`)
	f(node+"netbank-coordinator.service", "TZ=Asia/Shanghai")
	f(node+"gateway.token", "secret")
	f(node+"kek", string(first["ca/kek"]))
	for _, name := range []string{"haproxy/haproxy.cfg", "prometheus/prometheus.yml", OperatorEnvFile, "deploy.sh", BankFile} {
		f(name, "new.bank.example", "10.0.0.3")
	}
	pair, err := tls.X509KeyPair(files[node+"operator.pem"], files[node+"operator-key.pem"])
	roots := x509.NewCertPool()
	if roots.AppendCertsFromPEM(first[OperatorCA]); err == nil {
		_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: "new.bank.example"})
	}
	if kept, _ := filepath.Glob(filepath.Join(o.Dir, "replaced/*/nodes/10.0.0.3/kek")); err != nil || len(kept) != 1 || files["nodes/10.0.0.3/kek"] != nil {
		t.Errorf("the certificate: %v; the old folder: %v", err, kept)
	}

	files = written(t, options(t, "--dir", o.Dir, "--add=fd00::4"))
	f("haproxy/haproxy.cfg", "NETBANK_COORDINATOR_3 new.bank.example\n\tpresetenv NETBANK_COORDINATOR_4 fd00::4\n")
	f("prometheus/prometheus.yml", "  alertmanagers:\n    - static_configs:\n        - targets: ['localhost:9093']\n")
	f("prometheus/prometheus.yml", "['10.0.0.1:9090', '[fd00::4]:9090', '10.0.0.2:9090', 'new.bank.example:9090']")
	files = written(t, options(t, "--dir", o.Dir, "--replace=[fd00::4]"))
	if text := files["nodes/fd00__4/"+NodeFile]; bytes.Count(text, []byte("\njoin")) != 2 {
		t.Errorf("a node that joins is replaced by:\n%s", text)
	}
}

func TestABadChangeOfHostsChangesNothing(t *testing.T) {
	o := options(t, strings.Fields(threeHosts)...)
	first := written(t, o)
	f := func(want string, args ...string) {
		t.Helper()
		err := Write(options(t, append(args, "--dir", o.Dir)...), io.Discard)
		if cli.Code(err) != exit.CodeUsage || !strings.Contains(err.Error(), want) || !maps.EqualFunc(first, filesOf(t, o.Dir), bytes.Equal) {
			t.Errorf("%q: %v", args, err)
		}
	}
	f("coordinators are 10.0.0.1, 10.0.0.2, 10.0.0.3", "--replace=10.0.0.9=10.0.0.4")
	f("name another machine", "--replace=10.0.0.3=10.0.0.2")
	f("name another machine", "--add=10.0.0.1")
	f("loopback", "--add=localhost")
	f("neither a host name", "--add=a,b")
	f("no other flag", "--add=10.0.0.4", "--time-zone=UTC")
	f("no other flag", "--add=10.0.0.4", "--replace=10.0.0.3")
	f("no other flag", "--add=10.0.0.4", "--standby=10.0.0.21")
	f("no other flag", "--standby=10.0.0.21", "--core-capacity=800")
	f("name another machine", "--standby=10.0.0.21,10.0.0.21")
	f("name another machine", "--standby=10.0.0.2")
	f("need --replace", "--add=10.0.0.4", "--after-restore")
	delete(first, "ca/operators-ca-key.pem")
	os.Remove(filepath.Join(o.Dir, "ca/operators-ca-key.pem"))
	f("put the folder ca back", "--add=10.0.0.4")
}
