package staging

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/frontend/ops"
	"netbank/internal/cli"
	"netbank/internal/exit"
	"netbank/internal/lab"
	"netbank/internal/setup"
	"netbank/internal/textfile"
)

const (
	// exitNotNow is netbank's exit code for a node that is not ready.
	exitNotNow     = 75
	dialLimit      = 2 * time.Second
	recordBytesMax = 64 << 10 // of a test customer's or a test partner's file
)

// targetFlags name a bank, and what is paid there.
type targetFlags struct {
	Dir          string        `arg:"" optional:"" help:"Folder that 'netbank init' has written, or the data directory of a demo bank. Default: the running demo bank, unless --partner-url is given." type:"path"`
	Amount       string        `help:"Amount of a payment." default:"0.01"`
	Currency     string        `help:"Its currency." default:"CNY"`
	PayeeAccount string        `help:"Account to which the money goes. Default: the folder's test payee."`
	Wait         time.Duration `help:"How long to wait for a bank that is starting or busy." default:"1m"`

	PartnerURL  string `name:"partner-url" help:"URL of the partner API, such as https://api.bank.example:8443." group:"Any other bank:"`
	PartnerCA   string `name:"partner-ca" help:"Authority that signs the certificate of the partner API (PEM file)." type:"path" group:"Any other bank:"`
	PartnerCert string `help:"Client certificate of a partner that the bank knows (PEM file)." type:"path" group:"Any other bank:"`
	PartnerKey  string `help:"Private key of --partner-cert (PEM file)." type:"path" group:"Any other bank:"`
	RedirectURI string `name:"redirect-uri" help:"One of that partner's redirectURIs. It is not opened." group:"Any other bank:"`
	CustomerCA  string `name:"customer-ca" help:"Authority that signs the certificate of the customer pages (PEM file), if it is neither --partner-ca nor one that this machine trusts." type:"path" group:"Any other bank:"`
}

// target is the bank at which a test payment is made, and who makes it.
type target struct {
	partner     demo.Partner
	customer    *demo.Identity // nil: a person pays in a browser
	payee       string
	initialised *setup.Bank // nil: the bank is not from a folder of init
	demo        *demo.Demo  // nil: it is no demo bank
}

func (p *targetFlags) isDemo() bool {
	_, noDemo := os.Stat(filepath.Join(p.Dir, demo.Name))
	return p.Dir == "" && p.PartnerURL == "" || p.Dir != "" && noDemo == nil
}

// target reads the folder, if there is one. The flags win over it.
func (p *targetFlags) target() (t *target, err error) {
	switch {
	case p.isDemo():
		t, err = p.demoTarget()
	case p.Dir != "":
		t, err = p.initTarget()
	default:
		t = new(target)
	}
	if err != nil {
		return nil, err
	}
	for _, f := range []struct {
		flag, given string
		value       *string
	}{
		{"--partner-url", p.PartnerURL, &t.partner.URL},
		{"--partner-ca", p.PartnerCA, &t.partner.CA},
		{"--partner-cert", p.PartnerCert, &t.partner.Cert},
		{"--partner-key", p.PartnerKey, &t.partner.Key},
		{"--redirect-uri", p.RedirectURI, &t.partner.RedirectURI},
		{"--payee-account", p.PayeeAccount, &t.payee},
	} {
		if *f.value = cmp.Or(f.given, *f.value); *f.value == "" {
			return nil, exit.Usage("%s is missing; without a folder, give --partner-url, --partner-ca, --partner-cert, --partner-key, "+
				"--redirect-uri and --payee-account", f.flag)
		}
	}
	if p.PartnerURL != "" && t.initialised != nil {
		t.initialised.Entrances = nil
	}
	return t, nil
}

// payer returns the target with the customer whom the flags name.
func (p *Pay) payer() (*target, error) {
	if p.Enroll && (p.isDemo() || p.Dir == "") {
		return nil, exit.Usage("--enroll imports the test partner and customer of `netbank init`; name the folder that it has written, or leave out the flag")
	}
	t, err := p.target()
	if err != nil {
		return nil, err
	}
	if p.Link {
		t.customer = nil
	} else if p.Customer != "" {
		t.customer, err = readCustomer(p.Customer)
	}
	return t, err
}

