package scenario

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

// Limits of the scenario core-weather.
const (
	// backShare is the share of the core's capacity at which the bank counts as recovered.
	backShare = .9
	// backOver is the time over which the rate is averaged. Over a shorter time, there are too few payments for a
	// reliable rate.
	backOver = 2 * time.Second
	// weatherLatency is the additional delay of the core's answers in one part of the timeline.
	weatherLatency = 50 * time.Millisecond
	// weatherStorm is the factor by which more customers come in the last part.
	weatherStorm = 5
)

// change is a change of the conditions. Times are multiples of Options.Seconds, the length of a part.
type change struct {
	at       float64
	what     string
	capacity float64
	latency  time.Duration
	// until is the end of the period that is judged. 0: the change only ends another one.
	until float64
}

// timeline returns the changes. The outage lasts for a twelfth of a part: 5 s of 60.
func timeline() []change {
	return []change{
		{at: 0, what: "start, with a normal core", capacity: 1, until: 1},
		{at: 1, what: "the core slows down to 30 %", capacity: .3, until: 2},
		{at: 2, what: "the core recovers from the slowdown", capacity: 1, until: 3},
		{at: 3, what: "the core stops", capacity: 0},
		{at: 3 + 1./12, what: "the core recovers from the outage", capacity: 1, until: 4},
		{at: 4, what: "the core's answers are delayed by 50 ms", capacity: 1, latency: weatherLatency, until: 5},
		{at: 5, what: "five times as many customers come", capacity: 1, until: 5.5},
		{at: 5.5, what: "the rush ends", capacity: 1, until: 6},
	}
}

// judgedChanges returns the changes with an end.
func judgedChanges() []change {
	return slices.DeleteFunc(timeline(), func(c change) bool { return c.until == 0 })
}

const timelineParts = 6

// coreWeather changes the core while the load is twice its capacity.
func coreWeather() *Scenario {
	return &Scenario{
		Name: "core-weather",
		Help: "a core that slows down, stops and answers late, with too many customers: how soon does the bank recover?",
		Defaults: Options{
			Seconds: 20, CoreModel: narrowCore, CoreSeats: 4 * narrowCoreSeats, Pace: .1, Multiples: []float64{2},
			Arms: []string{report.ArmOff, report.ArmOn}, Habits: "impatient", Customers: 60_000,
		},
		Short: Options{Seconds: 4, Customers: 30_000, Arms: []string{report.ArmOn}},
		run:   func(ctx context.Context, b *bench) error { return b.coreWeather(ctx) },
	}
}

func (b *bench) coreWeather(ctx context.Context) error {
	b.result.Asked = "Conditions at a core system change: it slows down, it stops for a while, its answers are delayed, and customers come in rushes. Twice as many customers as the core can serve come " +
		"from the shop, sign in and confirm while all this happens, once at a bank with admission control and once at one without. How long after each change does the bank reach nine tenths of the possible rate again?"
	if len(b.Multiples) != 1 {
		return fmt.Errorf("core-weather has only one load; use a single number for --multiples")
	}
	b.Plan(time.Duration(len(b.Arms)) * (timelineParts*b.measure() + 40*time.Second))
	back := make(map[string][]float64)
	for _, arm := range b.Arms {
		seconds, err := b.weatherArm(ctx, arm)
		if err != nil {
			return fmt.Errorf("%s: %w", arm, err)
		}
		back[arm] = seconds
	}
	b.weatherHeadlines(back)
	b.frontHeadlines("confirmed in time over the whole timeline", weatherName)
	for _, f := range b.Fronts {
		b.note("Behind %s, the bank recovered as follows: %s.", f.Name, backInWords(back[f.Name]))
	}
	b.note("The core is simulated and speaks ISO 8583 over TCP. Its model is %s. The bank has a ceiling of %d seats and finds the best number by itself.", b.CoreModel, b.CoreSeats)
	b.note("The bank has recovered at the start of the first %v in which %.0f %% of the core's current capacity was confirmed in time. This partly depends on chance, because a core with the model %s handles few payments per second.", backOver, 100*backShare, b.CoreModel)
	b.leftOut("A partner who sends twenty times as many debits as usual. The simulation in virtual time includes this, but here there are no express debits.", "The waiting line, and losses in the network.")
	return nil
}

