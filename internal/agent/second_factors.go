package agent

import (
	"fmt"

	"netbank/cluster/journal"
	"netbank/frontend/customer"
	"netbank/frontend/message"
	"netbank/internal/health"
)

// openMessages starts the senders of the message gateway; nil: there is no gateway.
func (a *Agent) openMessages() (customer.Messenger, func(), error) {
	c := &a.config
	if c.MessageGateway == "" {
		return nil, func() {}, nil
	}
	token, err := c.GatewayToken()
	if err != nil {
		return nil, nil, err
	}
	proxy, err := c.Proxy()
	if err != nil {
		return nil, nil, err
	}
	g, err := message.New(message.Config{
		URL: c.MessageGateway, Token: token, Proxy: proxy, Transport: c.Lab.Transport(), Registerer: a.registry, Logger: a.logger,
		Senders: messageSenders, QueueMax: messagesWaitingMax,
		OnSend: func(to string, failed bool) { a.codeCalls.record(to, to, failed) }, OnOffer: a.noticeCalls.record,
	})
	if err != nil {
		return nil, nil, fmt.Errorf("bank: %w", err)
	}
	a.gateway.Store(g)
	return g, g.Close, nil
}

// notifyOfCredentials returns ops.Config.Notify.
func (a *Agent) notifyOfCredentials() func(phone, locale string, replaced journal.Credentials, recovered bool) {
	if a.config.MessageGateway == "" {
		return nil
	}
	return func(phone, locale string, replaced journal.Credentials, recovered bool) {
		if n := a.notifier.Load(); n != nil && !a.feedNotifies() {
			n.Replaced(phone, locale, replaced, recovered)
		}
	}
}

// gatewayConditions says that this node's circuit breaker has opened. The verdict names that only once several customers have met it.
func (a *Agent) gatewayConditions() []health.Condition {
	if g := a.gateway.Load(); g == nil || !g.Failing() {
		return nil
	}
	return []health.Condition{health.New("node.gateway")}
}
