package cluster

import (
	"slices"
	"time"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

const (
	// unloadedCalls is the most calls, inside the core or waiting for it, that count as no load: the lowest knee that the gate considers.
	unloadedCalls = 4
	// firstSampleSeats is the most seats that may be taken at the first measurement, so that a bank which starts in a rush gets one.
	firstSampleSeats = 16
	// latencySamples is the number of debits whose median is the unloaded latency.
	latencySamples = 31
	// latencyInherited is the number of debits for which the result of an earlier measurement counts.
	latencyInherited = 8
)

// unloadedLatency measures for how long a debit holds its seat while the core has no load. Debits under load can only lower it.
type unloadedLatency struct {
	value    time.Duration   // the median of samples, as of its last change by a tenth; 0 if unknown
	samples  []time.Duration // oldest first
	loadedAt gate.Time       // when a call last ended under load

	// The present run of debits that were all faster than value.
	runFrom    gate.Time
	runLength  int
	runSlowest time.Duration
}

// reset forgets all debits, and goes on from a known latency or from 0.
func (u *unloadedLatency) reset(latency time.Duration) {
	if u.value, u.samples, u.runLength = latency, nil, 0; latency > 0 {
		u.samples = slices.Repeat([]time.Duration{latency}, latencyInherited)
	}
}

// observe counts an approved debit.
func (u *unloadedLatency) observe(granted, now gate.Time) {
	held := max((now - granted).Round(time.Millisecond), time.Millisecond)
	switch {
	case u.value == 0 || granted > u.loadedAt:
		u.samples, u.runLength = append(u.samples[max(len(u.samples)+1-latencySamples, 0):], held), 0
		if median := slices.Sorted(slices.Values(u.samples))[(len(u.samples)-1)/2]; (median - u.value).Abs() > u.value/10 {
			u.value = median
		}
	case held >= u.value-u.value/10:
		u.runLength = 0
	case u.runLength == 0:
		u.runFrom, u.runLength, u.runSlowest = now, 1, held
	default:
		// The run must last, because the first answers to a burst are its fastest.
		if u.runLength, u.runSlowest = u.runLength+1, max(u.runSlowest, held); u.runLength >= latencySamples && now-u.runFrom > u.value {
			u.reset(u.runSlowest)
		}
	}
}

// measureLatency takes note of a call that has ended, before its seat is freed. Declines say nothing: the core may not have done the work.
func (l *leader) measureLatency(c *call, approved bool) {
	u, was := &l.latency, l.latency.value
	if len(l.calls)+len(l.detached) > unloadedCalls {
		u.loadedAt = l.now
	}
	wanted := l.version >= journal.VersionRush && (l.n.cfg.Statistics || l.n.cfg.AutoLimit)
	if !wanted || !approved || c.kind != kindAuthorise || c.granted <= l.started || was == 0 && l.gate.Load().Taken > firstSampleSeats {
		return
	}
	if u.observe(c.granted, l.now); was == 0 {
		l.applyPolicy()
		l.storeSeats()
	}
}

// storedSeats returns the last record in this node's copy of the journal.
func (n *Node) storedSeats() (s journal.Seats) {
	_ = n.View(func(m *journal.Machine) { s = m.Seats() }) // a worker has none
	return s
}

func (n *Node) storedLatency() time.Duration {
	return time.Duration(n.storedSeats().Latency) * time.Millisecond
}

// storeSeats writes the latency and the configured seats to the journal, for the next leader and for campaigns' grants.
func (l *leader) storeSeats() {
	s := journal.Seats{Latency: journal.Millis(l.latency.value.Milliseconds()), Max: uint32(l.n.cfg.normalSeatsMax())}
	if s.Latency == 0 || l.now < l.storeSeatsAfter || s == l.n.storedSeats() {
		return
	}
	c := internalCall(&journal.Command{Body: &command.Command_RecordSeats{RecordSeats: &command.RecordSeats{LatencyMs: uint32(s.Latency), Max: s.Max}}})
	c.onlyInTerm = l.term
	l.storeSeatsAfter = l.now + limitStoreEvery
	l.queue(c)
}
