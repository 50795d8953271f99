package agent

import (
	"errors"
	"fmt"
	"net"
	"syscall"

	"netbank/frontend/customer"
	"netbank/frontend/edge"
	"netbank/frontend/ops"
	"netbank/frontend/partner"
	"netbank/internal/agent/host"
	"netbank/internal/exit"
	"netbank/internal/health"
)

// listeners are the listeners.
type listeners struct {
	customer *edge.Listener
	partner  *partner.Listener
	operator net.Listener

	customerLimits, partnerLimits edge.Limits
	filesNote                     string // see host.ConnectionLimits
}

func (d *listeners) close() {
	for _, l := range []net.Listener{d.customer, d.partner, d.operator} {
		l.Close()
	}
}

// listenError is the error of an address that cannot be listened on. Supervisors do not restart a node whose address is in use.
// But after a power cut a node can start before its machine has all addresses, and must be tried again.
func listenError(flag string, err error) error {
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		return fmt.Errorf("%w; this machine does not have the address, or not yet; check its network, or choose another address with %s", err, flag)
	}
	return &exit.Error{Code: exit.CodeAddress, Err: fmt.Errorf("%w; choose another address with %s", err, flag)}
}

func (a *Agent) listen() (*listeners, error) {
	c := &a.config
	proxies, err := edge.ParseProxies(c.ProxyFrom)
	if err != nil {
		return nil, exit.Usage("--proxy-from: %w", err)
	}
	var d listeners
	d.customerLimits, d.partnerLimits, d.filesNote = host.ConnectionLimits()
	d.customerLimits = customer.Limits(d.customerLimits)
	if d.customer, err = a.listenEdge(c.CustomerAddr, d.customerLimits); err != nil {
		return nil, listenError("--customer-addr", err)
	}
	partners, err := a.listenEdge(c.PartnerAddr, d.partnerLimits)
	if err != nil {
		d.customer.Close()
		return nil, listenError("--partner-addr", fmt.Errorf("partner: %w", err))
	}
	d.partner = partner.NewListener(partners, a.files.PartnerTLS())
	if d.operator, err = a.listenOn(c.OperatorAddr); err != nil {
		d.customer.Close()
		d.partner.Close()
		return nil, listenError("--operator-addr", fmt.Errorf("bank: cannot listen on %s: %w", c.OperatorAddr, err))
	}
	if c.CustomerCert != "" {
		d.customer.Encrypt(a.files.CustomerTLS())
	}
	d.customer.Trust(proxies)
	d.partner.Trust(proxies)
	d.partner.AllowUnannounced()
	return &d, nil
}

func (a *Agent) listenOn(addr string) (net.Listener, error) {
	if network := a.config.Lab.Network; network != nil {
		return network.Listen(addr)
	}
	return net.Listen("tcp", addr)
}

func (a *Agent) listenEdge(addr string, limits edge.Limits) (*edge.Listener, error) {
	if a.config.Lab.Network == nil {
		return edge.Listen(addr, limits, a.logger)
	}
	l, err := a.listenOn(addr)
	if err != nil {
		return nil, err
	}
	return edge.NewListener(l, limits, a.logger), nil
}

// serveMetrics opens the port of --metrics-addr, if there is one, and returns what closes it.
func (a *Agent) serveMetrics() (stop func(), err error) {
	if a.config.MetricsAddr == "" {
		return func() {}, nil
	}
	l, err := a.listenOn(a.config.MetricsAddr)
	if err != nil {
		return nil, listenError("--metrics-addr", fmt.Errorf("bank: cannot listen on %s: %w", a.config.MetricsAddr, err))
	}
	port := ops.Serve(l, nil, a.logger)
	port.Handle(ops.Metrics(a.registry))
	return port.Close, nil
}

// proxyConditions says that customers seem to come through a proxy that is not trusted, if they do.
func proxyConditions(listeners []*edge.Listener) (advice []health.Condition) {
	for _, l := range listeners {
		if text := l.ProxyPhrase(); text != nil {
			advice = append(advice, health.Of(text))
		}
	}
	return advice
}
