package sim

import (
	"fmt"
	"math"
	"time"

	"netbank/bench/load"
	"netbank/cluster/gate"
	"netbank/core-adapter/simulated/congestion"
	"netbank/internal/sizing"
	"netbank/internal/waiting"
)

// Admission decides which calls enter the core in a run. *gate.Gate is one.
type Admission interface {
	Offer(now gate.Time, o gate.Offer, out []gate.Decision) []gate.Decision
	Withdraw(now gate.Time, t gate.Ticket, out []gate.Decision) []gate.Decision
	Answer(now gate.Time, t gate.Ticket, elapsed time.Duration, late bool, out []gate.Decision) []gate.Decision
	Occupy(now gate.Time, t gate.Ticket, class gate.Class, weight float64, granted gate.Time) bool
	Tick(now gate.Time, out []gate.Decision) []gate.Decision
	Next(now gate.Time) (gate.Time, bool)
	Snapshot() gate.Snapshot
}

// Policy makes the admission of a run. last is the limit of the previous leader, or 0 for the first one.
type Policy struct {
	Name string
	New  func(last int) Admission
	Line bool // new flows wait in a line when there are too many

	sizing *sizing.Config // see Installed; a run then makes the gate without New
}

type call struct {
	ticket   gate.Ticket
	customer int32 // none if the customer has left
	op       Operation
	node     uint8
	state    callState
	asked    time.Duration // start of the try that created the call, at the node
	tried    time.Duration // start of the last try that joined it
	granted  time.Duration
	entered  time.Duration
	elapsed  time.Duration
	still    time.Duration // time without a leader, which does not count against the budget
	weight   float64
	demand   time.Duration // the work that it turned out to be

	books  bool          // it is an offer or a grant of the backlog, and has not ended
	crowd  uint8         // whose payment it books
	bookBy time.Duration // of that payment
}

type callState uint8

const (
	unused  callState = iota
	coming            // on its way to the leader
	queued            // offered to the admission
	going             // granted, on its way to its node
	inside            // in the core
	settled           // answered, but the leader does not know yet
)

type customer struct {
	id         uint64
	stream     uint8
	crowd      uint8
	op         Operation
	tries      int8
	late       bool
	signed     bool
	calling    int32
	away       bool          // the customer has lost patience with the call, and will press the button again
	stored     bool          // the call was answered in the meantime
	refused    bool          // has met a refusal since signing in
	deferrable bool          // was let in because the payment can be booked later
	came       time.Duration // when the flow began or, before that, when the customer was called
	created    time.Duration // the payment
	place      int           // how many have joined the lane before
}

const none = -1

type run struct {
	s       Scenario
	seed    uint64
	policy  Policy
	adm     Admission
	line    *line
	station *congestion.Station
	now     time.Duration
	events  events
	rng     keyedRand

	arrivals  [streams][]time.Duration
	arrived   [streams]int
	customers []customer
	freeCust  []int32
	calls     []call
	freeCalls []int32
	jobs      []int32 // job of the station, less 1 -> call
	weather   Weather // the present one
	tick      time.Duration
	ids       []congestion.ID
	out       []gate.Decision

	leaderless bool
	since      time.Duration
	parked     []event
	lastLimit  int

	sizing      *sizing.Controller // nil unless the policy is Installed
	stated      sizing.Policy
	sizedAt     time.Duration // when stated was last applied
	leaderSince time.Duration

	seats   seatCount
	ranks   precedence
	rush    rushCounts
	backlog backlog
	result  Result

	refusedDebits int             // tries
	confirmTimes  []time.Duration // from each click to the core's answer
}

// Play runs a scenario once under each policy. The same scenario, policy and seed give the same result.
func Play(scenario Scenario, seed uint64, policies ...Policy) ([]Result, error) {
	var (
		results []Result
		bound   [2]float64 // all policies meet the same customers; index 0 is without a line, 1 with one
		plan    [2][]float64
	)
	for _, p := range policies {
		r, err := prepare(scenario, p, seed)
		if err != nil {
			return nil, err
		}
		with := 0
		if p.Line {
			with = 1
		}
		if bound[with] == 0 && scenario.rush == nil {
			bound[with], plan[with] = r.s.clairvoyant(&r.arrivals, p.Line)
		}
		r.result.Clairvoyant, r.result.plan = bound[with], plan[with]
		r.loop()
		r.close()
		results = append(results, r.result)
	}
	return results, nil
}

