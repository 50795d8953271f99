package oidc

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/oauth2"

	"netbank/cluster/phrase"
	"netbank/internal/health"
)

const (
	// probeEvery is the pause after a good probe.
	probeEvery = 5 * time.Second
	// probeAgain is the pause after one that has failed.
	probeAgain = time.Second
	// failedProbesMax failures in a row mean that the provider is down. A single one may come from a provider that is busy.
	failedProbesMax = 3
	// failedUsersMax users in a row whose returns fail are a condition. A few may simply not be customers.
	failedUsersMax = 5
)

// Run probes the provider until ctx is done.
func (c *Client) Run(ctx context.Context) {
	defer c.http.CloseIdleConnections()
	for ctx.Err() == nil {
		pause := probeEvery
		if !c.Probe(ctx) {
			pause = probeAgain
			c.http.CloseIdleConnections() // after a failover they may be dead, and each would cost a time-out
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// Probe asks the provider once, notes the result for Up and Conditions, and reports whether it was good.
func (c *Client) Probe(ctx context.Context) bool {
	f := c.probe(ctx)
	if errors.Is(ctx.Err(), context.Canceled) {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.probeFault = f
	if f == nil {
		c.failedProbes = 0
		if !c.up.Swap(true) {
			c.config.Logger.Info("oidc: the identity provider is up")
		}
		return true
	}
	c.failedProbes++
	if c.failedProbes == failedProbesMax {
		c.up.Store(false)
		c.config.Logger.Error("oidc: the identity provider is down; its customers cannot sign in", "error", f.why.String())
	}
	return false
}

func (c *Client) probe(ctx context.Context) *fault {
	m, f := c.discover(ctx)
	if f != nil {
		return f
	}
	c.metadata.Store(m)
	if f := c.probeKeys(ctx, m); f != nil {
		return f
	}
	if !c.suspect.Swap(false) {
		return nil
	}
	if f = c.probeTokens(ctx, m); f != nil {
		c.suspect.Store(true)
	}
	return f
}

// probeKeys fails only once the keys in memory are of no use.
func (c *Client) probeKeys(ctx context.Context, m *metadata) *fault {
	old := c.keys.Load()
	if len(old.keys) > 0 && time.Since(old.asked) < keysLifetime/2 {
		return nil
	}
	fresh, f := c.refreshKeys(ctx, m, old)
	switch {
	case f == nil && len(fresh.keys) == 0:
		return &fault{ErrUnavailable, phrase.New(keyNoKey, "url", m.KeysURL)}
	case len(old.keys) > 0 && time.Since(old.asked) < keysLifetime:
		return nil
	}
	return f
}

// probeTokens sends a made-up code. A provider that works, and knows the client, refuses only the code.
func (c *Client) probeTokens(ctx context.Context, m *metadata) *fault {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	if _, f := c.exchange(ctx, m, rand.Text(), oauth2.GenerateVerifier()); f != nil && f.kind != ErrCode {
		return f
	}
	return nil
}

// noteReturn counts the users whose returns have failed since the last good one. An empty subject is unknown, and counts each time.
func (c *Client) noteReturn(subject string, f *fault) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.returnFault = f
	isNew := subject == "" || !slices.Contains(c.failedUsers, subject)
	switch {
	case f == nil:
		c.failedUsers = nil
	case isNew && len(c.failedUsers) < failedUsersMax:
		c.failedUsers = append(c.failedUsers, subject)
	}
}

// Conditions says why customers cannot sign in at the provider. A nil client has none.
func (c *Client) Conditions() []health.Condition {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !c.Up() && c.probeFault != nil:
		return []health.Condition{c.probeFault.condition()}
	case len(c.failedUsers) == failedUsersMax:
		return []health.Condition{health.New("node.provider-returns", "reason", c.returnFault.why)}
	}
	return nil
}

// condition is that of a probe's fault.
func (f *fault) condition() health.Condition {
	if f.why.Is(keyIssuerDiffers) || f.why.Is(keyClientRefused) {
		return health.Of(f.why)
	}
	return health.New("node.provider-down", "reason", f.why)
}

func newReturnsCounter() *prometheus.CounterVec {
	returns := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "netbank_identity_provider_returns_total", Help: "Returns from the identity provider with a code, by result.",
	}, []string{"result"})
	for _, f := range []*fault{nil, {kind: ErrCode}, {kind: ErrToken}, {kind: ErrUnavailable}} {
		returns.WithLabelValues(f.result())
	}
	return returns
}

// Register registers the client's metrics.
func (c *Client) Register(r prometheus.Registerer) error {
	up := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "netbank_identity_provider_up", Help: "1 while this node sends customers to the identity provider.",
	}, func() float64 {
		if c.Up() {
			return 1
		}
		return 0
	})
	return errors.Join(r.Register(up), r.Register(c.returns))
}
