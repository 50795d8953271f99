package messages

import (
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster"
	"netbank/cluster/verdict"
	"netbank/frontend/customer"
	"netbank/frontend/egress"
	"netbank/frontend/message"
	"netbank/internal/agent/config"
	"netbank/internal/health"
	"netbank/internal/notices"
	"netbank/internal/outlier"
)

// The queue of codes holds those who were let in before its backlog slowed the waiting line.
const (
	WaitingMax     = 4096
	messageSenders = 128
)

// Service has a node's client of the gateway, and its senders of notices. It can be asked before they are started.
type Service struct {
	config      *config.Config
	tracker     *outlier.Tracker
	registry    prometheus.Registerer
	logger      *slog.Logger
	gateway     atomic.Pointer[message.Gateway] // nil: there is none
	notices     atomic.Pointer[notices.Sender]  // nil until the node serves, without a gateway, and on a worker
	node        *cluster.Node                   // set before notices
	codeCalls   CallWindow[string]              // by telephone number: whoever asks for another code tries again
	noticeCalls CallWindow[string]
}

// New returns a Service that sends nothing before Open.
func New(c *config.Config, tracker *outlier.Tracker, registry prometheus.Registerer, logger *slog.Logger) *Service {
	return &Service{config: c, tracker: tracker, registry: registry, logger: logger}
}

// Gateway returns the client of the gateway; nil: there is none, or not yet.
func (s *Service) Gateway() *message.Gateway { return s.gateway.Load() }

// Calls returns the last minute's requests to the gateway.
func (s *Service) Calls() (codes, notices verdict.Calls) {
	return s.codeCalls.Sum(), s.noticeCalls.Sum()
}

// Open starts the senders of the message gateway; nil: there is no gateway.
func (s *Service) Open(token func() string, proxy *egress.Proxy) (customer.Messenger, func(), error) {
	c := s.config
	if c.MessageGateway == "" {
		return nil, func() {}, nil
	}
	g, err := message.New(message.Config{
		URL: c.MessageGateway, CurrentToken: token, Proxy: proxy, Transport: c.Lab.Transport(), Registerer: s.registry, Logger: s.logger,
		Senders: messageSenders, QueueMax: WaitingMax,
		OnSend: func(to string, failed bool) { s.codeCalls.Record(to, to, failed) }, OnOffer: s.noticeCalls.Record,
		OnCall: func(failed bool) { s.tracker.RecordWork(time.Now(), failed) },
	})
	if err != nil {
		return nil, nil, fmt.Errorf("bank: %w", err)
	}
	s.gateway.Store(g)
	return g, g.Close, nil
}

// Conditions says that notices are late or lost, or that this node's circuit breaker has opened. The verdict names that only once
// several customers have met it.
func (s *Service) Conditions() []health.Condition {
	all := s.noticesConditions()
	if g := s.gateway.Load(); g != nil && g.Failing() {
		all = append(all, health.New("node.gateway"))
	}
	return all
}
