package setup

import (
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"netbank/cluster/kek"
	"netbank/frontend/ops"
	"netbank/internal/agent/config"
	"netbank/internal/cli"
	"netbank/internal/exit"
	"netbank/internal/pki"
)

// Names of files, as in docs/manual-setup.md.
const (
	operatorsCA  = "operators-ca"
	partnersCA   = "partners-ca"
	tokenFile    = "operator.token"
	accountsFile = "accounts.ndjson"

	haproxyFile    = HAProxyFolder + "/haproxy.cfg"
	prometheusFile = "prometheus/prometheus.yml"
	alertsFile     = "prometheus/alerts.yaml"
)

// rehearsalAccounts is the number of the simulated core's accounts for `netbank-lab rehearse`.
const rehearsalAccounts = 100

// sharedName is in every node's certificate, because nginx checks all nodes against one name (deploy/nginx).
const sharedName = "node.netbank.internal"

// How long certificates are valid. Apple's systems refuse a server's certificate of more than 825 days.
const (
	authorityYears   = 10
	certificateYears = 2
)

// The IDs of the test partner and the test customer are far above real ones, which an import of the same ID would replace.
const (
	testPartnerID    = 999_999_999
	testCustomerID   = 999_999_999_999
	testBalanceMinor = 10_000_000
)

// writer writes the files of a plan.
type writer struct {
	*folder
	plan                *plan
	operators, partners *pki.Authority
	Notes               []string // what the operator must see to
}

func (w *writer) note(format string, args ...any) {
	w.Notes = append(w.Notes, fmt.Sprintf(format, args...))
}

// Write writes the folder of a new bank, and prints what it has and the next steps. After an error nothing is left.
func Write(o *Options, out io.Writer) error {
	if (o.ForRestore || o.AfterRestore) && o.Replace == "" {
		return exit.Usage("--for-restore and --after-restore need --replace; name the coordinator with it")
	}
	_, absent := os.Stat(filepath.Join(o.Dir, BankFile))
	if o.Renew || o.Upgrade || o.Replace != "" || o.Add != "" || o.Remove != "" || len(o.Standby) > 0 && absent == nil {
		return changeHosts(o, out)
	}
	p, err := newPlan(o)
	if err != nil {
		return &exit.Error{Code: exit.CodeUsage, Err: err}
	}
	w := &writer{plan: p}
	if w.folder, err = openFolder(o.Dir); err != nil {
		return &exit.Error{Code: exit.CodeDirectory, Err: err}
	}
	// Partners have an authority of their own, so that none of them can be an operator.
	if w.operators, err = pki.NewAuthority("netbank operators "+rand.Text()[:8], authorityYears); err != nil {
		return err
	}
	if w.partners, err = pki.NewAuthority("netbank partners "+rand.Text()[:8], authorityYears); err != nil {
		return err
	}
	w.writePair("ca/"+operatorsCA, w.operators.Pair)
	w.writePair("ca/"+partnersCA, w.partners.Pair)
	w.core()
	w.nodes(w.operator())
	w.standbys()
	w.haproxy()
	w.prometheus()
	w.test()
	if !p.Local {
		w.deployScript(p.bank())
	}
	steps := w.render("README.txt", struct {
		*plan
		Shown string
	}{p, cli.Relative(o.Dir)})
	if w.write("README.txt", public, steps); w.err != nil {
		w.undo()
		return &exit.Error{Code: exit.CodeDirectory, Err: fmt.Errorf("%w; nothing was written. Choose another folder with --dir", w.err)}
	}
	_, err = out.Write(steps)
	return err
}

func (w *writer) issue(by *pki.Authority, name string, hosts ...string) pki.Pair {
	pair, err := by.Issue(name, certificateYears, hosts...)
	w.fail(err)
	return pair
}

// operator writes the first operator's credentials, and returns the token.
func (w *writer) operator() []byte {
	w.write(OperatorCA, public, w.operators.Cert)
	w.writePair(strings.TrimSuffix(OperatorCert, ".pem"), w.issue(w.operators, "first operator"))
	w.operatorEnv(w.plan.bank())
	return w.generate(operatorToken, config.EnsureToken)
}

