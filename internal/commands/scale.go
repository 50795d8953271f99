package commands

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"netbank/cluster/scaling"
	"netbank/frontend/ops"
	"netbank/internal/exit"
)

// scalePollEvery is the time between two polls of the progress of a command.
const scalePollEvery = 100 * time.Millisecond

// unusedFor is how long new workers may be ready without a customer before a balancer that nobody tells is taken not to know them.
// The leader comes as a customer many times a second.
var unusedFor = 10 * time.Second

// problemFor is how long a command waits for a provider that has a problem. A call that is merely slow ends within this time.
var problemFor = scaling.CallTimeout

// targetSet ends the answer to a change of the workers, who may never come.
const targetSet = "The target is set."

type scaleCommand struct {
	Out    scaleOut    `cmd:"" help:"Add workers."`
	In     scaleIn     `cmd:"" help:"Remove workers, without failing a request."`
	Level  scaleLevel  `cmd:"" help:"Choose the ceiling on seats (calls to the core at a time): normal, reserve or emergency."`
	Status scaleStatus `cmd:"" help:"Show the target, how many workers run, and the bottleneck."`
}

// Help is what `netbank scale --help` says first.
func (*scaleCommand) Help() string {
	return `Examples:
  netbank scale out 3 --reason "sale on 11 November" --for 2h         # three more workers, removed again after two hours
  netbank scale out --to 5 --reason "sale on 11 November" --for 2h    # five workers in all
  netbank scale in --reason "the sale is over"                        # end a temporary change (--for) now
  netbank scale in 2 --reason "quiet night"                           # two workers fewer
  netbank scale level reserve --reason "the core has room" --for 2h
  netbank scale status

More workers help when sign-ins or pages are slow; they do not help a slow core.

Commands that change something show the effect and ask first. --yes skips the question; --dry-run changes nothing. Exit code 75 means that
the leader cannot be asked (the message says what to do), or that the change is still under way. All exit codes: "netbank --help-all".`
}

// targetFlags has the flags of the commands that change the number of workers or the level.
type targetFlags struct {
	changeCommand
	For      time.Duration `help:"Go back automatically after this time, up to 744h (31 days). Default: stay."`
	Approval bool          `help:"Wait until a second operator approves."`
}

// fetchScale fetches the state of workers and level.
func (o *operator) fetchScale() (s ops.Scale, text []byte, err error) {
	if text, err = o.call(http.MethodGet, "/api/v1/scale", nil); err == nil {
		err = decodeAnswer(text, &s)
	}
	return s, text, err
}

func (w *targetFlags) body(l *ops.Lever, value uint32) (ops.WishRequest, error) {
	if w.For < 0 || w.For%time.Second != 0 || w.For > ops.WishForMax {
		return ops.WishRequest{}, usage("--for is %v; use whole seconds, up to 744h (31 days), or leave it out for a change without an end", w.For)
	}
	return ops.WishRequest{Fence: l.Fence, Value: value, ForSeconds: int64(w.For / time.Second), Reason: w.Reason, Approval: w.Approval}, nil
}

type scaleOut struct {
	targetFlags
	More int           `arg:"" optional:"" help:"How many workers to add."`
	To   int           `help:"Instead: how many workers there should be in all." default:"-1" placeholder:"N"`
	Wait time.Duration `help:"Wait up to this long until the new workers serve customers; 0s: do not wait." default:"5m"`
}

// Help is what `netbank scale out --help` says first.
func (*scaleOut) Help() string {
	return `Examples:
  netbank scale out 3 --reason "sale on 11 November" --for 2h
  netbank scale out --to 5 --reason "sale on 11 November" --for 2h

The command returns when the new workers serve customers. If they cannot start or join, it fails with the cause; the target stays.`
}

