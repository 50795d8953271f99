package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"netbank/bench/people"
	"netbank/bench/report"
)

// Scaled is the state of the workers, as the leader sees it.
type Scaled struct {
	Wished  int // requested by operators
	Wanted  int // requested from the provider; negative: not known yet
	Running int
	Leaving int
	Workers []ScaledWorker
}

// ScaledWorker is a worker that is a member of the cluster, as the leader sees it.
type ScaledWorker struct {
	Node               uint32
	Operator           string // URL of its operator port; empty: not known yet
	Up, Ready, Serving bool
}

// Limits of the scenario scale-out.
const (
	// firstPaymentObjective is the time after the command within which the first new worker should have handled a
	// payment.
	firstPaymentObjective = 2 * time.Second
	// scaleTolerance is how far the rate of sign-ins may be from the expected one, as a share of it.
	scaleTolerance = .1
	// firstPaymentWait is how long to wait for a new worker's first payment after the command has returned.
	firstPaymentWait = 6 * time.Second
	// scalePoll is the interval in which new workers are observed.
	scalePoll = 20 * time.Millisecond
	// overCapacity is the rate of new customers, relative to what the highest number of workers can sign in.
	overCapacity = 1.3
	// scaleTries is how often customers try in all. If the bank is busy, they wait as long as it asks before they try
	// again.
	scaleTries = 3
)

// scaleOut adds workers under load, and removes them again.
func scaleOut() *Scenario {
	return &Scenario{
		Name: "scale-out",
		Help: "more sign-ins than two workers can handle; an operator scales to five workers and back to two: how soon do they help, and does any request fail?",
		Defaults: Options{
			Seconds: 20, Nodes: 3, Workers: 2, WorkersAfter: 5, WorkerSignIns: 15, Customers: 20_000, Connections: 1024, Pace: .02, Down: 2, Settle: 6, CoreModel: "fixed:15ms", CoreSeats: 64,
		},
		Short:   Options{Seconds: 6, Customers: 10_000},
		cluster: true,
		run:     func(ctx context.Context, b *bench) error { return b.scaleOut(ctx) },
	}
}

func (b *bench) scaleOut(ctx context.Context) error {
	b.result.Asked = fmt.Sprintf("In 2010, one bank closed for an hour to add machines. Here, more customers come than %d workers can sign in. Each worker is limited to %v sign-ins per second, and coordinators serve no customers. "+
		"With the product's own command, an operator scales to %d workers, and later back to %d. How soon does a new worker handle a payment, how many more customers can sign in, and does any request fail?",
		b.Workers, b.WorkerSignIns, b.WorkersAfter, b.Workers)
	b.Plan(3*b.measure() + 2*b.settle() + clusterGrace)
	if err := b.raise(ctx, Bank{PasswordHash: "cheap", Wished: true, WorkersFirst: true, WorkerSignIns: b.WorkerSignIns, Balancer: b.Balancer}); err != nil {
		return err
	}
	defer b.lower()
	if _, err := b.target.Cluster.Scale(ctx, "out", "--to", strconv.Itoa(b.Workers)); err != nil {
		return err
	}
	b.Rate = cmp.Or(b.Rate, overCapacity*b.WorkerSignIns*float64(b.WorkersAfter))
	b.Do(fmt.Sprintf("%.0f customers per second", b.Rate))
	habits := b.customers(people.Patient())
	habits.Own, habits.Tries, habits.Watch = true, scaleTries, clusterWatch
	s := scaling{bench: b}
	phase := report.Phase{Name: "scale-out", What: "whole payments, including the sign-in, while the number of workers changes"}
	o, err := b.disturbed(ctx, phase, habits, s.run)
	if err != nil {
		return err
	}
	s.judge(o)
	return b.audit(ctx, "")
}

// scaling does the operator's part under load.
type scaling struct {
	*bench
	spans  [3]span // periods with a constant number of workers: before, with more, and after
	events []report.Disturbance
}

// span is a period of the run.
type span struct{ from, until time.Time }

// run changes the number of workers.
func (s *scaling) run(ctx context.Context) (err error) {
	if s.spans[0], err = s.quiet(ctx, time.Now()); err != nil {
		return err
	}
	for i, verb := range []struct {
		word string
		to   int
	}{{"out", s.WorkersAfter}, {"in", s.Workers}} {
		c := report.Scaling{Command: fmt.Sprintf("netbank scale %s --to %d", verb.word, verb.to), Workers: verb.to}
		asked := time.Now()
		c.Second = asked.Sub(s.result.Started).Seconds()
		if err := s.command(ctx, &c, verb.word, s.KillLeader && i == 0); err != nil {
			return err
		}
		if s.spans[i+1], err = s.quiet(ctx, laterOf(asked.Add(s.settle()), time.Now())); err != nil {
			return err
		}
		s.result.Scalings = append(s.result.Scalings, c)
	}
	return nil
}

