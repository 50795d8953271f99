package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"netbank/bench/load"
	"netbank/bench/people"
	"netbank/bench/report"
)

const (
	// humanPage is how long a person takes for a page, in the mean.
	humanPage = 6 * time.Second
	// humanLead and humanStay replace overloadLead and lineStay at that pace.
	humanLead = time.Minute
	humanStay = 5 * time.Minute
	// settling is after how many times a customer's time of thought the core can be full: the slowest have arrived by then.
	settling = 2.5
	// The core counts as full once it has completed fullShare of its peak for fullFor seconds.
	fullShare = 0.9
	fullFor   = 10
	// A slowdown takes the core to slowTo of its speed for slowSpan, or for a third of a shorter rush.
	slowTo   = 1. / 3
	slowSpan = 40 * time.Second
	// rushMandates is how many mandates the debits share. They are few, because the line sees each consent as a customer.
	rushMandates = 10
	// postgresPeak is the peak in payments a second for which customers are imported before the sweep has measured it.
	postgresPeak = 20
)

// humanPace has the defaults of overload if it is asked for human pace and no core is named: ten payments a second, five at a time.
var humanPace = Options{
	Seconds: 30, CoreModel: "fixed:500ms", CoreSeats: 5, Pace: 1, Multiples: []float64{2, 5, 10}, Arms: []string{report.ArmOn}, Customers: 20_000,
}

// longRush has the defaults of the headline figures. At human pace the rush lasts three minutes.
var longRush = Options{Seconds: 135, Multiples: []float64{10}, Arms: []string{report.ArmOn}}

// rushes reports whether the scenario offers rushes, with all their options.
func (s *Scenario) rushes() bool {
	return s.Name == overloadScenario || s.Name == peersOverloadScenario
}

// long reports whether a rush is so long that its line is not worked off afterwards.
func (o *Options) long() bool { return o.Human || o.Core != "" }

// withRush is With for the scenarios that offer rushes.
func (s *Scenario) withRush(o Options, short bool) Options {
	if n, ok := bottlenecks[o.Bottleneck]; ok {
		if short {
			o.Seconds = cmp.Or(o.Seconds, n.seconds/2)
		}
		defaults := n.defaults(o.Browsers()).over(common)
		defaults.CoreSeats = n.core.seats // even if that is 0
		return o.over(defaults)
	}
	if o.Human && s.Name == overloadScenario && o.Core == "" && !o.Postgres {
		o = o.over(humanPace)
	}
	if o.Human = o.Human || !o.Fast && !short && o.Pace == 0; o.Human {
		o.Pace = cmp.Or(o.Pace, 1)
		if o.Core == "" && o.CoreModel == "" && !o.Postgres {
			o.Core = kneeCore
		}
	}
	if core, ok := namedCores[o.Core]; ok {
		o = o.over(Options{CoreModel: core.model, CoreSpeed: core.speed, CoreSeats: core.seats})
	}
	if o.Postgres {
		o.CoreSeats = cmp.Or(o.CoreSeats, namedCores[kneeCore].seats)
	}
	if peer, _, _ := strings.Cut(o.Only, "-"); slices.Contains(s.Defaults.Peers, peer) {
		o.Peers = []string{peer}
	} else if o.Only != "" {
		o.Peers = []string{}
	}
	if short {
		o = o.over(s.Short)
	}
	if o.long() {
		o = o.over(longRush)
	}
	given := o.Customers
	if o = o.over(s.Defaults).over(common); given == 0 && o.long() {
		o.Customers = o.rushCustomers()
	}
	return o
}

// rushCustomers returns how many customers come to one bank.
func (o *Options) rushCustomers() (n int) {
	top, _ := o.modelPeak() // the run reports a model without a peak
	if o.Postgres {
		top.DebitsPerSecond = postgresPeak
	}
	t := (&bench{Options: *o}).rushTimes(true)
	for _, multiple := range o.Multiples {
		each := int(top.DebitsPerSecond*(ordinary*t.lead.Seconds()+multiple*t.length.Seconds())*customerRoom) + 2*CustomersMin
		if n += each; o.Cold {
			n = max(n-each, each)
		}
	}
	return n
}