// Run asks for more workers, and returns when they serve.
func (c *scaleOut) Run(t *terminal) error {
	if (c.More > 0) == (c.To >= 0) || c.More < 0 {
		return usage("say how many workers to add, as in `netbank scale out 3 --reason \"sale\"`, or how many there should be in all, with --to")
	}
	return c.workers(t, c.Wait, func(now, _ int) (int, error) {
		to := c.To
		if c.More > 0 {
			to = now + c.More
		}
		if to < now {
			return 0, usage("--to is %d, but the target is already %s; 'netbank scale in' removes workers", to, plural(now, "worker"))
		}
		return to, nil
	})
}

type scaleIn struct {
	targetFlags
	Fewer int           `arg:"" optional:"" help:"How many workers to remove. Default, without --to: end the temporary change (--for) now."`
	To    int           `help:"Instead: how many workers there should be in all." default:"-1" placeholder:"N"`
	Wait  time.Duration `help:"Wait up to this long until the workers are gone; 0s: do not wait." default:"5m"`
}

// Help is what `netbank scale in --help` says first.
func (*scaleIn) Help() string {
	return `Examples:
  netbank scale in --reason "the sale is over"
  netbank scale in 2 --reason "quiet night"

The workers finish the requests that they have. The command returns when they are gone.`
}

// Run asks for fewer workers, and returns when they are gone.
func (c *scaleIn) Run(t *terminal) error {
	if c.Fewer > 0 && c.To >= 0 || c.Fewer < 0 {
		return usage("say how many workers to remove, as in `netbank scale in 2 --reason \"quiet night\"`, or how many there should be in all, with --to")
	}
	return c.workers(t, c.Wait, func(now, afterwards int) (int, error) {
		to := afterwards
		switch {
		case c.To >= 0:
			to = c.To
		case c.Fewer > 0:
			to = now - c.Fewer
		case to == now && now > 0:
			fmt.Fprintf(t.err, "The target of %s was set without --for and stays. To remove them: `netbank scale in --to 0 --reason \"the sale is over\"`\n",
				plural(now, "worker"))
		}
		if to > now || to < 0 {
			return 0, usage("this would make the target %d workers; it is %d now, and 'netbank scale in' can set 0 to %d", to, now, now)
		}
		return to, nil
	})
}

// workers sets the target number of workers and waits until it is reached. target chooses it, given the present target
// and the one to which a temporary change goes back.
func (w *targetFlags) workers(t *terminal, wait time.Duration, target func(now, afterwards int) (int, error)) error {
	before, _, err := w.fetchScale()
	if err != nil {
		return err
	}
	to, err := target(int(before.Workers.Value), int(before.Workers.Base))
	if err != nil {
		return err
	}
	body, err := w.body(&before.Workers, uint32(min(to, math.MaxUint32)))
	if err != nil {
		return err
	}
	w.closing = targetSet
	if err := w.change(t, "/api/v1/scale/workers", body, nil); err != nil || w.DryRun || wait <= 0 || w.Approval || before.Approval {
		return err
	}
	to = max(to, int(before.Workers.Floor))
	running := int(before.Workers.Value)
	if p := &before.Provider; p.Known && p.Running >= 0 {
		running = p.Running
	}
	f := scaleWatcher{t: t, to: to, need: to - running, began: time.Now(), silent: w.JSON, known: make(map[uint32]bool), told: make(map[string]bool)}
	for _, i := range before.Provider.Instances {
		f.told["started: "+i.Name] = true
	}
	for _, n := range before.Nodes {
		f.known[n.Node] = n.State == ops.NodeUp && n.Standby == ""
	}
	if before.Provider.Name == standbyProvider { // none is new, and one that was about to become idle may stay
		if f.need = 0; to > int(before.Workers.Value) {
			f.need = to
		}
	}
	return f.watch(&w.operator, wait)
}

const standbyProvider = "standby"

// scaleWatcher reports the progress of workers that start or stop.
type scaleWatcher struct {
	t      *terminal
	to     int
	need   int // workers to be added
	began  time.Time
	silent bool
	known  map[uint32]bool // nodes that were up before, except standby workers
	told   map[string]bool
}

