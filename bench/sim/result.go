package sim

import (
	"encoding/json"
	"math"
	"time"

	"netbank/cluster/gate"
)

// Result is the outcome of one run.
type Result struct {
	Scenario string
	Policy   string
	Seed     uint64
	// Value of the run, and the upper bound of what a clairvoyant could have had.
	Value, Clairvoyant float64
	Offered            uint64
	Outcomes           [streams][Outcomes]uint64 // of flows, of each partner's express debits, and of inquiries
	Tries              [Operations]uint64
	InTime             [Operations]uint64
	Attached           uint64               // tries that joined a call under way or found its answer
	Refusals           [gate.Reasons]uint64 // of tries, by the admission
	// Signed counts the flows that signed in; SignedOutcomes are their outcomes.
	Signed         uint64
	SignedOutcomes [Outcomes]uint64
	SignedRefused  uint64 // those that met a refusal afterwards, whatever their outcome
	Samples        []Sample
	// Waits in the line that have ended, or should have according to the range shown; those for which a range was shown
	// at first; and those that ended within it.
	Waits, WaitsKnown, WaitsInside uint64
	// Recoveries tell how soon the core was fully used again after each change of the core or of the leader.
	Recoveries []Recovery
	Events     uint64 // processed by the simulation
	// Violations counts errors of the admission: decisions about calls that are not waiting, and starts beyond the
	// limit.
	Violations uint64
	// Inversions counts calls that started before waiting calls of a better class without a guaranteed share to explain
	// it. Shared counts those with one. See precedence.
	Inversions, Shared uint64
	Rush               *RushFigures // nil unless the scenario is one of the Rushes

	tickets            uint64
	offers             uint64 // calls that reached the admission
	decided, withdrawn uint64
	queued             uint64 // at the end
	// The core's work: for all calls, for answers that nobody waited for, and for those that came late.
	started, wasted, late time.Duration
	work                  []work    // by workBin
	value, plan           []float64 // value of the answers in time, and of the clairvoyant's plan, by bin
}

// Sample is the admission's state, taken every tenth of a second.
type Sample struct {
	At     time.Duration
	Limit  int
	Inside int
	Queued int
}

const sampleEvery = 100 * time.Millisecond

// Recovery describes what followed a change, for better or worse.
type Recovery struct {
	At time.Duration // of the change
	// After is when the core began to do at least nine tenths of the most that it could do now, for two seconds.
	After time.Duration
	Known bool // false: it did not before the next change, which came after the time After
	// Then is the percentage of that most which the core did in the five seconds that begin two after the change; 0 if the next
	// change came earlier. It shows a dip that follows good first seconds.
	Then float64
}

const (
	recoveredPart = 0.9
	recoveredFor  = 2 * time.Second
	thenFor       = 5 * time.Second
)

// recoveries returns the recoveries of a run, if there is always more to do than the core can.
func (r *run) recoveries() []Recovery {
	if r.s.Times <= 1 || r.s.Bursts != nil {
		return nil
	}
	type change struct {
		at   time.Duration
		best float64
	}
	var all []change
	_, best := r.s.Core.Knee()
	peak := best
	for _, w := range r.s.Weather {
		if w.Model != nil {
			_, peak = w.Model.Knee()
		}
		best = peak * w.Capacity
		all = append(all, change{w.At, best})
	}
	for _, c := range r.s.Changes {
		all = append(all, change{c.At + c.For, best})
	}
	var found []Recovery
	for i, c := range all {
		end := r.s.Length
		if i+1 < len(all) {
			end = min(end, all[i+1].at)
		}
		if c.best == 0 || c.at+recoveredFor > end {
			continue
		}
		x := r.recovery(c.at, end, recoveredPart*c.best)
		if then := c.at + recoveredFor; then+thenFor <= end {
			x.Then = 100 * r.result.goodput(then, thenFor) / c.best
		}
		found = append(found, x)
	}
	return found
}

func (r *run) recovery(from, end time.Duration, enough float64) Recovery {
	for at := from; at+recoveredFor <= end; at += workBin {
		if r.result.goodput(at, recoveredFor) >= enough {
			return Recovery{At: from, After: at - from, Known: true}
		}
	}
	return Recovery{At: from, After: end - from}
}

