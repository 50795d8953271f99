package banktest

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/internal/agent/certs"
	"netbank/internal/pki"
)

// statusLacks fails the test if a node's status has a text.
func statusLacks(b *Bank, addr, text string) {
	b.T.Helper()
	if said := b.OperateAt(addr, b.Dev.OperatorTokenFile(), 0, []string{"status"}); strings.Contains(said, text) {
		b.T.Errorf("the status has %q:\n%s", text, said)
	}
}

// startThree starts a cluster. Each node has the addresses for customers, partners and operators; the first has the bank's.
func startThree(b *Bank, flags func(node int) []string) (nodes [][]string) {
	b.StartCore()
	peers := b.T.Addrs(3)
	nodes = [][]string{{b.Dev.CustomerAddr, b.Dev.PartnerAddr, b.Dev.OperatorAddr}, b.T.Addrs(3), b.T.Addrs(3)}
	var all []*Process
	for i, addr := range nodes {
		dev, name := b.Dev, fmt.Sprint("node", i)
		dev.BehindAddr, dev.PartnerAddr, dev.OperatorAddr = addr[0], addr[1], addr[2]
		own := []string{"--data-dir=" + b.Demo.Path(name), "--peer-addr=" + peers[i], "--bootstrap-expect=3", "--join=" + strings.Join(peers, ",")}
		all = append(all, b.T.Start(b.LogFile(name), slices.Concat(dev.BankArgs(), own, flags(i))...))
	}
	for _, addr := range nodes {
		b.Await("a node", func() bool { return b.Answers("http://" + addr[2] + "/readyz") }, all...)
	}
	b.Seed()
	return nodes
}

// callWith makes one request with a client certificate.
func callWith(b *Bank, addr string, cert tls.Certificate) {
	config := &tls.Config{Certificates: []tls.Certificate{cert}, InsecureSkipVerify: true}
	client := http.Client{Transport: &http.Transport{DialContext: b.T.DialContext, TLSClientConfig: config, DisableKeepAlives: true}}
	resp, err := client.Get("https://" + addr + "/readyz")
	must(b.T, err)
	resp.Body.Close()
}

// newIssuer returns the file of an authority, and a function that issues certificates for "haproxy".
func newIssuer(b *Bank) (string, func(days int) tls.Certificate) {
	authority, err := pki.NewAuthority("callers", 10)
	must(b.T, err)
	ca, err := tls.X509KeyPair(authority.Cert, authority.Key)
	must(b.T, err)
	return b.File("ca.pem", string(authority.Cert)), func(days int) tls.Certificate {
		template := &x509.Certificate{Subject: pkix.Name{CommonName: "haproxy"}, NotAfter: time.Now().AddDate(0, 0, days)}
		der, err := x509.CreateCertificate(rand.Reader, template, ca.Leaf, ca.Leaf.PublicKey, ca.PrivateKey)
		must(b.T, err)
		return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: ca.PrivateKey}
	}
}

func TestExpiry_APartnersCertificateIsListedAtAllNodesUntilAnySeesItsSuccessor(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 1)
		ca, issue := newIssuer(b)
		nodes := startThree(b, func(int) []string { return []string{"--partner-ca=" + ca} })
		old, next := issue(2), issue(700)
		b.Import("partners", fmt.Sprintf(`{"id":7,"name":"Shop","fingerprints":["%x","%x"],"redirectURIs":["https://shop.example/"],"openPaymentsMax":9,"createsPerSecond":9,"pollsPerSecond":9}`,
			sha256.Sum256(old.Certificate[0]), sha256.Sum256(next.Certificate[0])))
		callWith(b, nodes[1][1], old)
		callWith(b, nodes[1][1], issue(1)) // of no partner
		time.Sleep(4 * certs.FilesReadEvery)
		for _, addr := range nodes {
			b.OperateAt(addr[2], b.Dev.OperatorTokenFile(), 0, []string{"status"}, "The certificate of partner 7 expires on 2026-04-1")
		}
		b.Operate(0, []string{"status", "--json"}, `"expiring"`, `"lastSeen"`)
		for path, want := range map[string]string{"/metrics": `netbank_expiry_remaining_seconds{kind="partner",name="7"} 172`, "/": "The certificate of partner 7"} {
			if got := string(b.Send("GET", b.Demo.Operator.URL+path, "")); !strings.Contains(got, want) {
				m.Errorf("%s lacks %q", path, want)
			}
		}
		callWith(b, nodes[2][1], next)
		time.Sleep(9 * certs.FilesReadEvery)
		for _, addr := range nodes {
			statusLacks(b, addr[2], "expires")
		}
	})
}

