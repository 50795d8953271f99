package oidc

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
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
	// exchangeLogEvery is the least time between two log lines about failed exchanges, which anybody can cause.
	exchangeLogEvery = time.Minute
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
	c.noteProbe(f)
	if f == nil {
		c.probeSignOut(ctx)
	}
	return f == nil
}

func (c *Client) noteProbe(f *fault) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.probeFault = f
	if f == nil {
		c.failedProbes = 0
		wasUp := c.up.Swap(true)
		if !wasUp {
			c.config.Logger.Info("oidc: the identity provider is up")
		}
		return
	}
	c.failedProbes++
	if c.failedProbes == failedProbesMax {
		c.up.Store(false)
		c.config.Logger.Error("oidc: the identity provider is down; its customers cannot sign in", "error", f.why.String())
	}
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

// probeTokens sends a made-up code. Providers that work refuse one in all kinds of ways, even with status 500, so the probe fails
// only by an outage or a refusal of the client. An odd refusal is a condition if the provider used to refuse properly.
func (c *Client) probeTokens(ctx context.Context, m *metadata) *fault {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	answer, f := c.exchange(ctx, m, rand.Text(), oauth2.GenerateVerifier())
	if f == nil {
		return nil
	}
	if answer.showsOutage() || f.why.Is(keyClientRefused) {
		return f
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.codeDoubt = nil
	if answer.Error != "invalid_grant" {
		c.codeDoubt = f
	}
	rateLimited := answer.status == http.StatusTooManyRequests // which anybody's codes can bring about
	switch {
	case f.kind == ErrCode:
		c.refusedProperly = true
		c.endpointFault = nil
	case c.refusedProperly && !rateLimited:
		c.endpointFault = f
	}
	if c.endpointFault != nil {
		c.suspect.Store(true) // to notice the recovery
	}
	return nil
}

// noteFailedExchange counts only the failures of known customers. A stranger's made-up code fails just as a real one does at a
// provider that refuses all.
func (c *Client) noteFailedExchange(deviceOwner uint64, f *fault) {
	if f.kind != ErrCode {
		c.suspect.Store(true)
	}
	if deviceOwner != 0 {
		c.noteReturn(fmt.Sprint("device of ", deviceOwner), f)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.exchangeLogged) >= exchangeLogEvery {
		c.exchangeLogged = time.Now()
		c.config.Logger.Warn("oidc: the identity provider has given no token for a code; if nobody can sign in, its own log says why", "error", f.why.String())
	}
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
		if c.endpointFault != nil { // it works, and has only changed its way to refuse
			c.endpointFault = nil
			c.refusedProperly = false
		}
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
	case c.endpointFault != nil:
		return []health.Condition{c.endpointFault.condition()}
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
