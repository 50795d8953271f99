package expansion

import (
	"fmt"
	"math"
	"slices"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
)

// Operator is the operator's name for automatic targets in the journal and the audit. No person can have this name:
// operators are called "token" or by the name in a certificate.
const Operator = journal.NameAutomatic

const (
	// Lease is how long a target for more workers lasts if it is not renewed.
	Lease = 6 * time.Hour
	// TakeOver is how long before the end of an operator's temporary target the workers that are still needed are kept.
	TakeOver = 10 * time.Second
	// LookEvery is the time between two calls of Look.
	LookEvery = 500 * time.Millisecond
	// GapMax is the longest time between two calls of Look after which earlier observations remain valid.
	GapMax = 5 * time.Second
	// arrivalMax is how long workers that were requested or told to leave can hold up the next change. It allows for a machine's start.
	arrivalMax = 10 * time.Minute
	// debounceTime is the time constant for how often a condition was found. The gate's own experiments with fewer
	// seats last up to two seconds.
	debounceTime = 3 * time.Second
	debounceOn   = 0.5 // fraction of the samples from which on the condition holds
	debounceOff  = 0.2 // fraction below which it no longer does
)

// Core is the state of the core, as seen by the gate.
type Core uint8

// The states of the core.
const (
	CoreFree Core = iota
	// Calls wait for a seat or are refused one, or the core is the reason for the length of the waiting line.
	CoreFull
	CoreStalled     // the core has stopped answering
	CoreUnreachable // no node can reach the core
)

// Line is the state of the waiting line, if there is one.
type Line uint8

// The states of the waiting line.
const (
	LineOpen                Line = iota
	LineForSignIns               // closed, because no more passwords can be checked
	LineForCore                  // closed, because the core is at its capacity
	LineForMessages              // closed, because the message gateway takes no more codes
	LineForIdentityProvider      // closed, because the identity provider takes no more sign-ins
	// Closed, and only password checks keep those in it whose payments can be booked later. The core may be full or away.
	LineForDeferrableSignIns
)

// Runner is the provider of workers, as seen by the reconciler.
type Runner struct {
	Name    string // empty if there is none
	Known   bool   // it has answered in this leadership
	Problem string // why its last call failed; empty if it succeeded
	Wanted  int
	Running int // -1 if unknown
	Leaving int
	Serving int  // workers that are ready and have answered a customer, or that run and are drained
	Most    *int // the most that it can run; nil if unknown
}

// Sample is what a leader observes at one moment.
type Sample struct {
	At       time.Duration  // monotonic time since an origin that the caller chooses
	Now      journal.Millis // the journal's time, by which targets end
	Nodes    []Pressure     // of the nodes that serve customers; quiet nodes count only if all are quiet
	Silent   int            // nodes that serve customers but have not reported their pressure
	Core     Core
	Line     Line
	Wish     journal.Wanted // for the number of workers, not yet raised to its Floor
	Runner   Runner
	Approval bool // every target needs a second operator
}

// Limit is the bottleneck: what limits the number of customers that can be served.
type Limit uint8

// The bottlenecks. Those of the front end are in the order of the parts.
const (
	LimitUnknown Limit = iota
	LimitNone
	LimitCore
	LimitSignIn
	LimitProcessor
	LimitConnections
	LimitMessages
	LimitIdentityProvider
)

func (l Limit) String() string {
	names := [...]string{"unknown", "none", "core", SignIn.String(), Processor.String(), Connections.String(), "messages", "identity-provider"}
	if int(l) < len(names) {
		return names[l]
	}
	return "unknown"
}

func limitOf(p Part) Limit { return LimitSignIn + Limit(p) }

// Helps reports whether more workers would help.
func (l Limit) Helps() bool { return l >= LimitSignIn && l < LimitMessages }

// Move is a change of the target that should be made now.
type Move struct {
	From, To int
	Until    journal.Millis // 0: without an end, because it equals the operators' target
	Fence    uint64
	Reason   string
	Approval bool // an operator must approve it
}

// Finding is the result of Look.
type Finding struct {
	Limit  Limit
	Busy   [Parts]int // percent; mean of the nodes that serve customers
	Nodes  int        // number of these nodes
	Text   string     // description of the bottleneck
	Doing  string     // what automatic expansion does, or why it does nothing
	Move   *Move      // nil if no change is needed
	Moving bool       // workers that were requested do not serve yet

	Phrase, DoingPhrase *phrase.Phrase // Text and Doing for translation
}

// since records since when a condition has held.
type since struct {
	is bool
	at time.Duration
}