// Percent returns the value as a percentage of the clairvoyant's.
func (r *Result) Percent() float64 {
	if r.Clairvoyant <= 0 {
		return 100
	}
	return 100 * r.Value / r.Clairvoyant
}

// lostEvery is the resolution of Lost.
const lostEvery = 10 * time.Second

// Lost shows when a run falls behind the clairvoyant's plan: for every ten seconds, how much less value it had, in
// percent of the clairvoyant's total. Where the value is negative, the clairvoyant saves capacity for later.
func (r *Result) Lost() []float64 {
	var lost []float64
	for b, planned := range r.plan {
		if b%int(lostEvery/bin) == 0 {
			lost = append(lost, 0)
		}
		lost[len(lost)-1] += 100 * (planned - r.value[b]) / r.Clairvoyant
	}
	return lost
}

// Wasted returns the percentage of the core's work that was for answers that nobody waited for any more.
func (r *Result) Wasted() float64 { return 100 * float64(r.wasted) / float64(max(r.started, 1)) }

// Late returns the percentage of the core's work that was for answers that their customers got, but not in time. Long calls
// are late most often, so this is more than the share of late answers.
func (r *Result) Late() float64 { return 100 * float64(r.late) / float64(max(r.started, 1)) }

// Finished returns the percentage of the flows let in whose customers got everything in time. Customers who are still
// thinking at the end do not count.
func (r *Result) Finished() float64 { return r.ended(Completed) }

// Served is like Finished, but also counts customers who got everything late.
func (r *Result) Served() float64 { return r.ended(Completed, Late) }

// ended returns the percentage of the flows let in that ended in one of these ways, out of those that have ended.
func (r *Result) ended(ways ...Outcome) float64 {
	all := r.Signed - r.SignedOutcomes[Unfinished]
	if all == 0 {
		return 100
	}
	these := uint64(0)
	for _, o := range ways {
		these += r.SignedOutcomes[o]
	}
	return 100 * float64(these) / float64(all)
}

// DebitsInTime returns, for each partner, the percentage of express debits that were answered in time, out of those
// that have ended. The first partner comes first.
func (r *Result) DebitsInTime() [partners]float64 {
	var all [partners]float64
	for partner := range all {
		of := &r.Outcomes[firstPartner+partner]
		ended := uint64(0)
		for o, n := range of {
			if Outcome(o) != Unfinished {
				ended += n
			}
		}
		all[partner] = 100
		if ended > 0 {
			all[partner] = 100 * float64(of[Completed]) / float64(ended)
		}
	}
	return all
}

// Limits returns the geometric mean, the lowest and the highest value of the limit over the last half of the run.
func (r *Result) Limits() (mean float64, least, most int) {
	if len(r.Samples) == 0 {
		return 0, 0, 0
	}
	half := r.Samples[len(r.Samples)/2:]
	least = half[0].Limit
	for _, s := range half {
		mean += math.Log(float64(s.Limit)) / float64(len(half))
		least, most = min(least, s.Limit), max(most, s.Limit)
	}
	return math.Exp(mean), least, most
}

// workBin is the resolution at which work answered in time is counted.
const workBin = 100 * time.Millisecond

// work is what the core has done in some time, in seconds of a call that is alone in it.
type work struct {
	inTime, all float64 // for answers in time and for all of them, with each call counted as a mean one of its kind
	drawn       float64 // for all answers, as long as these calls happened to be
}

func (r *Result) workAt(now time.Duration) *work {
	return &r.work[min(int(now/workBin), len(r.work)-1)]
}

// goodput returns the work per second for answers in time, without the luck of having had short or long calls. By that luck
// alone, two seconds of a small core would be off by a tenth.
func (r *Result) goodput(from, length time.Duration) float64 {
	var sum work
	for _, w := range r.work[from/workBin : (from+length)/workBin] {
		sum = work{sum.inTime + w.inTime, sum.all + w.all, sum.drawn + w.drawn}
	}
	if sum.all == 0 {
		return 0
	}
	return sum.drawn * min(sum.inTime/sum.all, 1) / length.Seconds()
}

