package rehearsal

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"netbank/cluster/gate"
	"netbank/frontend/ops"
)

// Cause is what has bound the rate.
type Cause string

// The causes.
const (
	None       Cause = "none"
	Unfinished Cause = "unfinished"
	Generator  Cause = "generator"
	Failures   Cause = "failures"
	Quota      Cause = "quota"
	Processors Cause = "processors"
	Leader     Cause = "leader"
	Seats      Cause = "seats"
	Capacity   Cause = "stated-capacity"
	Core       Cause = "core"
	Unknown    Cause = "unknown"
)

// Need is how many of something the wanted rate takes.
type Need struct {
	Count int    `json:"count"`
	Basis string `json:"basis"` // measured or calculated
	How   string `json:"how"`
}

const measured, calculated = "measured", "calculated"

// Diagnosis answers whether the bank stands the wanted rate, and with what.
type Diagnosis struct {
	Wanted   int      `json:"wanted"`
	Reached  int      `json:"reached"` // always measured
	Cause    Cause    `json:"cause"`
	Evidence string   `json:"evidence"`
	Seats    *Need    `json:"seats,omitempty"`   // missing: too little was paid to tell
	Workers  *Need    `json:"workers,omitempty"` // the same
	Advice   []string `json:"advice"`            // with commands between backquotes
}

const (
	// full is the use from which seats or processors count as the limit, and the most that is planned for. Campaigns and the
	// autoscaler keep the same reserve.
	full = 0.8
	// seatsReserve is that of derived seats (docs/sale.md#the-number-of-seats). It covers bursts and balance inquiries.
	seatsReserve = 1.5
	// congested is how many times slower than at its best a core is when calls queue in it.
	congested = 1.5
	// lagMaxMillis is far above the delays of a busy scheduler.
	lagMaxMillis = 100
)

// Diagnose explains the steps of a run under a policy.
func Diagnose(wanted int, steps []Step, policy *ops.Policy) Diagnosis {
	d := Diagnosis{Wanted: wanted, Cause: Unfinished, Evidence: "The run ended before it found a limit.", Advice: []string{}}
	held, short := bracket(steps)
	if held != nil && held.Rate >= wanted {
		d.Reached, d.Cause, d.Evidence = wanted, None, "The bank kept up with every way to pay."
		d.Seats = &Need{roundUp(held.Paid * held.CoreMillis / 1000), measured, fmt.Sprintf("taken by payments on average, of %d allowed", held.Ceiling)}
		d.Workers = &Need{held.Workers, measured, fmt.Sprintf("at most; so many ran, and the serving nodes (%d) were %.0f %% busy", held.Nodes, 100*held.Busy)}
		return d
	}
	if held != nil {
		d.Reached = min(int(math.Round(held.Paid)), held.Rate)
	}
	if short == nil {
		return d
	}
	unloaded := math.Inf(1)
	for _, s := range steps {
		if s.CoreMillis > 0 {
			unloaded = min(unloaded, s.CoreMillis)
		}
	}
	// The lowest shortfall shows the first limit. If it is too slight to show any, a higher one may.
	for _, s := range slices.Backward(steps) {
		if s.Rate >= short.Rate {
			if d.Cause, d.Evidence = s.cause(unloaded, policy); d.Cause != Unknown {
				break
			}
		}
	}
	if held != nil && held.CoreMillis > 0 && held.Paid > 0 {
		d.calculate(held, unloaded)
	}
	d.advise(short, policy)
	return d
}

func roundUp(x float64) int { return int(math.Ceil(x)) }