func (s *since) see(is bool, now time.Duration) {
	if is && !s.is {
		s.at = now
	}
	s.is = is
}

func (s *since) lasts(now, least time.Duration) bool { return s.is && now-s.at >= least }

// debounced is a condition that single samples do not change.
type debounced struct {
	is       bool
	fraction float64 // of the samples in which it was found, smoothed
}

// see counts a sample with a weight from 0 to 1.
func (d *debounced) see(found bool, weight float64) {
	d.fraction *= 1 - weight
	if found {
		d.fraction += weight
	}
	if d.fraction >= debounceOn {
		d.is = true
	} else if d.fraction < debounceOff {
		d.is = false
	}
}

// Expansion watches for bottlenecks during one leadership. Create a new one for each leadership. It is not safe for
// concurrent use.
type Expansion struct {
	c       Config
	begun   bool
	last    time.Duration
	changed time.Duration // when the target was last changed, or the leadership began
	fence   uint64
	core    debounced // the core is full or away
	signIns debounced // the line is LineForDeferrableSignIns
	short   since     // a part of the front end is the bottleneck
	idle    since     // every part is idle
	refused *phrase.Phrase
	coming  arrivals
}

// New returns an Expansion for a new leadership.
func New(c Config) *Expansion { return &Expansion{c: c} }

// Failed reports that a Move could not be made, and why. It is tried again after a pause.
func (e *Expansion) Failed(err error) { e.refused, e.changed = phrase.Quote(err), e.last }

// Look processes a sample. It returns the bottleneck, and the change that should be made.
func (e *Expansion) Look(s *Sample) Finding {
	e.pass(s)
	f := e.find(s)
	e.short.see(f.Limit.Helps(), s.At)
	e.idle.see(e.isIdle(&f), s.At)
	f.DoingPhrase = phrase.New("auto.off")
	if e.c.On() {
		f.DoingPhrase = e.decide(s, &f)
	}
	f.Text = f.Phrase.Text
	f.Doing = f.DoingPhrase.Text
	return f
}

// pass updates the state for the elapsed time: it drops observations that are too old, and notices changes of the
// target.
func (e *Expansion) pass(s *Sample) {
	dt := s.At - e.last
	if !e.begun || dt > GapMax {
		e.short, e.idle = since{}, since{}
	}
	moved := e.fence != s.Wish.Fence
	if !e.begun || moved {
		e.changed, e.refused = s.At, nil
	}
	weight := 1.0
	if e.begun {
		weight -= math.Exp(-max(dt, 0).Seconds() / debounceTime.Seconds())
	}
	e.signIns.see(s.Line == LineForDeferrableSignIns, weight)
	if s.Core >= CoreStalled {
		weight = 1
	}
	e.core.see(s.Core != CoreFree || s.Line == LineForCore, weight)
	e.begun = true
	e.last = s.At
	e.fence = s.Wish.Fence
}

// find determines the bottleneck. While the core is full, more of anything else would only increase its load, except
// for customers whose payments can wait in the backlog.
func (e *Expansion) find(s *Sample) Finding {
	nodes := inUse(s.Nodes)
	f := Finding{Nodes: len(nodes)}
	for part := range Part(Parts) {
		for _, n := range nodes {
			f.Busy[part] += n.Of(part)
		}
		if f.Nodes > 0 {
			f.Busy[part] /= f.Nodes
		}
	}
	switch sharedStep := s.Line == LineForMessages || s.Line == LineForIdentityProvider; {
	case e.signIns.is && !sharedStep:
		f.Limit = LimitSignIn
	case e.core.is:
		f.Limit = LimitCore
	case s.Line == LineForMessages:
		f.Limit = LimitMessages
	case s.Line == LineForIdentityProvider:
		f.Limit = LimitIdentityProvider
	case f.Nodes == 0 || s.Silent > f.Nodes:
		f.Limit = LimitUnknown
	default:
		f.Limit = LimitNone
		busiest := SignIn
		for part := range Part(Parts) {
			if f.Busy[part] > f.Busy[busiest] {
				busiest = part
			}
		}
		if f.Busy[busiest] >= e.c.Out {
			f.Limit = limitOf(busiest)
		} else if s.Line == LineForSignIns {
			f.Limit = LimitSignIn // the line admits slightly fewer customers than the pools can check
		}
	}
	f.Phrase = e.text(s, &f)
	return f
}

// inUse leaves out quiet nodes, whose spare capacity the balancers do not use. If all nodes are quiet, as at night, all
// count.
func inUse(all []Pressure) []Pressure {
	if used := slices.DeleteFunc(slices.Clone(all), func(n Pressure) bool { return n.Quiet }); len(used) > 0 {
		return used
	}
	return all
}

