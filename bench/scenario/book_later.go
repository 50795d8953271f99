package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"netbank/bench/audit"
	"netbank/bench/flow"
	"netbank/bench/load"
	"netbank/bench/machine"
	"netbank/bench/people"
	"netbank/bench/report"
)

// Assumptions of the scenario book-later, beside those of fair-line.
const (
	bookWithin = 4 * time.Hour
	// laterStay is the mean of a lognormal time whose median is a minute.
	laterStay = 85 * time.Second
	// debitsLoad is a multiple of the core's peak, well within the debits' share.
	debitsLoad = .2
	// idleSpare is how many times its load the idle bank is told that its core can do.
	idleSpare = 10.
	// laterGrace outlasts every customer's stay.
	laterGrace = 15 * time.Minute
)

// bookLater measures what bookBy gains in a sale and in an outage.
func bookLater() *Scenario {
	return &Scenario{
		Name:          "book-later",
		Help:          "a sale of four times the core's capacity, and five minutes without a core: who pays, with and without bookBy?",
		Defaults:      Options{Seconds: 120, Customers: 12_500, CoreModel: "servers:4", CoreSeats: 64, Line: true},
		Short:         Options{Seconds: 1, Customers: 500, Pace: .01},
		optionalPeers: []string{HAProxy},
		run:           func(ctx context.Context, b *bench) error { return b.bookLater(ctx) },
	}
}

// laterArm is a load at a bank of its own. Its result has only its own phases and notes.
type laterArm struct {
	*bench
	name     string
	within   time.Duration // until the seller's bookBy; 0: it has none
	delay    time.Duration // of its load
	proxy    Proxy         // takes the place of the bank's admission control
	phases   []report.Phase
	groups   []people.Job // the first is the seller's customers
	changes  []coreChange
	mandated *mandated // its phones also take the messages about unpaid payments
	// Set by run.
	outcomes []*people.Outcome
	settled  map[string]time.Time // by payment
}

// laterCase is one load, with and without bookBy.
type laterCase struct {
	name          string
	with, without *laterArm
}

func (b *bench) bookLater(ctx context.Context) (err error) {
	b.result.Asked = "With bookBy, the bank takes a confirmation now and books it when the core has room. Who pays in a sale and in an outage of the core, " +
		"how long do they stay at the bank, and do other partners notice?"
	if b.rig.Generators().Number() > 1 {
		return errors.New("its banks cannot share further generators; leave out --generators")
	}
	b.CoreSpeed = fairCoreSpeed
	if b.top, err = b.modelPeak(); err != nil {
		return err
	}
	// Nobody may come twice, because a second visit would be from a known device.
	if need := int((saleLoad+smallLoad)*customerRoom*b.top.DebitsPerSecond*b.Seconds) + 300; b.Customers < need {
		return fmt.Errorf("%d customers are too few for a sale of %v; use --customers %d", b.Customers, b.measure(), need)
	}
	b.Plan(5*b.measure() + time.Minute)
	idle := b.newArm("idle", 0)
	idle.CoreSpeed = healed
	idle.top.DebitsPerSecond *= idleSpare
	sale := b.newCase("sale")
	refusing := b.newCase("refusing-core")
	silent := b.newCase("silent-core")
	arms := []*laterArm{idle, sale.with, sale.without, refusing.with, refusing.without, silent.with, silent.without}
	var proxied *laterArm
	if slices.Contains(b.Peers, HAProxy) {
		proxied = b.newArm("sale-haproxy", 0)
		proxied.proxy = Proxy{Peer: HAProxy, MaxConn: b.top.Knee, Queues: true}
		arms = append(arms, proxied)
	}
	for _, a := range arms {
		b.Do(a.name + ": starting a bank")
		defer a.lower()
		if err := a.start(ctx); err != nil {
			return fmt.Errorf("%s: %w", a.name, err)
		}
		defer a.mandated.close()
	}
	// The same seed gives the sale's customers, with their times for typing. The p95 of others would differ by seconds.
	idle.addCustomers("The sale's customers over four times as long, at a core that answers at once", 1/idleSpare, saleLoad*b.measure())
	sale.with.addSale()
	sale.without.addSale()
	sale.without.delay = 5 * b.measure() / 4 // two sales at once could fill two processors
	if proxied != nil {
		proxied.addSale()
		proxied.delay = 3 * b.measure()
	}
	refusing.addOutage("refuses connections", coreRefuses)
	silent.addOutage("is silent", coreSilent)
	if err := b.runArms(ctx, arms); err != nil {
		return err
	}
	b.judgeSale(sale, idle)
	b.compareBanks(sale, proxied)
	b.judgeOutage(refusing)
	b.judgeOutage(silent)
	b.note("It is an assumption that half of the customers leave a line within %v. Their times are lognormal, so the others leave later.", b.paced(time.Minute))
	b.note("Customers leave at the page that says \"Confirmed, not paid yet\". The phases count them as completed, but the answer counts a payment " +
		"only if it has settled when the backlog is empty. Nobody comes back to try again.")
	b.note("Each bank has one node, an archive, book-later: %gh, and a simulated core whose peak of %.0f payments a second is stated. "+
		"The idle bank's core answers at once.", bookWithin.Hours(), b.top.DebitsPerSecond)
	b.leftOut("Several nodes.", "Declined payments.", "Customers who cancel, or who refuse a later booking.", "Network delays and losses.")
	return nil
}

