package outlier

import (
	"sync"
	"time"
)

// Failures are a fault when there are failuresMin of them over lastingMin or more, with no success between them.
const (
	failuresMin = 3
	lastingMin  = 2500 * time.Millisecond
	// forgetAfter is how long after the last failure they are forgotten. A node that is passed over gets no work with which
	// it could succeed.
	forgetAfter = 20 * time.Second
)

// Cause is something that a node needs in order to serve.
type Cause string

// The causes.
const (
	Processor Cause = "processor"
	Gateway   Cause = "gateway"
	Risk      Cause = "risk"
)

// State is how a node fares with one Cause.
type State string

// The states. The empty one means that a node has shown neither a fault nor a success.
const (
	Unreachable State = "unreachable" // connections fail
	Failing     State = "failing"     // real work fails: messages, risk checks or password checks
	Connects    State = "connects"    // the last connection was made, and nothing is known of real work
	Succeeds    State = "succeeds"    // the last real work has succeeded
)

// Report is what a node tells the leader about one Cause. Its times are ages, because the nodes' clocks differ.
type Report struct {
	State State `json:"state,omitempty"`
	// Seconds is the age of a fault's first failure, or of the last success of real work.
	Seconds int `json:"seconds,omitempty"`
	// Failures counts those of a fault.
	Failures int `json:"failures,omitempty"`
	// ConnectedSeconds is the age of the last success of any kind. It is valid with Connects and Succeeds.
	ConnectedSeconds int `json:"connectedSeconds,omitempty"`
}

// streak is a run of failures.
type streak struct {
	failures    int
	first, last time.Time
}

func (s *streak) add(now time.Time) {
	if !s.current(now) {
		*s = streak{first: now}
	}
	s.failures++
	s.last = now
}

func (s *streak) current(now time.Time) bool { return s.failures > 0 && now.Sub(s.last) < forgetAfter }

func (s *streak) fault(now time.Time) bool {
	return s.current(now) && s.failures >= failuresMin && s.last.Sub(s.first) >= lastingMin
}

// Tracker makes a node's Report on one Cause. The zero value is ready for concurrent use.
type Tracker struct {
	lock        sync.Mutex
	work, dials streak
	worked      time.Time // when real work last succeeded; zero if it has failed since
	connected   time.Time // the same for a probe or real work
}

// RecordWork records how real work has ended. A failure that may be due to the request is not to be recorded.
func (t *Tracker) RecordWork(now time.Time, failed bool) {
	t.lock.Lock()
	defer t.lock.Unlock()
	if failed {
		t.work.add(now)
		t.worked = time.Time{}
		return
	}
	t.work = streak{}
	t.dials = streak{}
	t.worked = now
	t.connected = now
}

// RecordProbe records an attempt to connect.
func (t *Tracker) RecordProbe(now time.Time, failed bool) {
	t.lock.Lock()
	defer t.lock.Unlock()
	if failed {
		t.dials.add(now)
		t.worked = time.Time{}
		t.connected = time.Time{}
		return
	}
	if t.dials.fault(now) { // which explains why work has failed
		t.work = streak{}
	}
	t.dials = streak{}
	t.connected = now
}

// Report returns the present state.
func (t *Tracker) Report(now time.Time) Report {
	t.lock.Lock()
	defer t.lock.Unlock()
	age := func(of time.Time) int { return int(now.Sub(of) / time.Second) }
	switch {
	case t.dials.fault(now):
		return Report{State: Unreachable, Seconds: age(t.dials.first), Failures: t.dials.failures}
	case t.work.fault(now):
		return Report{State: Failing, Seconds: age(t.work.first), Failures: t.work.failures}
	case t.work.current(now), t.connected.IsZero():
		return Report{}
	case t.worked.IsZero():
		return Report{State: Connects, ConnectedSeconds: age(t.connected)}
	}
	return Report{State: Succeeds, Seconds: age(t.worked), ConnectedSeconds: age(t.connected)}
}
