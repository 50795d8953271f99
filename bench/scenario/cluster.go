package scenario

import (
	"context"
	"fmt"
	"slices"
	"time"

	"netbank/bench/demo"
	"netbank/bench/load"
	"netbank/bench/machine"
	"netbank/bench/people"
	"netbank/bench/report"
)

// Cluster controls the nodes of a bank with several nodes.
type Cluster interface {
	// Nodes returns the current state of the nodes, including who leads.
	Nodes(ctx context.Context) ([]demo.Node, error)
	// Kill ends a node with SIGKILL, and returns when its process is gone.
	Kill(ctx context.Context, name string) error
	// Stop asks a node to end, and returns when its process is gone. It returns an error if the node had to be killed.
	Stop(ctx context.Context, name string) error
	// Start starts a node that has ended, and returns when it is ready.
	Start(ctx context.Context, name string) error
	// Replace removes a node that has ended from the cluster, with all its data, and adds a new one. It returns when
	// the new node is ready and, if it is a coordinator, can vote.
	Replace(ctx context.Context, name string) error
	// Scale runs `netbank scale` with these arguments, like an operator, and returns its output.
	Scale(ctx context.Context, words ...string) (string, error)
	// Scaled returns the state of the workers, as the leader sees it.
	Scaled(ctx context.Context) (Scaled, error)
	// Used returns what each node has used so far, including the time before restarts.
	Used() map[string]machine.Process
}

// Limits of the scenarios with a cluster.
const (
	// clusterGrace is how long flows may continue after the last customer has come. It is longer than a payment can be
	// in doubt.
	clusterGrace = 30 * time.Second
	// clusterWatch is how long a customer stays on a page that does not know the outcome yet.
	clusterWatch = 25 * time.Second
	// onceMore is how often a form is sent at most: one repetition.
	onceMore = 2
)

// onceMoreAtOnce returns the habits of customers who repeat a request once, immediately, if it was refused or not
// answered, whatever the page asks for.
func (b *bench) onceMoreAtOnce() people.Habits {
	h := b.customers(people.Patient())
	h.Patience, h.Tries, h.RetryAfter, h.Heeds, h.Watch = 0, onceMore, 0, false, clusterWatch
	return h
}

// disturbed calls disturb after a warm-up. Customers come until it returns, however long the machine takes.
func (b *bench) disturbed(ctx context.Context, p report.Phase, habits people.Habits, disturb func(ctx context.Context) error) (*people.Outcome, error) {
	warmUp := b.warmUp() + habits.Think.Whole()
	p.OfferedPerSecond, p.RequestsEach, p.Unit, p.Server = b.Rate, requestsEach[people.Flow], "payments", "bank"
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	b.end = make(chan struct{})
	b.onStart = func() {
		go func() {
			err := pause(ctx, warmUp)
			if err == nil {
				err = disturb(ctx)
			}
			if err != nil {
				cancel()
			}
			b.loadEnd = time.Now()
			close(b.end)
			done <- err
		}()
	}
	o, err := b.alone(ctx, p, people.Job{
		Kind: people.Flow, Curve: load.Constant(b.Rate), WarmUp: warmUp, Measure: load.MeasureMax - warmUp, Grace: clusterGrace, Habits: habits, SLO: stallObjective,
		Connections: b.Connections, Trace: true,
	})
	started := b.onStart == nil
	if b.onStart = nil; !started {
		return nil, err
	}
	if failed := <-done; failed != nil {
		return nil, failed
	}
	if err == nil && b.loadEnd.Sub(o.Start) > load.MeasureMax {
		return nil, fmt.Errorf("the changes to the cluster outlasted the longest load, %v; use fewer --seconds", load.MeasureMax)
	}
	return o, err
}

// answers reports the confirmations without a definite answer.
func (b *bench) answers(all []people.Confirmation) {
	without, rejected, why := 0, 0, make(map[string]int)
	for _, c := range all {
		switch c.Word {
		case "":
			without++
			why[c.Why]++
			b.note("The customer who confirmed payment %s at second %.1f left without a definite answer after %v: %s.", c.Payment, c.Sent.Sub(b.result.Started).Seconds(), c.Took.Round(time.Millisecond), c.Why)
		case "RJCT":
			rejected++
		}
	}
	b.headline(report.Headline{
		Name: "confirmations without a definite answer", Value: float64(without), Unit: fmt.Sprintf("of %d", len(all)), Against: "the allowed maximum", Baseline: 0,
		Text: "Customers who pressed the button, tried once more if there was no answer, and left without knowing the payment's outcome.",
	})
	if rejected > 0 {
		b.note("%d payments were rejected because their permission to debit was lost with a node. Nothing was charged.", rejected)
	}
	if without > 0 {
		b.Say("  without a definite answer: %v", why)
	}
}

// pause sleeps for d, or until ctx ends.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// leader waits until a node leads, and returns its name.
func (b *bench) leader(ctx context.Context) (string, error) {
	for {
		nodes, err := b.target.Cluster.Nodes(ctx)
		if err != nil {
			return "", err
		}
		if i := slices.IndexFunc(nodes, func(n demo.Node) bool { return n.Leader && n.PID != 0 }); i >= 0 {
			return nodes[i].Name, nil
		}
		if err := pause(ctx, 50*time.Millisecond); err != nil {
			return "", err
		}
	}
}

// stallsOf computes the effect of each disturbance on confirmations: the longest wait from the moment at which the
// customer wanted to send the code until the definite answer, and the longest time before the next disturbance in which
// no customer was told that a payment succeeded. A confirmation belongs to the first disturbance during its wait or, if
// there was none, to the last one before. end is when customers stop coming; the last disturbance counts until then.
func stallsOf(all []people.Confirmation, events []report.Disturbance, began, end time.Time) {
	at := func(i int) time.Time {
		if i == len(events) {
			return end
		}
		return seconds(began, events[i].Second)
	}
	var paid []time.Time
	for _, c := range all {
		if c.Word == "ACSC" {
			paid = append(paid, c.Sent.Add(c.Took))
		}
	}
	slices.SortFunc(paid, time.Time.Compare)
	for _, c := range all {
		i := slices.IndexFunc(events, func(e report.Disturbance) bool { return !seconds(began, e.Second).Before(c.Sent) })
		if i < 0 {
			i = len(events)
		}
		if i == len(events) || seconds(began, events[i].Second).After(c.Sent.Add(c.Took)) {
			i--
		}
		if i < 0 {
			continue
		}
		e := &events[i]
		e.Confirmations++
		e.LongestMs = max(e.LongestMs, ms(c.Took))
		if c.Word == "" {
			e.Unanswered++
		}
		if c.Took > stallObjective {
			e.Late++
		}
	}
	for i := range events {
		e, from, until := &events[i], at(i), at(i+1)
		last := from
		for _, t := range paid {
			if t.After(from) && !last.After(until) {
				e.GapMs, last = max(e.GapMs, ms(t.Sub(last))), t
			}
		}
	}
}

func seconds(since time.Time, n float64) time.Time {
	return since.Add(time.Duration(n * float64(time.Second)))
}

// quantile returns the smallest value for which at least the given share of all values is not greater, or 0 if there
// are none.
func quantile(values []float64, share float64) float64 {
	if len(values) == 0 {
		return 0
	}
	values = slices.Sorted(slices.Values(values))
	at := int(share*float64(len(values))+.999999) - 1
	return values[min(max(at, 0), len(values)-1)]
}