// say prints each line once, with the elapsed time.
func (f *scaleWatcher) say(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	if f.told[line] || f.silent {
		return
	}
	f.told[line] = true
	f.t.say("%6.1f s  %s", time.Since(f.began).Seconds(), line)
}

// watch returns when the target number of workers run and the new ones serve customers. If the leader fails meanwhile,
// it waits for the next one.
func (f *scaleWatcher) watch(o *operator, wait time.Duration) error {
	f.say("target: %s", plural(f.to, "worker"))
	limit := f.began.Add(wait)
	var last ops.Scale
	var lost error
	var unusedSince, firstProblem time.Time
	for time.Now().Before(limit) {
		s, _, err := o.fetchScale()
		if lost = err; err == nil {
			last = s
			if f.done(&s) {
				return nil
			}
			if p := &s.Provider; p.Problem != "" {
				// It is never reset, because a worker that is started again hides the problem for a moment.
				if firstProblem = cmp.Or(firstProblem, time.Now()); time.Since(firstProblem) >= problemFor {
					return &exit.Error{Code: exitNotNow, Err: fmt.Errorf("the target of %s is not reached; netbank keeps trying, so do not repeat the command: %s; %s",
						plural(f.to, "worker"), p.Problem, p.Remedy)}
				}
			}
			if !f.unreached(&s) || unusedSince.IsZero() {
				unusedSince = time.Now()
			} else if time.Since(unusedSince) > unusedFor {
				if s.Provider.Name == standbyProvider {
					return &exit.Error{Code: exitNotNow, Err: errors.New("the workers are ready, so do not repeat the command, but requests have not reached all of them. " +
						"Check that the balancer lists them and, if no customers come now, that --customer-url leads from the leader to the balancer")}
				}
				return &exit.Error{Code: exitNotNow, Err: fmt.Errorf("the workers run, so do not repeat the command, but no balancer sends them customers: %s",
					cmp.Or(s.Balancers, "give all coordinators --traffic, as docs/scaling.md describes, or tell your balancer of the workers"))}
			}
		}
		time.Sleep(scalePollEvery)
	}
	why := "follow it with `netbank scale status`"
	switch {
	case lost != nil:
		why = lost.Error()
	case !last.Leading && last.Leader != 0:
		why = fmt.Sprintf("node %d leads now; ask that node with `netbank scale status`", last.Leader)
	case last.Provider.Problem != "":
		why = last.Provider.Problem + "; " + last.Provider.Remedy
	case last.Provider.Condition != "" && last.Provider.Running != f.to:
		why = last.Provider.Condition
	case last.Balancers != "":
		why = last.Balancers
	case slices.ContainsFunc(last.Nodes, func(n ops.Node) bool { return !f.known[n.Node] && n.Ready && !n.Serving }):
		why = "the new workers are ready, but no customer has reached them. Check that the balancers know them, and read the leader's log"
	case f.need > 0 && !slices.ContainsFunc(last.Nodes, func(n ops.Node) bool { return !f.known[n.Node] && n.State == ops.NodeUp }):
		why = "no new worker has joined the cluster; the workers' logs say why"
	}
	return &exit.Error{Code: exitNotNow, Err: fmt.Errorf("not finished within %v, but it continues in the background, so do not repeat the command: %s", wait, why)}
}

// unreached reports whether a new worker is ready, has had no customer, and may be unknown to the balancers. They must list
// each standby worker; of other workers, one that serves shows that they are found.
func (f *scaleWatcher) unreached(s *ops.Scale) bool {
	untold := (s.NoTraffic || s.Balancers != "") && !slices.ContainsFunc(s.Nodes, func(n ops.Node) bool { return n.Serving })
	return (untold || s.Provider.Name == standbyProvider && f.need > 0) &&
		slices.ContainsFunc(s.Nodes, func(n ops.Node) bool { return !f.known[n.Node] && n.Ready && !n.Serving })
}