// cause explains a shortfall. A cause comes before those that it can feign: a node without processor time holds its seats
// for longer, and sees a slower core.
func (s *Step) cause(unloadedMillis float64, policy *ops.Policy) (_ Cause, evidence string) {
	at, slower := fmt.Sprintf("At %d a second, ", s.Rate), s.CoreMillis > congested*unloadedMillis
	leader := fmt.Sprintf("one coordinator used %.0f %% of its processors.", 100*s.LeaderBusy)
	switch {
	case s.LagMillis > lagMaxMillis:
		return Generator, at + fmt.Sprintf("the generator was %d ms behind its schedule. The bank may do more.", s.LagMillis)
	case s.Unsent > 0:
		return Generator, at + fmt.Sprintf("the generator had no open file, port or room left for %d payments. The bank may do more.", s.Unsent)
	case s.many(s.Reasons["status 429"]):
		return Quota, at + fmt.Sprintf("%d of %d payments were over the partner's quota.", s.Reasons["status 429"], s.Arrivals)
	case s.LeaderBusy >= full && s.Workers > 0:
		return Leader, at + leader
	case s.Busy >= full || s.NodesFull > 0.5:
		return Processors, at + fmt.Sprintf("the serving nodes (%d) were %.0f %% busy.", s.Nodes, 100*s.Busy)
	case s.LeaderBusy >= full:
		return Processors, at + leader
	case s.many(s.Failed):
		return Failures, at + fmt.Sprintf("%d of %d payments failed; the most frequent reason was %q.", s.Failed, s.Arrivals, s.commonReason())
	case !slower && s.Seats >= full*float64(s.Ceiling):
		return Seats, at + fmt.Sprintf("%.0f of %d seats were taken, and the core still answered in %.0f ms.", s.Seats, s.Ceiling, s.CoreMillis)
	case !slower && policy.CoreCapacity > 0 && s.Line > 0 && s.Paid >= full*float64(policy.CoreCapacity):
		return Capacity, at + fmt.Sprintf("customers waited in line, because the core's capacity is stated as %d.", policy.CoreCapacity)
	case s.MachineBusy >= full:
		return Processors, at + fmt.Sprintf("the one machine of all nodes was %.0f %% busy.", 100*s.MachineBusy)
	case slower || s.CoreFull > 0.5:
		return Core, at + fmt.Sprintf("the core did %.0f a second with %.0f of %d seats, and took %.0f ms; at best it took %.0f ms.",
			s.Paid, s.Seats, s.Ceiling, s.CoreMillis, unloadedMillis)
	}
	return Unknown, at + fmt.Sprintf("only %.0f were paid, but neither the core nor the nodes were full.", s.Paid)
}

func (s *Step) commonReason() string {
	return slices.MaxFunc(slices.Sorted(maps.Keys(s.Reasons)), func(a, b string) int { return cmp.Compare(s.Reasons[a], s.Reasons[b]) })
}

// calculate extrapolates from the highest sustained step: the seats by Little's law, the workers in proportion.
func (d *Diagnosis) calculate(held *Step, unloadedMillis float64) {
	d.Seats = &Need{
		roundUp(float64(d.Wanted) * unloadedMillis / 1000 * seatsReserve), calculated,
		fmt.Sprintf("%d a second × %.0f ms × %v, if the core stays as fast", d.Wanted, unloadedMillis, seatsReserve),
	}
	busy := held.Busy
	if d.Cause == Processors {
		busy = 1
	}
	d.Workers = &Need{held.Workers, calculated, fmt.Sprintf("the serving nodes (%d) were %.0f %% busy at %.0f a second", held.Nodes, 100*held.Busy, held.Paid)}
	if nodes := roundUp(float64(held.Nodes) * busy / full * float64(d.Wanted) / held.Paid); nodes > held.Nodes {
		d.Workers.Count += nodes - held.Nodes
	}
}

func (d *Diagnosis) advise(short *Step, policy *ops.Policy) {
	add := func(format string, count int) { d.Advice = append(d.Advice, fmt.Sprintf(format, count)) }
	switch d.Cause {
	case Generator:
		d.Advice = append(d.Advice, "Share the load among other machines: add `--generator 'ssh HOST netbank-lab'` for each.")
		return
	case Leader:
		d.Advice = append(d.Advice, "Give the coordinators more processors. More workers do not help: every payment passes the leader.")
		return
	case Quota:
		add("Import the partner with createsPerSecond and debitsPerSecond above %d, and without a low openPaymentsMax.", d.Wanted)
		return
	case Failures, Unknown:
		d.Advice = append(d.Advice, "Check the test accounts' balances and the bank's limits, and watch `netbank status --watch` during a run with a longer --step.")
		return
	case Core:
		add("More seats or workers do not help until the core does %d a second.", d.Wanted)
		if d.Reached > 0 {
			add("Until then, let the line keep to its pace: `netbank policy set --core-capacity %d --reason rehearsal`", d.Reached)
		}
		return
	}
	if d.Seats == nil {
		add("No step was sustained. Rehearse again with a --rate below %d.", short.Rate)
		return
	}
	if d.Seats.Count > short.Ceiling || d.Cause != Processors {
		flags := fmt.Sprintf("--core-capacity %d", max(policy.CoreCapacity, roundUp(float64(d.Wanted)/full)))
		seats := min(max(d.Seats.Count, short.Ceiling), gate.CeilingMax)
		if seats > policy.SeatsMax {
			add("Set `core-seats: %d` on every node, and restart one at a time.", seats)
		}
		if policy.Seats > 0 { // else they follow from the capacity
			flags += fmt.Sprintf(" --seats %d", seats)
		}
		d.Advice = append(d.Advice, "Let more calls into the core, and rehearse again to see whether it stands them: `netbank policy set "+flags+" --reason rehearsal`")
	}
	if d.Workers.Count > short.Workers {
		add("Add workers, each on a machine of its own like the present nodes': `netbank scale out --to %d --reason rehearsal`. "+
			"If there are too few, add them with `netbank init --standby HOSTS`.", d.Workers.Count)
	}
}
