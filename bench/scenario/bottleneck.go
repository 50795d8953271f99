package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

// browserPatience outlasts the longest wait for the check of a password.
const browserPatience = 35 * time.Second

// bottleneck is a variant of overload in which one part of the bank is scarce.
type bottleneck struct {
	what string
	// Defaults of the options.
	seconds, multiple float64
	customers         int
	core              namedCore
	page              time.Duration // for reading and typing; 0: humanPage

	stated     bool          // an operator states the core's peak
	calm       float64       // the load before the rush, as a share of the peak
	lead, from time.Duration // of calm traffic; of the rush before throughput counts. A shorter run shortens both.
	lifetimes  int           // of a payment in the rush, of which the last counts; 0: payments outlive the run

	byMandate bool           // a campaign of debits instead of customers
	passwords bool           // the product's hash on one processor, and in the end on two
	gateway   people.Gateway // for codes by message, without its URL; zero: customers have authenticators
	provider  bool           // customers sign in at an identity provider, whose capacity is rate
	rate      float64        // replaces the core's peak as the unit of the load
}

// pool returns a core whose servers make 25 payments a second each.
func pool(servers int) namedCore { return namedCore{fmt.Sprint("servers:", servers), 1, 64, .5} }

var bottlenecks = map[string]bottleneck{
	"expiry": {
		what: "a core of 50 payments a second, behind a line that outlasts its payments",
		core: namedCore{narrowCore, .7443, 64, 1}, seconds: 120, multiple: 4, customers: 16_000, page: 2 * time.Second, lifetimes: 4,
	},
	"passwords": {
		what: "the check of passwords on one processor",
		core: pool(20), seconds: 105, multiple: 10, customers: 40_000, stated: true, from: 35 * time.Second, passwords: true,
	},
	"slow-gateway": {
		what: "a message gateway that answers after 400 ms",
		core: pool(20), seconds: 90, multiple: 1, customers: 7000, stated: true, from: 45 * time.Second,
		gateway: people.Gateway{Delay: 400 * time.Millisecond}, rate: 60,
	},
	"limited-gateway": {
		what: "a message gateway that takes 20 messages a second",
		core: pool(20), seconds: 105, multiple: 3, customers: 7000, stated: true, from: 35 * time.Second,
		gateway: people.Gateway{PerSecond: 20}, rate: 20,
	},
	"seats": {
		what: "the seats of a core that takes 800 ms",
		core: namedCore{"servers:2000", .05, 0, .01}, seconds: 30, multiple: 1, customers: 1000, stated: true, byMandate: true, rate: 150,
	},
	"stated-75": {
		what: "a core of 75 payments a second, whose capacity is stated",
		core: pool(3), seconds: 90, multiple: 10, customers: 52_000, stated: true, calm: ordinary, lead: 20 * time.Second, from: 30 * time.Second,
	},
	"unstated-75": {
		what: "a core of 75 payments a second, of which the bank has only seen a tenth",
		core: pool(3), seconds: 80, multiple: 10, customers: 52_000, calm: .1, lead: 30 * time.Second, from: 35 * time.Second,
	},
	"unstated-150": {
		what: "a core of 150 payments a second, of which the bank has only seen a tenth",
		core: pool(6), seconds: 80, multiple: 10, customers: 52_000, calm: .1, lead: 30 * time.Second, from: 35 * time.Second,
	},
}

func (n *bottleneck) defaults(browsers bool) Options {
	multiple := n.multiple
	if browsers {
		multiple = browsersMultiple
	}
	return Options{
		Seconds: n.seconds, Multiples: []float64{multiple}, Customers: n.customers, CoreModel: n.core.model, CoreSpeed: n.core.speed,
		Pace: float64(n.page) / float64(humanPage), Habits: "patient", Arms: []string{report.ArmOn}, Line: true,
		RealHashes: n.passwords,
	}
}