func prepare(scenario Scenario, policy Policy, seed uint64) (*run, error) {
	s := scenario.withDefaults()
	if err := s.check(); err != nil {
		return nil, err
	}
	if s.rush != nil && (!policy.Line || s.Length <= s.rush.from) {
		return nil, fmt.Errorf("%w: %s under %s for %v; it needs a policy with a line, such as installed, and more than %v", ErrScenario, s.Name, policy.Name, s.Length, s.rush.from)
	}
	r := &run{s: s, seed: seed, policy: policy, stated: sizing.Policy{Capacity: s.Stated}, ranks: newPrecedence()}
	r.backlog.throttle = waiting.NewThrottle()
	r.startAdmission(0)
	var err error
	if r.station, err = congestion.NewStation(s.Core); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrScenario, err)
	}
	if r.arrivals, err = s.arrivals(seed); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrScenario, err)
	}
	r.result = Result{Scenario: s.Name, Policy: policy.Name, Seed: seed, work: make([]work, int(s.Length/workBin)+1), value: make([]float64, int(s.Length/bin)+1)}
	for i := range r.arrivals {
		r.expect(i)
	}
	for i, w := range s.Weather {
		r.events.add(w.At, weatherTurns, int32(i), 0)
	}
	for i, c := range s.Changes {
		r.events.add(c.At, leaderGone, int32(i), 0)
		r.events.add(c.At+c.For, leaderCame, int32(i), 0)
	}
	r.events.add(sampleEvery, sampleDue, 0, 0)
	r.openLine()
	return r, nil
}

// expect schedules the next arrival of a stream.
func (r *run) expect(stream int) {
	if i := r.arrived[stream]; i < len(r.arrivals[stream]) {
		r.events.add(r.arrivals[stream][i], comes, int32(stream), 0)
	}
}

// loop processes whatever comes first: an event, the end of a call in the core, or a tick of the admission.
func (r *run) loop() {
	for {
		at, what := r.s.Length, 0
		if next, ok := r.events.next(); ok && next < at {
			at, what = next, 1
		}
		if next, ok := r.station.Next(); ok && next < at {
			at, what = next, 2
		}
		if !r.leaderless {
			if next, ok := r.adm.Next(r.now); ok {
				if next <= r.tick {
					next = r.tick + time.Microsecond // if it asks for the same moment again, it gets a later one
				}
				if next < at {
					at, what = next, 3
				}
			}
		}
		r.now = max(r.now, at)
		r.result.Events++
		switch what {
		case 0:
			return
		case 1:
			r.happen(r.events.take())
		case 2:
			r.ids = r.station.Complete(r.now, r.ids[:0])
			for _, id := range r.ids {
				r.worked(r.jobs[id-1])
			}
		case 3:
			r.tick = r.now
			r.follow(r.adm.Tick(r.now, r.out[:0]))
		}
	}
}

func (r *run) happen(e event) {
	switch e.kind {
	case comes:
		r.comes(int(e.at32))
	case offered, told, settles:
		if r.leaderless {
			r.parked = append(r.parked, e)
			return
		}
		r.atLeader(e)
	case granted:
		r.enter(e.at32, e.ticket)
	case refused:
		r.refused(e)
	case answered:
		r.answered(e.at32)
	case patienceOver:
		r.loses(e.at32, e.ticket)
	case nextStep, again:
		r.ask(e.at32)
	case weatherTurns:
		r.turn(r.s.Weather[e.at32])
	case leaderGone:
		r.leaderless, r.since = true, r.now
		r.lastLimit = r.adm.Snapshot().Limit
	case leaderCame:
		r.succeed()
	case sampleDue:
		r.sample()
	case lineDue:
		r.move()
	case comesIn:
		r.knocks(e.at32)
	case polls:
		r.poll(e.at32)
	case reachesStep:
		r.queueAtStep(e.at32)
	case bookingLost:
		if c := &r.calls[e.at32]; c.ticket == e.ticket && c.books {
			r.bookingEnded(c, false)
		}
	}
}

func (r *run) comes(stream int) {
	number := uint64(r.arrived[stream])
	r.arrived[stream]++
	r.expect(stream)
	var slot int32
	if n := len(r.freeCust); n > 0 {
		slot, r.freeCust = r.freeCust[n-1], r.freeCust[:n-1]
	} else {
		slot = int32(len(r.customers))
		r.customers = append(r.customers, customer{})
	}
	op := Express
	switch stream {
	case flowStream:
		op = SignIn
	case inquiryStream:
		op = Inquiry
	}
	r.customers[slot] = customer{id: number*streams + uint64(stream), stream: uint8(stream), op: op, calling: none, came: r.now, created: r.now}
	r.customers[slot].crowd = r.drawCrowd(r.customers[slot].id)
	r.result.Offered++
	if op != SignIn {
		r.ask(slot)
	} else if !r.waits(slot) {
		r.begin(slot)
	}
}

