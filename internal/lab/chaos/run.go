package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"netbank/bench/audit"
	"netbank/bench/flow"
	"netbank/internal/exit"
	"netbank/internal/lab/harness"
)

// Command is `netbank-lab chaos`: a run, or a check of a recorded history.
type Command struct {
	Seconds   int             `help:"How long faults are injected, in seconds." default:"120"`
	Seed      uint64          `help:"Random seed. The same seed gives the same faults and the same load, but not the same timing. 0: a new seed."`
	Nodes     int             `help:"Number of coordinators: 1, 3 or 5." default:"3"`
	Workers   int             `help:"Number of workers, 0 to 8." default:"2"`
	Rate      float64         `help:"Customers who start to pay, per second." default:"25"`
	Network   string          `help:"How network faults are made: links (proxies between the nodes) or namespaces (real packet loss; needs Linux, root and iproute2, and netem for delays)." enum:"links,namespaces" default:"links"`
	Apart     []time.Duration `help:"How far each node is from a point in the middle, one way: 0,0,10ms is two nodes at one site and a third with 20 ms of round trip to them. Workers come last. Needs --network links."`
	CoreModel string          `help:"How the core behaves under load: ps (slower with each call), servers:K (K calls at once) or fixed:LATENCY. --sick day chooses its own." default:"fixed:10ms"`
	Rush      time.Duration   `help:"How long each rush lasts, in which confirmations queue for a slow core. They come 8 s apart. 0: none." default:"12s"`
	Backlog   bool            `help:"Give most payments a bookBy, and let the rushes make a backlog of accepted payments stand, instead of a queue. They then come 4 s apart."`
	Faults    string          `help:"Only these faults, separated by commas, or none. Default: all that this machine allows."`
	Sick      []string        `help:"Instead of random faults, give a new bank one fault that lasts for --seconds (25 or more), for each case: FAULT[=TIME]@leader, @follower or @worker, or all. Faults: slow-disk, closed-in, closed-out, blocked-log, closed-log, slow-names, silent-names, wrong-clock, paused-slewed. With @all: paused-stepped, clocks-back. Controls, without @: slow-disks, rush. Or day: one bank takes --rate debits a second, and two partners' customers on the pages, through one fault after the other, and a chart is written to --data-dir." placeholder:"CASE"`
	DataDir   string          `help:"Directory for all data; it must be new or empty. Default: a temporary directory, deleted if no error was found." type:"path"`
	Program   string          `help:"netbank-lab program to test. Default: this one." type:"existingfile"`
	Check     string          `help:"Run nothing; check the history in this file." type:"existingfile" placeholder:"FILE"`
	Plan      bool            `help:"Run nothing; print the planned faults."`
}

// ErrFound means that the bank broke a promise.
var ErrFound = errors.New("chaos: promises were broken")

// Limits of a run.
const (
	secondsMax  = 24 * 3600
	settleLimit = 90 * time.Second // after the last fault, until nothing is in doubt and everything was told
	historyName = "history.ndjson"
	workersMax  = 8
	rushMax     = time.Minute
	// enoughVisits is how many a run needs to be sure of some with a mandate.
	enoughVisits = 200
)