// demoTarget waits for the demo bank, whose shop is the last part to start.
func (p *targetFlags) demoTarget() (*target, error) {
	var d *demo.Demo
	err := p.persist(func() (err error) {
		if d, err = lab.LoadRunning(p.Dir); err != nil {
			return notYet{fmt.Errorf("no demo bank is running here; start one with `%s dev`, or name the folder of a bank", cli.Program("netbank-lab"))}
		}
		if !listens(strings.TrimPrefix(d.Shop.URL, "http://")) {
			return notYet{errors.New("the demo bank has not started yet")}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	partner := demo.Partner{URL: d.Partner.URL, CA: d.Path(d.Partner.CA), Cert: d.Path(d.Partner.Cert), Key: d.Path(d.Partner.Key), RedirectURI: d.Partner.RedirectURI}
	return &target{partner: partner, customer: &d.Customers[len(d.Customers)-1], payee: lab.DemoPayee, demo: d}, nil
}

func (p *targetFlags) initTarget() (*target, error) {
	bank, err := setup.Load(p.Dir)
	if err != nil {
		return nil, exit.Usage("%w", err)
	}
	bank.Entrances = bank.PublicEntrances()
	in := func(name string) string { return filepath.Join(p.Dir, name) }
	var partner ops.Partner
	if err := readRecord(in(setup.TestPartnerFile), &partner); err != nil {
		return nil, err
	}
	t := &target{partner: demo.Partner{URL: bank.PartnerURL, CA: in(setup.OperatorCA), Cert: in(setup.TestCert), Key: in(setup.TestKey)}, payee: bank.Payee, initialised: bank}
	if len(partner.RedirectURIs) > 0 {
		t.partner.RedirectURI = partner.RedirectURIs[0]
	}
	t.customer, err = readCustomer(in(setup.TestCustomerFile))
	return t, err
}

// readRecord reads the first JSON value of a file.
func readRecord[T any](path string, into *T) error {
	f, err := os.Open(path)
	if err != nil {
		return exit.Usage("%w", err)
	}
	defer f.Close()
	if err := json.NewDecoder(textfile.NewReader(io.LimitReader(f, recordBytesMax), textfile.Encoding{})).Decode(into); err != nil {
		return exit.Usage("%s does not begin with a JSON object of the expected form: %w", path, err)
	}
	return nil
}

// readCustomer reads a line of an import of customers.
func readCustomer(path string) (*demo.Identity, error) {
	var c struct{ Username, Password, TOTP string }
	if err := readRecord(path, &c); err != nil {
		return nil, err
	}
	if _, err := flow.NewAuthenticator(c.TOTP); err != nil || c.Username == "" || c.Password == "" {
		return nil, exit.Usage(`%s must have "username", "password" and "totp", the authenticator's seed in base32; `+
			`for a customer with another second factor, use --link`, path)
	}
	return &demo.Identity{Username: c.Username, Password: c.Password, TOTP: c.TOTP}, nil
}

// entrance returns the first of the bank's entrances that listens, or else the first. It is empty if the URLs say where
// to connect.
func (t *target) entrance() setup.Entrance {
	if t.initialised == nil || len(t.initialised.Entrances) == 0 {
		return setup.Entrance{}
	}
	for _, e := range t.initialised.Entrances {
		if listens(e.Partner) {
			return e
		}
	}
	return t.initialised.Entrances[0]
}

// local reports whether the whole bank runs on this machine.
func (t *target) local() bool { return t.demo != nil || t.initialised != nil && t.initialised.Local }

func listens(addr string) bool {
	c, err := net.DialTimeout("tcp", addr, dialLimit)
	if err == nil {
		c.Close()
	}
	return err == nil
}

// enroll imports the test customer and the test partner, as an operator would. The customer is first, so that a node
// that knows the partner knows both.
func (p *Pay) enroll(t *target) error {
	customers, partners := filepath.Join(p.Dir, setup.TestCustomerFile), filepath.Join(p.Dir, setup.TestPartnerFile)
	who, err := readCustomer(customers)
	if err != nil {
		return err
	}
	for _, words := range [][]string{{"customers", "import", customers}, {"partners", "import", partners}} {
		err := p.persist(func() error {
			_, err := lab.OperateWith(context.Background(), t.initialised.OperatorEnv(p.Dir), append(words, "--reason", "test payment")...)
			if ended := new(exec.ExitError); errors.As(err, &ended) && (ended.ExitCode() == exit.CodeAddress || ended.ExitCode() == exitNotNow) {
				return notYet{err}
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	fmt.Printf("imported the test partner and the test customer %s. Whoever can read %s can pay from the test account, until you run:\n  . %s && %s customers block %[1]s --reason \"test is over\" --yes\n",
		who.Username, shown(customers), shown(filepath.Join(p.Dir, setup.OperatorEnvFile)), cli.Program("netbank"))
	return nil
}