// ask sends a customer's next try to the node.
func (r *run) ask(slot int32) {
	c := &r.customers[slot]
	if x := r.s.rush; x != nil && r.now > c.created+x.lifetimeOf(c) {
		r.setBack(c)
		r.leave(slot, Refused)
		return
	}
	r.confirming(c)
	if r.accepts(slot) || c.away && r.attaches(slot) {
		return
	}
	if r.s.Free[c.op] {
		r.result.Tries[c.op]++
		r.serve(slot, true)
		return
	}
	node := uint8(load.Mix(r.seed, c.id) % uint64(len(r.s.Nodes)))
	i := r.newCall(call{customer: slot, op: c.op, node: node, state: coming})
	r.result.Tries[c.op]++
	c.tries++
	c.calling = i
	r.events.add(r.now+r.s.Nodes[node], offered, i, r.calls[i].ticket)
	r.events.add(r.now+r.patience(c.op), patienceOver, i, r.calls[i].ticket)
}

// newCall gives a call that is made now its ticket and weight, and returns its index.
func (r *run) newCall(c call) (i int32) {
	if n := len(r.freeCalls); n > 0 {
		i, r.freeCalls = r.freeCalls[n-1], r.freeCalls[:n-1]
	} else {
		i = int32(len(r.calls))
		r.calls = append(r.calls, call{})
	}
	r.result.tickets++
	c.ticket = gate.Ticket(r.result.tickets)<<24 | gate.Ticket(i)
	c.asked = r.now
	c.tried = r.now
	c.weight = c.op.weight() * r.s.Misweighed[c.op]
	r.calls[i] = c
	return i
}

// attaches joins a repeated request to the call that is under way, or gives it the stored answer, and reports whether
// there was either. At a real bank's node, a payment is the same request however often it is sent, by its number or its
// idempotency key.
func (r *run) attaches(slot int32) bool {
	c := &r.customers[slot]
	c.away = false
	if !c.stored && c.calling == none {
		return false // refused in the meantime; refusals are not stored
	}
	r.result.Tries[c.op]++
	r.result.Attached++
	c.tries++
	if c.stored {
		c.stored = false
		r.serve(slot, true)
		return true
	}
	call := &r.calls[c.calling]
	call.tried = r.now
	r.events.add(r.now+r.patience(c.op), patienceOver, c.calling, call.ticket)
	return true
}

// atLeader passes on to the admission what a node has sent.
func (r *run) atLeader(e event) {
	c := &r.calls[e.at32]
	if c.ticket != e.ticket {
		return
	}
	switch e.kind {
	case offered:
		if c.customer == none {
			r.freeCall(e.at32)
			return
		}
		r.follow(r.adm.Tick(r.now, r.out[:0])) // calls that start because time has passed do not overtake this one
		c.state = queued
		r.ranks.waiting[c.op.terms().class]++
		r.result.offers++
		r.follow(r.adm.Offer(r.now, r.offerOf(c), r.out[:0]))
	case told: // the customer has left
		if c.state == queued {
			r.result.withdrawn++
			r.ranks.waiting[c.op.terms().class]--
			ticket := c.ticket
			r.freeCall(e.at32)
			r.follow(r.adm.Withdraw(r.now, ticket, r.out[:0]))
		}
	case settles:
		ticket, elapsed, late := c.ticket, c.elapsed, c.entered+c.elapsed-c.asked > r.timeLimit(c.op)
		if c.books {
			late = false
			r.bookingEnded(c, true)
		}
		r.seats.expire(r.now)
		r.measureLatency(c)
		r.seats.end(e.ticket)
		r.ranks.answered(elapsed, c.weight)
		r.freeCall(e.at32)
		r.follow(r.adm.Answer(r.now, ticket, elapsed, late, r.out[:0]))
	}
}

// offerOf returns what the admission is told about a call whose customer is still there.
func (r *run) offerOf(c *call) gate.Offer {
	who, terms := &r.customers[c.customer], c.op.terms()
	o := gate.Offer{Ticket: c.ticket, Class: terms.class, Weight: c.weight, Budget: r.timeLimit(c.op) + c.still - (r.now - c.asked), LetIn: r.queues(c.op)}
	if c.op == Express && r.s.bankDebits {
		o.Budget = min(o.Budget, r.sizing.Gate().Attainable(installedDebitObjective))
	}
	if who.stream >= firstPartner && who.stream < inquiryStream {
		o.Partner = uint32(who.stream)
	}
	return o
}

func (r *run) freeCall(i int32) {
	r.calls[i].state = unused
	r.calls[i].ticket = 0
	r.freeCalls = append(r.freeCalls, i)
}

