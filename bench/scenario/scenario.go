package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"netbank/bench/demo"
	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

// Scenario is one benchmark of netbank.
type Scenario struct {
	Name string
	Help string // one line
	// Defaults replace options that are zero. For a quick run, Short takes precedence over them.
	Defaults, Short Options
	// cluster means that the scenario needs a bank with several nodes. Others need one node.
	cluster bool
	// anyNodes means that it takes either.
	anyNodes bool
	// optionalPeers are measured only if Options.Peers names them.
	optionalPeers []string
	run           func(ctx context.Context, b *bench) error
}

// Scenarios returns all scenarios in the recommended reading order.
func Scenarios() []*Scenario {
	return []*Scenario{
		singleScenario(), oneTouch(), throughputExpress(), wholeDay(), overload(), singlesDay2010(), fairLine(), bookLater(), identityProvider(),
		failover(), rolling(), scaleOut(),
	}
}

// Find returns the scenario with a name.
func Find(name string) (*Scenario, error) {
	var names []string
	for _, s := range append(Scenarios(), PeerScenarios()...) {
		if s.Name == name {
			return s, nil
		}
		names = append(names, s.Name)
	}
	return nil, fmt.Errorf("scenario: there is no scenario %q; there are %s", name, strings.Join(names, ", "))
}

// Bank describes the bank that a scenario needs.
type Bank struct {
	AdmissionOff bool
	PasswordHash string // standard or cheap
	CoreModel    string // see netbank-lab core --model
	CoreSeats    int    // 0: they follow from CoreCapacity
	CoreFixed    bool
	Line         bool // new customers wait in a line if more come than can be served
	// RecommendedWebhooks is as in Options.
	RecommendedWebhooks bool
	CoreSync            bool
	Customers           int
	// Nodes is the number of coordinators. Workers is the number of nodes without a journal. With at most 1 and 0, the
	// bank is one process.
	Nodes, Workers int
	// Wished means that an operator's command starts the workers later, and none starts with the bank.
	Wished        bool
	WorkersFirst  bool     // customers go to coordinators only while no worker is ready
	WorkerSignIns float64  // passwords that a worker can check per second; 0: no limit but the machine's
	Balancer      string   // in front of a cluster's nodes: own or haproxy
	Front         []string // command of a process between customers and a bank of one process; empty: none
	Passkeys      bool     // customers reach the bank under a host name, which passkeys need; provide Target.Gateway
	Mandates      bool     // provide Target.Gateway
	Messages      bool     // every payment needs a code by message; provide Target.Gateway
	CustomerTLS   bool     // the customer pages have TLS
	Pinned        bool     // a cluster whose one coordinator has a processor to itself; an added worker runs on another
	Hello         bool     // provide Target.Hello and Target.HelloTLS even for a bank with several nodes
	Tiers         bool     // a fifth of the customers have the professional edition; otherwise all have the mass edition
	OtherPartner  bool     // provide Target.OtherPartner, at a bank of one process
	IdlePartners  int      // registered partners that never call, at a bank of one process
	Proxy         Proxy    // instead of Front
	HistoryRows   int      // the core is PostgreSQL, and reads so many rows for each debit; 0: it is simulated
	// NodePercents makes a cluster of one coordinator and standby workers, and gives each this percentage of a processor.
	NodePercents []int
	Nginx        string // as in Options, with NodePercents
	CoreCapacity int    // payments a second, as an operator states them; 0: not stated
	// ProviderCapacity, in sign-ins a second, gives a bank of one process the simulated identity provider, and provides
	// Target.SetProviderCapacity and Target.Bottleneck. ProviderStated says whether an operator states it in the policy.
	ProviderCapacity int
	ProviderStated   bool
	// BookLater gives a bank with a line an archive, and this --book-later; 0: neither.
	BookLater time.Duration
	// Beside leaves the banks of earlier calls running.
	Beside bool
}