// checkBottleneck returns an error if there is no such bottleneck, or if it would ignore an option.
func (s *Scenario) checkBottleneck(o *Options) error {
	switch _, named := bottlenecks[o.Bottleneck]; {
	case o.Bottleneck == "":
	case !named || s.Name != overloadScenario:
		return fmt.Errorf("scenario: %s has no bottleneck %q; %s has %s", s.Name, o.Bottleneck, overloadScenario,
			strings.Join(slices.Sorted(maps.Keys(bottlenecks)), ", "))
	case len(o.Multiples) > 1 || !slices.Equal(o.Arms, []string{report.ArmOn}) || o.Habits != "patient",
		o.Core != "" || o.Postgres || o.Fast || o.Slowdown || o.DebitLoad > 0:
		return fmt.Errorf("scenario: the bottleneck %s has its own bank and customers; give one multiple at most, and leave out "+
			"--admission, --front, --habits, --core, --fast, --slowdown and --debit-load", o.Bottleneck)
	}
	return nil
}

// bottleneckRun is the state of a run of overload with a bottleneck.
type bottleneckRun struct {
	*bench
	bottleneck
	peak    float64 // of the bottleneck, in payments a second
	unpaced bool    // the provider's capacity is not stated
}

// shortened returns a time of the full run, in proportion to this one if that is shorter.
func (r *bottleneckRun) shortened(d time.Duration) time.Duration {
	return time.Duration(float64(d) * min(r.Seconds/r.seconds, 1))
}

func (r *bottleneckRun) run(ctx context.Context) error {
	r.result.Asked = "The bottleneck is " + r.what + ". How much of it does the bank use, and who has to act again after being let in?"
	if r.lead, r.from = r.shortened(r.lead), r.shortened(r.from); r.Cold {
		r.lead = 0
	}
	r.Plan(r.lead + r.measure() + overloadGrace)
	r.leftOut("Customers who give up waiting in the line.", "Balance inquiries.", "Network delays and losses.")
	defer r.lower()
	if err := r.start(ctx); err != nil {
		return err
	}
	offer := r.rushOfCustomers
	if r.byMandate {
		offer = r.rushOfDebits
	}
	if err := offer(ctx); err != nil {
		return err
	}
	return r.audit(ctx, "")
}

// start finds the bottleneck's peak, and starts a bank that has served nobody.
func (r *bottleneckRun) start(ctx context.Context) (err error) {
	if r.top, err = r.modelPeak(); err != nil {
		return err
	}
	r.peak = cmp.Or(r.rate, r.top.DebitsPerSecond)
	bank := r.bankOf(report.ArmOn)
	bank.Pinned, bank.Mandates, bank.Messages = r.passwords, r.byMandate, r.gateway != people.Gateway{}
	if r.stated || r.Stated {
		bank.CoreCapacity = max(int(math.Round(r.top.DebitsPerSecond)), 1)
		r.note("The core's peak was stated to the bank as its capacity.")
	}
	if r.provider {
		bank.ProviderCapacity = int(r.rate)
		bank.ProviderStated = !r.unpaced
	}
	if r.passwords {
		bank.Balancer = r.Balancer
		bank.CustomerTLS = r.Browsers()
		if r.peak, err = r.passwordPeak(ctx, bank); err != nil {
			return err
		}
	}
	if r.Rate > 0 {
		r.Multiples = []float64{r.Rate / r.peak}
	}
	r.Do("starting a bank")
	if err := r.raise(ctx, bank); err != nil {
		return err
	}
	return errors.Join(r.target.coreVariation(ctx, r.core.variation, r.Seed), r.setCoreSpeed(ctx, r.CoreSpeed))
}

func (r *bottleneckRun) think() people.Think {
	return people.Think{SignIn: humanPage, Confirm: humanPage, Code: humanPage}.Times(r.Pace)
}

