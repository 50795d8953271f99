package benchmark

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/term"

	"netbank/bench/generator"
	"netbank/bench/machine"
	"netbank/bench/report"
	"netbank/bench/scenario"
	"netbank/internal/cli"
	"netbank/internal/exit"
	"netbank/internal/lab"
	"netbank/internal/lab/harness"
	"netbank/session"
)

// Command is `netbank-lab bench`.
type Command struct {
	Scenario      string        `arg:"" help:"One of the scenarios above."`
	Short         bool          `help:"Run the scenario's short form, which takes a minute or two."`
	Seconds       float64       `help:"How long to measure each phase, in seconds. 0: as defined by the scenario."`
	Seed          uint64        `help:"Random seed. The same seed gives exactly the same load." default:"1"`
	Connections   int           `help:"Connections to each port. 0: as defined by the scenario."`
	Customers     int           `help:"Number of demo customers; in throughput-express and whole-day, each has one mandate. 0: as defined by the scenario."`
	Debits        int           `help:"Number of debits. 0: 12.61 million." group:"whole-day:"`
	Generators    int           `help:"Number of processes that generate the load." default:"1"`
	OpenShare     float64       `help:"Load of the open-loop phase, as a share of the highest throughput. 0: 0.6." group:"single:"`
	Admission     string        `help:"Run with admission control on, off, or both in turn; neither if only --front is measured. At human pace, both means on alone." enum:"both,on,off,neither" default:"both" group:"overload, peers-overload, singles-day-2010:"`
	Front         []string      `help:"Also measure another limiter, NAME=PROGRAM ARGUMENTS. The program is started with --listen ADDRESS --bank ADDRESS in front of a bank without admission control. Can be repeated." sep:"none" group:"overload, peers-overload, singles-day-2010:" placeholder:"NAME=COMMAND"`
	Multiples     []float64     `help:"Load as multiples of the core's highest throughput." group:"overload, peers-overload:"`
	Habits        string        `help:"Patient or impatient customers." enum:"patient,impatient," default:"" group:"overload, peers-overload, singles-day-2010:"`
	NoLine        bool          `help:"Refuse new customers when too many come, instead of letting them wait in line." group:"overload, peers-overload, singles-day-2010:"`
	MandateShare  *float64      `help:"Share of the customers who pay by mandate, at least 0 and below 1. Default: 0.2." group:"singles-day-2010:"`
	PagesOnly     bool          `help:"With --bottleneck passwords: fetch only the pages, without TLS, instead of all that a browser fetches." group:"overload:"`
	RealHashes    bool          `help:"Check passwords with the product's hashes instead of cheap ones." group:"overload, peers-overload, singles-day-2010:"`
	Pace          float64       `help:"Multiply the time that customers need for reading and typing by this. 0: as defined by the scenario."`
	Cold          bool          `help:"Offer each load to a bank that has just started, and not after calm traffic." group:"overload, peers-overload:"`
	Human         bool          `help:"Customers take six seconds for each of three pages, as they do without --fast, --pace and --short. Unless --core is given, overload then offers 2, 5 and 10 times the peak to a core of 10 payments a second." group:"overload, peers-overload:"`
	Fast          bool          `help:"Customers are ten times as fast as people." group:"overload, peers-overload:"`
	Slowdown      bool          `help:"The core slows to a third for 40 s in the middle of the rush." group:"overload, peers-overload:"`
	DebitLoad     float64       `help:"Debits under mandates beside the rush, as a multiple of the core's peak." group:"overload, peers-overload:"`
	StateCapacity bool          `help:"State the core's peak to the bank as its capacity." group:"overload, peers-overload:"`
	Bottleneck    string        `help:"A rush with its own bank, load and headlines: expiry, passwords, slow-gateway, limited-gateway, seats, stated-75, unstated-75 or unstated-150." group:"overload:"`
	CoreSpeed     float64       `help:"Multiply the speed of the core's model by this. 0: as defined by the scenario." group:"overload, peers-overload:"`
	CoreModel     string        `help:"How the simulated core behaves: fixed:LATENCY, ps[:SIGMA,KAPPA] or servers:K. Default: as defined by the scenario."`
	CoreSync      bool          `help:"Let the core write to disk before it answers. Without this flag only the bank uses the disk."`
	CoreSeats     int           `help:"Ceiling on the number of seats. A seat is one call to the core at a time. 0: as defined by the scenario."`
	CoreFixed     bool          `help:"Always allow that many calls. Without this flag netbank measures with how many calls the core works best, and allows no more."`
	Nodes         int           `help:"Number of coordinators: 1, 3 or 5. 0: as defined by the scenario." group:"throughput-express, whole-day, failover, rolling, scale-out:"`
	Workers       int           `help:"Number of workers. 0: as defined by the scenario." group:"throughput-express, whole-day, failover, rolling, scale-out:"`
	Kills         int           `help:"Number of leaders to kill, one every --seconds. 0: 20." group:"failover:"`
	WorkersAfter  int           `help:"Number of workers after scaling out. 0: 5." group:"scale-out:"`
	WorkerSignIns float64       `help:"Passwords that each worker can check per second. 0: 15." group:"scale-out:"`
	Settle        float64       `help:"In scale-out, seconds to wait after each command before sign-ins are counted. 0: 6, the time that balancers need to use new workers fully. In expansion, seconds after the start and after the command until payments are counted. 0: 20." group:"scale-out, expansion:"`
	KillLeader    bool          `help:"Kill the leader as soon as the request for more workers is recorded." group:"scale-out:"`
	Balancer      string        `help:"Balancer in front of the nodes: own (part of the lab) or haproxy (must be installed). In overload it is for --bottleneck passwords." enum:"own,haproxy," default:"" group:"scale-out, overload:"`
	Nginx         string        `help:"Let nginx balance the customers instead of HAProxy, by the upstream block of this file, such as deploy/nginx/customers.conf." group:"expansion:" placeholder:"FILE"`
	Rate          float64       `help:"Customers per second; in overload, those of a --bottleneck, instead of --multiples. 0: as defined by the scenario." group:"failover, rolling, scale-out, overload, expansion:"`
	Down          float64       `help:"Seconds until a killed node is restarted. 0: as defined by the scenario." group:"failover, scale-out:"`
	WebhookDelay  time.Duration `help:"How long the partner takes to answer a webhook. 0: 20ms."`
	NoWebhooks    bool          `help:"Create redirect payments without a notification address."`

	RecommendedWebhooks bool `help:"Give the partner the recommended settings: final states only, symmetric signature only."`

	Out     string `help:"Directory for the results; each run gets its own subdirectory." default:"results" type:"path"`
	DataDir string `help:"Directory for the bank's data, on the disk to be measured." default:"data/bench" type:"path"`
	JSON    bool   `name:"json" help:"Print the result as JSON on standard output."`
	Keep    bool   `help:"Keep the bank's data and logs."`
	Commit  string `help:"Commit to name in the report, if the program does not know it itself; the suffix -dirty marks uncommitted changes."`
	Quiet   bool   `help:"Print no progress on standard error."`

	PeerFlags
}

