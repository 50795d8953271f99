package monitor

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"netbank/cluster"
	"netbank/cluster/capacity"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/verdict"
	"netbank/internal/ticks"
)

// When the bank counts as busy.
const (
	// busyWait is the wait for a seat from which on the core is busy.
	busyWait = 500 * time.Millisecond
	// busySeconds is for how long refusals make the bank busy, and busyRefusals how many it takes.
	busySeconds  = 3
	busyRefusals = 3
	// spareBelow is the part of their share below which debits have room.
	spareBelow = 0.9
)

// Capacity keeps a node's capacity.Report up to date: it makes the report while the node leads, and otherwise copies the
// leader's.
type Capacity struct {
	Node    *cluster.Node
	Monitor *Monitor
	// Leader returns the report of the leader that this node follows; nil: there is none.
	Leader func() *capacity.Report

	load     atomic.Pointer[capacity.Load] // nil while this node does not lead
	readings []reading                     // oldest first; used only by Run
}

// reading has the running totals at one time.
type reading struct {
	at                       time.Time
	offered                  map[journal.PartnerID]capacity.Rate // as counts
	redirects, debits        uint64                              // that the core has settled or declined
	refusedAll, refusedDebit uint64                              // for lack of capacity
}

// Run keeps the report up to date until ctx is done.
func (c *Capacity) Run(ctx context.Context) {
	for range ticks.NowAndEvery(ctx.Done(), lookEvery) {
		c.look()
	}
}

func (c *Capacity) look() {
	if !c.Node.Led() { // totals may leap when there is a leader again, above all after a start
		c.readings = nil
		c.load.Store(nil)
		return
	}
	c.read(time.Now()) // a follower too, so that it has rates when it begins to lead
	var r *capacity.Report
	if c.Node.Leading() {
		load := c.measure()
		c.load.Store(&load)
		r = c.Report()
	} else {
		c.load.Store(nil)
		r = c.Leader()
	}
	if r != nil {
		c.Node.SetCapacity(r)
	}
}

// Report returns what this node sends to the others; nil: it does not lead. Plans and grants are read at this moment.
func (c *Capacity) Report() *capacity.Report {
	load := c.load.Load()
	if load == nil {
		return nil
	}
	r := capacity.New(c.Node.Schedule(), c.Node.Now(), *load)
	return &r
}

// read adds a reading about twice a second, and keeps those of capacity.RateSeconds.
func (c *Capacity) read(now time.Time) {
	if n := len(c.readings); n > 0 && now.Sub(c.readings[n-1].at) < time.Second/2 {
		return
	}
	next := reading{at: now, offered: make(map[journal.PartnerID]capacity.Rate)}
	answered := func(t *journal.Tally) uint64 { return t.Ended[journal.CauseSettled] + t.Ended[journal.CauseDeclined] }
	_ = c.Node.Statistics(func(s journal.Statistics) { // a worker has none
		s.Totals(func(p journal.PartnerID, by *journal.ByChannel) {
			redirect, debit := &by[journal.KindRedirect], &by[journal.KindDebit]
			next.offered[p] = capacity.Rate{Partner: p, Creates: float64(redirect.Offered()), Debits: float64(debit.Offered())}
			next.redirects, next.debits = next.redirects+answered(redirect), next.debits+answered(debit)
			next.refusedDebit += debit.Refused[journal.RefusedBusy]
			next.refusedAll += debit.Refused[journal.RefusedBusy] + redirect.Refused[journal.RefusedBusy]
		})
	})
	c.readings = append(c.since(now, capacity.RateSeconds), next)
}

// since returns the readings of the last seconds.
func (c *Capacity) since(now time.Time, seconds time.Duration) []reading {
	all := c.readings
	for len(all) > 1 && now.Sub(all[0].at) > seconds*time.Second {
		all = all[1:]
	}
	return all
}

// measure returns the load as the leader sees it.
func (c *Capacity) measure() capacity.Load {
	status := c.Node.Status()
	first, last := &c.readings[0], &c.readings[len(c.readings)-1]
	recent, wait := &c.since(last.at, busySeconds)[0], &status.Gate.Wait
	load := capacity.Load{
		Rates: ratesBetween(first, last), ConfirmWait: journal.Millis(wait[gate.Confirm].Milliseconds()), DebitWait: journal.Millis(wait[gate.Express].Milliseconds()),
		SignIns:  status.Line.Closed && status.Line.Room.SignIns || c.Monitor.Bottleneck() == verdict.BottleneckSignIn,
		Messages: status.Line.Closed && status.Line.Room.Messages,
		Provider: status.Line.Closed && status.Line.Room.Provider,
	}
	shedding := false
	for _, m := range c.Monitor.Members() {
		if m.Up && !m.Excused {
			load.Nodes++
			if a := m.Activity; a != nil {
				shedding, load.SignIns = shedding || a.Shedding, load.SignIns || a.SignInsWait
			}
		}
	}
	debitsWait := wait[gate.Express] >= busyWait || last.refusedDebit >= recent.refusedDebit+busyRefusals
	lineForCore := status.Line.Closed && !status.Line.Room.SignIns && !load.Messages && !load.Provider
	load.CoreBusy = debitsWait || wait[gate.Confirm] >= busyWait || lineForCore
	load.Busy = load.CoreBusy || load.SignIns || shedding || status.Line.Closed || last.refusedAll >= recent.refusedAll+busyRefusals
	debits, redirects := float64(last.debits-first.debits), float64(last.redirects-first.redirects)
	load.DebitsSpare = !debitsWait && debits <= spareBelow*(1-c.Node.PolicyInForce().RedirectShare)*(debits+redirects)
	return load
}

// ratesBetween returns the rates of the busiest partners, by partner.
func ratesBetween(first, last *reading) (rates []capacity.Rate) {
	seconds := max(last.at.Sub(first.at).Seconds(), 1)
	perSecond := func(now, before float64) float64 { return math.Round(10*max(now-before, 0)/seconds) / 10 }
	for p, now := range last.offered {
		before := first.offered[p]
		if r := (capacity.Rate{Partner: p, Creates: perSecond(now.Creates, before.Creates), Debits: perSecond(now.Debits, before.Debits)}); r.Creates+r.Debits > 0 {
			rates = append(rates, r)
		}
	}
	slices.SortFunc(rates, func(a, b capacity.Rate) int { return cmp.Compare(b.Creates+b.Debits, a.Creates+a.Debits) })
	rates = rates[:min(len(rates), capacity.RatesMax)]
	slices.SortFunc(rates, func(a, b capacity.Rate) int { return cmp.Compare(a.Partner, b.Partner) })
	return rates
}