// weatherArm runs the timeline with one bank. For each change with an end, it returns how many seconds the bank needed
// to recover, or infinity if it did not.
func (b *bench) weatherArm(ctx context.Context, arm string) ([]float64, error) {
	b.Do(arm + ": starting a bank")
	if err := b.raise(ctx, b.bankOf(arm)); err != nil {
		return nil, err
	}
	defer b.lower()
	top, err := b.modelPeak()
	if err != nil {
		return nil, err
	}
	var (
		peak    = top.DebitsPerSecond
		part    = b.measure()
		habits  = b.habits()
		warm    = min(overloadWarmUp, part) + habits.Think.Whole()
		offered = b.Multiples[0] * peak
		after   = func(parts float64) time.Duration { return time.Duration(parts * float64(part)) }
	)
	b.Do(fmt.Sprintf("%s: %.0f customers per second, %v × the core's peak, with a changing core", arm, offered, b.Multiples[0]))
	phase := report.Phase{
		Name: weatherName(arm), Server: "bank", Unit: "payments", RequestsEach: requestsEach[people.Flow],
		What: fmt.Sprintf("%.0f customers per second come from the shop, while the core changes every %v", offered, part),
		Arm:  arm, Multiple: b.Multiples[0], PeakPerSecond: peak * meanCapacity(), OfferedPerSecond: offered,
	}
	var changes []coreChange
	for _, c := range timeline() {
		changes = append(changes, coreChange{at: warm + after(c.at), speed: c.capacity, latency: c.latency})
	}
	changed := b.changing(ctx, changes)
	_, err = b.together(ctx, []report.Phase{phase}, []people.Job{{
		Kind: people.Flow, Curve: load.Curve{{From: 0, PerSecond: offered}, {From: warm + after(5), PerSecond: weatherStorm * offered}, {From: warm + after(5.5), PerSecond: offered}},
		WarmUp: warm, Measure: timelineParts * part, CoolDown: habits.Think.Whole() + confirmObjective, Grace: overloadGrace,
		Habits: habits, SLO: confirmObjective, Connections: customerConnections,
	}})
	if err := errors.Join(err, changed()); err != nil {
		return nil, err
	}
	seconds := backAfter(b.result.Phases[len(b.result.Phases)-1].Timeline, peak, part)
	if err := b.heal(ctx, arm); err != nil {
		return nil, err
	}
	return seconds, b.audit(ctx, arm)
}

// weatherName returns the name of the phase for an arm.
func weatherName(arm string) string { return "core-weather-" + armWord(arm) }

// meanCapacity returns the core's mean capacity over the whole timeline, as a share of its peak.
func meanCapacity() (mean float64) {
	all := timeline()
	for i, c := range all {
		end := float64(timelineParts)
		if i+1 < len(all) {
			end = all[i+1].at
		}
		mean += c.capacity * (end - c.at) / timelineParts
	}
	return mean
}

// backAfter returns, for each change with an end, how many seconds passed until the rate of payments confirmed in time,
// averaged over backOver, reached backShare of the core's capacity.
func backAfter(seconds []report.Second, peak float64, part time.Duration) []float64 {
	var all []float64
	window := int(backOver / time.Second)
	for _, c := range judgedChanges() {
		from, until := int(math.Ceil(c.at*part.Seconds()-1e-9)), int(c.until*part.Seconds()+1e-9)
		back := math.Inf(1)
		for s := from; s+window <= min(until, len(seconds)); s++ {
			done := 0.
			for _, at := range seconds[s : s+window] {
				done += float64(at.InSLO)
			}
			if done >= backShare*c.capacity*peak*float64(window) {
				back = float64(s) - c.at*part.Seconds()
				break
			}
		}
		all = append(all, back)
	}
	return all
}

// weatherHeadlines adds headlines with the time that the bank needed to recover from each change.
func (b *bench) weatherHeadlines(back map[string][]float64) {
	on, off := b.result.Phase(weatherName(report.ArmOn)), b.result.Phase(weatherName(report.ArmOff))
	if on == nil {
		return
	}
	whole := report.Headline{
		Name: "confirmed in time over the whole timeline", Value: on.GoodputPercent, Unit: "% of the core's capacity", Text: "The capacity takes the core's changes into account.",
	}
	if off != nil {
		whole.Against, whole.Baseline = "without admission control", off.GoodputPercent
	}
	b.headline(whole)
	for i, c := range judgedChanges() {
		length := (c.until - c.at) * b.measure().Seconds()
		h := report.Headline{Name: "time to recover: " + c.what, Unit: "s"}
		var with string
		h.Value, with = backWithin(back[report.ArmOn][i], length)
		h.Text = fmt.Sprintf("This phase lasted %.1f s. With admission control, the bank recovered %s", length, with)
		if off != nil {
			var without string
			h.Against = "without admission control"
			h.Baseline, without = backWithin(back[report.ArmOff][i], length)
			h.Text += ", and without it " + without
		}
		h.Text += "."
		b.headline(h)
	}
}

// backInWords lists the recovery time for each change with an end.
func backInWords(back []float64) string {
	var said []string
	for _, c := range judgedChanges() {
		_, words := backWithin(back[len(said)], 0)
		said = append(said, fmt.Sprintf("%s: %s", c.what, words))
	}
	return strings.Join(said, "; ")
}

// backWithin returns a recovery time in seconds and as text. If the bank did not recover before the end of the part, it
// returns the length of the part.
func backWithin(seconds, length float64) (float64, string) {
	if math.IsInf(seconds, 1) {
		return length, "not before the phase ended"
	}
	return seconds, fmt.Sprintf("after %.1f s", seconds)
}
