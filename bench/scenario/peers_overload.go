package scenario

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"netbank/bench/people"
	"netbank/bench/report"
)

const peersOverloadScenario = "peers-overload"

const (
	// smallCore is the reference core with a twelfth of its capacity, so that two processors can carry ten times its peak
	// through a proxy. Its knee is near five, and not at the eight calls with which the gate begins its search.
	smallCore = "ps:0.24,0.03456"
	// mistuned is the factor by which HAProxy's limit misses the knee, in each direction.
	mistuned = 4
	// kneeShare is the share of the peak from which more calls at once count as no gain.
	kneeShare = .97
	// sweepStep is the longest measurement of one concurrency.
	sweepStep = 4 * time.Second
	// sweepFirst is the number of debits at the first concurrency, when nothing is known about the core.
	sweepFirst = 200
)

// sweepCalls are the numbers of calls at once that a sweep tries.
var sweepCalls = []int{1, 2, 3, 4, 8, 16, 32}

// peersOverload compares the gate with proxies in front of a bank without admission control.
func peersOverload() *Scenario {
	return &Scenario{
		Name: peersOverloadScenario,
		Help: "ten times the core's peak: netbank's gate beside HAProxy and Envoy, which must be installed",
		Defaults: Options{
			Seconds: 45, CoreModel: smallCore, CoreSpeed: .75, CoreSeats: 64, Pace: .1, Multiples: []float64{10}, Arms: []string{report.ArmOn}, Habits: "impatient",
			Customers: 40_000, Line: true, PeerOptions: PeerOptions{Peers: []string{HAProxy, Envoy}, HistoryRows: 1_000_000},
		},
		Short: Options{Seconds: 2, Multiples: []float64{3}, Customers: 5000},
		run:   func(ctx context.Context, b *bench) error { return b.peersOverload(ctx) },
	}
}

func (b *bench) peersOverload(ctx context.Context) error {
	b.result.Asked = "A bank could protect its core with a proxy that it already has. This run offers the same overload to netbank's gate, which does not know " +
		"how much the core bears; to HAProxy, with a limit that is right and with limits that are wrong by four times; and to Envoy, which seeks its limit " +
		"too. It counts the payments that were confirmed within two seconds of the customer's click."
	top, err := b.findPeak(ctx)
	if err != nil {
		return err
	}
	b.Fronts = slices.Concat(b.Fronts, b.proxies(top.Knee))
	for _, f := range b.Fronts {
		if !slices.Contains(b.Arms, f.Name) {
			b.Arms = append(slices.Clip(b.Arms), f.Name)
		}
	}
	t := b.rushTimes(false)
	each := t.lead + t.warmUp + b.measure() + t.coolDown + t.grace
	b.Plan(time.Duration(len(b.Arms))*(time.Duration(len(b.Multiples))*each+10*time.Second) + lineStay)
	for _, arm := range b.Arms {
		b.jobs = 0 // so that all arms get the same customers at the same moments
		if err := b.overloadArm(ctx, arm); err != nil {
			return fmt.Errorf("%s: %w", arm, err)
		}
	}
	for _, multiple := range b.Multiples {
		b.peersHeadlines(multiple)
	}
	b.note("netbank knows only a ceiling of %d calls. Its new customers wait in a line; those of a proxy sign in, and are refused when they confirm.", b.CoreSeats)
	for _, f := range b.Fronts {
		b.noteFront(&f)
	}
	b.leftOutPeers(HAProxy, Envoy)
	b.leftOut("Express debits and balance inquiries.", "A core that changes during the run.", "Network delays and losses.")
	return nil
}

// proxies returns the arms of the peers.
func (b *bench) proxies(knee int) (all []Front) {
	if slices.Contains(b.Peers, HAProxy) {
		all = append(all, Front{Name: "haproxy-knee", Proxy: Proxy{HAProxy, knee}}, Front{Name: "haproxy-high", Proxy: Proxy{HAProxy, knee * mistuned}})
		if knee > 1 {
			all = append(all, Front{Name: "haproxy-low", Proxy: Proxy{HAProxy, max(knee/mistuned, 1)}})
		} else {
			b.leftOut("HAProxy with a limit below the knee, which is 1.")
		}
	}
	if slices.Contains(b.Peers, Envoy) {
		all = append(all, Front{Name: Envoy, Proxy: Proxy{Peer: Envoy}})
	}
	return all
}

