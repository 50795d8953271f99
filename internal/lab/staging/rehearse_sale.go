package staging

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"sync"
	"time"

	"netbank/bench/audit"
	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/bench/generator"
	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/cluster/verdict"
	"netbank/frontend/ops"
	"netbank/internal/lab/rehearsal"
	"netbank/session/passkeytest"
)

// The ways to pay.
const byPassword, byPasskey, byDebit = "password", "passkey", "debit"

const (
	// A test customer comes again after so many seconds. An authenticator has a new code only every 30.
	passwordRest, passkeyRest = 50, 6
	// spareCustomers absorb the bursts of each generator at a low rate.
	spareCustomers  = 5
	saleMandatesMax = 1000
	// saleConnections is for each way to pay and generator. HAProxy takes 10,000 customers' connections from one address.
	saleConnections = 4000
	// saleGrace is how long visits may go on after a step.
	saleGrace = 5 * time.Second
)

// sale is the load of a rehearsal.
type sale struct {
	*staging
	options    *Rehearse
	seconds    int // of a step
	generators int
	mix        map[string]int // percent
	customers  map[string]people.Range
	passkeys   []people.Passkey
	generate   func(context.Context, *demo.Demo, []people.Job, func(), <-chan struct{}) ([]*people.Outcome, error)
	sent       int64
	told       []audit.Told
	provider   bool // the bank has an identity provider
}

func newSale(r *Rehearse) *sale {
	s := &sale{
		options: r, seconds: int(r.Step.Seconds()), generators: max(1, len(r.Generator)), generate: generator.Local{}.Run,
		mix: map[string]int{byPassword: 100 - r.Debits - r.Passkeys, byPasskey: r.Passkeys, byDebit: r.Debits},
	}
	count := func(way string, rest int) int {
		if s.mix[way] == 0 {
			return 0
		}
		return r.Rate*s.mix[way]*rest/100 + spareCustomers*s.generators
	}
	passkeys := count(byPasskey, passkeyRest)
	s.customers = map[string]people.Range{
		byPasskey: {To: passkeys}, byPassword: {From: passkeys, To: passkeys + count(byPassword, passwordRest)}, byDebit: {To: min(count(byDebit, 1), saleMandatesMax)},
	}
	return s
}

func (s *sale) demand() stagingNeed {
	mandates := s.customers[byDebit].To
	return stagingNeed{customers: max(mandates, s.customers[byPassword].To), mandates: mandates, paymentsMax: rehearsal.PaymentsMax(s.options.Rate, s.seconds)}
}

// addPasskeys has customers add one on the bank's pages, because passkeys cannot be imported.
func (s *sale) addPasskeys(ctx context.Context) error {
	if s.passkeys = make([]people.Passkey, s.customers[byPasskey].To); len(s.passkeys) == 0 {
		return nil
	}
	say("%d customers add a passkey", len(s.passkeys))
	site, err := s.newSite()
	if err != nil {
		return err
	}
	defer site.Close()
	return inParallel(ctx, len(s.passkeys), func(i int) error {
		if i > 0 && i%customerBatch == 0 { // each signs in first, so thousands take minutes
			say("%6d of %d", i, len(s.passkeys))
		}
		customer, err := site.NewCustomer(s.bank.Customers[i])
		if err != nil {
			return err
		}
		device := &passkeytest.Authenticator{Origin: s.bank.Customer.URL}
		return s.flags.persist(func() error {
			switch err := customer.AddPasskey(device); {
			case errors.Is(err, flow.ErrSignIn) && ctx.Err() == nil: // the bank is busy
				return notYet{err}
			case errors.Is(err, flow.ErrLost):
				return fmt.Errorf("%w; passkeys need a host name in the bank's customer-url. To do without them, add --passkeys 0", err)
			case err != nil:
				return explainConnection(err, "the customer pages at "+s.bank.Customer.URL, "--customer-ca")
			}
			s.passkeys[i] = people.Passkey{Device: device, Cookie: cmp.Or(customer.Cookie("__Host-"+people.PasskeyCookie), customer.Cookie(people.PasskeyCookie))}
			return nil
		})
	})
}

