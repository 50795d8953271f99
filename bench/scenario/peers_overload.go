package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"netbank/bench/load"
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
	// A sweep's rates from plateauShare of the second best on differ by chance. From kneeShare of their median on, more
	// calls at once count as no gain.
	plateauShare = .85
	kneeShare    = .95
	// historyRows is how many rows PostgreSQL reads for each debit by default.
	historyRows = 1_000_000
	// sweepStep is the longest measurement of one concurrency.
	sweepStep = 4 * time.Second
	// sweepFirst is the number of debits at the first concurrency, when nothing is known about the core.
	sweepFirst = 200
)

// sweepCalls are the numbers of calls at once that a sweep tries.
var sweepCalls = []int{1, 2, 3, 4, 8, 16, 32}

// peerArms are the names of the arms. Each proxy's begins with that of its peer.
var peerArms = []string{"netbank", "haproxy-knee", "haproxy-queue", "haproxy-high", "haproxy-low", Envoy}

// peersOverload compares the gate with proxies in front of a bank without admission control.
func peersOverload() *Scenario {
	return &Scenario{
		Name: peersOverloadScenario,
		Help: "ten times the core's peak: netbank's gate beside HAProxy and Envoy, which must be installed",
		Defaults: Options{
			Seconds: 45, CoreModel: smallCore, CoreSpeed: .75, CoreSeats: 64, Pace: .1, Multiples: []float64{10}, Arms: []string{report.ArmOn}, Habits: "impatient",
			Customers: 40_000, Line: true, PeerOptions: PeerOptions{Peers: []string{HAProxy, Envoy}, HistoryRows: historyRows},
		},
		Short: Options{Seconds: 2, Multiples: []float64{3}, Customers: 5000},
		run:   func(ctx context.Context, b *bench) error { return b.peersOverload(ctx) },
	}
}

func (b *bench) peersOverload(ctx context.Context) error {
	b.result.Asked = "A bank could protect its core with a proxy that it already has. This run offers the same overload to netbank's gate, which does not know " +
		"how much the core bears; to HAProxy, with a limit that is right and with limits that are wrong by four times; and to Envoy, which seeks its limit " +
		"too. " + rushQuestion
	if err := b.findPeak(ctx); err != nil {
		return err
	}
	if b.top.Unlimited || b.top.Knee < 1 {
		return fmt.Errorf("the core model %s has no knee; choose another with --core-model, such as ps", b.CoreModel)
	}
	proxies := b.proxies(b.top.Knee)
	if len(b.Peers) > 0 && b.Only != "" {
		if b.Arms, proxies = nil, slices.DeleteFunc(proxies, func(f Front) bool { return f.Name != b.Only }); len(proxies) == 0 {
			return fmt.Errorf("there is no arm %s, because the knee is at one call; choose another core", b.Only)
		}
	}
	b.Fronts = slices.Concat(b.Fronts, proxies)
	for _, f := range b.Fronts {
		if !slices.Contains(b.Arms, f.Name) {
			b.Arms = append(slices.Clip(b.Arms), f.Name)
		}
	}
	t := b.rushTimes(false)
	each := t.lead + t.warmUp + b.measure() + t.coolDown + overloadGrace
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
	b.rushHeadlines(slices.Max(b.Multiples))
	b.note("netbank knows only a ceiling of %d seats. Its new customers wait in a line; those of a proxy sign in, and are refused when they confirm.", b.CoreSeats)
	for _, f := range b.Fronts {
		b.noteFront(&f)
	}
	b.leftOutPeers(HAProxy, Envoy)
	b.noteRush()
	return nil
}

// proxies returns the arms of the peers.
func (b *bench) proxies(knee int) (all []Front) {
	if slices.Contains(b.Peers, HAProxy) {
		all = []Front{
			{Name: "haproxy-knee", Proxy: Proxy{Peer: HAProxy, MaxConn: knee}},
			{Name: "haproxy-queue", Proxy: Proxy{Peer: HAProxy, MaxConn: knee, Queues: true}},
			{Name: "haproxy-high", Proxy: Proxy{Peer: HAProxy, MaxConn: knee * mistuned}},
		}
		if knee > 1 {
			all = append(all, Front{Name: "haproxy-low", Proxy: Proxy{Peer: HAProxy, MaxConn: max(knee/mistuned, 1)}})
		} else {
			b.leftOut("HAProxy with a limit below the knee, which is 1.")
		}
	}
	if slices.Contains(b.Peers, Envoy) {
		all = append(all, Front{Name: Envoy, Proxy: Proxy{Peer: Envoy}})
	}
	return all
}

// findPeak computes the peak of the simulated core, or measures that of the PostgreSQL core.
func (b *bench) findPeak(ctx context.Context) (err error) {
	how := fmt.Sprintf("The core is simulated and speaks ISO 8583 over TCP. Its model is %s at %v times its speed, with at most %d seats.",
		b.CoreModel, cmp.Or(b.CoreSpeed, 1), b.CoreSeats)
	if b.Postgres {
		how = fmt.Sprintf("The core is PostgreSQL. Each debit also reads a table of %d rows, so that this machine can offer many times the peak. "+
			"The peak is the median of a sweep's best rates, and the knee the fewest calls at once that reached %.0f %% of it.", b.HistoryRows, 100*kneeShare)
		b.top, err = b.sweep(ctx)
	} else {
		b.top, err = b.modelPeak()
	}
	if err != nil {
		return err
	}
	b.Say("  the peak is %.1f debits/s, the knee %d calls", b.top.DebitsPerSecond, b.top.Knee)
	b.note("%s The peak is %.1f debits a second, and the knee is at %d calls.", how, b.top.DebitsPerSecond, b.top.Knee)
	return nil
}

// sweep measures the core with more and more confirmations at once.
func (b *bench) sweep(ctx context.Context) (peak, error) {
	b.Do("finding the core's peak")
	if err := b.raise(ctx, b.bankOf(report.ArmOff)); err != nil {
		return peak{}, err
	}
	defer b.lower()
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

// peakOf reads the rates at sweepCalls. The best one is no measure: on a flat curve it is the luckiest.
func peakOf(rates []float64) peak {
	sorted := slices.Sorted(slices.Values(rates))
	plateau := sorted[slices.IndexFunc(sorted, func(r float64) bool { return r >= plateauShare*sorted[len(sorted)-2] }):]
	top := plateau[len(plateau)/2]
	return peak{DebitsPerSecond: top, Knee: sweepCalls[slices.IndexFunc(rates, func(r float64) bool { return r >= kneeShare*top })]}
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
		if signedIn := stepNamed(p, people.StepSignIn).Completed; float64(signedIn) < reaching*float64(p.Offered-b.dismissed(p)) {
			b.void("%s: only %d of %d customers could sign in, so the machine was measured and not the proxy; use an idle machine or a slower core", p.Name, signedIn, p.Offered)
		}
	}
}

// dismissed returns how many customers of a phase were still there when a long rush ended.
func (b *bench) dismissed(p *report.Phase) int64 {
	if !b.long() {
		return 0
	}
	return p.Reasons[load.EndedReason]
}

// reaching is the share of customers who must get as far as the line, or a proxy's limit.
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
