//go:build browser

package browser

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/security"

	"netbank/bench/demo"
	"netbank/bench/ports"
	"netbank/frontend/ops"
	"netbank/internal/lab/harness"
	"netbank/internal/setup"
	"netbank/tests/programs"
)

// providerBank is a bank made by `netbank init`, whose customers sign in at an identity provider. Its pages are at
// https://localhost, and the provider is at 127.0.0.1: a browser takes them for two sites, and so applies SameSite.
type providerBank struct {
	*bankLab
	t        *testing.T
	operator []string // environment variables
	config   string   // the node's file
}

// providerCustomers is how many the bank has. The one with the id N has the user name customer-N.
const providerCustomers = 20

// initBank writes the bank's folder, and starts nothing.
func initBank(t *testing.T) *providerBank {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "bank")
	reserved := ports.ForTest(t, 8)
	b := &providerBank{bankLab: &bankLab{dir: dir}, t: t}
	b.operate("init", "--dir", dir, fmt.Sprint("--first-port=", reserved.First), fmt.Sprint("--customer-url=https://localhost:", reserved.First))
	described, err := setup.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	b.operator = described.OperatorEnv(dir)
	b.config = filepath.Join(dir, described.Nodes[0].Folder, setup.NodeFile)
	merchant := "https://" + reserved.Addrs[7]
	b.Demo = &demo.Demo{
		Customer: demo.Customer{URL: described.CustomerURL},
		Shop:     demo.Shop{URL: merchant},
		Partner: demo.Partner{
			URL: described.PartnerURL, RedirectURI: merchant + "/return",
			CA: filepath.Join(dir, setup.OperatorCA), Cert: filepath.Join(dir, setup.TestCert), Key: filepath.Join(dir, setup.TestKey),
		},
	}
	b.partner = partnerClient(t, b.Demo)
	return b
}

func (b *providerBank) command(args ...string) (string, error) {
	command := exec.Command(programs.Bank, args...)
	command.Env = append(os.Environ(), b.operator...)
	said, err := command.CombinedOutput()
	return string(said), err
}

// operate runs a command of netbank that must succeed.
func (b *providerBank) operate(args ...string) string {
	b.t.Helper()
	said, err := b.command(args...)
	if err != nil {
		b.t.Fatalf("netbank %q: %v\n%s", args, err, said)
	}
	return said
}