// findPeak asks the simulated core for its peak, or measures that of the PostgreSQL core.
func (b *bench) findPeak(ctx context.Context) (top peak, err error) {
	b.Do("finding the core's peak")
	if err := b.raise(ctx, b.bankOf(report.ArmOff)); err != nil {
		return top, err
	}
	defer b.lower()
	how := fmt.Sprintf("The core is simulated, and knows its peak. Its model is %s at %v times its speed.", b.CoreModel, b.CoreSpeed)
	if b.Postgres {
		top, err = b.sweep(ctx)
		b.swept = top.DebitsPerSecond
		how = fmt.Sprintf("The core is PostgreSQL. Each debit also reads a table of %d rows, so that this machine can offer many times the peak. "+
			"The peak is the best rate of a sweep, and the knee the fewest calls at once that reached %.0f %% of it.", b.HistoryRows, 100*kneeShare)
	} else if err = b.target.coreSpeed(ctx, b.CoreSpeed); err == nil {
		top, err = b.target.peak(ctx)
	}
	if err != nil {
		return top, err
	}
	if top.Unlimited || top.Knee < 1 {
		return top, fmt.Errorf("the core model %s has no knee; choose another with --core-model, such as ps", b.CoreModel)
	}
	b.Say("  the peak is %.1f debits/s, the knee %d calls", top.DebitsPerSecond, top.Knee)
	b.note("%s The peak is %.1f debits a second, and the knee is at %d calls.", how, top.DebitsPerSecond, top.Knee)
	return top, nil
}

// sweep measures the core with more and more confirmations at once.
func (b *bench) sweep(ctx context.Context) (peak, error) {
	rates := make([]float64, len(sweepCalls))
	measure := min(b.measure(), sweepStep)
	for i, calls := range sweepCalls {
		name := fmt.Sprintf("sweep-%d", calls)
		b.Do(name)
		job := people.Job{Kind: people.Confirm, AtOnce: max(calls, b.rig.Generators().Number()), Measure: measure, Grace: overloadGrace, Connections: b.Connections}
		customers := sweepFirst
		if best := slices.Max(rates); best > 0 {
			// The first calls begin together, and some are answered sooner than any later one.
			job.WarmUp = max(measure/4, time.Duration(float64(calls)/best*float64(time.Second)))
			customers = int(2*best*(job.WarmUp+measure).Seconds()) + 2*calls // no more, because each must sign in first
		}
		if job.Customers = (people.Range{From: b.customer, To: b.customer + customers}); job.Customers.To > b.Customers {
			return peak{}, fmt.Errorf("the sweep needs more than %d customers; raise --customers, or slow the core with --history-rows", b.Customers)
		}
		b.customer += customers
		phase := report.Phase{Name: name, What: fmt.Sprintf("%d confirmations at once, without admission control", calls), Server: "bank", Unit: "payments", RequestsEach: requestsEach[people.Confirm]}
		o, err := b.alone(ctx, phase, job)
		if err != nil {
			return peak{}, err
		}
		// Little's law. A count would depend on whether the last calls end just before the end or just after it.
		if mean := o.Load.Latency.Mean(); mean > 0 {
			rates[i] = float64(job.AtOnce) / time.Duration(mean).Seconds()
		}
	}
	top := peakOf(rates)
	if top.DebitsPerSecond == 0 {
		return top, errors.New("the core completed no debit in the sweep; lower --history-rows, or raise --seconds")
	}
	return top, b.audit(ctx, "sweep")
}

// peakOf reads the rates at sweepCalls.
func peakOf(rates []float64) peak {
	best := slices.Max(rates)
	return peak{DebitsPerSecond: best, Knee: sweepCalls[slices.IndexFunc(rates, func(r float64) bool { return r >= kneeShare*best })]}
}

// peersHeadlines adds a headline for each arm at one multiple, which says who is ahead.
func (b *bench) peersHeadlines(multiple float64) {
	name := fmt.Sprintf("confirmed in time at %v × the core's peak: ", multiple)
	own := b.result.Phase(overloadName(report.ArmOn, multiple))
	if own != nil {
		b.headline(report.Headline{
			Name: name + "netbank", Value: own.GoodputPercent, Unit: "% of the peak", Against: "the core's peak", Baseline: 100,
			Text: fmt.Sprintf("The rate of payments that were confirmed within %v, with a gate that does not know the knee.", confirmObjective),
		})
	}
	for _, f := range b.Fronts {
		p := b.result.Phase(overloadName(f.Name, multiple))
		h := report.Headline{Name: name + f.Name, Value: p.GoodputPercent, Unit: "% of the peak", Against: "the core's peak", Baseline: 100, Text: f.describe() + "."}
		if own != nil {
			h.Against, h.Baseline = "netbank", own.GoodputPercent
			h.Text += " " + whoIsAhead(f.Name, p.GoodputPercent, own.GoodputPercent)
		}
		b.headline(h)
		// All who come sign in before a proxy can refuse them.
		if signedIn := stepNamed(p, people.StepSignIn).Completed; float64(signedIn) < reaching*float64(p.Offered) {
			b.void("%s: only %d of %d customers could sign in, so the machine was measured and not the proxy; use an idle machine or a slower core", p.Name, signedIn, p.Offered)
		}
	}
}

// reaching is the share of customers who must get as far as a proxy's limit.
const reaching = .9

// tie is the share by which two figures of one run may differ by chance.
const tie = .02

func whoIsAhead(peer string, theirs, ours float64) string {
	switch {
	case theirs > ours*(1+tie):
		return peer + " is ahead of netbank."
	case ours > theirs*(1+tie):
		return "netbank is ahead."
	}
	return "The two are level."
}