// Everything is the value of Command.Scenario for all scenarios.
const Everything = "all"

// Run runs one scenario or all, and writes a report for each. A failed audit and an invalid run are errors.
func (c *Command) Run() error {
	scenarios, short := scenario.Scenarios(), true
	if c.Scenario != Everything {
		s, err := scenario.Find(c.Scenario)
		if err != nil {
			return exit.Usage("%w, and %s", err, Everything)
		}
		scenarios, short = []*scenario.Scenario{s}, c.Short
	}
	if c.Generators < 1 || c.Generators > generator.ProcessesMax {
		return exit.Usage("--generators is %d; it must be 1 to %d", c.Generators, generator.ProcessesMax)
	}
	given, err := c.options()
	if err != nil {
		return exit.Usage("%w", err)
	}
	for _, s := range scenarios {
		o := s.With(given, short)
		if err := s.Check(&o); err != nil {
			return exit.Usage("%w", err)
		}
		if _, err := c.find(o.PeerOptions); err != nil {
			return exit.Usage("%w", err)
		}
		if s.Name == expansionScenario {
			if err := checkExpansion(&o); err != nil {
				return exit.Usage("%w", err)
			}
		}
		if o.Customers > lab.CustomersMax {
			return exit.Usage("--customers is %d; it must be %d to %d", o.Customers, scenario.CustomersMin, lab.CustomersMax)
		}
	}
	ctx, cancel := harness.Interruptible()
	defer cancel()
	out, err := c.claim()
	if err != nil {
		return &exit.Error{Code: exit.CodeDirectory, Err: fmt.Errorf("cannot write results to %s: %w; choose another directory with --out", c.Out, err)}
	}
	var (
		errs []error
		all  []report.Entry
	)
	for _, s := range scenarios {
		folder := out
		if c.Scenario == Everything {
			folder = filepath.Join(out, s.Name)
		}
		result, err := c.one(ctx, s, s.With(given, short), folder)
		if ctx.Err() != nil {
			return errors.New("benchmark: interrupted")
		}
		if err != nil {
			return err
		}
		errs = append(errs, result.Err())
		all = append(all, report.Entry{Folder: s.Name, Result: result})
	}
	if c.Scenario == Everything {
		if err := report.WriteIndex(out, all); err != nil {
			return err
		}
		c.say("%s", filepath.Join(out, report.IndexName))
	}
	return errors.Join(errs...)
}