// Run injects the faults and checks the promises.
func (c *Command) Run() error {
	if c.Check != "" {
		return c.check()
	}
	only, err := ParseFaults(c.Faults)
	switch {
	case err != nil:
	case c.Seconds < 10 || c.Seconds > secondsMax:
		err = fmt.Errorf("--seconds is %d; it must be 10 to %d", c.Seconds, secondsMax)
	case c.Nodes != 1 && c.Nodes != 3 && c.Nodes != 5:
		err = fmt.Errorf("--nodes is %d; it must be 1, 3 or 5", c.Nodes)
	case c.Workers < 0 || c.Workers > workersMax:
		err = fmt.Errorf("--workers is %d; it must be 0 to %d", c.Workers, workersMax)
	case c.Rate <= 0 || c.Rate > 1000:
		err = fmt.Errorf("--rate is %v; it must be above 0 and at most 1000", c.Rate)
	case c.Rush < 0 || c.Rush > rushMax:
		err = fmt.Errorf("--rush is %v; it must be 0 to %v", c.Rush, rushMax)
	case c.Backlog && (c.Rush == 0 || len(c.Sick) > 0):
		err = errors.New("--backlog needs rushes; leave out --rush 0 and --sick")
	case len(c.Apart) > 0 && (c.Network != byLinks || len(c.Apart) > c.Nodes+c.Workers || slices.Min(c.Apart) < 0):
		err = fmt.Errorf("--apart is %v; it needs --network links, and at most one time for each node", c.Apart)
	}
	if err != nil {
		return exit.Usage("%w", err)
	}
	cases, err := c.sickCases()
	if err != nil {
		return exit.Usage("%w", err)
	}
	if c.Seed == 0 {
		c.Seed = rand.Uint64()>>1 | 1
	}
	shape := Shape{Coordinators: c.Nodes, Workers: c.Workers, Disks: os.Geteuid() == 0, Delays: c.Network == byLinks, Only: only}
	if c.Plan {
		for _, s := range Plan(c.Seed, c.length(), shape) {
			fmt.Println(s)
		}
		return nil
	}
	made := c.DataDir == ""
	if made {
		if c.DataDir, err = os.MkdirTemp("", "netbank-chaos"); err != nil {
			return fmt.Errorf("chaos: %w", err)
		}
	} else if entries, err := os.ReadDir(c.DataDir); err == nil && len(entries) > 0 {
		return &exit.Error{Code: exit.CodeDirectory, Err: fmt.Errorf("%s is not empty; choose another --data-dir", c.DataDir)}
	} else if err := os.MkdirAll(c.DataDir, 0o700); err != nil {
		return &exit.Error{Code: exit.CodeDirectory, Err: err}
	}
	ctx, cancel := harness.Interruptible()
	defer cancel()
	if len(cases) > 0 {
		err = c.runSick(ctx, cases)
	} else {
		flags := fmt.Sprintf("--nodes=%d --workers=%d --network=%s", c.Nodes, c.Workers, c.Network)
		if c.Backlog {
			flags += " --backlog"
		}
		say("seed %d: `make chaos SEED=%d SECONDS=%d CHAOSFLAGS='%s'` makes the same plan again", c.Seed, c.Seed, c.Seconds, flags)
		err = c.run(ctx, shape)
	}
	if err == nil && made {
		return os.RemoveAll(c.DataDir)
	}
	say("seed %d; logs and history are in %s", c.Seed, c.DataDir)
	return err
}

func (c *Command) length() time.Duration { return time.Duration(c.Seconds) * time.Second }

func say(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }

func (c *Command) check() error {
	f, err := os.Open(c.Check)
	if err != nil {
		return exit.Usage("%w", err)
	}
	defer f.Close()
	all, err := Parse(f)
	if err != nil {
		return err
	}
	return c.judge(all)
}

func (c *Command) judge(all []Operation) error {
	v := Check(all, Rules{Stale: c.Nodes+c.Workers > 1})
	say("%s", v)
	if !v.OK() {
		return fmt.Errorf("%w: %d payments have a history that is impossible if all promises are kept", ErrFound, v.Count+v.Inconclusive)
	}
	return nil
}

