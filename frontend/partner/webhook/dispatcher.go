package webhook

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/journal"
)

// Outbox is the part of the cluster that the dispatcher uses. *cluster.Node implements it.
type Outbox interface {
	// Submit writes a command to the journal. It gives the command an id.
	Submit(cmd *journal.Command, deadline time.Time) (journal.Result, error)
	// Payment looks a payment up. Without an error, false means that the payment certainly does not exist.
	Payment(id journal.PaymentID) (journal.Payment, bool, error)
	Partners() []journal.Partner
	// Notices returns at most max undelivered notices of a partner whose sequence numbers are above after, oldest
	// first.
	Notices(partner journal.PartnerID, after uint64, max int) []journal.Notice
	// SurplusNotices returns how many of a partner's oldest notices must be dropped to leave room for other partners.
	SurplusNotices(partner journal.PartnerID) int
	// Noticed receives a token when the outbox has grown. Only the dispatcher may receive from it.
	Noticed() <-chan struct{}
	Leading() bool
	Now() journal.Millis
	// RealTime returns the time of day, even if this machine's clock is wrong.
	RealTime() time.Time
}

// MandateOutbox is an Outbox that also has notices of mandates. *cluster.Node implements it.
type MandateOutbox interface {
	Outbox
	// Mandate looks a mandate up. Without an error, false means that the mandate certainly does not exist.
	Mandate(id journal.MandateID) (journal.Mandate, bool, error)
}

// partnerOutbox is an Outbox that can look one partner up. *cluster.Node implements it.
type partnerOutbox interface {
	Partner(id journal.PartnerID) (journal.Partner, bool)
}

// Bounds of the dispatcher.
const (
	inFlightMax   = 64                    // deliveries at once to all partners, counting the first queueInFlight of each
	slowInFlight  = inFlightMax / 2       // deliveries at once to slow partners, out of inFlightMax
	extraInFlight = 1024                  // further deliveries at once, in equal shares for the partners whose width has grown
	behindMax     = 4 * widthMax          // notices of one partner that wait for the delivery of an earlier one of their payment
	slowAnswer    = time.Second           // a partner that takes longer to answer is slow
	slowFor       = 10 * time.Minute      // how long it then counts as slow
	triedLater    = time.Second           // by how much notices that have failed come after the others for the same server
	readMax       = 256                   // notices read from the outbox at a time
	waitingMax    = 4096                  // notices of one partner that wait in memory for a later attempt
	doneMax       = 1024                  // finished deliveries in one OutboxDone
	undoneMax     = 4 * doneMax           // finished deliveries of one partner that wait for their commit
	downAfter     = 3                     // failures in a row after which a server counts as down
	refreshEvery  = time.Second           // how often leadership and the partners' records are checked
	gatherFor     = 20 * time.Millisecond // the shortest time between two reads of the outbox, and between two commits for a partner
	commitWithin  = 10 * time.Second      // how long one OutboxDone may take before it is repeated
)

// Config configures a dispatcher. All fields are required except History, Secrets and Load.
type Config struct {
	Outbox        Outbox
	Transport     http.RoundTripper // made by NewTransport, except in tests
	Logger        *slog.Logger
	Registerer    prometheus.Registerer
	PartnerSigner PartnerSigner
	// History receives the attempts.
	History *History
	// Secrets opens the secrets of partners that have one for signatures v1; nil means that there are only signatures v1a.
	Secrets Opener
	// Load has deliveries yield to payments; nil means that they never do.
	Load Load
}

// Dispatcher delivers notices to partners.
type Dispatcher struct {
	outbox    Outbox
	signer    PartnerSigner
	transport http.RoundTripper
	logger    *slog.Logger
	metrics   *metrics
	history   *History
	slots     chan struct{} // a semaphore of inFlightMax
	slow      chan struct{} // a semaphore of slowInFlight
	extra     chan struct{} // a semaphore of extraInFlight
	wide      atomic.Int32  // partners whose width has grown
	secrets   Opener

	load       Load
	bursts     chan int     // how many deliveries may begin, from offerBursts to a queue that yields
	backlogged atomic.Bool  // backlogMax is reached
	lag        atomic.Int64 // in milliseconds
}

// New returns a dispatcher and registers its metrics.
func New(cfg Config) (*Dispatcher, error) {
	if cfg.Outbox == nil || cfg.PartnerSigner == nil || cfg.Transport == nil || cfg.Logger == nil || cfg.Registerer == nil {
		return nil, errors.New("webhook: Config needs Outbox, PartnerSigner, Transport, Logger and Registerer")
	}
	m, err := newMetrics(cfg.Registerer)
	if err != nil {
		return nil, err
	}
	return &Dispatcher{
		outbox: cfg.Outbox, signer: cfg.PartnerSigner, transport: cfg.Transport, logger: cfg.Logger, metrics: m, history: cmp.Or(cfg.History, new(History)),
		slots: make(chan struct{}, inFlightMax), slow: make(chan struct{}, slowInFlight), extra: make(chan struct{}, extraInFlight), secrets: cfg.Secrets,
		load: cfg.Load, bursts: make(chan int),
	}, nil
}

// Run delivers notices while this node leads. It returns when ctx is done and the deliveries under way have ended.
// Every node may call it.
func (d *Dispatcher) Run(ctx context.Context) {
	var running sync.WaitGroup
	queues := map[journal.PartnerID]*partnerQueue{}
	stop := func(id journal.PartnerID) {
		queues[id].cancel()
		delete(queues, id)
	}
	defer func() {
		for id := range queues {
			stop(id)
		}
		running.Wait()
		if idle, ok := d.transport.(interface{ CloseIdleConnections() }); ok {
			idle.CloseIdleConnections()
		}
	}()
	if d.load != nil {
		running.Go(func() { d.offerBursts(ctx) })
	}
	refresh := time.NewTicker(refreshEvery)
	defer refresh.Stop()
	for {
		serving := map[journal.PartnerID]bool{}
		if d.outbox.Leading() {
			for _, p := range d.outbox.Partners() {
				if p.WebhooksDisabled {
					continue
				}
				serving[p.ID] = true
				q := queues[p.ID]
				if q == nil {
					q = newPartnerQueue(ctx, d, p.ID)
					queues[p.ID] = q
					q.register(p)
					running.Go(q.run)
				} else {
					q.register(p)
				}
			}
		}
		for id := range queues {
			if !serving[id] {
				stop(id)
			}
		}
		d.measureBacklog(queues)
		if !d.wakeQueues(ctx, queues, refresh.C) {
			return
		}
	}
}

// wakeQueues wakes the queues each time the outbox has grown, until the next refresh. It reports false when ctx is done.
func (d *Dispatcher) wakeQueues(ctx context.Context, queues map[journal.PartnerID]*partnerQueue, refresh <-chan time.Time) bool {
	for {
		for _, q := range queues {
			q.wake()
		}
		pause := time.NewTimer(gatherFor)
		select {
		case <-ctx.Done():
			pause.Stop()
			return false
		case <-pause.C:
		}
		select {
		case <-ctx.Done():
			return false
		case <-refresh:
			return true
		case <-d.outbox.Noticed():
		}
	}
}