// Rig starts banks. Each is new and has no data except its customers.
type Rig interface {
	// Raise starts a bank, its core and a hello world server in separate processes, and stops those of the previous
	// calls unless b.Beside is set.
	Raise(ctx context.Context, b Bank) (*Target, error)
	// Alive returns an error if one of the processes has ended.
	Alive() error
	// Generators returns the processes that generate load.
	Generators() Generators
}

// Generators run jobs at the same time. All processes share each job.
type Generators interface {
	// Run returns one outcome per job, in the same order. It calls ready after the preparation, right before the load
	// starts. If end is closed, open loops end early.
	Run(ctx context.Context, d *demo.Demo, jobs []people.Job, ready func(), end <-chan struct{}) ([]*people.Outcome, error)
	// Number returns the number of processes.
	Number() int
}

// Progress receives information about the progress of a run.
type Progress interface {
	// Plan estimates how long the rest of the run will take.
	Plan(d time.Duration)
	// Do says what happens from now on.
	Do(what string)
	// Say gives a line to be kept.
	Say(format string, args ...any)
}

type silent struct{}

func (silent) Plan(time.Duration) {}
func (silent) Do(string)          {}
func (silent) Say(string, ...any) {}

// Options of a run. Options that are zero have the scenario's default.
type Options struct {
	Seconds     float64 // measured time of each phase
	Connections int     // per server
	Customers   int
	Seed        uint64  // of schedules and choices
	OpenShare   float64 // rate of an open loop, as a share of the closed loop's, such as 0.6
	CoreModel   string  // see netbank-lab core --model
	CoreSeats   int     // maximum number of calls in the core
	CoreFixed   bool    // always use CoreSeats; the gate does not search for the best number
	CoreSync    bool    // the core syncs its disk before it answers
	Line        bool    // new customers wait in a line; the default of overload, unless NoLine is set
	NoLine      bool
	Multiples   []float64 // of the core's peak, for overload
	Arms        []string  // for overload and singles-day-2010: report.ArmOn, report.ArmOff, and names of Fronts
	Fronts      []Front   // for the scenarios that have Arms
	Habits      string    // of customers in overload: patient or impatient
	PagesOnly   bool      // for the bottleneck passwords: no TLS, and none of the pages' resources
	RealHashes  bool      // for overload: passwords are checked with the product's hashes
	Pace        float64   // factor on customers' thinking times
	Cold        bool      // for overload: each load meets a bank that has just started
	Human       bool      // for overload: customers take six seconds for each page, and the defaults are those of humanPace
	Fast        bool      // for overload: customers are ten times as fast as people; implied by Pace and by the short form
	Core        string    // for overload: the name of a simulated core, which has defaults for CoreModel, CoreSpeed and CoreSeats
	CoreSpeed   float64   // for overload: factor on the speed of the core's model
	Slowdown    bool      // for overload: the core slows to a third in the middle of the rush
	DebitLoad   float64   // for overload: debits under mandates beside the rush, as a multiple of the core's peak
	Stated      bool      // for overload: an operator states the core's peak as its capacity
	Bottleneck  string    // for overload: the name of a variant with its own bank, load and headlines
	Nodes       int       // coordinators; 0 and 1: a single process
	Workers     int       // nodes without a journal
	Kills       int       // for failover
	Rate        float64   // customers per second, for failover, rolling and scale-out
	Down        float64   // seconds until a killed node starts again, for failover and scale-out

	WorkersAfter  int     // for scale-out: the number of workers that the operator requests under load
	WorkerSignIns float64 // for scale-out: passwords that a worker can check per second
	Settle        float64 // for scale-out: seconds after a command until sign-ins are counted again; HAProxy gives a new worker its full share after 5
	KillLeader    bool    // for scale-out: kill the leader when the request is committed
	Balancer      string  // for scale-out and the bottleneck passwords: own or haproxy
	Nginx         string  // for expansion: a file like deploy/nginx/customers.conf, by which nginx balances the customers; empty: HAProxy does

	MandateShare float64 // for singles-day-2010: the share of customers who pay by mandate
	NoMandates   bool    // the share is 0, not the default
	Debits       int     // for whole-day

	WebhookDelay time.Duration // how long the partner takes to answer a webhook
	NoWebhooks   bool          // redirect payments have no notification address
	// RecommendedWebhooks gives the partner final states only, with the symmetric signature only.
	RecommendedWebhooks bool

	PeerOptions

	ProfileDir string // directory for profiles of the bank; empty: no profiles
}

