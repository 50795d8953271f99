package staging

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"netbank/frontend/ops"
	"netbank/internal/exit"
	"netbank/internal/lab"
	"netbank/internal/lab/harness"
)

// Drive is the command that runs an outside load tool against a bank, with the test customers of a rehearsal.
type Drive struct {
	stagingFlags
	Script    []string `arg:"" optional:"" help:"After --: a script of bench/external, or your own, and its arguments."`
	Customers int      `help:"Test customers, each with a mandate. Flows need 30 for each payment a second, because a one-time code is valid once." default:"600"`
	Payments  int64    `help:"The most payments that the script may make." default:"10000"`
}

// Help is what `netbank-lab drive --help` says first.
func (*Drive) Help() string {
	return `Examples:
  netbank-lab drive bank -- bench/external/k6.sh k6-flow.js -e RATE=20
  netbank-lab drive bank --payments 60000 -- bench/external/vegeta-debit.sh -rate=1000 -duration=50s | vegeta report

It asks, enrols test customers, runs the script, audits, and cleans up, also after Ctrl-C. The script's first argument is a temporary folder that describes the bank. Only the script writes to standard output. For a bank without a folder, write "" in its place. With a real core, real money moves. The exit code is 0 only if the script succeeds and the audit finds nothing.`
}

const (
	driveName = "drive.json"
	// scriptGrace is the time in which an interrupted tool may print its report.
	scriptGrace = 15 * time.Second
)

// driveFile is what a script needs besides demo.json. The first three fields are those of a create in the partner API.
type driveFile struct {
	InstructedAmount ops.Amount `json:"instructedAmount"`
	CreditorAccount  struct {
		Other string `json:"other"`
	} `json:"creditorAccount"`
	CreditorName string            `json:"creditorName"`
	PaymentsMax  int64             `json:"paymentsMax"`
	Mandates     []string          `json:"mandates"`
	CustomerAddr string            `json:"customerAddr"` // where to connect for the pages
	ConnectTo    map[string]string `json:"connectTo"`    // from a URL's host:port to the entrance's IP:port, where they differ
}

// Run runs the script between the enrolment and the audit.
func (d *Drive) Run() error {
	switch {
	case len(d.Script) == 0:
		return exit.Usage("the folder or the script is missing; write `drive FOLDER -- SCRIPT`")
	case d.Customers < 1 || d.Customers > lab.CustomersMax:
		return exit.Usage("--customers is %d; give 1 to %d", d.Customers, lab.CustomersMax)
	case d.Payments < 1:
		return exit.Usage("--payments is %d; give at least 1", d.Payments)
	}
	if _, err := exec.LookPath(d.Script[0]); err != nil {
		return exit.Usage("%w; write `drive FOLDER -- SCRIPT`", err)
	}
	// A closed terminal does not stop the script by itself, because that has a process group of its own.
	ctx, cancel := harness.Interruptible()
	defer cancel()
	need := stagingNeed{
		customers: d.Customers, mandates: d.Customers, paymentsMax: d.Payments,
		caveat: "The scripts of bench/external keep to this amount. Another script can move more, unless it reads paymentsMax in " + driveName + ".",
	}
	return d.stage(ctx, need, func(s *staging) error {
		scriptErr := d.runScript(ctx, s)
		report, err := s.audit(context.WithoutCancel(ctx), nil) // a script that failed may have moved money too
		if err == nil {
			say("%v", report)
			if s.ledger() == "" {
				say(ledgerUnseen)
			}
			if !report.OK() {
				err = errors.New("the audit has findings")
			}
		}
		return errors.Join(scriptErr, err)
	})
}

// runScript leaves neither a process of the script nor the secrets that it was given.
func (d *Drive) runScript(ctx context.Context, s *staging) error {
	dir, err := os.MkdirTemp("", "netbank-drive-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := writeScriptFolder(dir, s); err != nil {
		return err
	}
	script := exec.CommandContext(ctx, d.Script[0], append([]string{dir}, d.Script[1:]...)...)
	script.Stdout, script.Stderr, script.WaitDelay = os.Stdout, os.Stderr, scriptGrace
	script.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a shell does not pass signals on to the tool
	script.Cancel = func() error { return syscall.Kill(-script.Process.Pid, syscall.SIGINT) }
	if err := script.Start(); err != nil {
		return err
	}
	err = script.Wait()
	_ = syscall.Kill(-script.Process.Pid, syscall.SIGKILL) // the group is usually empty
	if err != nil {
		return fmt.Errorf("%s: %w", d.Script[0], cmp.Or(context.Cause(ctx), err))
	}
	return nil
}

// writeScriptFolder writes demo.json, the PEM files that it names, and drive.json.
func writeScriptFolder(dir string, s *staging) (err error) {
	f := driveFile{
		InstructedAmount: ops.Amount{Currency: s.terms.Currency, Amount: s.terms.Amount}, CreditorName: s.terms.PayeeName,
		PaymentsMax: s.need.paymentsMax, Mandates: s.mandates, ConnectTo: map[string]string{},
	}
	f.CreditorAccount.Other = s.terms.Payee
	var customers, partners string
	if all := s.bank.Entrances; len(all) > 0 { // wrk and k6 take only one
		customers, partners = all[0].Customer, all[0].Partner
	}
	if f.CustomerAddr, err = f.route(s.bank.Customer.URL, customers); err != nil {
		return err
	}
	if _, err := f.route(s.bank.Partner.URL, partners); err != nil {
		return err
	}
	text, err := json.Marshal(f)
	err = cmp.Or(err, os.WriteFile(filepath.Join(dir, driveName), text, 0o600))
	for name, pem := range s.bank.Files {
		path := filepath.Join(dir, name)
		err = cmp.Or(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(pem), 0o600))
	}
	return cmp.Or(err, s.bank.Write(dir))
}

// route returns the host:port to connect to for a URL, and adds it to ConnectTo unless it is the URL's own. entrance may be empty.
func (f *driveFile) route(address, entrance string) (string, error) {
	u, err := url.Parse(address)
	if err != nil {
		return "", err
	}
	named := net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme]))
	if entrance == "" || entrance == named {
		return named, nil
	}
	numeric, err := net.ResolveTCPAddr("tcp", entrance) // k6 takes no name here
	if err != nil {
		return "", err
	}
	f.ConnectTo[named] = numeric.String()
	return f.ConnectTo[named], nil
}