// done reports what is new, and returns whether the target is reached.
func (f *scaleWatcher) done(s *ops.Scale) bool {
	if p := &s.Provider; p.Problem != "" {
		f.say("%s: %s; %s", p.Name, p.Problem, p.Remedy)
	} else if p.Condition != "" {
		f.say("%s: %s", p.Name, p.Condition)
	}
	if s.Balancers != "" {
		f.say("balancers: %s", s.Balancers)
	}
	if !s.Leading && s.Leader != 0 {
		f.say("node %d leads now and continues; this node does not know how far it is", s.Leader)
	}
	if !s.Provider.Known {
		return false
	}
	for _, i := range s.Provider.Instances {
		if !i.Leaving {
			f.say("started: %s", i.Name)
		}
	}
	serving := 0
	for _, n := range s.Nodes {
		if f.known[n.Node] || n.State != ops.NodeUp || n.Standby != "" && f.need == 0 {
			continue
		}
		if n.Standby == "" {
			f.say("joined: node %d", n.Node)
		}
		if n.Ready {
			f.say("ready: node %d", n.Node)
		}
		if len(n.NotReady) > 0 && time.Since(f.began) >= problemFor { // every worker is not ready at first
			f.say("not ready: node %d: %s", n.Node, strings.Join(n.NotReady, "; "))
		}
		if n.Ready && n.Serving {
			f.say("serving customers: node %d", n.Node)
			serving++
		}
	}
	if s.Provider.Leaving > 0 {
		f.say("stopping: %d", s.Provider.Leaving)
	}
	there := s.Provider.Wanted == f.to && s.Provider.Leaving == 0 && (s.Provider.Running == f.to || s.Provider.Running < 0)
	if there && serving >= f.need {
		f.say("done: %s", plural(f.to, "worker"))
		return true
	}
	return false
}

type scaleLevel struct {
	targetFlags
	Level string `arg:"" enum:"normal,reserve,emergency" help:"Level: normal, reserve or emergency."`
}

// Help is what `netbank scale level --help` says first.
func (*scaleLevel) Help() string {
	return `Examples:
  netbank scale level reserve --reason "the core has room" --for 2h
  netbank scale level normal --reason "the sale is over"

A level is a ceiling on seats. A seat is one call to the core at a time. By default the three ceilings follow from the stated capacity;
otherwise they are --core-seats, --core-seats-reserve and --core-seats-emergency. netbank may use fewer if the core works better with fewer.`
}

// Run sets the level.
func (c *scaleLevel) Run(t *terminal) error {
	before, _, err := c.fetchScale()
	if err != nil {
		return err
	}
	body, err := c.body(&before.Level, uint32(slices.Index(ops.Levels[:], c.Level)))
	if err != nil {
		return err
	}
	return c.change(t, "/api/v1/scale/level", body, nil)
}

type scaleStatus struct{ reading }

// Help is what `netbank scale status --help` says first.
func (*scaleStatus) Help() string {
	return `Examples:
  netbank scale status
  netbank scale status --json | jq .limit

Exit codes: 0 the target is reached; 75 not yet, or the leader cannot be asked; 69 the node does not answer.`
}

// Run prints the state of workers and level.
func (c *scaleStatus) Run(t *terminal) error {
	s, text, err := c.fetchScale()
	if err != nil {
		return err
	}
	if err := t.print(c.JSON, text, func() { t.printScale(&s, &c.operator) }); err != nil {
		return err
	}
	p := &s.Provider
	switch {
	case s.Leader == 0:
		return &exit.Error{Code: exitNotNow, Err: errors.New("there is no leader, and nobody else knows the progress; `netbank cluster status` says why")}
	case !s.Leading:
		return &exit.Error{Code: exitNotNow, Err: fmt.Errorf("only the leader, node %d, knows the progress; `netbank cluster status` shows the address of its operator port", s.Leader)}
	case p.Name != "" && (!p.Known || p.Problem != "" || s.Workers.Wished && (p.Wanted != int(s.Workers.Value) || p.Running >= 0 && p.Running != p.Wanted)):
		return &exit.Error{Code: exitNotNow, Err: errors.New("the target is not reached yet")}
	}
	return nil
}

