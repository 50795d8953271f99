package sim

import (
	"errors"
	"fmt"
	"time"

	"netbank/bench/load"
	"netbank/core-adapter/simulated/congestion"
	"netbank/internal/waiting/pacing"
)

// Seeds of runs.
const (
	TuningSeed   = 1
	SeedsApart   = 1000 // seeds up to here are for tuning constants, higher ones for judging the result
	DefaultSeeds = 5
)

// Scenario describes a core, what happens to it, and who comes.
type Scenario struct {
	Name, About string
	Length      time.Duration // 1 s to four hours

	Core      congestion.Model // PS or Servers
	Scale     float64          // factor on all demands; 0 counts as 1
	Variation float64          // coefficient of variation of a call's demand; 0 counts as 1
	Weather   []Weather        // in the order of At

	// Times is the mean work that customers ask for, as a multiple of the most that the core can do at capacity 1; up
	// to 100.
	Times  float64
	Surges []Surge
	Bursts *load.Bursts
	Flood  []Surge // of the first partner's express debits only
	Bulk   float64 // part of the work that is express debits and inquiries; 0 counts as 0.3. The rest is flows
	Habits Habits
	// Think is the mean time before the confirmation. 0 counts as 11 s, for checking payee and amount, taking out the
	// telephone and typing the code.
	Think   time.Duration
	Pages   int                // over which Think is spread, each with a time of its own; 0 counts as 1
	Known   pacing.CoreProfile // what the first leader finds in the journal
	Stated  float64            // the capacity that an operator has stated, in the gate's units of work per second
	Free    [Operations]bool   // operations that the bank answers without the core
	Nodes   []time.Duration    // one-way delays to the leader; none counts as three nodes with 0.2 ms, 0.5 ms and 1 ms
	Changes []Change           // changes of leader, in the order of At
	// Misweighed multiplies the weights that the gate is told; 0 counts as 1.
	Misweighed [Operations]float64

	rush          *rush   // see Rushes
	bankDebits    bool    // express debits have the time limits of a real bank
	equalDebits   bool    // an express debit is as much work as a confirmation
	evenDebits    bool    // the first partner sends its debits at equal intervals
	redirectShare float64 // under the policy Installed; 0 counts as a node's default
}

// Weather is a change of the core or of the network before it. It holds until the next one.
type Weather struct {
	At       time.Duration
	Capacity float64 // factor on the core's speed
	Model    *congestion.Model
	Delay    time.Duration // extra time that every answer takes on its way back

	jitter float64 // coefficient of variation of Delay
}

// Surge multiplies the arrivals for a while.
type Surge struct {
	From, Until time.Duration
	Factor      float64
}

// Change is a change of leader: from At on there is none, for the time For. The next leader knows the taken seats and
// the last limit.
type Change struct{ At, For time.Duration }

// Habits describe how customers react to waiting. people.Habits is the same for the customers of a real bank.
type Habits struct {
	Patience time.Duration // the time without an answer after which a customer gives up; 0 counts as 15 s
	Tries    int           // the most tries; 0 counts as 1
	Again    time.Duration // the shortest time from a refusal to the next try
	Heeds    bool          // waits for as long as the refusal says, if that is longer
	Queues   time.Duration // mean time after which customers silently leave the line; 0: they stay until called
}

// Patient customers wait for as long as a refusal says.
func Patient() Habits {
	return Habits{Patience: 15 * time.Second, Tries: 3, Again: time.Second, Heeds: true}
}

// Impatient customers wait three seconds for an answer, and try three times in quick succession.
func Impatient() Habits {
	return Habits{Patience: 3 * time.Second, Tries: 3, Again: 50 * time.Millisecond}
}

const (
	partners     = 5 // that send express debits, equally many each
	goesOn       = 0.9
	timesMax     = 100
	lengthMax    = 4 * time.Hour
	arrivalsMax  = 8_000_000
	thinkDefault = 11 * time.Second
	looksAfter   = 300 * time.Millisecond
	coreLimit    = 10 * time.Second
	limitKept    = 0.9 // part of the last limit with which a new leader begins, since that may have been too high
	bulkDefault  = 0.3
	expressShare = 2.0 / 3 // part of the bulk's work; the rest is inquiries
)

func (s *Scenario) withDefaults() Scenario {
	c := *s
	if c.Scale == 0 {
		c.Scale = 1
	}
	if c.Variation == 0 {
		c.Variation = 1
	}
	if c.Bulk == 0 {
		c.Bulk = bulkDefault
	}
	if c.Think == 0 {
		c.Think = thinkDefault
	}
	if c.Habits == (Habits{}) {
		c.Habits = Patient()
	}
	if c.Habits.Patience == 0 {
		c.Habits.Patience = Patient().Patience
	}
	c.Habits.Tries, c.Pages = max(c.Habits.Tries, 1), max(c.Pages, 1)
	if len(c.Nodes) == 0 {
		c.Nodes = []time.Duration{200 * time.Microsecond, 500 * time.Microsecond, time.Millisecond}
	}
	for i, x := range c.Misweighed {
		if x == 0 {
			c.Misweighed[i] = 1
		}
	}
	return c
}

