package agent

import (
	"context"
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/journal"
	"netbank/frontend/customer"
	"netbank/internal/health"
	"netbank/internal/notices"
)

const (
	// NoticesLateAfter is the lag of customers' notices from which the status tells of it.
	NoticesLateAfter = time.Minute
	// noticesLostFor is how long the status tells of lost notices.
	noticesLostFor = time.Hour

	// A rush is a second in which the journal has applied rushEntries, and the leader has used rushPercent of its processors
	// or has waited for them half as long as it has run. Notices alone write two entries a second, so they cause none.
	// The number is low because a busy leader writes few entries, each with many payments.
	rushEntries = 10
	rushPercent = 70
)

// startNotifier starts telling customers of changed access, mandates, debits and refunds, if there is a gateway.
func (a *Agent) startNotifier() (stop func(), err error) {
	g := a.gateway.Load()
	if g == nil {
		return func() {}, nil
	}
	n, err := customer.NewNotifier(customer.NotifierConfig{
		Bank: a.node, Sessions: a.sessions, Gateway: g, BankName: a.config.BankName, Brand: a.brand, Location: time.Local, Registerer: a.registry, Logger: a.logger,
	})
	if err != nil {
		return nil, err
	}
	a.notifier.Store(n)
	if a.feed == nil {
		return n.Close, nil
	}
	var rush atomic.Bool
	sender := notices.New(notices.Config{Bank: a.node, Feed: a.feed, Notifier: n, Gateway: g, Rush: rush.Load, Logger: a.logger})
	lag := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "netbank_customer_notices_lag_seconds", Help: "Age of the oldest notice to a customer that waits at the leader.",
	}, func() float64 { return sender.Lag().Seconds() })
	gaps := prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "netbank_customer_notices_gaps_total", Help: "Ranges of events whose notices could not be sent, because no coordinator had them any more.",
	}, func() float64 { n, _ := sender.Gaps(); return float64(n) })
	if err := errors.Join(a.registry.Register(lag), a.registry.Register(gaps)); err != nil {
		n.Close()
		return nil, err
	}
	a.notices.Store(sender)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { sender.Run(ctx) })
	if a.config.Lab.OwnsProcess() {
		running.Go(func() { a.watchRush(ctx, &rush) })
	}
	return func() {
		cancel()
		running.Wait()
		n.Close()
	}, nil
}

// feedNotifies reports whether the journal's events carry the security notices. Until the upgrade from 0.3.0 is complete they
// do not, and the node that has made a change tells the customer. In doubt it does so too: two messages are better than none.
func (a *Agent) feedNotifies() bool {
	var version uint32
	if a.node.View(func(m *journal.Machine) { version = m.Needs() }) != nil {
		version = a.member.LeaderReport().Journal
	}
	return version >= journal.VersionDecisions
}

// watchRush finds out once a second whether payments need this node's processors.
func (a *Agent) watchRush(ctx context.Context, rush *atomic.Bool) {
	index, own := a.feed.End().Index, schedStatOf(os.Getpid())
	for range ticks(ctx, time.Second) {
		lastIndex, last := index, own
		index, own = a.feed.End().Index, schedStatOf(os.Getpid())
		pressure := a.pressure.Load()
		short := 2*(own.waited-last.waited) > own.ran-last.ran || pressure != nil && pressure.Processor >= rushPercent
		rush.Store(short && index-lastIndex >= rushEntries)
	}
}

// noticesConditions says that customers' notices are late or lost.
func (a *Agent) noticesConditions() (advice []health.Condition) {
	sender := a.notices.Load()
	if sender == nil {
		return nil
	}
	if lag := sender.Lag(); lag >= NoticesLateAfter {
		advice = append(advice, health.New("node.notices-late", "lag", lag.Round(time.Second)))
	}
	if _, at := sender.Gaps(); at != 0 && a.node.Now()-at < journal.Millis(noticesLostFor.Milliseconds()) {
		advice = append(advice, health.New("node.notices-lost", "time", a.node.TimeOf(at)))
	}
	return advice
}