// Limits of options.
const (
	SecondsMin   = 0.2
	SecondsMax   = 24 * 3600
	CustomersMin = 100
	MultipleMax  = 100
	MultiplesMax = 32
	PaceMin      = 0.001
	PaceMax      = 10
	CoreSpeedMin = 0.01
	CoreSpeedMax = 100
	NodesMax     = 5
	WorkersMax   = 8
	KillsMax     = 1000
	RateMax      = 10_000
	DownMax      = 60
	SettleMax    = 600
	DebitsMin    = 100
	DebitsMax    = 50_000_000 // the references of the simulated core
	// SignInsMax is more passwords per second than any machine can check.
	SignInsMax = 1_000_000
)

// over returns o with options that are zero replaced by those of under.
func (o Options) over(under Options) Options {
	number := func(at *float64, under float64) {
		if *at == 0 {
			*at = under
		}
	}
	whole := func(at *int, under int) {
		if *at == 0 {
			*at = under
		}
	}
	text := func(at *string, under string) {
		if *at == "" {
			*at = under
		}
	}
	number(&o.Seconds, under.Seconds)
	number(&o.OpenShare, under.OpenShare)
	number(&o.Pace, under.Pace)
	number(&o.CoreSpeed, under.CoreSpeed)
	number(&o.Rate, under.Rate)
	number(&o.Down, under.Down)
	whole(&o.Connections, under.Connections)
	whole(&o.Customers, under.Customers)
	whole(&o.CoreSeats, under.CoreSeats)
	whole(&o.Nodes, under.Nodes)
	whole(&o.Workers, under.Workers)
	whole(&o.Kills, under.Kills)
	whole(&o.Debits, under.Debits)
	whole(&o.WorkersAfter, under.WorkersAfter)
	number(&o.WorkerSignIns, under.WorkerSignIns)
	number(&o.Settle, under.Settle)
	text(&o.Balancer, under.Balancer)
	text(&o.CoreModel, under.CoreModel)
	text(&o.Habits, under.Habits)
	text(&o.ProfileDir, under.ProfileDir)
	if o.Seed == 0 {
		o.Seed = under.Seed
	}
	if len(o.Multiples) == 0 {
		o.Multiples = under.Multiples
	}
	if len(o.Arms) == 0 {
		o.Arms = under.Arms
	}
	if o.Peers == nil {
		o.Peers = under.Peers
	}
	whole(&o.HistoryRows, under.HistoryRows)
	if len(o.Fronts) == 0 {
		o.Fronts = under.Fronts
	}
	o.CoreFixed = o.CoreFixed || under.CoreFixed
	o.CoreSync = o.CoreSync || under.CoreSync
	o.RealHashes = o.RealHashes || under.RealHashes
	o.Cold, o.Human = o.Cold || under.Cold, o.Human || under.Human
	o.NoLine = o.NoLine || under.NoLine
	o.Line = (o.Line || under.Line) && !o.NoLine
	number(&o.MandateShare, under.MandateShare)
	if o.NoMandates = o.NoMandates || under.NoMandates; o.NoMandates {
		o.MandateShare = 0
	}
	o.KillLeader = o.KillLeader || under.KillLeader
	o.WebhookDelay, o.NoWebhooks = cmp.Or(o.WebhookDelay, under.WebhookDelay), o.NoWebhooks || under.NoWebhooks
	o.RecommendedWebhooks = o.RecommendedWebhooks || under.RecommendedWebhooks
	return o
}

// common are the defaults of all scenarios.
var common = Options{Nodes: 1, Seconds: 10, Connections: 128, Customers: 50_000, Seed: 1, OpenShare: .6, CoreModel: "fixed:0", CoreSeats: 256, Pace: 1, WebhookDelay: webhookDelay}