func (c *Command) run(ctx context.Context, shape Shape) error {
	r, err := newRig(c)
	if err != nil {
		return err
	}
	defer r.close()
	if shape.Delays = r.delays; !r.delays {
		say("no delays are injected, because tc has no netem on this kernel")
	}
	if shape.has(DiskFull) || shape.has(DiskStall) {
		if err := r.mountDisks(); err != nil {
			say("no disk faults are injected: %v", err)
			shape.Disks = false
		}
	}
	plan := Plan(c.Seed, c.length(), shape)
	say("%d faults in %d s, %v customers per second, %d coordinators, %d workers", len(plan), c.Seconds, c.Rate, c.Nodes, c.Workers)
	starting, cancel := context.WithTimeout(ctx, settleLimit)
	defer cancel()
	if err := r.start(starting); err != nil {
		return err
	}
	h := NewHistory()
	l, err := newLoad(r, h, c.Seed)
	if err != nil {
		return err
	}
	defer l.close()
	if c.Backlog {
		l.backlog = &backlog{load: l}
	}
	heard := &heard{mandates: make(map[string]flow.Notification)}
	receiver, err := flow.Listen(r.nodes[0].demo.Partner.NotificationURI, l.endpoints[0].partner.Keys, heard.add)
	if err != nil {
		return err
	}
	defer receiver.Close()
	suspect, err := newSuspect(l, heard)
	if err != nil {
		return err
	}
	defer suspect.close()

	loading, enough := context.WithCancel(ctx)
	defer enough()
	l.gather(loading, c.Rush)
	began := time.Now()
	defer time.AfterFunc(c.length(), enough).Stop()
	var all sync.WaitGroup
	all.Go(func() { l.run(loading, c.Rate) })
	all.Go(func() { r.inflict(loading, l, began, plan) })
	all.Go(func() { suspect.run(loading) })
	all.Go(func() { err = l.rushes.run(loading, r) })
	all.Wait()
	if ctx.Err() != nil {
		return fmt.Errorf("chaos: interrupted after %v", time.Since(began).Round(time.Second))
	}
	r.heal()
	found := c.settle(ctx, r, l, heard)
	if found == nil {
		found = r.checkArchive(ctx)
	}
	r.close()
	return errors.Join(err, found, l.rushes.judge(), r.crashes(), l.cuts.judge(h), c.write(h), c.judge(h.Operations()))
}

// crashes reports processes that ended without a fault that explains it.
func (r *rig) crashes() error {
	r.lock.Lock()
	defer r.lock.Unlock()
	if len(r.bad) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrFound, strings.Join(r.bad, "; "))
}

// settle waits until the bank is at rest, and audits it.
func (c *Command) settle(ctx context.Context, r *rig, l *load, h *heard) error {
	settling, cancel := context.WithTimeout(ctx, settleLimit)
	defer cancel()
	for _, n := range append([]*node{r.core}, r.nodes...) {
		if err := n.await(settling); err != nil {
			return fmt.Errorf("%w: %w; %s", ErrFound, err, n.diagnose())
		}
	}
	leader, err := r.leader(settling, settleLimit)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrFound, err)
	}
	auditor, err := audit.NewBank(leader.demo)
	if err != nil {
		return err
	}
	var found []error
	if l.backlog != nil {
		l.backlog.drain(settling)
	}
	if err := auditor.Await(settling, true); err != nil {
		found = append(found, fmt.Errorf("%w: %w", ErrFound, err))
	}
	// If the bank has not come to rest, the audit still has time to say which payments are open.
	ctx, cancel = context.WithTimeout(ctx, settleLimit)
	defer cancel()
	l.readAll()
	say("%s", &l.cuts)
	say("%s", describeLocks(l.history.Operations()))
	say("half of the customers had paid after: %s", paces(l.history.Operations(), len(r.nodes)))
	say("load: %d customers, %d turned away, %d told that they have paid; %d operations without a certain answer; %d sessions ended by a second sign-in while their customer was confirming",
		l.begun.Load(), l.turnedAway.Load(), l.settled.Load(), l.unknown.Load(), l.replaced.Load())
	say("%s", &l.rushes)
	if l.backlog != nil {
		say("%s", l.backlog)
		found = append(found, l.backlog.judge(c.length()))
	}
	say("passkeys: %d payments settled; %d assertions were sent although the customer signed in elsewhere", l.touched.Load(), l.withheld.Load())
	say("recoveries: %d, while a thief was paying and debiting", l.recovered.Load())
	say("mandates: %d linked, %d activated; revoked were %d by the partner, %d by an operator and %d by the customer; %d calls for %d debits and refunds",
		l.linked.Load(), l.activated.Load(), l.revoked[byPartner].Load(), l.revoked[byOperator].Load(), l.revoked[byCustomer].Load(),
		len(l.requests), len(l.transfers))
	found = append(append(found, l.unexpected...), untoldMandates(l.history.Operations(), h))
	months, err := r.reports(leader)
	if err != nil {
		return errors.Join(append(found, err)...)
	}
	report, err := auditor.CollectExpress(ctx, told(l.history.Operations(), l, h), l.express(), true)
	if err != nil {
		return errors.Join(append(found, err)...)
	}
	say("%s", report)
	found = append(found, r.checkReports(leader, l, months, report), checkStatements(ctx, auditor, l, months))
	if !report.OK() {
		found = append(found, fmt.Errorf("%w: the audit found %d disagreements", ErrFound, report.FindingsCount))
	}
	if s, err := auditor.Standing(ctx); err != nil || s.Disagreements > 0 {
		found = append(found, fmt.Errorf("%w: the core contradicted %d final states (%v)", ErrFound, s.Disagreements, err))
	}
	if l.settled.Load() == 0 {
		found = append(found, fmt.Errorf("%w: nobody could pay within %d s", ErrFound, c.Seconds))
	}
	if report.ByMandate == 0 && l.begun.Load() >= enoughVisits {
		found = append(found, fmt.Errorf("%w: no debit under a mandate was settled within %d s", ErrFound, c.Seconds))
	}
	return errors.Join(found...)
}