func TestExpiry_TheBalancersCertificateIsListed(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 1)
		ca, issue := newIssuer(b)
		cert, key, _ := b.Dev.ServerFiles()
		metrics := m.Addrs(1)[0]
		b.Flags = []string{"--operator-cert=" + cert, "--operator-key=" + key, "--operator-ca=" + ca, "--metrics-addr=" + metrics}
		b.StartCore()
		b.Await("the node", func() bool { return b.Answers("http://" + metrics + "/metrics") }, b.Launch())
		callWith(b, b.Dev.OperatorAddr, issue(29))
		time.Sleep(2 * certs.FilesReadEvery)
		if got := string(b.Send("GET", "http://"+metrics+"/metrics", "")); !strings.Contains(got, `{kind="client",name="haproxy"}`) {
			m.Error(got)
		}
	})
}

func TestExpiry_AWaveOfMandatesIsListed(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 20)
		b.Dev.Archive = "" // the status must say so
		b.Open()
		table := "客户号,卡号,合作方编号,收款账号,收款户名,币种,单笔限额,日累计限额,协议号,到期日\n"
		for i := range 100 {
			table += fmt.Sprintf("%d,%s,2,6228480000000000017,Water,CNY,500.00,900.00,A%d,2026-05-01\n", i%20+1, b.Demo.Customers[i%20].Accounts[0], i)
		}
		b.Import("mandates", table, "imported 100")
		b.Backup() // so that the start reads a snapshot
		b.Restart()
		time.Sleep(2 * certs.FilesReadEvery)
		b.Operate(0, []string{"status"}, "100 mandates expire at the end of 2026-05-01", "archive   none")
		b.Operate(0, []string{"mandates", "revoke", journal.ImportedID("A1").String(), "--reason=cancelled", "--yes"})
		time.Sleep(2 * certs.FilesReadEvery)
		statusLacks(b, b.Dev.OperatorAddr, "expire")
	})
}

func TestDisk_WarnsAtATenthAndRefusesImportsWhenAnyIsNearlyFull(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 1)
		disk := func(node int) string { return b.Demo.Path(fmt.Sprint("disk", node)) }
		startThree(b, func(node int) []string { return []string{"--disk-file=" + disk(node)} })
		free := func(megabytes ...string) {
			for node, text := range megabytes {
				must(m, os.WriteFile(disk(node), []byte(text), 0o600))
			}
			time.Sleep(12 * time.Second)
		}
		free("10000")
		statusLacks(b, b.Dev.OperatorAddr, "a tenth")
		customers := []string{"customers", "import", b.File("new.ndjson",
			`{"id":99,"username":"newcomer","password":"a long and rare phrase","totp":"JBSWY3DPEHPK3PXPJBSWY3DPEHPK3PXP","name":"New","tier":1,"accounts":[{"number":"6228480000000000099","currency":"CNY"}]}`)}
		for _, disks := range [][]string{{"900", "9999"}, {"9999", "900"}} { // at least one of them is a follower's
			free(disks...)
			b.Operate(1, customers, "is nearly full", "enlarge the disk")
			b.Operate(0, append(customers, "--dry-run"))
			importAgreements(b, 1, []string{"A1,长期,"}, "is nearly full")
		}
		free("9999", "9999")
		b.Operate(0, []string{"status", "--check"}, "Less than a tenth of this node's disk is free: 9,999 MB")
		b.Operate(0, customers, "imported 1")
	})
}