// settle is how long balancers may take after a command before sign-ins are counted again.
func (b *bench) settle() time.Duration { return time.Duration(b.Settle * float64(time.Second)) }

func laterOf(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// quiet waits until a period that starts at from has passed.
func (s *scaling) quiet(ctx context.Context, from time.Time) (span, error) {
	until := from.Add(s.measure())
	return span{from, until}, pause(ctx, time.Until(until))
}

// command runs the operator's command and watches the workers until the command has returned and the new workers have
// handled payments.
func (s *scaling) command(ctx context.Context, c *report.Scaling, verb string, kill bool) error {
	began := time.Now()
	before, err := s.target.Cluster.Scaled(ctx)
	if err != nil {
		return err
	}
	watch := watcher{bench: s.bench, began: began, known: make(map[uint32]bool), to: c.Workers}
	for _, w := range before.Workers {
		watch.known[w.Node] = true
	}
	watching, stop := context.WithCancel(ctx)
	defer stop()
	var (
		tasks  sync.WaitGroup
		killed error
	)
	tasks.Go(func() { watch.run(watching) })
	if kill {
		tasks.Go(func() { killed = s.kill(ctx, c.Workers) })
	}
	said, err := s.target.Cluster.Scale(ctx, verb, "--to", strconv.Itoa(c.Workers))
	c.DoneMs = ms(time.Since(began))
	s.note("`%s` printed: %s", c.Command, strings.Join(strings.FieldsFunc(said, func(r rune) bool { return r == '\n' }), " · "))
	if err == nil && verb == "out" {
		// The first payment may come shortly after the command has returned.
		for limit := time.Now().Add(firstPaymentWait); !watch.paid() && time.Now().Before(limit) && err == nil; {
			err = pause(ctx, scalePoll)
		}
	}
	stop()
	tasks.Wait()
	c.Most, c.Nodes = watch.most, watch.nodes
	slices.SortFunc(c.Nodes, func(a, b report.ScaledNode) int { return cmp.Compare(a.PaidMs, b.PaidMs) })
	if err = errors.Join(err, killed); err != nil {
		return err
	}
	now, err := s.target.Cluster.Scaled(ctx)
	if err == nil && (now.Wished != c.Workers || now.Running != c.Workers || now.Leaving != 0) {
		s.fail("%s returned, but %d workers are requested, %d are running and %d are leaving", c.Command, now.Wished, now.Running, now.Leaving)
	}
	return err
}

// kill ends the leader as soon as the requested number of workers is committed, and starts it again a little later.
func (s *scaling) kill(ctx context.Context, wished int) error {
	for {
		now, err := s.target.Cluster.Scaled(ctx)
		if err == nil && now.Wished == wished {
			break
		}
		if err := pause(ctx, time.Millisecond); err != nil {
			return err
		}
	}
	e, err := s.killLeader(ctx)
	s.events = append(s.events, e)
	return err
}

// watcher observes the progress of new workers.
type watcher struct {
	*bench
	began time.Time
	known map[uint32]bool // workers that existed before
	to    int

	lock  sync.Mutex
	most  int
	nodes []report.ScaledNode
}

// paid reports whether all new workers have handled a payment.
func (w *watcher) paid() bool {
	w.lock.Lock()
	defer w.lock.Unlock()
	return len(w.nodes) >= w.to-len(w.known) && !slices.ContainsFunc(w.nodes, func(n report.ScaledNode) bool { return n.PaidMs == 0 })
}

func (w *watcher) run(ctx context.Context) {
	for ctx.Err() == nil {
		if s, err := w.target.Cluster.Scaled(ctx); err == nil { // fails while no node leads
			w.look(ctx, &s)
		}
		_ = pause(ctx, scalePoll)
	}
}

// look records what has changed.
func (w *watcher) look(ctx context.Context, s *Scaled) {
	w.lock.Lock()
	defer w.lock.Unlock()
	w.most = max(w.most, s.Running)
	since := func(at *float64, yes bool) {
		if yes && *at == 0 {
			*at = ms(time.Since(w.began))
		}
	}
	for _, worker := range s.Workers {
		if w.known[worker.Node] || !worker.Up {
			continue
		}
		i := slices.IndexFunc(w.nodes, func(n report.ScaledNode) bool { return n.Node == worker.Node })
		if i < 0 {
			i = len(w.nodes)
			w.nodes = append(w.nodes, report.ScaledNode{Node: worker.Node})
		}
		n := &w.nodes[i]
		since(&n.JoinedMs, true)
		since(&n.WarmMs, worker.Ready)
		since(&n.ServingMs, worker.Serving)
		if n.PaidMs == 0 && worker.Operator != "" {
			debits, err := w.target.debits(ctx, worker.Operator)
			since(&n.PaidMs, err == nil && debits > 0)
		}
	}
}

// judge computes the results from the observations.
func (s *scaling) judge(o *people.Outcome) {
	rates := make([]float64, len(s.spans))
	for i, span := range s.spans {
		for _, at := range o.SignIns {
			if !at.Before(span.from) && at.Before(span.until) {
				rates[i]++
			}
		}
		rates[i] /= span.until.Sub(span.from).Seconds()
	}
	for i := range s.result.Scalings {
		s.result.Scalings[i].SignInsPerSecond = rates[i+1]
	}
	stallsOf(o.Confirmations, s.events, s.result.Started, s.loadEnd)
	s.result.Disturbances = s.events
	out, share := &s.result.Scalings[0], float64(s.WorkersAfter)/float64(s.Workers)
	ratio := 0.
	if rates[0] > 0 {
		ratio = rates[1] / rates[0]
	}
	first := 0.
	if len(out.Nodes) > 0 {
		first = out.Nodes[0].PaidMs / 1e3
	}
	failed, busy := int64(0), int64(0)
	for i := range o.Load.Steps {
		if step := &o.Load.Steps[i]; step.Name != people.StepWord {
			failed, busy = failed+step.Failed+step.Abandoned, busy+step.Refused
		}
	}
	for _, h := range []report.Headline{
		{
			Name: fmt.Sprintf("sign-ins with %d workers, relative to %d workers", s.WorkersAfter, s.Workers), Value: ratio, Unit: "times", Against: fmt.Sprintf("the ratio of the numbers of workers; %.0f %% more or less is allowed", 100*scaleTolerance), Baseline: share,
			Text: fmt.Sprintf("Sign-ins per second, counted by the customers: %.1f with %d workers, %.1f with %d, and %.1f with %d again.", rates[0], s.Workers, rates[1], s.WorkersAfter, rates[2], s.Workers),
		},
		{
			Name: "first payment on a new worker", Value: first, Unit: "s", Against: "the allowed maximum", Baseline: firstPaymentObjective.Seconds(),
			Text: "The time from the operator's command until the core had answered the first payment that a new worker admitted. It includes the customer's way from the sign-in page to the confirmation.",
		},
		{
			Name: "failed requests", Value: float64(failed), Unit: "requests", Against: "the allowed maximum", Baseline: 0,
			Text: fmt.Sprintf("Requests without an answer, with a broken connection, or with an error as the answer. Another %d requests got the page that asks the customer to come back in a moment. They are not failures, because more customers came than could sign in.", busy),
		},
		{
			Name: "the command returned", Value: out.DoneMs / 1e3, Unit: "s", Against: "", Text: "By then, all new workers had answered a customer who came through the balancer. There is no baseline for this.",
		},
	} {
		s.headline(h)
	}
	if s.KillLeader {
		s.headline(report.Headline{
			Name: "highest number of workers, although the leader died", Value: float64(out.Most), Unit: "workers", Against: "requested", Baseline: float64(s.WorkersAfter),
			Text: "The leader was killed as soon as the request was committed, before the new workers had started. The next leader must start the requested number of workers, and not more.",
		})
	}
	if out.Most > s.WorkersAfter {
		s.fail("%d workers ran at the same time, but only %d were requested", out.Most, s.WorkersAfter)
	}
	s.note("Each worker checks at most %v passwords per second, so that several workers on one machine each have their own capacity. Only the lab has this limit. Coordinators serve customers only while no worker is ready.", s.WorkerSignIns)
	s.note("Each customer has a separate connection. Customers need only %v of a patient person's time for reading and typing, so that this time is short compared with the objective of two seconds.", s.Pace)
	if s.KillLeader {
		s.note("The leader was killed when the request had been committed. Requests that it was handling may fail, because its connections end with it.")
	}
	s.leftOut("The time to start new machines: here, the workers are processes on the same machine.")
}