// run searches for the highest rate. After an error, it returns the steps so far.
func (s *sale) run(ctx context.Context) (steps []rehearsal.Step, _ error) {
	if commands := s.options.Generator; len(commands) > 0 {
		processes, err := generator.Start(len(commands), func() *exec.Cmd {
			cmd := exec.Command("sh", "-c", "exec "+commands[0]+" generate")
			cmd.Stderr, commands = os.Stderr, commands[1:]
			return cmd
		})
		if err != nil {
			return nil, err
		}
		defer processes.Close()
		s.generate = processes.Run
	}
	fmt.Print(rehearsal.Line(rehearsal.Columns()))
	for rate := rehearsal.Next(s.options.Rate, nil); rate > 0; rate = rehearsal.Next(s.options.Rate, steps) {
		step, err := s.step(ctx, rate)
		if err != nil {
			return steps, err
		}
		fmt.Print(rehearsal.Line(step.Cells()))
		steps = append(steps, step)
	}
	return steps, nil
}

// jobs returns the load of a step. Its arrivals are known in advance, so a run never exceeds what it has announced.
func (s *sale) jobs(rate int) (jobs []people.Job, _ error) {
	habits := people.Patient()
	habits.Browser = true
	habits.WidePercent = s.options.WideScreens
	habits.SkipsThinking = true // with time to read, each step would take minutes to settle
	for way, percent := range s.mix {
		if percent == 0 {
			continue
		}
		j := people.Job{
			Name: way, Kind: people.Flow, Seed: rand.Uint64(), Curve: load.Constant(float64(rate*percent) / 100), Terms: s.terms, Habits: habits,
			Measure: time.Duration(s.seconds) * time.Second, Grace: saleGrace, Dismiss: true,
			Customers: s.customers[way], Connections: min(saleConnections*s.generators, load.ConnectionsMax),
		}
		switch way {
		case byPasskey:
			j.Passkeys = s.passkeys
		case byDebit:
			j.Kind, j.Mandates = people.Debit, s.mandates
		}
		arrivals, err := j.Arrivals()
		if err != nil {
			return nil, err
		}
		if s.sent += arrivals; s.sent > s.need.paymentsMax {
			return nil, fmt.Errorf("another step could move more than the %s that were announced", s.sum(s.need.paymentsMax))
		}
		jobs = append(jobs, j)
	}
	return jobs, nil
}

// step offers one rate to a bank that has come to rest.
func (s *sale) step(ctx context.Context, rate int) (step rehearsal.Step, _ error) {
	jobs, err := s.jobs(rate)
	if err == nil {
		err = s.drain(ctx)
	}
	if err != nil {
		return step, err
	}
	var (
		watcher sync.WaitGroup
		seen    rehearsal.Observation
	)
	watching, stop := context.WithCancel(ctx)
	outcomes, err := s.generate(ctx, s.bank, jobs, func() { watcher.Go(func() { seen = s.watch(watching, rate) }) }, nil)
	stop()
	if watcher.Wait(); err != nil {
		return step, err
	}
	for _, o := range outcomes {
		if s.told = append(s.told, o.Told...); o.Name == byPassword { // the next step begins with those who have rested longest
			all := s.bank.Customers[s.customers[byPassword].From:s.customers[byPassword].To]
			used := int(o.Load.Offered) % len(all)
			copy(all, slices.Concat(all[used:], all[:used]))
		}
	}
	step = rehearsal.NewStep(rate, s.seconds, outcomes)
	series, seriesErr := fetch[ops.Series](ctx, s.staging, "series")
	scale, scaleErr := fetch[ops.Scale](ctx, s.staging, "scale")
	step.Observe(seen, slices.DeleteFunc(series.Samples, func(second verdict.Sample) bool {
		since := int(second.At.Sub(outcomes[0].Start).Seconds())
		return since < rehearsal.WarmUp(s.seconds) || since >= s.seconds
	}), &scale)
	return step, errors.Join(seriesErr, scaleErr)
}

func (s *sale) newSite() (*flow.Site, error) {
	roots, err := s.bank.CustomerRoots()
	if err != nil {
		return nil, err
	}
	options := flow.Options{Roots: roots}
	if len(s.bank.Entrances) > 0 {
		options.ConnectTo = s.bank.Entrances[0].Customer
	}
	return flow.NewSite(s.bank, options)
}

// offersProvider reports whether the bank's sign-in page is seen to link to an identity provider.
func (s *sale) offersProvider() bool {
	site, err := s.newSite()
	if err != nil {
		return false
	}
	defer site.Close()
	return site.OffersProvider()
}