func (b *bench) paced(d time.Duration) time.Duration { return time.Duration(b.Pace * float64(d)) }

func (b *bench) newCase(name string) laterCase {
	return laterCase{name: name, with: b.newArm(name+"-with-bookBy", bookWithin), without: b.newArm(name+"-without", 0)}
}

func (b *bench) newArm(name string, within time.Duration) *laterArm {
	own := &bench{Options: b.Options, Progress: silent{}, rig: b.rig, top: b.top, result: new(report.Result)}
	return &laterArm{bench: own, name: name, within: within}
}

// start starts the arm's bank. If it succeeds, the caller must close a.mandated.
func (a *laterArm) start(ctx context.Context) (err error) {
	capacity := max(int(math.Round(a.top.DebitsPerSecond)), 1)
	bank := Bank{PasswordHash: "cheap", CoreCapacity: capacity, OtherPartner: true, Mandates: true, BookLater: bookWithin, Beside: true}
	bank.Proxy = a.proxy
	bank.AdmissionOff = a.proxy.Peer != ""
	if err := a.raise(ctx, bank); err != nil {
		return err
	}
	if err := errors.Join(a.target.coreVariation(ctx, fairCoreVariation, a.Seed), a.setCoreSpeed(ctx, a.CoreSpeed)); err != nil {
		return err
	}
	a.customer = rushMandates // those before have used a code
	a.mandated, err = a.mandates(ctx, rushMandates)
	return err
}

// add adds a group that comes at a multiple of the core's peak. The caller may change its job until the next call.
func (a *laterArm) add(suffix, what, kind string, multiple float64, during time.Duration) *people.Job {
	rate := multiple * a.top.DebitsPerSecond
	a.phases = append(a.phases, report.Phase{
		Name: a.name + suffix, What: what, Server: "bank", Unit: "payments", RequestsEach: requestsEach[kind], OfferedPerSecond: rate, TLS: kind == people.Debit,
	})
	job := people.Job{Kind: kind, Curve: load.Constant(rate), Measure: during, Grace: laterGrace, Connections: a.Connections}
	if kind == people.Flow {
		job.Habits = a.customers(people.Patient())
		job.Habits.Queues = a.paced(laterStay)
		job.Habits.Spins = a.proxy.Queues
		job.Connections = customerConnections
		job.Trace = true
	}
	a.groups = append(a.groups, job)
	return &a.groups[len(a.groups)-1]
}

func (a *laterArm) addCustomers(what string, multiple float64, during time.Duration) {
	a.add("", what, people.Flow, multiple, during).BookWithin = a.within
}

