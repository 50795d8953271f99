//go:build !race && system && strict

package system

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/bench/ports"
	"netbank/frontend/ops"
	"netbank/internal/lab/harness"
	"netbank/internal/setup"
	"netbank/session"
	"netbank/tests/programs"
)

// This is a measurement for an idle machine. It takes twice NETBANK_SALE_SECONDS, and a minute.
func TestSteering_AtABankMadeByInit(t *testing.T) {
	seconds := times(t, "NETBANK_SALE_SECONDS", 0)
	if seconds == 0 {
		t.Skip("set NETBANK_SALE_SECONDS=120 to measure")
	}
	sale := twofoldSale{lasts: time.Duration(seconds) * time.Second, lifetime: time.Minute, mandateEvery: 7}
	var steered, unsteered *saleCounts
	t.Run("steered", func(t *testing.T) { steered = platformAtInitBank(t).hold(sale, true) })
	t.Run("unsteered", func(t *testing.T) { unsteered = platformAtInitBank(t).hold(sale, false) })
	if steered != nil && unsteered != nil {
		judgeSteering(t, steered, unsteered)
	}
}

// platformAtInitBank runs the node of `netbank init` with its settings unchanged, and its core with the model of the sale.
func platformAtInitBank(t *testing.T) *platform {
	dir := filepath.Join(t.TempDir(), "bank")
	in := func(names ...string) string { return filepath.Join(dir, filepath.Join(names...)) }
	env := os.Environ()
	netbank := func(args ...string) {
		t.Helper()
		cmd := exec.Command(programs.Bank, args...)
		cmd.Env = env
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("netbank %v: %v\n%s", args, err, out)
		}
	}
	netbank("init", "--dir", dir, "--nodes=1", fmt.Sprint("--core-capacity=", saleCapacity), fmt.Sprint("--first-port=", ports.ForTest(t, 33).First))
	bank, err := setup.Load(dir)
	must(t, err)
	env = append(env, bank.OperatorEnv(dir)...)

	admin := ports.ForTest(t, 1).Addrs[0]
	core := slices.Concat(setup.CoreArgs(in(setup.CoreFolder), in(setup.CoreFolder, "data"), bank.SimulatedCore), []string{"--admin=" + admin, "--model=" + saleCoreModel})
	programs.Start(t, harness.Command{Program: programs.Lab, Args: core})
	programs.Start(t, harness.Command{Program: programs.Bank, Args: []string{"serve", "--config", in(bank.Nodes[0].Folder, setup.NodeFile)}})
	if out, err := exec.Command(programs.Lab, "pay", dir, "--enroll").CombinedOutput(); err != nil { // it waits for the bank
		t.Fatalf("the first payment: %v\n%s", err, out)
	}
	_, err = harness.Client{URL: "http://" + admin}.Send(t.Context(), http.MethodPut, "/faults", "", strings.NewReader(saleCoreFault))
	must(t, err)

	load := func(kind, text string) {
		t.Helper()
		must(t, os.WriteFile(in(kind), []byte(text), 0o600))
		netbank(kind, "import", in(kind), "--reason=sale")
	}
	var partner ops.Partner
	must(t, json.Unmarshal([]byte(read(t, in(setup.TestPartnerFile))), &partner))
	partner.OpenPaymentsMax = 100_000
	partner.CreatesPerSecond = 1000
	partner.PollsPerSecond = 10_000
	partner.DebitMax = []ops.Amount{{Currency: "CNY", Amount: "1.00"}}
	record, err := json.Marshal(partner)
	must(t, err)
	load("partners", string(record))
	p := &platform{t: t}
	var records, table string
	records, p.customers = copiesOfCustomer(t, read(t, in(setup.TestCustomerFile)))
	load("customers", records)
	table, p.mandates = saleMandates(partner.ID, p.customers)
	load("mandates", table)

	d := &demo.Demo{Customer: demo.Customer{URL: bank.CustomerURL}, Partner: demo.Partner{
		URL: bank.PartnerURL, RedirectURI: partner.RedirectURIs[0], CA: in(setup.OperatorCA), Cert: in(setup.TestCert), Key: in(setup.TestKey),
	}}
	options := flow.Options{Timeout: callWait, Roots: x509.NewCertPool()}
	options.Roots.AppendCertsFromPEM([]byte(read(t, d.Partner.CA)))
	p.partner, err = flow.NewPartner(d, options)
	must(t, err)
	t.Cleanup(p.partner.Close)
	p.site, err = flow.NewSite(d, options)
	must(t, err)
	t.Cleanup(p.site.Close)
	return p
}

// copiesOfCustomer returns the records of a sale's customers, who share one customer's account and password.
func copiesOfCustomer(t *testing.T, record string) (records string, all []demo.Identity) {
	var c ops.Customer
	must(t, json.Unmarshal([]byte(record), &c))
	password := c.Password
	hash, err := session.HashPassword(password, session.Standard)
	must(t, err)
	c.Password = ""
	c.PasswordHash = hash
	var lines bytes.Buffer
	for c.ID = 1; c.ID <= saleCustomers; c.ID++ {
		c.Username = fmt.Sprint("customer-", c.ID)
		c.TOTP = (rand.Text() + rand.Text())[:32] // which is base32
		must(t, json.NewEncoder(&lines).Encode(c))
		all = append(all, demo.Identity{Username: c.Username, Password: password, TOTP: c.TOTP, Accounts: []string{c.Accounts[0].Number}})
	}
	return lines.String(), all
}