// claim creates the directory for a run's results. If another run has this second's name, it takes a later one.
func (c *Command) claim() (out string, err error) {
	if err := os.MkdirAll(c.Out, 0o755); err != nil {
		return "", err
	}
	for at := time.Now().UTC(); ; at = at.Add(time.Second) {
		out = filepath.Join(c.Out, at.Format("20060102T150405Z")+"-"+c.Scenario)
		if err := os.Mkdir(out, 0o755); !errors.Is(err, os.ErrExist) {
			return out, err
		}
	}
}

// options returns the options given by flags.
func (c *Command) options() (scenario.Options, error) {
	o := scenario.Options{
		Seconds: c.Seconds, Connections: c.Connections, Customers: c.Customers, Seed: c.Seed, OpenShare: c.OpenShare, CoreModel: c.CoreModel, CoreSeats: c.CoreSeats, CoreFixed: c.CoreFixed,
		CoreSync: c.CoreSync, Multiples: c.Multiples, Habits: c.Habits, RealHashes: c.RealHashes, PagesOnly: c.PagesOnly, Pace: c.Pace,
		Cold: c.Cold, Human: c.Human, CoreSpeed: c.CoreSpeed, NoLine: c.NoLine, WebhookDelay: c.WebhookDelay, NoWebhooks: c.NoWebhooks,
		RecommendedWebhooks: c.RecommendedWebhooks, Bottleneck: c.Bottleneck,
		Nodes: c.Nodes, Workers: c.Workers, Debits: c.Debits, Kills: c.Kills, Rate: c.Rate, Down: c.Down,
		WorkersAfter: c.WorkersAfter, WorkerSignIns: c.WorkerSignIns, Settle: c.Settle, KillLeader: c.KillLeader, Balancer: c.Balancer, Nginx: c.Nginx,
	}
	o.PeerOptions, o.Fast, o.Slowdown, o.DebitLoad, o.Stated = c.PeerFlags.options(), c.Fast, c.Slowdown, c.DebitLoad, c.StateCapacity
	if c.Core != "simulated" && !o.Postgres {
		o.Core = c.Core
	}
	if c.MandateShare != nil {
		o.MandateShare, o.NoMandates = *c.MandateShare, *c.MandateShare == 0
	}
	switch c.Admission {
	case "on":
		o.Arms = []string{report.ArmOn}
	case "off":
		o.Arms = []string{report.ArmOff}
	case "neither":
		if len(c.Front) == 0 {
			return o, errors.New("--admission neither leaves nothing to measure; add --front, or choose on, off or both")
		}
	default:
		if len(c.Front) > 0 {
			o.Arms = []string{report.ArmOff, report.ArmOn}
		}
	}
	for _, text := range c.Front {
		f, err := scenario.ReadFront(text)
		if err != nil {
			return o, err
		}
		o.Fronts, o.Arms = append(o.Fronts, f), append(o.Arms, f.Name)
	}
	return o, nil
}

// one runs one scenario and writes its report to a directory.
func (c *Command) one(ctx context.Context, s *scenario.Scenario, options scenario.Options, out string) (*report.Result, error) {
	began := time.Now()
	dir, err := c.folders(out)
	if err != nil {
		return nil, &exit.Error{Code: exit.CodeDirectory, Err: err}
	}
	options.ProfileDir = out
	result, err := c.measure(ctx, s, dir, options)
	if !c.Keep && (err == nil || ctx.Err() != nil) {
		os.RemoveAll(dir)
	} else {
		c.say("the bank's data and logs are in %s", dir)
	}
	if err != nil {
		os.RemoveAll(out) // profiles without a report
		return nil, err
	}
	if err := result.Write(out); err != nil {
		return nil, err
	}
	c.say("%s: %s took %.0f s", filepath.Join(out, report.HTMLName), s.Name, time.Since(began).Seconds())
	return result, c.print(result, os.Stdout)
}