func (a *laterArm) addSale() {
	a.addCustomers(fmt.Sprintf("A sale of four times the core's capacity for %g s", a.Seconds), saleLoad, a.measure())
	small := a.add("-small-partner", "Another partner's customers, without bookBy, whose payments expire after two minutes", people.Flow, smallLoad, a.measure())
	small.Partner = a.target.OtherPartner
	small.Lifetime = smallLifetime
	a.add("-debits", "Debits under mandates, each sent once", people.Debit, debitsLoad, a.measure()).Mandates = a.mandated.ids
}

// addOutage adds customers who come before, during and after an outage. It lasts two and a half times as long as the sale.
func (c laterCase) addOutage(what, outage string) {
	for _, a := range []*laterArm{c.with, c.without} {
		from := a.measure() / 4
		to := from + 5*a.measure()/2
		a.addCustomers(fmt.Sprintf("The core %s from second %g to %g", what, from.Seconds(), to.Seconds()), ordinary, to+a.measure()/2)
		a.changes = []coreChange{{at: from, speed: a.CoreSpeed, outage: outage}, {at: to, speed: a.CoreSpeed}}
	}
}

// runArms runs all arms at the same time, and adds their results to the run's.
func (b *bench) runArms(ctx context.Context, arms []*laterArm) error {
	b.Do("the loads, until the backlogs are empty")
	b.target = &Target{Processes: make(map[string]int)}
	for _, a := range arms {
		for _, pid := range a.target.Processes {
			b.target.Processes[fmt.Sprint(pid)] = pid
		}
	}
	before := b.used()
	running, ctx := errgroup.WithContext(ctx)
	for _, a := range arms {
		running.Go(func() error { return a.run(ctx) })
	}
	paused := pause(ctx, b.measure())
	busy := 100 * (machine.Busy() - before.busy).Seconds() / time.Since(before.at).Seconds() / float64(runtime.NumCPU())
	if err := cmp.Or(running.Wait(), paused); err != nil {
		return err
	}
	others := b.used().othersShare(before)
	for _, a := range arms {
		for _, p := range a.result.Phases {
			p.OthersShare = others // the other arms belong to the run
			b.result.Phases = append(b.result.Phases, p)
		}
		b.result.Audits = append(b.result.Audits, a.result.Audits...)
		b.result.Notes = append(b.result.Notes, a.result.Notes...)
		b.result.Void = append(b.result.Void, a.result.Void...)
		for _, failure := range a.result.Failures {
			b.fail("%s: %s", a.name, failure)
		}
	}
	b.tell(report.Headline{
		Name: "processors busy", Value: min(busy, 100), Unit: "% of the machine",
		Text: fmt.Sprintf("During the sale with bookBy, by all processes. The %d banks run at the same time, each with its own core, and share one generator.", len(arms)),
	})
	return nil
}

// run sends all groups, waits until the backlog is empty, and audits the bank.
func (a *laterArm) run(ctx context.Context) (err error) {
	if err := pause(ctx, a.delay); err != nil {
		return err
	}
	changed := a.changing(ctx, a.changes)
	a.outcomes, err = a.together(ctx, a.phases, a.groups)
	if err := errors.Join(err, changed()); err != nil {
		return err
	}
	_ = a.auditor.Drain(ctx, false, auditPatience) // the audit reports what is left
	a.settled = make(map[string]time.Time)
	if err := a.auditor.SettledPayments(ctx, func(payment string, at time.Time, _ bool) { a.settled[payment] = at }); err != nil {
		return err
	}
	if err := a.askForUnpaid(); err != nil {
		return err
	}
	return a.audit(ctx, a.name)
}

// askForUnpaid requests the status of confirmed payments that have not settled. The audit demands that the seller can learn of them.
func (a *laterArm) askForUnpaid() error {
	seller, err := flow.NewPartner(a.target.Demo, flow.Options{})
	if err != nil {
		return err
	}
	defer seller.Close()
	for _, c := range a.outcomes[0].Confirmations {
		if _, paid := a.settled[c.Payment]; paid {
			continue
		}
		s, err := seller.Status(c.Payment)
		if err != nil {
			return err
		}
		a.told = append(a.told, audit.Told{Payment: c.Payment, Source: audit.ByAPI, Status: s.Status, Version: s.Version})
	}
	return nil
}