func (w *writer) operatorEnv(bank Bank) {
	env := "# For a shell, so that netbank's commands reach this bank: . env\n"
	for _, variable := range bank.OperatorEnv(w.plan.Dir) {
		name, value, _ := strings.Cut(variable, "=")
		env += "export " + name + "=" + cli.Quoted(value) + "\n"
	}
	w.write(OperatorEnvFile, public, []byte(env))
}

// core writes the files of the simulated core, if there is one.
func (w *writer) core() {
	p := w.plan
	if p.Simulated == nil {
		return
	}
	pair := w.issue(w.operators, "simulated core", p.Core.Host)
	w.writePair(CoreFolder+"/core", pair)
	const line = `{"number":%q,"currency":"CNY","balanceMinor":%d}` + "\n"
	accounts := fmt.Appendf(nil, line, p.TestAccount, testBalanceMinor)
	for i := range rehearsalAccounts {
		accounts = fmt.Appendf(accounts, line, fmt.Sprintf("6299%015d", i+1), testBalanceMinor)
	}
	w.write(path.Join(CoreFolder, accountsFile), public, accounts)
	w.service(*p.Simulated, "netbank's simulated core, for trials", CoreArgs(p.Simulated.Home, p.Simulated.DataDir, p.Core.Listen())...)
	p.files[pinFile] = pair.Cert
}

func (w *writer) nodes(token []byte) {
	p := w.plan
	key := w.generate("ca/kek", kek.Generate)
	for _, n := range p.Nodes {
		in := func(name string) string { return path.Join(n.Folder, name) }
		w.write(in("kek"), secret, key)
		w.write(in(tokenFile), secret, token)
		w.write(in(operatorsCA+".pem"), public, w.operators.Cert)
		w.write(in(partnersCA+".pem"), public, w.partners.Cert)
		w.writePair(in("operator"), w.issue(w.operators, "netbank node", p.names(n.Host, sharedName)...))
		w.writePair(in("partner"), w.issue(w.operators, "netbank partner API", p.names(n.Host)...))
		for name, text := range p.files {
			w.write(in(name), secret, text)
		}
		w.write(in(NodeFile), public, w.render(NodeFile, struct {
			*plan
			Node node
		}{p, n}))
		args := []string{"serve", "--config", path.Join(n.Home, NodeFile)}
		if p.Local { // whose file names directories beside it, which systemd makes read-only
			args = append(args, "--data-dir", n.DataDir, "--scale-dir", "/var/lib/netbank/workers")
			if p.Archive == "" {
				args = append(args, "--archive", "/var/lib/netbank/archive")
			}
		}
		w.service(n.service, "netbank coordinator", args...)
	}
}

// service adds a unit to a folder, and the script that installs the folder's files.
func (w *writer) service(s service, description string, args ...string) {
	command := filepath.Join(programDir(), s.Program) + " " + strings.Join(args, " ")
	w.writeUnit(s, w.plan.dropIn(description, command))
	w.installScript(s)
}

// test writes a partner and a customer for test payments. Nothing imports them unless an operator asks for it.
func (w *writer) test() {
	pair := w.issue(w.partners, "test partner")
	w.writePair(strings.TrimSuffix(TestCert, ".pem"), pair)
	fingerprint, err := pki.Fingerprint(pair.Cert)
	w.fail(err)
	w.writeJSON(TestPartnerFile, public, ops.Partner{
		ID: testPartnerID, Name: "Test partner", Fingerprints: []string{fingerprint}, RedirectURIs: []string{"https://test-partner.invalid/return"}, NotificationURIs: []string{},
		OpenPaymentsMax: 100, CreatesPerSecond: 10, PollsPerSecond: 50,
	})
	w.writeJSON(TestCustomerFile, secret, ops.Customer{
		ID: testCustomerID, Username: "test-" + strings.ToLower(rand.Text()[:8]), Password: rand.Text(), TOTP: (rand.Text() + rand.Text())[:32], // which is base32
		Name: "Test customer", ReservedMessage: "A test payment", Tier: 1, Locale: "en", Accounts: []ops.Account{{Number: w.plan.TestAccount, Currency: "CNY", Label: "Test account"}},
	})
	w.writeJSON(BankFile, public, w.plan.bank())
}
