package failover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	coreadapter "netbank/core-adapter"
)

const (
	pollEvery     = 50 * time.Millisecond // between two looks at the connections
	probeEvery    = time.Second           // between two echoes to a primary that is not in use; also the time limit of each
	failOverAfter = 3                     // failed echoes in a row until the other address is used
	failBackAfter = 5                     // answered echoes in a row until the primary is used again
)

// Connector is safe for concurrent use.
type Connector struct {
	primary, standby coreadapter.Connector
	logger           *slog.Logger
	ctx              context.Context // ends with Close
	cancel           context.CancelFunc
	watching         sync.WaitGroup
	turned           chan struct{}
	onStandby        atomic.Bool
	failedEchoes     atomic.Int64 // in a row, at the address in use
}

var _ coreadapter.Refunder = (*Connector)(nil)

// New joins two connectors, which must be Refunders. From then on it is the only reader of their Turned, and Close closes them.
func New(primary, standby coreadapter.Connector, logger *slog.Logger) *Connector {
	c := &Connector{primary: primary, standby: standby, logger: logger, turned: make(chan struct{}, 1)}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.watching.Go(c.watch)
	return c
}

// OnStandby reports whether calls go to the standby.
func (c *Connector) OnStandby() bool { return c.onStandby.Load() }

func (c *Connector) pair() (used, other coreadapter.Connector) {
	if c.OnStandby() {
		return c.standby, c.primary
	}
	return c.primary, c.standby
}

func (c *Connector) used() coreadapter.Connector {
	used, _ := c.pair()
	return used
}

func (c *Connector) watch() {
	poll := time.NewTicker(pollEvery)
	defer poll.Stop()
	var probed time.Time
	for answered := 0; ; {
		used, other := c.pair()
		select {
		case <-used.Turned():
			c.turn()
		case <-poll.C:
		case <-c.ctx.Done():
			return
		}
		if c.OnStandby() && time.Since(probed) >= probeEvery {
			if probed, answered = time.Now(), answered+1; !c.primaryAnswers() {
				answered = 0
			}
		}
		// Without trouble, a connection is only being replaced, or made for the first time.
		failed := used.Up() == 0 && used.Trouble() != "" || c.failedEchoes.Load() >= failOverAfter
		if answered < failBackAfter && !failed || other.Up() == 0 {
			continue
		}
		if c.onStandby.Store(other == c.standby); c.OnStandby() {
			c.logger.Warn("the core's primary address does not answer; the standby is used", "reason", used.Trouble())
		} else {
			c.logger.Info("the core's primary address is used again")
		}
		answered = 0
		c.failedEchoes.Store(0)
		c.turn() // so that the inquiries are tested at this address too
	}
}

func (c *Connector) primaryAnswers() bool {
	ctx, cancel := context.WithTimeout(c.ctx, probeEvery)
	defer cancel()
	return c.primary.Up() > 0 && c.primary.Ping(ctx) == nil
}

func (c *Connector) turn() {
	select {
	case c.turned <- struct{}{}:
	default:
	}
}

// usedBy waits until sendBefore for an address that is up, because a granted payment that is not sent is rejected for good.
func (c *Connector) usedBy(ctx context.Context, sendBefore time.Time) (coreadapter.Connector, error) {
	if used := c.used(); used.Up() > 0 {
		return used, nil
	}
	ctx, cancel := context.WithDeadline(ctx, sendBefore)
	defer cancel()
	err := c.WaitUp(ctx)
	return c.used(), err
}

// Debit implements coreadapter.Core.
func (c *Connector) Debit(ctx context.Context, d coreadapter.Debit, sendBefore time.Time) coreadapter.Answer {
	used, err := c.usedBy(ctx, sendBefore)
	if err != nil {
		return coreadapter.Answer{Word: coreadapter.NotSent, Err: err}
	}
	return used.Debit(ctx, d, sendBefore)
}

// Refunds implements coreadapter.Refunder.
func (c *Connector) Refunds() bool { return c.primary.(coreadapter.Refunder).Refunds() }

// Refund implements coreadapter.Refunder.
func (c *Connector) Refund(ctx context.Context, d coreadapter.Debit, sendBefore time.Time) coreadapter.Answer {
	used, err := c.usedBy(ctx, sendBefore)
	if err != nil {
		return coreadapter.Answer{Word: coreadapter.NotSent, Err: err}
	}
	return used.(coreadapter.Refunder).Refund(ctx, d, sendBefore)
}

// Inquire implements coreadapter.Core.
func (c *Connector) Inquire(ctx context.Context, d coreadapter.Debit) coreadapter.Answer {
	return c.used().Inquire(ctx, d)
}

// Reverse implements coreadapter.Core.
func (c *Connector) Reverse(ctx context.Context, d coreadapter.Debit, repeat bool) coreadapter.Answer {
	return c.used().Reverse(ctx, d, repeat)
}

// Balance implements coreadapter.Core.
func (c *Connector) Balance(ctx context.Context, account, currency string) (int64, error) {
	return c.used().Balance(ctx, account, currency)
}

// Ping implements coreadapter.Core. A core that hangs keeps its connections, so failed echoes count against its address.
func (c *Connector) Ping(ctx context.Context) error {
	used := c.used()
	err := used.Ping(ctx)
	if err == nil {
		c.failedEchoes.Store(0)
	} else if used == c.used() {
		c.failedEchoes.Add(1)
	}
	return err
}

// Up implements coreadapter.Connector, for the address in use.
func (c *Connector) Up() int { return c.used().Up() }

// WaitUp implements coreadapter.Connector.
func (c *Connector) WaitUp(ctx context.Context) error {
	for c.Up() == 0 {
		select {
		case <-time.After(pollEvery):
		case <-ctx.Done():
			return errors.Join(coreadapter.ErrNotConnected, ctx.Err())
		case <-c.ctx.Done():
			return coreadapter.ErrNotConnected
		}
	}
	return nil
}

// Turned implements coreadapter.Connector. It also tells when the other address is taken.
func (c *Connector) Turned() <-chan struct{} { return c.turned }

// Trouble implements coreadapter.Connector.
func (c *Connector) Trouble() string {
	primary, standby := c.primary.Trouble(), c.standby.Trouble()
	if primary == "" || standby == "" {
		return c.used().Trouble()
	}
	return fmt.Sprintf("primary: %s; standby: %s", primary, standby)
}

// Refused reports whether the address in use refuses this node's credentials.
func (c *Connector) Refused() bool {
	used, ok := c.used().(interface{ Refused() bool })
	return ok && used.Refused()
}

// Close implements coreadapter.Connector.
func (c *Connector) Close() error {
	c.cancel()
	c.watching.Wait()
	return errors.Join(c.primary.Close(), c.standby.Close())
}