// folders creates the directories for the results and for the banks' data.
func (c *Command) folders(out string) (data string, err error) {
	if err := os.MkdirAll(out, 0o755); err != nil {
		return "", fmt.Errorf("cannot write results to %s: %w; choose another directory with --out", out, err)
	}
	if err = os.MkdirAll(c.DataDir, 0o700); err == nil {
		data, err = os.MkdirTemp(c.DataDir, "run-")
	}
	if err != nil {
		return "", fmt.Errorf("cannot use %s: %w; choose another directory with --data-dir", c.DataDir, err)
	}
	return data, nil
}

func (c *Command) say(format string, args ...any) {
	if !c.Quiet {
		fmt.Fprintf(os.Stderr, format+"\n", args...)
	}
}

func (c *Command) print(result *report.Result, w io.Writer) error {
	text := []byte(result.Benchstat())
	if c.JSON {
		var err error
		if text, err = result.JSON(); err != nil {
			return err
		}
	}
	_, err := w.Write(text)
	return err
}

// measure starts what the scenario needs, runs it, and stops everything.
func (c *Command) measure(ctx context.Context, s *scenario.Scenario, dir string, o scenario.Options) (*report.Result, error) {
	m, err := machine.Look(dir)
	if err != nil {
		return nil, err
	}
	if m.Commit == "" {
		m.Commit, m.Modified = strings.CutSuffix(c.Commit, "-dirty")
	}
	r, err := newRig(dir, c.Generators)
	if err != nil {
		return nil, err
	}
	defer r.close()
	notes, err := r.preparePeers(ctx, &c.PeerFlags, o.PeerOptions)
	if err != nil {
		return nil, err
	}
	listener := "The customer listener is plain HTTP, as it is behind a balancer that ends TLS."
	if o.Browsers() {
		listener = "The customer listener has TLS. HAProxy ends the customers' TLS and begins its own; the lab's balancer leaves every handshake to the node."
	}
	var shown scenario.Progress
	if !c.Quiet {
		c.say("%s: %s", s.Name, s.Help)
		p := newProgress(os.Stderr, term.IsTerminal(int(os.Stderr.Fd())))
		defer p.end()
		shown = p
	}
	result, err := s.Run(ctx, r, o, shown)
	if gone := r.Alive(); gone != nil {
		err = errors.Join(gone, err)
	}
	if err != nil {
		return nil, err
	}
	result.Machine, result.Command = m, c.line(s, o)
	result.Setting = report.Setting{
		Nodes: max(o.Nodes, 1), Workers: o.Workers, Connections: o.Connections, Seconds: o.Seconds, Customers: o.Customers, PartnerTLS: "mutual, version 1.3, kept-alive connections",
		PasswordHash: r.hashes(), CoreModel: o.CoreModel, CoreSpeed: o.CoreSpeed, CoreSync: o.CoreSync, CoreSeats: o.CoreSeats,
		CoreSought: !o.CoreFixed, JournalSync: true, GeneratorShares: true, CustomerTLS: o.Browsers(),
		Processes: r.kinds(o, c.Generators), WorkerSignIns: o.WorkerSignIns, Balancer: strings.TrimPrefix(o.Balancer, "own"),
		Webhooks: !o.NoWebhooks, WebhookSeconds: o.WebhookDelay.Seconds(), RecommendedWebhooks: o.RecommendedWebhooks,
	}
	if lab.MeasuresInitSettings() {
		result.Setting.CoreSeats = 0
		result.Setting.CoreSought = true
	}
	if s.Name == expansionScenario {
		describeExpansion(result, o.Nginx != "")
	}
	if o.Postgres {
		result.Setting.CoreModel, result.Setting.CoreSpeed, result.Setting.CoreSync = report.PostgresCore, 0, true
	}
	result.Notes = append(append(result.Notes, notes...),
		"Bank, core, generator and whatever stands beside them share one machine: the bank has what the others leave it. Processor time by process is in the table above.",
		listener+" The partner listener is mutual TLS 1.3.",
		"Loopback has no latency to speak of and no loss.",
	)
	if slices.Contains(r.hashKinds, "cheap") {
		result.Notes = append(result.Notes, "Password hashes are cheap, so that signing in does not hide everything else. With the product's hashes a sign-in costs far more processor time.")
	}
	if len(result.Profiles) > 0 {
		result.Notes = append(result.Notes, "Profiles of the bank were taken while its phases were measured, and cost it a few per cent.")
	}
	return result, nil
}

