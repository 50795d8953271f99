package setup

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"netbank/internal/cli"
	"netbank/internal/exit"
)

func options(t *testing.T, args ...string) *Options {
	t.Helper()
	o := new(Options)
	if _, err := cli.Parser(o, "init", "").Parse(append([]string{"--dir", filepath.Join(t.TempDir(), "bank")}, args...)); err != nil {
		t.Fatal(err)
	}
	return o
}

// written returns the files of a new bank.
func written(t *testing.T, o *Options) map[string][]byte {
	t.Helper()
	if err := Write(o, io.Discard); err != nil {
		t.Fatal(err)
	}
	return filesOf(t, o.Dir)
}

func filesOf(t *testing.T, dir string) map[string][]byte {
	t.Helper()
	files := map[string][]byte{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, _ error) error {
		info, err := d.Info()
		if err == nil && !d.IsDir() {
			files[name], err = os.ReadFile(filepath.Join(dir, name))
		}
		isSecret := d.IsDir() || bytes.Contains(files[name], []byte("PRIVATE KEY")) || slices.Contains([]string{"kek", tokenFile, "customer.ndjson"}, d.Name())
		if err == nil && isSecret && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has mode %v", name, info.Mode())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestKeysAreWhereTheyBelong(t *testing.T) {
	files := written(t, options(t, "--hosts", "A.bank.example., 10.0.0.2,[fd00::3]", "--balancer", "10.0.0.10", "--customer-url", "https://pay.bank.example/"))
	for name, text := range files {
		for _, key := range []string{"ca/operators-ca-key.pem", "ca/partners-ca-key.pem"} {
			if name != key && bytes.Contains(text, files[key]) {
				t.Errorf("%s has the authority's key", name)
			}
		}
	}
	f := func(name, authority, host string, usage x509.ExtKeyUsage, want bool) {
		t.Helper()
		pair, err := tls.X509KeyPair(files[name+".pem"], slices.Concat(files[name+".pem"], files[name+"-key.pem"]))
		if err != nil {
			t.Fatal(name, err)
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(files["nodes/10.0.0.2/"+authority+".pem"])
		if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: host, KeyUsages: []x509.ExtKeyUsage{usage}}); (err == nil) != want {
			t.Errorf("%s by %s for %q: %v", name, authority, host, err)
		}
	}
	const server, client = x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth
	f("nodes/a.bank.example/operator", operatorsCA, "a.bank.example", server, true)
	f("nodes/fd00__3/operator", operatorsCA, "fd00::3", server, true)
	f("nodes/fd00__3/operator", operatorsCA, "10.0.0.2", server, false)
	f("nodes/10.0.0.2/operator", operatorsCA, "", client, false)
	nginx, _ := os.ReadFile("../../deploy/nginx/customers.conf")
	if !bytes.Contains(nginx, []byte("proxy_ssl_name "+sharedName+";")) {
		t.Error("nginx asks for another name than", sharedName)
	}
	f("nodes/10.0.0.2/operator", operatorsCA, sharedName, server, true)
	f("nodes/10.0.0.2/partner", operatorsCA, "pay.bank.example", server, true)
	f("haproxy/pay", operatorsCA, "pay.bank.example", server, true)
	f("haproxy/check", operatorsCA, "", client, true)
	f("prometheus/monitoring", operatorsCA, "", client, true)
	f("operator/me", operatorsCA, "", client, true)
	f("test/shop", partnersCA, "", client, true)
	f("test/shop", operatorsCA, "", client, false)
	if other := written(t, options(t)); bytes.Equal(other[TestCustomerFile], files[TestCustomerFile]) || bytes.Equal(other["ca/kek"], files["ca/kek"]) {
		t.Error("two banks have the same secrets")
	}
}

func TestNodesGetAddressesOfTheirOwn(t *testing.T) {
	f := func(folder, unit, url, customers, peer string, args ...string) {
		t.Helper()
		files := written(t, options(t, args...))
		var c struct {
			URL       string `yaml:"customer-url"`
			Customers string `yaml:"customer-addr"`
			Peer      string `yaml:"peer-advertise"`
			Join      []string
		}
		err := yaml.Unmarshal(files["nodes/"+folder+"/"+NodeFile], &c)
		if err != nil || c.URL != url || c.Customers != customers || c.Peer != peer || !slices.Contains(c.Join, peer) || files["nodes/"+folder+"/"+unit+".service"] == nil {
			t.Errorf("%v: %+v, %v", args, c, err)
		}
	}
	f("localhost", "netbank-coordinator", "http://localhost:8080", "127.0.0.1:8080", "127.0.0.1:7000")
	f("localhost-3", "netbank-coordinator-3", "http://localhost:8080", "127.0.0.1:8082", "127.0.0.1:7002", "--nodes=3")
	f("127.0.0.1-2", "netbank-coordinator-2", "http://localhost:8080", "127.0.0.1:8081", "127.0.0.1:7001", "--hosts=localhost,127.0.0.1,::1")
	f("127.0.0.2", "netbank-coordinator-2", "http://127.0.0.1:8080", "127.0.0.2:8080", "127.0.0.2:7000", "--hosts=127.0.0.1,127.0.0.2,127.0.0.3")
	f("db-5", "netbank-coordinator-5", "https://db:20000", ":20016", "db:20019", "--hosts=db", "--nodes=5", "--first-port=20000")
	f("no", "netbank-coordinator", "https://10.0.0.10", ":8080", "no:7000", "--hosts=ca,no,3com", "--balancer=10.0.0.10")
	f("b-3", "netbank-coordinator", "https://a:8080", ":8080", "b:7000", "--hosts=a,a,b")
}