// besideConfig returns the path of a file in the node's folder.
func (b *providerBank) besideConfig(name string) string {
	return filepath.Join(filepath.Dir(b.config), name)
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// configure adds settings to the node's file.
func (b *providerBank) configure(settings string) {
	b.t.Helper()
	writeFile(b.t, b.config, readFile(b.t, b.config)+settings)
}

// start runs the bank until the test is over, and imports the partner and the customers.
func (b *providerBank) start() {
	b.t.Helper()
	log := filepath.Join(b.t.TempDir(), "up.log")
	up := programs.Start(b.t, harness.Command{Program: programs.Lab, Args: []string{"up", b.dir}, Log: log})
	b.t.Cleanup(func() {
		up.Stop(harness.StopLimit)
		if b.t.Failed() {
			b.t.Logf("the node's log:\n%s", b.log())
		}
	})
	eventually(b.t, "the bank runs", func() bool {
		said := readFile(b.t, log)
		if up.Err() != nil {
			b.t.Fatalf("the bank has ended: %s", said)
		}
		return strings.Contains(said, "The bank is running")
	})
	b.importPartner()
	b.importCustomers()
}

func (b *providerBank) log() string {
	text, _ := os.ReadFile(filepath.Join(b.dir, "run", filepath.Base(filepath.Dir(b.config))+".log"))
	return string(text)
}

// importPartner imports init's test partner, with limits that let it fill the line.
func (b *providerBank) importPartner() {
	b.t.Helper()
	var partner ops.Partner
	if err := json.Unmarshal([]byte(readFile(b.t, filepath.Join(b.dir, setup.TestPartnerFile))), &partner); err != nil {
		b.t.Fatal(err)
	}
	partner.RedirectURIs = []string{b.Partner.RedirectURI}
	partner.OpenPaymentsMax = 10_000
	partner.CreatesPerSecond = 1000
	partner.PollsPerSecond = 1000
	line, _ := json.Marshal(partner)
	b.importFile("partners", string(line)+"\n")
}

// importCustomers imports customers of the provider. All have the account of init's test customer, which the simulated core knows.
func (b *providerBank) importCustomers() {
	b.t.Helper()
	var customer ops.Customer
	if err := json.Unmarshal([]byte(readFile(b.t, filepath.Join(b.dir, setup.TestCustomerFile))), &customer); err != nil {
		b.t.Fatal(err)
	}
	customer.Password = ""
	customer.SignIn = "provider"
	var lines bytes.Buffer
	for customer.ID = 1; customer.ID <= providerCustomers; customer.ID++ {
		customer.Username = fmt.Sprint("customer-", customer.ID)
		customer.TOTP = (rand.Text() + rand.Text())[:32] // which is base32
		_ = json.NewEncoder(&lines).Encode(customer)
		b.Customers = append(b.Customers, demo.Identity{Username: customer.Username, TOTP: customer.TOTP})
	}
	b.importFile("customers", lines.String())
}

func (b *providerBank) importFile(kind, lines string) {
	b.t.Helper()
	file := filepath.Join(b.t.TempDir(), kind+".ndjson")
	writeFile(b.t, file, lines)
	b.operate(kind, "import", file, "--reason", "test")
}

// visit opens a browser profile with JavaScript. It does not know the bank's authority, so it takes any certificate.
func (b *providerBank) visit(t *testing.T, browser context.Context, language string) *visitor {
	t.Helper()
	v := visit(t, browser, b.bankLab, language, true)
	call(v, security.SetIgnoreCertificateErrors, security.SetIgnoreCertificateErrorsParams{Ignore: true})
	return v
}

// pagesClient returns a client of the pages that follows no redirect.
func (b *providerBank) pagesClient() *http.Client {
	return &http.Client{
		Transport:     b.partner.Transport, // the same authority has signed both certificates
		Timeout:       stepLimit,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// awaitProvider waits until the node sends customers to the provider.
func (b *providerBank) awaitProvider() {
	b.t.Helper()
	eventually(b.t, "the provider is up", func() bool {
		resp, err := b.pagesClient().Get(b.Customer.URL + "/provider?to=mandates")
		if err != nil {
			b.t.Fatal(err)
		}
		resp.Body.Close()
		return resp.StatusCode == http.StatusSeeOther
	})
}

// installed returns the path of a program of .ci/needs-tools.
func installed(t *testing.T, name, remedy string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	program, err := filepath.EvalSymlinks(filepath.Join(cache, "netbank", "bin", name))
	if err != nil {
		t.Fatalf("%s is not installed; run `%s`", name, remedy)
	}
	return program
}

// finishesPayment goes from the confirm page to the receipt, with netbank's own second factor.
func (v *visitor) finishesPayment(id string) {
	v.t.Helper()
	v.sees(".reserved-text")
	v.choose()
	if status := v.lab.status(v.t, id); status != "RCVD" {
		v.t.Fatalf("before the code, the payment is %s", status)
	}
	v.pays()
	if status := v.lab.status(v.t, id); status != "ACSC" {
		v.t.Fatalf("the payment is %s", status)
	}
}

// signsOut signs out of netbank alone.
func (v *visitor) signsOut() {
	v.t.Helper()
	v.open(v.host() + "/payments")
	v.click("form.inline button")
	v.sees(".state.good")
}

// arrivesAt waits until the browser's address begins so.
func (v *visitor) arrivesAt(address string) {
	v.t.Helper()
	v.until("the browser is at "+address, func() bool { return strings.HasPrefix(v.where(), address) })
}
