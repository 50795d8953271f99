package scenario

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"netbank/bench/people"
	"netbank/bench/report"
)

const (
	providerCapacity = 20 // sign-ins a second, which leaves two processors mostly idle
	providerMultiple = 4
	providerSeconds  = 195
	providerHalves   = 75 * time.Second // into the rush
	// providerGrace is enough for those who have sent a code. Those who wait at a jammed provider would use any longer one.
	providerGrace = 10 * time.Second
)

// providerSpan is a part of the rush whose figures count.
type providerSpan struct {
	name     string
	from, to time.Duration
	capacity float64
}

// providerSpans end so early that those who are let in during them have signed in before the provider changes, or the run ends.
var providerSpans = [2]providerSpan{
	{"steady", 20 * time.Second, 65 * time.Second, providerCapacity},
	{"halved", providerHalves + time.Minute, 180 * time.Second, providerCapacity / 2},
}

// providerArm is what the rush at one bank has shown.
type providerArm struct {
	phase       *report.Phase
	outcome     *people.Outcome
	bottlenecks [len(providerSpans)]string // in the bank's status, at the end of each span
}

func identityProvider() *Scenario {
	core := pool(20)
	return &Scenario{
		Name: "provider", Help: "a rush of customers who sign in at a simulated identity provider, whose capacity then halves",
		Defaults: Options{Seconds: providerSeconds, Customers: 20_000, CoreModel: core.model, CoreSeats: core.seats, Line: true},
		Short:    Options{Seconds: 10, Customers: 2000, Pace: .1},
		run: func(ctx context.Context, b *bench) error {
			return (&bottleneckRun{bench: b, bottleneck: bottleneck{
				what: fmt.Sprintf("a simulated identity provider of %d sign-ins a second", providerCapacity),
				core: core, seconds: providerSeconds, stated: true, calm: ordinary, lead: 15 * time.Second, provider: true, rate: providerCapacity,
			}}).runProvider(ctx)
		},
	}
}

func (r *bottleneckRun) runProvider(ctx context.Context) error {
	r.result.Asked = "The bottleneck is " + r.what + ", and later half as many. How much of it does the bank use, and who has to act again after being let in? " +
		"One bank has the first capacity in its policy throughout, and the other has none."
	r.Multiples = []float64{providerMultiple}
	r.CoreSpeed = r.core.speed
	r.lead = r.shortened(r.lead)
	r.Plan(2 * (r.lead + r.measure() + providerGrace))
	r.leftOut("Customers who give up waiting in the line, or at the provider's form.", "Network delays and losses.")
	if r.Seconds < r.seconds {
		r.note("All times are shortened, but the bank's are not. Only a run of %d s shows how it follows the provider.", providerSeconds)
	}
	defer r.lower()
	r.Bottleneck = "rate not stated"
	r.unpaced = true
	baseline, err := r.rushAtProvider(ctx, r.Bottleneck)
	if err != nil {
		return err
	}
	r.Bottleneck = "rate stated"
	r.unpaced = false
	paced, err := r.rushAtProvider(ctx, "")
	if err != nil {
		return err
	}
	r.providerHeadlines(paced, baseline)
	r.busyHeadline(paced.phase)
	return nil
}

// rushAtProvider starts a bank, offers the rush, and audits it under a name.
func (r *bottleneckRun) rushAtProvider(ctx context.Context, audited string) (*providerArm, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := r.start(ctx); err != nil {
		return nil, err
	}
	var (
		arm    providerArm
		events errgroup.Group
	)
	target := r.target
	at := func(t time.Duration, do func() error) {
		events.Go(func() error {
			if err := pause(ctx, r.lead+r.shortened(t)); err != nil {
				return err
			}
			return do()
		})
	}
	r.onStart = func() {
		at(providerHalves, func() error { return target.SetProviderCapacity(ctx, providerCapacity/2) })
		for i, span := range providerSpans {
			at(span.to, func() (err error) {
				arm.bottlenecks[i], err = target.Bottleneck(ctx)
				return err
			})
		}
	}
	job := r.job()
	job.Grace = providerGrace
	job.Customers = people.Range{From: 2, To: r.Customers} // the second has a password
	var err error
	if arm.phase, arm.outcome, err = r.offer(ctx, job); err != nil {
		return nil, err
	}
	return &arm, errors.Join(events.Wait(), r.audit(ctx, audited))
}

// providerHeadlines compares the two banks in each span, and in the whole rush.
func (r *bottleneckRun) providerHeadlines(paced, baseline *providerArm) {
	const against = "without a stated rate"
	actedAgain := func(name string, from, to time.Duration) {
		h := actedAgainBetween(paced.outcome, from, to)
		h.Name += ", " + name
		h.Against = against
		h.Baseline = actedAgainBetween(baseline.outcome, from, to).Value
		r.headline(h)
	}
	for i, span := range providerSpans {
		from, to := r.shortened(span.from), r.shortened(span.to)
		used := func(arm *providerArm) float64 {
			return 100 * meanOf(arm.phase, from, to, func(s report.RushSecond) int64 { return s.SignIns }) / span.capacity
		}
		r.headline(report.Headline{
			Name: "provider used, " + span.name, Value: used(paced), Unit: "% of its capacity", Against: against, Baseline: used(baseline),
			Text: fmt.Sprintf("Sign-ins from second %.0f to %.0f that customers waited for, of %.0f a second. The bank then named its bottleneck as %q, and %s as %q.",
				from.Seconds(), to.Seconds(), span.capacity, paced.bottlenecks[i], against, baseline.bottlenecks[i]),
		})
		actedAgain(span.name, r.lead+from, r.lead+to)
	}
	actedAgain("whole rush", r.lead, r.lead+r.measure())
}
