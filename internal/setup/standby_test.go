package setup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// bankFolder is a folder on which a test runs init several times.
type bankFolder struct {
	*testing.T
	dir   string
	files map[string][]byte // "printed" is the last output
}

func newBankFolder(t *testing.T, flags string) *bankFolder {
	b := &bankFolder{T: t, dir: filepath.Join(t.TempDir(), "bank")}
	b.run(flags)
	return b
}

func (b *bankFolder) run(flags string) {
	b.Helper()
	var out strings.Builder
	if err := Write(options(b.T, append(strings.Fields(flags), "--dir", b.dir)...), &out); err != nil {
		b.Fatal(err)
	}
	b.files = filesOf(b.T, b.dir)
	b.files["printed"] = []byte(out.String())
}

// has checks that a file has each text once, and none that begins with !.
func (b *bankFolder) has(name string, texts ...string) {
	b.Helper()
	for _, text := range texts {
		text, unwanted := strings.CutPrefix(text, "!")
		if n := strings.Count(string(b.files[name]), text); unwanted && n != 0 || !unwanted && n != 1 {
			b.Errorf("%s has %q %d times:\n%s", name, text, n, b.files[name])
		}
	}
}

func (b *bankFolder) save(name, text string) {
	b.Helper()
	if err := os.WriteFile(filepath.Join(b.dir, name), []byte(text), secret); err != nil {
		b.Fatal(err)
	}
}

func TestStandbysAreInAllFilesAndFollowTheCoordinators(t *testing.T) {
	b := newBankFolder(t, threeHosts+" --standby=10.0.0.21")
	b.run("--standby=reserve.bank.example")
	b.has("printed", "deploy.sh workers/reserve.bank.example haproxy\n", "!restart")
	b.run("--replace=10.0.0.3=10.0.0.4")
	b.run("--add=10.0.0.5")
	b.has("printed", "deploy.sh workers/10.0.0.21 workers/reserve.bank.example\n")
	for _, host := range []string{"10.0.0.21", "reserve.bank.example"} {
		b.has("workers/"+host+"/"+NodeFile, "role: worker\nstandby: true\n", "join-by-key: true", "data-dir:", `operator-advertise: "`+host+`:9090"`,
			"10.0.0.1:7000", "10.0.0.4:7000", "10.0.0.5:7000", "!10.0.0.3", "!10.0.0.1:8080", "!bootstrap", "!archive", "!book-later", "!scale:")
		b.has("workers/"+host+"/netbank-worker.service", "TZ=Asia/Shanghai", "!ReadWritePaths")
		b.has(haproxyFile, host+":8080 port 9090", host+":8443 port 9090")
		b.has("haproxy/"+standbyState, "customers 0 standby-"+host, "partners 0 standby-"+host)
		b.has(prometheusFile, "{role: standby}\n        targets: ['"+host+":9090']")
		b.has("deploy.sh", `"$1" `+host+" workers/"+host)
		b.has(BankFile, "https://"+host+":9090")
	}
	newBankFolder(t, "--hosts=a --standby=b").has("printed", "no customers without a balancer", "https://b:9090/readyz")
}

func TestStandbysForAnOlderFolderKeepItsEditsAndNameTheRestarts(t *testing.T) {
	b := newBankFolder(t, threeHosts)
	const first = "nodes/10.0.0.1/" + NodeFile
	edited := strings.Replace(string(b.files[first]), "scale: standby\njoin-by-key: true\n", "bank-hotline: \"95555\"\n", 1)
	b.save(first, "\ufeff"+strings.ReplaceAll(edited, "\n", "\r\n"))
	b.run("--standby=10.0.0.21")
	b.has(first, "95555", "scale: standby\njoin-by-key: true\n")
	b.has("workers/10.0.0.21/"+NodeFile, "95555")
	b.has("printed", `'\nscale: standby\njoin-by-key: true\n' | ssh 10.0.0.1 sudo tee -a /etc/netbank/netbank.yaml`, "systemctl restart")
}

func TestStandbysOnLoopbackTakeThePlaceOfLocalWorkers(t *testing.T) {
	b := newBankFolder(t, "--first-port=20000")
	b.has("nodes/localhost/"+NodeFile, "scale: local\nscale-dir: ../../"+ScaleFolder+"\nscale-port: 20030\n")
	b.run("--standby=localhost,localhost")
	b.has("nodes/localhost/"+NodeFile, "scale: standby", "!scale: local")
	b.has("workers/localhost-2/"+NodeFile, `customer-addr: "127.0.0.1:20040"`)
}

func TestTheStepsOfARestoreNeitherRemoveANodeNorOpenTheBank(t *testing.T) {
	b := newBankFolder(t, threeHosts)
	b.run("--replace=10.0.0.1=10.0.0.4 --for-restore")
	b.has("nodes/10.0.0.4/install.sh", "systemctl start", "!token;")
	b.run("--replace=10.0.0.2=10.0.0.5 --after-restore")
	b.has("printed", "deploy.sh nodes/10.0.0.5\n", "!cluster remove")
}

func TestNodesGetTheBanksConnectionsWithTheirFiles(t *testing.T) {
	other := newBankFolder(t, "")
	other.save("s3", "[default]\naws_access_key_id = id\naws_secret_access_key = hush\n")
	other.save("token", "hush")
	t.Chdir(other.dir)
	b := newBankFolder(t, threeHosts+` --standby=10.0.0.21 --core-url=https://core.bank.example --core-ca=ca/operators-ca.pem --core-acquirer=0047
		--core-cert=operator/me.pem --core-key=operator/me-key.pem --core-api-key-file=token --core-capacity=800
		--message-gateway=https://sms.bank.example --message-gateway-token-file=token
		--archive=s3://bucket/bank --archive-endpoint=https://s3.bank.example --archive-credentials=s3 --archive-virtual-hosted`)
	for _, folder := range []string{"nodes/10.0.0.3/", "workers/10.0.0.21/"} {
		b.has(folder+NodeFile, `core-url: "https://core.bank.example"`, `core-acquirer: "0047"`, "core-key: core-key.pem", "token-file: message-gateway-token\n", "!core-addr")
		b.has(folder+"core-api-key", "hush")
		for _, name := range []string{"core-ca.pem", "core-cert.pem", "core-key.pem"} {
			b.has(folder+name, "-----BEGIN")
		}
		b.has(folder+"message-gateway-token", "hush")
	}
	b.has("nodes/10.0.0.3/"+NodeFile, "core-capacity: 800\n", "archive-credentials: archive-credentials\n")
	b.has("nodes/10.0.0.3/"+NodeFile, "archive-virtual-hosted: true\n", "book-later: 4h\n")
	b.has("nodes/10.0.0.3/archive-credentials", "hush")
	b.has("workers/10.0.0.21/archive-credentials", "!hush")
	b.has("printed", "s3://bucket/bank", "!mounted", "!policy set", "!simulated", "!no --message-gateway")
}
