package banktest

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net/http"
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