// checkRush returns an error if the options of a rush are not valid, or do not apply to the scenario.
func (s *Scenario) checkRush(o *Options) error {
	_, named := namedCores[o.Core]
	switch {
	case !s.rushes() && (o.Cold || o.Human || o.Fast || o.Core != "" || o.CoreSpeed != 0 || o.Slowdown || o.DebitLoad != 0 || o.Stated):
		return fmt.Errorf("scenario: %s has no cold start, human pace, named core, speed of the core, slowdown, debits or stated capacity to choose; "+
			"only %s and %s have", s.Name, overloadScenario, peersOverloadScenario)
	case o.Core != "" && !named:
		return fmt.Errorf("scenario: there is no core %q; there are %s", o.Core, strings.Join(slices.Sorted(maps.Keys(namedCores)), ", "))
	case o.Human && o.Fast:
		return errors.New("scenario: customers are either fast or at human pace; choose one")
	case o.Slowdown && (o.Postgres || strings.HasPrefix(o.CoreModel, "fixed")):
		return fmt.Errorf("scenario: PostgreSQL and cores of a fixed latency cannot slow down; choose another, such as %s", kneeCore)
	case !(o.DebitLoad >= 0 && o.DebitLoad <= MultipleMax):
		return fmt.Errorf("scenario: debits at %v times the core's peak; 0 to %d are possible", o.DebitLoad, MultipleMax)
	}
	return nil
}

// rush has the times of one load, apart from the measurement.
type rush struct {
	lead     time.Duration // of ordinary traffic
	warmUp   time.Duration // of the rush, before goodput counts
	coolDown time.Duration // of the rush, after the measurement
	length   time.Duration // of the whole rush
	grace    time.Duration // in which no new customers come
	stay     time.Duration // in the line, in the mean
	look     time.Duration // between two readings of the bank's metrics

	slowFrom, slowFor time.Duration // the core's slowdown, since the rush began
}

func (b *bench) rushTimes(lined bool) rush {
	think := b.habits().Think.Whole()
	t := rush{
		lead: min(overloadLead, b.measure()), warmUp: min(overloadWarmUp, b.measure()) + think, coolDown: think + confirmObjective, grace: overloadGrace,
		stay: lineStay, look: time.Second / 4,
	}
	switch settled := time.Duration(settling * float64(think)); {
	case b.Human: // the line outlasts the run, so neither more customers nor more time would show anything
		t = rush{lead: humanLead, warmUp: settled, grace: overloadGrace, stay: humanStay, look: time.Second}
	case lined:
		t.grace += t.stay
	}
	if b.Cold {
		t.lead = 0
	}
	if t.length = t.warmUp + b.measure() + t.coolDown; b.Slowdown {
		t.slowFor = min(slowSpan, t.length/3)
		t.slowFrom = (t.length - t.slowFor) / 2
	}
	return t
}

// curve returns arrivals per second before the rush and in it.
func (t *rush) curve(before, during float64) load.Curve {
	if t.lead == 0 {
		return load.Constant(during)
	}
	return load.Curve{{From: 0, PerSecond: before}, {From: t.lead, PerSecond: during}}
}

// admittedHeadlines adds, for each multiple with admission control, how many of the admitted customers met a refusal and,
// after a cold start, how soon the core was full.
func (b *bench) admittedHeadlines() {
	for _, multiple := range b.Multiples {
		p := b.result.Phase(overloadName(report.ArmOn, multiple))
		if p == nil {
			continue
		}
		s := stepNamed(p, people.StepAdmitted)
		refused, admitted := s.Refused, s.Completed+s.Refused+s.Abandoned+s.InDoubt+s.Failed
		b.headline(report.Headline{
			Name: fmt.Sprintf("admitted customers who met a refusal at %v × the core's peak", multiple), Value: share(refused, admitted), Unit: "% of admitted customers",
			Text: fmt.Sprintf("%d of %d customers who were let in were refused at least once, even if they paid at a later try. The bank refused %d sign-ins and %d codes.",
				refused, admitted, stepNamed(p, people.StepSignIn).Refused, stepNamed(p, people.StepSend).Refused),
		})
		if !b.Cold || multiple <= 1 {
			continue
		}
		after, reached := fullAfter(p)
		text := fmt.Sprintf("Seconds from the first customer to the end of the first %d seconds in which the core completed %.0f %% of its peak.", fullFor, 100*fullShare)
		if !reached {
			text = fmt.Sprintf("The core never completed %.0f %% of its peak for %d seconds. This is the length of the run.", 100*fullShare, fullFor)
		}
		b.headline(report.Headline{Name: fmt.Sprintf("core full after a cold start at %v × its peak", multiple), Value: float64(after), Unit: "s", Text: text})
	}
}

// stepNamed returns a step of a phase, or an empty one.
func stepNamed(p *report.Phase, name string) report.Step {
	for _, s := range p.Steps {
		if s.Name == name {
			return s
		}
	}
	return report.Step{}
}

// fullAfter returns the end of the first fullFor seconds in which the core was full, or the length of the phase.
func fullAfter(p *report.Phase) (seconds int, reached bool) {
	sum := 0.0
	for i, second := range p.Timeline {
		if sum += float64(second.Completed); i >= fullFor {
			sum -= float64(p.Timeline[i-fullFor].Completed)
		}
		if i+1 >= fullFor && sum >= fullShare*fullFor*p.PeakPerSecond {
			return i + 1, true
		}
	}
	return len(p.Timeline), false
}