// follow carries out the admission's decisions.
func (r *run) follow(out []gate.Decision) {
	r.out = out
	started, limit := false, 0
	for _, d := range out {
		i := int32(d.Ticket & (1<<24 - 1))
		c := &r.calls[i]
		if c.ticket != d.Ticket || c.state != queued {
			r.result.Violations++
			continue
		}
		r.result.decided++
		class := c.op.terms().class
		r.ranks.waiting[class]--
		if c.books {
			r.offerDecided(i, d.Action)
		}
		back := r.now + r.s.Nodes[c.node]
		if d.Action == gate.Start {
			if !started {
				started, limit = true, r.adm.Snapshot().Limit
			}
			c.state, c.granted = going, r.now
			r.events.add(back, granted, i, c.ticket)
			r.overtakes(class, c.weight)
			r.seats.begin(d.Ticket, r.now)
			continue
		}
		r.result.Refusals[d.Reason]++
		if c.op == Express {
			r.refusedDebits++
		}
		r.ranks.refuses(r.now, class, d.Reason, r.timeLimit(c.op)+c.still-(r.now-c.asked), c.weight)
		e := event{at: back, kind: refused, at32: c.customer, ticket: c.ticket, retry: d.RetryAfter}
		r.events.push(e)
		r.freeCall(i)
	}
	if started && r.seats.taken(r.now) > limit {
		r.result.Violations++
	}
}

// overtakes counts a start that comes before more important work.
func (r *run) overtakes(class gate.Class, weight float64) {
	switch inversion, explained := r.ranks.starts(r.now, class, weight); {
	case explained:
		r.result.Shared++
	case inversion:
		r.result.Inversions++
	}
}

// enter brings a granted call into the core.
func (r *run) enter(i int32, ticket gate.Ticket) {
	c := &r.calls[i]
	if c.ticket != ticket {
		return
	}
	c.state, c.entered = inside, r.now
	r.rng.reseed(r.seed^0xde3a4d, uint64(c.ticket), 0)
	if c.customer != none {
		who := &r.customers[c.customer]
		r.rng.reseed(r.seed, who.id, uint64(c.op)<<8|uint64(who.tries))
	}
	c.demand = load.Lognormal(&r.rng, time.Duration(r.s.demand(c.op)*float64(time.Second)), r.s.Variation)
	r.station.Arrive(r.now, c.demand)
	r.jobs = append(r.jobs, i)
	r.result.started += c.demand
}

// worked handles the end of a call's work in the core; the answer is now on its way.
func (r *run) worked(i int32) {
	delay := r.weather.Delay
	if delay <= 0 {
		r.answered(i)
		return
	}
	if r.weather.jitter > 0 {
		r.rng.reseed(r.seed, uint64(r.calls[i].ticket), 1<<20)
		delay = load.Lognormal(&r.rng, delay, r.weather.jitter)
	}
	r.events.add(r.now+delay, answered, i, 0)
}

func (r *run) answered(i int32) {
	c := &r.calls[i]
	c.state, c.elapsed = settled, r.now-c.entered
	r.events.add(r.now+r.s.Nodes[c.node], settles, i, c.ticket)
	if c.op == Confirm && !c.books {
		r.confirmTimes = append(r.confirmTimes, r.now-c.asked)
	}
	if r.s.rush != nil {
		r.paid(r.now - c.asked)
	}
	done := r.result.workAt(r.now)
	done.all += r.s.demand(c.op)
	done.drawn += c.demand.Seconds()
	if c.customer == none {
		r.result.wasted += c.demand
		return
	}
	slot := c.customer
	c.customer = none
	if who := &r.customers[slot]; who.away {
		who.calling, who.stored = none, true
		return
	}
	inTime := r.now-c.tried <= r.timeLimit(c.op)
	if !inTime {
		r.result.late += c.demand
	}
	r.serve(slot, inTime)
}

func (r *run) turn(w Weather) {
	r.weather = w
	if r.station.SetCapacity(r.now, w.Capacity) != nil || w.Model != nil && r.station.SetModel(r.now, *w.Model) != nil {
		r.result.Violations++ // cannot happen: check has validated the weather
	}
}

// succeed installs a new leader. It finds the taken seats. Waiting calls are offered again with what is left of their
// budgets, which stood still in the meantime.
func (r *run) succeed() {
	r.leaderless = false
	gap := r.now - r.since
	r.startAdmission(max(1, int(math.Round(limitKept*float64(r.lastLimit)))))
	defer r.openLine()
	for i := range r.calls {
		c := &r.calls[i]
		switch c.state {
		case going, inside, settled:
			r.adm.Occupy(r.now, c.ticket, c.op.terms().class, c.weight, c.granted)
		case queued:
			c.still += gap
			r.ranks.waiting[c.op.terms().class]--
			r.result.offers--
			if c.customer == none {
				r.freeCall(int32(i))
				r.result.withdrawn++
				r.result.offers++
				continue
			}
			c.state = coming
			r.events.add(r.now, offered, int32(i), c.ticket)
		}
	}
	parked := r.parked
	r.parked = nil
	for _, e := range parked {
		if e.kind == offered && r.calls[e.at32].ticket == e.ticket {
			r.calls[e.at32].still += r.now - e.at
		}
		r.atLeader(e)
	}
}