// With returns the options for a run of this scenario: the given ones, and defaults for the rest.
func (s *Scenario) With(o Options, short bool) Options {
	if s.rushes() {
		return s.withRush(o, short)
	}
	if short {
		o = o.over(s.Short)
	}
	return o.over(s.Defaults).over(common)
}

// Check returns an error if an option is out of range or does not apply to this scenario.
func (s *Scenario) Check(o *Options) error {
	if err := o.Check(); err != nil {
		return err
	}
	switch several := o.Nodes > 1; {
	case s.cluster && !several:
		return fmt.Errorf("scenario: %s needs a bank with several nodes; use 3 or %d", s.Name, NodesMax)
	case !s.cluster && !s.anyNodes && (several || o.Workers > 0):
		return fmt.Errorf("scenario: %s uses one node; do not set the number of nodes or workers", s.Name)
	case o.Debits != 0 && s.Defaults.Debits == 0:
		return fmt.Errorf("scenario: %s runs for a time; do not set a number of debits", s.Name)
	case o.MandateShare > 0 && s.Defaults.MandateShare == 0:
		return fmt.Errorf("scenario: %s does not mix the channels; do not set a share of mandates", s.Name)
	case o.Nginx != "" && s.Name != expansionScenario:
		return fmt.Errorf("scenario: %s cannot run behind nginx; only %s can", s.Name, expansionScenario)
	case len(o.Fronts) > 0 && len(s.Defaults.Arms) == 0:
		return fmt.Errorf("scenario: %s compares no arms; do not set fronts", s.Name)
	}
	return cmp.Or(s.checkBottleneck(o), s.checkRush(o), s.checkPeers(o))
}

// Check returns an error if an option is out of range.
func (o *Options) Check() error {
	switch {
	case !(o.Seconds >= SecondsMin && o.Seconds <= SecondsMax):
		return fmt.Errorf("scenario: %v seconds; a phase takes %v to %v", o.Seconds, SecondsMin, SecondsMax)
	case o.Connections < 1 || o.Connections > load.ConnectionsMax:
		return fmt.Errorf("scenario: %d connections; 1 to %d can be opened", o.Connections, load.ConnectionsMax)
	case o.Customers < CustomersMin:
		return fmt.Errorf("scenario: %d customers; %d or more are needed", o.Customers, CustomersMin)
	case !(o.OpenShare > 0 && o.OpenShare < 1):
		return fmt.Errorf("scenario: an open loop at %v of the highest rate; the share must be between 0 and 1", o.OpenShare)
	case !(o.Pace >= PaceMin && o.Pace <= PaceMax):
		return fmt.Errorf("scenario: a pace of %v; %v to %v are possible", o.Pace, PaceMin, PaceMax)
	case o.CoreSpeed != 0 && !(o.CoreSpeed >= CoreSpeedMin && o.CoreSpeed <= CoreSpeedMax):
		return fmt.Errorf("scenario: a core at %v times its speed; %v to %v are possible", o.CoreSpeed, CoreSpeedMin, CoreSpeedMax)
	case !(o.MandateShare >= 0 && o.MandateShare < 1):
		return fmt.Errorf("scenario: a share of %v pays by mandate; it must be at least 0 and below 1", o.MandateShare)
	case o.Debits != 0 && (o.Debits < DebitsMin || o.Debits > DebitsMax):
		return fmt.Errorf("scenario: %d debits; %d to %d are possible", o.Debits, DebitsMin, DebitsMax)
	case o.NoWebhooks && o.RecommendedWebhooks:
		return errors.New("scenario: --no-webhooks and --recommended-webhooks exclude each other; give one of them")
	case o.WebhookDelay < 0 || o.WebhookDelay > WebhookDelayMax:
		return fmt.Errorf("scenario: webhooks are answered after %v; up to %v are possible", o.WebhookDelay, WebhookDelayMax)
	case len(o.Multiples) > MultiplesMax:
		return fmt.Errorf("scenario: %d multiples of the core's peak; up to %d in one run", len(o.Multiples), MultiplesMax)
	}
	if err := o.checkCluster(); err != nil {
		return err
	}
	for _, m := range o.Multiples {
		if !(m > 0 && m <= MultipleMax) {
			return fmt.Errorf("scenario: %v times the core's peak; more than 0 and up to %d are possible", m, MultipleMax)
		}
	}
	if err := o.checkFronts(); err != nil {
		return err
	}
	if h := o.Habits; h != "" && !slices.Contains([]string{"patient", "impatient"}, h) {
		return fmt.Errorf("scenario: habits %q; customers are patient or impatient", h)
	}
	return nil
}