// ErrScenario is the error for a scenario that cannot be run.
var ErrScenario = errors.New("sim: bad scenario")

func (s *Scenario) check() error {
	_, peak := s.Core.Knee()
	switch {
	case s.Length < time.Second || s.Length > lengthMax:
		return fmt.Errorf("%w: a length of %v; it may be 1 s to %v", ErrScenario, s.Length, lengthMax)
	case s.Core.Validate() != nil:
		return fmt.Errorf("%w: %w", ErrScenario, s.Core.Validate())
	case !(peak > 0 && peak < 1e6):
		return fmt.Errorf("%w: a core of kind %q has no peak; take ps with sigma or kappa, or servers", ErrScenario, s.Core.Kind)
	case !(s.Times > 0 && s.Times <= timesMax):
		return fmt.Errorf("%w: %v times the peak; it may be up to %d", ErrScenario, s.Times, timesMax)
	case s.Free[Confirm] || s.Free[Express] || s.Free[Inquiry]:
		return fmt.Errorf("%w: confirmations, express debits and inquiries are what a core is for; only sign-ins and looks may be free", ErrScenario)
	case s.Think < 0:
		return fmt.Errorf("%w: %v of thought", ErrScenario, s.Think)
	case !(s.Bulk > 0 && s.Bulk <= 1):
		return fmt.Errorf("%w: a bulk of %v; it is a part, up to 1", ErrScenario, s.Bulk)
	case s.expected() > arrivalsMax:
		return fmt.Errorf("%w: about %.0f customers; at most %d, make it shorter", ErrScenario, s.expected(), arrivalsMax)
	}
	for _, w := range s.Weather {
		if err := congestion.ValidateCapacity(w.Capacity); err != nil {
			return fmt.Errorf("%w: %w", ErrScenario, err)
		}
		if w.Model != nil && w.Model.Validate() != nil {
			return fmt.Errorf("%w: %w", ErrScenario, w.Model.Validate())
		}
	}
	return nil
}

func (s *Scenario) demand(o Operation) float64 {
	if s.Free[o] {
		return 0
	}
	if o == Express && s.equalDebits {
		o = Confirm
	}
	return o.terms().demand.Seconds() * s.Scale
}

// value returns what an answer in time is worth. Operations without the core are worth nothing, since they do not show
// how well the core is used.
func (s *Scenario) value(o Operation) float64 {
	if s.Free[o] {
		return 0
	}
	return o.terms().value
}

// flowDemand returns the mean work of a whole flow, in seconds.
func (s *Scenario) flowDemand() float64 {
	return s.demand(SignIn) + s.demand(View) + goesOn*s.demand(Confirm)
}

// rates returns the arrivals per second of flows, of one partner's express debits and of inquiries.
func (s *Scenario) rates() (flows, express, inquiries float64) {
	_, peak := s.Core.Knee()
	work := peak * s.Times
	return work * (1 - s.Bulk) / s.flowDemand(),
		work * s.Bulk * expressShare / s.demand(Express) / partners,
		work * s.Bulk * (1 - expressShare) / s.demand(Inquiry)
}

// expected returns the mean number of customers in a run.
func (s *Scenario) expected() float64 {
	flows, express, inquiries := s.rates()
	usual := curve(flows+(partners-1)*express+inquiries, s.Surges).Expected(s.Length)
	return usual + curve(express, s.Surges, s.Flood).Expected(s.Length)
}

// curve applies surges, which must not overlap, to a rate.
func curve(perSecond float64, surges ...[]Surge) load.Curve {
	c := load.Constant(perSecond)
	for _, of := range surges {
		for _, g := range of {
			c = surge(c, g)
		}
	}
	return c
}

// surge multiplies a curve between g.From and g.Until.
func surge(c load.Curve, g Surge) load.Curve {
	var out load.Curve
	add := func(from time.Duration, perSecond float64) {
		if n := len(out); n > 0 && out[n-1].From == from {
			out[n-1].PerSecond = perSecond
			return
		}
		out = append(out, load.Step{From: from, PerSecond: perSecond})
	}
	for i, step := range c {
		end := time.Duration(1<<63 - 1)
		if i+1 < len(c) {
			end = c[i+1].From
		}
		if step.From < g.From || step.From >= g.Until {
			add(step.From, step.PerSecond)
		}
		if in := max(step.From, g.From); in < min(end, g.Until) {
			add(in, step.PerSecond*g.Factor)
		}
		if step.From < g.Until && g.Until < end {
			add(g.Until, step.PerSecond)
		}
	}
	return out
}
