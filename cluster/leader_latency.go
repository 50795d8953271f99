package cluster

import (
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// measureLatency takes note of a call that has ended, before its seat is freed. Declines say nothing: the core may not have done the work.
func (l *leader) measureLatency(c *call, approved bool) {
	l.sizing.CallEnded(l.now, len(l.calls)+len(l.detached))
	if !approved || c.kind != kindAuthorise || c.granted <= l.started {
		return
	}
	if first := l.sizing.DebitApproved(c.granted, l.now); first {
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
	s := journal.Seats{Latency: journal.Millis(l.sizing.Latency().Milliseconds()), Max: uint32(l.n.cfg.sizing().NormalSeatsMax())}
	if s.Latency == 0 || l.now < l.storeSeatsAfter || s == l.n.storedSeats() {
		return
	}
	c := internalCall(&journal.Command{Body: &command.Command_RecordSeats{RecordSeats: &command.RecordSeats{LatencyMs: uint32(s.Latency), Max: s.Max}}})
	c.onlyInTerm = l.term
	l.storeSeatsAfter = l.now + limitStoreEvery
	l.queue(c)
}