// job returns the customers of the calm traffic and of the rush.
func (r *bottleneckRun) job() people.Job {
	h := people.Patient()
	h.Think = r.think()
	h.Patience, h.IgnoresWarning, h.OwnOnceIn = browserPatience, true, r.passwords
	j := people.Job{
		Kind: people.Flow, Curve: (&rush{lead: r.lead}).curve(r.calm*r.peak, r.Multiples[0]*r.peak), WarmUp: r.lead, Measure: r.measure(),
		Grace: h.Watch + h.Patience, Habits: r.inBrowser(h), SLO: confirmObjective, Connections: customerConnections, Trace: true, Dismiss: true,
	}
	if r.gateway != (people.Gateway{}) {
		j.Gateway = r.gateway
		j.Gateway.URL = r.target.Gateway
	}
	if r.lifetimes > 0 {
		j.Lifetime = j.Measure / time.Duration(r.lifetimes)
		r.from = j.Measure - j.Lifetime
		r.note("Payments expire after %v.", j.Lifetime)
	} else if full := time.Duration(load.CrowdMax / (r.Multiples[0] * r.peak) * float64(time.Second)); full < j.Measure {
		j.Curve = append(j.Curve, load.Step{From: r.lead + full})
		r.note("Arrivals end after %.0f s, because the generator holds at most %d customers.", full.Seconds(), load.CrowdMax)
	}
	return j
}

// rushOfCustomers offers a multiple of the bottleneck's peak.
func (r *bottleneckRun) rushOfCustomers(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	to, added := r.measure(), func() error { return nil }
	if r.passwords {
		to -= r.shortened(scaledSpan)
		added = r.addWorker(ctx, to)
	}
	job := r.job()
	p, o, err := r.offer(ctx, job)
	if err != nil {
		return err
	}
	if sent := stepNamed(p, "create").Completed; float64(sent) < reaching*float64(p.Offered) {
		r.void("the shop could send only %d of %d customers to the bank, so the machine was measured; use an idle one", sent, p.Offered)
	}
	if lost := p.Reasons[load.Reason(load.ErrBalancer)]; float64(lost) > (1-reaching)*float64(p.Offered) {
		r.void("%d of %d customers got the balancer's error page, so its processor was measured; use a lower --rate", lost, p.Offered)
	}
	r.settledHeadline(p, to, job.Habits.Think.Whole())
	if r.passwords {
		r.gainHeadline(p, to)
	}
	r.customerHeadlines(p, o)
	r.busyHeadline(p)
	return added()
}

// offer runs a job, and gives its phase the figures and the timeline of a rush.
func (r *bottleneckRun) offer(ctx context.Context, job people.Job) (*report.Phase, *people.Outcome, error) {
	offered := r.Multiples[0] * r.peak
	what := fmt.Sprintf("%.0f payments per second are offered to %s", offered, r.what)
	r.Do(what)
	w := r.watching(ctx, time.Second)
	o, err := r.alone(ctx, report.Phase{
		Name: r.Bottleneck, What: what, Server: "bank", Unit: "payments", RequestsEach: requestsEach[job.Kind], OfferedPerSecond: offered,
		Arm: report.ArmOn, Multiple: r.Multiples[0], PeakPerSecond: r.peak,
	}, job)
	if w.end(ctx, r.target); err != nil {
		return nil, nil, err
	}
	settled, err := r.settlements(ctx)
	if err != nil {
		return nil, nil, err
	}
	p, t := r.result.Phase(r.Bottleneck), rush{lead: job.WarmUp, length: job.Measure}
	_, inTime := servedFrom(p, r.from)
	p.GoodputPercent, p.Admitted, p.Waiting, p.Inside = 100*inTime/r.peak, w.admitted(), int64(w.queued), int64(w.seats)
	p.Rush = t.figures(r.top, []*people.Outcome{o}, settled, w.all)
	p.Rush.SettledPercent *= r.top.DebitsPerSecond / r.peak // of the bottleneck, which need not be the core
	return p, o, nil
}