func (t *terminal) printScale(s *ops.Scale, asked *operator) {
	wish := func(name, value string, l *ops.Lever, base string) {
		why := targetText(l, base)
		if l.Floor > 0 && (l.Wish == nil || l.Floor > l.Wish.Value) {
			why = " (for a plan or a campaign: see `netbank plan list` and `netbank campaign list`)"
		}
		t.say("%-10s %s%s", name, value, why)
		if w := l.Pending; w != nil {
			asks := fmt.Sprint(w.Value)
			if l == &s.Level {
				asks = ops.LevelName(w.Value)
			}
			t.say("  ! %s asks for %s, because: %s. A second operator can approve it:", w.Operator, asks, w.Reason)
			asked.command(t, fmt.Sprintf(`netbank approvals approve %d --reason "it is needed"`, w.Request))
		}
	}
	wish("workers", fmt.Sprint(s.Workers.Value), &s.Workers, fmt.Sprint(s.Workers.Base))
	level := s.Level.Value
	wish("level", fmt.Sprintf("%s: at most %s", ops.LevelName(level), plural(s.Ceilings[min(level, 2)], "seat")), &s.Level, ops.LevelName(s.Level.Base))
	p := &s.Provider
	switch {
	case p.Name == "":
		t.say("provider   none, because the coordinators were started without --scale")
	case p.Problem != "":
		t.say("provider   %s: ! %s; %s", p.Name, p.Problem, p.Remedy)
	case !p.Known && s.Leader == 0:
		t.say("provider   %s; there is no leader to start or stop workers", p.Name)
	case !p.Known && !s.Leading:
		t.say("provider   %s; ask the leader, node %d, for more", p.Name, s.Leader)
	case !p.Known:
		t.say("provider   %s, no answer yet", p.Name)
	default:
		t.say("provider   %s: target %d, running %d, stopping %d", p.Name, p.Wanted, p.Running, p.Leaving)
		if p.Condition != "" {
			t.say("  ! %s", p.Condition)
		}
	}
	if s.Balancers != "" {
		t.say("balancers  ! %s", s.Balancers)
	}
	if l := s.Limit; l != nil && s.Health != nil { // the verdict says what helps
		t.say("bottleneck %s.", l.Text)
	} else if l != nil {
		t.say("%s", strings.TrimSpace(fmt.Sprintf("bottleneck %s. %s", l.Text, l.Advice())))
	}
	if h := s.Health; h != nil {
		t.say("verdict    ! %s.", h.Text.Headline)
		t.printFinding(h.Text)
	}
	switch a := &s.Auto; {
	case !a.On:
		t.say("automatic  off")
	case a.Doing == "":
		t.say("automatic  %d to %d workers; ask the leader for more", a.Min, a.Max)
	default:
		t.say("automatic  %d to %d workers; %s", a.Min, a.Max, a.Doing)
	}
	if len(s.Nodes) == 0 {
		return
	}
	t.say("")
	table := tabwriter.NewWriter(t.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "NODE\tSTATE\tREADY\tSERVING\tOPERATOR")
	for _, n := range s.Nodes {
		serving := "-"
		if n.Serving {
			serving = "yes"
		}
		fmt.Fprintf(table, "%d\t%s\t%s\t%s\t%s\n", n.Node, n.State, readyColumn(n), serving, dash(n.Operator))
	}
	_ = table.Flush()
}

func targetText(l *ops.Lever, base string) string {
	switch w := l.Wish; {
	case w == nil:
		return " (never changed)"
	case w.Operator == "":
		return fmt.Sprintf(" (since %s, when a temporary change ended)", local(w.At))
	case w.Until == nil:
		return fmt.Sprintf(" (%s, since %s: %s)", w.Operator, local(w.At), w.Reason)
	default:
		return fmt.Sprintf(" until %s, then %s (%s: %s)", local(*w.Until), base, w.Operator, w.Reason)
	}
}
