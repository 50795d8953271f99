package agent

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/errgroup"

	"netbank/frontend/customer"
	"netbank/frontend/edge"
	"netbank/frontend/partner"
	"netbank/frontend/partner/webhook"
	"netbank/internal/agent/config"
	"netbank/internal/agent/host"
	"netbank/internal/agent/keys"
	"netbank/internal/exit"
	"netbank/internal/ticks"
)

// serve opens the listeners and keeps them open until ctx is done or one of them fails.
func (a *Agent) serve(ctx context.Context, d *listeners, ready func()) error {
	c := &a.config
	messages, closeMessages, err := a.messages.Open(a.files.GatewayToken, a.files.Proxy)
	if err != nil {
		return err
	}
	defer closeMessages()
	totpMax, err := c.TOTPLimits()
	if err != nil {
		return err
	}
	if err := errors.Join(a.openRisk(), a.openIdentity(ctx)); err != nil {
		return err
	}
	pages, err := customer.New(customer.Config{
		Bank: a.node, Sessions: a.sessions, BankName: c.BankName, Brand: a.brand, PublicURL: c.CustomerURL, Registerer: a.registry, Logger: a.logger, Location: time.Local, Line: c.HasLine(),
		Messages: messages, TOTPMax: totpMax, Hidden: c.HidesCustomers(), Maintenance: a.maintenanceEnds, ConfirmWait: c.ConfirmWait,
		Risk: a.risk.Load(), Provider: a.identity.Load(), PasswordURL: c.OIDCPasswordURL,
	})
	if err != nil {
		return &exit.Error{Code: exit.CodeUsage, Err: err}
	}
	stopNotifier, err := a.messages.StartNotifier(a.node, a.sessions, a.brand, a.feed, a.pressure.Load)
	if err != nil {
		return err
	}
	defer stopNotifier()
	handler, err := pages.Handler()
	if err != nil {
		return err
	}
	a.pages.Store(pages)
	handler = a.arrivals.countVisits(handler)
	if a.member != nil {
		handler = a.activity.record(handler)
	}
	if err := a.openPartner(); err != nil {
		return err
	}
	for name, l := range map[string]*edge.Listener{"customer": d.customer, "partner": d.partner.Listener} {
		m, err := edge.NewMetrics(a.registry, name)
		if err != nil {
			return err
		}
		if err := m.Watch(a.registry, l); err != nil {
			return err
		}
	}
	ctx, ended := a.listenerContext(ctx)
	defer ended()
	group, ctx := errgroup.WithContext(ctx)
	var notice time.Duration
	if a.member != nil {
		notice = c.DrainNotice // a single node has no other node to send clients to
	}
	var open sync.WaitGroup
	open.Add(2)
	serve := func(s *fasthttp.Server, listener edge.Door, limit time.Duration) func() error {
		return func() error {
			defer open.Done()
			defer a.awaitQueue(pages, c.ConfirmWait+drainLimit)
			return edge.Serve(ctx, s, listener, edge.Drain{Notice: notice, Limit: limit})
		}
	}
	if a.member != nil {
		d.customer.Number(uint32(a.member.ID()))
		d.partner.Number(uint32(a.member.ID()))
	}
	a.answerReadiness(d)
	a.drainState.open(d.customer, d.partner)
	group.Go(serve(edge.NewServer("customer", handler, pages.Fail, d.customerLimits, a.logger), d.customer, customer.PasswordBudget))
	group.Go(serve(a.api.Server(d.partnerLimits), d.partner, drainLimit))
	group.Go(func() error { return a.watchOperator(ctx, open.Wait) })
	group.Go(func() error { a.rotateKeys(ctx); return nil })
	group.Go(func() error { a.rotation.Run(ctx); return nil })
	group.Go(func() error { a.watchDrain(ctx); return nil })
	group.Go(func() error { a.watchIdentity(ctx); return nil })
	if c.Drill {
		a.logger.Warn("bank: this is a drill; it ignores the bank's core and archive, and sends no webhooks or messages")
	} else {
		group.Go(func() error { a.hooks.Load().Run(ctx); return nil })
	}
	if c.Lab.OwnsProcess() {
		group.Go(func() error { host.BoundMemory(ctx); return nil })
		group.Go(func() error {
			host.WatchProcessors(ctx, a.logger, a.sessions.SetProcessors, d.customer.SetProcessors, d.partner.SetProcessors)
			return nil
		})
	}
	group.Go(func() error { a.measurePressure(ctx, d); return nil })
	group.Go(func() error { a.runLoadShedding(ctx); return nil })
	group.Go(func() error { a.trackOutlier(ctx); return nil })
	a.warnAboutListeners(d)
	a.open.Store(true)
	ready()
	return group.Wait()
}