func TestBadOptionsAreNamedAndNothingIsWritten(t *testing.T) {
	f := func(want string, args ...string) {
		t.Helper()
		o := options(t, args...)
		err := Write(o, io.Discard)
		if _, absent := os.Stat(o.Dir); cli.Code(err) != exit.CodeUsage || !strings.Contains(err.Error(), want) || absent == nil {
			t.Errorf("%q: %v", args, err)
		}
	}
	f("1, 3 or 5", "--hosts=a,b")
	f("1, 3 or 5", "--hosts=")
	f("1, 3 or 5", "--nodes=-3")
	f("leave out --nodes", "--hosts=a,b,c", "--nodes=5")
	for _, host := range []string{"a:7000", "https://a", "root@a", "a b c", "10.0.0.256", "10.0.0", "../a", "-a", "a;b", "银行", "a,,c", "a，b，c"} {
		f("neither a host name nor an IP address", "--hosts="+host)
	}
	f("its own address", "--hosts=0.0.0.0")
	f("cannot reach a loopback address", "--hosts=localhost,b,c")
	f("give its IP address", "--hosts=a", "--balancer=lb")
	f("loopback", "--balancer=10.0.0.10")
	f("write https", "--hosts=a", "--customer-url=http://pay.bank.example")
	f("without a path", "--customer-url=pay.bank.example")
	f("1 to 65535", "--customer-url=https://a:70000")
	f("choose another", "--balancer=localhost", "--customer-url=http://localhost:8080")
	f("1024 to 65521", "--nodes=3", "--first-port=65522")
	f("one line", "--bank-name=a\nb")
	f("no time zone", "--time-zone=Beijing")
	f("write host:port", "--core-addr=core")
	f("--core-pin", "--core-addr=core:8583")
	f("holds no certificate", "--core-addr=core:8583", "--core-pin=doc.go")
	f("folder of an existing one", "--standby=10.0.0.21")
	f("at most 64", "--standby=localhost"+strings.Repeat(",localhost", 64))
	f("only one of the two", "--core-addr=localhost:1", "--core-url=http://localhost:1")
	f("--core-ca", "--core-url=https://core.bank.example")
	f("add --core-addr", "--core-dialect=doc.go")
	f("neither a file nor a preset", "--core-addr=localhost:1", "--core-dialect=none")
	f("terminal", "--core-terminal=much-too-long")
	f("1 to 1000000", "--core-capacity=-1")
	f("--message-gateway:", "--message-gateway=http://sms.bank.example")
	f("needs --archive-endpoint and", "--archive=s3://bucket")
	f("are for S3", "--archive-region=north")
	f("digits", "--test-account=6222 0000")
}

func TestNothingIsOverwritten(t *testing.T) {
	o := options(t)
	first := written(t, o)
	err := Write(o, io.Discard)
	if key, _ := os.ReadFile(filepath.Join(o.Dir, "ca/kek")); cli.Code(err) != exit.CodeDirectory || !bytes.Equal(key, first["ca/kek"]) {
		t.Errorf("the second time: %v", err)
	}
	// Another process writes to the folder after it was found empty.
	f := &folder{dir: o.Dir}
	f.write("new/file", public, nil)
	f.write("ca/kek", secret, nil)
	f.undo()
	_, gone := os.Stat(filepath.Join(o.Dir, "new"))
	if key, _ := os.ReadFile(filepath.Join(o.Dir, "ca/kek")); f.err == nil || gone == nil || !bytes.Equal(key, first["ca/kek"]) {
		t.Errorf("after a collision: %v, %v", f.err, gone)
	}
}

func TestAnOwnCoreTakesThePlaceOfTheSimulatedOne(t *testing.T) {
	other := options(t)
	pin := written(t, other)["simulated-core/core.pem"]
	files := written(t, options(t, "--core-addr=core.bank.example:8583", "--core-pin", filepath.Join(other.Dir, "simulated-core/core.pem")))
	if files["simulated-core/core.pem"] != nil || !bytes.Equal(files["nodes/localhost/core.pem"], pin) || !bytes.Contains(files["nodes/localhost/netbank.yaml"], []byte("core.bank.example:8583")) {
		t.Errorf("the node has:\n%s", files["nodes/localhost/netbank.yaml"])
	}
	if !bytes.Contains(files["README.txt"], []byte("The money is real")) {
		t.Errorf("the steps do not warn:\n%s", files["README.txt"])
	}
	if !bytes.Contains(files["README.txt"], []byte(`"webhookSignatures":"symmetric" and "webhookEvents":"final"`)) {
		t.Errorf("the steps do not recommend the settings of webhooks:\n%s", files["README.txt"])
	}
	if !bytes.Contains(files["README.txt"], []byte("policy set --core-capacity")) {
		t.Errorf("the steps do not ask for the core's capacity:\n%s", files["README.txt"])
	}
}