// checkCluster returns an error if the options for a bank with several nodes are not valid.
func (o *Options) checkCluster() error {
	switch {
	case o.Nodes != 0 && o.Nodes != 1 && o.Nodes != 3 && o.Nodes != NodesMax:
		return fmt.Errorf("scenario: %d nodes; there may be 1, 3 or %d coordinators", o.Nodes, NodesMax)
	case o.Workers < 0 || o.Workers > WorkersMax:
		return fmt.Errorf("scenario: %d workers; 0 to %d are possible", o.Workers, WorkersMax)
	case o.Kills < 0 || o.Kills > KillsMax:
		return fmt.Errorf("scenario: %d kills; 1 to %d are possible", o.Kills, KillsMax)
	case !(o.Rate >= 0 && o.Rate <= RateMax):
		return fmt.Errorf("scenario: %v customers per second; more than 0 and up to %d are possible", o.Rate, RateMax)
	case o.WorkersAfter < 0 || o.WorkersAfter > WorkersMax || o.WorkersAfter > 0 && o.WorkersAfter <= o.Workers:
		return fmt.Errorf("scenario: %d workers after %d; more, and up to %d are possible", o.WorkersAfter, o.Workers, WorkersMax)
	case !(o.WorkerSignIns >= 0 && o.WorkerSignIns <= SignInsMax):
		return fmt.Errorf("scenario: %v sign-ins per second and worker; more than 0 and up to %d are possible", o.WorkerSignIns, SignInsMax)
	case !(o.Settle >= 0 && o.Settle <= SettleMax):
		return fmt.Errorf("scenario: %v s until new workers have their full share; more than 0 and up to %d are possible", o.Settle, SettleMax)
	case !slices.Contains([]string{"", "own", "haproxy"}, o.Balancer):
		return fmt.Errorf("scenario: balancer %q; it may be own or haproxy", o.Balancer)
	case !(o.Down >= 0 && o.Down <= DownMax):
		return fmt.Errorf("scenario: killed nodes are down for %v s; more than 0 and up to %d are possible", o.Down, DownMax)
	}
	return nil
}

func (o *Options) measure() time.Duration {
	return time.Duration(math.Round(o.Seconds*1e3)) * time.Millisecond
}

// warmUp returns a fifth of the measured time, but at least 200 ms, so that connections, caches and the journal's
// batches can settle.
func (o *Options) warmUp() time.Duration { return max(o.measure()/5, 200*time.Millisecond) }

// Run runs the scenario with options from With. The caller must add machine, setting and command to the result.
func (s *Scenario) Run(ctx context.Context, rig Rig, o Options, progress Progress) (*report.Result, error) {
	if err := s.Check(&o); err != nil {
		return nil, err
	}
	if progress == nil {
		progress = silent{}
	}
	b := &bench{Options: o, Progress: progress, rig: rig}
	b.result = &report.Result{
		Version: report.Version, Scenario: s.Name, Started: time.Now().UTC(), Seed: o.Seed, Generators: rig.Generators().Number(),
		Headlines: []report.Headline{}, Phases: []report.Phase{}, Profiles: []report.Profile{}, Audits: []report.Audited{},
		Void: []string{}, Failures: []string{}, Notes: []string{}, LeftOut: []string{},
	}
	if err := s.run(ctx, b); err != nil {
		return nil, fmt.Errorf("scenario %s: %w", s.Name, err)
	}
	b.result.TookSeconds = time.Since(b.result.Started).Seconds()
	return b.result, nil
}