// PerSecond returns, for each second of the run, the mean work of the answers in time.
func (r *Result) PerSecond() []float64 {
	const bins = int(time.Second / workBin)
	all := make([]float64, (len(r.work)+bins-1)/bins)
	for i, w := range r.work {
		all[i/bins] += w.inTime
	}
	return all
}

// MarshalJSON encodes the figures, without the samples.
func (r Result) MarshalJSON() ([]byte, error) {
	limit, least, most := r.Limits()
	outcomes := make(map[string]uint64)
	for _, of := range r.Outcomes {
		for o, n := range of {
			outcomes[Outcome(o).String()] += n
		}
	}
	inTime, refusals := make(map[string]uint64), make(map[string]uint64)
	for o, n := range r.InTime {
		inTime[Operation(o).String()] = n
	}
	for reason, n := range r.Refusals {
		if n > 0 {
			refusals[gate.Reason(reason).String()] = n
		}
	}
	return json.Marshal(struct {
		Schema                                     string
		Scenario, Policy                           string
		Seed                                       uint64
		Value, Clairvoyant, Percent, WastedPercent float64
		LatePercent                                float64
		FlowsFinished, FlowsServed                 float64
		Offered                                    uint64
		Outcomes, InTime, RefusedTries             map[string]uint64
		LimitMean                                  float64
		LimitLeast, LimitMost                      int
		Events, Violations, Inversions, Shared     uint64
		Waits, WaitsKnown, WaitsInside             uint64
		Attached                                   uint64
		Recoveries                                 []Recovery
		DebitsInTime                               [partners]float64
		Lost                                       []float64
		Rush                                       *RushFigures `json:",omitempty"`
	}{
		"netbank-sim-2", r.Scenario, r.Policy, r.Seed, r.Value, r.Clairvoyant, r.Percent(), r.Wasted(), r.Late(), r.Finished(), r.Served(), r.Offered,
		outcomes, inTime, refusals, limit, least, most, r.Events, r.Violations, r.Inversions, r.Shared, r.Waits, r.WaitsKnown, r.WaitsInside, r.Attached, r.Recoveries, r.DebitsInTime(), r.Lost(), r.Rush,
	})
}

func (r *run) sample() {
	s := r.adm.Snapshot()
	r.result.Samples = append(r.result.Samples, Sample{r.now, s.Limit, s.Taken, s.Queued})
	r.events.add(r.now+sampleEvery, sampleDue, 0, 0)
}

// close ends the run. Customers who are still under way count as unfinished.
func (r *run) close() {
	gone := make([]bool, len(r.customers))
	for _, slot := range r.freeCust {
		gone[slot] = true
	}
	for slot := range r.customers {
		if !gone[slot] {
			r.leave(int32(slot), Unfinished)
		}
	}
	for i := range r.calls {
		if r.calls[i].state == queued {
			r.result.queued++
		}
	}
	r.overdue()
	r.result.Recoveries = r.recoveries()
	if r.s.rush != nil {
		r.result.Rush = r.rushFigures()
	}
}

// seatCount counts the seats independently, to check that the admission keeps to its limit. A seat is taken from the
// grant until the leader hears of the answer, or until the core limit.
type seatCount struct {
	inside   map[gate.Ticket]bool
	order    []grant
	timeouts int
}

type grant struct {
	ticket gate.Ticket
	at     time.Duration
}

func (s *seatCount) begin(t gate.Ticket, now time.Duration) {
	if s.inside == nil {
		s.inside = make(map[gate.Ticket]bool)
	}
	s.inside[t] = true
	s.order = append(s.order, grant{t, now})
}

func (s *seatCount) end(t gate.Ticket) { delete(s.inside, t) }

// expire ends the calls that have had no answer within the core limit.
func (s *seatCount) expire(now time.Duration) {
	for len(s.order) > 0 && s.order[0].at+coreLimit <= now {
		if s.inside[s.order[0].ticket] {
			s.timeouts++
		}
		s.end(s.order[0].ticket)
		s.order = s.order[1:]
	}
}

func (s *seatCount) taken(now time.Duration) int {
	s.expire(now)
	return len(s.inside)
}
