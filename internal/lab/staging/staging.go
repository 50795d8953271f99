package staging

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/term"

	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/bench/people"
	"netbank/frontend/money"
	"netbank/frontend/ops"
	"netbank/internal/cli"
	"netbank/internal/exit"
	"netbank/internal/lab/harness"
	"netbank/internal/textfile"
)

// stagingFlags name a bank that is to be put under load.
type stagingFlags struct {
	targetFlags
	Accounts            string `help:"File with the core's test accounts, in a column named account: CSV, xlsx or JSON. Customers share them if there are few. Default: those of the simulated core." type:"path" placeholder:"FILE"`
	AllowOtherCustomers bool   `help:"Run although the bank has other customers. They may have to wait, or be refused."`
	Yes                 bool   `help:"Do not ask before moving money."`
	textfile.Flag
	operatorFlags
}

// stagingNeed is what a load needs of a bank.
type stagingNeed struct {
	customers   int
	mandates    int    // the first so many customers get one
	paymentsMax int64  // is announced, and the load must keep to it
	caveat      string // is added to the announcement
}

// staging is a bank with a partner and customers for one run. Their secrets are new for each run and only in memory, so
// nobody can use what a killed run leaves behind.
type staging struct {
	bank     *demo.Demo
	mandates []string
	terms    people.Terms

	flags       *stagingFlags
	need        stagingNeed
	target      *target
	minor       int64 // of each payment
	accounts    []string
	operators   []harness.Client
	chosen      atomic.Int32 // index of the one that is asked
	partner     *flow.Partner
	partnerID   uint32
	fingerprint string    // of the partner's certificate
	began       time.Time // by the journal's clock
	probe       string    // id of the payment that enrolPartner has created
	removed     int       // customers of this run who were removed
}

// stagingName is that of the partner, the payee and the customers, and the reason in the audit log.
const stagingName = "netbank rehearsal"

// stage checks the bank, asks the user, enrols, and calls use. Whatever happens then, it cleans up.
func (f *stagingFlags) stage(ctx context.Context, need stagingNeed, use func(*staging) error) (err error) {
	s, err := f.newStaging(need)
	if err != nil {
		return err
	}
	if folder, err := os.Open(s.folder()); err == nil {
		defer folder.Close()
		if lockedByAnother(folder) {
			return exit.Usage("another load is running against %s; wait for its end", shown(s.folder()))
		}
	}
	if err := s.checkBank(ctx); err != nil {
		return err
	}
	if err := s.choosePartner(ctx); err != nil {
		return err
	}
	defer s.partner.Close()
	if err := s.ask(ctx); err != nil {
		return err
	}
	// Ctrl-C also ends the reader of a pipe, and the next line of output must not end the clean-up. Nor must a
	// closed terminal, which may signal twice.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE, syscall.SIGHUP)
	defer func() { err = errors.Join(err, s.cleanUp(context.WithoutCancel(ctx))) }()
	if err := s.enrol(ctx); err != nil {
		return err
	}
	return use(s)
}