// isIdle reports whether every part is below In. While the core is the bottleneck, this cannot be known, because the
// front end would otherwise have more to do.
func (e *Expansion) isIdle(f *Finding) bool {
	return f.Limit == LimitNone && f.Busy[SignIn] < e.c.In && f.Busy[Processor] < e.c.In && f.Busy[Connections] < e.c.In
}

// decide determines the change to make, if any, and describes what automatic expansion does.
func (e *Expansion) decide(s *Sample, f *Finding) *phrase.Phrase {
	r := &s.Runner
	now := &s.Wish.Now
	target := int(now.Value)
	base := int(s.Wish.Base)
	if now.Number == 0 {
		target = r.Wanted
		base = r.Wanted
	}
	value := target
	if now.Number > 0 {
		value = max(target, int(s.Wish.Floor))
	}
	own := now.Number > 0 && now.Operator == Operator
	least := e.c.Min
	most := e.c.Max
	if r.Most != nil {
		least = min(least, *r.Most)
		most = min(most, *r.Most)
	}
	kept := min(value, most)
	if s.Approval {
		kept = min(target, most) // nobody has approved that a plan's workers outlast it
	}
	needed := kept > max(base, least) && !e.idle.is && f.Limit != LimitUnknown
	ends := func(within time.Duration) bool {
		return now.Until > 0 && now.Until-s.Now < journal.Millis(within.Milliseconds())
	}
	// Otherwise all of them would go at once in the middle of a load peak, also those that automatic expansion had added before.
	takeOver := !own && needed && !s.Approval && ends(TakeOver)
	// A plan or a campaign can be ended at any moment, so the workers that it holds get a target as soon as they are needed.
	adopt := needed && kept > target
	renew := own && needed && ends(Lease/2)
	urgent := takeOver || f.Limit.Helps()
	mayDropRequest := urgent && !s.Approval
	f.Moving = e.coming.observe(s, value)
	switch {
	case !r.Known:
		return phrase.New("auto.waits-for-provider")
	case s.Wish.Pending.Number > 0 && !mayDropRequest: // any change drops the request
		return phrase.New("auto.waits-for-approval")
	case now.Until > 0 && !own && !takeOver:
		return phrase.New("auto.paused-until", "time", now.Until.Time())
	case r.Problem != "":
		return phrase.New("auto.provider-problem")
	case e.refused != nil && s.At-e.changed < e.c.OutPause:
		return phrase.New("auto.paused", "error", e.refused)
	}
	move := func(to int, until journal.Millis, reason string) *phrase.Phrase {
		f.Move = &Move{From: value, To: to, Until: until, Fence: s.Wish.Fence, Reason: reason, Approval: s.Approval && to > value}
		return phrase.New("auto.moves")
	}
	lease := s.Now + journal.Millis(Lease.Milliseconds())
	paused := s.At-e.changed < e.c.OutPause
	ownMinimum := own && now.Until == 0
	minimumApplies := now.Number == 0 || ownMinimum
	if value < least && minimumApplies && !paused && !f.Moving {
		return move(min(value+e.c.Step, least), 0, fmt.Sprintf("the minimum is %d workers", e.c.Min))
	}
	if takeOver || adopt || renew {
		if int(s.Wish.Floor) == value {
			value = kept // no worker goes while the floor holds
		}
		return move(kept, lease, "kept: "+f.reason())
	}
	switch {
	case f.Limit.Helps():
		switch {
		case value >= most:
			return phrase.New("auto.maximum")
		case f.Moving:
			return phrase.New("auto.waits-for-workers")
		case paused:
			return phrase.New("auto.waits-after-change", "duration", e.c.OutPause)
		case !e.short.lasts(s.At, e.c.OutAfter):
			return phrase.New("auto.watches-limit", "duration", e.c.OutAfter)
		}
		return move(min(value+e.c.Step, most), lease, lasting(f.reason(), s.At-e.short.at))
	case value <= max(base, least, int(s.Wish.Floor)):
		return phrase.New("auto.watches")
	case !e.idle.is:
		return phrase.New("auto.keeps")
	case len(s.Nodes) < 2:
		return phrase.New("auto.keeps-last")
	case f.Moving || s.At-e.changed < e.c.InPause || !e.idle.lasts(s.At, e.c.InAfter):
		return phrase.New("auto.will-remove")
	}
	if value-1 == base {
		lease = 0 // it equals the operators' target
	}
	return move(value-1, lease, lasting(f.reason(), s.At-e.idle.at))
}
