package staging

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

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

// scriptGrace is the time in which an interrupted tool may print its report.
const scriptGrace = 15 * time.Second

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
