package messages

import (
	"context"
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/scaling/expansion"
	"netbank/frontend/customer"
	"netbank/frontend/web"
	"netbank/internal/agent/host"
	"netbank/internal/feed"
	"netbank/internal/health"
	"netbank/internal/notices"
	"netbank/internal/ticks"
	"netbank/session"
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

// StartNotifier starts telling customers of changed access, mandates, debits and refunds, if there is a gateway.
// events is nil on a worker. pressure returns how busy the node is, or nil.
func (s *Service) StartNotifier(node *cluster.Node, sessions *session.Store, brand web.Brand, events *feed.Feed,
	pressure func() *expansion.Pressure,
) (stop func(), err error) {
	g := s.gateway.Load()
	if g == nil {
		return func() {}, nil
	}
	n, err := customer.NewNotifier(customer.NotifierConfig{
		Bank: node, Sessions: sessions, BankName: s.config.BankName, Brand: brand, Location: time.Local, Registerer: s.registry,
	})
	if err != nil {
		return nil, err
	}
	if events == nil {
		return func() {}, nil
	}
	var rush atomic.Bool
	sender := notices.New(notices.Config{Bank: node, Feed: events, Notifier: n, Gateway: g, Rush: rush.Load, Logger: s.logger})
	lag := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "netbank_customer_notices_lag_seconds", Help: "Age of the oldest notice to a customer that waits at the leader.",
	}, func() float64 { return sender.Lag().Seconds() })
	gaps := prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "netbank_customer_notices_gaps_total", Help: "Ranges of events whose notices could not be sent, because no coordinator had them any more.",
	}, func() float64 { n, _ := sender.Gaps(); return float64(n) })
	if err := errors.Join(s.registry.Register(lag), s.registry.Register(gaps)); err != nil {
		return nil, err
	}
	s.node = node
	s.notices.Store(sender)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { sender.Run(ctx) })
	if s.config.Lab.OwnsProcess() {
		running.Go(func() { watchRush(ctx, events, pressure, &rush) })
	}
	return func() {
		cancel()
		running.Wait()
	}, nil
}

// watchRush finds out once a second whether payments need this node's processors.
func watchRush(ctx context.Context, events *feed.Feed, load func() *expansion.Pressure, rush *atomic.Bool) {
	index, own := events.End().Index, host.SchedStatOf(os.Getpid())
	for range ticks.Every(ctx.Done(), time.Second) {
		lastIndex, last := index, own
		index, own = events.End().Index, host.SchedStatOf(os.Getpid())
		pressure := load()
		short := 2*(own.Waited-last.Waited) > own.Ran-last.Ran || pressure != nil && pressure.Processor >= rushPercent
		rush.Store(short && index-lastIndex >= rushEntries)
	}
}

// NoticesLag returns the age of the oldest notice that waits at this node.
func (s *Service) NoticesLag() time.Duration {
	if sender := s.notices.Load(); sender != nil {
		return sender.Lag()
	}
	return 0
}

// noticesConditions says that customers' notices are late or lost.
func (s *Service) noticesConditions() (advice []health.Condition) {
	sender := s.notices.Load()
	if sender == nil {
		return nil
	}
	if lag := sender.Lag(); lag >= NoticesLateAfter {
		advice = append(advice, health.New("node.notices-late", "lag", lag.Round(time.Second)))
	}
	if _, at := sender.Gaps(); at != 0 && s.node.Now()-at < journal.Millis(noticesLostFor.Milliseconds()) {
		advice = append(advice, health.New("node.notices-lost", "time", s.node.TimeOf(at)))
	}
	return advice
}