// hashes describes the password hashes used in the run.
func (r *rig) hashes() string {
	p, note := session.Standard, ""
	if slices.Contains(r.hashKinds, "cheap") {
		p, note = session.Cheap, " (cheap; the product refuses it)"
	}
	return fmt.Sprintf("argon2id m=%d,t=%d,p=%d%s", p.MemoryKiB, p.Passes, p.Lanes, note)
}

// line returns the command that repeats a run.
func (c *Command) line(s *scenario.Scenario, o scenario.Options) string {
	var b strings.Builder
	for _, setting := range lab.Switches() {
		b.WriteString(setting + " ")
	}
	fmt.Fprintf(&b, "bin/netbank-lab bench %s --seed %d --seconds %v --connections %d --customers %d --generators %d --core-model %s --core-seats %d --open-share %v --pace %v",
		s.Name, o.Seed, o.Seconds, o.Connections, o.Customers, c.Generators, o.CoreModel, o.CoreSeats, o.OpenShare, o.Pace)
	addIf := func(given bool, format string, args ...any) {
		if given {
			fmt.Fprintf(&b, " "+format, args...)
		}
	}
	addIf(c.NoWebhooks, "--no-webhooks")
	addIf(c.RecommendedWebhooks, "--recommended-webhooks")
	addIf(c.WebhookDelay != 0, "--webhook-delay %v", c.WebhookDelay)
	addIf(o.CoreFixed, "--core-fixed")
	addIf(o.CoreSync, "--core-sync")
	addIf(o.RealHashes, "--real-hashes")
	addIf(o.NoLine, "--no-line")
	addIf(o.Bottleneck != "", "--bottleneck %s", o.Bottleneck)
	addIf(o.PagesOnly, "--pages-only")
	addIf(o.Bottleneck != "" && o.Balancer != "", "--balancer %s", o.Balancer)
	addIf(o.Human, "--human")
	addIf(o.Cold, "--cold")
	addIf(o.Core != "", "--core %s", o.Core)
	addIf(o.Postgres, "--core postgres --history-rows %d", o.HistoryRows)
	addIf(o.CoreSpeed != 0 && !o.Postgres, "--core-speed %v", o.CoreSpeed)
	addIf(o.Slowdown, "--slowdown")
	addIf(o.DebitLoad > 0, "--debit-load %v", o.DebitLoad)
	addIf(o.Stated, "--state-capacity")
	addIf(len(s.Defaults.Peers)+len(o.Peers) > 0, "--peers %s", cmp.Or(strings.Join(o.Peers, ","), "none"))
	addIf(o.Only != "", "--arm %s", o.Only)
	addIf(s.Defaults.MandateShare > 0, "--mandate-share %v", o.MandateShare)
	addIf(o.Debits > 0, "--debits %d", o.Debits)
	addIf(o.Nodes > 1 || o.Workers > 0, "--nodes %d --workers %d", o.Nodes, o.Workers)
	addIf(o.Kills > 0, "--kills %d --down %v", o.Kills, o.Down)
	addIf(o.WorkersAfter > 0, "--workers-after %d --worker-sign-ins %v --settle %v --balancer %s --down %v",
		o.WorkersAfter, o.WorkerSignIns, o.Settle, cmp.Or(o.Balancer, "own"), o.Down)
	addIf(o.WorkersAfter > 0 && o.KillLeader, "--kill-leader")
	addIf(s.Name == expansionScenario, "--settle %v", o.Settle)
	addIf(o.Nginx != "", "--nginx %s", cli.Quoted(o.Nginx))
	addIf(o.Rate > 0, "--rate %v", o.Rate)
	if len(o.Multiples) > 0 {
		var multiples []string
		for _, m := range o.Multiples {
			multiples = append(multiples, fmt.Sprint(m))
		}
		admission := "both"
		switch own := len(o.Arms) - len(o.Fronts); own {
		case 0:
			admission = "neither"
		case 1:
			admission = strings.TrimPrefix(o.Arms[0], "admission ")
		}
		fmt.Fprintf(&b, " --admission %s --habits %s --multiples %s", admission, o.Habits, strings.Join(multiples, ","))
		for _, f := range o.Fronts {
			fmt.Fprintf(&b, " --front '%s'", &f)
		}
	}
	return b.String()
}
