package staging

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"netbank/bench/report"
	"netbank/frontend/ops"
	"netbank/internal/exit"
	"netbank/internal/lab/harness"
	"netbank/internal/lab/rehearsal"
)

// Rehearse is the command that runs a sale against a staging installation.
type Rehearse struct {
	Rate        int           `help:"Payments a second that the bank is to stand." required:"" placeholder:"N"`
	Debits      int           `help:"Percentage of the payments that are debits under a mandate." default:"50"`
	Passkeys    int           `help:"Percentage that is confirmed with a passkey. The rest takes a password and a code." default:"20"`
	WideScreens int           `help:"Percentage of the customers whose screen is wide enough for the QR code." default:"30"`
	Step        time.Duration `help:"How long each rate is offered." default:"30s"`
	Generator   []string      `help:"Shell command that runs netbank-lab, such as 'ssh load1 netbank-lab'. Repeat it for each generator that is to share the load. Default: this process makes all of it." sep:"none" placeholder:"COMMAND"`
	Out         string        `help:"Folder for the report. Default: results/rehearsal-DATE-TIME." type:"path" placeholder:"DIR"`
	stagingFlags
}

// Help is what `netbank-lab rehearse --help` says first.
func (*Rehearse) Help() string {
	return `Examples:
  netbank-lab rehearse bank --rate 100                           # with the simulated core
  netbank-lab rehearse bank --rate 2000 --accounts accounts.csv \
      --generator 'ssh load1 netbank-lab' --generator 'ssh load2 netbank-lab'

It enrols test customers, raises the rate in steps, audits the payments, and removes the customers again, also after Ctrl-C. The report names the rate reached, what bound it, and the seats, workers and balancer's processors that --rate needs.

Money moves, so it says how much and asks first. The exit code is 0 only if the rate was reached and the audit found nothing.`
}

const (
	rehearsalRateMax                   = 20_000
	rehearsalStepMin, rehearsalStepMax = 3 * time.Second, 5 * time.Minute
	rehearsalPaymentsMax               = 5_000_000 // the audit holds them in memory
	roughBelow                         = 100       // payments, of which chance makes a tenth
)

// Run rehearses, and reports.
func (r *Rehearse) Run() error {
	switch {
	case r.Rate < 1 || r.Rate > rehearsalRateMax:
		return exit.Usage("--rate is %d; it must be 1 to %d", r.Rate, rehearsalRateMax)
	case r.Debits < 0 || r.Passkeys < 0 || r.Passkeys > 100-r.Debits:
		return exit.Usage("--debits is %d and --passkeys %d; each must be 0 or more, and their sum at most 100", r.Debits, r.Passkeys)
	case r.WideScreens < 0 || r.WideScreens > 100:
		return exit.Usage("--wide-screens is %d; it must be 0 to 100", r.WideScreens)
	case r.Step < rehearsalStepMin || r.Step > rehearsalStepMax:
		return exit.Usage("--step is %v; it must be %v to %v", r.Step, rehearsalStepMin, rehearsalStepMax)
	case rehearsal.PaymentsMax(r.Rate, int(r.Step.Seconds())) > rehearsalPaymentsMax:
		return exit.Usage("steps of %v at %d a second may make more than %d payments; shorten --step", r.Step, r.Rate, rehearsalPaymentsMax)
	}
	ctx, cancel := harness.Interruptible()
	defer cancel()
	context.AfterFunc(ctx, cancel) // a second interrupt ends this process at once
	load := newSale(r)
	return r.stage(ctx, load.demand(), func(s *staging) error {
		load.staging = s
		return r.rehearse(ctx, load)
	})
}

func (r *Rehearse) rehearse(ctx context.Context, s *sale) error {
	result := rehearsal.Report{Bank: s.bank.Customer.URL, Started: time.Now(), Mix: s.mix, Generators: s.generators}
	out := cmp.Or(r.Out, filepath.Join("results", result.Started.Format("rehearsal-20060102-150405")))
	if err := os.MkdirAll(out, 0o755); err != nil {
		return exit.Usage("%w; choose another folder with --out", err)
	}
	policy, err := fetch[ops.Policy](ctx, s.staging, "policy")
	if err != nil {
		return err
	}
	if err := s.addPasskeys(ctx); err != nil {
		return err
	}
	s.provider = s.offersProvider()
	var runErr, auditErr error
	if result.Steps, runErr = s.run(ctx); ctx.Err() != nil {
		runErr = errors.New("interrupted")
	}
	say("auditing")
	var payments []ops.Payment
	if result.Audit, payments, auditErr = s.audit(context.WithoutCancel(ctx), s.told); auditErr == nil {
		result.Moved = s.sum(int64(result.Audit.Settled))
	}
	result.Diagnosis, result.Notes = rehearsal.Diagnose(r.Rate, result.Steps, &policy), s.notes(runErr, rejectionsOf(payments))
	if counted := result.Reached * (s.seconds - rehearsal.WarmUp(s.seconds)); counted > 0 && counted < roughBelow {
		result.Notes = append(result.Notes, fmt.Sprintf("The rate rests on only %d payments, so it is rough. Use a longer --step.", counted))
	}
	fmt.Print(result.Text())
	if err := result.Write(out); err != nil {
		return err
	}
	fmt.Printf("\nThe report is %s, with report.txt and report.json beside it.\n", shown(filepath.Join(out, report.HTMLName)))
	return cmp.Or(errors.Join(runErr, auditErr), result.Err())
}

// notes says what a reader must know to judge the figures.
func (s *sale) notes(runErr error, rejections map[string]int) []string {
	notes := []string{fmt.Sprintf("The mix: %d %% passwords, %d %% passkeys, %d %% debits. No text message and no webhook was sent.", s.mix[byPassword], s.mix[byPasskey], s.mix[byDebit])}
	if s.mix[byDebit] < 100 {
		notes = append(notes, fmt.Sprintf("Each customer fetched what a browser with an empty cache does, %d %% of them on a wide screen.", s.options.WideScreens))
		if !strings.HasPrefix(s.bank.Customer.URL, "https:") {
			notes = append(notes, "The customer pages have no TLS here, so its cost was not measured.")
		}
	}
	if s.provider {
		notes = append(notes, "The bank has an identity provider, which was not tested: all test customers have a password at the bank.")
	}
	if runErr != nil {
		notes = append(notes, fmt.Sprintf("The search for the limit ended early: %v.", runErr))
	}
	for _, reason := range slices.Sorted(maps.Keys(rejections)) {
		notes = append(notes, fmt.Sprintf("%d payments were rejected with `%s`.", rejections[reason], reason))
	}
	if s.ledger() == "" {
		notes = append(notes, ledgerUnseen)
	}
	if s.target.local() {
		notes = append(notes, "All nodes and the generator shared one machine, to which workers add no processor.")
	}
	return notes
}