// lockedByAnother reports whether another run holds the file. If not, this one does, until it closes the file.
func lockedByAnother(f *os.File) bool {
	return errors.Is(syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}

// newStaging reads the flags and files.
func (f *stagingFlags) newStaging(need stagingNeed) (s *staging, err error) {
	s = &staging{flags: f, need: need}
	if s.minor, err = money.Parse(f.Amount, f.Currency); err != nil {
		return nil, exit.Usage("--amount and --currency: %w", err)
	}
	if need.paymentsMax > money.MinorMax/s.minor {
		return nil, exit.Usage("%d payments of %s are more than %s; lower --amount", need.paymentsMax, s.sum(1), money.Show(money.MinorMax, f.Currency))
	}
	if s.target, err = f.target(); err != nil {
		return nil, err
	}
	s.terms = people.Terms{Amount: money.Format(s.minor, f.Currency), Currency: f.Currency, Payee: s.target.payee, PayeeName: stagingName}
	if s.accounts, err = s.testAccounts(); err != nil {
		return nil, err
	}
	s.operators, err = s.operatorPorts()
	return s, err
}

// folder is empty for a bank that only flags describe.
func (s *staging) folder() string {
	if s.target.demo != nil {
		return s.target.demo.Path(".")
	}
	return s.flags.Dir
}

// sum returns what so many payments move.
func (s *staging) sum(payments int64) string { return money.Show(payments*s.minor, s.flags.Currency) }

// checkBank refuses a bank that may be in real use, or could not be cleaned up.
func (s *staging) checkBank(ctx context.Context) error {
	limits, err := fetch[ops.BankLimits](ctx, s, "limits")
	if err != nil {
		return err
	}
	left, err := s.findCustomers(ctx)
	if err != nil {
		return err
	}
	others := -len(left)
	for _, tier := range limits.Tiers {
		others += tier.Customers
	}
	if d := s.target.demo; d != nil {
		others -= len(d.Customers)
	} else if s.target.initialised != nil {
		if _, err := fetch[ops.CustomerState](ctx, s, "customers/"+s.target.customer.Username); err == nil {
			others--
		}
	}
	if (others > 0 || limits.Partial) && !s.flags.AllowOtherCustomers {
		return exit.Usage("the bank has other customers (%s), whom the load would hold up; use a staging installation, or add --allow-other-customers", money.Grouped(int64(others)))
	}
	rule, err := fetch[ops.Approvals](ctx, s, "approvals")
	if rule.Approval {
		return exit.Usage("a second operator would have to approve the removal of each test customer; " +
			"rehearse at a staging bank that does not require approval")
	}
	if len(left) > 0 {
		say("%d test customers of another run are still in the bank. They will be removed first.", len(left))
	}
	return err
}

// ask says what will move, and waits for a yes.
func (s *staging) ask(ctx context.Context) error {
	say("This enrols %s test customers at %s, and makes up to %s payments of %s.\nUp to %s move from the test accounts (%d) to account %s, and are not paid back.",
		money.Grouped(int64(s.need.customers)), s.operators[0].URL, money.Grouped(s.need.paymentsMax), s.sum(1), s.sum(s.need.paymentsMax), len(s.accounts), s.terms.Payee)
	if s.partnerID != stagingPartnerID {
		say("The bank takes the load of partner %d for real traffic, and may raise an alarm when it stops. "+
			"A --partner-cert that no partner has avoids that; a new demo bank brings its own.", s.partnerID)
	}
	if s.need.caveat != "" {
		say("%s", s.need.caveat)
	}
	if s.flags.Yes {
		return nil
	}
	if !term.IsTerminal(int(os.Stdin.Fd())) {
		return exit.Usage("cannot ask for confirmation, because standard input is not a terminal; add --yes")
	}
	fmt.Fprint(os.Stderr, "Go on? [y/N] ")
	typed := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(io.LimitReader(os.Stdin, 64)).ReadString('\n')
		typed <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case answer := <-typed:
		if answer == "y" || answer == "yes" {
			return nil
		}
	case <-ctx.Done():
	}
	return errors.New("not confirmed; nothing was changed")
}

func (s *staging) enrol(ctx context.Context) error {
	status, err := fetch[ops.Status](ctx, s, "status")
	if err != nil {
		return err
	}
	s.began = status.Stamp
	if _, err := s.removeCustomers(ctx); err != nil {
		return err
	}
	if err := s.enrolPartner(ctx); err != nil {
		return err
	}
	return s.enrolCustomers(ctx)
}

// cleanUp goes on after an error, because each part makes the bank safer.
func (s *staging) cleanUp(ctx context.Context) error {
	say("cleaning up")
	if err := errors.Join(s.cancelOpen(ctx), s.putPartner(ctx), s.endCustomers(ctx)); err != nil {
		return fmt.Errorf("the clean-up is incomplete; the next run completes it: %w", err)
	}
	say("removed %s test customers with their passkeys and mandates", money.Grouped(int64(s.removed)))
	return nil
}

func say(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }

// shown returns a path as short as a command in this directory can take it.
func shown(path string) string { return cli.Quoted(cli.Relative(path)) }