// paces tells the median time from opening a link until the payment is settled, for each node.
func paces(all []Operation, nodes int) string {
	took := make([][]time.Duration, nodes)
	for _, o := range all {
		if o.Kind == Confirm && o.Status == Settled && o.Return != Never {
			took[o.Node-1] = append(took[o.Node-1], time.Duration(o.Return-o.Call))
		}
	}
	var text []string
	for i, t := range took {
		if len(t) > 0 {
			slices.Sort(t)
			text = append(text, fmt.Sprintf("%d ms at node %d", t[len(t)/2].Milliseconds(), i+1))
		}
	}
	return strings.Join(text, ", ")
}

func (c *Command) write(h *History) error {
	f, err := os.OpenFile(filepath.Join(c.DataDir, historyName), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("chaos: %w", err)
	}
	return errors.Join(Write(f, h.Operations()), f.Close())
}

// heard has the notifications that the partner received.
type heard struct {
	lock     sync.Mutex
	all      []audit.Told
	mandates map[string]flow.Notification // the one with the highest version
}

func (h *heard) add(n flow.Notification) {
	h.lock.Lock()
	defer h.lock.Unlock()
	if n.PaymentID == "" {
		if n.Version > h.mandates[n.MandateID].Version {
			h.mandates[n.MandateID] = n
		}
		return
	}
	h.all = append(h.all, audit.Told{Payment: n.PaymentID, Source: audit.ByWebhook, Status: n.Status.Status, Version: n.Version})
}

// told returns what clients were told, for the audit. Many clients report at once, so the order has no meaning; the
// history covers the order.
func told(all []Operation, l *load, h *heard) []audit.Told {
	_, ids := l.everything()
	h.lock.Lock()
	list := append([]audit.Told(nil), h.all...)
	h.lock.Unlock()
	words := map[string]string{Settled: settled, Rejected: rejected, Cancelled: cancelled, Accepted: accepted}
	for _, o := range all {
		status := o.Status
		if o.Kind == Confirm {
			status = words[status]
		}
		if id := cmp.Or(o.Payment, ids[o.Key]); id != "" && status != "" && status != NotFound {
			list = append(list, audit.Told{Payment: id, Source: audit.ByPage, Status: status, Version: o.Version})
		}
	}
	return list
}