func (a *Agent) warnAboutListeners(d *listeners) {
	if d.filesNote != "" {
		a.logger.Warn("bank: " + d.filesNote)
	}
	if a.config.HidesCustomers() {
		a.logger.Warn("bank: " + config.HiddenCustomers)
	}
}

// awaitQueue returns when the confirmations and codes that are queued at this node have ended, or after the limit.
// Nobody else has them.
func (a *Agent) awaitQueue(pages *customer.Pages, limit time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	for range ticks.NowAndEvery(ctx.Done(), DrainPollEvery) {
		if a.fence.Halted() != nil {
			return
		}
		if pages.Queued() > 0 {
			continue
		}
		if g := a.messages.Gateway(); g == nil || g.Flushed() {
			return
		}
	}
}

// openPartner creates the partner API and the sender of webhooks.
func (a *Agent) openPartner() (err error) {
	a.signer = new(keys.Signer)
	if err := a.signer.Refresh(a.node.Keys(), a.key); err != nil {
		return err
	}
	currencies, _ := a.config.CurrencyCodes() // checked at the start
	config := webhook.Config{
		Outbox: a.node, PartnerSigner: a.signer, Transport: webhook.NewTransport(nil, a.files.Proxy), Logger: a.logger, Registerer: a.registry,
		History: &a.hookHistory, Secrets: a.key, Load: nodeLoad{a.node},
	}
	if lab := &a.config.Lab; !lab.OwnsProcess() {
		config.Transport, config.Load = lab.Transport(), nil
	}
	hooks, err := webhook.New(config)
	if err != nil {
		return err
	}
	a.hooks.Store(hooks)
	a.api, err = a.config.Lab.PartnerAPI(a.node, partner.Config{
		Bank: a.node, Finder: a.node, Links: a.sessions, PartnerKeys: a.signer, Logger: a.logger, Registerer: a.registry, PublicURL: a.config.CustomerURL,
		Outages: a.plannedOutages, ShedsPartner: a.sheds, Verdict: a.monitor.Verdict, Mandates: a.node, Campaigns: a.node, Reports: a.reports(), Location: time.Local,
		Currencies: currencies, Statements: a.node, Risk: a.risk.Load(),
	})
	return err
}

// watchOperator keeps the operator port open until the other listeners are closed. Balancers ask it for the node's
// readiness, and take a port that does not answer for a dead node.
func (a *Agent) watchOperator(ctx context.Context, listenersClosed func()) error {
	select {
	case err := <-a.port.Served():
		return err
	case <-ctx.Done():
	}
	a.drainState.stop()
	listenersClosed()
	limit, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainLimit)
	defer cancel()
	a.port.Shutdown(limit)
	return nil
}

// rotateKeys commits a new session root key when one is due, and applies committed keys.
func (a *Agent) rotateKeys(ctx context.Context) {
	for range ticks.Every(ctx.Done(), keys.RotateEvery) {
		if !a.node.Leading() {
			// Another node commits the key.
		} else if err := keys.EnsureRoot(a.node, a.key); err != nil {
			a.logger.Error("bank: a new session key is due but cannot be committed; trying again in a minute", "error", err)
		}
		if err := errors.Join(a.sessions.Refresh(), a.signer.Refresh(a.node.Keys(), a.key)); err != nil {
			a.logger.Error("bank: the session keys cannot be read; the keys in memory stay in use", "error", err)
		}
	}
}
